package arming

import (
	"cmp"
	"context"
	"iter"
	"reflect"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
)

// Request is a handle on a controller's request to inspect one part.
type Request struct {
	station *Station
	request *request
}

// RunID returns the ID of this run. The same ID is stored with the request's frames and with the recorded part.
func (r *Request) RunID() string { return r.request.runID }

// Armed reports whether the station has started accepting images for this request. It stays false if the request
// expired in the queue.
func (r *Request) Armed() bool {
	r.station.mu.Lock()
	defer r.station.mu.Unlock()
	return !r.request.armed.IsZero()
}

// Cancel stops waiting for the part's images and makes the part UNDETERMINED. It does nothing if all required images
// have already arrived.
func (r *Request) Cancel() {
	r.station.step(func(now time.Time) {
		r.station.seq.cancel(r.request,
			"the request was cancelled before all images had arrived: inspect the part again", now)
	})
}

// Withdraw makes the part UNDETERMINED. Call it when the controller did not trigger the cameras for this part. Unlike
// Cancel, it takes effect even if all images have arrived.
func (r *Request) Withdraw() {
	r.station.step(func(now time.Time) { r.station.seq.withdraw(r.request, now) })
}

// States yields the current state and then each change, until ctx ends. While the store cannot be read, the part is
// UNDETERMINED.
func (r *Request) States(ctx context.Context) iter.Seq[trace.ArmState] {
	return func(yield func(trace.ArmState) bool) {
		s := r.station
		changed := make(chan struct{}, 1)
		s.step(func(time.Time) { s.watchers[changed] = r.request })
		defer s.step(func(time.Time) { delete(s.watchers, changed) })
		recheck := time.NewTicker(recheckInterval)
		defer recheck.Stop()
		for last := (trace.ArmState{}); ; {
			state := r.state(ctx, last)
			state.RunID = r.request.runID
			state.Phase = max(state.Phase, last.Phase)
			if ctx.Err() != nil || state != last && !yield(state) {
				return
			}
			last = state
			select {
			case <-changed:
			case <-recheck.C:
			case <-ctx.Done():
				return
			}
		}
	}
}

// progress is a snapshot of a request.
type progress struct {
	request
	// phase is how far the request has progressed. It never reaches the final phase, ArmDecided, because the verdict is
	// read separately.
	phase inspection.ArmPhase
	// inFlight is true while one of the request's frames is being processed. unrecorded is true if the request has
	// failed and the failure is not yet stored.
	inFlight, unrecorded bool
	// recent is true if the last image arrived so recently that its result may not be stored yet.
	recent bool
}

func (r *Request) progress() progress {
	s := r.station
	s.mu.Lock()
	defer s.mu.Unlock()
	p := progress{request: *r.request, inFlight: s.inFlight[r.request] > 0}
	p.recent = time.Since(p.lastImage) < s.seq.timeout
	p.unrecorded = slices.ContainsFunc(s.pending, func(e inspection.Entry) bool {
		return e.Gap != nil && e.Gap.RunID == p.runID
	})
	switch {
	case !p.closed.IsZero() || p.complete():
		p.phase = inspection.ArmInspecting
	case !p.armed.IsZero():
		p.phase = inspection.ArmArmed
	}
	return p
}

func faultState(why string) trace.ArmState {
	return trace.ArmState{
		Phase: inspection.ArmDecided,
		Fault: true,
		Why:   why,
	}
}

func (r *Request) state(ctx context.Context, last trace.ArmState) trace.ArmState {
	s, p := r.station, r.progress()
	switch {
	case p.phase < inspection.ArmInspecting:
		return trace.ArmState{Phase: p.phase}
	case p.unrecorded, p.setup && p.fault != "":
		return faultState(p.fault)
	case p.setup:
		return trace.ArmState{Phase: inspection.ArmDecided, Why: inspection.SetupRefusal, SetupMode: true}
	}
	question := interlock.Question{Line: s.name.Line, Station: s.name.Station, RunID: p.runID, Serial: p.serial}
	answer, err := s.check(ctx, question)
	// Read the request again, in case it failed while s.check was running.
	if fault := r.progress().fault; fault != p.fault {
		return faultState(fault)
	}
	if err != nil {
		return trace.ArmState{Phase: inspection.ArmDecided, Why: err.Error()}
	}
	if run := answer.Run(); p.fault == "" && (run == nil || !run.Complete || run.Frames() < p.frames) {
		return r.incompleteState(p)
	}
	return s.decidedState(ctx, p, answer, last)
}

