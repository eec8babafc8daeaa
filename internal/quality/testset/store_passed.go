package testset

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// NotPassed returns the IDs of those items of the named set that show a production part which did not pass. Such a
// part may be bad although nobody has judged it, for example on a line that only ejects (ADR 0136). If the database no
// longer has an item's result, nothing shows that the part passed, so the item is returned too.
//
// Images that the set's recipe has never inspected are not returned, because a new product is taught from such images.
// These are files, setup frames, frames of another recipe, and frames whose recipe did not exist yet.
func (s *Service) NotPassed(ctx context.Context, set string, items []inspection.TestItem) (map[string]bool, error) {
	notPassed := map[string]bool{}
	var ids []string
	for _, it := range items {
		if it.FromProduction() {
			notPassed[it.ID] = true
			ids = append(ids, it.ID)
		}
	}
	if len(ids) == 0 {
		return notPassed, nil
	}
	db := s.store.DB()
	text := "SELECT r.id FROM " + db.Dialect.StringTable("$1", "wanted") +
		db.Dialect.LookupJoin("results", "r", "r.id = wanted.value") +
		db.Dialect.LookupJoin("parts", "p", "p.n = r.part") +
		" WHERE p.verdict = 'PASS' OR r.recipe <> $2 OR r.effective_reason = $3"
	recipe := inspection.TestSetRecipe(set)
	query := store.SelectValues[string](text, store.JSONList(ids), recipe, string(inspection.ReasonUnknownRecipe))
	passed, err := store.ReadAll(ctx, db.Queries, query)
	if err != nil {
		return nil, fmt.Errorf("store: read the verdicts of parts: %w", err)
	}
	for _, id := range passed {
		delete(notPassed, id)
	}
	return notPassed, nil
}

// leaveOutNotPassed returns the ids without those whose items the bulk change u would label good, or give a passing
// class, although their parts did not pass. It adds those items to `out`.
func (s *Service) leaveOutNotPassed(
	ctx context.Context,
	set string,
	items []inspection.TestItem,
	ids []string,
	u Update,
	out *Updated,
) ([]string, error) {
	confirmed := slices.DeleteFunc(slices.Clone(items), func(it inspection.TestItem) bool {
		if it.Kind.Truth() == inspection.TruthGood || !slices.Contains(ids, it.ID) {
			return true
		}
		now, _ := u.relabel(it) // The transaction reports the error.
		// An image that stays without a label is still taught as an example of the passing classes that it gets.
		getsClass := now.Kind == inspection.TestUndecided && len(now.Classes) > len(it.Classes)
		return now.Kind.Truth() != inspection.TruthGood && !getsClass
	})
	notPassed, err := s.NotPassed(ctx, set, confirmed)
	out.NotPassed = map[string]string{}
	for _, it := range confirmed {
		if notPassed[it.ID] {
			out.NotPassed[it.ID] = cmp.Or(it.Serial, it.Name())
			out.LeftOut = append(out.LeftOut, out.NotPassed[it.ID])
		}
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return notPassed[id] }), err
}
