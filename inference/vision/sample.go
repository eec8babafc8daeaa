package vision

import (
	"image"
	"math"
)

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

// Profile's positions are fixed-point numbers with this many bits behind the point.
const (
	fractionBits = 24
	onePx        = 1 << fractionBits
)

// Profile samples a straight line. It sets out[i] to `gain` times the value that At gives for the point from + i*step,
// where points are written as complex numbers. For a grey image it uses fixed-point numbers for speed, because
// sampling takes much of a gauge's time.
func (r *Raster) Profile(out []float64, from, step complex128, gain float64) {
	if r.Channels != 1 || min(r.W, r.H) < 2 {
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
	lastX := (pitch-1)*onePx - 1
	lastY := int64(r.H-1)*onePx - 1
	gain /= onePx * onePx
	isInside := func(x, y int64) bool { return x|y|(lastX-x)|(lastY-y) >= 0 }
	last := int64(len(out) - 1)
	if (dx == 0 || dy == 0) && max(dx+dy, -dx-dy) == onePx && isInside(x, y) && isInside(x+last*dx, y+last*dy) {
		r.profileAlongAxis(out, x, y, dx, dy, gain)
		return
	}
	for i := range out {
		u, v := x, y
		if !isInside(u, v) {
			u = min(max(u, 0), lastX)
			v = min(max(v, 0), lastY)
		}
		first := v>>fractionBits*pitch + u>>fractionBits
		upper := mix(int64(pixels[first]), int64(pixels[first+1]), u)
		lower := mix(int64(pixels[first+pitch]), int64(pixels[first+pitch+1]), u)
		out[i] = gain * float64(mix(upper, lower, v))
		x += dx
		y += dy
	}
}

// profileAlongAxis gives Profile's values for a line within a grey image that advances by whole pixels along a row or a
// column. All its points have the same weights, and each shares two pixels with the point before.
func (r *Raster) profileAlongAxis(out []float64, x, y, dx, dy int64, gain float64) {
	at := int(y>>fractionBits)*r.W + int(x>>fractionBits)
	ahead, beside := 1, r.W
	along, across := x&(onePx-1), y&(onePx-1)
	if dx == 0 {
		ahead, beside = beside, ahead
		along, across = across, along
	}
	if dx+dy < 0 {
		at += ahead
		ahead = -ahead
		along = onePx - along
	}
	pixels := r.Pix
	blend := func(at int) int64 {
		near := int64(pixels[at])
		return near<<fractionBits + (int64(pixels[at+beside])-near)*across
	}
	previous := blend(at)
	for i := range out {
		at += ahead
		next := blend(at)
		out[i] = gain * float64(previous<<fractionBits+(next-previous)*along)
		previous = next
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

// MixedProfile is like Profile, but samples the sum of red, green and blue with the given weights.
func (r *Raster) MixedProfile(out []float64, from, step complex128, weights [3]float64) {
	if r.Channels == 1 {
		r.Profile(out, from, step, weights[0]+weights[1]+weights[2])
		return
	}
	if !r.RGB {
		weights[0], weights[2] = weights[2], weights[0]
	}
	mixed := func(x, y int) float64 {
		p := r.Pix[3*(min(max(y, 0), r.H-1)*r.W+min(max(x, 0), r.W-1)):][:3]
		return weights[0]*float64(p[0]) + weights[1]*float64(p[1]) + weights[2]*float64(p[2])
	}
	for i := range out {
		x := real(from) + float64(i)*real(step) - 0.5
		y := imag(from) + float64(i)*imag(step) - 0.5
		left := math.Floor(x)
		top := math.Floor(y)
		column := int(left)
		row := int(top)
		upper := (left+1-x)*mixed(column, row) + (x-left)*mixed(column+1, row)
		lower := (left+1-x)*mixed(column, row+1) + (x-left)*mixed(column+1, row+1)
		out[i] = upper + (y-top)*(lower-upper)
	}
}
