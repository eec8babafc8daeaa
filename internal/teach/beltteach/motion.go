package beltteach

import (
	"math"
	"time"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/belt"
)

// axes has the unit vector of each direction.
var axes = map[inspection.BeltDirection]inspection.Point{
	inspection.BeltRight: {X: 1},
	inspection.BeltLeft:  {X: -1},
	inspection.BeltDown:  {Y: 1},
	inspection.BeltUp:    {Y: -1},
}

// motion has the belt's velocity between pairs of consecutive frames, in px of the frame per second.
type motion []inspection.Point

// add estimates the velocity between two frames from the median shift of each whole part to its nearest neighbour. That
// needs no direction, unlike the tracker, and holds while the belt moves by less than half a part.
func (m *motion) add(b *inspection.Belt, before, after []inspection.Candidate, elapsed time.Duration) {
	var xs, ys []float64
	later := wholeCentres(b, after)
	for _, from := range wholeCentres(b, before) {
		nearest, shift := 0.5, inspection.Point{X: math.NaN()}
		for _, to := range later {
			x, y := to.X-from.X, to.Y-from.Y
			if distance := math.Hypot(x/float64(b.PartSize.Width), y/float64(b.PartSize.Height)); distance < nearest {
				nearest, shift = distance, inspection.Point{X: x, Y: y}
			}
		}
		if !math.IsNaN(shift.X) {
			xs = append(xs, shift.X/elapsed.Seconds())
			ys = append(ys, shift.Y/elapsed.Seconds())
		}
	}
	if len(xs) > 0 && elapsed > 0 {
		*m = append(*m, inspection.Point{X: vision.Median(xs), Y: vision.Median(ys)})
	}
}

// wholeCentres leaves out the parts that the border cuts, because their boxes move at half the belt's speed.
func wholeCentres(b *inspection.Belt, found []inspection.Candidate) (centres []inspection.Point) {
	for _, k := range found {
		if box := belt.ToFrame(b, k.Box); k.Score >= inspection.FoundScore && isWhole(b, box) {
			centres = append(centres, inspection.Point{X: (box.X1 + box.X2) / 2, Y: (box.Y1 + box.Y2) / 2})
		}
	}
	return centres
}

// direction returns the direction in which the parts have moved furthest.
func (m motion) direction() inspection.BeltDirection {
	var sum inspection.Point
	for _, v := range m {
		sum.X += v.X
		sum.Y += v.Y
	}
	switch isVertical := math.Abs(sum.Y) > math.Abs(sum.X); {
	case isVertical && sum.Y > 0:
		return inspection.BeltDown
	case isVertical:
		return inspection.BeltUp
	case sum.X < 0:
		return inspection.BeltLeft
	}
	return inspection.BeltRight
}

// briskSpeed returns a speed in the given direction that the belt rarely exceeds, even if it often stands still.
func (m motion) briskSpeed(d inspection.BeltDirection) float64 {
	const share = 0.9
	var speeds []float64
	for _, v := range m {
		speeds = append(speeds, v.X*axes[d].X+v.Y*axes[d].Y)
	}
	return quantile(speeds, share)
}
