//go:build gocv_specific_modules

package imaging

import "github.com/assay-vision/assay/inspection"

// greyProfile samples an image's histogram in at most about 2^16 pixels of the rows that Measure has just read.
func (w *Worker) greyProfile(p *Image) inspection.GreyProfile {
	const samples = 1 << 16
	step := max(len(w.rows)*p.w/samples, 1)
	red, blue := 2, 0
	if p.rgb {
		red, blue = blue, red
	}
	var histogram [256]int
	for i, y := range w.rows {
		row := p.buf[int(y)*p.w*p.c:][:p.w*p.c]
		for x := i % step * p.c; x < len(row); x += step * p.c {
			grey := int(row[x])
			if p.c == 3 { // The weights are those of ITU-R BT.601, in 256ths.
				grey = (77*int(row[x+red]) + 150*int(row[x+1]) + 29*int(row[x+blue]) + 128) >> 8
			}
			histogram[grey]++
		}
	}
	return inspection.GreyProfileOf(&histogram)
}
