package gauge

import (
	"cmp"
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

// opticsOf returns the camera setup with which the crop was taken. If the camera is unknown, as for an image file, it
// assumes the setup with which the last master was measured.
func (g *checker) opticsOf(crop inspection.Crop) inspection.Optics {
	if crop.Optics().Camera == "" && len(g.masters) > 0 {
		return g.masters[len(g.masters)-1].optics()
	}
	return crop.Optics()
}

// mastersFor returns the masters (parts of known size) that were measured with camera setup o.
//
// If there are none, it borrows those of the same camera's latest setup or, failing that, of the first setup in the
// recipe. A node uses borrowed masters only after a user has confirmed them with a known part.
func (g *checker) mastersFor(o inspection.Optics) (masters []master, borrowed bool) {
	masters = slices.DeleteFunc(slices.Clone(g.masters), func(m master) bool {
		if m.Camera == "" && m.Calibration == 0 {
			m.Camera = o.Camera
			m.Sensor = cmp.Or(m.Sensor, o.Sensor)
		}
		return m.optics() != o
	})
	if len(masters) > 0 || len(g.masters) == 0 {
		return masters, false
	}
	lender := g.masters[0].optics()
	for _, m := range g.masters {
		if m.Camera == o.Camera {
			lender = m.optics()
		}
	}
	return slices.DeleteFunc(slices.Clone(g.masters), func(m master) bool { return m.optics() != lender }), true
}

// checkMeasured returns an error if a master has no reading yet.
func (g *checker) checkMeasured() error {
	if len(g.unmeasured) == 0 {
		return nil
	}
	return refusef(causeMasterMissing,
		"the master of %g %s has no reading, so no part passes: measure that master, and add its reading",
		g.unmeasured[0].Size, g.unit)
}

// masterSet contains the masters (parts of known size) that are used to correct the measurements in one frame.
type masterSet struct {
	masters []master
	// rescale is true if the readings in `masters` were taken with a different camera setup and need converting.
	rescale bool
	// pxPerMM is the camera's scale at the time when the masters (parts of known size) were measured. It is 0 if the
	// camera was not calibrated then.
	pxPerMM float64
	err     error
}

func (g *checker) masterSetOf(crop inspection.Crop, o inspection.Optics) masterSet {
	masters, borrowed := g.mastersFor(o)
	set := masterSet{masters: masters, rescale: borrowed && g.unit == "mm"}
	if !set.rescale {
		return set
	}
	if lens, err := crop.Calibration(masters[0].optics()); err != nil {
		set.err = refusef(causeMasterMissing,
			"no master was measured with these optics (%v): measure a master again, and add it", o)
	} else if lens != nil {
		set.pxPerMM = lens.PxPerMM
	}
	return set
}

// at returns the masters (reference parts of known size) with their pixel readings converted to the scale pxPerMM. This
// is needed if they were measured with another camera. If their original scale is unknown, it is taken to be `typed`,
// the recipe's scale in px/mm.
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

// Constants implements inspection.ConstantUser. It returns the gauge's camera-specific settings: the scale, the
// readings of its masters (parts of known size), and its grey levels.
//
// The result's Values is empty if the gauge works with any camera, which is so for an angle without a scale, a
// calibration or grey levels. A gauge in an imported recipe always counts as camera-specific, because exporting the
// recipe may have removed the masters.
func (g *checker) Constants(r *inspection.Recipe, view string, o inspection.Optics) inspection.Constants {
	masters, borrowed := g.mastersFor(o)
	_, slope := regress(masters)
	scaled := g.unit == "mm" || len(masters) > 0
	k := inspection.Constants{
		Geometric:  scaled || g.isAngle(),
		LacksScale: g.unit == "mm" && r.Scale(view) == 0 && (slope == 0 || masters[0].Calibration != 0),
		Mastered:   len(masters) > 0 && !borrowed,
		Foreign:    borrowed || g.needsSetup && len(masters) == 0,
		Proof:      g.proof(),

		MeasuresLength: !g.isAngle(),
		UsesPxPerMM:    g.unit == "mm" && r.Scale(view) > 0,
	}
	k.OnlyScale = k.Geometric && len(masters) == 0
	switch {
	case !k.Geometric:
		k.Values = inspection.SizeInPixels
	case scaled, o.Calibration != 0, k.Foreign, r.Imported:
		k.Values = g.unit
	}
	if k.UsesPxPerMM {
		k.Values += fmt.Sprintf(", %g px/mm", r.Scale(view))
	}
	for _, m := range masters {
		k.Values += fmt.Sprintf(", %g at %g px", m.Size, m.Reading)
		k.Mastered = k.Mastered && m.Camera != ""
	}
	return g.withGrey(k)
}

// withGrey adds the good part's grey levels to the gauge's other constants.
func (g *checker) withGrey(k inspection.Constants) inspection.Constants {
	for _, f := range g.features {
		for side, grey := range f.grey {
			if !grey.isStated() {
				continue
			}
			if k.Values == "" { // There is no scale to prove, so a known part only has to pass.
				k.Values = g.unit
				k.Proof = inspection.Proof{}
			}
			k.OnlyScale = false
			k.Values += fmt.Sprintf(", %s %g to %g", greyKeys[side], grey.low, grey.high)
			if f.channel.isColour() {
				k.Values += " in " + string(f.channel)
			}
		}
		if g.isWidth() { // Both sides of a width have the same keys.
			break
		}
	}
	return k
}

// proof describes how a user checks that the gauge is accurate with a given camera. It says which value to measure on a
// known part, and how large the error may be.
func (g *checker) proof() inspection.Proof {
	p := inspection.Proof{Value: g.measure, Unit: g.unit, Stated: true}
	if g.limits.isTwoSided() {
		p.Within = inspection.MaxBias * *exact(*g.limits.max - *g.limits.min)
	} else {
		p.Limit = cmp.Or(g.limits.min, g.limits.max)
	}
	if g.isAngle() {
		p.Unit = "°"
	}
	return p
}

func checkLens(lens *inspection.Calibration, o inspection.Optics, size inspection.Size) error {
	if lens == nil || lens.Sensor == o.Sensor && lens.Size == size {
		return nil
	}
	return refusef(causeSensorChanged,
		"the camera's region or binning has changed from %v %s to %v %s: set it back, or calibrate again",
		lens.Size, lens.Sensor, size, o.Sensor)
}

// rectify corrects points for lens distortion, if the camera is calibrated. The points are in template coordinates. The
// image itself is never resampled.
func (c *scanner) rectify(points []point) []point {
	if c.lens == nil {
		return points
	}
	mapped := make([]point, len(points))
	for i, p := range points {
		mapped[i] = c.inPlane(p)
	}
	return mapped
}

// inPlane corrects a single point for lens distortion, if the camera is calibrated.
func (c *scanner) inPlane(p point) point {
	if c.lens == nil {
		return p
	}
	// Lens correction works in frame coordinates, so convert p to those first. Then convert back to template
	// coordinates by undoing the part's shift and rotation.
	return (rectified(c.lens, c.toFrame(p)) - c.shift) / c.turn
}

// checkCalibrated returns an error if any of the template points lies outside the calibrated area.
func (c *scanner) checkCalibrated(points []point) error {
	isOutside := func(p point) bool { return !c.lens.Dots.Contains(pointOf(c.toFrame(p))) }
	if c.lens != nil && slices.ContainsFunc(points, isOutside) {
		return refusef(
			causeOutsideCalibration,
			"an edge lies outside the calibrated area: move the part, or let the dot grid fill the image",
		)
	}
	return nil
}

// position returns the centre of a circle relative to the part. In a grid of repeated regions it subtracts the cell's
// offset, so that all cells can share one nominal value.
//
// Lens correction uses the circle's position in the template, not in the frame. The part is located without lens
// correction, so correcting in the frame would make the result depend on where the part lies.
func (c *scanner) position(e edge) point {
	if c.lens == nil {
		return e.centre - c.cell
	}
	rest := e.centre - c.inPlane(e.seen.centre)
	return rectified(c.lens, e.seen.centre-c.cell) + rest
}

// outline returns where an edge is in the frame.
func (c *scanner) outline(e edge) inspection.Edge {
	at := func(p point) inspection.Point {
		p = c.toFrame(p)
		return inspection.Point{X: math.Round(10*real(p)) / 10, Y: math.Round(10*imag(p)) / 10}
	}
	if e.seen.isCircle() {
		return inspection.Edge{From: at(e.seen.centre), Radius: math.Round(10*e.seen.radius) / 10}
	}
	return inspection.Edge{From: at(e.ends[0]), To: at(e.ends[1])}
}
