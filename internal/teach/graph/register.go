package graph

import (
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// motion is a similarity transform about a thumbnail's centre. It moves the point p to factor*p + shift, where points
// are written as complex numbers.
type motion struct{ factor, shift complex128 }

// pyramid returns t and ever smaller copies of it, each of half the size.
func (t thumbnail) pyramid() []thumbnail {
	const minSide = 8
	half := thumbnail{w: t.w / 2, h: t.h / 2}
	if min(half.w, half.h) < minSide {
		return []thumbnail{t}
	}
	for i := range half.w * half.h {
		at := 2 * (i/half.w*t.w + i%half.w)
		half.pix = append(half.pix, (t.pix[at]+t.pix[at+1]+t.pix[at+t.w]+t.pix[at+t.w+1])/4)
	}
	return append([]thumbnail{t}, half.pyramid()...)
}

// point returns the position of pixel i, relative to the centre.
func (t thumbnail) point(i int) complex128 {
	return complex(float64(i%t.w)-float64(t.w-1)/2, float64(i/t.w)-float64(t.h-1)/2)
}

// at returns the grey value at the position to which m moves pixel i, or NaN if that position is outside t.
func (t thumbnail) at(m motion, i int) float32 {
	p := m.factor*t.point(i) + m.shift
	if !(2*math.Abs(real(p)) <= float64(t.w-2) && 2*math.Abs(imag(p)) <= float64(t.h-2)) {
		return float32(math.NaN())
	}
	return vision.Bilinear(t.pix, t.w, t.h, float32(real(p))+float32(t.w)/2, float32(imag(p))+float32(t.h)/2)
}

// register returns the thumbnail moving[0], turned, scaled and shifted so that it lies on fixed[0]. Pixels that it does
// not cover are NaN. Both arguments are pyramids, because the Lucas-Kanade method works from coarse to fine.
func register(fixed, moving []thumbnail) thumbnail {
	const iterations = 4
	m := motion{factor: 1}
	for level := len(fixed) - 1; level >= 0; level-- {
		m.shift *= 2
		for range iterations {
			m = m.improved(fixed[level], moving[level])
		}
	}
	out := thumbnail{w: fixed[0].w, h: fixed[0].h, pix: make([]float32, len(fixed[0].pix))}
	for i := range out.pix {
		out.pix[i] = moving[0].at(m, i)
	}
	return out
}

// improved returns m after one Gauss-Newton step, which also allows for another brightness and contrast.
func (m motion) improved(fixed, moving thumbnail) motion {
	const samples = 300
	step := max(int(math.Sqrt(float64(len(fixed.pix))/samples)), 1)
	columns := make([][]float64, 6)
	for k := range columns {
		columns[k] = make([]float64, 0, len(fixed.pix)/(step*step))
	}
	var differences []float64
	for y := 1; y < fixed.h-1; y += step {
		for x := 1; x < fixed.w-1; x += step {
			i := y*fixed.w + x
			difference := float64(moving.at(m, i) - fixed.pix[i])
			if math.IsNaN(difference) {
				continue
			}
			dx := float64(fixed.pix[i+1]-fixed.pix[i-1]) / 2
			dy := float64(fixed.pix[i+fixed.w]-fixed.pix[i-fixed.w]) / 2
			byFactor := complex(dx, dy) * cmplx.Conj(fixed.point(i))
			for k, v := range [...]float64{real(byFactor), imag(byFactor), dx, dy, float64(fixed.pix[i]), 1} {
				columns[k] = append(columns[k], v)
			}
			differences = append(differences, difference)
		}
	}
	x := vision.LeastSquares(columns, differences, 1)
	factor := m.factor / complex(1+x[0], x[1])
	return motion{factor, m.shift - factor*complex(x[2], x[3])}
}

// blurred returns t after a binomial blur of 3 x 3 pixels, without its outermost pixels.
func (t thumbnail) blurred() thumbnail {
	out := thumbnail{w: max(t.w-2, 0), h: max(t.h-2, 0)}
	across := func(at int) float32 { return t.pix[at] + 2*t.pix[at+1] + t.pix[at+2] }
	for i := range out.w * out.h {
		at := i/out.w*t.w + i%out.w
		out.pix = append(out.pix, (across(at)+2*across(at+t.w)+across(at+2*t.w))/16)
	}
	return out
}

// mirrorImages returns t mirrored from left to right, from top to bottom, and both ways.
func (t thumbnail) mirrorImages() []thumbnail {
	across := slices.Clone(t.pix)
	for row := range slices.Chunk(across, max(t.w, 1)) {
		slices.Reverse(row)
	}
	down := slices.Clone(across)
	slices.Reverse(down)
	both := slices.Clone(t.pix)
	slices.Reverse(both)
	return []thumbnail{{t.w, t.h, across}, {t.w, t.h, down}, {t.w, t.h, both}}
}
