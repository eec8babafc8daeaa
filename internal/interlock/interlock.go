// Package interlock decides whether an inspected part may leave its station.
//
// Sources.Check is the entry point. It collects facts about the part's run, applies the rules, and returns a Decision.
// Only this package can create a Decision that allows a part, so other code cannot mistake a stored PASS for
// permission. Each rule has its own file, and rules.go lists the rules in order. See ADR 0055.
//
// The package does no I/O, and is independent of storage and network protocols.
package interlock

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection/trace"
)

// Question asks whether a part may leave a station. A part may have been inspected several times, and Number or RunID
// selects one run. If neither is set, the answer is normally based on the latest run of Serial (see ADR 0027).
type Question struct {
	Line, Station string
	// Serial identifies the part. It may be empty if Number or RunID is set.
	Serial string
	// RunID, if set, identifies a run that a PLC or other line controller requested. Serial must then be the serial
	// given in that request.
	RunID string
	// Number selects a run by its number in the database. AboutRun sets it.
	Number int64

	// Recipe, if set, is the recipe that must have judged every frame of the run.
	Recipe string
	// Since, if set, requires that the run began after this time.
	Since time.Time
}

// AboutRun returns a Question about one specific recorded run. It works even if the run has no serial or run ID.
func AboutRun(run trace.Run) Question {
	q := Question{Line: run.Line, Station: run.Station, Number: run.Number}
	// Leave out the serial if it belongs to a reusable carrier, such as a pallet. Later frames with that serial show a
	// different part.
	if !run.Carrier {
		q.Serial = run.Serial
	}
	return q
}

// Sources are the functions from which Check gets its information. If any of them is nil, Check refuses every part.
type Sources struct {
	// Record reads the run and the related facts from one snapshot of the database.
	Record func(context.Context, Question) (Facts, error)
	// Frames reports the frames that the nodes have received, but not yet recorded.
	Frames PendingSource
	// Requests reports the station's PLC events that are not yet in the database, such as a new inspection request or a
	// missed trigger.
	Requests PendingSource
}

// A PendingSource takes a snapshot of the frames or PLC requests that are not yet in the database.
type PendingSource func(context.Context, Question) (Pending, error)

// Pending reports whether anything still on its way to the database, such as a frame or a PLC request, could change the
// decision about run. It answers from a snapshot taken by a PendingSource. run is never nil.
type Pending func(run *trace.Run) Fact

// NothingPending is a Pending function that always returns Clear. Use it when there is nothing to wait for, such as PLC
// requests at a station that receives none.
func NothingPending(*trace.Run) Fact { return Clear() }

// CheckFunc is the signature of Sources.Check. Other packages use it to ask whether a part may pass.
type CheckFunc func(context.Context, Question) (Decision, error)

// Check decides whether a part may pass. A part that was never inspected is refused, which is not an error.
//
// An error means that Check could not get the facts, for example inspection.ErrNotReady while the database is
// unreachable. The returned Decision then refuses the part.
func (s Sources) Check(ctx context.Context, q Question) (Decision, error) {
	// Read the uncommitted frames and requests first, and the database second. In the opposite order, anything
	// committed between the two reads would be missed.
	frames, err := s.Frames.snapshot(ctx, q)
	if err != nil {
		return Decision{}, err
	}
	requests, err := s.Requests.snapshot(ctx, q)
	if err != nil {
		return Decision{}, err
	}
	e := evidence{question: q}
	if s.Record != nil {
		if e.Facts, err = s.Record(ctx, q); err != nil {
			return Decision{}, err
		}
	}
	e.pendingFrame = frames.about(e.Run)
	e.pendingRequest = requests.about(e.Run)
	d := decide(e)
	if d.run != nil && !d.allowed {
		refused := *d.run
		refused.Refusal = d.AsRefusal()
		d.run = &refused
	}
	return d, nil
}

func (s PendingSource) snapshot(ctx context.Context, q Question) (Pending, error) {
	if s == nil {
		return nil, nil
	}
	return s(ctx, q)
}

func (p Pending) about(run *trace.Run) Fact {
	if p == nil || run == nil {
		return Fact{}
	}
	return p(run)
}
