package decode

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// segmentation reads which class each place of the image is of. Regions of one class that hang together are
// candidates.
type segmentation struct {
	mapped
	background int // class that means nothing; -1 where the graph has none
	classes    int // of the graph
}

var _ Decoder = (*segmentation)(nil)

func newSegmentation(b base, m models.Manifest) *segmentation {
	d := &segmentation{
		mapped:     newMapped(b, m),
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
	w, h := d.sides(out)
	s, err := d.scratch(w, h, p)
	if err != nil {
		return Answer{}, err
	}
	defer d.scratches.Put(s)
	out.data = d.planar(s, out.data)
	if err := read(s, out); err != nil {
		return Answer{}, err
	}
	weaker := d.weaker(s, out)
	for i, class := range s.class {
		if slices.Contains(weaker, class) {
			s.class[i] = -1 // its regions reach under others: they are found by themselves
		}
	}
	answer, err := d.find(s)
	for _, class := range weaker {
		if err != nil {
			return Answer{}, err
		}
		d.only(s, out, class)
		var more Answer
		more, err = d.find(s)
		answer.Candidates = append(answer.Candidates, more.Candidates...)
		answer.Parts = append(answer.Parts, more.Parts...)
	}
	if len(weaker) > 0 {
		slices.SortStableFunc(
			answer.Candidates,
			func(a, b inspection.Candidate) int {
				return cmp.Compare(b.Score, a.Score)
			},
		)
	}
	return answer, err
}

// find answers with the regions that the scratch holds.
func (d *segmentation) find(s *scratch) (Answer, error) {
	regions := s.labeller.find(s.w, s.h, s.class, s.value)
	var seen, small []scored
	for i, r := range regions {
		mean := r.sum / float64(r.cells)
		if mean < d.floor {
			continue
		}
		one := scored{number: i, class: r.class, score: min(mean, 1)}
		if r.cells >= d.minRegion {
			seen = append(seen, one)
		} else if s.endsAtBorder(r) {
			small = append(small, one)
		}
	}
	strongest(seen)
	candidates, err := d.candidates(s, regions, seen)
	if err != nil {
		return Answer{}, err
	}
	return Answer{Candidates: candidates, Parts: d.parts(s, regions, small)}, nil
}

// weaker returns the labels that reach region_at where another one is stronger. Where classes do not share one total
// both are there, and a recipe may ignore the stronger one.
func (d *segmentation) weaker(s *scratch, out tensor) (labels []int32) {
	if d.names[models.RoleLabels] != "" || d.activation == models.ActivationSoftmax || d.regionAt == 0 {
		return nil
	}
	cells := s.w * s.h
	for class := range d.classes {
		label := d.labelOf(int32(class))
		for i, v := range out.data[class*cells : (class+1)*cells] {
			if label >= 0 && s.class[i] >= 0 && s.class[i] != label && d.strength(out, i, float64(v)) >= d.regionAt {
				labels = append(labels, label)
				break
			}
		}
	}
	return labels
}

// only fills the scratch with the cells of one label, whatever else is there but a stronger background.
func (d *segmentation) only(s *scratch, out tensor, label int32) {
	cells, class := s.w*s.h, int(label)
	if d.background >= 0 && class >= d.background {
		class++
	}
	for i, v := range out.data[class*cells : (class+1)*cells] {
		s.class[i] = -1
		if !s.shows(i) || d.background >= 0 && out.data[d.background*cells+i] >= v {
			continue
		}
		s.value[i] = float32(d.strength(out, i, float64(v)))
		if float64(s.value[i]) >= d.regionAt {
			s.class[i] = label
		}
	}
}

// readScores gives every cell the class that is strongest there, the first of equals, and its score.
func (d *segmentation) readScores(s *scratch, out tensor) error {
	cells := s.w * s.h
	copy(s.value, out.data)
	clear(s.class)
	for i, v := range out.data {
		if _, ok := score(v); !ok && d.activation == models.ActivationNone {
			return out.badScore(i)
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
		v := d.strength(out, i, float64(s.value[i]))
		if s.value[i] = float32(v); v < d.regionAt {
			s.class[i] = -1
		}
	}
	return nil
}

// strength is the score of the class that is strongest at one cell, of which top is the graph's number.
func (d *segmentation) strength(out tensor, cell int, top float64) float64 {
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

// readLabels gives every cell the class that the graph names, with score 1.
func (d *segmentation) readLabels(s *scratch, out tensor) error {
	for i, v := range out.data {
		class := int32(v)
		if float32(class) != v || class < 0 || int(class) >= d.classes {
			return fmt.Errorf(
				"%w: output %q: value %d is %v, want the number of a class, 0..%d",
				inspection.ErrModelOutput,
				out.name,
				i,
				v,
				d.classes-1,
			)
		}
		s.class[i] = d.label(s, i, class)
		s.value[i] = 1
	}
	return nil
}

// label turns the graph's class into the index of a label, -1 where a cell shows nothing.
func (d *segmentation) label(s *scratch, cell int, class int32) int32 {
	if !s.shows(cell) {
		return -1
	}
	return d.labelOf(class)
}

// labelOf returns the label of a class of the graph, -1 for the background.
func (d *segmentation) labelOf(class int32) int32 {
	switch {
	case int(class) == d.background:
		return -1
	case d.background >= 0 && int(class) > d.background:
		return class - 1
	}
	return class
}
