// Package gauge implements the tool that measures widths, circles, distances and angles.
//
// A row of calipers finds each edge with subpixel accuracy, and a line or circle is fitted to the calipers that agree.
// To look for burrs and chips, narrow calipers then trace that edge side by side. To convert pixels to real units, the
// gauge uses the camera's calibration and measurements of masters (parts of known size). See ADR 0140.
package gauge

import (
	"cmp"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// ClassEdgeGap is the defect class for a stretch of a traced edge in which the calipers find no edge, such as a crack,
// or a burr that reaches beyond the region.
const ClassEdgeGap = "edge_gap"

// ClassWrongFeature is the defect class for a part that has fewer edges than the good part, or has a feature on the
// other side. The gauge may then have measured something other than the intended feature.
const ClassWrongFeature = "wrong_feature"

// WarningOverexposed means that most edge points are overexposed, which makes their positions depend on the lighting.
const WarningOverexposed = "overexposed"

// WarningUnsigned means that the recipe does not say in which direction a distance or angle counts as positive. A
// mirrored part therefore measures the same as a good part.
const WarningUnsigned = "unsigned"

type checker struct {
	measure, unit string
	limits        limits
	maxDeviation  float64 // maxDeviation is 0 if the gauge does not look for burrs and chips.
	datum         *point  // datum is nil if the recipe states none.
	// side is 1 or -1, whichever makes a good part's distance or angle positive. If side is 0, the sign is inferred
	// from the positions of the search boxes.
	side       float64
	features   []feature
	masters    []master
	unmeasured []master // unmeasured lists the masters that have no reading yet. They are not in `masters`.
	needsSetup bool

	edgeCount        int         // edgeCount is the good part's number of edges, or 0 if the recipe does not state it.
	twoPointPx       float64     // twoPointPx is the length of the median filter, or 0 for the default length.
	thread           *threadKeys // thread is nil if no thread is measured.
	declinesTwoPoint bool        // declinesTwoPoint is true if the recipe sets two_point_px to `none`.
}

// measurement is the raw result of Run. Lengths are in pixels, and angles in degrees.
type measurement struct {
	reading, deviation float64
	refusal            error
	found              []consensus // found has one entry for each feature, unless the gauge has refused to measure.
	missing            string      // missing explains why no edge was found. It is empty if there is a reading.

	twoPoint        track // twoPoint contains the filtered two-point sizes. It is empty if none are judged.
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

	fitted        []*edge // fitted contains the edge of each feature.
	first, second *edge   // first and second are the fitted edges. For a single feature, they are the same edge.
	worst         point   // worst is the edge point that is furthest from its fitted shape, in template pixels.
}

func (*checker) Load(inspection.NetworkRuntime) error { return nil }

func (g *checker) newScanner(crop inspection.Crop) scanner {
	frame, pose := crop.Frame()
	return scanner{
		frame: vision.Raster{
			Pix:      frame.Bytes,
			W:        frame.Width,
			H:        frame.Height,
			Channels: frame.Channels,
			RGB:      !frame.BGR,
		},
		turn:  cmplx.Rect(1, degree*pose.Angle),
		shift: complex(pose.X, pose.Y),
		cell:  complex(crop.Region().Offset.X, crop.Region().Offset.Y),
	}
}

// begin looks up the calibration and the masters for a frame. It sets m.refusal if the calibration does not fit.
func (g *checker) begin(crop inspection.Crop) (tool scanner, m measurement, err error) {
	tool = g.newScanner(crop)
	m = measurement{optics: g.opticsOf(crop)}
	m.masters = g.masterSetOf(crop, m.optics)
	if g.unit == "mm" || g.isAngle() {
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

// setEdges records the one or two edges that are measured, and where they lie in the frame.
func (m *measurement) setEdges(fitted []*edge, tool *scanner) {
	var extremes []point
	for _, e := range fitted {
		m.edges = append(m.edges, tool.outline(*e))
		extremes = append(extremes, tool.extremes(e)...)
	}
	m.featurePlace = tool.place(extremes...)
	m.readingPlace = m.featurePlace
	m.fitted = fitted
	m.first = fitted[0]
	m.second = fitted[len(fitted)-1]
	m.view = scanner{
		frame: vision.Raster{W: tool.frame.W, H: tool.frame.H},
		turn:  tool.turn,
		shift: tool.shift,
		lens:  tool.lens,
	}
}

func (g *checker) hasBoxes() bool { return g.measure == distance || g.measure == angle }

func (g *checker) isAngle() bool { return g.measure == angle || g.measure == edgeAngle }

func (g *checker) isWidth() bool {
	return g.measure == width || g.measure == largestWidth || g.measure == smallestWidth
}

// read computes m.reading from the edges a and b. For a width, it first makes the fitted lines parallel. A tapered part
// then shows up as a deviation from those lines.
func (g *checker) read(a, b *edge, tool *scanner, m *measurement) {
	switch g.measure {
	case width:
		makeParallel(a, b)
		m.reading = math.Abs(a.depth(b.centre))
	case largestWidth, smallestWidth:
		alignToAxis(a, b)
		reading, contacts := envelope(a, b, g.measure == largestWidth)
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
		reading, hasSign := g.signed(a.shape, b.shape)
		m.reading = reading
		if !hasSign && !g.isSymmetric() {
			m.warning = WarningUnsigned
		}
	}
}

// findWorst records the edge point that is furthest from its fitted shape.
func (m *measurement) findWorst() {
	for _, e := range m.fitted {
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
func (g *checker) conversion(of *measurement, typed float64) (scale, offset float64, err error) {
	pxPerMM := cmp.Or(of.pxPerMM, typed)
	masters, err := of.masters.at(pxPerMM, typed)
	if err != nil {
		return 0, 0, err
	}
	mean, scale := regress(masters)
	switch {
	case g.unit == "px":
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
	if g.unit == "mm" && pxPerMM > 0 && math.Abs(scale*pxPerMM-1) > maxScaleError {
		return 0, 0, refusef(causeMastersImplausible,
			"the masters give %.4g px per mm: check their sizes and the scale", 1/scale)
	}
	hasDatum := slices.Contains([]string{centreX, centreY, position}, g.measure)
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
