package learn

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// RejectNotes says what becomes of the verdict FAIL when e replaces a taught model by another version (ADR 0144). If
// reject_at equals review_at, a note states the share of good parts that will fail. Any other reject_at is named if it
// is removed or moved. The errors are those of the database.
func (s *Service) RejectNotes(ctx context.Context, e draft.Effect) (notes []inspection.Problem, _ error) {
	r := e.Draft.Recipe
	if e.Active.Recipe == nil {
		return nil, nil
	}
	for _, tool := range r.ModelTools() {
		ref := r.ModelOf(tool, e.Draft.Model)
		m, err := s.deps.Models.Get(ref.Name, ref.Version)
		if err != nil || len(m.TrainingImages()) == 0 || slices.Contains(e.Active.Model.Members(), ref) {
			continue // The release itself reports a model that is missing.
		}
		before := e.Active.Recipe.Tool(tool).Classes
		for _, class := range slices.Sorted(maps.Keys(before)) {
			was := before[class].RejectAt
			now, known := r.Tool(tool).Rule(class)
			key := inspection.ClassKey(tool, class)
			var note inspection.Problem
			switch {
			case !known || now.Ignore || before[class].Ignore:
			case now.RejectAt == now.ReviewAt:
				if note, err = s.failedShare(ctx, m, key, now.RejectAt); err != nil {
					return nil, err
				}
			case was == now.RejectAt || was == inspection.NeverReject:
			case now.RejectAt == inspection.NeverReject:
				note = inspection.Problemf("REJECT_AT_REMOVED",
					"class %s loses reject_at %g, because the new model scores on another scale. Its defects get "+
						"REVIEW instead of FAIL until you set reject_at with 'assay collection threshold'", key, was).
					With("was", was)
			default:
				note = inspection.Problemf("REJECT_AT_MOVED",
					"class %s gets reject_at %g instead of %g, because the new model scores on another scale",
					key, now.RejectAt, was).With("was", was).With("now", now.RejectAt)
			}
			if !note.IsZero() {
				notes = append(notes, note.Prefixed("recipe "+r.Name+": ").With("recipe", r.Name).With("class", key))
			}
		}
	}
	return notes, nil
}

// failedShare returns a note on the share of good parts that reach the threshold with the model m. The share comes from
// the held-out scores, unless learning has measured it on the line. The note is zero if neither is known.
func (s *Service) failedShare(
	ctx context.Context,
	m *models.Model,
	class string,
	threshold float64,
) (none inspection.Problem, _ error) {
	p := newPlan(trainingOf(m), nil)
	byPart := map[string]float64{}
	for _, im := range p.valid {
		// Added images were chosen for their high scores, so they would overstate the share.
		if part := p.partOfImage(im); im.HeldOutScore > 0 && !im.Defective() && !im.Added {
			byPart[part] = max(byPart[part], im.HeldOutScore)
		}
	}
	parts := len(byPart)
	share := float64(countFrom(slices.Collect(maps.Values(byPart)), threshold)) / float64(max(parts, 1))
	report, err := s.deps.Results.LearningReport(ctx, m.Ref)
	if report != nil && report.LineParts > 0 && threshold == teach.ProposedScore {
		parts = report.LineParts
		share = report.Candidate.CallRate
	}
	if err != nil || parts == 0 {
		return none, err
	}
	percent := math.Round(1000*share) / 10
	return inspection.Problemf("REJECTS_GOOD_PARTS",
		"reject_at of class %s equals review_at, so about %g %% of good parts will FAIL, as measured on %d parts",
		class, percent, parts).With("percent", percent).With("parts", parts), nil
}
