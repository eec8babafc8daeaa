package testset

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/store"
)

// Follow updates the test sets after operators have decided on the given results. It relabels existing test items, and
// adds each result to its recipe's automatically collected set. It implements store.Config.OnDecisions.
//
// Follow runs in the same transaction as the disposition, so that a draft is never tested against outdated labels.
func (k *Keeper) Follow(t *store.Tx, results []inspection.ResultID) error {
	decided, err := readTruth(t, results)
	if err != nil {
		return err
	}
	ids := slices.Sorted(maps.Keys(decided))
	rows, err := selectTestItems(t.Dialect().InStrings("id", "$1"), store.JSONList(ids)).All(t.Context(), t)
	if err != nil {
		return err
	}
	if err := k.unconfirmScrapped(t, rows); err != nil {
		return err
	}
	inOwnSet := map[inspection.ResultID]bool{}
	grown := map[string]bool{}
	for _, old := range rows {
		it := decided[inspection.ResultID(old.ID)]
		if old.set == it.Frame.Recipe {
			inOwnSet[it.Result] = true
			grown[old.set] = grown[old.set] || it.Kind != old.Kind
		}
		if err := k.relabelTestItem(t, old, it); err != nil {
			return err
		}
	}
	for _, id := range ids {
		it := decided[id]
		set := it.Frame.Recipe
		// The recipe name comes from a client, and becomes the name of a test set. Ignore a name of the form
		// RECIPE:LABEL, which would select a different set.
		isRecipe := set != "" && inspection.TestSetRecipe(set) == set
		if inOwnSet[id] || it.Kind == inspection.TestUndecided || it.Frame.Simulated || !isRecipe {
			continue
		}
		grown[set] = true
		if err := insertTestItem(t, set, it); err != nil {
			return err
		}
	}
	for set, hasGrown := range grown {
		if hasGrown && err == nil {
			err = k.limitOwnSet(t, set)
		}
	}
	return err
}

// relabelTestItem updates an item's label. An item that becomes undecided is deleted, unless a user added it
// explicitly.
func (k *Keeper) relabelTestItem(t *store.Tx, old testItemRow, now inspection.TestItem) error {
	// A bulk disposition labels no image, so it does not replace the label that an engineer gave.
	if old.Pinned && now.By == "" {
		return nil
	}
	// An operator who frees a part has not said that the engineer gave it the wrong class.
	if HasFailingClass(old.TestItem) && now.Kind.Truth() != inspection.TruthDefective {
		return nil
	}
	// If the new label would make a protected test set easier to pass, keep the old label unless the user is an admin.
	// Do not return an error: the disposition must still take effect for the part, because production cannot wait for
	// an admin.
	if kept, added := keepEvidence(old.TestItem, now); added && !k.mayWeaken(t, old.set) {
		err := t.Audit(inspection.AuditEntry{
			Action:  "testset.keep",
			Subject: old.set,
			Actor:   inspection.Actor{Name: now.By},
			Detail: fmt.Sprintf("the decision on result %s has changed, but a release rule depends on its label %s: "+
				"an admin can remove the item", old.ID, old.Kind),
		})
		if err != nil {
			return err
		}
		now = kept
	}
	if old.Kind.Truth() == inspection.TruthDefective && now.Kind.Truth() != inspection.TruthDefective {
		err := t.Audit(inspection.AuditEntry{
			Action:  "testset.relabel",
			Subject: old.set,
			Actor:   inspection.Actor{Name: now.By},
			Before:  string(old.Kind),
			After:   string(now.Kind),
			Detail:  fmt.Sprintf("result %s is no longer a confirmed defect", old.ID),
		})
		if err != nil {
			return err
		}
	}
	if now.Kind == inspection.TestUndecided && !old.Pinned {
		_, err := t.Exec("DELETE FROM test_items WHERE test_set = $1 AND id = $2", old.set, old.ID)
		return err
	}
	now.Classes = old.Classes // An operator only proposes a class, and takes none away.
	now.PartLabels = old.PartLabels
	label, err := labelColumns(now)
	if err != nil {
		return err
	}
	// A rollback tries the defects that were confirmed after a given time, so a new defect gets the decision's time.
	isNewDefect := old.Kind.Truth() != inspection.TruthDefective && now.Kind.Truth() == inspection.TruthDefective
	if !old.Pinned || isNewDefect {
		label = append(label, store.Column{"author", now.By}, store.Column{"at", store.Micros(now.At)})
	}
	return t.Update("test_items", label, store.Column{"test_set", old.set}, store.Column{"id", old.ID})
}

