package testset

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/store"
)

// SQLStore extends the node's store with methods for test sets and their images. Keeper may be nil if only the methods
// for images are used.
type SQLStore struct {
	*store.Store
	*Keeper
}

// Limit is a maximum number of test items, together with a maximum total size of their images.
type Limit struct {
	Items int
	Bytes int64
}

// The limits on the items that users may add to one test set.
const (
	MaxPinnedItems = 10_000
	maxPinnedBytes = 8 << 30
)

// testItemRow is a row of test_items.
type testItemRow struct {
	set string
	inspection.TestItem
}

// summaryColumns returns the subset of columns that is needed to count and list items.
func (r *testItemRow) summaryColumns() []store.Column {
	return []store.Column{
		{"test_set", &r.set},
		{"id", &r.ID},
		{"kind", &r.Kind},
		{"pinned", &r.Pinned},
		{"image_state", store.TextColumn{&r.Image.State}},
		{"image_size", &r.Image.Size},
		{"sha256", &r.Image.SHA256},
		{"file", &r.File},
		{"used_for", &r.Use},
	}
}

// selectTestItems returns a query for complete items. terms is the SQL that follows WHERE.
func selectTestItems(terms string, args ...any) store.Query[testItemRow] {
	columns := func(r *testItemRow, decided *decidedColumn) []store.Column {
		// Scan the JSON column "image" first, because later columns overwrite some fields of r.Image.
		return slices.Concat([]store.Column{{"image", store.JSONColumn{&r.Image}}}, r.summaryColumns(), []store.Column{
			{"missing", &r.Missing},
			{"class", &r.Class},
			{"serial", &r.Serial},
			{"author", &r.By},
			{"at", store.TimeColumn{&r.At}},
			{"boxes", store.JSONColumn{&r.Boxes}},
			{"decided", store.JSONColumn{decided}},
			{"frame", store.JSONColumn{&r.Frame}},
		})
	}
	names := func(r *testItemRow) []store.Column { return columns(r, nil) }
	q := store.SelectRows(names, "test_items WHERE "+terms, args...)
	q.Scan = func(rows *sql.Rows) (r testItemRow, err error) {
		var decided decidedColumn
		if err = store.ScanColumns(rows, columns(&r, &decided)); r.File == "" {
			r.Result = inspection.ResultID(r.ID)
		}
		r.Decided = decided.DecidedCalls
		r.Classes = decided.Classes
		r.Proposed = decided.Proposed
		r.Paths = decided.Paths
		r.PartLabels = decided.Parts
		return r, err
	}
	return q
}

func selectTestSummaries(terms string, args ...any) store.Query[testItemRow] {
	return store.SelectRows((*testItemRow).summaryColumns, "test_items WHERE "+terms, args...)
}

// TestSetNames returns the names of the sets that have an item, sorted.
func (s SQLStore) TestSetNames(ctx context.Context) ([]string, error) {
	names, err := store.ReadAll(ctx, s.DB().Queries,
		store.SelectValues[string]("SELECT DISTINCT test_set FROM test_items ORDER BY 1"))
	if err != nil {
		return nil, fmt.Errorf("store: list test sets: %w", err)
	}
	return names, nil
}

// TestSet returns a set and its items, sorted by kind (most important first) and then newest first. An unknown set is
// returned as empty. If `lines` is not empty, results from other production lines are omitted.
//
// The set includes items inherited from the recipe's predecessors, and from any recipes named in `replaces`.
func (s SQLStore) TestSet(
	ctx context.Context,
	name string,
	lines []string,
	replaces ...string,
) (set Set, items []inspection.TestItem, err error) {
	type drop struct {
		kind  inspection.TestKind
		items int
	}
	var rows []testItemRow
	var drops []drop
	sets := s.withInherited(name, replaces...)
	ofSets := selectTestItems(s.DB().Dialect.InStrings("test_set", "$1"), store.JSONList(sets))
	err = s.DB().Queries.Snapshot(ctx, func(q store.Querier) (err error) {
		if rows, err = ofSets.All(ctx, q); err != nil || len(rows) == 0 {
			return err
		}
		drops, err = store.SelectRows(func(d *drop) []store.Column {
			return []store.Column{{"kind", &d.kind}, {"items", &d.items}}
		}, "test_drops WHERE test_set = $1", name).All(ctx, q)
		return err
	})
	if err != nil {
		return set, nil, fmt.Errorf("store: read test set %s: %w", name, err)
	}
	items = slices.Collect(maps.Values(distinctItems(rows, sets)))
	kinds := inspection.TestKinds()
	slices.SortFunc(items, func(a, b inspection.TestItem) int {
		return cmp.Or(
			cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)),
			b.At.Compare(a.At),
			strings.Compare(a.Name(), b.Name()),
			strings.Compare(a.ID, b.ID),
		)
	})
	s.joinParts(items)
	items = slices.DeleteFunc(items, func(it inspection.TestItem) bool { return !it.VisibleTo(lines) })
	set = NewSet(name, items)
	set.Dropped = map[inspection.TestKind]int{}
	for _, d := range drops {
		set.Dropped[d.kind] = d.items
	}
	return set, items, nil
}

