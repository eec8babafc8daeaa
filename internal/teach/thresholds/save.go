package thresholds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// maxHistory is how many revisions a ScoreReport lists.
const maxHistory = 20

// Save stores the thresholds in c as a new recipe revision, and returns once that is active on this node. If c names a
// draft, Save stores a new draft instead. For a taught model it also writes the matching review share (ADR 0094).
//
// Errors wrap one of:
//   - inspection.ErrInvalid or ErrUnknownRecipe
//   - ErrStale, if the recipe or its model has changed since the author began editing
//   - ErrRefused, if the release gate blocks the change, or the YAML cannot be edited automatically
func (s *Service) Save(ctx context.Context, c Change) (out Saved, _ error) {
	v, err := s.versionToEdit(ctx, c)
	if err != nil {
		return out, err
	}
	was := thresholdsOf(v.Recipe, c.Class)
	what := fmt.Sprintf("set %s to %s (was %s)", c.Class, describe(c.To), describe(was))
	edited, err := recipe.SetThresholds(v.Source.Body, c.Class, c.To)
	if err == nil && c.To.ReviewAt != was.ReviewAt && s.learningSetsThreshold(v, c.Class) {
		out.MatchedShare, err = s.deps.MatchShare(ctx, c)
	}
	if err == nil && out.Share > 0 {
		edited, err = recipe.SetReviewShare(edited, out.Share)
	}
	if errors.Is(err, recipe.ErrLayout) {
		err = fmt.Errorf("%w: %w: run 'assay recipes export %s', give class %s the thresholds %s, and apply it",
			inspection.ErrRefused, err, c.Recipe, c.Class, describe(c.To))
	}
	if err != nil || c.DryRun {
		return out, err
	}
	if c.Draft != "" {
		reason := strings.TrimSuffix(what+": "+strings.TrimSpace(c.Reason), ": ")
		d, err := s.deps.Drafts.Amend(ctx, v, draft.Amendment{YAML: edited, By: c.By, Reason: reason})
		out.Draft = d.ID
		return out, err
	}
	active, _, err := s.deps.Catalog.ApplyRecipe(ctx, inspection.RecipeChange{
		YAML:      edited,
		Templates: recipe.Templates(v.Recipe),
		Base:      v.Recipe.Revision,
		By:        c.By,
		Subject:   what + ": ",
		Reason:    c.Reason,
		Override:  c.Override,
		Accept:    c.Accept,
	})
	if err == nil {
		out.Revision = active.Number
	}
	return out, err
}

// learningSetsThreshold reports whether the next version of the class's model would get its threshold from the review
// share. That is so for a taught model, unless the recipe has tiles.
func (s *Service) learningSetsThreshold(v draft.Version, class string) bool {
	if s.deps.MatchShare == nil || v.Recipe.Tiling != (inspection.Tiling{}) {
		return false
	}
	tool, _ := v.Recipe.SplitClassKey(class)
	ref := v.Recipe.ModelOf(tool, v.Model)
	m, err := s.deps.Models.Get(ref.Name, ref.Version)
	return err == nil && len(m.TrainingImages()) > 0
}

// versionToEdit returns the version that c changes, if that is the version which c's author saw.
func (s *Service) versionToEdit(ctx context.Context, c Change) (v draft.Version, err error) {
	switch {
	case strings.TrimSpace(c.By) == "" || c.Digest == "":
		err = fmt.Errorf("%w: by or digest is empty: say who changes which revision",
			inspection.ErrInvalid)
	case draft.IsID(c.Draft):
		v, err = s.deps.Drafts.Version(ctx, c.Recipe, c.Draft)
	case c.Draft != "":
		err = fmt.Errorf("%w: draft %.40q: give the 12 digits of its id", inspection.ErrInvalid, c.Draft)
	default:
		var active inspection.RecipeStatus
		var text string
		active, text, err = s.deps.Catalog.Recipe(ctx, c.Recipe, 0)
		v.ResolvedRecipe = draft.ResolvedRecipe{Recipe: active.Recipe, Model: active.Model}
		v.Source.Body = []byte(text)
	}
	switch {
	case err != nil:
	case v.Recipe.Digest != c.Digest:
		err = fmt.Errorf("%w: revision %d is active, which is not the one that you saw: reload",
			inspection.ErrStale, cmp.Or(v.Recipe.Revision, v.Source.Base))
	case c.ModelDigest != "" && v.Model.Digest != c.ModelDigest:
		err = fmt.Errorf("%w: the scores that you saw are not from the active model %s: reload",
			inspection.ErrStale, v.Model.Label())
	}
	return v, err
}

func describe(t inspection.Thresholds) string {
	if t.RejectAt == inspection.NeverReject {
		return fmt.Sprintf("{review_at: %g}", t.ReviewAt)
	}
	return fmt.Sprintf("{review_at: %g, reject_at: %g}", t.ReviewAt, t.RejectAt)
}

// describeHistory returns a line for each of the latest revisions, the newest first.
func describeHistory(history []inspection.ConfigRevision) (lines []string) {
	for _, r := range slices.Backward(history[max(len(history)-maxHistory, 0):]) {
		at := r.At.UTC().Format(time.RFC3339)
		lines = append(lines, fmt.Sprintf("%s revision %d by %s: %s", at, r.Number, r.Author, r.Reason))
	}
	return lines
}
