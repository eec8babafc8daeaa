package synthetic

import (
	"image"

	"github.com/assay-vision/assay/inference/vision"
)

// window is a scratch copy of a small area of the board. A defect is tried out on it first, to see how it would change
// the copper.
type window struct {
	area   image.Rectangle // in image coordinates
	copper []byte          // copper has one byte per pixel: 1 for copper, and 0 for bare board.
}

func (c *canvas) crop(area image.Rectangle) window {
	w := window{area: area, copper: make([]byte, 0, area.Dx()*area.Dy())}
	for y := area.Min.Y; y < area.Max.Y; y++ {
		start := (y+c.border)*c.width + area.Min.X + c.border
		w.copper = append(w.copper, c.pix[start:start+area.Dx()]...)
	}
	return w
}

// draw paints the shapes onto a copy of the window, using the pixel value v. Each shape is first enlarged by `grow`.
func (w window) draw(v byte, grow int, shapes []shape) window {
	out := window{w.area, append([]byte(nil), w.copper...)}
	origin := point{w.area.Min.X * unit, w.area.Min.Y * unit}
	for _, s := range shapes {
		s.scanlines(grow, unit, origin, w.area.Dx(), w.area.Dy(), func(y, x0, x1 int) {
			for x := x0; x < x1; x++ {
				out.copper[y*w.area.Dx()+x] = v
			}
		})
	}
	return out
}

// diff compares two windows of the same area. It returns the number of differing pixels, and their bounding box in
// image coordinates.
func (w window) diff(other window) (count int, bounds image.Rectangle) {
	for i, v := range w.copper {
		if v != other.copper[i] {
			count++
			x := i % w.area.Dx()
			y := i / w.area.Dx()
			bounds = bounds.Union(image.Rect(x, y, x+1, y+1))
		}
	}
	return count, bounds.Add(w.area.Min)
}

// region returns the pixels of copper, counted from the window's top left corner.
func (w window) region() vision.Region {
	im := &image.Gray{Pix: w.copper, Stride: w.area.Dx(), Rect: w.area.Sub(w.area.Min)}
	return vision.Threshold(im, substratePixel)
}

// countComponents is the number of connected areas of copper and of substrate.
func (w window) countComponents() (copper, substrate int) {
	r := w.region()
	return len(r.Components()), len(r.Complement(w.area.Sub(w.area.Min)).Components())
}