// TestItem returns the item with the given ID, or ErrNotFound. It prefers the named set, but falls back to any other,
// because the item may be inherited. This is safe because an ID means the same image in every set.
func (s SQLStore) TestItem(ctx context.Context, set, id string) (inspection.TestItem, error) {
	const terms = "id = $2 ORDER BY test_set <> $1, test_set LIMIT 1"
	r, err := store.ReadFirst(ctx, s.DB().Queries, selectTestItems(terms, set, id))
	if err == nil && r.ID == "" {
		err = inspection.ErrNotFound
	}
	return r.TestItem, err
}

// AddTestResults adds inspection results to a test set, labelled as operators have decided them, and writes an audit
// entry. The new items are never evicted automatically. Their images are copied later. It returns ErrNotFound for an
// unknown result, and ErrRefused if the set would be too large.
func (s SQLStore) AddTestResults(
	ctx context.Context,
	c Change,
	ids []inspection.ResultID,
) (out Addition, err error) {
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		decided, err := readTruth(t, ids)
		if err != nil {
			return err
		}
		var items []inspection.TestItem
		for _, id := range ids {
			switch it, found := decided[id]; {
			case !found:
				return fmt.Errorf("result %s: %w", id, inspection.ErrNotFound)
			case it.Kind == inspection.TestUndecided:
				out.NoTruth++
			default:
				items = append(items, it)
			}
		}
		return pinTestItems(t, c, items, &out)
	})
	return out, err
}

// AddTestFiles is like AddTestResults, but for files. Their images must have been stored with PutTestImage within the
// last hour.
func (s SQLStore) AddTestFiles(
	ctx context.Context,
	c Change,
	files []inspection.TestItem,
) (out Addition, err error) {
	err = s.findExcluded(ctx, &c, func(items itemsByID) {
		for _, it := range files {
			// Adding an image again changes no label, and ends no reservation.
			if old := items[it.ID]; old.Kind.Truth() == inspection.TruthUndecided {
				it.Use = cmp.Or(old.Use, it.Use)
				it.Classes = old.Classes
				it.PartLabels = old.PartLabels
				items[it.ID] = it
			}
		}
	})
	if err != nil {
		return out, err
	}
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		if err := pinTestItems(t, c, files, &out); err != nil {
			return err
		}
		return addPaths(t, c.Set, files)
	})
	return out, err
}