// incompleteState returns the state of a request whose frames have not all been recorded yet.
func (r *Request) incompleteState(p progress) trace.ArmState {
	s := r.station
	switch {
	case p.armed.IsZero():
		return faultState("this node does not know the request, and its part is not complete: inspect the part again")
	case p.inFlight || p.recent:
		return trace.ArmState{Phase: inspection.ArmInspecting}
	}
	const why = "an image was not recorded, or repeats an earlier one of this serial: check assay status and the camera"
	s.step(func(now time.Time) { s.seq.fail(r.request, why, now) })
	return faultState(why)
}

// decidedState builds the final state of a request. The argument `answer` says whether the part may pass.
func (s *Station) decidedState(
	ctx context.Context,
	p progress,
	answer interlock.Decision,
	last trace.ArmState,
) trace.ArmState {
	// The database may have no record of this run yet, so fall back to an empty one. This happens if the request failed
	// and the failure is still in a node's local journal.
	run := cmp.Or(answer.Run(), &trace.Run{})
	state := trace.ArmState{
		Phase:   inspection.ArmDecided,
		OK:      answer.Allowed(),
		Verdict: run.Verdict,
		Run:     run,
	}
	if last.Run != nil && last.Run.Revision == run.Revision {
		// A refusal can change without a new revision.
		if reflect.DeepEqual(last.Run.Refusal, run.Refusal) {
			state.Run = last.Run
		}
		state.Fault = last.Fault
		state.Summary = last.Summary
	} else if err := s.readEvidence(ctx, &state); err != nil {
		return trace.ArmState{Phase: inspection.ArmDecided, Why: err.Error()}
	}
	// If the request had a fault, its measurements are invalid. The values just read may not say so, because the fault
	// can still be in a node's journal rather than in the database.
	if p.fault != "" {
		for i := range state.Summary.PLCValues {
			state.Summary.PLCValues[i].Valid = false
		}
	}
	if !answer.Allowed() {
		state.Why = cmp.Or(p.fault, answer.Why())
		if p.fault == "" {
			state.Refusal = new(answer.Problem())
			// States are compared with ==, so an unchanged refusal must keep its address.
			if reflect.DeepEqual(state.Refusal, last.Refusal) {
				state.Refusal = last.Refusal
			}
		}
		if state.Verdict == inspection.Pass {
			state.Verdict = inspection.Undetermined
		}
	}
	return state
}

// readEvidence loads the results of the part's frames, and copies their defects, faults, codes and measurements into
// state. Camera views that passed are loaded only if they may contain codes or measurements.
func (s *Station) readEvidence(ctx context.Context, state *trace.ArmState) error {
	recipe := s.recipes(ctx, state.Run.Recipe, state.Run.RecipeRevision)
	var frames []inspection.Result
	for _, view := range state.Run.Views {
		if view.Verdict() == inspection.Pass && recipe != nil && !recipe.ReadsIdentity() && !recipe.HasValues() {
			continue
		}
		for _, id := range view.Results {
			result, err := s.store.Get(ctx, id)
			if err != nil {
				return err
			}
			if result.Effective.Verdict != inspection.Pass && result.Frame.Key.Camera == inspection.ArmingCamera {
				state.Fault = true
			}
			frames = append(frames, result)
		}
	}
	state.Summary = inspection.SummarizePart(frames, recipe, func(ref inspection.RecipeRef) *inspection.Recipe {
		return s.recipes(ctx, ref.Name, ref.Revision)
	})
	return nil
}
