package gauge

import (
	"cmp"
	"fmt"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inference/tools/internal/noise"
	"github.com/assay-vision/assay/inspection"
)

// caliperGauge is a gauge in the caliper mode, which measures but does not look for burrs or chips. It finds edges in
// its own way, and shares limits, scales, masters and constants with the mode that inspects edges. See ADR 0150.
type caliperGauge struct {
	checker
	datum *point // datum is nil if the recipe states none.
}

// agreementName is the name of the value that gives the share of the calipers that agree.
const agreementName = "agreement"

// caliperMeasurement is the result of caliperGauge.Run.
type caliperMeasurement struct {
	measurement
	found   []consensus // found has one entry for each feature, unless the gauge has refused to measure.
	missing string      // missing explains why no edge was found. It is empty if there is a reading.
}

// Run searches for each edge with a row of calipers, and measures the dimension that the edges define.
func (g *caliperGauge) Run(crop inspection.Crop) (any, error) { return g.run(crop) }

func (g *caliperGauge) run(crop inspection.Crop) (caliperMeasurement, error) {
	tool, begun, err := g.begin(crop)
	m := caliperMeasurement{measurement: begun}
	if err != nil || m.refusal != nil {
		return m, err
	}
	if frame, _ := crop.Frame(); noise.Fills(frame) {
		m.refusal = refusef(noise.Refusal.Code, "%s", noise.Refusal.Text)
		return m, nil
	}
	var edges []*edge
	for _, f := range g.features {
		var r rake
		if r, m.refusal = f.readRake(&tool, crop.Region()); m.refusal != nil {
			return m, nil
		}
		c := f.findConsensus(&tool, r)
		m.found = append(m.found, c)
		if m.missing = cmp.Or(m.missing, f.whyMissing(c)); m.missing != "" {
			continue
		}
		e := f.fittedEdge(c)
		if m.refusal = tool.checkCalibrated(e.found); m.refusal != nil {
			return m, nil
		}
		edges = append(edges, e)
	}
	if m.missing == "" && g.isWidth() && edges[0].depth(edges[1].centre) < 1 {
		m.missing = "no width was found, because no object lies between the two edges"
	}
	if m.missing != "" {
		return m, nil
	}
	m.setEdges(edges, &tool)
	switch g.measure {
	case position:
		m.reading = g.positionOf(m.first, &tool, crop.Region())
	case edgeAngle:
		m.reading = cmplx.Phase(m.first.normal/g.features[0].direction) / degree
	default:
		g.read(m.first, m.second, &tool, &m.measurement)
	}
	return m, nil
}

// whyMissing explains why the calipers have found no edge. It returns "" if enough of them agree.
func (f feature) whyMissing(c consensus) string {
	switch {
	case c.agreement() >= f.requiredAgreement():
		return ""
	case 2*c.wrongShade > len(c.calipers)-len(c.agreeing):
		return fmt.Sprintf("no edge was found, because %d of %d calipers do not begin in the grey levels %g to %g",
			c.wrongShade, len(c.calipers), f.grey[0].low, f.grey[0].high)
	}
	return fmt.Sprintf("no edge was found, because %g %% of the calipers agree, and %g %% must",
		c.agreement(), f.requiredAgreement())
}

// datumIn returns the point at which a position is 0, in the coordinates of the region's first cell.
func (g *caliperGauge) datumIn(region inspection.Region) point {
	if g.datum != nil {
		return *g.datum
	}
	box := region.Box()
	return complex(box.X1-region.Offset.X, box.Y2-region.Offset.Y)
}

// positionOf returns how far the middle of an edge lies from the datum. The position grows upwards or to the right,
// whichever way the calipers scan, so that a level below its limit is a level that is too low.
func (g *caliperGauge) positionOf(e *edge, tool *scanner, region inspection.Region) float64 {
	axis := g.features[0].direction
	if isVertical := math.Abs(imag(axis)) > math.Abs(real(axis)); isVertical && imag(axis) > 0 ||
		!isVertical && real(axis) < 0 {
		axis = -axis
	}
	// Measure along the region's middle line, because a lens or a tilted camera bends the line across the datum.
	middle := scan{origin: middleOf(region.Box()), direction: axis}
	zero := middle.at(dot(g.datumIn(region)+tool.cell-middle.origin, axis))
	start := tool.inPlane(zero)
	ahead := tool.inPlane(zero+axis) - start
	return e.crossing(scan{origin: start, direction: scaled(ahead, 1/length(ahead))})
}

// Judge reports the dimension, the agreement and the raw reading. Without an edge, it reports only the agreement and
// the defect inspection.ClassEdgeNotFound, so that a PLC receives no valid value.
func (g *caliperGauge) Judge(o inspection.Observation) inspection.ToolResult {
	m, ran := o.Output.(caliperMeasurement)
	if !ran {
		return inspection.ToolResult{}
	}
	if m.refusal != nil {
		return inspection.Refused(problemOf(m.refusal))
	}
	r := report{measurement: &m.measurement, unit: g.unit}
	r.NeedsUsableImage = true
	r.Edges = m.edges
	r.Warning = m.warning
	var err error
	if m.missing != "" {
		r.Defects = []inspection.RegionDefect{{Class: inspection.ClassEdgeNotFound, Detail: m.missing}}
	} else if r.scale, r.offset, err = g.conversion(&m.measurement, o.PxPerMM); err != nil {
		r.Refuse(problemOf(err))
	} else {
		g.addDimension(&r)
	}
	agreement := 100.0
	for _, c := range m.found {
		agreement = min(agreement, c.agreement())
	}
	r.Values = append(r.Values, inspection.Value{Name: agreementName, Number: &agreement, Unit: "%"})
	if m.missing == "" {
		g.addReading(&r)
	}
	return r.ToolResult
}

// NumberNames implements inspection.Measurer.
func (g *caliperGauge) NumberNames() []string {
	if g.isAngle() {
		return []string{g.measure, agreementName}
	}
	return []string{g.measure, agreementName, "reading"}
}
