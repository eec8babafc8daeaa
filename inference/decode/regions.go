package decode

import (
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// region is a connected group of grid cells that have the same class. Diagonal neighbours count as connected.
type region struct {
	class          int
	cells          int
	x1, y1, x2, y2 int     // bounds in cells; x2 and y2 are exclusive
	sum, peak      float64 // sum and maximum of its cells' values
}

// findRegions returns the connected regions of s.class, in which a negative class means background. They are in the
// order in which a row-by-row scan finds them. A nil `value` gives every cell the score 1. It also sets s.labels.
func (s *mapScratch) findRegions(value []float32) []region {
	s.labels = resized(s.labels, s.w*s.h)
	ofClass := map[int32]vision.Region{}
	for y := range s.h {
		row := s.class[y*s.w:][:s.w]
		start := 0
		for x, class := range row {
			s.labels[y*s.w+x] = -1
			if x+1 < len(row) && row[x+1] == class {
				continue
			}
			if class >= 0 {
				ofClass[class] = append(ofClass[class], vision.Run{Y: y, X1: start, X2: x + 1})
			}
			start = x + 1
		}
	}
	var components []vision.Region
	for _, cells := range ofClass {
		components = append(components, cells.Components8()...)
	}
	first := func(c vision.Region) int { return c[0].Y*s.w + c[0].X1 }
	slices.SortFunc(components, func(a, b vision.Region) int { return first(a) - first(b) })
	regions := make([]region, len(components))
	for number, c := range components {
		b := c.Bounds()
		regions[number] = region{class: int(s.class[first(c)]), x1: b.Min.X, y1: b.Min.Y, x2: b.Max.X, y2: b.Max.Y}
		for _, run := range c {
			for i := run.Y*s.w + run.X1; i < run.Y*s.w+run.X2; i++ {
				s.labels[i] = int32(number)
				regions[number].add(value, i)
			}
		}
	}
	return regions
}

func (r *region) add(values []float32, cell int) {
	value := 1.0
	if values != nil {
		value = float64(values[cell])
	}
	if r.cells == 0 || value > r.peak {
		r.peak = value
	}
	r.cells++
	r.sum += value
}
