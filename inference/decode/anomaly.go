package decode

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// anomaly decodes the outputs of anomaly detection models in the format of the anomalib library. A model outputs a
// score for the whole image, a map of local scores, or both.
type anomaly struct {
	mapDecoder
	// imageNorm and pixelNorm convert the raw image score and map values to 0..1. They are nil if the model does this
	// itself.
	imageNorm, pixelNorm *minMax
}

// minMax is anomalib's min-max normalization, which maps the threshold to 0.5.
type minMax struct{ threshold, spread float64 }

var _ Decoder = (*anomaly)(nil)

func newAnomaly(b baseDecoder, m models.Manifest) *anomaly {
	d := &anomaly{mapDecoder: newMapDecoder(b, m)}
	if n := m.Output.Normalization; n != nil {
		d.imageNorm = &minMax{n.ImageThreshold, n.PredScoresMax - n.PredScoresMin}
		d.pixelNorm = &minMax{n.PixelThreshold, n.MapsMax - n.MapsMin}
	}
	return d
}

// Decode implements Decoder.
func (d *anomaly) Decode(outs []Output, sample int, p inspection.Placement) (Answer, error) {
	if err := checkPlacement(p); err != nil {
		return Answer{}, err
	}
	in, err := d.read(outs, sample)
	if err != nil {
		return Answer{}, err
	}
	locationMap := in.anomalyMap
	if in.mask != nil {
		locationMap = in.mask
	}
	if locationMap == nil {
		s, err := d.readImageScore(in, nil)
		return Answer{Candidates: d.wholeImageCandidate(s, 0, p)}, err
	}
	w, h := d.mapSize(*locationMap)
	s, err := d.getScratch(w, h, p)
	if err != nil {
		return Answer{}, err
	}
	defer d.scratches.Put(s)
	return d.answer(s, in)
}

// anomalyOutputs contains one sample's outputs. Outputs that are not listed in the manifest are nil.
type anomalyOutputs struct{ score, anomalyMap, label, mask, classes *tensor }

// read finds and validates the outputs. All maps must have the same size.
func (d *anomaly) read(outs []Output, sample int) (in anomalyOutputs, err error) {
	roles := [...]struct {
		role string
		dst  **tensor
	}{
		{models.RoleScore, &in.score},
		{models.RoleMap, &in.anomalyMap},
		{models.RoleLabel, &in.label},
		{models.RoleMask, &in.mask},
		{models.RoleScores, &in.classes},
	}
	for _, o := range roles {
		if d.names[o.role] == "" {
			continue
		}
		t, err := d.tensor(outs, o.role, sample)
		if err != nil {
			return anomalyOutputs{}, err
		}
		*o.dst = &t
	}
	for _, t := range [...]*tensor{in.label, in.mask} {
		if err := t.checkBinary(); err != nil {
			return anomalyOutputs{}, err
		}
	}
	for _, other := range [...]*tensor{in.mask, in.classes} {
		if in.anomalyMap == nil || other == nil {
			continue
		}
		w, h := d.mapSize(*in.anomalyMap)
		if mw, mh := d.mapSize(*other); mw != w || mh != h {
			return anomalyOutputs{}, fmt.Errorf("%w: output %q is a map of %dx%d, output %q a mask of %dx%d",
				inspection.ErrModelOutput, in.anomalyMap.name, w, h, other.name, mw, mh)
		}
	}
	return in, nil
}

// checkBinary checks that every value is 0 or 1.
func (t *tensor) checkBinary() error {
	if t == nil {
		return nil
	}
	for i, v := range t.data {
		if v != 0 && v != 1 {
			return fmt.Errorf("%w: output %q: value %d is %v, want 0 or 1", inspection.ErrModelOutput, t.name, i, v)
		}
	}
	return nil
}

// answer returns one detection for each anomalous region of the model's map or mask. The strongest region is given the
// score of the whole image, and no other region may score higher. If there is no such region, a single detection covers
// the whole image.
func (d *anomaly) answer(s *mapScratch, in anomalyOutputs) (Answer, error) {
	value := []float32(nil)
	if in.anomalyMap != nil {
		value = s.value
		for i, v := range in.anomalyMap.data {
			normal, ok := d.pixelNorm.normalize(v)
			if !ok {
				return Answer{}, in.anomalyMap.rawScoreError(i)
			}
			value[i] = float32(normal)
		}
	}
	for i := range s.class {
		s.class[i] = -1
		var anomalous bool
		if in.mask != nil {
			anomalous = in.mask.data[i] == 1
		} else {
			anomalous = float64(value[i]) >= d.regionAt
		}
		if anomalous && s.inFrame(i) {
			s.class[i] = 0
		}
	}
	imageScore, err := d.readImageScore(in, s)
	if err != nil {
		return Answer{}, err
	}
	var classes []float32
	if in.classes != nil {
		classes = d.planar(s, in.classes.data)
	}
	answer, err := d.regions(s, value, classes, imageScore)
	if err != nil {
		return Answer{}, err
	}
	answer.Heatmap = s.heatmap(in.anomalyMap, d.area.W(), d.area.H())
	return answer, nil
}

