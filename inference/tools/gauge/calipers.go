package gauge

import (
	"cmp"
	"fmt"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inference/tools/internal/blank"
	"github.com/assay-vision/assay/inference/tools/internal/noise"
	"github.com/assay-vision/assay/inspection"
)

// These are the names of values that every kind of measure can have.
const (
	agreementName = "agreement" // the share of the calipers that agree
	deviationName = "deviation" // the largest distance of a traced edge from its fitted shape
)

// Run searches for each edge with a row of calipers, and measures the dimension that the edges define.
func (g *checker) Run(crop inspection.Crop) (any, error) { return g.scan(crop, true) }

// run is Run for a proposal.
func (g *checker) run(crop inspection.Crop) (measurement, error) { return g.scan(crop, false) }

func (g *checker) scan(crop inspection.Crop, isInspecting bool) (measurement, error) {
	tool, m, err := g.begin(crop)
	tool.isInspecting = isInspecting
	if err != nil || m.refusal != nil {
		return m, err
	}
	if m.refusal = g.checkImage(crop); m.refusal != nil {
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
		if c.isOverexposed() {
			m.warning = WarningOverexposed
		}
		e := f.fittedEdge(c)
		if f.isTraced && !f.trace(&tool, f.area(crop.Region()), c, e) {
			m.missing = "no edge was found, because the calipers that trace it see no common grey level"
			continue
		}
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
		g.read(m.first, m.second, &tool, &m)
	}
	m.findWorst()
	if g.judgesTwoPoint() {
		g.measureTwoPoint(&tool, crop.Region(), &m)
	}
	return m, nil
}

// checkImage refuses an image of pure noise, and a grey image if the calipers search in a colour channel.
func (g *checker) checkImage(crop inspection.Crop) error {
	if frame, _ := crop.Frame(); noise.Fills(frame) {
		return refusef(noise.Refusal.Code, "%s", noise.Refusal.Text)
	}
	if g.needsColour() && blank.LacksColour(crop) {
		return refusef(blank.NoColour.Code, "%s", blank.NoColour.Text)
	}
	return nil
}

// whyMissing explains why the calipers have found no edge. It returns "" if enough of them agree.
func (f feature) whyMissing(c consensus) string {
	switch {
	case c.agreement() >= f.requiredAgreement():
		return ""
	case 2*c.wrongShade[0] > len(c.calipers)-len(c.agreeing):
		return fmt.Sprintf("no edge was found, because %d of %d calipers do not begin in the grey levels %g to %g",
			c.wrongShade[0], len(c.calipers), f.grey[0].low, f.grey[0].high)
	case 2*c.wrongShade[1] > len(c.calipers)-len(c.agreeing):
		return fmt.Sprintf("no edge was found, because %d of %d calipers do not see the grey levels %g to %g behind it",
			c.wrongShade[1], len(c.calipers), f.grey[1].low, f.grey[1].high)
	}
	return fmt.Sprintf("no edge was found, because %g %% of the calipers agree, and %g %% must",
		c.agreement(), f.requiredAgreement())
}

// datumIn returns the point at which a position is 0, in the coordinates of the region's first cell.
func (g *checker) datumIn(region inspection.Region) point {
	if g.datum != nil {
		return *g.datum
	}
	box := region.Box()
	return complex(box.X1-region.Offset.X, box.Y2-region.Offset.Y)
}

// positionOf returns how far the middle of an edge lies from the datum. The position grows upwards or to the right,
// whichever way the calipers scan, so that a level below its limit is a level that is too low.
func (g *checker) positionOf(e *edge, tool *scanner, region inspection.Region) float64 {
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

// Judge reports the measurement in the recipe's unit, with its limits. It also reports the raw reading in pixels, even
// without a scale, because users need that reading to set the gauge up with a master. Without an edge, it reports only
// the agreement and the defect inspection.ClassEdgeNotFound, so that a PLC receives no valid value.
func (g *checker) Judge(o inspection.Observation) inspection.ToolResult {
	m, ran := o.Output.(measurement)
	if !ran {
		return inspection.ToolResult{}
	}
	if m.refusal != nil {
		return inspection.Refused(problemOf(m.refusal))
	}
	r := report{measurement: &m, unit: g.unit}
	r.NeedsUsableImage = true
	r.Edges = m.edges
	r.Warning = m.warning
	if m.missing != "" {
		fill := g.fillOf(m.found)
		detail := cmp.Or(fillDetails[fill], m.missing)
		r.Defects = []inspection.RegionDefect{{Class: inspection.ClassEdgeNotFound, Detail: detail, Fill: fill}}
	} else if err := g.addMeasurements(&r, o.PxPerMM); err != nil {
		r.Refuse(problemOf(err))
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

// addMeasurements adds the values that have limits, and the faults of the edges. It returns an error if the reading
// cannot be converted to the recipe's unit.
func (g *checker) addMeasurements(r *report, pxPerMM float64) (err error) {
	r.scale, r.offset, err = g.conversion(r.measurement, pxPerMM)
	if err = cmp.Or(g.checkMeasured(), err); err != nil {
		return err
	}
	g.checkEdgeCount(r)
	g.addDimension(r)
	if g.maxDeviation > 0 {
		r.addForm(g.maxDeviation)
	}
	g.addLocalSizes(r)
	r.addGaps()
	return nil
}
