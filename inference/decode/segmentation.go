package decode

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// segmentation decodes semantic segmentation. Each connected component of one class is a candidate.
type segmentation struct {
	mapDecoder
	background int // index of the background class, or -1 if there is none
	classes    int // number of classes in the output, including the background
}

var _ Decoder = (*segmentation)(nil)

func newSegmentation(b baseDecoder, m models.Manifest) *segmentation {
	d := &segmentation{
		mapDecoder: newMapDecoder(b, m),
		background: -1,
		classes:    len(m.Labels),
	}
	if m.Output.Background != nil {
		d.background = *m.Output.Background
		d.classes++
	}
	return d
}

// Decode implements Decoder.
func (d *segmentation) Decode(outs []Output, sample int, p inspection.Placement) (Answer, error) {
	role := models.RoleScores
	read := d.readScores
	if d.names[models.RoleLabels] != "" {
		role = models.RoleLabels
		read = d.readLabels
	}
	out, err := d.tensor(outs, role, sample)
	if err != nil {
		return Answer{}, err
	}
	w, h := d.mapSize(out)
	s, err := d.getScratch(w, h, p)
	if err != nil {
		return Answer{}, err
	}
	defer d.scratches.Put(s)
	out.data = d.planar(s, out.data)
	if err := read(s, out); err != nil {
		return Answer{}, err
	}
	weaker := d.occludedLabels(s, out)
	for i, class := range s.class {
		if slices.Contains(weaker, class) {
			// This class is partly hidden by a higher-scoring class. Skip its cells here, because it is decoded
			// separately below.
			s.class[i] = -1
		}
	}
	answer, err := d.find(s)
	for _, class := range weaker {
		if err != nil {
			return Answer{}, err
		}
		d.isolateLabel(s, out, class)
		var more Answer
		more, err = d.find(s)
		answer.Candidates = append(answer.Candidates, more.Candidates...)
		answer.Fragments = append(answer.Fragments, more.Fragments...)
	}
	if len(weaker) > 0 {
		slices.SortStableFunc(answer.Candidates, func(a, b inspection.Candidate) int {
			return cmp.Compare(b.Score, a.Score)
		})
	}
	return answer, err
}

// find returns a detection for each connected region of one class in s.class.
func (d *segmentation) find(s *mapScratch) (Answer, error) {
	regions := s.findRegions(s.value)
	var accepted, undersized []scoredRegion
	for i, r := range regions {
		mean := r.sum / float64(r.cells)
		if mean < d.floor {
			continue
		}
		one := scoredRegion{number: i, class: r.class, score: min(mean, 1)}
		if r.cells >= d.minRegion {
			accepted = append(accepted, one)
		} else if s.touchesBorder(r) {
			undersized = append(undersized, one)
		}
	}
	sortByScore(accepted)
	candidates, err := d.candidates(s, regions, accepted)
	if err != nil {
		return Answer{}, err
	}
	return Answer{Candidates: candidates, Fragments: d.fragments(s, regions, undersized)}, nil
}

// occludedLabels finds the defect classes that a stronger class partly hides. For example, a grid cell may reach the
// threshold for "scratch" but score even higher for "dust". The scratch must still be reported, because the recipe may
// ignore dust.
// With a softmax the classes are mutually exclusive, so the result is nil.
func (d *segmentation) occludedLabels(s *mapScratch, out tensor) (labels []int32) {
	if d.names[models.RoleLabels] != "" || d.activation == models.ActivationSoftmax || d.regionAt == 0 {
		return nil
	}
	cells := s.w * s.h
	for class := range d.classes {
		label := d.labelOf(int32(class))
		for i, v := range out.data[class*cells : (class+1)*cells] {
			if label >= 0 && s.class[i] >= 0 && s.class[i] != label && d.cellScore(out, i, float64(v)) >= d.regionAt {
				labels = append(labels, label)
				break
			}
		}
	}
	return labels
}

// isolateLabel fills s with the grid cells of one defect class, ignoring all other defect classes. A cell is included
// if its score reaches the threshold d.regionAt and exceeds the background's score.
func (d *segmentation) isolateLabel(s *mapScratch, out tensor, label int32) {
	cells := s.w * s.h
	class := int(label)
	if d.background >= 0 && class >= d.background {
		class++
	}
	for i, v := range out.data[class*cells : (class+1)*cells] {
		s.class[i] = -1
		if !s.inFrame(i) || d.background >= 0 && out.data[d.background*cells+i] >= v {
			continue
		}
		s.value[i] = float32(d.cellScore(out, i, float64(v)))
		if float64(s.value[i]) >= d.regionAt {
			s.class[i] = label
		}
	}
}

// readScores assigns each grid cell the class with the highest score. The first class wins a tie.
func (d *segmentation) readScores(s *mapScratch, out tensor) error {
	cells := s.w * s.h
	copy(s.value, out.data)
	clear(s.class)
	for i, v := range out.data {
		if _, ok := clampScore(v); !ok && d.activation == models.ActivationNone {
			return out.scoreRangeError(i)
		}
	}
	for class := 1; class < d.classes; class++ {
		for i, v := range out.data[class*cells : (class+1)*cells] {
			if v > s.value[i] {
				s.class[i] = int32(class)
				s.value[i] = v
			}
		}
	}
	for i := range s.class {
		s.class[i] = d.label(s, i, s.class[i])
		if s.class[i] < 0 {
			continue
		}
		v := d.cellScore(out, i, float64(s.value[i]))
		s.value[i] = float32(v)
		if v < d.regionAt {
			s.class[i] = -1
		}
	}
	return nil
}

// cellScore applies the activation function to `top`, which is one class's raw output at the given grid cell. The
// result is a score in 0..1.
func (d *segmentation) cellScore(out tensor, cell int, top float64) float64 {
	switch d.activation {
	case models.ActivationSoftmax:
		sum := 0.0
		for at := cell; at < len(out.data); at += len(out.data) / d.classes {
			sum += math.Exp(float64(out.data[at]) - top)
		}
		return 1 / sum
	case models.ActivationSigmoid:
		return 1 / (1 + math.Exp(-top))
	default:
		return min(max(top, 0), 1)
	}
}

// readLabels reads an output that contains a class number for each cell. Every cell gets a score of 1.
func (d *segmentation) readLabels(s *mapScratch, out tensor) error {
	for i, v := range out.data {
		class := int32(v)
		if float32(class) != v || class < 0 || int(class) >= d.classes {
			return fmt.Errorf("%w: output %q: value %d is %v, want the number of a class, 0..%d",
				inspection.ErrModelOutput, out.name, i, v, d.classes-1)
		}
		s.class[i] = d.label(s, i, class)
		s.value[i] = 1
	}
	return nil
}

// label converts the model's class number for a grid cell to an index into d.labels. It returns -1 if the cell is
// background or letterbox padding.
func (d *segmentation) label(s *mapScratch, cell int, class int32) int32 {
	if !s.inFrame(cell) {
		return -1
	}
	return d.labelOf(class)
}

// labelOf converts the graph's class number to a label index, or -1 for the background.
func (d *segmentation) labelOf(class int32) int32 {
	switch {
	case int(class) == d.background:
		return -1
	case d.background >= 0 && int(class) > d.background:
		return class - 1
	}
	return class
}
