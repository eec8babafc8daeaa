package store

import (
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

// Repair durably records that a part was repaired just now. For each affected station, it returns the inspection that
// determines the part's verdict there.
//
// If r names no line and station, the repair affects the stations where the part has an unresolved defect or, failing
// that, all stations that inspected it. If `lines` is given, only stations on those lines are affected.
//
// Repeating a repair with the same r.ID has no effect. An empty r.ID is replaced with a random one. The error is
// ErrInvalid, ErrNotFound if the serial was never inspected, or an error from trace.Run.AddRepair.
func (s *Store) Repair(ctx context.Context, r trace.Repair, lines ...string) ([]trace.Run, error) {
	if err := r.Validate(); err != nil {
		return nil, err
	}
	if r.ID == "" {
		r.ID = rand.Text()
	}
	r.At = s.cfg.Now().UTC().Truncate(time.Microsecond)
	r.Instant = s.CaptureTime(inspection.Capture{Received: time.Now()}).Latest
	var runs []*partRow
	err := s.w.transact(ctx, func(t *Tx) (err error) {
		if runs, err = t.runsToRepair(r, lines); err != nil {
			return err
		}
		for i, p := range runs {
			runs[i], err = partByNumber(p.n).One(t.ctx, t)
			if err != nil { // The inspection was reloaded above, because an earlier iteration may have changed it.
				return err
			}
			if err := t.addRepair(runs[i], r); err != nil {
				return err
			}
		}
		return loadResultIDs(t.ctx, t, runs)
	})
	if err != nil {
		return nil, fmt.Errorf("store: repair of part %q: %w", r.Serial, err)
	}
	s.changes.Notify()
	parts := make([]trace.Run, len(runs))
	for i, p := range runs {
		parts[i] = p.Run
	}
	return parts, nil
}

// runsToRepair returns the inspections to which repair r applies: the part's current inspection at each affected
// station.
func (t *Tx) runsToRepair(r trace.Repair, lines []string) ([]*partRow, error) {
	runs, err := selectParts(currentRuns(t.Dialect(), "$1")+" AND p.replaced = 0", r.Serial).All(t.ctx, t)
	if err != nil {
		return nil, err
	}
	runs = slices.DeleteFunc(runs, func(p *partRow) bool {
		return p.IsChallengePart || r.Line != "" && p.Line != r.Line ||
			r.Station != "" && p.Station != r.Station ||
			len(lines) > 0 && !slices.Contains(lines, p.Line)
	})
	hasRepair := func(p *partRow) bool {
		return slices.ContainsFunc(p.Repairs, func(known trace.Repair) bool {
			return known.ID == r.ID
		})
	}
	// A defect is also listed at stations other than the one that found it. The repair belongs with the original, so
	// hasFinding ignores such a copy if the original is also in runs.
	all := slices.Clone(runs)
	hasFinding := func(p *partRow) bool {
		return slices.ContainsFunc(p.StandingFindings(), func(f trace.StandingFinding) bool {
			return !slices.ContainsFunc(all, func(origin *partRow) bool {
				sameStation := origin.Line == f.Line && origin.Station == f.Station
				return origin != p && sameStation && t.rules.Findings.SamePart(&p.Run, &origin.Run)
			})
		})
	}
	// Choose the inspections to mark as repaired. If some already have this repair, the call is a retry, so use only
	// those. Otherwise a retry could mark a newer failure as repaired. On a first call, prefer the inspections with an
	// unresolved defect.
	for _, concerned := range [...]func(*partRow) bool{hasRepair, hasFinding} {
		if slices.ContainsFunc(runs, concerned) {
			runs = slices.DeleteFunc(runs, func(p *partRow) bool {
				return !concerned(p)
			})
			break
		}
	}
	switch {
	case len(runs) == 0:
		return nil, fmt.Errorf("%w: it has no production run: check serial, line and station with 'assay parts'",
			inspection.ErrNotFound)
	case slices.ContainsFunc(runs, func(p *partRow) bool { return !t.rules.Findings.SamePart(&p.Run, &runs[0].Run) }):
		return nil, fmt.Errorf("%w: several products have this serial: name line and station", inspection.ErrInvalid)
	case len(runs) > maxRepairStations:
		return nil, fmt.Errorf("%w: %d stations have seen it: name line and station", inspection.ErrInvalid, len(runs))
	}
	return runs, nil
}

// addRepair adds repair r to inspection p, saves p, and writes an audit entry.
func (t *Tx) addRepair(p *partRow, r trace.Repair) error {
	before := p.Run
	findings := len(p.StandingFindings())
	if added, err := p.AddRepair(r); !added {
		return err
	}
	others, err := t.runsOf(stationSerialOf(&p.Run))
	if err != nil {
		return err
	}
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	if err := t.saveRun(p, others, runChange{before: before, revision: revision, repair: &r}); err != nil {
		return err
	}
	return t.Audit(inspection.AuditEntry{
		Action:  "part.repair",
		Subject: r.Serial,
		Before:  fmt.Sprintf("standing findings: %d\n", findings),
		After:   fmt.Sprintf("standing findings: %d\n", len(p.StandingFindings())),
		Detail:  fmt.Sprintf("at %s/%s, repaired by %s, code %q", p.Line, p.Station, r.By, r.Code),
		Reason:  r.Note,
		Actor:   inspection.Actor{Name: r.By},
	})
}
