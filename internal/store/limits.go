package store

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// These limits keep write transactions short, because incoming frames wait for them. They cap the totals over all
// calls, because every change to a result rereads all of its judgements and dispositions.
const (
	// maxPartDispositions limits the total number of dispositions across all frames of a part.
	maxPartDispositions = 2000
	// maxEvidence is a soft limit on the length of a result's Judgements and Announced lists. Beyond the limit, an
	// entry is added only if it says something new, such as a different verdict.
	maxEvidence = 32
	// maxBoundFrames is the most frames that a part may have if it is to be given a serial number after the run.
	maxBoundFrames = 1000
)

// checkCallSize returns an error if one call would record too many dispositions.
func checkCallSize(dispositions, frames int) error {
	if dispositions*frames <= inspection.MaxDispositions {
		return nil
	}
	return fmt.Errorf("%w: the call would record %d dispositions (%d on each of %d frames), and the limit is %d: "+
		"send fewer at a time, or use a bulk decision",
		inspection.ErrInvalid, dispositions*frames, dispositions, frames, inspection.MaxDispositions)
}

// countDisposition returns an error if d, which was just added to r, gives the part too many dispositions. Some
// dispositions are exempt, because they cannot be repeated endlessly:
//   - the first disposition on a frame
//   - marking a frame as bad
//   - undoing a bulk disposition
func (t *Tx) countDisposition(r *resultRow, d inspection.Disposition) error {
	count, err := t.dispositionsOfPart(r)
	switch {
	case err != nil:
		return fmt.Errorf("count the dispositions of a part: %w", err)
	case count <= maxPartDispositions, len(r.Dispositions) == 1, d.Kind == inspection.Withdrawn && d.Bulk != "":
		return nil
	case d.Kind == inspection.JudgedBad && !inspection.IsJudgedBad(r.Dispositions[:len(r.Dispositions)-1]):
		return nil
	}
	return fmt.Errorf("%w: the part of result %s has %d dispositions, and now takes only judged_bad: "+
		"look for a client that sends its decisions again with new ids", inspection.ErrRefused, r.ID, maxPartDispositions)
}

// dispositionsOfPart returns the number of dispositions on all frames of r's part. It must be called exactly once per
// new disposition, because after the first call it just increments a cached count.
func (t *Tx) dispositionsOfPart(r *resultRow) (int, error) {
	if r.run == 0 || r.duplicate {
		return len(r.Dispositions), nil
	}
	if _, known := t.dispositions[r.run]; known {
		t.dispositions[r.run]++
		return t.dispositions[r.run], nil
	}
	run, err := runByNumber(r.run).First(t.ctx, t)
	if err != nil || run == nil {
		return len(r.Dispositions), err
	}
	from, args := run.framesClause(t.Dialect())
	query := "SELECT count(*) FROM dispositions WHERE result IN (SELECT r.n FROM " + from + ")"
	count, err := SelectValues[int](query, args...).One(t.ctx, t)
	if err != nil {
		return 0, err
	}
	if t.dispositions == nil {
		t.dispositions = map[int64]int{}
	}
	t.dispositions[r.run] = count
	return count, nil
}

// redundantJudgement reports whether j can be dropped, because the result has reached maxEvidence and already has an
// equivalent judgement.
func redundantJudgement(r *resultRow, j inspection.Judgement) bool {
	return len(r.Judgements) >= maxEvidence && len(j.Defects) == 0 &&
		slices.ContainsFunc(r.Judgements, func(known inspection.Judgement) bool {
			return len(known.Defects) == 0 && known.Kind == j.Kind &&
				known.Verdict == j.Verdict && known.Source == j.Source && known.Reason == j.Reason
		})
}

// redundantAnnouncement reports whether `a` can be dropped, because the result has reached maxEvidence and already has
// an entry with the same verdict and source. Reasons are not compared, because they are free text from a camera.
func redundantAnnouncement(r *resultRow, a inspection.Announcement) bool {
	return len(r.Announced) >= maxEvidence &&
		slices.ContainsFunc(r.Announced, func(known inspection.Announcement) bool {
			return known.Verdict == a.Verdict && known.Source == a.Source
		})
}
