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
		var changes []inspection.RuleChange
		for _, class := range slices.Sorted(maps.Keys(before)) {
			if now, known := r.Tool(tool).Rule(class); known && !now.Ignore && !before[class].Ignore {
				changes = append(changes, inspection.RuleChange{
					Recipe: r.Name,
					Class:  inspection.ClassKey(tool, class),
					From:   inspection.Thresholds{RejectAt: before[class].RejectAt},
					To:     inspection.Thresholds{ReviewAt: now.ReviewAt, RejectAt: now.RejectAt},
				})
			}
		}
		more, err := s.describeRejects(ctx, m, changes)
		if err != nil {
			return nil, err
		}
		notes = append(notes, more...)
	}
	return notes, nil
}

// describeRejects returns the notes of RejectNotes for the rules that apply to the new version m.
func (s *Service) describeRejects(
	ctx context.Context,
	m *models.Model,
	rules []inspection.RuleChange,
) (notes []inspection.Problem, err error) {
	for _, c := range rules {
		var note inspection.Problem
		switch was, now := c.From.RejectAt, c.To.RejectAt; {
		case now == c.To.ReviewAt:
			if note, err = s.failedShare(ctx, m, c.Class, now); err != nil {
				return nil, err
			}
		case was == now || was == inspection.NeverReject:
		case now == inspection.NeverReject:
			note = inspection.Problemf("REJECT_AT_REMOVED",
				"class %s loses reject_at %g, because the new model scores on another scale. Its defects get "+
					"REVIEW instead of FAIL until you set reject_at with 'assay collection threshold'", c.Class, was).
				With("was", was)
		default:
			note = inspection.Problemf("REJECT_AT_MOVED",
				"class %s gets reject_at %g instead of %g, because the new model scores on another scale",
				c.Class, now, was).With("was", was).With("now", now)
		}
		if !note.IsZero() {
			notes = append(
				notes,
				note.Prefixed("recipe "+c.Recipe+": ").With("recipe", c.Recipe).With("class", c.Class),
			)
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
