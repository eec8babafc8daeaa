package vision

import "slices"

// CloseGrey returns the morphological closing of a grey raster with a square of 2*radius+1 pixels. The closing removes
// dark details that are narrower than the square, such as print, and keeps the edges of larger areas.
func (r *Raster) CloseGrey(radius int) *Raster {
	return r.dilateGrey(radius).Inverted().dilateGrey(radius).Inverted()
}

// Inverted returns the negative of the image.
func (r *Raster) Inverted() *Raster {
	negative := *r
	negative.Pix = make([]byte, len(r.Pix))
	for i, value := range r.Pix {
		negative.Pix[i] = ^value
	}
	return &negative
}

// dilateGrey gives each pixel the highest value in the square around it. Each pass triples the size of the square.
func (r *Raster) dilateGrey(radius int) *Raster {
	pixels := slices.Clone(r.Pix)
	wide := make([]byte, len(pixels))
	row := func(of []byte, y int) []byte { return of[min(max(y, 0), r.H-1)*r.W:][:r.W] }
	for reached := 0; reached < radius; {
		step := min(2*reached+1, radius-reached)
		for y := range r.H {
			in, out := row(pixels, y), row(wide, y)
			for x, value := range in {
				out[x] = byte(max(int(in[max(x-step, 0)]), int(value), int(in[min(x+step, len(in)-1)])))
			}
		}
		for y := range r.H {
			above, below, out := row(wide, y-step), row(wide, y+step), row(pixels, y)
			for x, value := range row(wide, y) {
				out[x] = byte(max(int(above[x]), int(value), int(below[x])))
			}
		}
		reached += step
	}
	return &Raster{Pix: pixels, W: r.W, H: r.H, Channels: 1}
}
