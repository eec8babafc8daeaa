// Package gauge implements the tool that measures widths, circles, distances and angles.
//
// It reads the frame along scan lines, locates steps in grey level with subpixel accuracy, and fits lines or circles to
// them. To convert pixels to real units, it uses the camera's calibration and measurements of masters (parts of known
// size). See ADR 0096, ADR 0113 and ADR 0138.
//
// A gauge has two modes. By default it also inspects the edge for burrs and chips. In the caliper mode, which is in the
// files calipers*.go, it only measures.
package gauge

import (
	"cmp"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// ClassEdgeGap is the defect class for an edge with a stretch that cannot be seen. This is a defect because the stretch
// could hide a burr or chip.
const ClassEdgeGap = "edge_gap"

// ClassRoughPatch is the defect class for a large textured patch that touches the edge, such as a fracture face.
const ClassRoughPatch = "rough_patch"

// ClassWrongFeature is the defect class for edges that differ from those of the good part in their number, their grey
// levels or their side. The gauge may then have measured something other than the intended feature.
const ClassWrongFeature = "wrong_feature"

// WarningOverexposed means that most edge points are overexposed, which makes their positions depend on the lighting.
const WarningOverexposed = "overexposed"

// WarningUnsigned means that the recipe does not say in which direction a distance or angle counts as positive. A
// mirrored part therefore measures the same as a good part.
const WarningUnsigned = "unsigned"

type checker struct {
	measure, unit string
	limits        limits
	maxDeviation  float64
	minContrast   float64
	// side is 1 or -1, whichever makes a good part's distance or angle positive. If side is 0, the sign is inferred
	// from the positions of the search boxes.
	side       float64
	features   []feature
	masters    []master
	needsSetup bool

	edgeCount  int         // edgeCount is the good part's number of edges, or 0 if the recipe does not state it.
	twoPointPx float64     // twoPointPx is the length of the median filter, or 0 if no two-point size is measured.
	thread     *threadKeys // thread is nil if no thread is measured.
	// These fields are true if the recipe sets the key to `none`, which ends the warning about the missing key.
	declinesTwoPoint, declinesThread bool
}

// measurement is the raw result of Run. Lengths are in pixels, and angles in degrees.
type measurement struct {
	reading, deviation float64
	refusal            error
	// mismatch explains how the edges differ from those of the good part. It is empty if they do not differ.
	mismatch string

	twoPoint        track // twoPoint contains the filtered two-point sizes, if the recipe asks for them.
	twoPointRefusal error

	// These boxes are in frame coordinates. readingPlace marks the measured dimension, and featurePlace marks the whole
	// of the measured edges.
	readingPlace, featurePlace inspection.Box
	// view converts points to the frame and to the calibrated plane. It has no pixels.
	view scanner

	optics  inspection.Optics
	masters masterSet
	pxPerMM float64 // pxPerMM is the scale from the camera's calibration, or 0 if no calibration is used.
	edges   []inspection.Edge
	warning string

	first, second *edge // first and second are the measured edges. For a single circle, they are the same edge.

	traced []edge // traced contains all the edges that were found.
	worst  point  // worst is the edge point that is furthest from its fitted shape, in template pixels.
}

func (*checker) Load(inspection.NetworkRuntime) error { return nil }

func (c *checker) newScanner(crop inspection.Crop) scanner {
	frame, pose := crop.Frame()
	return scanner{
		frame: vision.Raster{
			Pix:      frame.Bytes,
			W:        frame.Width,
			H:        frame.Height,
			Channels: frame.Channels,
			RGB:      !frame.BGR,
		},
		turn:        cmplx.Rect(1, degree*pose.Angle),
		shift:       complex(pose.X, pose.Y),
		cell:        complex(crop.Region().Offset.X, crop.Region().Offset.Y),
		minContrast: c.minContrast,
	}
}

// begin looks up the calibration and the masters for a frame. It sets m.refusal if the calibration does not fit.
func (c *checker) begin(crop inspection.Crop) (tool scanner, m measurement, err error) {
	tool = c.newScanner(crop)
	m = measurement{optics: c.opticsOf(crop)}
	m.masters = c.masterSetOf(crop, m.optics)
	if c.unit == "mm" || c.isAngle() {
		if tool.lens, err = crop.Calibration(m.optics); err != nil {
			return tool, m, err
		}
	}
	size := inspection.Size{Width: tool.frame.W, Height: tool.frame.H}
	m.refusal = checkLens(tool.lens, m.optics, size)
	if tool.lens != nil {
		m.pxPerMM = tool.lens.PxPerMM
	}
	return tool, m, nil
}

// Run finds the configured edges or circles in the region, and measures the dimension that they define.
func (c *checker) Run(crop inspection.Crop) (any, error) {
	tool, m, err := c.begin(crop)
	if err != nil || m.refusal != nil {
		return m, err
	}
	edges := make([][]edge, len(c.features))
	for i, f := range c.features {
		if edges[i], m.refusal = f.find(&tool, crop.Region()); m.refusal != nil {
			return m, nil
		}
		if c.measure == diameter {
			edges[i] = f.withBore(&tool, crop.Region(), edges[i])
		}
	}
	return c.between(edges, &tool, m), nil
}

// between measures the gauge's dimension from the given edges, and returns m with the result filled in. edges[i] lists
// the candidate edges for c.features[i].
func (c *checker) between(edges [][]edge, tool *scanner, m measurement) measurement {
	if 2*tool.clipped > tool.steps {
		m.warning = WarningOverexposed
	}
	m.setEdges(c.choose(edges), tool)
	a := m.first
	b := m.second
	// If the two edges of a width are in reverse order, the recipe has probably swapped dark and bright, so refuse to
	// measure.
	//
	// Allow the reverse order if both sides have several edges, as on a tube. When measuring a tube's bore, each scan
	// correctly finds the far wall.
	if c.isWidth() && a.depth(b.centre) <= 0 && min(len(edges[0]), len(edges[1])) == 1 {
		m.refusal = refusef(causeWrongPolarity,
			"the object lies outside its two edges: swap dark and bright, or move the region")
		return m
	}
	c.read(a, b, tool, &m)
	m.checkForm(slices.Concat(edges...))
	m.mismatch = c.mismatchOf(&m, tool)
	if c.twoPointPx > 0 {
		m.twoPoint, m.twoPointRefusal = c.features[0].twoPointSizes(a, b).medianFiltered(c.twoPointPx)
	}
	return m
}

// setEdges records the one or two edges that are measured, and where they lie in the frame.
func (m *measurement) setEdges(chosen []*edge, tool *scanner) {
	var extremes []point
	for _, e := range chosen {
		m.edges = append(m.edges, tool.outline(*e))
		extremes = append(extremes, tool.extremes(e)...)
	}
	m.featurePlace = tool.place(extremes...)
	m.readingPlace = m.featurePlace
	m.first = chosen[0]
	m.second = chosen[len(chosen)-1]
	m.view = scanner{
		frame: vision.Raster{W: tool.frame.W, H: tool.frame.H},
		turn:  tool.turn,
		shift: tool.shift,
		lens:  tool.lens,
	}
}

func (c *checker) isAngle() bool { return c.measure == angle || c.measure == edgeAngle }

func (c *checker) isWidth() bool {
	return c.measure == width || c.measure == largestWidth || c.measure == smallestWidth
}

// choose returns the edge to measure for each feature. The candidates for c.features[i] are in edges[i].
func (c *checker) choose(edges [][]edge) (chosen []*edge) {
	for i, f := range c.features {
		fromMiddle := f.outwards
		if c.isWidth() {
			var positions []float64
			for _, e := range slices.Concat(edges...) {
				positions = append(positions, f.outwards(e.shape))
			}
			middle := (slices.Min(positions) + slices.Max(positions)) / 2
			fromMiddle = func(s shape) float64 { return math.Abs(f.outwards(s) - middle) }
		}
		chosen = append(chosen, f.choose(edges[i], fromMiddle))
	}
	return chosen
}

// read computes m.reading from the edges a and b. For a width, it first makes the fitted lines parallel. A tapered part
// then shows up as a deviation from those lines.
func (c *checker) read(a, b *edge, tool *scanner, m *measurement) {
	switch c.measure {
	case width:
		makeParallel(a, b)
		m.reading = math.Abs(a.depth(b.centre))
	case largestWidth, smallestWidth:
		alignToAxis(a, b)
		reading, contacts := envelope(a, b, c.measure == largestWidth)
		m.reading = reading
		m.readingPlace = tool.place(contacts...)
	case diameter:
		m.reading = 2 * a.radius
	case centreX:
		m.reading = real(tool.position(*a))
	case centreY:
		m.reading = imag(tool.position(*a))
	default:
		if a.isCircle() && b.isCircle() {
			m.reading = length(a.centre - b.centre)
			return
		}
		reading, hasSign := c.signed(a.shape, b.shape)
		m.reading = reading
		if !hasSign && !c.isSymmetric() {
			m.warning = WarningUnsigned
		}
	}
}

// checkForm records in m how far the edges deviate from their fitted shapes. It includes edges that the recipe does not
// measure. For example, a burr on the outer edge is found even if only the inner edge is measured.
func (m *measurement) checkForm(edges []edge) {
	m.traced = edges
	for _, e := range edges {
		for i, p := range e.points {
			if off := math.Abs(e.depth(p)); off >= m.deviation {
				m.deviation = off
				m.worst = e.found[i]
			}
		}
	}
}

// These constants limit how far a master's measured size may differ from the size stated in the recipe. A slightly
// wrong scale, lighting or focus explains a few pixels. A larger difference is probably a typing error.
const (
	maxDisagreementPx = 3
	maxOffsetPx       = 10
	maxScaleError     = 0.02
)

// conversion returns the scale and offset that convert a reading in pixels to the recipe's unit. They are fitted to the
// masters (parts of known size) by least squares. The argument `typed` is the scale entered in the recipe, in px/mm.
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
		return 0, 0, refusef(
			causeScaleMissing,
			"millimetres need a scale, and a file has none: add a master from the camera, or state px_per_mm",
		)
	default:
		return 0, 0, refusef(causeScaleMissing,
			"millimetres need a scale: calibrate the camera, or state px_per_mm")
	}
	offset = mean.Size - scale*mean.Reading
	for _, m := range masters {
		if !(math.Abs(scale*m.Reading+offset-m.Size) <= maxDisagreementPx*scale) {
			return 0, 0, refusef(causeMastersImplausible,
				"the masters contradict each other: check their sizes, and measure them again")
		}
	}
	if c.unit == "mm" && pxPerMM > 0 && math.Abs(scale*pxPerMM-1) > maxScaleError {
		return 0, 0, refusef(causeMastersImplausible,
			"the masters give %.4g px per mm: check their sizes and the scale", 1/scale)
	}
	hasDatum := slices.Contains([]string{centreX, centreY, position}, c.measure)
	if px := math.Abs(offset / scale); !hasDatum && px > maxOffsetPx+maxScaleError*mean.Reading {
		return 0, 0, refusef(causeMastersImplausible,
			"the masters imply an offset of %.0f px: check their sizes and the scale", px)
	}
	return scale, offset, nil
}

// regress fits a line that predicts the true size of a master (a part of known size) from its reading. It returns the
// mean size and reading, and the line's slope. The slope is 0 if the readings are too close together.
func regress(masters []master) (mean master, slope float64) {
	// Users are told to choose masters that differ in size by 20 %. Require only 15 %, to allow for measurement error.
	const minSpread = 0.15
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
