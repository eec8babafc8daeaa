package locate

import (
	"fmt"
	"image"
	"math"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// maxCropShare bounds a crop's memory, as a multiple of the image's or of the least crop's.
const maxCropShare = 4

// CutObject copies objects[i] from the frame into dst, as the rule describes. The neighbours whose outlines are known
// get the background's colour, and so does whatever lies beyond the frame. Only the pixels in ObjectWindow are read.
// The error wraps inspection.ErrNotLocated if the crop would be far larger than the frame.
func CutObject(dst, frame *imaging.Image, rule *inspection.ObjectRule, objects []inspection.Object, i int) error {
	size := inspection.Size{Width: frame.Width(), Height: frame.Height()}
	area, pose := rule.CropOf(objects[i], size)
	if area.Dx()*area.Dy() > maxCropShare*max(size.Width*size.Height, rule.Size.Width*rule.Size.Height) {
		return fmt.Errorf("%w: the crop of an object would have %v px, far more than the image: correct each.size_px",
			inspection.ErrNotLocated, area.Size())
	}
	window := ObjectWindow(area, pose)
	var neighbours vision.Region
	for k, other := range objects {
		if k != i && len(other.Outline) > 0 && haloOf(other).Overlaps(window) {
			pixels := pixelsOf(other, area, pose).Dilate(haloWidth(other), area.Size())
			neighbours = vision.Union(neighbours, pixels)
		}
	}
	if len(neighbours) == 0 && window.In(image.Rect(0, 0, size.Width, size.Height)) {
		return dst.Warp(frame, area, pose, imaging.Backdrop{})
	}
	own := pixelsOf(objects[i], area, pose)
	backdrop := imaging.Backdrop{RGB: backgroundOf(rasterOf(frame), area, pose, vision.Union(own, neighbours))}
	if len(neighbours) > 0 {
		backdrop.Keep = keepMask(area, neighbours, own)
	}
	return dst.Warp(frame, area, pose, backdrop)
}

// ObjectWindow returns the rectangle of the frame from which CutObject takes an area that ObjectRule.CropOf has
// returned. It may reach beyond the frame.
func ObjectWindow(area image.Rectangle, pose inspection.Pose) image.Rectangle {
	const interpolation = 3 // px
	return inspection.Region{Polygon: pose.BoxToFrame(inspection.BoxOf(area)).Polygon()}.Rect().Inset(-interpolation)
}

// haloWidth returns how far beyond its outline a neighbour is painted out, in pixels. The halo covers the blurred edge
// and the darkest piece of the shadow.
func haloWidth(o inspection.Object) float64 {
	const least, most, share = 3, 16, 0.04
	return math.Round(min(max(share*min(o.Box.W(), o.Box.H()), least), most))
}

func haloOf(o inspection.Object) image.Rectangle {
	return inspection.Region{Polygon: o.Box.Polygon()}.Rect().Inset(-int(haloWidth(o)))
}

// pixelsOf returns the pixels of a crop that an object covers. The crop's first pixel has the coordinates (0, 0).
func pixelsOf(o inspection.Object, area image.Rectangle, pose inspection.Pose) (pixels vision.Region) {
	outline := inspection.Polygon(o.Outline)
	if len(outline) == 0 {
		outline = o.Box.Polygon()
	}
	for span := range (inspection.Area{Polygon: outline.Map(pose.ToTemplate)}).Spans(area) {
		span = span.Sub(area.Min)
		pixels = append(pixels, vision.Run{Y: span.Min.Y, X1: span.Min.X, X2: span.Max.X})
	}
	return pixels
}

// keepMask returns the alpha mask that hides the neighbours, but nothing of the object itself. The paint fades out in
// steps, because a model would take a sharp edge for a defect.
func keepMask(area image.Rectangle, neighbours, own vision.Region) *image.Alpha {
	const steps, stepPx = 3, 2
	keep := image.NewAlpha(area)
	for i := range keep.Pix {
		keep.Pix[i] = math.MaxUint8
	}
	for step := steps - 1; step > 0; step-- {
		fringe := neighbours.Dilate(float64(step*stepPx), area.Size())
		vision.Paint(keep.Pix, keep.Stride, fringe, uint8(math.MaxUint8*step/steps))
	}
	vision.Paint(keep.Pix, keep.Stride, neighbours, 0)
	vision.Paint(keep.Pix, keep.Stride, own.Dilate(1, area.Size()), math.MaxUint8)
	return keep
}

// backgroundOf returns the median red, green and blue of a crop's pixels that are not covered by an object. It samples
// a grid, and returns black if no sample shows the background.
func backgroundOf(
	frame vision.Raster,
	area image.Rectangle,
	pose inspection.Pose,
	covered vision.Region,
) (rgb [3]uint8) {
	const grid = 32
	pixels := inspection.Pixels{
		Size:     inspection.Size{Width: frame.W, Height: frame.H},
		Bytes:    frame.Pix,
		Channels: frame.Channels,
		BGR:      !frame.RGB,
	}
	var channels [3][]float64
	for i := range grid * grid {
		x := i % grid * (area.Dx() - 1) / (grid - 1)
		y := i / grid * (area.Dy() - 1) / (grid - 1)
		p := pose.ToFrame(inspection.Point{X: float64(area.Min.X+x) + 0.5, Y: float64(area.Min.Y+y) + 0.5})
		if p.X < 0 || p.Y < 0 || int(p.X) >= frame.W || int(p.Y) >= frame.H || covered.Has(x, y) {
			continue
		}
		r, g, b := pixels.RGB(int(p.X), int(p.Y))
		for k, v := range [...]uint8{r, g, b} {
			channels[k] = append(channels[k], float64(v))
		}
	}
	for k, values := range channels {
		if len(values) > 0 {
			rgb[k] = uint8(vision.Linear.Quantile(values, 0.5))
		}
	}
	return rgb
}

// ObjectCrops returns a PNG of each object, as a node cuts it out during inspection. The objects must be all that were
// found in the frame, because each is painted out of its neighbours' crops. The error comes from decoding, or wraps
// inspection.ErrReduced if a reduced frame lacks an object's pixels.
func (c *Cutter) ObjectCrops(
	frame inspection.Image, rule *inspection.ObjectRule, objects []inspection.Object,
) (crops []inspection.Image, err error) {
	defer c.frame.Clear()
	var kept *reduced.Frame
	if frame.Format != inspection.FormatReduced {
		err = c.decode(frame)
	} else if kept, err = reduced.Parse(frame.Data.Bytes()); err == nil {
		err = c.frame.SetWindows(kept)
	}
	if err != nil {
		return nil, err
	}
	size := inspection.Size{Width: c.frame.Width(), Height: c.frame.Height()}
	for i, o := range objects {
		area, pose := rule.CropOf(o, size)
		if kept != nil && !o.AtBorder && !kept.Covers(ObjectWindow(area, pose).Intersect(kept.Bounds())) {
			return nil, reduced.Lacks("an object needs other pixels")
		}
		if err := CutObject(c.crop, c.frame, rule, objects, i); err != nil {
			return nil, err
		}
		data, err := c.encodeCrop(area, len(objects))
		if err != nil {
			return nil, err
		}
		crops = append(crops, inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, data)})
	}
	return crops, nil
}
