package gauge

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// fitShading estimates uneven lighting beside the edge, and stores it in s.shading. The lighting is modelled as a
// linear gradient across a circle, or as a parabola along a straight edge. The model is used only if it fits clearly
// better than uniform lighting.
//
// The fit applies trimmed least squares to the differences between nearby scan lines. Even a wide burr affects only a
// few of those differences.
func (s *surface) fitShading(levels []float64, isRound bool) {
	const (
		// Compare pairs of scan lines that are a twelfth of the edge's length apart.
		lags    = 12
		trimmed = 3 // ignore differences above this multiple of the median
		// typical is the quantile of the residuals that measures how good a fit is. It is below 0.5 so that even a wide
		// defect, which causes many large residuals, has no effect.
		typical    = 0.4
		checkedPx  = 12
		worthwhile = 0.7
	)
	place := func(i int) point {
		if isRound {
			return s.hits[i].direction
		}
		x := float64(i) / float64(len(levels))
		return complex(x, x*x)
	}
	sample := make([]float64, medianSamples)
	sampled := func(n int, of func(i int) float64) []float64 {
		for k := range sample {
			sample[k] = of(k * n / medianSamples)
		}
		return sample
	}
	lag := len(levels) / lags
	change := func(i int) float64 { return math.Abs(levels[i+lag] - levels[i]) }
	limit := trimmed * vision.Binned.QuantileInPlace(sampled(len(levels)-lag, change), 0.5)
	var fit plane
	for i := range len(levels) - lag {
		if change(i) <= limit { // Add each difference with both signs, which forces the fit through the origin.
			fit.add(place(i+lag)-place(i), levels[i+lag]-levels[i])
			fit.add(place(i)-place(i+lag), levels[i]-levels[i+lag])
		}
	}
	// Check that the fitted brightness gradient really is uneven lighting, by sampling at several distances from the
	// edge. Lighting affects all distances. A slanted rib in the background can look similar, but only at one distance.
	depths := int(min(s.room-s.blur, checkedPx)) + 1
	scatter := func(gradient point) (middle, residual float64) {
		rest := func(i int) float64 { return s.level(cell{i, i % depths}) - dot(gradient, place(i)) }
		middle = s.median(sampled(len(levels), rest), 0)
		off := func(i int) float64 { return math.Abs(rest(i) - middle) }
		return middle, vision.Binned.QuantileInPlace(sampled(len(levels), off), typical)
	}
	gradient, _ := fit.solve()
	_, even := scatter(0)
	if middle, uneven := scatter(gradient); uneven < worthwhile*even {
		for i := range s.shading {
			s.shading[i] = dot(gradient, place(i)) + middle
		}
	}
}

// measureTexture sets s.low and s.high to the range of grey values on the undamaged surface. It samples tiles near the
// edge, and ignores those that vary much more than the rest, because they may contain a defect.
func (s *surface) measureTexture() {
	const (
		maxDepthPx = 48
		// A tile is ignored if its range of grey values exceeds quietShare times that of the most uniform tile.
		quietShare = 1.6
		// The darkest 15 % and the brightest 15 % of a tile's samples form the tails of its distribution.
		tail = 0.15
		// fence adds a margin to each end of the grey range, as a multiple of that tail's length (like Tukey's fences).
		// A random texture has long tails, and so gets a wide margin. A regular one, such as ribs, gets none.
		fence = 1.5
	)
	if s.measured {
		return
	}
	s.measured = true
	var tiles [][]float64
	depth := int(min(s.room-s.blur, maxDepthPx)) + 1
	for ; depth > 0; depth /= 2 {
		if tiles = s.tiles(depth/4, depth); len(tiles) > 0 {
			break
		}
	}
	tiles, filled := s.withoutFaults(tiles)
	quietest := math.Inf(1)
	for _, levels := range tiles {
		quietest = min(quietest, levels[len(levels)-1]-levels[0])
	}
	if len(tiles) == 0 || !s.repeats(depth, quietest/2) {
		return
	}
	var fences [][2]float64
	for _, levels := range tiles {
		last := len(levels) - 1
		within := int(tail * float64(last))
		if spread := levels[last] - levels[0]; spread <= quietShare*quietest {
			low := levels[0] - min(fence*(levels[within]-levels[0]), spread/2)
			high := levels[last] + min(fence*(levels[last]-levels[last-within]), spread/2)
			fences = append(fences, [2]float64{low, high})
		}
	}
	slices.SortFunc(fences, func(a, b [2]float64) int { return cmp.Compare(a[1]-a[0], b[1]-b[0]) })
	// Each element of fences is one tile's range of grey levels. Use the range of median width. If a fault filled a
	// whole tile, it has probably widened the ranges of the two adjacent tiles, so ignore the two widest.
	median := fences[max(len(fences)-1-2*min(filled, 1), 0)/2]
	s.low = median[0] - 1
	s.high = median[1] + 1
}

