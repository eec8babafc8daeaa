package chart

import (
	"fmt"
	"image"
	"image/color"
	"io"
	"math"

	"github.com/assay-vision/assay/inspection"
)

// Found is one defect of a frame.
type Found struct {
	Box    inspection.Box // px of the frame
	Text   string         // the label beside the box
	Called bool           // drawn thick, with its text; the others are thin and grey
	Fails  bool           // red; the other called ones are amber
	Mask   *inspection.Mask
}

// The colours of a frame's defects.
var (
	failed   = color.RGBA{0xe5, 0x1c, 0x23, 255}
	reviewed = color.RGBA{0xff, 0xa0, 0x00, 255}
	kept     = color.RGBA{0xa0, 0xa8, 0xb0, 255}
	hot      = color.RGBA{0xff, 0x2d, 0x00, 255}
)

// minFrameSide is the minimum length of the output's longer side, in px. Smaller frames are enlarged so that labels do
// not cover them.
const minFrameSide = 640

// Frame writes a frame with what was found on it as PNG. heat, from 0 to 1 for each pixel, lies over it where it is not
// nil. A frame of less than 640 px is enlarged by a whole number.
func Frame(w io.Writer, frame image.Image, found []Found, heat []float64) error {
	b := frame.Bounds()
	long := max(b.Dx(), b.Dy())
	if long == 0 {
		return fmt.Errorf("draw a frame of %d x %d px: it has no pixels", b.Dx(), b.Dy())
	}
	enlarged := max((minFrameSide+long-1)/long, 1)
	c, err := newCanvas(b.Dx()*enlarged, b.Dy()*enlarged)
	if err != nil {
		return err
	}
	c.zoom = max(int(math.Round(float64(long*enlarged)/1000)), 1)
	for y := range c.Rect.Dy() {
		for x := range c.Rect.Dx() {
			at := y/enlarged*b.Dx() + x/enlarged
			p := color.RGBAModel.Convert(frame.At(b.Min.X+x/enlarged, b.Min.Y+y/enlarged)).(color.RGBA)
			if heat != nil {
				p = blend(p, hot, 0.6*heat[at])
			}
			c.SetRGBA(x, y, p)
		}
	}
	for _, f := range found {
		if err := c.tint(f, b.Dx(), b.Dy(), enlarged); err != nil {
			return err
		}
	}
	for _, called := range []bool{false, true} { // the called ones on top
		for _, f := range found {
			if f.Called == called {
				c.found(f, float64(enlarged))
			}
		}
	}
	return c.write(w)
}

// tint colours a defect's pixels.
func (c *canvas) tint(f Found, width, height, enlarged int) error {
	if f.Mask == nil {
		return nil
	}
	bits, err := f.Mask.Decode()
	if err != nil {
		return fmt.Errorf("the mask of %s: %w", f.Text, err)
	}
	if f.Mask.Width != width || f.Mask.Height != height {
		return fmt.Errorf(
			"the mask of %s, %d x %d px, does not match a frame of %d x %d px",
			f.Text,
			f.Mask.Width,
			f.Mask.Height,
			width,
			height,
		)
	}
	for y := range c.Rect.Dy() {
		for x := range c.Rect.Dx() {
			if bits[y/enlarged*width+x/enlarged] {
				c.SetRGBA(x, y, blend(c.RGBAAt(x, y), f.colour(), 0.4))
			}
		}
	}
	return nil
}

func (f Found) colour() color.RGBA {
	switch {
	case f.Called && f.Fails:
		return failed
	case f.Called:
		return reviewed
	}
	return kept
}

// blend blends a fraction, 0 to 1, of with into p.
func blend(p, with color.RGBA, part float64) color.RGBA {
	of := func(a, b uint8) uint8 {
		return uint8(math.Round(float64(a) + part*(float64(b)-float64(a))))
	}
	return color.RGBA{of(p.R, with.R), of(p.G, with.G), of(p.B, with.B), 255}
}

// found draws a box around a defect, its line outside, and its text above, or inside where there is no room.
func (c *canvas) found(f Found, enlarged float64) {
	width := c.zoom
	if f.Called {
		width *= 3
	}
	in := image.Rect(
		int(math.Floor(f.Box.X1*enlarged)),
		int(math.Floor(f.Box.Y1*enlarged)),
		int(math.Ceil(f.Box.X2*enlarged)),
		int(math.Ceil(f.Box.Y2*enlarged)),
	)
	out := in.Inset(-width).Intersect(c.Rect)
	in = in.Intersect(out.Inset(width)) // a box that reaches the frame's edge keeps its line
	for _, side := range []image.Rectangle{
		{out.Min, image.Pt(out.Max.X, in.Min.Y)},
		{image.Pt(out.Min.X, in.Max.Y), out.Max},
		{out.Min, image.Pt(in.Min.X, out.Max.Y)},
		{image.Pt(in.Max.X, out.Min.Y), out.Max},
	} {
		c.fill(side, f.colour())
	}
	if !f.Called || f.Text == "" {
		return
	}
	size := image.Pt((textWidth(f.Text)+4)*c.zoom, (charHeight+2)*c.zoom)
	at := image.Pt(max(min(out.Min.X, c.Rect.Dx()-size.X), 0), out.Min.Y-size.Y)
	if at.Y < 0 {
		at.Y = out.Min.Y
	}
	c.fill(image.Rectangle{at, at.Add(size)}, f.colour())
	c.text(at.X+2*c.zoom, at.Y+c.zoom, f.Text, color.RGBA{255, 255, 255, 255})
}
