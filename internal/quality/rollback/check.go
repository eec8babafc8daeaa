package rollback

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
)

const (
	// checkFor is how long a rollback tries the confirmed defects, for all of its recipes together.
	checkFor = 5 * time.Second
	// maxNamed is how many of the passed defects an objection names.
	maxNamed = 5
)

// Checker tries a rollback before it takes effect.
type Checker struct {
	TestSets TestSets
	// Judge is replay.Service.JudgeItems.
	Judge func(context.Context, draft.ResolvedRecipe, []inspection.TestItem) []replay.ReplayImage
	Log   *slog.Logger
}

// outcome is what a check has found so far.
type outcome struct {
	passed  []string // passed names each defect that would pass by its serial, or else by its file or result.
	untried int
	unread  bool     // unread is true if the confirmed defects of a recipe could not even be listed.
	recipes []string // recipes names the recipes that have added to one of the other fields.
}

// Check judges the defects that were confirmed since each restored version was first released. It returns an objection
// if one of them would pass or stays untried, and otherwise the zero value. It implements catalog.RollbackCheck.
//
// Check returns no error, because no fault of the check may close the way back. A fault leaves defects untried.
func (c Checker) Check(ctx context.Context, restored []catalog.RestoredRecipe) inspection.Problem {
	var found outcome
	left := timeBudget(checkFor)
	for _, r := range restored {
		if err := c.try(ctx, r, &left, &found); err != nil && ctx.Err() == nil {
			c.Log.Warn("a rollback cannot try the confirmed defects", "recipe", r.Effect.Draft.Recipe.Name,
				"error", err)
		}
	}
	return found.objection()
}

// try adds the outcome of one recipe to `found`, even on error.
func (c Checker) try(ctx context.Context, r catalog.RestoredRecipe, left *timeBudget, found *outcome) (err error) {
	name := r.Effect.Draft.Recipe.Name
	var items []inspection.TestItem
	left.spend(ctx, func(ctx context.Context) { _, items, err = c.TestSets.Items(ctx, name, r.Effect.Replaces...) })
	if err != nil {
		found.unread = true
		found.recipes = append(found.recipes, name)
		return err
	}
	items = slices.DeleteFunc(slices.Clone(items), func(it inspection.TestItem) bool {
		return it.Kind.Truth() != inspection.TruthDefective || !it.At.After(r.FirstReleased)
	})
	if len(items) == 0 {
		return nil
	}
	// Loading spends none of the budget, because the rollback has to load this version anyway.
	loaded, err := r.Load(ctx)
	var images []replay.ReplayImage
	if err == nil {
		left.spend(ctx, func(ctx context.Context) { images = c.Judge(ctx, loaded, items) })
	}
	stopped := 0
	found.untried += len(items)
	for _, im := range images {
		if im.Draft == nil {
			continue
		}
		found.untried--
		if im.Draft.Verdict == inspection.Pass {
			found.passed = append(found.passed, cmp.Or(im.Serial, im.Name()))
		} else {
			stopped++
		}
	}
	if stopped < len(items) {
		found.recipes = append(found.recipes, name)
	}
	return err
}

// objection returns the zero value if every defect was tried, and none would pass.
func (o outcome) objection() inspection.Problem {
	if len(o.recipes) == 0 {
		return inspection.Problem{}
	}
	parts := strings.Join(o.passed[:min(len(o.passed), maxNamed)], ", ")
	if len(o.passed) > maxNamed {
		parts += ", ..."
	}
	var clauses []string
	if len(o.passed) > 0 {
		clauses = append(clauses, fmt.Sprintf("would pass %s (%s)", countDefects(len(o.passed)), parts))
	}
	if o.untried > 0 {
		clauses = append(clauses, fmt.Sprintf("leaves %s untried, for lack of time or of an image that it can judge",
			countDefects(o.untried)))
	}
	if o.unread {
		clauses = append(clauses, "could not read its confirmed defects")
	}
	recipes := strings.Join(o.recipes, ", ")
	return inspection.Problemf("ROLLBACK_NEEDS_CONSENT",
		"the rollback of recipe %s %s", recipes, strings.Join(clauses, ", and ")).
		With("recipes", recipes).
		With("passed", len(o.passed)).
		With("parts", parts).
		With("untried", o.untried).
		With("unread", o.unread)
}

func countDefects(n int) string {
	if n == 1 {
		return "1 confirmed defect"
	}
	return fmt.Sprintf("%d confirmed defects", n)
}

// timeBudget is the time that several steps may still take together.
type timeBudget time.Duration

// spend runs a step with a context that ends when the budget is used up.
func (b *timeBudget) spend(ctx context.Context, step func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(*b))
	defer cancel()
	began := time.Now()
	step(ctx)
	*b -= timeBudget(time.Since(began))
}
