//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"image"
	"math"

	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inspection"
)

// LastInput returns a copy of the resized frame from the most recent Fill. It must be called before the worker or the
// source image is used again.
func (w *Worker) LastInput(spec Spec, area image.Rectangle, place inspection.Placement) reduced.Patch {
	p := w.resized
	return reduced.Patch{
		Input: spec.ResizeKey(), Area: area, Placement: place,
		Width: p.w, Height: p.h, Channels: p.c, RGB: p.rgb, Pixels: bytes.Clone(p.buf),
	}
}

// Window returns a copy of the pixels in r, which must be non-empty and lie within p.
func (p *Image) Window(r image.Rectangle) reduced.Patch {
	var cut Image
	cut.borrow(make([]byte, r.Dx()*r.Dy()*p.c), r.Dx(), r.Dy(), p.c)
	cropInto(&cut, p, r.Min.X, r.Min.Y)
	return reduced.Patch{Area: r, Width: cut.w, Height: cut.h, Channels: p.c, RGB: p.rgb, Pixels: cut.buf}
}

// SetInput makes p refer to a resized image that LastInput saved earlier. Passing p to Fill then produces the same
// tensor as the original frame did.
func (p *Image) SetInput(patch reduced.Patch) {
	p.borrow(patch.Pixels, patch.Width, patch.Height, patch.Channels)
	p.rgb = patch.RGB
	p.isInput = true
	p.frameW = patch.Placement.Width
	p.frameH = patch.Placement.Height
}

// SetWindows rebuilds a full-size image in p from f, which contains only some rectangles of the original frame. All
// other pixels are black.
func (p *Image) SetWindows(f *reduced.Frame) error {
	if err := p.allocate(f.Facts.Width, f.Facts.Height, f.Channels); err != nil {
		return err
	}
	clear(p.buf)
	for _, patch := range f.Patches {
		if patch.Input != "" {
			continue
		}
		p.rgb = patch.RGB
		row := patch.Width * p.c
		for y := range patch.Height {
			copy(p.buf[((patch.Area.Min.Y+y)*p.w+patch.Area.Min.X)*p.c:], patch.Pixels[y*row:][:row])
		}
	}
	return nil
}

// decodeReduced loads a frame that was stored only as a model's resized input. The original pixels are gone, so it
// fails unless specs is a single input that is resized in the same way.
func decodeReduced(data []byte, specs []Spec, dst *Image) error {
	f, err := reduced.Parse(data)
	if err != nil {
		return err
	}
	if len(specs) != 1 {
		return reduced.Lacks("this needs all pixels")
	}
	patch, err := f.Input(image.Rectangle{}, specs[0].ResizeKey(), false)
	dst.SetInput(patch)
	return err
}

// showReduced renders a frame of which only some patches were stored. It draws the patches on black, at their original
// positions, so that overlaid boxes line up.
func showReduced(data []byte, dst *Image) error {
	f, err := reduced.Parse(data)
	if err != nil {
		return err
	}
	if err := dst.allocate(f.Facts.Width, f.Facts.Height, f.Channels); err != nil {
		return err
	}
	clear(dst.buf)
	// Draw the patches in order. Full-resolution patches come last in the list, so they end up on top.
	for _, patch := range f.Patches {
		pose := f.Pose()
		switch {
		case patch.Input == "":
			pose = inspection.Pose{}
			patch.Placement = inspection.Placement{ScaleX: 1, ScaleY: 1}
		case patch.Area.Empty():
			pose = inspection.Pose{}
			patch.Area = f.Bounds()
		}
		dst.drawPatch(patch, pose)
	}
	return nil
}

// drawPatch draws a stored piece of a frame into p. It uses nearest-neighbour sampling, because a smoothly enlarged
// piece would look as if the camera were out of focus.
func (p *Image) drawPatch(patch reduced.Patch, pose inspection.Pose) {
	area := inspection.BoxOf(patch.Area)
	place := patch.Placement
	sin, cos := math.Sincos(pose.Angle * math.Pi / 180)
	for span := range pose.AreaToFrame(inspection.BoxArea(area).Polygon).Spans(image.Rect(0, 0, p.w, p.h)) {
		first := pose.ToTemplate(inspection.Point{X: float64(span.Min.X) + 0.5, Y: float64(span.Min.Y) + 0.5})
		row := p.buf[(span.Min.Y*p.w+span.Min.X)*p.c:]
		for i := range span.Dx() {
			x := (first.X+cos*float64(i)-area.X1)*place.ScaleX + place.OffsetX
			y := (first.Y-sin*float64(i)-area.Y1)*place.ScaleY + place.OffsetY
			if !(x >= 0 && y >= 0 && x < float64(patch.Width) && y < float64(patch.Height)) {
				continue
			}
			pixel := patch.Pixels[(int(y)*patch.Width+int(x))*patch.Channels:]
			for c := range p.c {
				from := c
				if patch.RGB {
					from = 2 - c
				}
				row[i*p.c+c] = pixel[min(from, patch.Channels-1)]
			}
		}
	}
}
