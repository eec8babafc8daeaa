package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// RetestSpacing is the minimum time from a finding or retest to the retest that clears the finding. An earlier run
	// may be the next part, sent by a PLC that still holds the previous serial.
	RetestSpacing = 10 * time.Second
	// MaxStandingFindings bounds Part.Inherited, and the runs with standing findings that are loaded for one update of
	// a serial. Findings beyond the limit remain standing.
	MaxStandingFindings = 32
	// maxRepairs bounds Part.Repairs. A new run inherits at most half as many, to leave room for its own.
	maxRepairs = 32
)

// Repair records that a part was reworked. A passing run after it clears the part's findings.
type Repair struct {
	Serial  string `json:"-"`
	Line    string `json:"-"` // empty: any
	Station string `json:"-"` // empty: any

	ID         string `json:"id"`                    // idempotency key, unique for the serial
	By         string `json:"by"`                    // who repaired the part
	RecordedBy string `json:"recorded_by,omitempty"` // the caller's credential; empty without one
	Code       string `json:"code,omitempty"`        // the plant's code for the repair
	Note       string `json:"note,omitempty"`

	// The store sets these.
	At      time.Time `json:"at"`      // of receipt
	Instant Instant   `json:"instant"` // the same, on the timeline
	After   int64     `json:"after"`   // Part.Number of the deciding run at that time
}

// Validate returns an error that wraps ErrInvalid and names the first rule that r breaks, or nil.
func (r Repair) Validate() error {
	switch {
	case r.Serial == "":
		return fmt.Errorf("%w: serial is empty: give the one that is on the repaired part", ErrInvalid)
	case r.By == "":
		return fmt.Errorf("%w: by is empty: say who repaired the part", ErrInvalid)
	case len(r.Note) > MaxComment:
		return fmt.Errorf("%w: note has %d bytes: write at most %d", ErrInvalid, len(r.Note), MaxComment)
	}
	return cmp.Or(
		ValidName("serial", r.Serial),
		ValidName("line", r.Line),
		ValidName("station", r.Station),
		ValidName("id", r.ID),
		ValidName("by", r.By),
		ValidName("code", r.Code),
	)
}

// Rework holds a run's findings and repairs. It is zero for a part that never had a finding.
type Rework struct {
	Findings []ViewFinding `json:"findings,omitempty"` // of its own frames, cleared ones included
	// Inherited are the standing findings of the serial's other runs, the strictest first. They count in Part.Verdict.
	// A run keeps those that it had when it was replaced.
	Inherited []StandingFinding `json:"inherited,omitempty"`
	Cleared   []Clearance       `json:"cleared,omitempty"` // the runs whose findings this one cleared
	Repairs   []Repair          `json:"repairs,omitempty"` // of the serial at the station so far, the oldest first
}

// Clearance names a run whose finding was cleared by another run.
type Clearance struct {
	Run    int64 `json:"run"`              // Part.Number
	Retest bool  `json:"retest,omitempty"` // without a repair
}

// IsZero reports whether there is nothing to store.
func (r *Rework) IsZero() bool {
	return len(r.Findings)+len(r.Inherited)+len(r.Cleared)+len(r.Repairs) == 0
}

// Retested reports whether the run cleared a called defect without a repair.
func (r *Rework) Retested() bool {
	return slices.ContainsFunc(r.Cleared, func(c Clearance) bool { return c.Retest })
}

// AddRepair adds a repair to the deciding run. It returns false for a duplicate, ErrExists if the id belongs to a
// different repair, and ErrRefused if the list is full.
func (p *Part) AddRepair(r Repair) (added bool, err error) {
	if i := slices.IndexFunc(p.Repairs, func(known Repair) bool {
		return known.ID == r.ID
	}); i >= 0 {
		if known := p.Repairs[i]; known.By != r.By || known.Code != r.Code || known.Note != r.Note {
			return false, fmt.Errorf(
				"%w: repair %q has different content: give every repair its own id",
				ErrExists,
				r.ID,
			)
		}
		return false, nil
	}
	if len(p.Repairs) >= maxRepairs {
		return false, fmt.Errorf(
			"%w: the part has %d repairs: measure it before you record more",
			ErrRefused,
			maxRepairs,
		)
	}
	r.After = p.Number
	p.Repairs = append(slices.Clip(p.Repairs), r)
	return true, nil
}

// InheritRepairs copies the latest repairs from the previous deciding run.
func (p *Part) InheritRepairs(previous *Part) {
	for _, r := range previous.Repairs[max(0, len(previous.Repairs)-maxRepairs/2):] {
		if !slices.ContainsFunc(p.Repairs, func(known Repair) bool {
			return known.ID == r.ID
		}) {
			p.Repairs = append(slices.Clip(p.Repairs), r)
		}
	}
}

// MarkRepaired marks the findings that existed at the time of the repair as repaired. It also closes the run's time
// window, so the next image always starts a new run.
func (p *Part) MarkRepaired(r Repair) {
	for i := range p.Findings {
		f := &p.Findings[i]
		if f.ClearedBy != 0 || f.Repaired != 0 || f.Since > r.Instant {
			continue
		}
		f.Repaired = r.Instant
		if r.Instant < p.Order.Until {
			p.Until = p.Until.Add(r.Instant.Sub(p.Order.Until))
			p.Order.Until = r.Instant
		}
	}
}

