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
	// Findings counts the frame's findings by kind. Each rejection counts, because a further one needs a further
	// repair.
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

// judgesItsPart is false for a fallback, and for the image of a frozen camera. A model has run under SourceRule too
// if the verdict is FAIL or REVIEW.
func (j Judgement) judgesItsPart() bool {
	return (j.Source == SourceModel || j.Source == SourceRule) && j.Role != RoleShadow && !j.Frozen()
}

// Frozen reports whether the camera repeated an earlier image, which shows another part.
func (j Judgement) Frozen() bool {
	return j.Reason == ReasonRepeatedImage || j.Facts != nil && j.Facts.Repeated
}

// Frozen reports whether any judgement of the frame says so.
func (r *Result) Frozen() bool {
	return slices.ContainsFunc(r.Judgements, Judgement.Frozen)
}

// Resend says whether the record has a frame's image already, as a true image of the same part and view.
type Resend uint8

// The kinds of Resend.
const (
	NotResent      Resend = iota
	ResentJudged          // the frame counts only if it finds a new defect
	ResentUnjudged        // the frame takes the place of the first; see Result.Unjudged
)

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

// ViewFinding sums up the findings of one kind, view and recipe in a run, and what has happened since.
type ViewFinding struct {
	View   string  `json:"view,omitempty"`
	Recipe string  `json:"recipe,omitempty"`
	Kind   Finding `json:"kind"`
	Count  int     `json:"count"`
	Since  Instant `json:"since"` // when the node learned of the last one

	Repaired  Instant  `json:"repaired,omitempty"` // the first repair since then; 0: none
	Retests   []Retest `json:"retests,omitempty"`  // the later runs that count towards RetestPolicy.MaxRetests
	ClearedBy int64    `json:"cleared,omitempty"`  // Part.Number of the run that ended it; 0: it stands
}

// Retest is a later run that shows the view of a finding.
type Retest struct {
	Run   int64   `json:"run"`   // Part.Number
	Taken Instant `json:"taken"` // at the latest
}

func (f ViewFinding) sameSide(o ViewFinding) bool {
	return f.View == o.View && f.Recipe == o.Recipe
}

// CountFindings recounts a frame whose state changed, as the node learned at the given instant. was is the zero value
// for a frame that joins the part.
func (p *Part) CountFindings(f *Frame, was, is FrameState, at Instant) {
	for kind := FindingCalled; kind <= FindingHeld; kind++ {
		n := is.Findings[kind] - was.Findings[kind]
		p.addFindings(ViewFinding{
			View:   f.View,
			Recipe: f.Recipe,
			Kind:   kind,
			Count:  n,
			Since:  at,
		})
	}
}

// addFindings adds findings, or with a negative count takes some away. Beyond maxPartViews entries, new ones are
// counted together under the empty view.
func (p *Part) addFindings(more ViewFinding) {
	if more.Count == 0 {
		return
	}
	index := func() int {
		return slices.IndexFunc(p.Findings, func(f ViewFinding) bool {
			return f.sameSide(more) && f.Kind == more.Kind
		})
	}
	if index() < 0 && len(p.Findings) >= maxPartViews {
		more.View = ""
		more.Recipe = ""
	}
	if index() < 0 {
		p.Findings = append(slices.Clip(p.Findings), ViewFinding{
			View:   more.View,
			Recipe: more.Recipe,
			Kind:   more.Kind,
		})
	}
	f := &p.Findings[index()]
	f.Count += more.Count
	if more.Count > 0 { // what was repaired or cleared before says nothing about a new finding
		*f = ViewFinding{
			View:   f.View,
			Recipe: f.Recipe,
			Kind:   f.Kind,
			Count:  f.Count,
			Since:  max(f.Since, more.Since),
		}
	}
	p.Findings = slices.DeleteFunc(p.Findings, func(f ViewFinding) bool {
		return f.Count <= 0
	})
}

// HasOpenFindings reports whether the run has a finding that nothing has ended.
func (p *Part) HasOpenFindings() bool {
	return slices.ContainsFunc(p.Findings, func(f ViewFinding) bool {
		return f.ClearedBy == 0
	})
}

// OpenFinding is a finding that keeps a serial from passing at a station.
type OpenFinding struct {
	Part     ResultID `json:"part"` // the run that has it
	Run      int      `json:"run"`
	View     string   `json:"view,omitempty"`
	Recipe   string   `json:"recipe,omitempty"`
	Kind     Finding  `json:"kind"`
	Verdict  Verdict  `json:"verdict"`            // FAIL or REVIEW
	Repaired bool     `json:"repaired,omitempty"` // a passing run of its view will end it, unless it is a hold
}

// ownOpenFindings returns the standing findings of the run's own frames, the strongest of each view.
func (p *Part) ownOpenFindings() (standing []OpenFinding) {
	for _, f := range p.Findings {
		outranked := slices.ContainsFunc(p.Findings, func(other ViewFinding) bool {
			return other.sameSide(f) && other.Kind > f.Kind && other.ClearedBy == 0
		})
		if f.ClearedBy != 0 || outranked {
			continue
		}
		verdict := Review
		if slices.ContainsFunc(p.Views, func(v ViewTally) bool {
			return v.View == f.View && v.Frames[Fail] > 0
		}) {
			verdict = Fail
		}
		standing = append(standing, OpenFinding{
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

// OpenFindings returns the findings that keep the run from passing: its own, then those of the serial's other runs.
func (p *Part) OpenFindings() []OpenFinding {
	return append(p.ownOpenFindings(), p.Inherited...)
}