// withoutFaults drops the tiles whose grey level is far from the median. Otherwise a tile inside a large, smooth defect
// could be taken for the normal surface, because it is the most uniform tile.
func (s *surface) withoutFaults(tiles [][]float64) (kept [][]float64, removed int) {
	shade := func(levels []float64) float64 { return (levels[len(levels)/4] + levels[3*len(levels)/4]) / 2 }
	slices.SortFunc(tiles, func(a, b []float64) int { return cmp.Compare(shade(a), shade(b)) })
	for _, levels := range tiles {
		if math.Abs(shade(levels)-shade(tiles[len(tiles)/2])) <= s.minContrast {
			kept = append(kept, levels)
		}
	}
	return kept, len(tiles) - len(kept)
}

// repeats reports whether the surface has a repeating texture rather than a single defect. It counts swings in grey
// level larger than amplitude. One defect causes at most two swings on a path parallel to the edge (entering and
// leaving it), and one on a path leading away from the edge.
func (s *surface) repeats(depth int, amplitude float64) bool {
	const paths = 5
	for i := range paths {
		if s.swings(cell{depth: i * depth / paths}, cell{line: 1}, len(s.hits), amplitude) > 2 ||
			s.swings(cell{line: i * len(s.hits) / paths}, cell{depth: 1}, depth, amplitude) > 1 {
			return true
		}
	}
	return false
}

// swings counts how often the grey level alternately rises and falls by more than the given amplitude. It visits n
// positions, beginning at start and advancing by stride.
func (s *surface) swings(start, stride cell, n int, amplitude float64) (count int) {
	lowest := math.Inf(1)
	highest := math.Inf(-1)
	direction := 0
	for i := range n {
		c := cell{start.line + i*stride.line, start.depth + i*stride.depth}
		if !s.contains(c) {
			continue
		}
		level := s.level(c)
		lowest = min(lowest, level)
		highest = max(highest, level)
		if direction <= 0 && level-lowest > amplitude {
			count++
			direction = 1
			highest = level
		} else if direction >= 0 && highest-level > amplitude {
			count++
			direction = -1
			lowest = level
		}
	}
	return count
}

// tiles samples the surface in a band that runs along the edge, between the distances `from` and `to`. It splits the
// band into tiles and returns each tile's grey levels, sorted. It omits tiles that are not plain surface, such as a
// tile with a hole.
func (s *surface) tiles(from, to int) (tiles [][]float64) {
	const (
		tilePx  = 32
		samples = 233
		// samples and stride are consecutive Fibonacci numbers, which spreads the sample points evenly over a tile.
		stride = 144
	)
	count := min(max(len(s.hits)*s.pitch/tilePx, 4), 8)
	for tile := range count {
		levels := make([]float64, 0, samples)
		for i := range samples {
			c := cell{(tile*samples + i) * len(s.hits) / (count * samples), from + i*stride%samples*(to-from)/samples}
			if s.contains(c) {
				levels = append(levels, s.level(c))
			}
		}
		sortLevels(levels)
		if n := len(levels); 2*n > samples && max(levels[n/2]-levels[0], levels[n-1]-levels[n/2]) <= s.maxTexture {
			tiles = append(tiles, levels)
		}
	}
	return tiles
}

// sortLevels rounds levels to integers and sorts them, using a counting sort for speed.
func sortLevels(levels []float64) {
	const limit = math.MaxUint8
	var counts [2*limit + 1]int32
	for _, level := range levels {
		counts[min(max(int(level+limit+0.5), 0), 2*limit)]++
	}
	next := 0
	for i, count := range &counts {
		for range count {
			levels[next] = float64(i - limit)
			next++
		}
	}
}
