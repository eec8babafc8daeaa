package count

import (
	"image"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// plainCell is the definition of a cell: the mean of n x n pixels, whose places are stepped in fixed point.
func plainCell(m *contrastMap, frame inspection.Pixels, n, x, y int) (cell [3]int) {
	for k := range n * n {
		from := inspection.Point{X: (float64(k%n) + 0.5) / float64(n), Y: float64(y) + (float64(k/n)+0.5)/float64(n)}
		first, next := m.toFrame(from), m.toFrame(inspection.Point{X: from.X + 1, Y: from.Y})
		column := int((int64(first.X*(1<<32)) + int64(x)*int64((next.X-first.X)*(1<<32))) >> 32)
		row := int((int64(first.Y*(1<<32)) + int64(x)*int64((next.Y-first.Y)*(1<<32))) >> 32)
		at := min(max(row, 0), frame.Height-1)*frame.Width + min(max(column, 0), frame.Width-1)
		for c := range cell {
			cell[c] += int(frame.Bytes[at*frame.Channels+c%frame.Channels])
		}
	}
	return [3]int{cell[0] / (n * n), cell[1] / (n * n), cell[2] / (n * n)}
}

// plainContrasts is the definition of a cell's contrasts.
func plainContrasts(m *contrastMap, cell [3]int, x, y int) (brighter, darker int) {
	side := max(m.size.X/128, 1)
	centre := func(v int) float64 { return float64(v/side*side) + float64(side)/2 }
	ground := m.background.At(inspection.Point{X: centre(x), Y: centre(y)})
	gain := max(m.light, 32) << 8 / max(ground.Luma(), 32)
	if !m.cells.RGB {
		slices.Reverse(ground[:])
	}
	a, b, c := cell[0]-ground[0], cell[1]-ground[1], cell[2]-ground[2]
	return min(max(a, b, c, 0)*gain>>8, 255), min(-min(a, b, c, 0)*gain>>8, 255)
}

func TestContrastMapFollowsItsDefinition(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	poses := []inspection.Pose{{}, {X: -7.3, Y: 5.6}, {X: 9, Y: -8}, {Angle: 3}, {Angle: 180, X: 800, Y: 40}}
	for trial := range 3 * 4 * len(poses) {
		p := inspection.Pixels{Size: inspection.Size{Width: 803, Height: 41}, Channels: 1 + 2*min(trial%3, 1)}
		p.BGR = trial%3 == 2
		for i := range p.Width * p.Height * p.Channels {
			v := 10 + i/p.Channels%p.Width/5 + 20*(i%p.Channels) + random.IntN(8)
			if random.IntN(20) == 0 {
				v = random.IntN(256)
			}
			p.Bytes = append(p.Bytes, byte(v))
		}
		step := 1 + trial%4
		box := image.Rect(random.IntN(2), random.IntN(2), p.Width-random.IntN(2), p.Height-random.IntN(2))
		frame := tooltest.Frame{Pixels: p, Pose: poses[trial%len(poses)]}
		m := reducedRegion(frame.Crop(inspection.Region{Polygon: inspection.BoxOf(box).Polygon()}), step)
		m.subtract(vision.Colour{random.IntN(256), random.IntN(256), random.IntN(256)})
		brighter, darker := m.plane(objectBright), m.plane(objectDark)
		for i := range m.size.X * m.size.Y {
			x, y := i%m.size.X, i/m.size.X
			cell := plainCell(m, p, min(step, 2), x, y)
			up, down := plainContrasts(m, cell, x, y)
			want := []byte{byte(cell[0]), byte(cell[1]), byte(cell[2]), byte(up), byte(down), byte(max(up, down))}
			got := append(slices.Clone(m.cells.Pix[3*i:][:3]), brighter.Pix[i], darker.Pix[i], m.either.Pix[i])
			if !slices.Equal(got, want) {
				t.Fatalf("trial %d: cell (%d, %d) and its contrasts are %v, want %v", trial, x, y, got, want)
			}
		}
		m.release() // The next trial gets memory that is not cleared.
	}
}
