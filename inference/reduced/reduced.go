// Package reduced implements inspection.FormatReduced, a compact format for storing inspected frames. A reduced copy
// contains only the pixels that the recipe's tools used, together with the part's pose and the image statistics. The
// pixels are stored losslessly, so running the same tools again gives the same scores. See ADR 0132.
//
// A file consists of one line of JSON, followed by the pixels of each patch.
package reduced

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Frame is a compact copy of a camera frame, which contains only the pixels that were inspected.
type Frame struct {
	Facts inspection.ImageFacts `json:"facts"`
	// Profile stores Facts.Profile, which the encoding of Facts leaves out.
	Profile inspection.GreyProfile `json:"grey_profile,omitzero"`
	// Alignment is a digest of the template and settings that were used to locate the part. AlignmentOf computes it.
	Alignment string `json:"alignment,omitempty"`
	// Channels is the number of channels that the frame was decoded to, 1 or 3. LostColour is true if a colour frame
	// was decoded as grey.
	Channels   int     `json:"channels"`
	LostColour bool    `json:"lost_colour,omitempty"`
	Patches    []Patch `json:"patches"`
	// Neighbours is inspection.NeighboursIn of the original, if that was the window of a belt.
	Neighbours []inspection.Box `json:"neighbours,omitempty"`
}

// Patch is a block of stored pixels. There are two kinds: a full-resolution crop of the frame (a "window"), and an
// image that was resized as input for a model.
type Patch struct {
	// Input identifies how the pixels were resized for a model (see imaging.Spec.ResizeKey). It is empty if the patch
	// is a full-resolution crop.
	Input string `json:"input,omitempty"`
	// Area is the rectangle that the patch shows. Its coordinates depend on the kind of patch:
	//   - A full-resolution crop uses the frame's pixel coordinates.
	//   - A resized model input uses the template's pixel coordinates, and a zero Area means the whole frame.
	Area image.Rectangle `json:"area,omitzero"`
	// Placement says where the contents of Area ended up in the resized image.
	Placement inspection.Placement `json:"placement,omitzero"`
	// Painted is true for a model input whose background was painted over (see inspection.Recipe.PaintsFor).
	Painted bool `json:"painted,omitempty"`
	// MeanColour is the mean red, green and blue of Area before it was resized, from 0 to 255. A model compares it with
	// the lighting of its training images. It is set only in an image that was made for another node.
	MeanColour *[3]float64 `json:"mean_colour,omitempty"`

	Width    int    `json:"width"`
	Height   int    `json:"height"`
	Channels int    `json:"channels"`
	RGB      bool   `json:"rgb,omitempty"` // RGB is true if the channel order is RGB, and false if it is BGR.
	Pixels   []byte `json:"-"`             // in row-major order
}

// AlignmentOf returns a digest of everything that is used to locate and mask the part in a frame: the template image
// and the search settings. The argument key selects one of the templates in ref.
func AlignmentOf(ref *inspection.ReferenceSpec, key string) string {
	template := ref.Templates[ref.KeyFor(key)].Digest
	switch ref.Align {
	case inspection.AlignNone:
		return ""
	case inspection.AlignTranslation:
		return template
	case inspection.AlignRigid, inspection.AlignSilhouette:
	}
	// This digest is stored in files, so it must not change for existing recipes. When adding a new setting, leave it
	// out of the hash if it has its zero value.
	s := ref.Search
	text := fmt.Appendln(nil, template, ref.MaxShiftPx, s.MaxAngleDeg, s.MinScore, s.Symmetry, s.MaskMarginPx)
	if ref.Align == inspection.AlignSilhouette {
		text = fmt.Appendln(text, s.SilhouetteThreshold, s.AreaPx, s.LengthPx)
	}
	if s.PaintBackground {
		text = fmt.Appendln(text, "painted")
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(text, s.Patterns, s.Mask, s.Window, s.Fixtures)))
}

// Encode serialises the frame.
func (f *Frame) Encode() ([]byte, error) {
	header, err := json.Marshal(f)
	if err != nil {
		return nil, err
	}
	parts := [][]byte{append(header, '\n')}
	for _, p := range f.Patches {
		parts = append(parts, p.Pixels)
	}
	return bytes.Join(parts, nil), nil
}

