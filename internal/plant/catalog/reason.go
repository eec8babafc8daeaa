package catalog

import (
	"context"
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// setupReason is what the audit log records for a change for which nobody had to give a reason.
const setupReason = "changed before any station had run the product"

// ensureReason completes the reason of release r. The error wraps inspection.ErrInvalid if r has no reason, although it
// overrides the gate, accepts a missed image, or affects a recipe that a station has run.
func (c *Catalog) ensureReason(ctx context.Context, r *releaseAttempt) error {
	if strings.TrimSpace(r.Reason) == "" {
		if r.Override || len(r.Accept) > 0 {
			return fmt.Errorf("%w: an override has no reason: say why it is made", inspection.ErrInvalid)
		}
		effects, err := c.plan(r.draft)
		if err != nil {
			return err
		}
		var names []string
		for _, e := range effects {
			names = append(append(names, e.Draft.Recipe.Name), e.Replaces...)
		}
		if r.Reason, err = c.reasonBeforeFirstRun(ctx, names...); err != nil {
			return err
		}
	}
	r.Reason = r.subject + r.Reason
	return nil
}

// reasonBeforeFirstRun returns setupReason if the record has no frame of the named recipes. The images that an engineer
// takes during a setup do not count. Otherwise the error wraps inspection.ErrInvalid, and asks for a reason.
func (c *Catalog) reasonBeforeFirstRun(ctx context.Context, recipes ...string) (string, error) {
	for _, name := range recipes {
		page, err := c.store.List(ctx, inspection.Query{Recipe: name, Limit: 1})
		if err != nil {
			return "", err
		}
		if len(page.Results) > 0 {
			return "", fmt.Errorf("%w: reason is empty, and a station has run recipe %s: say why the change is made",
				inspection.ErrInvalid, name)
		}
	}
	return setupReason, nil
}