// priority ranks items for eviction from a full test set, lowest first. Most items are ranked by time, so the oldest go
// first.
//
// Good parts are ranked by a hash of their ID, so that those that remain are a uniform sample, and are the same on
// every node (bottom-k sampling).
func priority(it inspection.TestItem) int64 {
	if it.Kind != inspection.TestGood {
		return it.At.UnixMicro()
	}
	sum := sha256.Sum256([]byte(it.ID))
	return int64(binary.BigEndian.Uint64(sum[:]) >> 1)
}

// limitOwnSet evicts items from a recipe's automatically collected test set until each kind of item is within
// k.OwnLimit. It records how many it evicted. Items whose image is lost are counted separately, so that they do not
// displace usable items. Learned items stay, so a set may exceed the limit by as many items as its models have learned.
func (k *Keeper) limitOwnSet(t *store.Tx, set string) error {
	const beyond = `(SELECT id, kind, image_state, row_number() OVER w AS place, sum(image_size) OVER w AS bytes
			FROM test_items WHERE test_set = $1 AND pinned = 0
			WINDOW w AS (PARTITION BY kind, image_state = 'lost' ORDER BY priority DESC, id)) ranked
		WHERE place > $2 OR place > 1 AND image_state <> 'lost' AND CAST(bytes AS BIGINT) > $3`
	limit := cmp.Or(k.OwnLimit, Limit{Items: 500, Bytes: 512 << 20})
	excess, err := store.SelectRows(func(it *inspection.TestItem) []store.Column {
		return []store.Column{{"id", &it.ID}, {"kind", &it.Kind}}
	}, beyond, set, limit.Items, limit.Bytes).All(t.Context(), t)
	if err == nil && len(excess) > 0 {
		excess, err = k.withoutLearned(t, excess)
	}
	if err != nil {
		return err
	}
	for _, it := range excess {
		if _, err := t.Exec("DELETE FROM test_items WHERE test_set = $1 AND id = $2", set, it.ID); err != nil {
			return err
		}
		key := []store.Column{{"test_set", set}, {"kind", string(it.Kind)}}
		if err := t.Increment("test_drops", key, []store.Column{{"items", 1}}); err != nil {
			return err
		}
	}
	// Evictions from a test set are routine on a busy line. Audit only those of escapes, which are rare and valuable.
	escapes := slices.DeleteFunc(excess, func(it inspection.TestItem) bool { return it.Kind != inspection.TestEscape })
	if len(escapes) == 0 {
		return nil
	}
	return t.Audit(inspection.AuditEntry{
		Action:  "testset.drop",
		Subject: set,
		Before:  listTestItems(escapes),
		Detail:  "the set is full, and newer escapes have displaced the oldest",
	})
}

// readTruth converts the given results to labelled test items. It may return extra items: if an operator judged a whole
// part bad, all frames covered by that disposition have to be labelled together.
func readTruth(t *store.Tx, ids []inspection.ResultID) (map[inspection.ResultID]inspection.TestItem, error) {
	rows, err := readResults(t.Context(), t, ids)
	if err != nil {
		return nil, err
	}
	items := map[inspection.ResultID]inspection.TestItem{}
	for _, r := range rows {
		if _, done := items[r.ID]; done {
			continue
		}
		frames, err := framesJudgedWith(t, r)
		if err != nil {
			return nil, err
		}
		for _, f := range append(slices.Clip(frames), r) {
			it := truth.Item(f, frames)
			it.Serial = f.Frame.Serial
			items[f.ID] = it
		}
	}
	return items, nil
}

// readResults returns those of the results that the database has.
func readResults[ID ~string](ctx context.Context, q store.Querier, ids []ID) ([]inspection.Result, error) {
	from := q.Dialect().StringTable("$1", "wanted") + q.Dialect().LookupJoin("results", "r", "r.id = wanted.value")
	distinct := slices.Compact(slices.Sorted(slices.Values(ids)))
	return store.ReadResults(ctx, q, from, store.JSONList(distinct))
}

// framesJudgedWith returns the frames that were judged bad together with r, by a single disposition about their part.
func framesJudgedWith(t *store.Tx, r inspection.Result) (frames []inspection.Result, _ error) {
	shared := func(d inspection.Disposition) bool {
		return d.Kind == inspection.JudgedBad && d.Bulk == "" &&
			slices.ContainsFunc(r.Dispositions, func(own inspection.Disposition) bool { return own.ID == d.ID })
	}
	if !slices.ContainsFunc(r.Dispositions, shared) {
		return nil, nil
	}
	rows, err := store.FramesOfPart(t.Context(), t, r.ID)
	for _, o := range rows {
		if slices.ContainsFunc(o.Dispositions, shared) {
			frames = append(frames, o)
		}
	}
	return frames, err
}