// Parse decodes data written by Frame.Encode. The returned pixels share memory with the argument file. Any error wraps
// inspection.ErrImage.
func Parse(file []byte) (*Frame, error) {
	damaged := fmt.Errorf("%w: the reduced image is damaged: restore it from a backup", inspection.ErrImage)
	isValid := func(width, height, channels int) bool {
		const maxPixels = 1 << 30
		return min(width, height) > 0 && width <= maxPixels/height && (channels == 1 || channels == 3)
	}
	header, pixels, _ := bytes.Cut(file, []byte{'\n'})
	f := &Frame{}
	if json.Unmarshal(header, f) != nil || !isValid(f.Facts.Width, f.Facts.Height, f.Channels) {
		return nil, damaged
	}
	f.Facts.Profile = f.Profile
	for i, p := range f.Patches {
		size := p.Width * p.Height * p.Channels
		isWindow := p.Area.In(f.Bounds()) && p.Area.Size() == image.Pt(p.Width, p.Height) && p.Channels == f.Channels
		if !isValid(p.Width, p.Height, p.Channels) || size > len(pixels) || p.Input == "" && !isWindow {
			return nil, damaged
		}
		f.Patches[i].Pixels = pixels[:size:size]
		pixels = pixels[size:]
	}
	return f, nil
}

// Open is like Parse, but also checks that the file suits a recipe. Pass the recipe's AlignmentOf digest, and whether
// the recipe decodes frames as grey. If the file is incompatible with either, the error wraps inspection.ErrReduced.
func Open(file []byte, alignment string, grey bool) (*Frame, error) {
	f, err := Parse(file)
	switch {
	case err != nil:
		return nil, err
	case f.Alignment != alignment:
		return nil, Lacks("the part was located by another template, or with other settings")
	case grey && f.Channels == 3 || !grey && f.LostColour:
		return nil, Lacks("it was decoded in other colours")
	}
	return f, nil
}

// Lacks returns an error saying that a reduced copy does not contain the required pixels.
func Lacks(why string) error {
	return fmt.Errorf("%w, and %s: use frames of full size, which the recipe's keep.pass selects",
		inspection.ErrReduced, why)
}

// Bounds returns the bounds of the original frame.
func (f *Frame) Bounds() image.Rectangle { return image.Rect(0, 0, f.Facts.Width, f.Facts.Height) }

// Pose returns the part's position and rotation in the frame, for cutting out regions. If only a shift was measured,
// the shift is rounded to whole pixels.
func (f *Frame) Pose() inspection.Pose {
	if f.Facts.Pose != nil {
		return *f.Facts.Pose
	}
	return inspection.Pose{X: math.Round(f.Facts.ShiftX), Y: math.Round(f.Facts.ShiftY)}
}

// WindowOf converts an area of the template image to a rectangle in the frame. The rectangle includes the margin that
// is needed to cut out or measure the area.
func (f *Frame) WindowOf(area image.Rectangle) image.Rectangle {
	const reach = 4 // margin in pixels for the bicubic kernel, subpixel shifts and rounding
	b := f.Pose().BoxToFrame(inspection.BoxOf(area))
	return image.Rect(int(b.X1), int(b.Y1), int(b.X2), int(b.Y2)).Inset(-reach).Intersect(f.Bounds())
}

// Covers reports whether one of the stored full-resolution crops contains all of r. Any part of r outside the frame is
// ignored.
func (f *Frame) Covers(r image.Rectangle) bool {
	r = r.Intersect(f.Bounds())
	return r.Empty() || slices.ContainsFunc(f.Patches, func(p Patch) bool { return p.Input == "" && r.In(p.Area) })
}

// Input returns the stored model input for an area of the frame. The input string says how the area was resized, as in
// Patch.Input. If no patch matches, the error wraps inspection.ErrReduced.
func (f *Frame) Input(area image.Rectangle, input string, painted bool) (Patch, error) {
	for _, p := range f.Patches {
		if p.Area == area && p.Input == input && p.Painted == painted {
			return p, nil
		}
	}
	return Patch{}, Lacks("the model takes another area or input size")
}

// Crop returns a Frame for one area of f, given in template coordinates. It keeps only the patches that are model
// inputs for exactly that area, and that are painted or not as requested.
func (f *Frame) Crop(area image.Rectangle, painted bool) *Frame {
	crop := &Frame{Facts: inspection.ImageFacts{Width: area.Dx(), Height: area.Dy()}, Channels: f.Channels}
	for _, p := range f.Patches {
		if p.Input != "" && p.Area == area && p.Painted == painted {
			p.Painted = false // The crop is a training image, which is used as it is.
			p.Area = image.Rectangle{}
			crop.Patches = append(crop.Patches, p)
		}
	}
	return crop
}