func pinTestItems(
	t *store.Tx,
	c Change,
	items []inspection.TestItem,
	out *Addition,
) error {
	// Read only the affected items rather than the whole set, because this transaction blocks frame commits.
	ids := make([]string, len(items))
	for i, it := range items {
		ids[i] = it.ID
	}
	these := "test_set = $1 AND " + t.Dialect().InStrings("id", "$2")
	rows, err := selectTestItems(these, c.Set, store.JSONList(ids)).All(t.Context(), t)
	if err != nil {
		return err
	}
	pinned, err := store.SelectRows(func(l *Limit) []store.Column {
		return []store.Column{{"count(*)", &l.Items}, {"CAST(coalesce(sum(image_size), 0) AS BIGINT)", &l.Bytes}}
	}, "test_items WHERE test_set = $1 AND pinned = 1", c.Set).One(t.Context(), t)
	if err != nil {
		return err
	}
	count := func(it inspection.TestItem) {
		pinned.Items++
		pinned.Bytes += it.Image.Size
	}
	known := map[string]inspection.TestItem{}
	for _, r := range rows {
		known[r.ID] = r.TestItem
	}
	var changed []inspection.TestItem
	for _, it := range items {
		it.Pinned = !c.decisions[it.ID]
		it.Frame.Recipe = inspection.TestSetRecipe(c.Set)
		it.By = c.By
		it.At = t.WallClock()
		switch old, found := known[it.ID]; {
		case !found:
			out.Added++
			err = insertTestItem(t, c.Set, it)
		case it.Kind == inspection.TestUndecided && old.Kind != it.Kind:
			out.Known++
			continue
		case givesFirstLabel(old, it):
			out.Added++
			err = replaceUnlabelled(t, c.Set, old, it)
		// Adding an image again must not change its label. Removing a bad image from the set requires a reason, and
		// relabelling it as good would bypass that rule.
		case old.Kind.Truth() != it.Kind.Truth():
			out.Rejected = append(out.Rejected, fmt.Sprintf("%s is the same image as %s, which is labelled %s: "+
				"remove item %s first if that is wrong", it.Name(), old.Name(), old.Kind.Truth(), old.ID))
			continue
		case old.Pinned && useAfterAdding(old, it) == old.Use:
			out.Known++
			continue
		default:
			out.Known++
			err = t.Update(
				"test_items",
				[]store.Column{{"pinned", true}, {"used_for", string(useAfterAdding(old, it))}},
				store.Column{"test_set", c.Set},
				store.Column{"id", it.ID},
			)
		}
		if err != nil {
			return err
		}
		known[it.ID] = it
		changed = append(changed, it)
		count(it)
	}
	switch {
	case len(changed) == 0:
		return nil
	case pinned.Items > MaxPinnedItems || pinned.Bytes > maxPinnedBytes:
		return fmt.Errorf(
			"%w: test set %s may have %d added images with %d GiB in all: remove some, or use a second set",
			inspection.ErrRefused, c.Set, MaxPinnedItems, maxPinnedBytes>>30,
		)
	}
	e := testSetEntry("testset.add", c, changed)
	e.After = listTestItems(changed)
	return c.audit(t, e)
}

// givesFirstLabel reports whether a file that the set has without a label is added again with a label.
func givesFirstLabel(old, added inspection.TestItem) bool {
	return old.Kind == inspection.TestUndecided && added.Kind != old.Kind && added.Result == ""
}

// replaceUnlabelled replaces a file that has no label by its labelled copy. A reservation for testing stays, and so
// do the classes of the regions and the boxes of the parts.
func replaceUnlabelled(t *store.Tx, set string, old, labelled inspection.TestItem) error {
	if old.Use == inspection.UseTesting {
		labelled.Use = old.Use
	}
	if len(old.Classes) > 0 || old.PartLabels != nil {
		labelled.Classes = old.Classes
		labelled.PartLabels = old.PartLabels
		labelled.Use = old.Use
	}
	if _, err := t.Exec("DELETE FROM test_items WHERE test_set = $1 AND id = $2", set, old.ID); err != nil {
		return err
	}
	return insertTestItem(t, set, labelled)
}

// useAfterAdding returns the use of an item that is added a second time. That can reserve an image for which no use was
// chosen. It never moves an image to teaching, because only Service.Update checks who may do so.
func useAfterAdding(old, added inspection.TestItem) inspection.ImageUse {
	if old.Use == "" && added.Use == inspection.UseTesting {
		return added.Use
	}
	return old.Use
}

func insertTestItem(t *store.Tx, set string, it inspection.TestItem) error {
	image, err := json.Marshal(it.Image)
	if err != nil {
		return err
	}
	frame, err := json.Marshal(it.Frame)
	if err != nil {
		return err
	}
	label, err := labelColumns(it)
	if err != nil {
		return err
	}
	if it.Image.State != inspection.ImageKept {
		it.Image.SHA256 = ""
	}
	return t.Insert("test_items", append(label, []store.Column{
		{"test_set", set},
		{"id", it.ID},
		{"pinned", it.Pinned},
		{"image_state", it.Image.State.String()},
		{"image_size", it.Image.Size},
		{"sha256", it.Image.SHA256},
		{"missing", it.Missing},
		{"file", it.File},
		{"used_for", string(it.Use)},
		{"serial", it.Serial},
		{"author", it.By},
		{"at", store.Micros(it.At)},
		{"image", string(image)},
		{"frame", string(frame)},
	}...))
}

