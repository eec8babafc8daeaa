package store

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// maxRepairStations bounds the stations at which one repair is recorded.
const maxRepairStations = 32

// Repair durably records that a part was repaired, and returns the run that decides at each station concerned. Without
// r.Line and r.Station, those are the stations at which a finding stands against the serial, or else all that have
// seen it. lines limits them further, unless it is empty. The repair is dated now, and gets an id if it has none.
//
// A repeated id is ignored. Errors: ErrInvalid, ErrNotFound for a serial without a run, and those of
// inspection.Part.AddRepair.
func (s *Store) Repair(ctx context.Context, r inspection.Repair, lines ...string) ([]inspection.Part, error) {
	if err := r.Validate(); err != nil {
		return nil, err
	}
	if r.ID == "" {
		r.ID = rand.Text()
	}
	r.At = s.cfg.Now().UTC().Truncate(time.Microsecond)
	r.Instant = s.CaptureTime(inspection.Capture{Received: time.Now()}).Latest
	var runs []*partRow
	err := s.w.transact(ctx, func(t *tx) (err error) {
		if runs, err = t.runsToRepair(r, lines); err != nil {
			return err
		}
		for _, p := range runs {
			if err := t.addRepair(p, r); err != nil {
				return err
			}
		}
		return loadResultIDs(t.ctx, t, runs)
	})
	if err != nil {
		return nil, fmt.Errorf("store: repair of part %q: %w", r.Serial, err)
	}
	s.changes.Notify()
	parts := make([]inspection.Part, len(runs))
	for i, p := range runs {
		parts[i] = p.Part
	}
	return parts, nil
}

// runsToRepair returns the deciding run of each station that a repair concerns.
func (t *tx) runsToRepair(r inspection.Repair, lines []string) ([]*partRow, error) {
	from := t.dialect().indexed("parts p", "parts_current") +
		" WHERE p.serial = $1 AND p.serial <> '' AND p.superseded_by = 0 AND p.replaced = 0"
	runs, err := selectParts(from, r.Serial).all(t.ctx, t)
	if err != nil {
		return nil, err
	}
	runs = slices.DeleteFunc(runs, func(p *partRow) bool {
		return p.Master || r.Line != "" && p.Line != r.Line ||
			r.Station != "" && p.Station != r.Station ||
			len(lines) > 0 && !slices.Contains(lines, p.Line)
	})
	hasRepair := func(p *partRow) bool {
		return slices.ContainsFunc(p.Repairs, func(known inspection.Repair) bool {
			return known.ID == r.ID
		})
	}
	hasFinding := func(p *partRow) bool { return len(p.StandingFindings()) > 0 }
	// A retry must not reach a station at which the part has failed since.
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
		return nil, fmt.Errorf(
			"%w: it has no run as a product: check serial, line and station with 'assay parts'",
			inspection.ErrNotFound,
		)
	case len(runs) > maxRepairStations:
		return nil, fmt.Errorf("%w: %d stations have seen it: name line and station", inspection.ErrInvalid, len(runs))
	}
	return runs, nil
}

// addRepair records a repair with the run that decides at a station.
func (t *tx) addRepair(p *partRow, r inspection.Repair) error {
	before := p.Part
	findings := len(p.StandingFindings())
	if added, err := p.AddRepair(r); !added {
		return err
	}
	others, err := t.runsOf(&p.Part, 0)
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
	return t.audit(inspection.AuditEntry{
		Action:  "part.repair",
		Subject: r.Serial,
		Before:  fmt.Sprintf("standing findings: %d\n", findings),
		After:   fmt.Sprintf("standing findings: %d\n", len(p.StandingFindings())),
		Detail:  fmt.Sprintf("at %s/%s, repaired by %s, code %q", p.Line, p.Station, r.By, r.Code),
		Reason:  r.Note,
		Actor:   inspection.Actor{Name: r.By},
	})
}

// runsWithFindings reads the further runs that inspection.RetestPolicy.Apply needs besides p and others. unread stands
// for those beyond inspection.MaxStandingFindings, or is nil. A serial that never had a finding costs no query.
func (t *tx) runsWithFindings(p *partRow, others []*partRow) (runs []*partRow, unread *partRow, err error) {
	if p.Carrier {
		return nil, nil, nil
	}
	known := append(slices.Clip(others), p)
	isKnown := func(n int64) bool {
		return slices.ContainsFunc(slices.Concat(known, runs), func(r *partRow) bool {
			return r.n == n
		})
	}
	if slices.ContainsFunc(known, func(r *partRow) bool {
		return len(r.Inherited) > 0
	}) {
		from := t.dialect().indexed("parts p", "parts_standing") + hasStationSerial +
			" AND p.standing = 1 ORDER BY p.n DESC LIMIT $4"
		standing, err := selectParts(from, p.Serial, p.Line, p.Station, inspection.MaxStandingFindings+1).all(t.ctx, t)
		if err != nil {
			return nil, nil, err
		}
		if len(standing) > inspection.MaxStandingFindings {
			unread = standing[inspection.MaxStandingFindings]
			standing = standing[:inspection.MaxStandingFindings]
		}
		runs = slices.DeleteFunc(standing, func(r *partRow) bool {
			return isKnown(r.n)
		})
	}
	for _, cleared := range p.Cleared {
		if isKnown(cleared.Run) {
			continue
		}
		r, err := partByNumber(cleared.Run).first(t.ctx, t)
		if err != nil {
			return nil, nil, err
		}
		if r != nil { // retention may have deleted it
			runs = append(runs, r)
		}
	}
	return runs, unread, nil
}

// applyRepairAndRetests applies a repair, which may be nil, and the retest policy to the runs of a serial. It returns
// the runs whose findings count for the others.
func (t *tx) applyRepairAndRetests(
	runs []*partRow,
	unread *partRow,
	repair *inspection.Repair,
) (parts []*inspection.Part) {
	for _, r := range runs {
		if repair != nil {
			r.MarkRepaired(*repair)
		}
		if !r.Carrier {
			parts = append(parts, &r.Part)
		}
	}
	t.rules.Retests.Apply(parts)
	if unread != nil {
		parts = append(parts, &unread.Part)
	}
	return parts
}
