package store

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// trackDecision notes that a result has a new disposition. One that was only ever decided in bulk is in no test set.
func (t *Tx) trackDecision(r *resultRow) {
	if slices.ContainsFunc(r.Dispositions, func(d inspection.Disposition) bool { return d.Bulk == "" }) {
		t.decided = append(t.decided, r.ID)
	}
}

// reportDecisions calls Config.OnDecisions, if the transaction has recorded any.
func (t *Tx) reportDecisions() error {
	if len(t.decided) == 0 || t.w.onDecisions == nil {
		return nil
	}
	decided, err := t.ReadTruth(t.decided)
	if err != nil {
		return err
	}
	t.decided = nil
	return t.w.onDecisions(t, decided)
}

// ReadTruth returns results as test items. It adds the other frames of a part that may have been judged bad as a whole,
// because their truth depends on each other.
func (t *Tx) ReadTruth(ids []inspection.ResultID) (map[inspection.ResultID]inspection.TestItem, error) {
	from := t.Dialect().StringTable("$1", "wanted") + t.Dialect().LookupJoin("results", "r", "r.id = wanted.value")
	distinct := slices.Compact(slices.Sorted(slices.Values(ids)))
	rows, err := readWithEvidence(t.ctx, t, selectResults(from, JSONList(distinct)))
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
func (t *Tx) framesJudgedWith(r *resultRow) (frames []inspection.Result, _ error) {
	shared := func(d inspection.Disposition) bool {
		return d.Kind == inspection.JudgedBad && d.Bulk == "" &&
			slices.ContainsFunc(r.Dispositions, func(own inspection.Disposition) bool { return own.ID == d.ID })
	}
	if r.part == 0 || !slices.ContainsFunc(r.Dispositions, shared) {
		return nil, nil
	}
	p, err := partByNumber(r.part).First(t.ctx, t)
	if err != nil || p == nil || p.Frames() < 2 {
		return nil, err
	}
	from, args := p.framesClause(t.Dialect())
	rows, err := readWithEvidence(t.ctx, t, selectResults(from, args...))
	for _, o := range rows {
		if slices.ContainsFunc(o.Dispositions, shared) {
			frames = append(frames, o.Result)
		}
	}
	return frames, err
}
