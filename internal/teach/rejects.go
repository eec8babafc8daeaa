package teach

import (
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// RejectNotes says what becomes of the verdict FAIL when e replaces a taught model by another version (ADR 0094). If
// reject_at equals review_at, a note states the share of good parts that will fail. Any other reject_at is named if it
// is removed or moved.
func (s *Service) RejectNotes(e draft.Effect) (notes []inspection.Problem) {
	r := e.Draft.Recipe
	if e.Active.Recipe == nil {
		return nil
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
		notes = append(notes, describeRejects(m, changes)...)
	}
	return notes
}

// describeRejects returns the notes of RejectNotes for the rules that apply to the new version m.
func describeRejects(m *models.Model, rules []inspection.RuleChange) (notes []inspection.Problem) {
	for _, c := range rules {
		var note inspection.Problem
		switch was, now := c.From.RejectAt, c.To.RejectAt; {
		case now == c.To.ReviewAt:
			note = failedShare(m, c.Class, now)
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
	return notes
}

// failedShare returns a note on the share of good parts that reach the threshold with the model m. The share comes from
// the held-out scores, so the note is zero if the manifest has none.
func failedShare(m *models.Model, class string, threshold float64) inspection.Problem {
	groups := partGroups{}
	for _, im := range m.Manifest.Training.Images {
		groups.join(im.File, TrainingKeys(im))
	}
	byPart := map[string]float64{}
	for _, im := range m.Manifest.Training.Images {
		// Added images were chosen for their high scores, so they would overstate the share.
		if part := groups.find(im.File); im.HeldOutScore > 0 && !im.Defective() && !im.Added {
			byPart[part] = max(byPart[part], im.HeldOutScore)
		}
	}
	parts := len(byPart)
	if parts == 0 {
		return inspection.Problem{}
	}
	percent := math.Round(1000*shareFrom(slices.Collect(maps.Values(byPart)), threshold)) / 10
	return inspection.Problemf("REJECTS_GOOD_PARTS",
		"reject_at of class %s equals review_at, so about %g %% of good parts will FAIL, as measured on %d parts",
		class, percent, parts).With("percent", percent).With("parts", parts)
}
