package locate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"iter"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// cropMargin is the margin of a proposed crop around the good parts, as a share of the part's length.
const cropMargin = 0.04

// blobSurvey contains the silhouettes of the good parts at one threshold. A typical image, called the seed, serves as a
// temporary template.
type blobSurvey struct {
	*Locator
	sample *Sample
	seed   int
	parts  []blobSight
	memory scratch
}

// blobSight is the silhouette in one good image.
type blobSight struct {
	silhouette
	image     int     // the index in Sample.frames, or -1 for an image that is not in the sample
	agreement float64 // see blobModel.agreement
}

// ProposeSilhouette suggests settings that locate the part by its silhouette: a threshold, a template whose size is
// that of the crop, the symmetry, and limits for the area and the length. The sample decides whether this works. The
// images in `more` are the further good images, which the crop and the limits must hold too.
//
// Unless `always` is true, it fails if the crop would leave out little, or could leave out a piece of the product.
// Errors come from ctx, or explain why the silhouette does not serve.
func (s *Sample) ProposeSilhouette(
	ctx context.Context, more iter.Seq[inspection.Image], always bool,
) (Proposal, error) {
	s.makeThumbnails()
	sv, err := s.bestBlobSurvey(ctx)
	if err != nil {
		return Proposal{}, err
	}
	p, err := sv.proposal(ctx, always)
	if err != nil {
		return p, err
	}
	sv.window = p.Reference.Window
	sv.blob.fixtures = p.Reference.Fixtures
	frame := imaging.NewImage()
	defer frame.Close()
	images := len(s.frames)
	for im := range more {
		if err := ctx.Err(); err != nil {
			return Proposal{}, err
		}
		if s.worker.Decode(im, imaging.RGB, frame) == nil {
			images++
			sv.add(frame, -1)
		}
	}
	if images == len(s.frames) {
		return p, nil
	}
	if err := sv.dropOutliers(images); err != nil {
		return Proposal{}, err
	}
	return sv.proposal(ctx, always)
}

// bestBlobSurvey chooses the threshold. A high threshold leaves out shadows, but may also leave out a pale piece of the
// part. Such a piece has sharp edges, unlike a soft shadow, so a lower threshold wins if it covers clearly more edges.
func (s *Sample) bestBlobSurvey(ctx context.Context) (best *blobSurvey, firstErr error) {
	const clearly = 0.05
	least := math.Inf(1)
	for _, threshold := range [...]float64{0.5, 0.35, 0.22, 0.14, 0.08} {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		sv, err := newBlobSurvey(s, threshold)
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		if missed := sv.missedEdges(); missed < least-clearly {
			best = sv
			least = missed
		}
		if least <= clearly {
			break
		}
	}
	if best == nil {
		return nil, firstErr
	}
	// If a slightly higher threshold would lose a piece of the part, then so would a slightly paler part.
	const step = 1.3
	if higher, err := newBlobSurvey(s, best.blob.threshold*step); err != nil || higher.missedEdges() > least+2*clearly {
		if lower, err := newBlobSurvey(s, math.Round(100*best.blob.threshold/step)/100); err == nil {
			best = lower
		}
	}
	return best, nil
}

func newBlobSurvey(sample *Sample, threshold float64) (*blobSurvey, error) {
	const candidates = 7
	anywhere := func(inspection.Point) bool { return true }
	var seeds []*blobSurvey
	for i, frame := range sample.frames[:min(len(sample.frames), candidates)] {
		if g, own, err := newSegmenter(rasterOf(frame), threshold, anywhere); err == nil {
			l := &Locator{blob: &blobModel{segmenter: g, own: own}, shape: &shape{pivot: own.centre}}
			seeds = append(seeds, &blobSurvey{Locator: l, sample: sample, seed: i})
		}
	}
	if len(seeds) == 0 {
		return nil, errNoBackground
	}
	slices.SortStableFunc(seeds, func(a, b *blobSurvey) int { return cmp.Compare(a.blob.area, b.blob.area) })
	s := seeds[len(seeds)/2]
	s.blob.asymmetry = s.blob.asymmetryOf(
		vision.Pyramid{}.Build(rasterOf(sample.frames[s.seed]), s.blob.fine),
		&s.blob.own,
	)
	for i, frame := range sample.frames {
		s.add(frame, i)
	}
	return s, s.dropOutliers(len(sample.frames))
}

// add records the silhouette in a frame, if the frame shows a whole part.
func (s *blobSurvey) add(frame *imaging.Image, index int) {
	if part, err := s.findSilhouette(&s.memory, rasterOf(frame)); err == nil {
		s.parts = append(s.parts, blobSight{part, index, s.blob.agreement(s.memory.frame, &part)})
	}
}

func areaOf(p blobSight) float64   { return p.area }
func lengthOf(p blobSight) float64 { return p.length }

