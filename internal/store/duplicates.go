package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// sameImage returns FROM and WHERE clauses that find earlier frames with an identical image. The parameters are $1
// (serial number), $2 (line), $3 (station) and $4 (image hash). Only the last 1000 frames with that serial number are
// searched.
func sameImage(d Dialect) string {
	return "(SELECT n, part, view, line, station, image_xxh128 FROM " + d.Indexed("results", "results_serial") + `
		WHERE serial = $1 AND serial <> '' ORDER BY received DESC LIMIT 1000) r
		WHERE r.line = $2 AND r.station = $3 AND r.image_xxh128 = $4 AND r.part <> 0`
}

// defectFound is an SQL condition that selects the frames which a model or rule judged FAIL or REVIEW. Append it to the
// SQL that sameImage returns.
var defectFound = " AND EXISTS (SELECT 1 FROM judgements j WHERE j.n " + JudgementsOf("r.n") +
	" AND j.role <> 'rejudge' AND j.source IN ('model', 'rule') AND j.verdict IN ('FAIL', 'REVIEW'))"

// original describes an earlier frame with the same image as a new frame.
type original struct {
	// run is the row in the parts table to which the original frame belongs. It is 0 if no original was found.
	run             int64
	modelJudgements int
}

// originalQuery returns a query for an earlier frame with the same image and serial number. A match makes the new frame
// a duplicate. If the frame cannot be a duplicate, ok is false. The query ignores an earlier frame if:
//   - it belongs to a different view in the same run, or
//   - no defect was found in it, but a defect was found in the new frame.
func originalQuery(d Dialect, m frameInfo, run *runRow) (_ Query[original], ok bool) {
	// Never treat a frozen camera's image of a reusable carrier as a duplicate. The serial and image are the same as
	// before, but the carrier may have a new part on it, which must not inherit the old part's PASS.
	if run.Serial == "" || m.xxh128 == "" || run.Carrier && m.judged.Frozen() {
		return Query[original]{}, false
	}

	columns := func(o *original) []Column {
		count := "(SELECT count(*) FROM judgements j WHERE j.n " + JudgementsOf("r.n") +
			" AND j.role <> 'rejudge' AND j.source = 'model')"
		return []Column{{"r.part", &o.run}, {count, &o.modelJudgements}}
	}
	from := sameImage(d) + " AND (r.view = $5 OR r.part <> $6)"
	// If this frame has a defect, it is a duplicate only of a frame that had one too. Otherwise the new defect would be
	// ignored. Challenge parts are exempt, because an old image must never count as a new challenge.
	if m.judged.CallsDefect() && !run.IsChallengePart {
		from += defectFound
	}
	return SelectRows(columns, from+" LIMIT 1", run.Serial, run.Line, run.Station, m.xxh128, m.frame.View, run.n), true
}

// originalOf looks for an earlier frame with the same image as m. It returns the zero value if there is none.
func (t *Tx) originalOf(m frameInfo, run *runRow) (original, error) {
	q, ok := originalQuery(t.Dialect(), m, run)
	if !ok {
		return original{}, nil
	}
	found, err := q.First(t.ctx, t)
	if err != nil {
		return original{}, fmt.Errorf("look for the same image: %w", err)
	}
	return found, nil
}

// placeCopy decides how to record frame m, whose image and serial are the same as those of the earlier frame `of`.
// Normally m is marked as a duplicate. But if a model judged only m, then m replaces the earlier frame.
func (t *Tx) placeCopy(m frameInfo, of original, others serialRuns) (placement, error) {
	asCopy := placement{copyOf: of.run}
	if of.modelJudgements > 0 || m.judged.Source != inspection.SourceModel ||
		t.challenges.challengeParts[m.frame.Serial] {
		return asCopy, nil
	}
	counted, err := readCounted(t.ctx, t, m.frame, m.xxh128)
	if err != nil || resendOf(counted) != inspection.ResentUnjudged {
		return asCopy, err
	}
	run, err := runByNumber(counted[0].run).First(t.ctx, t)
	if err != nil || run == nil {
		return asCopy, err
	}
	return placement{run: run, others: others, replaces: counted[0]}, nil
}

