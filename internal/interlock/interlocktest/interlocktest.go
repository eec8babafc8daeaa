// Package interlocktest lets tests ask whether a part may pass, without running a whole node. Only tests may import it,
// because it skips some of the safety checks.
package interlocktest

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
)

// Record is the subset of the store's methods that the interlock needs.
type Record interface {
	InterlockFacts(context.Context, interlock.Question) (interlock.Facts, error)
}

// Over returns interlock.Sources that take all their facts from record. They never report a frame or a PLC request as
// pending.
func Over(record Record) interlock.Sources {
	idle := func(context.Context, interlock.Question) (interlock.Pending, error) {
		return interlock.NothingPending, nil
	}
	return interlock.Sources{Record: record.InterlockFacts, Frames: idle, Requests: idle}
}

// Ask checks whether the part with the given serial may pass. If the part was never inspected, Ask returns
// inspection.ErrNotFound rather than just refusing the part. Otherwise, a test that expects a refusal could succeed for
// the wrong reason.
func Ask(ctx context.Context, record Record, line, station, serial string) (interlock.Decision, error) {
	d, err := Over(record).Check(ctx, interlock.Question{Line: line, Station: station, Serial: serial})
	if err == nil && d.Run() == nil {
		err = fmt.Errorf("part %q: %w", serial, inspection.ErrNotFound)
	}
	return d, err
}

// DecidingRun returns the run that determines whether the part with the given serial may pass.
func DecidingRun(ctx context.Context, record Record, line, station, serial string) (trace.Run, error) {
	d, err := Ask(ctx, record, line, station, serial)
	if err != nil {
		return trace.Run{}, err
	}
	return *d.Run(), nil
}

// Decide applies the interlock's rules to the given run, without a database. All checks that need other data are
// treated as passed. A nil run means that the part was not inspected.
func Decide(q interlock.Question, run *trace.Run) interlock.Decision {
	// Check cannot fail, because these fake sources return no errors.
	d, _ := Over(oneRun{run}).Check(context.Background(), q)
	return d
}

type oneRun struct{ run *trace.Run }

func (r oneRun) InterlockFacts(context.Context, interlock.Question) (interlock.Facts, error) {
	return interlock.Facts{
		Run:            r.run,
		Setup:          interlock.Clear(),
		NotInspected:   interlock.RefuseIf(r.run == nil),
		ChallengePart:  interlock.Clear(),
		Suspect:        interlock.Clear(),
		Restored:       interlock.Clear(),
		RequestedAgain: interlock.Clear(),
		Stopped:        interlock.Clear(),
		Contained:      interlock.Clear(),
		Outdated:       interlock.Clear(),
		LostEvidence:   interlock.Clear(),
		CutOffNode:     interlock.Clear(),
	}, nil
}
