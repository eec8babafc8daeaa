package train

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// graphSource contains everything needed to rebuild a model's graph with a different threshold.
type graphSource struct {
	extractor graph.Extractor
	scorers   []graph.Scorer // one for each scale
}

func (g graphSource) at(threshold float64) ([]byte, error) {
	scorers := slices.Clone(g.scorers)
	scorers[0].Threshold = threshold
	return g.extractor.Graph(scorers...)
}

// Rethreshold moves the model's decision threshold to the given score. The threshold is always shown as ProposedScore
// (0.5), so Rethreshold rescales all scores and rebuilds the ONNX graphs. It does not update the list of possibly
// mislabelled images.
//
// Call Rethreshold before Version. The error wraps inspection.ErrInvalid.
func (m *Model) Rethreshold(score float64) (err error) {
	if !(score > 0 && score < 1) {
		return fmt.Errorf("%w: a threshold at the score %v: want one between 0 and 1", inspection.ErrInvalid, score)
	}
	odds := func(s float64) float64 {
		return s / (1 - s)
	}
	threshold := m.Threshold * odds(score)
	file, err := m.float.at(threshold)
	if err == nil && m.Int8Graph != nil {
		m.Int8Graph, err = m.int8.at(threshold)
	}
	if err != nil {
		return err
	}
	m.Graph = file
	m.Threshold = threshold
	rescale := func(s *float64) {
		*s = graph.ScoreOf(odds(*s), odds(score))
	}
	for i, p := range m.Images {
		rescale(&m.Images[i].Score)
		for k := range p.heat {
			rescale(&p.heat[k])
		}
	}
	for i := range m.Defects {
		rescale(&m.Defects[i].Score)
	}
	v := &m.Validation
	for _, list := range [][]HeldOutScore{v.Scores, v.Contradicted} {
		for i := range list {
			rescale(&list[i].Score)
			rescale(&list[i].AtMarks)
		}
	}
	v.FalseCalls, v.Escapes = v.At(ProposedScore)
	return nil
}
