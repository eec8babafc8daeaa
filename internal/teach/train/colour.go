package train

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/internal/teach/graph"
)

// discolouration returns evidence.discolouration. It searches the same memory banks once more, without colour.
func (t *trainer) discolouration(ctx context.Context, s graph.Scorer) (_ [][]float64, err error) {
	plain := slices.Clone(t.banks)
	for i, b := range t.banks {
		if f := b.features; f.colourGain > 0 {
			f.colourGain = 0
			if plain[i].memoryBank, err = f.bankLike(ctx, b.memoryBank, f.all()); err != nil {
				return nil, err
			}
		}
	}
	featureMap := t.extractor.BankMaps()[0]
	differences := t.terms(s, t.banks, featureMap)
	for i, terms := range t.terms(s, plain, featureMap) {
		accumulate(differences[i], -1, terms)
	}
	return differences, nil
}

// weighColour returns graph.DefectHead.Colour. With the highest weight, a discolouration counts as gross (see
// grossRatio) at about the strength at which a model without a defect head flags it. The weight is lower if the good
// parts vary so much in colour that they would come close to that limit.
func (t *trainer) weighColour(e evidence, good []int) float64 {
	const margin = 1.25
	limit := grossRatio * t.capOf(e, nil, good) / margin
	for _, weight := range []float64{4, 3, 2, 1} {
		weighted := evidence{size: e.size}
		for i, distances := range e.nearest {
			weighted.nearest = append(weighted.nearest, slices.Clone(distances))
			accumulate(weighted.nearest[i], weight, e.discolouration[i])
		}
		if t.capOf(weighted, nil, good) <= limit {
			return weight
		}
	}
	return 0
}
