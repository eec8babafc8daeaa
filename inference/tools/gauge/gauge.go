// Package gauge is the kind of tool that measures a width, a circle, a distance or an angle. Its calipers find edges
// between the pixels of the original frame. See ADR 0096.
package gauge

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inspection"
)

// ClassEdgeGap is the defect of an edge that is partly not seen, so that its deviation there is unknown.
const ClassEdgeGap = "edge_gap"

// WarningOverexposed says that most edges reach white. They then move with the light.
const WarningOverexposed = "overexposed"

type checker struct {
	measure, unit      string
	nominal, tolerance float64
	maxDeviation       float64
	minContrast        float64
	features           []feature
	masters            []master
	needsSetup         bool
}

// measurement is in px, or in degrees for the reading of an angle.
type measurement struct {
	reading, deviation float64
	hasGap             bool
	refusal            error

	optics  inspection.Optics
	masters masterSet
	pxPerMM float64 // of the calibration; 0: none was used
	edges   []inspection.Edge
	warning string
}

func (*checker) Load(inspection.NetworkRuntime) error { return nil }

// Run finds the features, and measures between them.
func (c *checker) Run(crop inspection.Crop) (_ any, err error) {
	frame, pose := crop.Frame()
	tool := caliper{
		frame:       frame,
		turn:        cmplx.Rect(1, degree*pose.Angle),
		shift:       complex(pose.X, pose.Y),
		minContrast: c.minContrast,
	}
	m := measurement{optics: c.opticsOf(crop)}
	m.masters = c.masterSetOf(crop, m.optics)
	if c.unit == "mm" || c.measure == angle {
		if tool.lens, err = crop.Calibration(m.optics); err != nil {
			return nil, err
		}
	}
	if m.refusal = checkLens(tool.lens, m.optics, frame.Size); m.refusal != nil {
		return m, nil
	}
	if tool.lens != nil {
		m.pxPerMM = tool.lens.PxPerMM
	}
	edges := make([]edge, len(c.features))
	for i, f := range c.features {
		if edges[i], m.refusal = f.find(&tool, crop.Region()); m.refusal != nil {
			return m, nil
		}
	}
	return c.between(edges, &tool, m), nil
}

// between completes a measurement from its edges.
func (c *checker) between(edges []edge, tool *caliper, m measurement) measurement {
	if 2*tool.clipped > tool.steps {
		m.warning = WarningOverexposed
	}
	if c.measure == width { // so that a taper shows as a deviation
		makeParallel(&edges[0], &edges[1])
	}
	for _, e := range edges {
		m.edges = append(m.edges, tool.outline(e))
		m.hasGap = m.hasGap || e.hasGap
		for _, p := range e.points {
			m.deviation = max(m.deviation, math.Abs(e.depth(p)))
		}
	}
	if c.measure == centreX || c.measure == centreY {
		edges[0].centre = tool.position(edges[0])
	}
	m.reading = c.read(edges[0].shape, edges[len(edges)-1].shape)
	if c.measure == width && m.reading <= 0 {
		m.refusal = errors.New("the object lies outside its two edges: swap dark and bright, or move the region")
	}
	return m
}

func (c *checker) read(a, b shape) float64 {
	switch c.measure {
	case width:
		return a.depth(b.centre)
	case diameter:
		return 2 * a.radius
	case centreX:
		return real(a.centre)
	case centreY:
		return imag(a.centre)
	case angle:
		return 180 - math.Abs(cmplx.Phase(b.normal/a.normal))/degree
	}
	switch {
	case !a.isCircle():
		return math.Abs(a.depth(b.centre))
	case !b.isCircle():
		return math.Abs(b.depth(a.centre))
	}
	return length(a.centre - b.centre)
}

