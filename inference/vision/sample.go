package vision

import "image"

// FromGray returns a raster with the pixels of a grey image. Both share their memory, unless the image has padding
// between its rows.
func FromGray(im *image.Gray) *Raster {
	r := &Raster{W: im.Rect.Dx(), H: im.Rect.Dy(), Channels: 1}
	if im.Stride == r.W {
		r.Pix = im.Pix[:r.W*r.H]
		return r
	}
	r.Pix = make([]byte, r.W*r.H)
	for y := range r.H {
		copy(r.Pix[y*r.W:][:r.W], im.Pix[y*im.Stride:])
	}
	return r
}

// Profile samples a straight line. It sets out[i] to `gain` times the value that At gives for the point from + i*step,
// where points are written as complex numbers. Inside a grey image it uses fixed-point numbers for speed, because
// sampling takes much of a gauge's time.
func (r *Raster) Profile(out []float64, from, step complex128, gain float64) {
	const fractionBits = 24
	const onePx = 1 << fractionBits
	isInside := func(p complex128) bool {
		return real(p) > 1.5 && imag(p) > 1.5 && real(p) < float64(r.W)-1.5 && imag(p) < float64(r.H)-1.5
	}
	if r.Channels != 1 || !isInside(from) || !isInside(from+complex(float64(len(out)), 0)*step) {
		for i := range out {
			out[i] = gain * r.At(real(from)+float64(i)*real(step), imag(from)+float64(i)*imag(step))
		}
		return
	}
	mix := func(a, b, position int64) int64 { return a<<fractionBits + (b-a)*(position&(onePx-1)) }
	x := int64((real(from) - 0.5) * onePx)
	y := int64((imag(from) - 0.5) * onePx)
	dx := int64(real(step) * onePx)
	dy := int64(imag(step) * onePx)
	pixels := r.Pix
	pitch := int64(r.W)
	gain /= onePx * onePx
	for i := range out {
		first := y>>fractionBits*pitch + x>>fractionBits
		upper := mix(int64(pixels[first]), int64(pixels[first+1]), x)
		lower := mix(int64(pixels[first+pitch]), int64(pixels[first+pitch+1]), x)
		out[i] = gain * float64(mix(upper, lower, y))
		x += dx
		y += dy
	}
}

// Bilinear is Raster.At for a row-major image of w x h floating-point values, such as a map of scores.
func Bilinear(values []float32, w, h int, x, y float32) float32 {
	x = max(x-0.5, 0)
	y = max(y-0.5, 0)
	left := min(int(x), w-1)
	top := min(int(y), h-1)
	right := min(left+1, w-1)
	upper := values[top*w:]
	lower := values[min(top+1, h-1)*w:]
	across := x - float32(left)
	a := upper[left] + across*(upper[right]-upper[left])
	b := lower[left] + across*(lower[right]-lower[left])
	return a + (y-float32(top))*(b-a)
}