// dropOutliers removes the silhouettes that cannot be one good part, such as two parts that touch, so that they do not
// widen the limits. It fails unless nearly all of the images remain.
func (s *blobSurvey) dropOutliers(images int) error {
	const minLikeness = 0.65
	if err := nearlyAll(len(s.parts), images, errNoBackground.Error()); err != nil {
		return err
	}
	area := vision.Quantile(valuesOf(s.parts, areaOf), 0.5)
	length := vision.Quantile(valuesOf(s.parts, lengthOf), 0.5)
	s.parts = slices.DeleteFunc(s.parts, func(p blobSight) bool {
		return min(likeness(p.area, area), likeness(p.length, length)) < minLikeness
	})
	return nearlyAll(len(s.parts), images, "the silhouettes differ too much in size")
}

// nearlyAll is a stricter mostOf, which tolerates one image in twenty.
func nearlyAll(passed, all int, otherwise string) error {
	if passed < 2 || all-passed > (all+10)/20 {
		return fmt.Errorf("%s: only %d of %d images fit", otherwise, passed, all)
	}
	return nil
}

// symmetry returns the value of reference.symmetry. It demands more than the locator does, because the parts on the
// line vary more than the sample.
func (s *blobSurvey) symmetry() int {
	switch {
	case slices.Min(valuesOf(s.parts, func(p blobSight) float64 { return p.elongation })) < minElongation+0.1:
		return inspection.Round
	case floats.Norm(s.blob.asymmetry, 2) < 2*minAsymmetry,
		vision.Quantile(valuesOf(s.parts, func(p blobSight) float64 { return math.Abs(p.agreement) }), 0.02) < 3*minAgreement:
		return 2
	}
	return 0
}

// poseOf returns the transform from the seed image to the image of p.
func (s *blobSurvey) poseOf(p *blobSight) inspection.Pose {
	return s.pose(s.blob.match(&p.silhouette, s.spec.Symmetry, p.agreement))
}

func meanAndDeviation(values []float64) (mean, deviation float64) {
	mean = floats.Sum(values) / float64(len(values))
	means := slices.Repeat([]float64{mean}, len(values))
	return mean, floats.Distance(values, means, 2) / math.Sqrt(float64(len(values)-1))
}

// limits returns limits that hold all good parts with room to spare, but never two parts.
func (s *blobSurvey) limits(of func(blobSight) float64, leastTolerance float64) [2]float64 {
	const deviations, room, mostTolerance = 5, 1.2, 0.6
	values := valuesOf(s.parts, of)
	mean, deviation := meanAndDeviation(values)
	seen := max(slices.Max(values)-mean, mean-slices.Min(values))
	return limitsAround(mean, min(max(deviations*deviation, room*seen, leastTolerance*mean), mostTolerance*mean))
}

// layout returns the crop that holds all good parts, with a margin that is wider if their lengths vary much.
func (s *blobSurvey) layout() layout {
	own := &s.blob.own
	upright := inspection.Pose{X: own.centre.X, Y: own.centre.Y}
	if s.spec.Symmetry != inspection.Round {
		upright.Angle = math.Remainder(own.axis*180/math.Pi, 90)
	}
	var outlines []inspection.Area
	for _, p := range s.parts {
		outlines = append(outlines, mapped(inspection.Area{Polygon: p.outline}, then(upright, s.poseOf(&p)).ToTemplate))
	}
	box := boundsOf(outlines)
	if s.spec.Symmetry != 0 {
		box = centredOn(inspection.Point{}, box)
	}
	length, deviation := meanAndDeviation(valuesOf(s.parts, lengthOf))
	lay := layout{margin: max(cropMargin*length, deviation, 4)}
	crop := wholePixels(grown(box, lay.margin))
	lay.bounds = image.Rectangle{Max: crop.Size()}
	lay.toSeed = then(inspection.Pose{X: float64(crop.Min.X), Y: float64(crop.Min.Y)}, upright)
	return lay
}

// template cuts the part out of the seed image, as a PNG. Its rim fades to the background's colour, because the locator
// takes the background from the template's border, where a close crop would otherwise show the part's shadow.
func (s *blobSurvey) template(lay layout) ([]byte, error) {
	inner := []inspection.Area{inspection.BoxArea(grown(inspection.BoxOf(lay.bounds), -lay.margin))}
	backdrop := imaging.Backdrop{Keep: distancesFrom(inner, lay.bounds.Dx(), lay.bounds.Dy()).fade(0.7 * lay.margin)}
	for k, v := range s.blob.own.ground.At(s.blob.own.centre) {
		backdrop.RGB[k] = uint8(v)
	}
	upright := imaging.NewImage()
	defer upright.Close()
	if err := upright.Warp(s.sample.frames[s.seed], lay.bounds, lay.toSeed, backdrop); err != nil {
		return nil, err
	}
	return compressedPNG(rasterOf(upright))
}