// readCounted returns the recorded frames with the given image hash and with the same serial number and view as f.
// Frames that are marked as duplicates are left out.
func readCounted(ctx context.Context, q Querier, f *inspection.Frame, xxh128 string) ([]*resultRow, error) {
	from := "results r WHERE r.n IN (SELECT r.n FROM " + sameImage(
		q.Dialect(),
	) + " AND r.view = $5) AND r.duplicate = 0"
	return readWithEvidence(ctx, q, selectResults(from, f.Serial, f.Key.Line, f.Key.Station, xxh128, f.View))
}

func resendOf(counted []*resultRow) inspection.Resend {
	switch {
	case len(counted) == 1 && counted[0].Unjudged():
		return inspection.ResentUnjudged
	case slices.ContainsFunc(counted, func(r *resultRow) bool { return !r.Frozen() }):
		return inspection.ResentJudged
	}
	return inspection.NotResent
}

// IdentifiesPart reports whether f's serial stands for one part. It does not if the serial is missing, is a scanner's
// text for an unreadable code, or identifies a reusable carrier.
func (s *Store) IdentifiesPart(f *inspection.Frame) bool {
	rules := s.w.rules.Load()
	return !rules.isNoRead(f.Serial) && !rules.hasCarriers(f.Key)
}

// Resend reports whether f's image has already been recorded for the same part and view. When it cannot tell, it
// returns NotResent. That happens if the database is unreadable, or if the serial number is not unique, as with a
// reusable carrier.
func (s *Store) Resend(ctx context.Context, f *inspection.Frame, xxh128 string) inspection.Resend {
	if !s.IdentifiesPart(f) {
		return inspection.NotResent
	}
	var counted []*resultRow
	err := s.nodePool.Snapshot(ctx, func(q Querier) (err error) {
		counted, err = readCounted(ctx, q, f, xxh128)
		return err
	})
	if err != nil {
		return inspection.NotResent
	}
	return resendOf(counted)
}

// markAsDuplicate marks the frame r as a duplicate. The frame then no longer affects the verdict of `run`, and leaves
// the review queue.
func (t *Tx) markAsDuplicate(r *resultRow, run *runRow) error {
	t.stats.trackResult(r)
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	run.Remove(r.Frame.View, r.Effective.Verdict)
	_, err = t.Exec("UPDATE results SET duplicate = 1, open = 0, superseded = 0, revision = $2 WHERE n = $1",
		r.n, int64(revision))
	return err
}

// copyCounts reports whether the duplicate frame r affects its part's verdict. Duplicates are normally ignored, but
// that must not hide a defect. So a duplicate that did not pass counts if an operator has reviewed it, or if it is the
// only copy of the image in which a defect was found.
func (t *Tx) copyCounts(r *resultRow) (bool, error) {
	switch {
	case !r.duplicate || r.IsChallengePart || r.Effective.Verdict == inspection.Pass:
		return false, nil
	case len(inspection.ActiveDispositions(r.Dispositions)) > 0:
		return true, nil
	case r.run == 0 || !slices.ContainsFunc(r.Judgements, inspection.Judgement.CallsDefect):
		return false, nil
	}
	query := "SELECT r.n FROM " + sameImage(t.Dialect()) + " AND r.n <> $5" + defectFound + " LIMIT 1"
	k := r.Frame.Key
	known, err := SelectValues[int64](query, r.Frame.Serial, k.Line, k.Station, r.Image.XXH128, r.n).All(t.ctx, t)
	return len(known) == 0, err
}

// TakeDuplicate reports whether the commit that has just ended recorded a frame as a duplicate, and then forgets that
// frame. It does not read the database, so it returns false for a frame that is only in the journal, or was relayed.
func (s *Store) TakeDuplicate(key inspection.FrameKey) bool {
	_, found := s.w.duplicates.take(key)
	return found
}
