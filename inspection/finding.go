package inspection

import (
	"slices"
)

// Finding is a reason against a frame that a later run does not end by itself. A frame that was merely not inspected
// has none. The values rise with what it takes to end them; see RetestPolicy.Apply.
type Finding uint8

// The findings.
const (
	FindingCalled Finding = iota + 1 // a model's FAIL or REVIEW
	FindingBad                       // an operator's judged_bad, real defect or escape
	FindingHeld                      // an operator's hold
)

// FrameState is what a frame counts as in its part. It is comparable.
type FrameState struct {
	Verdict Verdict
	// Findings counts the frame's findings by kind. Each rejection counts, because a further one needs a further repair.
	Findings [FindingHeld + 1]int
}

// HasFinding reports whether the frame has any finding.
func (s FrameState) HasFinding() bool { return s != FrameState{Verdict: s.Verdict} }

// State returns what a result with all its evidence counts as in its part.
func (r *Result) State() FrameState {
	state := FrameState{Verdict: r.Effective.Verdict}
	if state.Verdict == Pass {
		return state
	}
	review := applyDispositions(r.Dispositions)
	if callsDefect(r.Judgements, review) {
		state.Findings[FindingCalled] = 1
	}
	for _, d := range ActiveDispositions(r.Dispositions) {
		if review.bad && (d.Kind == JudgedBad || d.Kind == RealDefect || d.Kind == Escape) {
			state.Findings[FindingBad]++
		}
	}
	if review.frame == Inconclusive {
		state.Findings[FindingHeld] = 1
	}
	return state
}

// callsDefect reports whether a model's FAIL or REVIEW remains after the false calls. A fallback is neither.
func callsDefect(js []Judgement, review reviewState) bool {
	for i, j := range js {
		modelRan := j.Source == SourceModel || j.Source == SourceRule
		verdict := effectWithoutFalseCalls(i, j, review.falseCalls).Verdict
		if modelRan && j.Role != RoleShadow && (verdict == Fail || verdict == Review) {
			return true
		}
	}
	return false
}

// Frozen reports whether the node knows that the camera repeated an earlier image, which shows another part.
func (r *Result) Frozen() bool {
	return slices.ContainsFunc(r.Judgements, func(j Judgement) bool {
		return j.Reason == ReasonRepeatedImage || j.Facts != nil && j.Facts.Repeated
	})
}

// Unjudged reports whether a frame's image shows its part, and neither a model nor a person has judged it. The same
// image may then be sent again in its place.
func (r *Result) Unjudged() bool {
	if r.Frozen() || r.State().HasFinding() || len(ActiveDispositions(r.Dispositions)) > 0 {
		return false
	}
	return !slices.ContainsFunc(r.Judgements, func(j Judgement) bool {
		return j.Source == SourceModel || j.Reason == ReasonArming || j.Reason == ReasonConflict
	})
}

// ViewFinding sums up the findings of one kind in one view of a run, and what has happened since.
type ViewFinding struct {
	View  string  `json:"view,omitempty"`
	Kind  Finding `json:"kind"`
	Count int     `json:"count"`
	Since Instant `json:"since"` // when the node learned of the last one

	Repaired  Instant  `json:"repaired,omitempty"` // the first repair since then; 0: none
	Retests   []Retest `json:"retests,omitempty"`  // the later runs that count towards RetestPolicy.MaxRetests
	ClearedBy int64    `json:"cleared,omitempty"`  // Part.Number of the run that ended it; 0: it stands
}

// Retest is a later run that shows the view of a finding.
type Retest struct {
	Run   int64   `json:"run"`   // Part.Number
	Taken Instant `json:"taken"` // at the latest
}

// CountFindings recounts a frame of a view whose state changed, as the node learned at the given instant. was is the
// zero value for a frame that joins the part.
func (p *Part) CountFindings(view string, was, is FrameState, at Instant) {
	for kind := FindingCalled; kind <= FindingHeld; kind++ {
		p.addFindings(view, kind, is.Findings[kind]-was.Findings[kind], at)
	}
}

// addFindings adds n findings, or takes -n away. Like Part.tally, it bounds the number of views.
func (p *Part) addFindings(view string, kind Finding, n int, at Instant) {
	if n == 0 {
		return
	}
	index := func() int {
		return slices.IndexFunc(p.Findings, func(f ViewFinding) bool { return f.View == view && f.Kind == kind })
	}
	if index() < 0 && len(p.Views) >= maxPartViews && !p.hasView(view) {
		view = ""
	}
	if index() < 0 {
		p.Findings = append(slices.Clip(p.Findings), ViewFinding{View: view, Kind: kind})
	}
	f := &p.Findings[index()]
	f.Count += n
	if n > 0 { // what was repaired or cleared before says nothing about a new finding
		*f = ViewFinding{View: view, Kind: kind, Count: f.Count, Since: max(f.Since, at)}
	}
	p.Findings = slices.DeleteFunc(p.Findings, func(f ViewFinding) bool { return f.Count <= 0 })
}

// Stands reports whether the run has a finding that nothing has ended.
func (p *Part) Stands() bool {
	return slices.ContainsFunc(p.Findings, func(f ViewFinding) bool { return f.ClearedBy == 0 })
}

// StandingFinding is a finding that keeps a serial from passing at a station.
type StandingFinding struct {
	Part     ResultID `json:"part"` // the run that has it
	Run      int      `json:"run"`
	View     string   `json:"view,omitempty"`
	Recipe   string   `json:"recipe,omitempty"`
	Kind     Finding  `json:"kind"`
	Verdict  Verdict  `json:"verdict"`            // FAIL or REVIEW
	Repaired bool     `json:"repaired,omitempty"` // a passing run of its view will end it, unless it is a hold
}

// ownStanding returns the standing findings of the run's own frames, the strongest of each view.
func (p *Part) ownStanding() (standing []StandingFinding) {
	for _, f := range p.Findings {
		outranked := slices.ContainsFunc(p.Findings, func(other ViewFinding) bool {
			return other.View == f.View && other.Kind > f.Kind && other.ClearedBy == 0
		})
		if f.ClearedBy != 0 || outranked {
			continue
		}
		verdict := Review
		if slices.ContainsFunc(p.Views, func(v ViewTally) bool { return v.View == f.View && v.Frames[Fail] > 0 }) {
			verdict = Fail
		}
		standing = append(standing, StandingFinding{
			Part:     p.ID,
			Run:      p.Run,
			View:     f.View,
			Recipe:   p.Recipe,
			Kind:     f.Kind,
			Verdict:  verdict,
			Repaired: f.Repaired != 0,
		})
	}
	return standing
}

// Standing returns the findings that keep the run from passing: its own, then those of the serial's other runs.
func (p *Part) Standing() []StandingFinding { return append(p.ownStanding(), p.Inherited...) }
