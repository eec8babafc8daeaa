package locate

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"math"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// Cutter extracts training crops from encoded frames, in the same way as a node does during inspection. It is not safe
// for concurrent use.
type Cutter struct {
	ref      inspection.ReferenceSpec
	worker   *imaging.Worker
	locators map[string]*Locator
	// templates caches the decoded template images. It is used only with inspection.AlignTranslation.
	templates   map[string]*imaging.Template
	frame, crop *imaging.Image
	foreground  *Foreground // foreground belongs to the frame that was located last.
}

// NewCutter returns a Cutter that uses a recipe's templates and alignment settings. The caller must close the Cutter.
// The error wraps inspection.ErrUnavailable.
func NewCutter(ref inspection.ReferenceSpec) (*Cutter, error) {
	w, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		return nil, err
	}
	return &Cutter{
		ref:       ref,
		worker:    w,
		locators:  map[string]*Locator{},
		templates: map[string]*imaging.Template{},
		frame:     imaging.NewImage(),
		crop:      imaging.NewImage(),
	}, nil
}

// Close frees the cutter's memory. It may be called twice.
func (c *Cutter) Close() {
	c.worker.Close()
	c.frame.Close()
	c.crop.Close()
	for _, t := range c.templates {
		t.Close()
	}
	clear(c.templates)
}

// Crops locates the part in a frame, and returns its pose and a PNG crop of each area. The areas are in the coordinates
// of the template named by key.
//
// If the part is located, the crops are rotated upright, and areas defaults to the whole template. Otherwise they
// are not rotated, and areas defaults to the whole frame.
//
// Crops returns any error from decoding, New, Locate or Cut, except ErrLength.
func (c *Cutter) Crops(
	frame inspection.Image,
	key string,
	areas ...image.Rectangle,
) ([]inspection.Image, inspection.Pose, error) {
	return c.SurfaceCrops(frame, key, false, areas...)
}

// Locate returns only the pose that Crops would return for a whole frame.
func (c *Cutter) Locate(frame inspection.Image, key string) (inspection.Pose, error) {
	defer c.frame.Clear()
	if err := c.decode(frame); err != nil {
		return inspection.Pose{}, err
	}
	return c.locate(key, false)
}

// SurfaceCrops is like Crops, but paints the background over if `painted` is true. Pass the result of
// inspection.Recipe.PaintsFor.
func (c *Cutter) SurfaceCrops(
	frame inspection.Image,
	key string,
	painted bool,
	areas ...image.Rectangle,
) (crops []inspection.Image, pose inspection.Pose, err error) {
	defer c.frame.Clear() // Clear the buffer afterwards, so that it keeps no pointer into this frame's data.
	var kept *reduced.Frame
	if frame.Format != inspection.FormatReduced {
		err = c.decode(frame)
	} else if kept, err = reduced.Open(frame.Data.Bytes(), reduced.AlignmentOf(&c.ref, key), false); err == nil {
		err = c.frame.SetWindows(kept)
	}
	if err != nil {
		return nil, pose, err
	}
	return c.cutAll(kept, key, painted, areas)
}

// MeasuredCrops is like SurfaceCrops, and also returns the statistics that a node checks against the recipe's image
// limits. It decodes the frame only once, and needs all of its pixels.
func (c *Cutter) MeasuredCrops(
	frame inspection.Image,
	key string,
	painted bool,
	areas ...image.Rectangle,
) (crops []inspection.Image, pose inspection.Pose, facts inspection.ImageFacts, err error) {
	defer c.frame.Clear()
	if err := c.decode(frame); err != nil {
		return nil, pose, facts, err
	}
	size := inspection.Size{Width: c.frame.Width(), Height: c.frame.Height()}
	if facts, err = c.worker.MeasureAt(frame, c.frame, inspection.SharpnessScaleFor(size)); err == nil {
		crops, pose, err = c.cutAll(nil, key, painted, areas)
	}
	return crops, pose, facts, err
}

// cutAll locates the part in c.frame, and encodes the areas. The argument kept is nil unless the frame is reduced.
func (c *Cutter) cutAll(
	kept *reduced.Frame, key string, painted bool, areas []image.Rectangle,
) (crops []inspection.Image, pose inspection.Pose, err error) {
	if kept != nil {
		pose = kept.Pose()
	} else if pose, err = c.locate(key, len(areas) > 0); err != nil {
		return nil, pose, err
	}
	whole := image.Rect(0, 0, c.frame.Width(), c.frame.Height())
	var l *Locator
	if c.ref.Align.Locates() {
		if l, err = c.locator(c.ref.KeyFor(key)); err != nil {
			return nil, pose, err
		}
		whole = l.Bounds()
		if !painted {
			c.foreground = nil
		}
	}
	if len(areas) == 0 {
		areas = []image.Rectangle{whole}
	}
	for _, area := range areas {
		format := inspection.FormatPNG
		var data []byte
		// The frame was stored in reduced form, and this area survives only as resized for a model. Return that resized
		// copy. It is usable only by models with the same input format. A stored window cannot be painted, because
		// the silhouette is not stored.
		if kept != nil && (painted || !kept.Covers(kept.WindowOf(area))) {
			format = inspection.FormatReduced
			data, err = kept.Crop(area, painted).Encode()
		} else {
			data, err = c.cut(l, pose, area, len(areas))
		}
		if err != nil {
			return nil, pose, err
		}
		crops = append(crops, inspection.Image{Format: format, Data: inspection.NewBuffer(nil, data)})
	}
	return crops, pose, nil
}

