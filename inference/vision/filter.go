package vision

import (
	"image"
	"math"
)

// Shrink resizes an image like OpenCV's resize with INTER_AREA. Each pixel of the result is the mean of an area of
// stepX x stepY pixels, which need not be whole numbers. A remainder at the right or the bottom is left out.
func (r *Raster) Shrink(stepX, stepY float64) Raster {
	return r.filter(areaTaps(r.W, stepX), areaTaps(r.H, stepY))
}

// ResizeArea is Raster.Shrink for a grey image.
func ResizeArea(im *image.Gray, stepX, stepY float64) *image.Gray {
	return toGray(FromGray(im).Shrink(stepX, stepY))
}

func toGray(r Raster) *image.Gray { return &image.Gray{Pix: r.Pix, Stride: r.W, Rect: r.Bounds()} }

// GaussianBlur returns a copy of the image that is blurred with a standard deviation of sigma pixels.
func GaussianBlur(im *image.Gray, sigma float64) *image.Gray {
	return toGray(FromGray(im).filter(gaussianTaps(im.Rect.Dx(), sigma), gaussianTaps(im.Rect.Dy(), sigma)))
}

// taps contains the filter weights for one output pixel. weights[k] applies to source pixel first+k.
type taps struct {
	first   int
	weights []float32
}

// areaTaps returns the filter weights for resizing a line of n pixels by area averaging. The argument step is the
// number of source pixels per output pixel.
func areaTaps(n int, step float64) []taps {
	all := make([]taps, int(float64(n)/step))
	for i := range all {
		from := float64(i) * step
		to := min(from+step, float64(n))
		all[i].first = int(from)
		for x := math.Floor(from); x < to; x++ {
			all[i].weights = append(all[i].weights, float32((min(x+1, to)-max(x, from))/step))
		}
	}
	return all
}

// gaussianTaps returns the Gaussian blur weights for each pixel in a row or column of length n. Near the ends, the
// kernel is truncated and renormalised.
func gaussianTaps(n int, sigma float64) []taps {
	radius := int(math.Round(3 * sigma))
	all := make([]taps, n)
	for i := range all {
		t := taps{first: max(0, i-radius)}
		var sum float32
		for x := t.first; x <= min(n-1, i+radius); x++ {
			d := float64(x-i) / sigma
			weight := float32(math.Exp(-d * d / 2))
			t.weights = append(t.weights, weight)
			sum += weight
		}
		for k := range t.weights {
			t.weights[k] /= sum
		}
		all[i] = t
	}
	return all
}

// filter applies a separable filter. The result is len(across) pixels wide and len(down) pixels high.
func (r *Raster) filter(across, down []taps) Raster {
	n := r.Channels
	out := Raster{Pix: make([]byte, len(across)*len(down)*n), W: len(across), H: len(down), Channels: n, RGB: r.RGB}
	sums := make([]float32, r.W*n)
	for y, vertical := range down {
		clear(sums)
		for k, weight := range vertical.weights {
			for x, v := range r.Pix[(vertical.first+k)*len(sums):][:len(sums)] {
				sums[x] += weight * float32(v)
			}
		}
		for c := range n {
			for x, horizontal := range across {
				var sum float32
				for k, weight := range horizontal.weights {
					sum += weight * sums[(horizontal.first+k)*n+c]
				}
				out.Pix[(y*out.W+x)*n+c] = byte(min(sum+0.5, 255))
			}
		}
	}
	return out
}
