package inspection

import (
	"cmp"
	"slices"
)

// Finding is evidence against a frame that a later passing run does not clear automatically. A frame that was merely
// not inspected has none. Higher values are harder to clear; see FindingPolicy.Apply.
type Finding uint8

// The findings.
const (
	FindingCalled    Finding = iota + 1 // a model's FAIL or REVIEW
	FindingBad                          // an operator's judged_bad, real defect or escape
	FindingHeld                         // an operator's hold
	FindingContained                    // a containment's hold
)

// IsHold reports whether only a decision on the frame ends the finding.
func (f Finding) IsHold() bool { return f >= FindingHeld }

// FrameState is a frame's contribution to its part. It is comparable with ==.
type FrameState struct {
	Verdict Verdict
	// Findings counts the frame's findings by kind. Rejections are counted individually, because each new one requires
	// a new repair.
	Findings [FindingContained + 1]int
}

// HasFinding reports whether the frame has any finding.
func (s FrameState) HasFinding() bool { return s != FrameState{Verdict: s.Verdict} }

// State returns the result's contribution to its part.
func (r *Result) State() FrameState {
	state := FrameState{Verdict: r.Effective.Verdict}
	if state.Verdict == Pass {
		return state
	}
	state.Findings[FindingContained] = len(StandingHolds(r.Judgements, r.Dispositions))
	if r.Effective.Reason == ReasonContained {
		return state // everything else about the frame was cleared
	}
	// A mismatch says nothing against any part, whatever an operator makes of it.
	dispositions := slices.DeleteFunc(ActiveDispositions(r.Dispositions), r.ConcernsMismatch)
	review := applyDispositions(dispositions)
	for _, mismatch := range mismatches(r.Judgements) {
		review.falseCalls[mismatch] = struct{}{}
	}
	if callsDefect(r.Judgements, review) {
		state.Findings[FindingCalled] = 1
	}
	for _, d := range dispositions {
		if review.bad && (d.Kind == JudgedBad || d.Kind == RealDefect || d.Kind == Escape) {
			state.Findings[FindingBad]++
		}
	}
	if review.frame == Inconclusive {
		state.Findings[FindingHeld] = 1
	}
	return state
}

// callsDefect reports whether a model's FAIL or REVIEW remains after the false calls.
func callsDefect(js []Judgement, review reviewState) bool {
	for i, j := range js {
		verdict := effectWithoutFalseCalls(i, j, review.falseCalls).Verdict
		if j.judgesItsPart() && (verdict == Fail || verdict == Review) {
			return true
		}
	}
	return false
}

// CallsDefect reports whether the judgement is a model's FAIL or REVIEW on an image of the frame's own part.
func (j Judgement) CallsDefect() bool {
	return callsDefect([]Judgement{j}, reviewState{})
}

// judgesItsPart reports whether a model evaluated an image of this frame's part. It is false for fallbacks, repeated
// images, and roles that do not count. SourceRule counts, because its FAIL or REVIEW can only come from a model's output.
func (j Judgement) judgesItsPart() bool {
	return (j.Source == SourceModel || j.Source == SourceRule) && j.Role.Counts() && !j.Frozen()
}

// Frozen reports whether the camera repeated an earlier image, which shows another part.
func (j Judgement) Frozen() bool {
	return j.Reason == ReasonRepeatedImage || j.Facts != nil && j.Facts.Repeated
}

// Frozen reports whether any judgement found the frame's image to be a repeat.
func (r *Result) Frozen() bool {
	return slices.ContainsFunc(r.Judgements, Judgement.Frozen)
}

// Resend says whether the same image is already recorded for the same part and view.
type Resend uint8

// The kinds of Resend.
const (
	NotResent      Resend = iota
	ResentJudged          // the frame counts only if it finds a new defect
	ResentUnjudged        // the frame replaces the first one; see Result.Unjudged
)

// Unjudged reports whether a frame has a valid image of its part that neither a model nor an operator has judged. A
// resend of the same image may then replace it.
func (r *Result) Unjudged() bool {
	if r.Frozen() || r.State().HasFinding() || len(ActiveDispositions(r.Dispositions)) > 0 {
		return false
	}
	return !slices.ContainsFunc(r.Judgements, func(j Judgement) bool {
		return j.Source == SourceModel && j.Role.Counts() || j.Reason == ReasonArming || j.Reason == ReasonConflict
	})
}

// ViewFinding aggregates a run's findings of one kind, view and recipe, with the later repairs and retests.
type ViewFinding struct {
	// Serial is set on the copy that counts against one of Rework.OtherSerials. That part needs its own repair.
	Serial string  `json:"serial,omitempty"`
	View   string  `json:"view,omitempty"`
	Recipe string  `json:"recipe,omitempty"`
	Kind   Finding `json:"kind"`
	Count  int     `json:"count"`
	Since  Instant `json:"since"` // when the node learned of the last one

	Repaired  Instant  `json:"repaired,omitempty"` // the first repair since then; 0: none
	Retests   []Retest `json:"retests,omitempty"`  // the later runs that count towards FindingPolicy.MaxRetests
	ClearedBy int64    `json:"cleared,omitempty"`  // Part.Number of the run that cleared it; 0: still standing
}

