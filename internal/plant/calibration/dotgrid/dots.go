package dotgrid

import (
	"cmp"
	"image"
	"math"
	"math/cmplx"
	"slices"
)

// dot is a dark, round blob. Points are x + iy.
type dot struct {
	at    complex128 // px
	area  int        // px
	place complex128 // column and row in the grid
}

// darkPixels marks what is clearly darker than the mean of its surroundings, so the light need not be even.
func darkPixels(im *image.Gray) []bool {
	const darkShare = 0.75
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
	dark := make([]bool, size.X*size.Y)
	for y := range size.Y {
		for x := range size.X {
			w := image.Rect(x-reach, y-reach, x+reach, y+reach).Intersect(im.Rect)
			above := sums[w.Min.Y*stride:]
			below := sums[w.Max.Y*stride:]
			sum := below[w.Max.X] - below[w.Min.X] - above[w.Max.X] + above[w.Min.X]
			dark[y*size.X+x] = float64(int(im.Pix[y*im.Stride+x])*w.Dx()*w.Dy()) < darkShare*float64(sum)
		}
	}
	return dark
}

// findDots returns the round blobs that the image shows whole, sorted by x.
func findDots(im *image.Gray) (dots []dot) {
	const minArea = 9
	dark := darkPixels(im)
	width := im.Rect.Dx()
	var open []image.Point
	visit := func(p image.Point) {
		if p.In(im.Rect) && dark[p.Y*width+p.X] {
			dark[p.Y*width+p.X] = false
			open = append(open, p)
		}
	}
	for i := range dark {
		var box image.Rectangle
		area := 0
		for visit(image.Pt(i%width, i/width)); len(open) > 0; area++ {
			p := open[len(open)-1]
			open = open[:len(open)-1]
			box = box.Union(image.Rect(p.X, p.Y, p.X+1, p.Y+1))
			for _, step := range [...]image.Point{{X: 1}, {X: -1}, {Y: 1}, {Y: -1}} {
				visit(p.Add(step))
			}
		}
		side := max(box.Dx(), box.Dy())
		around := box.Inset(-2 - side/8)
		if isRound := 5*area >= 2*side*side; area >= minArea && isRound && around.In(im.Rect) {
			dots = append(dots, dot{at: centroid(im, around), area: area})
		}
	}
	dots = slices.DeleteFunc(dots, func(d dot) bool { return cmplx.IsNaN(d.at) })
	slices.SortFunc(dots, func(a, b dot) int { return cmp.Compare(real(a.at), real(b.at)) })
	return dots
}

// centroid weights pixels by their darkness. Paper and ink are each made level, so their noise does not count.
func centroid(im *image.Gray, box image.Rectangle) complex128 {
	const levelShare = 0.2
	var greys []uint8
	for y := box.Min.Y; y < box.Max.Y; y++ {
		greys = append(greys, im.Pix[im.PixOffset(box.Min.X, y):][:box.Dx()]...)
	}
	sorted := slices.Sorted(slices.Values(greys))
	ink := float64(sorted[len(sorted)/50])
	paper := float64(sorted[len(sorted)*4/5])
	var sum, weights complex128
	for i, grey := range greys {
		weight := complex(min(max((paper-float64(grey))/(paper-ink), levelShare), 1-levelShare)-levelShare, 0)
		sum += weight * complex(float64(box.Min.X+i%box.Dx())+0.5, float64(box.Min.Y+i/box.Dx())+0.5)
		weights += weight
	}
	return sum / weights
}

// nearest returns the index of the dot nearest to a point and within reach that resembles another one, or -1.
func nearest(dots []dot, to complex128, reach float64, like dot) int {
	found := -1
	i, _ := slices.BinarySearchFunc(
		dots,
		real(to)-reach,
		func(d dot, x float64) int { return cmp.Compare(real(d.at), x) },
	)
	for ; i < len(dots) && real(dots[i].at) <= real(to)+reach; i++ {
		d := dots[i]
		isAlike := 2*max(d.area, like.area) <= 3*min(d.area, like.area)
		if distance := cmplx.Abs(d.at - to); isAlike && d.at != like.at && distance < reach {
			reach = distance
			found = i
		}
	}
	return found
}

// numberDots returns the largest grid among the dots. It tries several seeds, because one may be dirt.
func numberDots(dots []dot) (grid []dot) {
	const seeds = 16
	for i := range min(seeds, len(dots)) {
		if grown := grow(dots, (2*i+1)*len(dots)/(2*seeds)); len(grown) > len(grid) {
			grid = grown
		}
	}
	return grid
}

// grow walks from a dot to its neighbours. Each step is predicted by the last one, so it follows a bent grid.
func grow(dots []dot, seed int) (grid []dot) {
	const slack = 0.25 // of the pitch
	type front struct {
		dot
		pitch [2]complex128 // to the next column and the next row
	}
	neighbour := nearest(dots, dots[seed].at, math.MaxInt32, dots[seed])
	if neighbour < 0 {
		return nil
	}
	across := dots[neighbour].at - dots[seed].at
	used := map[int]bool{seed: true}
	filled := map[complex128]bool{0: true}
	for open := []front{{dots[seed], [2]complex128{across, across * 1i}}}; len(open) > 0; open = open[1:] {
		from := open[0]
		grid = append(grid, from.dot)
		for axis, unit := range [...]complex128{1, 1i} {
			for _, sign := range [...]complex128{1, -1} {
				place := from.place + sign*unit
				if filled[place] {
					continue
				}
				i := nearest(dots, from.at+sign*from.pitch[axis], slack*cmplx.Abs(from.pitch[axis]), from.dot)
				if i < 0 || used[i] {
					continue
				}
				used[i] = true
				filled[place] = true
				next := front{dots[i], from.pitch}
				next.place = place
				next.pitch[axis] = sign * (next.at - from.at)
				open = append(open, next)
			}
		}
	}
	return grid
}