func (d *anomaly) regions(s *mapScratch, value, classes []float32, imageScore float64) (Answer, error) {
	regions := s.findRegions(value)
	classOf := s.regionClasses(len(regions), classes)
	var accepted, undersized []scoredRegion
	for i, r := range regions {
		if r.cells >= d.minRegion {
			accepted = append(accepted, scoredRegion{number: i, class: classOf(i), score: r.peak})
		} else if score := min(r.peak, imageScore); score >= d.floor && s.touchesBorder(r) {
			undersized = append(undersized, scoredRegion{number: i, class: classOf(i), score: score})
		}
	}
	parts := d.fragments(s, regions, undersized)
	if len(accepted) == 0 {
		return Answer{Candidates: d.wholeImageCandidate(imageScore, classOf(-1), s.place), Fragments: parts}, nil
	}
	sortByScore(accepted)
	accepted[0].score = imageScore
	kept := accepted[:0]
	for _, f := range accepted {
		f.score = min(f.score, imageScore)
		if f.score >= d.floor {
			kept = append(kept, f)
		}
	}
	candidates, err := d.candidates(s, regions, kept)
	return Answer{Candidates: candidates, Fragments: parts}, err
}

// regionClasses returns a function that maps a region's number, or -1 for the whole frame, to its defect class. That is
// the class with the highest score at the region's most anomalous point.
//
// The argument `classes` contains the class scores, with shape [C,H,W]. If it is nil, every region gets class 0.
func (s *mapScratch) regionClasses(regions int, classes []float32) func(region int) int {
	if classes == nil {
		return func(int) int { return 0 }
	}
	peaks := slices.Repeat([]int{-1}, 1+regions)
	for cell, v := range s.value {
		for _, at := range [...]int{0, 1 + int(s.labels[cell])} {
			if s.inFrame(cell) && (peaks[at] < 0 || v > s.value[peaks[at]]) {
				peaks[at] = cell
			}
		}
	}
	return func(region int) (best int) {
		cells := len(s.value)
		atPeak := classes[peaks[1+region]:]
		for class := range len(classes) / cells {
			if atPeak[class*cells] > atPeak[best*cells] {
				best = class
			}
		}
		return best
	}
}

// wholeImageCandidate returns one detection that covers the whole frame. It returns nil if imageScore is below the
// decoder's minimum score.
func (d *anomaly) wholeImageCandidate(imageScore float64, class int, p inspection.Placement) []inspection.Candidate {
	if imageScore < d.floor {
		return nil
	}
	return []inspection.Candidate{{
		Class: d.labels[class],
		Score: roundScoreUp(imageScore),
		Box:   wholeFrame(p),
	}}
}

// readImageScore returns the anomaly score of the whole image. If the model does not output one, the highest value of
// the anomaly map is used, ignoring any padding.
func (d *anomaly) readImageScore(in anomalyOutputs, s *mapScratch) (float64, error) {
	t, at := in.score, 0
	if t == nil {
		t, at = in.anomalyMap, s.y1*s.w+s.x1
		for i, v := range t.data {
			if v > t.data[at] && s.inFrame(i) {
				at = i
			}
		}
	}
	v, ok := d.imageNorm.normalize(t.data[at])
	if !ok {
		return 0, t.rawScoreError(at)
	}
	return v, nil
}

// normalize maps a raw value to a score. With a nil receiver it only checks that the value is in the range 0..1.
func (m *minMax) normalize(v float32) (float64, bool) {
	if m == nil {
		return clampScore(v)
	}
	return min(max((float64(v)-m.threshold)/m.spread+0.5, 0), 1), true
}

// rawScoreError returns the error for a score outside 0..1, with advice on the usual cause in anomalib models.
func (t *tensor) rawScoreError(i int) error {
	return fmt.Errorf(
		"%w: an anomalib 2 model that was exported without a validation run has no minimum and maximum, "+
			"and gives raw scores: "+
			"run engine.test or engine.validate and export it again; "+
			"for anomalib 1, copy metadata.json into output.normalization",
		t.scoreRangeError(i),
	)
}

// heatmap returns a copy of the anomaly map t without the letterbox padding. It returns nil if t is nil.
func (s *mapScratch) heatmap(t *tensor, width, height float64) *Map {
	if t == nil {
		return nil
	}
	m := &Map{Width: s.x2 - s.x1, Height: s.y2 - s.y1}
	m.Values = make([]float32, 0, m.Width*m.Height)
	for y := s.y1; y < s.y2; y++ {
		m.Values = append(m.Values, t.data[y*s.w+s.x1:y*s.w+s.x2]...)
	}
	cellW := width / float64(s.w)
	cellH := height / float64(s.h)
	m.Area = s.place.ToFrame(inspection.Box{
		X1: float64(s.x1) * cellW,
		Y1: float64(s.y1) * cellH,
		X2: float64(s.x2) * cellW,
		Y2: float64(s.y2) * cellH,
	})
	return m
}
