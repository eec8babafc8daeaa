package imaging

import (
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Colour specifies an image's channels and their order: grey, BGR or RGB.
type Colour uint8

// The colour orders.
const (
	Gray Colour = iota
	BGR
	RGB
)

// Components returns the number of channels.
func (c Colour) Components() int {
	if c == Gray {
		return 1
	}
	return 3
}

// Source selects an image to put into a model's input tensor: the frame, its template, or their difference.
type Source uint8

// These are the possible sources. FromReference is the template. FromDifference is the frame minus the template, after
// both have been normalised.
const (
	FromFrame Source = iota
	FromReference
	FromDifference
)

// Resize says how an image is brought to the input's size.
type Resize uint8

// The ways to resize.
const (
	Letterbox  Resize = iota // keep the aspect ratio, fill the border with Pad
	Stretch                  // scale each axis independently
	Crop                     // scale the shorter side to fit, and centre-crop the longer side
	ResizeNone               // the image must have the input's size
)

// Filter is the interpolation used for resizing.
type Filter uint8

// The resize filters. When an image is enlarged, all but Nearest differ only in rounding.
const (
	// Antialias is bilinear interpolation with a filter that widens as the image shrinks, as in Pillow and torchvision.
	Antialias Filter = iota
	// Linear is OpenCV's bilinear interpolation. It skips source pixels when shrinking by more than 2.
	Linear
	// Area averages the source pixels that each output pixel covers. It matches OpenCV's INTER_AREA to within one grey
	// value.
	Area
	// Nearest copies the source pixel under the centre of each output pixel, exactly as Pillow's NEAREST does.
	Nearest
)

// PixelsRead returns how many source pixels per axis the filter reads for each output pixel, or 0 if it reads all.
func (f Filter) PixelsRead() int {
	switch f {
	case Linear:
		return 2
	case Nearest:
		return 1
	case Antialias, Area:
	}
	return 0
}

// Spec describes how an image is converted to a model's input tensor. After resizing, a pixel value v (0..255) in
// colour channel c becomes (v*Scale - Mean[c]) / Std[c]. The tensor has one group of colour channels for each entry in
// Sources.
type Spec struct {
	Width, Height int // size of the model's input, in pixels
	Colour        Colour
	Sources       []Source
	ChannelsLast  bool // true for the tensor layout NHWC, false for NCHW
	// Uint8 is true if the tensor contains raw bytes instead of floats. Bytes cannot be normalised, so Scale, Mean and
	// Std must have no effect, for example Scale 1, Mean 0 and Std 1.
	Uint8 bool
	// Scaled allows a JPEG to be decoded at a reduced scale, as long as the result is no smaller than the resize
	// target. It has no effect if a template is used.
	Scaled bool
	Binned bool // Binned allows a located part to be cut out at a reduced size. See Spec.Binning.
	Resize Resize
	// CropShare is the share of the image's shorter side that the input shows if Resize is Crop. 0 means 1.
	CropShare float64
	Filter    Filter
	Center    bool // Center puts a letterboxed image in the middle of the input instead of at the top left.
	// Pad is the pixel value (0..255) that fills the border of a letterboxed image. It is rounded to an integer.
	Pad float64
	// PadWithMean overrides Pad. The border of a letterboxed image then gets the mean colour, which is 0 after
	// normalisation.
	PadWithMean bool
	Scale       float64
	Mean, Std   []float64 // one value for each colour channel
}

// Validate returns an error for the first invalid field. The error wraps inspection.ErrInvalid.
func (s Spec) Validate() error {
	n := s.Colour.Components()
	switch {
	case s.Width <= 0 || s.Height <= 0:
		return fmt.Errorf("%w: input is %d x %d px", inspection.ErrInvalid, s.Width, s.Height)
	case len(s.Sources) == 0:
		return fmt.Errorf("%w: input has no sources: name frame, reference or difference", inspection.ErrInvalid)
	case len(s.Mean) != n || len(s.Std) != n:
		return fmt.Errorf("%w: input has %d means and %d stds: give one for each of the %d components of its colour",
			inspection.ErrInvalid, len(s.Mean), len(s.Std), n)
	case s.Pad < 0 || s.Pad > 255 || math.IsNaN(s.Pad):
		return fmt.Errorf("%w: pad %v: give a pixel value, 0 to 255", inspection.ErrInvalid, s.Pad)
	}
	for c := range n {
		if err := s.validateComponent(c); err != nil {
			return err
		}
	}
	if s.Uint8 && slices.Contains(s.Sources, FromDifference) {
		return fmt.Errorf("%w: a uint8 input cannot hold a difference, which may be negative: use float32",
			inspection.ErrInvalid)
	}
	return nil
}

func (s Spec) validateComponent(c int) error {
	a, b := s.affine(c)
	sum := float64(a) + float64(b) // finite only if both a and b are finite
	if a == 0 || math.IsInf(sum, 0) || math.IsNaN(sum) {
		return fmt.Errorf("%w: scale %v, mean %v, std %v: they give no usable pixel values",
			inspection.ErrInvalid, s.Scale, s.Mean[c], s.Std[c])
	}
	if s.Uint8 && (a != 1 || b != 0) {
		return fmt.Errorf("%w: a uint8 input takes pixels as they are: leave scale, mean and std out",
			inspection.ErrInvalid)
	}
	return nil
}

// NeedsReference reports whether any channel is filled from a template.
func (s Spec) NeedsReference() bool {
	for _, src := range s.Sources {
		if src != FromFrame {
			return true
		}
	}
	return false
}

// ResizeKey returns a string that identifies how s resizes images. Specs with the same key resize identically. The key
// is saved with stored frames, so its format must not change.
func (s Spec) ResizeKey() string {
	key := fmt.Sprintf("%dx%dx%d resize %d filter %d scaled %t",
		s.Width, s.Height, s.Colour.Components(), s.Resize, s.Filter, s.Scaled)
	if s.Resize == Letterbox {
		key += fmt.Sprintf(" centre %t pad %g", s.Center, s.Pad)
	}
	if s.cutsRim() {
		key += fmt.Sprintf(" share %g", s.CropShare)
	}
	if s.Binned {
		key += " binned"
	}
	return key
}

// SampleBytes returns the size of one sample of the tensor.
func (s Spec) SampleBytes() int {
	n := s.Width * s.Height * s.Colour.Components() * len(s.Sources)
	if s.Uint8 {
		return n
	}
	return 4 * n
}

// affine returns the scale a and offset b that normalise colour component c: a value v becomes a*v + b.
func (s Spec) affine(c int) (a, b float32) {
	return float32(s.Scale / s.Std[c]), float32(-s.Mean[c] / s.Std[c])
}

// AliasingFactor checks whether resizing a w x h image would skip source pixels. If so, it returns the larger of the
// horizontal and vertical shrink factors. Otherwise it returns 0.
func (s Spec) AliasingFactor(w, h int) float64 {
	if s.Filter.PixelsRead() == 0 || s.Resize == ResizeNone || w < 1 || h < 1 {
		return 0
	}
	iw, ih := s.resizedSize(w, h)
	if r := max(float64(w)/float64(iw), float64(h)/float64(ih)); r > float64(s.Filter.PixelsRead()) {
		return r
	}
	return 0
}

// maxCropRatio limits the intermediate image of a resize followed by a centre crop. Neither side may exceed this
// multiple of the model's input size. Without the limit, scaling up a 65535 x 1 px image would exhaust memory.
const maxCropRatio = 16

// Place returns the scale and offset of a w x h px image within the input. The error wraps inspection.ErrImage if
// ResizeNone is used and the size differs, or if Crop would discard almost all of the image.
func (s Spec) Place(w, h int) (inspection.Placement, error) {
	p := inspection.Placement{ScaleX: 1, ScaleY: 1, Width: w, Height: h}
	switch s.Resize {
	case Stretch:
		p.ScaleX = float64(s.Width) / float64(w)
		p.ScaleY = float64(s.Height) / float64(h)
	case ResizeNone:
		if w != s.Width || h != s.Height {
			return p, fmt.Errorf("%w: image is %d x %d px, and the model takes %d x %d without resizing",
				inspection.ErrImage, w, h, s.Width, s.Height)
		}
	default:
		iw, ih := s.resizedSize(w, h)
		if s.Resize == Crop && (iw > maxCropRatio*s.Width || ih > maxCropRatio*s.Height) {
			return p, fmt.Errorf(
				"%w: image is %d x %d px, and the model, which looks at the middle, would see less than a sixteenth of it",
				inspection.ErrImage,
				w,
				h,
			)
		}
		// Derive the scale from the resized size, which has been rounded to whole pixels.
		p.ScaleX = float64(iw) / float64(w)
		p.ScaleY = float64(ih) / float64(h)
		switch {
		case s.Resize == Crop: // round in the same way as torchvision's CenterCrop
			p.OffsetX = -math.RoundToEven(float64(iw-s.Width) / 2)
			p.OffsetY = -math.RoundToEven(float64(ih-s.Height) / 2)
		case s.Center:
			p.OffsetX = float64((s.Width - iw) / 2)
			p.OffsetY = float64((s.Height - ih) / 2)
		}
	}
	return p, nil
}

// scaleFor returns the largest factor (1, 2, 4 or 8) by which a w x h JPEG can be shrunk during decoding. A factor
// above 1 requires that:
//   - every spec allows scaled decoding and uses no template;
//   - the decoded image is still as large as every spec needs;
//   - w and h are multiples of the factor, so that the result covers exactly the frame.
func scaleFor(specs []Spec, w, h int) int {
	for scale := 8; scale > 1; scale /= 2 {
		enough := len(specs) > 0 && w%scale == 0 && h%scale == 0
		for _, s := range specs {
			iw, ih := s.resizedSize(w, h)
			enough = enough && s.Scaled && !s.NeedsReference() && s.Resize != ResizeNone && w/scale >= iw &&
				h/scale >= ih
		}
		if enough {
			return scale
		}
	}
	return 1
}

// JPEGScale returns the factor by which a JPEG of the given size is shrunk when it is decoded for the inputs.
func JPEGScale(size inspection.Size, specs ...Spec) int {
	return scaleFor(specs, size.Width, size.Height)
}

// cutsRim reports whether the input leaves out a rim on all four sides of the image.
func (s Spec) cutsRim() bool { return s.Resize == Crop && s.CropShare > 0 && s.CropShare < 1 }

// resizedSize returns an image's size after resizing, before padding or cropping.
func (s Spec) resizedSize(w, h int) (int, int) {
	switch s.Resize {
	case Letterbox:
	case Crop:
		width, height := s.Width, s.Height
		if s.cutsRim() {
			// Round down, as timm does. The epsilon keeps a quotient such as 255.9999999 from losing a pixel.
			const epsilon = 1e-6
			width = int(float64(width)/s.CropShare + epsilon)
			height = int(float64(height)/s.CropShare + epsilon)
		}
		// Use integer arithmetic to match torchvision's Resize. A floating-point ratio could make the result one pixel
		// too small.
		if width*h > height*w {
			return width, width * h / w
		}
		return height * w / h, height
	default:
		return s.Width, s.Height
	}
	r := min(float64(s.Width)/float64(w), float64(s.Height)/float64(h))
	fit := func(n, limit int) int {
		return min(max(int(math.Round(float64(n)*r)), 1), limit)
	}
	return fit(w, s.Width), fit(h, s.Height)
}
