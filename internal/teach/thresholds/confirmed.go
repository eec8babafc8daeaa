package thresholds

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// maxDefective limits how many recent defective frames weakestConfirmed reads.
const maxDefective = 1000

// weakestConfirmed returns, for each class, the lowest-scoring defect that an operator has confirmed and that the
// current thresholds detect. The web console warns, without blocking the change, if a new threshold would miss that
// defect. Defects can be rare, so the search includes old parts and earlier model versions.
func (s *Service) weakestConfirmed(ctx context.Context, r *rescorer) (map[string]*inspection.ConfirmedDefect, error) {
	results, err := s.deps.Parts.DecidedResults(ctx, r.recipe.Name, inspection.Fail, maxDefective)
	if err != nil {
		return nil, fmt.Errorf("read the confirmed defects: %w", err)
	}
	weakest := map[string]*inspection.ConfirmedDefect{}
	for _, result := range results {
		scored := truth.ScoredJudgementIndex(result)
		if scored < 0 {
			continue
		}
		// Ignore whether the image would pass today's quality checks. The defect counts either way.
		f, _ := r.frame(result, r.recipe)
		r.locate([]frame{f})
		for _, c := range f.candidates {
			defect := inspection.ConfirmedDefect{Result: result.ID, Score: c.Score}
			known := weakest[c.key]
			sameModel := modelName(result.Judgements[scored], c.Tool) == r.recipe.Tool(c.Tool).Model.Name
			isCalled := sameModel && c.isDefect() && defect.CalledBy(thresholdsOf(r.recipe, c.key))
			if isCalled && (known == nil || c.Score < known.Score) {
				weakest[c.key] = &defect
			}
		}
	}
	return weakest, nil
}

// modelName returns the name of the model that a tool used in the judgement.
func modelName(j inspection.Judgement, tool string) string {
	for _, g := range j.Regions {
		if g.Tool == tool {
			return g.Model.Name
		}
	}
	return j.Model.First().Name
}
