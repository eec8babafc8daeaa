package thresholds

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// maxHistory is how many revisions a ScoreReport lists.
const maxHistory = 20

// Save stores the thresholds in c as a new recipe revision, and returns its number once it is active on this node. A
// dry run returns 0.
//
// Errors wrap one of:
//   - inspection.ErrInvalid or ErrUnknownRecipe
//   - ErrStale, if the recipe or its model has changed since the author began editing
//   - ErrRefused, if the release gate blocks the change, or the YAML cannot be edited automatically
func (s *Service) Save(ctx context.Context, c Change) (revision int, _ error) {
	change, err := s.edit(ctx, c)
	if err != nil || c.DryRun {
		return 0, err
	}
	active, _, err := s.deps.Catalog.ApplyRecipe(ctx, change)
	if err != nil {
		return 0, err
	}
	return active.Number, nil
}

// edit returns a change that writes c's thresholds into the active recipe. It saves nothing.
func (s *Service) edit(ctx context.Context, c Change) (none inspection.RecipeChange, _ error) {
	if strings.TrimSpace(c.By) == "" || strings.TrimSpace(c.Reason) == "" || c.Digest == "" {
		return none, fmt.Errorf("%w: by, reason or digest is empty: say who changes which revision, and why",
			inspection.ErrInvalid)
	}
	active, text, err := s.deps.Catalog.Recipe(ctx, c.Recipe, 0)
	switch {
	case err != nil:
		return none, err
	case active.Recipe.Digest != c.Digest:
		return none, fmt.Errorf("%w: revision %d is active, which is not the one that you saw: reload",
			inspection.ErrStale, active.Recipe.Revision)
	case c.ModelDigest != "" && active.Model.Digest != c.ModelDigest:
		return none, fmt.Errorf("%w: the scores that you saw are not from the active model %s: reload",
			inspection.ErrStale, active.Model.Label())
	}
	edited, err := recipe.SetThresholds([]byte(text), c.Class, c.To)
	if errors.Is(err, recipe.ErrLayout) {
		err = fmt.Errorf("%w: %w: run 'assay recipes export %s', give class %s the thresholds %s, and apply it",
			inspection.ErrRefused, err, c.Recipe, c.Class, describe(c.To))
	}
	if err != nil {
		return none, err
	}
	what := fmt.Sprintf("set %s to %s (was %s)",
		c.Class, describe(c.To), describe(thresholdsOf(active.Recipe, c.Class)))
	return inspection.RecipeChange{
		YAML:      edited,
		Templates: recipe.Templates(active.Recipe),
		Base:      active.Recipe.Revision,
		By:        c.By,
		Reason:    what + ": " + c.Reason,
		Override:  c.Override,
	}, nil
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
