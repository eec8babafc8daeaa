package gauge

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

func pointOf(p point) inspection.Point { return inspection.Point{X: real(p), Y: imag(p)} }

func rectified(lens *inspection.Calibration, p point) point {
	q := lens.Rectify(pointOf(p))
	return complex(q.X, q.Y)
}

func (m master) optics() inspection.Optics {
	return inspection.Optics{Camera: m.Camera, Sensor: m.Sensor, Calibration: m.Calibration}
}

// opticsOf returns those of a frame. A file is taken to have those of the last master.
func (c *checker) opticsOf(crop inspection.Crop) inspection.Optics {
	if crop.Optics().Camera == "" && len(c.masters) > 0 {
		return c.masters[len(c.masters)-1].optics()
	}
	return crop.Optics()
}

// mastersFor returns the masters that were measured with these optics. If there are none, it borrows those of the
// camera's last master, or else of the first master. A node then waits for a known part to confirm them.
func (c *checker) mastersFor(o inspection.Optics) (masters []master, borrowed bool) {
	masters = slices.DeleteFunc(slices.Clone(c.masters), func(m master) bool {
		if m.Camera == "" && m.Calibration == 0 {
			m.Camera = o.Camera
			m.Sensor = cmp.Or(m.Sensor, o.Sensor)
		}
		return m.optics() != o
	})
	if len(masters) > 0 || len(c.masters) == 0 {
		return masters, false
	}
	lender := c.masters[0].optics()
	for _, m := range c.masters {
		if m.Camera == o.Camera {
			lender = m.optics()
		}
	}
	return slices.DeleteFunc(slices.Clone(c.masters), func(m master) bool { return m.optics() != lender }), true
}

// masterSet has the masters that apply to a frame.
type masterSet struct {
	masters []master
	rescale bool    // they are borrowed, and their readings may be at another scale than the frame's
	pxPerMM float64 // of their own calibration; 0: they had none
	err     error
}

func (c *checker) masterSetOf(crop inspection.Crop, o inspection.Optics) masterSet {
	masters, borrowed := c.mastersFor(o)
	set := masterSet{masters: masters, rescale: borrowed && c.unit == "mm"}
	if !set.rescale {
		return set
	}
	if lens, err := crop.Calibration(masters[0].optics()); err != nil {
		set.err = fmt.Errorf("no master was measured with these optics (%v): take a new image of one, and add it", o)
	} else if lens != nil {
		set.pxPerMM = lens.PxPerMM
	}
	return set
}

// at returns the masters with their readings at the frame's scale. typed is the recipe's scale. Both are in px/mm.
func (s masterSet) at(pxPerMM, typed float64) ([]master, error) {
	own := cmp.Or(s.pxPerMM, typed)
	if !s.rescale || own == 0 || pxPerMM == 0 {
		return s.masters, s.err
	}
	masters := slices.Clone(s.masters)
	for i := range masters {
		masters[i].Reading *= pxPerMM / own
	}
	return masters, s.err
}

// Constants implements inspection.ConstantUser. A gauge in px without masters has none, and neither has an angle
// without a calibration. In an imported recipe they do, because the export may have removed masters.
func (c *checker) Constants(r *inspection.Recipe, view string, o inspection.Optics) inspection.Constants {
	masters, borrowed := c.mastersFor(o)
	_, slope := regress(masters)
	scaled := c.unit == "mm" || len(masters) > 0
	k := inspection.Constants{
		Geometric:  scaled || c.measure == angle,
		LacksScale: c.unit == "mm" && r.Scale(view) == 0 && (slope == 0 || masters[0].Calibration != 0),
		Mastered:   len(masters) > 0 && !borrowed,
		Foreign:    borrowed || c.needsSetup && len(masters) == 0,
		Proof:      c.proof(),
	}
	usesCalibration := k.Geometric && o.Calibration != 0
	if scaled || usesCalibration || k.Foreign || r.Imported {
		k.Values = c.unit
	}
	if c.unit == "mm" && r.Scale(view) > 0 {
		k.Values += fmt.Sprintf(", %g px/mm", r.Scale(view))
	}
	for _, m := range masters {
		k.Values += fmt.Sprintf(", %g at %g px", m.Size, m.Reading)
		k.Mastered = k.Mastered && m.Camera != ""
	}
	return k
}

// proof says how closely a known part must be measured to confirm the gauge.
func (c *checker) proof() inspection.Proof {
	p := inspection.Proof{Value: c.measure, Unit: c.unit, Stated: true, Within: inspection.MaxBias * 2 * c.tolerance}
	if c.measure == angle {
		p.Unit = "°"
	}
	return p
}

func checkLens(lens *inspection.Calibration, o inspection.Optics, size inspection.Size) error {
	if lens == nil || lens.Sensor == o.Sensor && lens.Size == size {
		return nil
	}
	return fmt.Errorf("the camera's region or binning has changed from %v %s to %v %s: set it back, or calibrate again",
		lens.Size, lens.Sensor, size, o.Sensor)
}

// rectify maps points of the template into the calibrated plane, if there is one. It never maps the image.
func (c *caliper) rectify(points []point) []point {
	if c.lens == nil {
		return points
	}
	mapped := make([]point, len(points))
	for i, p := range points {
		mapped[i] = c.inPlane(p)
	}
	return mapped
}

// inPlane is rectify for one point.
func (c *caliper) inPlane(p point) point {
	if c.lens == nil {
		return p
	}
	return (rectified(c.lens, c.toFrame(p)) - c.shift) / c.turn // upright again, so that directions hold
}

// crossing returns where a scan meets an edge. With oblong pixels, a circle is round only in the calibrated plane, so
// Newton's method finds the crossing there.
func (c *caliper) crossing(along *course, s scan) float64 {
	const rounds = 2
	t := along.crossing(s)
	for i := 0; c.lens != nil && i < rounds; i++ {
		depth := along.rectified.depth(c.inPlane(s.at(t)))
		if slope := along.rectified.depth(c.inPlane(s.at(t+1))) - depth; slope > 0 {
			t -= depth / slope
		}
	}
	return t
}

// checkCalibrated refuses points of the template that the calibration does not cover.
func (c *caliper) checkCalibrated(points []point) error {
	isOutside := func(p point) bool { return !c.lens.Dots.Contains(pointOf(c.toFrame(p))) }
	if c.lens != nil && slices.ContainsFunc(points, isOutside) {
		return errors.New(
			"an edge lies outside the calibrated area: move the part, or let the dot grid fill the image",
		)
	}
	return nil
}

// position returns the centre of a circle on the part. The pose is not rectified, so the lens must be taken as it is
// where the template has the circle. Otherwise the position would change with the part's place in the frame.
// In a repeated region the centre is moved into the first cell, so that one nominal value serves all cells.
func (c *caliper) position(e edge) point {
	if c.lens == nil {
		return e.centre - c.cell
	}
	rest := e.centre - c.inPlane(e.seen.centre)
	return rectified(c.lens, e.seen.centre-c.cell) + rest
}

// outline returns where an edge is in the frame.
func (c *caliper) outline(e edge) inspection.Edge {
	at := func(p point) inspection.Point {
		p = c.toFrame(p)
		return inspection.Point{X: math.Round(10*real(p)) / 10, Y: math.Round(10*imag(p)) / 10}
	}
	if e.seen.isCircle() {
		return inspection.Edge{From: at(e.seen.centre), Radius: math.Round(10*e.seen.radius) / 10}
	}
	return inspection.Edge{From: at(e.ends[0]), To: at(e.ends[1])}
}
