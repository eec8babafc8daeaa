package vision

import (
	"image"
	"math"
	"math/cmplx"
	"slices"
)

// isRail is the test for a rail, such as a conveyor's guide, cleat or side. A rail contains a straight line, at any
// angle, that runs from border to border and is at least minLength px long. The line passes through p, and `on` is
// asked at each multiple of `step`. Points are complex numbers x + iy.
func isRail(bounds image.Rectangle, p, step complex128, minLength float64, on func(complex128) bool) bool {
	first, last := math.Inf(-1), math.Inf(1)
	clip := func(at, step float64, low, high int) {
		a, b := (float64(low)+1e-6-at)/step, (float64(high)-1e-6-at)/step
		first = max(first, math.Ceil(min(a, b)))
		last = min(last, math.Floor(max(a, b)))
	}
	clip(real(p), real(step), bounds.Min.X, bounds.Max.X)
	clip(imag(p), imag(step), bounds.Min.Y, bounds.Max.Y)
	holds := first <= last && on(p+step*complex(last, 0)) && (last-first+1)*cmplx.Abs(step) >= minLength
	for t := first; holds && t < last; t++ {
		holds = on(p + step*complex(t, 0))
	}
	return holds
}

// OnRail reports whether a rail passes through the point p = x + iy. The function `on` tells which points look like the
// rail, and is asked every `stride` px. A line that only cuts off a corner of the image does not count.
func OnRail(bounds image.Rectangle, p complex128, stride float64, on func(complex128) bool) bool {
	const directions = 360
	minLength := float64(min(bounds.Dx(), bounds.Dy())) - stride
	for k := range directions {
		if isRail(bounds, p, cmplx.Rect(stride, math.Pi*float64(k)/directions), minLength, on) {
			return true
		}
	}
	return false
}

// Rails returns those pixels of a foreground that belong to rails of at least minLength px. A pixel may be listed more
// than once. An object that touches a rail is not included, apart from one row of pixels if the rail is slanted.
func Rails(bounds image.Rectangle, minLength float64, foreground func(x, y int) bool) (pixels []image.Point) {
	has := func(p image.Point) bool { return p.In(bounds) && foreground(p.X, p.Y) }
	centre := centreOf(bounds.Min.Add(bounds.Size().Div(2)))
	for _, step := range railSteps(bounds, has) {
		across := 1i
		if real(step) != 1 {
			across = 1
		}
		// A slanted rail has jagged edges, so either of the two pixels beside the line will do.
		on := func(p complex128) bool {
			before := len(pixels)
			a, b := pixelOf(p-0.499*across), pixelOf(p+0.499*across)
			if has(a) {
				pixels = append(pixels, a)
			}
			if a != b && has(b) {
				pixels = append(pixels, b)
			}
			return len(pixels) > before
		}
		reach := math.Ceil((math.Abs(imag(step))*float64(bounds.Dx()) + math.Abs(real(step))*float64(bounds.Dy())) / 2)
		for k := -reach; k <= reach; k++ {
			if before := len(pixels); !isRail(bounds, centre+across*complex(k, 0), step, minLength, on) {
				pixels = pixels[:before]
			}
		}
	}
	return pixels
}

// railSteps returns the directions in which rails may run, each as a step whose larger component is 1. Trying all
// angles would be too slow. The edge of a rail joins two places where the image's border enters or leaves the
// foreground, so only such chords are tried, besides the level and the upright direction.
func railSteps(bounds image.Rectangle, has func(image.Point) bool) []complex128 {
	const maxArcs, samples, aside = 12, 16, 2 // maxArcs bounds the time on a textured image.
	var arcs [][]image.Point
	at := bounds.Min
	wasOn := false
	for _, heading := range Headings {
		for ; at.Add(heading).In(bounds); at = at.Add(heading) {
			isOn := has(at)
			if isOn && !wasOn {
				arcs = append(arcs, nil)
			}
			if wasOn = isOn; isOn {
				arcs[len(arcs)-1] = append(arcs[len(arcs)-1], at)
			}
		}
	}
	if arcs == nil {
		return nil
	}
	slices.SortStableFunc(arcs, func(a, b []image.Point) int { return len(b) - len(a) })
	arcs = arcs[:min(len(arcs), maxArcs)]
	steps := []complex128{1, 1i}
	for i := range len(arcs) * len(arcs) {
		arc := arcs[i/len(arcs)]
		from := centreOf(arc[len(arc)-1])
		chord := centreOf(arcs[i%len(arcs)][0]) - from
		if cmplx.Abs(chord) <= aside {
			continue
		}
		step := chord / complex(real(chord), 0)
		if math.Abs(imag(chord)) > math.Abs(real(chord)) {
			step = chord / complex(imag(chord), 0)
		}
		// The border was walked clockwise, so an edge has its rail on the right.
		right := chord * complex(0, 1/cmplx.Abs(chord))
		edge := 0
		for k := range samples {
			p := from + chord*complex((float64(k)+0.5)/samples, 0)
			if (has(pixelOf(p)) || has(pixelOf(p+right))) && !has(pixelOf(p-aside*right)) {
				edge++
			}
		}
		if 4*edge >= samples && !slices.Contains(steps, step) {
			steps = append(steps, step)
		}
	}
	return steps
}

func centreOf(p image.Point) complex128 { return complex(float64(p.X)+0.5, float64(p.Y)+0.5) }

func pixelOf(p complex128) image.Point { return image.Pt(int(real(p)), int(imag(p))) }
