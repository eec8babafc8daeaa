//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"image"
	"math"

	"github.com/assay-vision/assay/inspection"
)

// hideNeighbours paints over everything outside the part's box, if im is the window of a belt. The image p must have
// just been decoded from im.
//
// The paint has the median colour of the box's outline, which is mostly the belt's. The paint therefore follows the
// light, and makes no edge on a plain belt.
func hideNeighbours(im inspection.Image, p *Image) error {
	w, err := windowOf(im)
	if w == nil {
		return err
	}
	part := w.Part
	column := func(x float64) float64 { return min(max(x*float64(p.w)/float64(p.frameW), 0), float64(p.w)) }
	row := func(y float64) float64 { return min(max(y*float64(p.h)/float64(p.frameH), 0), float64(p.h)) }
	box := image.Rect(
		int(column(part.X1)), int(row(part.Y1)),
		int(math.Ceil(column(part.X2))), int(math.Ceil(row(part.Y2))),
	)
	if box.Empty() {
		return fmt.Errorf("%w: the part's box lies outside its window: send the file unchanged", inspection.ErrImage)
	}
	colour := p.outlineMedian(box)
	paint := make([]byte, p.w*p.c)
	for i := range paint {
		paint[i] = colour[i%p.c]
	}
	for y := range p.h {
		pixels := p.buf[y*len(paint):][:len(paint)]
		if y < box.Min.Y || y >= box.Max.Y {
			copy(pixels, paint)
			continue
		}
		copy(pixels[:box.Min.X*p.c], paint)
		copy(pixels[box.Max.X*p.c:], paint)
	}
	return nil
}

// windowOf is inspection.WindowOf for an image of any format.
func windowOf(im inspection.Image) (w *inspection.BeltWindow, _ error) {
	if im.Format != inspection.FormatJPEG && im.Format != inspection.FormatPNG {
		return w, nil
	}
	return inspection.WindowOf(im.Data.Bytes())
}

// outlineMedian returns each channel's median over the outermost pixels of a box.
func (p *Image) outlineMedian(box image.Rectangle) (median [3]byte) {
	for c := range p.c {
		var histogram [math.MaxUint8 + 1]int
		count := func(x, y int) { histogram[p.buf[(y*p.w+x)*p.c+c]]++ }
		for x := box.Min.X; x < box.Max.X; x++ {
			count(x, box.Min.Y)
			count(x, box.Max.Y-1)
		}
		for y := box.Min.Y; y < box.Max.Y; y++ {
			count(box.Min.X, y)
			count(box.Max.X-1, y)
		}
		for below := histogram[0]; below < box.Dx()+box.Dy(); below += histogram[median[c]] {
			median[c]++
		}
	}
	return median
}