// Retest is a later run that shows the view of a finding.
type Retest struct {
	Run   int64   `json:"run"`   // Part.Number
	Taken Instant `json:"taken"` // latest possible capture time
}

func (f ViewFinding) sameSide(o ViewFinding) bool {
	return f.Serial == o.Serial && f.View == o.View && f.Recipe == o.Recipe
}

// CountFindings updates the finding counts after a frame's state changed from before to after, at the given instant.
// before is the zero value for a frame that is new to the part.
func (p *Part) CountFindings(f *Frame, before, after FrameState, at Instant) {
	for kind := FindingCalled; kind <= FindingContained; kind++ {
		n := after.Findings[kind] - before.Findings[kind]
		p.addFindings(ViewFinding{
			View:   f.View,
			Recipe: f.Recipe,
			Kind:   kind,
			Count:  n,
			Since:  at,
		})
	}
}

// addFindings is changeFindings for each serial that the run may show.
func (p *Part) addFindings(delta ViewFinding) {
	p.changeFindings(delta)
	for _, serial := range p.OtherSerials {
		if serial != p.Serial {
			delta.Serial = serial
			p.changeFindings(delta)
		}
	}
}

// changeFindings adds delta.Count findings, or removes them if it is negative. Beyond maxPartViews entries, new ones
// are counted together under the empty view.
func (p *Part) changeFindings(delta ViewFinding) {
	if delta.Count == 0 {
		return
	}
	index := func() int {
		return slices.IndexFunc(p.Findings, func(f ViewFinding) bool {
			return f.sameSide(delta) && f.Kind == delta.Kind
		})
	}
	if index() < 0 && len(p.Findings) >= maxPartViews {
		delta.View = ""
		delta.Recipe = ""
	}
	if index() < 0 {
		p.Findings = append(slices.Clip(p.Findings), ViewFinding{
			Serial: delta.Serial,
			View:   delta.View,
			Recipe: delta.Recipe,
			Kind:   delta.Kind,
		})
	}
	f := &p.Findings[index()]
	f.Count += delta.Count
	if delta.Count > 0 { // a new finding resets the earlier repair, retests and clearance
		*f = ViewFinding{
			Serial: f.Serial,
			View:   f.View,
			Recipe: f.Recipe,
			Kind:   f.Kind,
			Count:  f.Count,
			Since:  max(f.Since, delta.Since),
		}
	}
	p.Findings = slices.DeleteFunc(p.Findings, func(f ViewFinding) bool {
		return f.Count <= 0
	})
}

// HasStandingFindings reports whether the run has a finding that has not been cleared.
func (p *Part) HasStandingFindings() bool {
	return slices.ContainsFunc(p.Findings, func(f ViewFinding) bool {
		return f.ClearedBy == 0
	})
}

// serialOf returns the serial that a finding of the run counts against.
func (p *Part) serialOf(f ViewFinding) string { return cmp.Or(f.Serial, p.Serial) }

// StandingFinding is an uncleared finding. FindingPolicy says where it keeps a serial from passing.
type StandingFinding struct {
	Part     ResultID `json:"part"` // the run that has it
	Run      int      `json:"run"`
	View     string   `json:"view,omitempty"`
	Recipe   string   `json:"recipe,omitempty"`
	Kind     Finding  `json:"kind"`
	Verdict  Verdict  `json:"verdict"`            // FAIL or REVIEW
	Repaired bool     `json:"repaired,omitempty"` // a passing run of its view will clear it, unless it is a hold
	// AwaitsViews means that the run that inherits it will clear it, if its missing views pass.
	AwaitsViews bool `json:"awaits_views,omitempty"`

	// Line and Station are those of the run. They are set if it has another station or serial than the run that
	// inherits the finding. Serial is the run's, and is set with them.
	Line    string `json:"line,omitempty"`
	Station string `json:"station,omitempty"`
	Serial  string `json:"serial,omitempty"`
}

// FindingsAgainst returns the standing findings of the run's own frames against a serial, the strongest of each view.
func (p *Part) FindingsAgainst(serial string) (standing []StandingFinding) {
	for _, f := range p.Findings {
		outranked := slices.ContainsFunc(p.Findings, func(other ViewFinding) bool {
			return other.sameSide(f) && other.Kind > f.Kind && other.ClearedBy == 0
		})
		if f.ClearedBy != 0 || outranked || p.serialOf(f) != serial {
			continue
		}
		verdict := Review
		failsView := func(v ViewTally) bool { return v.View == f.View && v.Frames[Fail] > 0 }
		if slices.ContainsFunc(p.Views, failsView) {
			verdict = Fail
		}
		standing = append(standing, StandingFinding{
			Part:     p.ID,
			Run:      p.Run,
			View:     f.View,
			Recipe:   f.Recipe,
			Kind:     f.Kind,
			Verdict:  verdict,
			Repaired: f.Repaired != 0,
		})
	}
	return standing
}

// StandingFindings returns the findings that keep the run from passing: its own, then those of the serial's other runs.
func (p *Part) StandingFindings() []StandingFinding {
	return append(p.FindingsAgainst(p.Serial), p.Inherited...)
}
