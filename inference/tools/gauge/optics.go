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

// mastersFor returns the masters that were measured with these optics. It fails if all are void.
func (c *checker) mastersFor(o inspection.Optics) ([]master, error) {
	if c.needsSetup && len(c.masters) == 0 {
		return nil, errors.New("the gauge was set with another camera: add a master part, or remove needs_setup")
	}
	valid := slices.DeleteFunc(slices.Clone(c.masters), func(m master) bool {
		if m.Camera == "" && m.Calibration == 0 {
			m.Camera = o.Camera
			m.Sensor = cmp.Or(m.Sensor, o.Sensor)
		}
		return m.optics() != o
	})
	if len(valid) == 0 && len(c.masters) > 0 {
		return nil, fmt.Errorf("no master was measured with these optics (%v): take a new image of one, and add it", o)
	}
	return valid, nil
}

func checkLens(lens *inspection.Calibration, o inspection.Optics, size inspection.Size) error {
	if lens == nil || lens.Sensor == o.Sensor && lens.Size == size {
		return nil
	}
	return fmt.Errorf("the camera's region or binning has changed from %v %s to %v %s: set it back, or calibrate again",
		lens.Size, lens.Sensor, size, o.Sensor)
}

// traceRectified is feature.trace in the calibrated plane, if there is one. It maps points, and never the image.
func (c *caliper) traceRectified(f feature, scans []scan, find func(scan) (point, sighting)) (edge, error) {
	if c.lens == nil {
		return f.trace(scans, find)
	}
	isOutside := false
	e, err := f.trace(scans, func(s scan) (point, sighting) {
		p, seen := find(s)
		p = c.toFrame(p)
		isOutside = isOutside || seen != noEdge && !c.lens.Dots.Contains(pointOf(p))
		return (rectified(c.lens, p) - c.shift) / c.turn, seen // upright again, so that directions hold
	})
	if isOutside {
		return e, errors.New(
			"an edge lies outside the calibrated area: move the part, or let the dot grid fill the image",
		)
	}
	return e, err
}

// position returns the centre of a circle on the part. The pose is not rectified, so the lens must be taken as it is
// where the template has the circle. Otherwise the position would change with the part's place in the frame.
func (c *caliper) position(e edge) point {
	if c.lens == nil {
		return e.centre
	}
	rest := e.centre - (rectified(c.lens, c.toFrame(e.seen.centre))-c.shift)/c.turn
	return rectified(c.lens, e.seen.centre) + rest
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
