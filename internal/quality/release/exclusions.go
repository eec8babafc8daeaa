package release

import (
	"context"
	"errors"
	"strconv"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
)

const codeExcluded inspection.ProblemCode = "GATE_IMAGES_EXCLUDED"

// nameExclusions adds a note for each edit that has taken images out of the release rule's counts since the last
// release, because the draft may meet the rule only thanks to that edit.
func (c *check) nameExclusions(ctx context.Context, e draft.Effect) error {
	exclusions, err := c.sets.Exclusions(ctx, e.Draft.Recipe.Name, e.Replaces...)
	for _, x := range exclusions {
		p := inspection.Problemf(codeExcluded, "had images (%d: %s) taken out of its rule's counts by %s, because: %s",
			len(x.Images), firstNames(x.Images), x.By, x.Reason).
			With("count", len(x.Images)).
			With("images", firstNames(x.Images)).
			With("by", x.By).
			With("reason", x.Reason).
			With("entry", x.Entry)
		c.notes = append(c.notes, c.about(p))
	}
	return err
}

// Committed must be called once a draft has been released with the given result of Check, so that later releases do
// not name the same exclusions again.
func (g *Gate) Committed(ctx context.Context, result draft.GateResult) (failure error) {
	last := map[string]uint64{}
	for _, note := range result.Notes {
		if entry, err := strconv.ParseUint(note.Params["entry"], 10, 64); err == nil && note.Code == codeExcluded {
			recipe := note.Params["recipe"]
			last[recipe] = max(last[recipe], entry)
		}
	}
	for recipe, entry := range last {
		failure = errors.Join(failure, g.sets.MarkNamed(ctx, recipe, entry))
	}
	return failure
}
