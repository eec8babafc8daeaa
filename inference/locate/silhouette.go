package locate

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"math"

	"gonum.org/v1/gonum/floats"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const (
	// minElongation is the ratio of length to width from which a silhouette's principal axis gives a stable angle.
	minElongation = 1.15
	// minAsymmetry is how much a part must change in a half turn for its ends to be told apart. See asymmetryOf.
	minAsymmetry = 0.06
	// minAgreement is the correlation with the template's asymmetry below which a part's ends are not told apart.
	minAgreement = 0.15
	// areaTolerance and lengthTolerance are the shares by which a silhouette may differ from the template's if the
	// recipe states no limits. Teaching proposes no tighter limits than these.
	areaTolerance, lengthTolerance = 0.15, 0.06
)

// blobModel is what a Locator knows about a part that it locates by its silhouette (blob analysis). It is read-only.
type blobModel struct {
	segmenter
	own       silhouette // own is the part's silhouette in the template.
	asymmetry []float64  // asymmetry is the template's result of asymmetryOf.
}

// learnSilhouette prepares l to locate the part that the template shows by its silhouette.
func (l *Locator) learnSilhouette(template vision.Raster) error {
	onMask := func(p inspection.Point) bool { return len(l.mask) == 0 || beyond(boundsOf(l.mask), p) < 0 }
	g, own, err := newSegmenter(template, l.spec.SilhouetteThreshold, onMask)
	if err != nil {
		return fmt.Errorf("%w: use an image with background all around the part, or set align: rigid", err)
	}
	g.fixtures = l.fixtures
	levels := vision.Pyramid{}.Build(template, g.coarse)
	own.ground.Frame = levels
	l.finder = silhouetteFinder{l}
	l.blob = &blobModel{segmenter: g, own: own}
	l.blob.asymmetry = l.blob.asymmetryOf(levels, &own)
	l.shape = &shape{pivot: own.centre, radius: own.length / 2, round: l.spec.Symmetry == inspection.Round}
	l.part = centredOn(own.centre, inspection.Area{Polygon: own.outline}.Bounds())
	l.body = body{level: g.coarse, length: own.length}
	l.spec.AreaPx = cmp.Or(l.spec.AreaPx, limitsAround(own.area, areaTolerance*own.area))
	l.spec.LengthPx = cmp.Or(l.spec.LengthPx, limitsAround(own.length, lengthTolerance*own.length))
	switch {
	case l.round:
	case own.elongation < minElongation:
		return errors.New(
			"the part is not oblong, so its silhouette has no angle: set symmetry: round, or align: rigid",
		)
	case l.spec.Symmetry < 2 && floats.Norm(l.blob.asymmetry, 2) < minAsymmetry:
		return errors.New("the two ends of the part look alike: set symmetry: 2, or align: rigid")
	}
	l.scenery = l.beltBeside(&own).objectCells().Dilate(1)
	l.blob.own.ground = nil // The caller frees the template's pixels.
	l.fence = l.newFence(own.length, own.contains, nil)
	return nil
}

func limitsAround(middle, tolerance float64) [2]float64 {
	return [2]float64{max(math.Floor(middle-tolerance), 1), math.Ceil(middle + tolerance)}
}

// centredOn returns the smallest box that has the given centre and contains b.
func centredOn(centre inspection.Point, b inspection.Box) inspection.Box {
	return boxAround(centre, max(centre.X-b.X1, b.X2-centre.X), max(centre.Y-b.Y1, b.Y2-centre.Y))
}

// boxAround returns the box that reaches w px to either side of the centre, and h px up and down.
func boxAround(centre inspection.Point, w, h float64) inspection.Box {
	return inspection.Box{X1: centre.X - w, Y1: centre.Y - h, X2: centre.X + w, Y2: centre.Y + h}
}

// asymmetryOf describes how a part changes in a half turn. It lays a coarse grid along the principal axis, sums the
// coverage and the colour in each bin, and subtracts the opposite bin. So the shape tells a screw's head from its tip,
// and the colour tells the halves of a capsule apart. The result has a norm of 0 to 1, and a half turn negates it.
func (b *blobModel) asymmetryOf(frame vision.Pyramid, s *silhouette) []float64 {
	const columns, rows, perColumn, perRow, features = 8, 2, 6, 12, 4
	const width = 2 // the grid's width, in multiples of the part's usual width
	var bins [columns * rows][features]float64
	ground := s.ground.At(s.centre)
	sin, cos := math.Sincos(s.axis)
	for row := range rows * perRow {
		for column := range columns * perColumn {
			x := ((float64(column)+0.5)/(columns*perColumn) - 0.5) * 1.2 * b.own.length
			y := ((float64(row)+0.5)/(rows*perRow) - 0.5) * width * b.own.length / b.own.elongation
			p := inspection.Point{X: s.centre.X + cos*x - sin*y, Y: s.centre.Y + sin*x + cos*y}
			if !s.contains(p) {
				continue
			}
			// The ends say most about the direction, so they get the largest weight.
			weight := math.Abs(x)
			bins[row/perRow*columns+column/perColumn][0] += weight
			// Light from one side shades a part across its axis, so all rows of a column share their colour.
			for k, v := range frame.ColourAt(b.fine, p) {
				for bin := column / perColumn; bin < len(bins); bin += columns {
					bins[bin][1+k] += weight * float64(v-ground[k]) / s.contrast / rows
				}
			}
		}
	}
	energy := 1.0
	for _, bin := range bins {
		energy += floats.Dot(bin[:], bin[:])
	}
	var asymmetry []float64
	for i, bin := range bins[:len(bins)/2] {
		for k, v := range bin {
			asymmetry = append(asymmetry, (v-bins[len(bins)-1-i][k])/math.Sqrt(2*energy))
		}
	}
	return asymmetry
}

