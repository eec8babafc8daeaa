package store

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// trackDecision notes that a result has a new disposition. One that was only ever decided in bulk is in no test set.
func (t *tx) trackDecision(r *resultRow) {
	if slices.ContainsFunc(r.Dispositions, func(d inspection.Disposition) bool { return d.Bulk == "" }) {
		t.decided = append(t.decided, r.ID)
	}
}

// updateTestSets gives all test items of the decided results their new truth, and adds the results to their recipes'
// own sets. It is part of the decision's transaction, so no release is checked on outdated truth.
func (t *tx) updateTestSets() error {
	if len(t.decided) == 0 {
		return nil
	}
	decided, err := t.readTruth(t.decided)
	if err != nil {
		return err
	}
	t.decided = nil
	ids := slices.Sorted(maps.Keys(decided))
	rows, err := selectTestItems(t.dialect().inStrings("id", "$1"), jsonList(ids)).all(t.ctx, t)
	if err != nil {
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
		if err := t.relabelTestItem(old, it); err != nil {
			return err
		}
	}
	for _, id := range ids {
		it := decided[id]
		set := it.Frame.Recipe
		isRecipe := set != "" && inspection.TestSetRecipe(set) == set // a frame may name any unknown recipe
		if inOwnSet[id] || it.Kind == inspection.TestUndecided || it.Frame.Simulated || !isRecipe {
			continue
		}
		grown[set] = true
		if err := t.insertTestItem(set, it); err != nil {
			return err
		}
	}
	for set, hasGrown := range grown {
		if hasGrown && err == nil {
			err = t.limitOwnSet(set)
		}
	}
	return err
}

// readTruth returns results as test items. It adds the other frames of a part that may have been judged bad as a whole,
// because their truth depends on each other.
func (t *tx) readTruth(ids []inspection.ResultID) (map[inspection.ResultID]inspection.TestItem, error) {
	from := t.dialect().stringTable("$1", "wanted") + t.dialect().lookupJoin("results", "r", "r.id = wanted.value")
	distinct := slices.Compact(slices.Sorted(slices.Values(ids)))
	rows, err := readWithEvidence(t.ctx, t, selectResults(from, jsonList(distinct)))
	if err != nil {
		return nil, err
	}
	items := map[inspection.ResultID]inspection.TestItem{}
	for _, r := range rows {
		if _, done := items[r.ID]; done {
			continue
		}
		frames, err := t.framesJudgedWith(r)
		if err != nil {
			return nil, err
		}
		for _, f := range frames {
			items[f.ID] = truth.Item(f, frames)
		}
		items[r.ID] = truth.Item(r.Result, frames)
	}
	return items, nil
}

// framesJudgedWith returns the frames of r's part that share a judged_bad with r.
func (t *tx) framesJudgedWith(r *resultRow) (frames []inspection.Result, _ error) {
	shared := func(d inspection.Disposition) bool {
		return d.Kind == inspection.JudgedBad && d.Bulk == "" &&
			slices.ContainsFunc(r.Dispositions, func(own inspection.Disposition) bool { return own.ID == d.ID })
	}
	if r.part == 0 || !slices.ContainsFunc(r.Dispositions, shared) {
		return nil, nil
	}
	p, err := partByNumber(r.part).first(t.ctx, t)
	if err != nil || p == nil || p.Frames() < 2 {
		return nil, err
	}
	from, args := p.framesClause(t.dialect())
	rows, err := readWithEvidence(t.ctx, t, selectResults(from, args...))
	for _, o := range rows {
		if slices.ContainsFunc(o.Dispositions, shared) {
			frames = append(frames, o.Result)
		}
	}
	return frames, err
}

// relabelTestItem writes an item's new truth. Without one, only an item that a person added stays.
func (t *tx) relabelTestItem(old testItemRow, now inspection.TestItem) error {
	// The decision itself stands: the line must not wait for an admin.
	if kept, added := keepEvidence(old.TestItem, now); added && !t.mayWeaken(old.set) {
		err := t.audit(inspection.AuditEntry{
			Action:  "testset.keep",
			Subject: old.set,
			Actor:   inspection.Actor{Name: now.By},
			Detail: fmt.Sprintf("the decision on result %s has changed, but a release rule rests on its label %s: "+
				"an admin can remove the item", old.ID, old.Kind),
		})
		if err != nil {
			return err
		}
		now = kept
	}
	if old.Kind.Truth() == inspection.TruthDefective && now.Kind.Truth() != inspection.TruthDefective {
		err := t.audit(inspection.AuditEntry{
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
		_, err := t.exec("DELETE FROM test_items WHERE test_set = $1 AND id = $2", old.set, old.ID)
		return err
	}
	label, err := labelColumns(now)
	if err != nil {
		return err
	}
	if !old.Pinned {
		label = append(label, column{"author", now.By}, column{"at", micros(now.At)})
	}
	return t.update("test_items", label, column{"test_set", old.set}, column{"id", old.ID})
}

// priority decides what a full own set keeps: the latest decisions, but of the good parts those with the highest hash.
// That is a uniform sample of all that were ever checked (bottom-k sampling), and the same on every node.
func priority(it inspection.TestItem) int64 {
	if it.Kind != inspection.TestGood {
		return it.At.UnixMicro()
	}
	sum := sha256.Sum256([]byte(it.ID))
	return int64(binary.BigEndian.Uint64(sum[:]) >> 1)
}

// limitOwnSet drops and counts what exceeds the limit of its kind. Items without image have a limit of their own, so
// they displace none that can be judged.
func (t *tx) limitOwnSet(set string) error {
	const beyond = `(SELECT id, kind, image_state, row_number() OVER w AS place, sum(image_size) OVER w AS bytes
			FROM test_items WHERE test_set = $1 AND pinned = 0
			WINDOW w AS (PARTITION BY kind, image_state = 'lost' ORDER BY priority DESC, id)) ranked
		WHERE place > $2 OR place > 1 AND image_state <> 'lost' AND CAST(bytes AS BIGINT) > $3`
	excess, err := selectRows(func(it *inspection.TestItem) []column {
		return []column{{"id", &it.ID}, {"kind", &it.Kind}}
	}, beyond, set, t.w.ownTestSet.Items, t.w.ownTestSet.Bytes).all(t.ctx, t)
	if err != nil {
		return err
	}
	for _, it := range excess {
		if _, err := t.exec("DELETE FROM test_items WHERE test_set = $1 AND id = $2", set, it.ID); err != nil {
			return err
		}
		key := []column{{"test_set", set}, {"kind", string(it.Kind)}}
		if err := t.increment("test_drops", key, []column{{"items", 1}}); err != nil {
			return err
		}
	}
	// Confirmed calls come and go all day on a busy line. An escape is rare, and what a release must not repeat.
	escapes := slices.DeleteFunc(excess, func(it inspection.TestItem) bool { return it.Kind != inspection.TestEscape })
	if len(escapes) == 0 {
		return nil
	}
	return t.audit(inspection.AuditEntry{
		Action:  "testset.drop",
		Subject: set,
		Before:  listTestItems(escapes),
		Detail:  "the set is full, and newer escapes have displaced the oldest",
	})
}