// proposal builds the settings, and verifies them on the sample's images.
func (s *blobSurvey) proposal(ctx context.Context, always bool) (p Proposal, err error) {
	const maxCropShare = 0.6 // A crop of more than this share of the frame gains too little to be worth its guards.
	s.spec.Symmetry = s.symmetry()
	lay := s.layout()
	seed := rasterOf(s.sample.frames[s.seed])
	if !always && float64(lay.bounds.Dx()*lay.bounds.Dy()) > maxCropShare*float64(seed.W*seed.H) {
		return p, errors.New("the parts fill most of the image, so a crop would leave out little")
	}
	if p.Clutter = s.clutter(lay); p.Clutter > MaxClutter && !always {
		return p, errors.New("the images show details beside the part, which a crop would leave out")
	}
	data, err := s.template(lay)
	if err != nil {
		return p, err
	}
	p.Reference = inspection.ReferenceSpec{
		Templates: proposedTemplates(data),
		Align:     inspection.AlignSilhouette,
		Search: inspection.Search{
			MaxAngleDeg:         180,
			Symmetry:            s.spec.Symmetry,
			SilhouetteThreshold: s.blob.threshold,
			AreaPx:              s.limits(areaOf, areaTolerance),
			LengthPx:            s.limits(lengthOf, lengthTolerance),
		},
	}
	if err := s.sample.explainObjects(ctx, seed.Bounds(), &p); err != nil {
		return p, err
	}
	// Four candles in a tray are one product. A window or a fixture would leave three of them uninspected.
	if !always && (len(p.Reference.Window) > 0 || len(p.Reference.Fixtures) > 0 && !s.moves()) {
		return p, errors.New("the images show several objects, which may all belong to the product")
	}
	_, err = s.sample.try(ctx, &p, nearlyAll)
	return p, err
}

// moves reports whether the part's position varies by a good share of its length.
func (s *blobSurvey) moves() bool {
	shifts := valuesOf(s.parts, func(p blobSight) float64 { return distance(p.centre, s.blob.own.centre) })
	return vision.Quantile(shifts, 0.75) > s.blob.own.length/4
}

// edgeShare returns the median, over the sample's images, of the share of the edge pixels that `count` counts. That
// function is called for each connected edge. It gets the edge's points in the frame, and for each point whether it
// lies on the silhouette.
func (s *blobSurvey) edgeShare(count func(p *blobSight, points []inspection.Point, on []bool) int) float64 {
	const blur, safety = 3, 4
	cell := float64(s.sample.cell)
	sampled := slices.DeleteFunc(slices.Clone(s.parts), func(p blobSight) bool { return p.image < 0 })
	shares := parallel.Map(sampled, func(p blobSight) float64 {
		grey := &s.sample.thumbnails[p.image].grey
		inFrame := func(i int) inspection.Point {
			return inspection.Point{X: (float64(i%grey.W) + 0.5) * cell, Y: (float64(i/grey.W) + 0.5) * cell}
		}
		part := vision.NewBitmap(grey.W, grey.H)
		strengths := s.sample.thumbnails[p.image].strengths()
		texture := []float64{0}
		for i := range part.Set {
			if part.Set[i] = p.contains(inFrame(i)); !part.Set[i] && i%17 == 0 {
				texture = append(texture, strengths[i])
			}
		}
		part = part.Dilate(blur)
		least := max(1.5*minStrength, safety*vision.Quantile(texture, 0.5))
		edges := vision.BitmapOf(grey.W, grey.H, func(i int) bool { return strengths[i] > least })
		var all, counted int
		for _, piece := range edges.Components() {
			all += len(piece)
			counted += count(&p, valuesOf(piece, inFrame), valuesOf(piece, part.HasIndex))
		}
		return float64(counted) / float64(max(all, 1))
	})
	return vision.Quantile(append(shares, 0), 0.5)
}

// missedEdges returns the share of the edges that lie outside the silhouette.
func (s *blobSurvey) missedEdges() float64 {
	return s.edgeShare(func(_ *blobSight, _ []inspection.Point, on []bool) int {
		return len(slices.DeleteFunc(on, func(on bool) bool { return on }))
	})
}

// clutter returns the share of the edges that the crop would leave out. An edge that leads from the part out of the
// crop counts with its whole length, because it probably shows a thin or transparent piece of the part. Specks do not
// count. If the parts move, neither does machinery that reaches in from the frame's border.
func (s *blobSurvey) clutter(lay layout) float64 {
	const speckCells = 24
	moves := s.moves()
	seed := rasterOf(s.sample.frames[s.seed])
	inner := grown(inspection.BoxOf(seed.Bounds()), -2*float64(s.sample.cell))
	atBorder := func(q inspection.Point) bool { return beyond(inner, q) > 0 }
	return s.edgeShare(func(p *blobSight, points []inspection.Point, on []bool) int {
		pose := then(lay.toSeed, s.poseOf(p))
		isLeftOut := func(q inspection.Point) bool { return beyond(inspection.BoxOf(lay.bounds), pose.ToTemplate(q)) > 0 }
		isMachine := moves && !slices.Contains(on, true) && slices.ContainsFunc(points, atBorder)
		if len(points) <= speckCells || isMachine || !slices.ContainsFunc(points, isLeftOut) {
			return 0
		}
		return len(points)
	})
}
