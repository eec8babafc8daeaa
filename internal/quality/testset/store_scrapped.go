package testset

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/store"
)

// maxSearchedResults is how many of the newest decided results are compared with a file. The search needs a limit,
// because the checksums of results have no index.
const maxSearchedResults = 20_000

// JudgedBad asks truth.MayTeachAsGood about the part of each result, with all frames of the result's run. The returned
// map is true for the results that must not be taught as good. Results that the database no longer has are ignored.
func (s *Service) JudgedBad(ctx context.Context, ids ...inspection.ResultID) (map[inspection.ResultID]bool, error) {
	bad := map[inspection.ResultID]bool{}
	for some := range slices.Chunk(ids, resultsPerTransaction) {
		err := s.store.DB().Queries.Snapshot(ctx, func(q store.Querier) error {
			results, err := readResults(ctx, q, some)
			for _, r := range results {
				if _, known := bad[r.ID]; known {
					continue
				}
				frames, err := store.FramesOfPart(ctx, q, r.ID)
				if err != nil {
					return err
				}
				frames = append(frames, r)
				isBad := !truth.MayTeachAsGood(frames...)
				for _, f := range frames {
					bad[f.ID] = isBad
				}
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("store: read the decisions about parts: %w", err)
		}
	}
	return bad, nil
}

// ShowBadParts is like JudgedBad, but returns the IDs of those `items` that show a part that was judged bad. These
// include copies of a result's image, for example a file that was downloaded and then added.
func (s *Service) ShowBadParts(ctx context.Context, items []inspection.TestItem) (map[string]bool, error) {
	originals, err := s.originalsOf(ctx, items)
	if err != nil {
		return nil, err
	}
	known := slices.Concat(items, originals)
	var results []inspection.ResultID
	for _, it := range known {
		if it.Result != "" {
			results = append(results, it.Result)
		}
	}
	judgedBad, err := s.JudgedBad(ctx, results...)
	images := map[string]bool{}
	for _, it := range known {
		if judgedBad[it.Result] && it.Image.XXH128 != "" {
			images[it.Image.XXH128] = true
		}
	}
	bad := map[string]bool{}
	for _, it := range items {
		bad[it.ID] = judgedBad[it.Result] || images[it.Image.XXH128]
	}
	return bad, err
}

// originalsOf finds the decided results of the items' recipes that have the same bytes as a file among the items. It
// sets only Result and Image.XXH128.
func (s *Service) originalsOf(ctx context.Context, items []inspection.TestItem) (all []inspection.TestItem, _ error) {
	var sums, recipes []string
	for _, it := range items {
		if it.Result == "" && it.Image.XXH128 != "" && it.Frame.Recipe != "" {
			sums = append(sums, it.Image.XXH128)
			recipes = append(recipes, it.Frame.Recipe)
		}
	}
	if len(sums) == 0 {
		return nil, nil
	}
	columns := func(it *inspection.TestItem) []store.Column {
		return []store.Column{{"id", &it.Result}, {"image_xxh128", &it.Image.XXH128}}
	}
	db := s.store.DB()
	from := `(SELECT id, recipe, image_xxh128 FROM results WHERE reviewed = 1 AND simulated = $1
		ORDER BY received DESC LIMIT $2) newest WHERE ` +
		db.Dialect.InStrings("recipe", "$3") + " AND " + db.Dialect.InStrings("image_xxh128", "$4")
	recipes = slices.Compact(recipes)
	for simulated := range 2 { // The index results_reviewed begins with this column.
		found, err := store.ReadAll(
			ctx,
			db.Queries,
			store.SelectRows(
				columns,
				from,
				simulated,
				maxSearchedResults,
				store.JSONList(recipes),
				store.JSONList(sums),
			),
		)
		if err != nil {
			return nil, fmt.Errorf("store: find the results that files are copies of: %w", err)
		}
		all = append(all, found...)
	}
	return all, nil
}

// confirmable returns those of the ids whose items may get the change u, and the names of the others. Only items
// without a label are left out, so that one scrapped part does not keep a whole batch from being confirmed. It returns
// ErrRefused if the request would overrule the label bad, or if no item remains.
func (s *Service) confirmable(
	ctx context.Context,
	items []inspection.TestItem,
	ids []string,
	u Update,
) (allowed, leftOut []string, _ error) {
	var changing []inspection.TestItem
	parts := map[string]bool{}
	for _, it := range items {
		if !slices.Contains(ids, it.ID) {
			continue
		}
		now, _ := u.relabel(it) // The transaction reports the error.
		if label := now.Kind.Truth(); label != it.Kind.Truth() && label != inspection.TruthDefective {
			changing = append(changing, it)
			parts[it.Part] = true
		}
	}
	related := slices.DeleteFunc(slices.Clone(items), func(it inspection.TestItem) bool { return !parts[it.Part] })
	bad, err := s.ShowBadParts(ctx, related)
	if err != nil {
		return nil, nil, err
	}
	allowed = slices.Clone(ids)
	for _, it := range changing {
		if !bad[it.ID] {
			continue
		}
		allowed = slices.DeleteFunc(allowed, func(id string) bool { return id == it.ID })
		leftOut = append(leftOut, cmp.Or(it.Serial, it.Name()))
		if it.Kind != inspection.TestUndecided || len(allowed) == 0 {
			return nil, nil, fmt.Errorf("%w: an operator found a defect in %s (serial %q) or scrapped that part, so "+
				"it cannot be labelled good: leave it out, or withdraw that decision on the review page",
				inspection.ErrRefused, it.Name(), it.Serial)
		}
	}
	return allowed, leftOut, nil
}

// unconfirmScrapped takes the label good from those rows whose parts were scrapped in a bulk decision after an engineer
// had confirmed them. A test image on which a release rule depends keeps its label, as it does after other decisions.
func (k *Keeper) unconfirmScrapped(t *store.Tx, rows []testItemRow) error {
	confirmed := map[inspection.ResultID][]testItemRow{}
	for _, r := range rows {
		mayChange := r.Use == inspection.UseTeaching || k.mayWeaken(t, r.set)
		if r.Pinned && r.Kind.Truth() == inspection.TruthGood && mayChange {
			confirmed[r.Result] = append(confirmed[r.Result], r)
		}
	}
	if len(confirmed) == 0 {
		return nil
	}
	results, err := readResults(t.Context(), t, slices.Collect(maps.Keys(confirmed)))
	if err != nil {
		return err
	}
	bySet := map[string][]string{}
	for _, r := range results {
		// Individual decisions are left to relabelTestItem.
		if truth.MayTeachAsGood(r) || len(inspection.IndividualDispositions(r.Dispositions)) > 0 {
			continue
		}
		for _, row := range confirmed[r.ID] {
			bySet[row.set] = append(bySet[row.set], row.ID)
		}
	}
	update := "UPDATE test_items SET kind = $1 WHERE test_set = $2 AND " + t.Dialect().InStrings("id", "$3")
	for set, ids := range bySet {
		if _, err := t.Exec(update, string(inspection.TestUndecided), set, store.JSONList(ids)); err != nil {
			return err
		}
		err := t.Audit(inspection.AuditEntry{
			Action:  "testset.relabel",
			Subject: set,
			Before:  strings.Join(ids, "\n"),
			Detail:  fmt.Sprintf("%d images are no longer labelled good, because their parts were scrapped", len(ids)),
		})
		if err != nil {
			return err
		}
	}
	return nil
}