// Judge converts the reading. It gives the reading also without a scale, because a master needs it.
func (c *checker) Judge(o inspection.Observation) (r inspection.ToolResult) {
	m, ran := o.Output.(measurement)
	if !ran {
		return r
	}
	if m.refusal != nil {
		return inspection.ToolResult{Undetermined: m.refusal.Error()}
	}
	r.Edges = m.edges
	r.Warning = m.warning
	if scale, offset, err := c.conversion(&m, o.PxPerMM); err != nil {
		r.Undetermined = err.Error()
	} else {
		r.Values = c.values(m, scale, offset)
	}
	if c.measure != angle {
		reading := inspection.Value{Name: "reading", Number: inspection.Rounded(m.reading, 3), Unit: "px"}
		r.Values = append(r.Values, reading)
	}
	if m.hasGap {
		r.Defects = []inspection.RegionDefect{{Class: ClassEdgeGap, Detail: "the edge has a gap", Review: true}}
	}
	return r
}

func (c *checker) values(m measurement, scale, offset float64) []inspection.Value {
	const exact = 9                                    // decimals that remove only the error of binary fractions
	decimals := 2 - int(math.Floor(math.Log10(scale))) // they resolve 0.01 px
	v := inspection.Value{
		Name:   c.measure,
		Number: inspection.Rounded(scale*m.reading+offset, decimals),
		Unit:   c.unit,
		Min:    inspection.Rounded(c.nominal-c.tolerance, exact),
		Max:    inspection.Rounded(c.nominal+c.tolerance, exact),
	}
	if c.measure == angle {
		v.Number = inspection.Rounded(m.reading, 3)
		v.Unit = "°"
	}
	deviation := inspection.Rounded(scale*m.deviation, decimals)
	return []inspection.Value{v, {Name: "deviation", Number: deviation, Unit: c.unit, Max: &c.maxDeviation}}
}

// Light and focus move an edge by a few px, and a typed scale may be slightly off. More is a typing error.
const (
	maxDisagreementPx = 3
	maxOffsetPx       = 10
	maxScaleError     = 0.02
)

// conversion returns the scale in units a px and the offset in units, by least squares over the masters. typed is
// the recipe's scale in px/mm.
func (c *checker) conversion(of *measurement, typed float64) (scale, offset float64, err error) {
	pxPerMM := cmp.Or(of.pxPerMM, typed)
	masters, err := of.masters.at(pxPerMM, typed)
	if err != nil {
		return 0, 0, err
	}
	mean, scale := regress(masters)
	switch {
	case c.unit == "px":
		scale = 1
	case scale != 0:
	case pxPerMM > 0:
		scale = 1 / pxPerMM
	case of.optics.Camera == "":
		return 0, 0, errors.New(
			"millimetres need a scale, and a file has none: add a master from the camera, or state px_per_mm",
		)
	default:
		return 0, 0, errors.New("millimetres need a scale: calibrate the camera, or state px_per_mm")
	}
	offset = mean.Size - scale*mean.Reading
	for _, m := range masters {
		if !(math.Abs(scale*m.Reading+offset-m.Size) <= maxDisagreementPx*scale) {
			return 0, 0, errors.New("the masters contradict each other: check their sizes, and measure them again")
		}
	}
	if c.unit == "mm" && pxPerMM > 0 && math.Abs(scale*pxPerMM-1) > maxScaleError {
		return 0, 0, fmt.Errorf("the masters give %.4g px per mm: check their sizes and the scale", 1/scale)
	}
	hasDatum := c.measure == centreX || c.measure == centreY
	if px := math.Abs(offset / scale); !hasDatum && px > maxOffsetPx+maxScaleError*mean.Reading {
		return 0, 0, fmt.Errorf("the masters ask for an offset of %.0f px: check their sizes and the scale", px)
	}
	return scale, offset, nil
}

// regress returns the mean master, and the slope of size over reading. That is 0 where the readings are too alike.
func regress(masters []master) (mean master, slope float64) {
	const minSpread = 0.15 // sizes that differ by a fifth, less the error of their readings
	lowest := math.Inf(1)
	highest := 0.0
	for _, m := range masters {
		mean.Size += m.Size / float64(len(masters))
		mean.Reading += m.Reading / float64(len(masters))
		lowest = min(lowest, m.Reading)
		highest = max(highest, m.Reading)
	}
	if highest-lowest <= minSpread*highest {
		return mean, 0
	}
	var covariance, variance float64
	for _, m := range masters {
		d := m.Reading - mean.Reading
		covariance += d * (m.Size - mean.Size)
		variance += d * d
	}
	return mean, covariance / variance
}
