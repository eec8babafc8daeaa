package trace

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// MaxUnresolvedFindings caps the length of Run.Inherited, and the number of a part's earlier runs that are loaded.
	// The cap only bounds the work: unresolved findings beyond it still keep the part from passing.
	MaxUnresolvedFindings = 32
	// maxRepairs is the maximum length of Run.Repairs. A new Run inherits at most maxRepairs/2 repairs from the part's
	// previous Run, so that there is room for more.
	maxRepairs = 32
)

// Repair records that a part was reworked. The part's defects are cleared if it passes a run after the repair.
type Repair struct {
	Serial  string `json:"-"`
	Line    string `json:"line,omitempty"`    // Line optionally limits the repair to runs on one production line.
	Station string `json:"station,omitempty"` // Station optionally limits the repair to runs at one station.
	// Lines lists the production lines that the caller may access. Empty means all lines. The repair covers nothing
	// that was found on another line, because the same serial may belong to another part there.
	Lines []string `json:"lines,omitempty"`

	ID string `json:"id"` // idempotency key, unique for the serial
	By string `json:"by"` // who repaired the part
	// RecordedBy names the authenticated caller who recorded the repair. It is empty if the caller had no credential.
	RecordedBy string `json:"recorded_by,omitempty"`
	Code       string `json:"code,omitempty"` // the plant's code for the repair
	Note       string `json:"note,omitempty"`

	// The following fields are set by the store.
	At time.Time `json:"at"` // when the repair was received
	// Instant is when the repair was received, by the store's monotonic clock.
	Instant inspection.Instant `json:"instant"`
	// After is the Run.Number of the run that determined the part's verdict when the repair was made.
	After int64 `json:"after"`
}

// RepairOutcome is the answer to a Repair.
type RepairOutcome struct {
	// Runs lists the run that determines the part's verdict at each affected station.
	Runs []Run
	// Repeated is true if the repair was already recorded. The call has then changed nothing.
	Repeated bool
}

// Validate returns an error that wraps ErrInvalid and names the first rule that r breaks, or nil.
func (r Repair) Validate() error {
	switch {
	case r.Serial == "":
		return fmt.Errorf("%w: serial is empty: give the one that is on the repaired part", inspection.ErrInvalid)
	case r.By == "":
		return fmt.Errorf("%w: by is empty: say who repaired the part", inspection.ErrInvalid)
	case len(r.Note) > inspection.MaxComment:
		return fmt.Errorf(
			"%w: note has %d bytes: write at most %d",
			inspection.ErrInvalid,
			len(r.Note),
			inspection.MaxComment,
		)
	}
	return cmp.Or(
		inspection.ValidName("serial", r.Serial),
		inspection.ValidName("line", r.Line),
		inspection.ValidName("station", r.Station),
		inspection.ValidName("id", r.ID),
		inspection.ValidName("by", r.By),
		inspection.ValidName("code", r.Code),
	)
}

// CoversLine reports whether the caller who recorded r may access the line.
func (r Repair) CoversLine(line string) bool {
	return len(r.Lines) == 0 || slices.Contains(r.Lines, line)
}

// FindingHistory tracks the findings and repairs that concern one run of a part. It is zero for a part that never had a
// finding.
type FindingHistory struct {
	// Findings lists the findings from this run's own frames, including those that have since been resolved.
	Findings []ViewFinding `json:"findings,omitempty"`
	// Inherited lists the findings from other runs of the same part that still count against this run, strictest first.
	// The list is frozen once this run is superseded.
	Inherited []UnresolvedFinding `json:"inherited,omitempty"`
	// Cleared lists the earlier runs whose defects were cleared because this run passed.
	Cleared []Clearance `json:"cleared,omitempty"`
	Repairs []Repair    `json:"repairs,omitempty"` // the part's repairs at this station, oldest first
	// OtherSerials lists any serials that were read in the images but differ from the inspected part's serial.
	OtherSerials []string `json:"other_serials,omitempty"`
}

// Clearance identifies an earlier run whose defect was cleared when the part later passed.
type Clearance struct {
	Run    int64 `json:"run"`              // Run is the Run.Number of the run that found the defect.
	Retest bool  `json:"retest,omitempty"` // Retest is true if the defect was cleared without a repair.
}

// IsZero reports whether there is nothing to store.
func (r *FindingHistory) IsZero() bool {
	return len(r.Findings)+len(r.Inherited)+len(r.Cleared)+len(r.Repairs)+len(r.OtherSerials) == 0
}

// Retested reports whether this run cleared a reported defect although the part was not repaired.
func (r *FindingHistory) Retested() bool {
	return slices.ContainsFunc(r.Cleared, func(c Clearance) bool { return c.Retest })
}

// AddRepair records a repair on `run`, which must be the run that currently determines the part's verdict. It returns
// false if the repair is already recorded. The error is ErrExists if a different repair has the same id, and ErrRefused
// if the list is full.
func (run *Run) AddRepair(r Repair) (added bool, err error) {
	sameID := func(known Repair) bool { return known.ID == r.ID }
	if i := slices.IndexFunc(run.Repairs, sameID); i >= 0 {
		if known := run.Repairs[i]; known.By != r.By || known.Code != r.Code || known.Note != r.Note {
			return false, fmt.Errorf("%w: repair %q has different content: give every repair its own id",
				inspection.ErrExists, r.ID)
		}
		return false, nil
	}
	if len(run.Repairs) >= maxRepairs {
		return false, fmt.Errorf("%w: the part has %d repairs: measure it before you record more",
			inspection.ErrRefused, maxRepairs)
	}
	r.After = run.Number
	run.Repairs = append(slices.Clip(run.Repairs), r)
	return true, nil
}

// InheritRepairs copies the most recent repairs from `previous` to `run`, when `run` replaces it as the run that
// determines the part's verdict.
func (run *Run) InheritRepairs(previous *Run) {
	for _, r := range previous.Repairs[max(0, len(previous.Repairs)-maxRepairs/2):] {
		sameID := func(known Repair) bool { return known.ID == r.ID }
		if !slices.ContainsFunc(run.Repairs, sameID) {
			run.Repairs = append(slices.Clip(run.Repairs), r)
		}
	}
}

// RepairedBefore reports whether any defect found in this run was repaired before the given capture time.
func (run *Run) RepairedBefore(taken inspection.Instant) bool {
	return slices.ContainsFunc(run.Findings, func(f ViewFinding) bool {
		return f.Repaired != 0 && f.Repaired < taken
	})
}

// RepairedSince reports whether the part got a repair that covers the line, after the given time and before this run.
func (run *Run) RepairedSince(at inspection.Instant, line string) bool {
	taken, _ := run.Order.StartTimes()
	return slices.ContainsFunc(run.Repairs, func(r Repair) bool {
		return at < r.Instant && r.Instant < taken && r.CoversLine(line)
	})
}
