package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// maxRepairStations is the maximum number of stations to which one repair may apply.
const maxRepairStations = 32

// Repair durably records that a part was repaired just now.
//
// If r names no line and station, the repair affects the stations where the part has an unresolved finding or, failing
// that, all stations that inspected it. Stations outside r.Lines are never affected.
//
// Repeating a repair with the same r.ID has no effect. Without an ID, the same holds for an identical repair within
// trace.RetryWindow, and any other repair gets a random ID. The error is ErrInvalid, ErrNotFound if the serial was
// never inspected, or an error from trace.Run.AddRepair.
func (s *Store) Repair(ctx context.Context, r trace.Repair) (outcome trace.RepairOutcome, _ error) {
	if err := r.Validate(); err != nil {
		return outcome, err
	}
	r.At = s.cfg.Now().UTC().Truncate(time.Microsecond)
	r.Instant = s.CaptureTime(inspection.Capture{Received: time.Now()}).Latest
	if j := s.w.journal.Load(); j != nil {
		j.yieldToBacklog(ctx)
	}
	var runs []*runRow
	var added bool
	err := s.w.transact(ctx, func(t *Tx) (err error) {
		if runs, added, err = t.recordRepair(r); err != nil {
			return err
		}
		return loadResultIDs(t.ctx, t, runs)
	})
	if err != nil {
		return outcome, fmt.Errorf("store: repair of part %q: %w", r.Serial, err)
	}
	s.changes.Notify()
	outcome.Repeated = !added
	for _, run := range runs {
		outcome.Runs = append(outcome.Runs, run.Run)
	}
	return outcome, nil
}

// recordRepair adds repair r to the runs to which it applies, and returns those runs. The result `added` is false if r
// was already recorded.
func (t *Tx) recordRepair(r trace.Repair) (runs []*runRow, added bool, err error) {
	retried, err := t.retriedRepair(r)
	if err != nil {
		return nil, false, err
	}
	r.ID = cmp.Or(r.ID, retried, rand.Text())
	if runs, err = t.runsToRepair(r); err != nil || retried != "" {
		return runs, false, err
	}
	if len(runs) == 1 && t.w.shared { // This is the usual case, and it saves three round trips under the write lock.
		t.prefetchChanges(runs)
		t.prefetch(transactionScope{}, auditHeadQuery.Statement)
	}
	for i, run := range runs {
		// Reload the run, because an earlier iteration may have changed it.
		if runs[i], err = runByNumber(run.n).One(t.ctx, t); err != nil {
			return nil, false, err
		}
		known := len(runs[i].Repairs)
		if err := t.addRepair(runs[i], r); err != nil {
			return nil, false, err
		}
		added = added || len(runs[i].Repairs) > known
	}
	return runs, added, nil
}

// runsToRepair returns the runs to which repair r applies: the part's current run at each affected station.
func (t *Tx) runsToRepair(r trace.Repair) ([]*runRow, error) {
	runs, err := selectRuns(currentRuns(t.Dialect(), "$1")+" AND p.replaced = 0", r.Serial).All(t.ctx, t)
	if err != nil {
		return nil, err
	}
	runs = slices.DeleteFunc(runs, func(run *runRow) bool {
		return run.IsChallengePart || r.Line != "" && run.Line != r.Line ||
			r.Station != "" && run.Station != r.Station || !r.CoversLine(run.Line)
	})
	hasRepair := func(run *runRow) bool {
		return slices.ContainsFunc(run.Repairs, func(known trace.Repair) bool {
			return known.ID == r.ID
		})
	}
	// A defect is also listed at stations other than the one that found it. The repair belongs with the original, so
	// hasFinding ignores such a copy if the original is also in runs.
	all := slices.Clone(runs)
	hasFinding := func(run *runRow) bool {
		return slices.ContainsFunc(run.UnresolvedFindings(), func(f trace.UnresolvedFinding) bool {
			return !slices.ContainsFunc(all, func(origin *runRow) bool {
				sameStation := origin.Line == f.Line && origin.Station == f.Station
				return origin != run && sameStation && t.rules.Findings.SamePart(&run.Run, &origin.Run)
			})
		})
	}
	// Choose the runs to mark as repaired. If some already have this repair, the call is a retry, so use only those.
	// Otherwise a retry could mark a newer failure as repaired. On a first call, prefer the runs with an unresolved
	// finding.
	for _, concerned := range [...]func(*runRow) bool{hasRepair, hasFinding} {
		if slices.ContainsFunc(runs, concerned) {
			runs = slices.DeleteFunc(runs, func(run *runRow) bool {
				return !concerned(run)
			})
			break
		}
	}
	switch {
	case len(runs) == 0:
		return nil, fmt.Errorf("%w: it has no production run: check serial, line and station with 'assay parts'",
			inspection.ErrNotFound)
	case slices.ContainsFunc(runs, func(run *runRow) bool { return !t.rules.Findings.SamePart(&run.Run, &runs[0].Run) }):
		return nil, fmt.Errorf("%w: several products have this serial: name line and station", inspection.ErrInvalid)
	case len(runs) > maxRepairStations:
		return nil, fmt.Errorf("%w: %d stations have seen it: name line and station", inspection.ErrInvalid, len(runs))
	}
	return runs, nil
}

// addRepair adds repair r to the run, saves the run, and writes an audit entry.
func (t *Tx) addRepair(run *runRow, r trace.Repair) error {
	before := run.Run
	findings := len(run.UnresolvedFindings())
	if added, err := run.AddRepair(r); !added {
		return err
	}
	others, err := t.runsOf(stationSerialOf(&run.Run))
	if err != nil {
		return err
	}
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	if err := t.saveRun(run, others, runChange{before: before, revision: revision, repair: &r}); err != nil {
		return err
	}
	return t.Audit(inspection.AuditEntry{
		Action:  "part.repair",
		Subject: r.Serial,
		Before:  fmt.Sprintf("standing findings: %d\n", findings),
		After:   fmt.Sprintf("standing findings: %d\n", len(run.UnresolvedFindings())),
		Detail:  fmt.Sprintf("at %s/%s, repaired by %s, code %q", run.Line, run.Station, r.By, r.Code),
		Reason:  r.Note,
		Actor:   inspection.Actor{Name: r.By},
	})
}
