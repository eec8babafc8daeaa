package dotgrid

import (
	"image"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// inkPixels returns a mask of the pixels that may belong to dots. These are the pixels that are clearly darker than
// their surroundings, or clearly brighter if `bright` is set. The threshold is local, so the lighting need not be even.
func inkPixels(im *image.Gray, bright bool) vision.Bitmap {
	const (
		darkShare, brightShare = 0.75, 1.2
		// noise is a fixed margin, in grey levels, on top of darkShare and brightShare. Without it, sensor noise on a
		// black background would count as ink.
		noise = 4
	)
	size := im.Rect.Size()
	stride := size.X + 1
	sums := make([]int, stride*(size.Y+1)) // an integral image
	for y := range size.Y {
		row := 0
		for x := range size.X {
			row += int(im.Pix[y*im.Stride+x])
			sums[(y+1)*stride+x+1] = sums[y*stride+x+1] + row
		}
	}
	reach := max(min(size.X, size.Y)/10, 1)
	ink := vision.NewBitmap(size.X, size.Y)
	for y := range size.Y {
		for x := range size.X {
			w := image.Rect(x-reach, y-reach, x+reach, y+reach).Intersect(im.Rect)
			above := sums[w.Min.Y*stride:]
			below := sums[w.Max.Y*stride:]
			sum := below[w.Max.X] - below[w.Min.X] - above[w.Max.X] + above[w.Min.X]
			mean := float64(sum) / float64(w.Dx()*w.Dy())
			if grey := float64(im.Pix[y*im.Stride+x]); bright {
				ink.Set[y*size.X+x] = grey > brightShare*mean+noise
			} else {
				ink.Set[y*size.X+x] = grey < darkShare*mean
			}
		}
	}
	return ink
}

// findDots returns the compact dark or bright blobs that lie entirely within the image.
func findDots(im *image.Gray, bright bool) (dots []mark) {
	const minArea, maxAspect = 9, 5
	for _, blob := range inkPixels(im, bright).Region().Components() {
		box := blob.Bounds()
		area := int(blob.Area())
		size := box.Size()
		margin := size.Div(8).Add(image.Pt(2, 2))
		around := image.Rectangle{Min: box.Min.Sub(margin), Max: box.Max.Add(margin)}
		isCompact := 5*area >= 2*size.X*size.Y && max(size.X, size.Y) <= maxAspect*min(size.X, size.Y)
		if area >= minArea && isCompact && around.In(im.Rect) {
			dot := measureDot(inkWeights(im, around, bright), around)
			dot.area = area
			dots = append(dots, dot)
		}
	}
	return slices.DeleteFunc(dots, func(d mark) bool { return cmplx.IsNaN(d.squareness) })
}

// inkWeights estimates how much of each pixel in box is covered by a printed dot. To suppress noise, nearly blank
// pixels count as blank, and nearly covered pixels count as fully covered.
func inkWeights(im *image.Gray, box image.Rectangle, bright bool) []float32 {
	const levelShare = 0.2
	var greys []uint8
	for y := box.Min.Y; y < box.Max.Y; y++ {
		greys = append(greys, im.Pix[im.PixOffset(box.Min.X, y):][:box.Dx()]...)
	}
	sorted := slices.Sorted(slices.Values(greys))
	if bright {
		slices.Reverse(sorted)
	}
	ink := float32(sorted[len(sorted)/50])
	paper := float32(sorted[len(sorted)*4/5])
	weights := make([]float32, len(greys))
	for i, grey := range greys {
		weights[i] = min(max((paper-float32(grey))/(paper-ink), levelShare), 1-levelShare) - levelShare
	}
	return weights
}

// measureDot computes a dot's centre and shape from the weights of the pixels in box. It uses image moments, with
// points written as complex numbers.
func measureDot(weights []float32, box image.Rectangle) (dot mark) {
	mean := func(f func(z complex128) complex128) complex128 {
		var sum, total complex128
		for i, weight := range weights {
			if w := complex(float64(weight), 0); w != 0 {
				sum += w * f(complex(float64(box.Min.X+i%box.Dx())+0.5, float64(box.Min.Y+i/box.Dx())+0.5))
				total += w
			}
		}
		return sum / total
	}
	harmonic := func(power func(z complex128) complex128) complex128 {
		return mean(power) / mean(func(z complex128) complex128 { return complex(cmplx.Abs(power(z)), 0) })
	}
	square := func(z complex128) complex128 { return z * z }
	dot.at = mean(func(z complex128) complex128 { return z })
	// Measure how oval the dot is. For an ellipse with stretch s, the second angular harmonic is 2s / (1 + |s|²).
	// Measure the harmonic, and solve for s.
	second := harmonic(func(z complex128) complex128 { return square(z - dot.at) })
	dot.oval = stretch(second / complex(1+math.Sqrt(1-cmplx.Abs(square(second))), 0))
	dot.squareness = harmonic(func(z complex128) complex128 { return square(square(dot.oval.undo(z - dot.at))) })
	return dot
}