// labelColumns returns the columns that a disposition can change.
func labelColumns(it inspection.TestItem) ([]store.Column, error) {
	decided, err := json.Marshal(decidedColumn{it.Decided, it.Classes, it.Proposed, it.Paths, it.PartLabels})
	if err != nil {
		return nil, err
	}
	boxes, err := json.Marshal(it.Boxes)
	return []store.Column{
		{"kind", string(it.Kind)},
		{"priority", priority(it)},
		{"class", it.Class},
		{"boxes", string(boxes)},
		{"decided", string(decided)},
	}, err
}

// RemoveTestItems atomically removes items from a set, writes an audit entry and returns the number removed. If ids is
// nil, it removes the whole set.
//
// It returns ErrNotFound for an unknown set or item, ErrInvalid if a defective item or one that a release rule counts
// is removed without a reason, and ErrForbidden if a release rule depends on the set and the actor is not an admin.
func (s SQLStore) RemoveTestItems(ctx context.Context, c Change, ids []string) (n int, err error) {
	notFound := inspection.ErrNotFound
	if from := s.withInherited(c.Set)[1:]; len(from) > 0 {
		notFound = fmt.Errorf("%w: remove inherited images from %s", notFound, strings.Join(from, " or "))
	}
	if err := s.findExcluded(ctx, &c, func(items itemsByID) { deleteItems(items, ids) }); err != nil {
		return 0, err
	}
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		if !s.mayWeaken(t, c.Set) {
			return fmt.Errorf("%w: a release rule depends on test set %s, so only an admin can remove its images: "+
				"ask one", inspection.ErrForbidden, c.Set)
		}
		action := "testset.delete"
		terms := store.Statement{"test_set = $1", []any{c.Set}}
		if ids != nil {
			action = "testset.remove"
			terms = store.Statement{
				terms.Text + " AND " + t.Dialect().InStrings("id", "$2"),
				[]any{c.Set, store.JSONList(ids)},
			}
		}
		rows, err := selectTestSummaries(terms.Text+" ORDER BY id", terms.Args...).All(t.Context(), t)
		if err != nil {
			return err
		}
		var items []inspection.TestItem
		found := map[string]bool{}
		for _, r := range rows {
			items = append(items, r.TestItem)
			found[r.ID] = true
		}
		if at := slices.IndexFunc(ids, func(id string) bool { return !found[id] }); at >= 0 {
			return fmt.Errorf("item %.40s of test set %s: %w", ids[at], c.Set, notFound)
		}
		e := testSetEntry(action, c, items)
		e.Before = listTestItems(items)
		defects := NewSet(c.Set, items).Defective()
		// Removing defective images makes it easier to release a bad recipe, so mark the audit entry as an override.
		e.Override = defects > 0
		switch n = len(items); {
		case n == 0:
			return fmt.Errorf("test set %s: %w", c.Set, notFound)
		case defects > 0 && strings.TrimSpace(c.Reason) == "":
			return fmt.Errorf("%w: this removes defective images (%d), on which no release would be checked again: "+
				"%w", inspection.ErrInvalid, defects, apierror.ErrNeedsReason)
		}
		if _, err := t.Exec("DELETE FROM test_items WHERE "+terms.Text, terms.Args...); err != nil {
			return err
		}
		const ofEmptySet = "test_set = $1 AND NOT EXISTS (SELECT 1 FROM test_items WHERE test_set = $1)"
		if _, err := t.Exec("DELETE FROM test_drops WHERE "+ofEmptySet, c.Set); err != nil {
			return err
		}
		return c.audit(t, e)
	})
	return n, err
}

// deleteItems deletes the items with the given IDs, or all items if ids is nil.
func deleteItems(items itemsByID, ids []string) {
	if ids == nil {
		clear(items)
	}
	for _, id := range ids {
		delete(items, id)
	}
}

func testSetEntry(action string, c Change, items []inspection.TestItem) inspection.AuditEntry {
	sum := NewSet(c.Set, items)
	return inspection.AuditEntry{
		Action:  action,
		Subject: c.Set,
		Actor:   inspection.Actor{Name: c.By},
		Detail:  fmt.Sprintf("%d defective, %d good", sum.Defective(), sum.Good()),
		Reason:  c.Reason,
	}
}

// listTestItems formats items for the audit log, one per line.
func listTestItems(items []inspection.TestItem) string {
	var list strings.Builder
	for _, it := range items {
		list.WriteString(strings.TrimSpace(fmt.Sprint(it.Kind, " ", it.ID, " ", it.File)) + "\n")
	}
	return list.String()
}