// agreement returns about 1 if the silhouette's axis points to the same end as the template's, and about -1 if it
// points to the other end. The result is near 0 if the ends look alike, or unlike those of the template.
func (b *blobModel) agreement(frame vision.Pyramid, s *silhouette) float64 {
	a := b.asymmetryOf(frame, s)
	own := max(floats.Norm(b.asymmetry, 2), minAsymmetry)
	return floats.Dot(a, b.asymmetry) / own / max(floats.Norm(a, 2), own)
}

// match returns the pose of a silhouette whose result of blobModel.agreement is given.
func (b *blobModel) match(s *silhouette, symmetry int, agreement float64) match {
	m := match{at: s.centre, angle: s.axis - b.own.axis, score: likeness(s.area, b.own.area)}
	switch {
	case symmetry == inspection.Round:
		m.angle = 0
	case symmetry == 2:
		m.angle = math.Remainder(m.angle, math.Pi)
	case agreement < 0:
		m.angle += math.Pi
	}
	return m
}

// findSilhouette separates the part from the background, and leaves the frame's pyramid in s.frame. It fails unless a
// part is wholly in view.
func (l *Locator) findSilhouette(s *scratch, frame vision.Raster) (silhouette, error) {
	s.frame = s.frame.Build(frame, l.blob.coarse)
	part, err := l.blob.find(s.frame, func(p inspection.Point) bool {
		return l.beyondWindow(p, frame.Bounds().Max) <= 0
	})
	if err == nil && part.cutOff {
		err = errCutOff
	}
	return part, err
}

// silhouetteFinder is the finder for inspection.AlignSilhouette.
type silhouetteFinder struct{ *Locator }

func (l silhouetteFinder) locate(s *scratch, frame vision.Raster) (*sighting, error) {
	part, err := l.findSilhouette(s, frame)
	if err != nil {
		return nil, err
	}
	agreement := 1.0
	if !l.round && l.spec.Symmetry < 2 {
		agreement = l.blob.agreement(s.frame, &part)
	}
	m := l.blob.match(&part, l.spec.Symmetry, agreement)
	return &sighting{
		Locator: l.Locator, frame: s.frame, match: m, pose: l.pose(m), belt: l.beltBeside(&part),
		onPart: part.contains, silhouette: &part, endsAlike: math.Abs(agreement) < minAgreement,
	}, l.fault(m, frame.Bounds().Max)
}

func checkArea(s *sighting) error {
	if s.silhouette == nil {
		return nil
	}
	return checkLimits("area", s.silhouette.area, s.spec.AreaPx)
}

func checkLength(s *sighting) error {
	if s.silhouette == nil {
		return nil
	}
	return checkLimits("length", s.silhouette.length, s.spec.LengthPx)
}

func checkEndsDiffer(s *sighting) error {
	if s.endsAlike {
		return fmt.Errorf("%w, its two ends cannot be told apart: check the part; "+
			"if it is good, set reference.symmetry to 2", errShape)
	}
	return nil
}

func checkLimits(name string, value float64, limits [2]float64) error {
	if value >= limits[0] && value <= limits[1] {
		return nil
	}
	return fmt.Errorf("%w, its silhouette's %s is %.0f px and must be %.0f to %.0f: check that it is one whole part; "+
		"if it is good, widen reference.%[2]s_px", errShape, name, value, limits[0], limits[1])
}

// beltBeside is like beltAround for a part that was located by its silhouette.
func (l *Locator) beltBeside(part *silhouette) *belt {
	cell := vision.ScaleOf(l.body.level)
	around := l.cellsAround(part.outline)
	toPart := vision.BitmapOf(around.Dx(), around.Dy(), func(i int) bool {
		at := around.Min.Add(image.Pt(i%around.Dx(), i/around.Dx()))
		return part.contains(inspection.Point{X: (float64(at.X) + 0.5) * cell, Y: (float64(at.Y) + 0.5) * cell})
	}).DistanceTransform()
	b := l.newBelt(part.ground, part.centre, around, func(x, y int) int {
		return int(min(toPart[(y-around.Min.Y)*around.Dx()+x-around.Min.X], 3) + 0.5)
	})
	for _, other := range part.others {
		var cells []int
		for _, r := range other {
			for x := r.X1; x < r.X2; x++ {
				i := r.Y*b.W + x
				if !b.explained.Set[i] && b.ground.Frame.Colour(b.level, x, r.Y).Tint(b.light) > minTint {
					cells = append(cells, i)
				}
			}
		}
		// As in belt.segment, a long streak needs a larger area to count.
		lengths := max(vision.Diameter(other.RunEnds(cell))/l.body.length, 1)
		if float64(len(cells))*cell*cell >= minObject*l.blob.area*lengths {
			b.coloured = append(b.coloured, cells)
		}
	}
	return b
}