// cut encodes one area of the current frame. l is nil if the recipe locates no part. A large located crop is followed
// by its binned copies, as imaging.Spec.BinnedCopy describes. count is the number of crops of this frame.
func (c *Cutter) cut(l *Locator, pose inspection.Pose, area image.Rectangle, count int) (data []byte, _ error) {
	if l == nil {
		if err := c.crop.Warp(c.frame, area, pose, imaging.Backdrop{}); err != nil {
			return nil, err
		}
		return c.encodeCrop(area, count)
	}
	for i := range imaging.MaxBinning(area.Size()) {
		if err := l.CutForModel(c.crop, c.frame, pose, area, c.foreground, i+1); err != nil {
			return nil, err
		}
		file, err := c.encodeCrop(area, count)
		if err != nil {
			return nil, err
		}
		data = append(data, file...)
	}
	return data, nil
}

// encodeCrop encodes c.crop, which shows one of a frame's `count` areas. Compression takes longer than cutting, so only
// large or many crops are compressed, to save memory.
func (c *Cutter) encodeCrop(area image.Rectangle, count int) ([]byte, error) {
	const smallCrop = 500_000
	if count*area.Dx()*area.Dy() <= smallCrop {
		return uncompressedPNG(rasterOf(c.crop))
	}
	return compressedPNG(rasterOf(c.crop))
}

func (c *Cutter) decode(frame inspection.Image) error {
	return c.worker.DecodeFor(frame, []imaging.Spec{{Colour: imaging.RGB}}, true, c.frame)
}

// locate finds the part in c.frame.
func (c *Cutter) locate(key string, hasAreas bool) (none inspection.Pose, _ error) {
	switch {
	case c.ref.Align == inspection.AlignTranslation && hasAreas:
		return c.shift(key)
	case !c.ref.Align.Locates():
		return none, nil
	}
	l, err := c.locator(c.ref.KeyFor(key))
	if err != nil {
		return none, err
	}
	pose, foreground, err := l.LocateForeground(c.frame)
	c.foreground = foreground
	// Accept a part of the wrong length, because a node would still crop and inspect it.
	if errors.Is(err, ErrLength) {
		return pose, nil
	}
	return pose, err
}

// shift measures the frame's shift from a template. The result is rounded to whole pixels, as it is during inspection.
func (c *Cutter) shift(key string) (inspection.Pose, error) {
	// Images read from a folder do not name a template. If the recipe has just one, use it.
	if key == "" && len(c.ref.Templates) == 1 {
		for only := range c.ref.Templates {
			key = only
		}
	}
	if c.templates[key] == nil {
		source, ok := c.ref.Templates[key]
		if !ok {
			return inspection.Pose{}, fmt.Errorf("%w: the recipe has no template %q", inspection.ErrInvalid, key)
		}
		neverFitted := image.Pt(1, 1)
		t, err := c.worker.NewTiledTemplate(source, imaging.Spec{Colour: imaging.Gray}, true, neverFitted)
		if err != nil {
			return inspection.Pose{}, err
		}
		c.templates[key] = t
	}
	shift, aligned, err := c.worker.Align(c.templates[key], c.frame)
	if err == nil && (!aligned || math.Hypot(shift.X, shift.Y) > c.ref.MaxShiftPx) {
		err = fmt.Errorf("%w: its shift is unknown, or beyond max_shift_px", inspection.ErrNotLocated)
	}
	return inspection.Pose{X: math.Round(shift.X), Y: math.Round(shift.Y)}, err
}

func (c *Cutter) locator(key string) (*Locator, error) {
	if l := c.locators[key]; l != nil {
		return l, nil
	}
	l, err := New(c.worker, c.ref, key)
	if err == nil {
		c.locators[key] = l
	}
	return l, err
}

func compressedPNG(r vision.Raster) ([]byte, error) {
	var data bytes.Buffer
	err := imaging.WriteRasterPNG(&data, &r)
	return data.Bytes(), err
}

func uncompressedPNG(r vision.Raster) ([]byte, error) {
	var data bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(&data, r.Image()); err != nil {
		return nil, fmt.Errorf("encode a crop: %w", err)
	}
	return data.Bytes(), nil
}

// Turn returns a copy of im that is rotated clockwise about its centre by k/n of a full turn, or im itself if k is 0.
// Gaps are filled by replicating the border. A non-square image is rotated as if it were stretched to a square. Half
// turns, and quarter turns of a square, are lossless.
func Turn(im *image.NRGBA, k, n int) *image.NRGBA {
	if k == 0 {
		return im
	}
	w := im.Rect.Dx()
	h := im.Rect.Dy()
	out := image.NewNRGBA(image.Rect(0, 0, w, h))
	sin, cos := math.Sincos(2 * math.Pi * float64(k) / float64(n))
	plane := vision.Raster{Pix: make([]byte, w*h), W: w, H: h, Channels: 1}
	for channel := range 4 {
		for i := range plane.Pix {
			plane.Pix[i] = im.Pix[i/w*im.Stride+i%w*4+channel]
		}
		for i := range plane.Pix {
			x := (float64(i%w)+0.5)/float64(w) - 0.5
			y := (float64(i/w)+0.5)/float64(h) - 0.5
			out.Pix[4*i+channel] = uint8(plane.At((cos*x+sin*y+0.5)*float64(w), (cos*y-sin*x+0.5)*float64(h)) + 0.5)
		}
	}
	return out
}