// RepairedBefore reports whether a finding of the run was repaired before an image was taken.
func (p *Part) RepairedBefore(taken Instant) bool {
	return slices.ContainsFunc(p.Findings, func(f ViewFinding) bool {
		return f.Repaired != 0 && f.Repaired < taken
	})
}

// RepairedSince reports whether the run was taken after a repair that was recorded after the given instant.
func (p *Part) RepairedSince(at Instant) bool {
	taken, _ := p.Order.StartTimes()
	return slices.ContainsFunc(p.Repairs, func(r Repair) bool {
		return at < r.Instant && r.Instant < taken
	})
}

// RetestPolicy decides which later runs clear a finding. The zero value requires a repair.
type RetestPolicy struct {
	// MaxRetests is how many runs after a called defect may clear it without a repair.
	MaxRetests int
}

// Apply determines the standing findings among the runs of one serial at one station, and sets ViewFinding.ClearedBy.
// runs must include all runs that are not superseded, that have standing findings, or that a changed run had cleared.
//
//	finding        what clears it
//	FindingCalled  a repair, then a passing run; or a passing run among the first MaxRetests
//	FindingBad     a repair, then a passing run
//	a hold         no run
//
// The passing run must show the finding's view, under the same recipe. If it stops passing, the finding stands again.
// An operator clears any finding by a disposition on its own frame; see Result.State.
func (policy RetestPolicy) Apply(runs []*Part) {
	for _, old := range runs {
		for i := range old.Findings {
			f := &old.Findings[i]
			for _, run := range runs {
				if f.ClearedBy == run.Number && !policy.clears(run, old, f) {
					f.ClearedBy = 0
					run.Cleared = slices.DeleteFunc(run.Cleared, func(c Clearance) bool {
						return c.Run == old.Number && !old.clearedBy(run)
					})
				}
			}
			for _, run := range runs {
				if f.ClearedBy == 0 && run != old {
					policy.applyRetest(run, old, f)
				}
			}
		}
	}
}

func (p *Part) clearedBy(run *Part) bool {
	return slices.ContainsFunc(p.Findings, func(f ViewFinding) bool {
		return f.ClearedBy == run.Number
	})
}

// applyRetest counts run as a retest of a standing finding of old, and clears the finding if the policy allows it.
func (policy RetestPolicy) applyRetest(run, old *Part, f *ViewFinding) {
	counted := slices.ContainsFunc(f.Retests, func(r Retest) bool {
		return r.Run == run.Number
	})
	if !counted && len(f.Retests) < policy.MaxRetests && run.Order.Latest > old.Order.Latest &&
		run.coversFinding(old, f) {
		f.Retests = append(f.Retests, Retest{Run: run.Number, Taken: run.Order.Latest})
	}
	if !policy.clears(run, old, f) {
		return
	}
	f.ClearedBy = run.Number
	if c := (Clearance{Run: old.Number, Retest: !f.repairedBefore(run)}); !slices.Contains(run.Cleared, c) {
		run.Cleared = append(run.Cleared, c)
	}
}

// clears reports whether run clears a finding of old.
func (policy RetestPolicy) clears(run, old *Part, f *ViewFinding) bool {
	if f.Kind.isHold() || run.OwnVerdict() != Pass || run.SerialInDoubt {
		return false
	}
	if !run.coversFinding(old, f) || !run.Supersedes(old) {
		return false
	}
	if f.repairedBefore(run) {
		return true
	}
	retest := slices.IndexFunc(f.Retests, func(r Retest) bool {
		return r.Run == run.Number
	})
	if f.Kind != FindingCalled || retest < 0 {
		return false
	}
	previous := f.Since
	if retest > 0 {
		previous = f.Retests[retest-1].Taken
	}
	taken, _ := run.Order.StartTimes()
	return taken.Sub(previous) >= RetestSpacing
}

func (f *ViewFinding) repairedBefore(run *Part) bool {
	taken, _ := run.Order.StartTimes()
	return f.Repaired != 0 && f.Repaired < taken
}

// coversFinding reports whether the run has an image with the view and recipe of old's finding.
func (p *Part) coversFinding(old *Part, f *ViewFinding) bool {
	if !old.Order.HasView(f.View) && f.Kind != FindingCalled {
		// an operator rejected a gap, which has no image: any image counts
		return len(p.Order.Sources) > 0
	}
	return slices.ContainsFunc(p.Order.Sources, RunSource{View: f.View, Recipe: f.Recipe}.sameSide)
}

// Inherit sets Inherited from the serial's runs, which may include p, and updates the verdict.
func (p *Part) Inherit(runs []*Part) {
	var standing []StandingFinding
	for _, other := range runs {
		if other != p {
			standing = append(standing, other.ownStandingFindings()...)
		}
	}
	slices.SortStableFunc(standing, func(a, b StandingFinding) int {
		return cmp.Or(
			cmp.Compare(b.Verdict.rank(), a.Verdict.rank()),
			cmp.Compare(b.Kind, a.Kind),
			cmp.Compare(b.Run, a.Run),
		)
	})
	p.Inherited = standing[:min(len(standing), MaxStandingFindings)]
	p.recompute()
}
