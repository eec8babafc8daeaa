package inspection

import (
	"slices"
)

// Finding is a reason to suspect that a part is defective, such as a model's FAIL. Failure to inspect a frame is not a
// finding.
//
// Passing a later run does not always clear a finding. The higher its value, the harder it is to clear; see
// FindingPolicy.Apply.
type Finding uint8

// These are the reasons to suspect that a part is defective.
const (
	FindingCalled Finding = iota + 1 // FindingCalled means that a model gave FAIL or REVIEW.
	// FindingBad means that an operator judged the frame bad, confirmed a defect or reported a missed defect.
	FindingBad
	FindingHeld // FindingHeld means that an operator put the part on hold.
	// FindingContained means that a containment put the part on hold.
	FindingContained
)

// IsHold reports whether f puts the part on hold. Only a person's disposition on the frame can end a hold.
func (f Finding) IsHold() bool { return f >= FindingHeld }

// FrameState is the summary of a frame from which its part's verdict is computed. It is comparable with ==.
type FrameState struct {
	Verdict Verdict
	// Findings[k] is the number of findings of kind k against the part. It is a count rather than a flag, because each
	// new disposition that the part is bad requires another repair.
	Findings [FindingContained + 1]int
}

// HasFinding reports whether the frame gives any sign that its part is defective.
func (s FrameState) HasFinding() bool { return s != FrameState{Verdict: s.Verdict} }

// State summarises the result for computing its part's verdict.
func (r *Result) State() FrameState {
	state := FrameState{Verdict: r.Effective.Verdict}
	if state.Verdict == Pass {
		return state
	}
	state.Findings[FindingContained] = len(UnresolvedHolds(r.Judgements, r.Dispositions))
	if r.Effective.Reason == ReasonContained {
		return state // The frame would pass if it were not on hold, so it has no other findings.
	}
	// Do not count barcode mismatches, or dispositions on them, as defects. A mismatch means only that the image may
	// show the wrong part.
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

// callsDefect reports whether a model gave FAIL or REVIEW in any of js. It ignores defects that operators have
// dismissed.
func callsDefect(js []Judgement, review reviewState) bool {
	for i, j := range js {
		verdict := effectiveWithoutFalseCalls(i, j, review.falseCalls).Verdict
		// A part with the wrong length (Misshapen) gets UNDETERMINED even if it has defects that need review. So
		// does a part whose ClassEdgeNotFound was dismissed. Those defects must still count, or a second run could
		// clear them without a review.
		lacksEdge := slices.ContainsFunc(j.Defects, func(d Defect) bool { return d.Class == ClassEdgeNotFound })
		stands := func(d Defect) bool {
			_, isFalse := review.falseCalls[defectRef{i, d.ID}]
			return d.Called && !isFalse
		}
		isCalled := verdict == Fail || verdict == Review ||
			(j.Misshapen() || lacksEdge) && slices.ContainsFunc(j.Defects, stands)
		if j.judgesItsPart() && isCalled {
			return true
		}
	}
	return false
}

// CallsDefect reports whether j is a FAIL or REVIEW from a model. A repeated image from a frozen camera does not count,
// because it shows an earlier part.
func (j Judgement) CallsDefect() bool {
	return callsDefect([]Judgement{j}, reviewState{})
}

// judgesItsPart reports whether j comes from actually inspecting this part in production. That excludes fallback
// verdicts, images repeated by a frozen camera, and later re-inspections of the stored image. It includes SourceRule,
// because a FAIL or REVIEW with that source is still based on the model's output.
func (j Judgement) judgesItsPart() bool {
	return (j.Source == SourceModel || j.Source == SourceRule) && j.Kind.Counts() && !j.Frozen()
}

// Misshapen reports whether the part has a wrong length, area or outline. The part was still located and inspected, so
// j's position and defects are valid even though j.Source is SourceRule.
func (j Judgement) Misshapen() bool {
	return j.Source == SourceRule && j.Facts != nil && j.Facts.Misshapen
}

// imageFaults lists the causes that spoil a whole image. A defect that is called in such an image is more likely an
// effect of the cause than a fault of the part.
var imageFaults = []string{
	string(CauseImageSize),
	string(CauseTooDark),
	string(CauseTooBright),
	string(CauseLowContrast),
	string(CauseBlurred),
	string(CauseNoisy),
	string(CauseShifted),
	string(CauseBlankImage),
	string(ReasonRepeatedImage),
	string(ReasonReference),
}

// HasImageFault reports whether the whole image was unfit to be judged, for example because it was too dark.
func (j Judgement) HasImageFault() bool { return slices.Contains(imageFaults, j.CauseCode()) }

// Frozen reports whether the camera sent an earlier image again. The image then shows a different part.
func (j Judgement) Frozen() bool {
	return j.Reason == ReasonRepeatedImage || j.Facts != nil && j.Facts.Repeated
}

// Frozen reports whether any judgement found that the camera had repeated an earlier image.
func (r *Result) Frozen() bool {
	return slices.ContainsFunc(r.Judgements, Judgement.Frozen)
}

// Resend says whether a frame duplicates an image that is already recorded for the same side of the same part.
type Resend uint8

// The kinds of Resend.
const (
	NotResent Resend = iota
	// ResentJudged means that the same image has already been received and judged. The duplicate counts only if a new
	// defect is found in it.
	ResentJudged
	// ResentUnjudged means that the same image was recorded before but never judged (see Result.Unjudged). The new
	// frame replaces the earlier one.
	ResentUnjudged
)

// Unjudged reports whether the frame's image is valid but has been judged by neither a model nor an operator. If the
// camera sends the same image again, the new frame may replace this result.
func (r *Result) Unjudged() bool {
	if r.Frozen() || r.State().HasFinding() || len(ActiveDispositions(r.Dispositions)) > 0 {
		return false
	}
	return !slices.ContainsFunc(r.Judgements, func(j Judgement) bool {
		return j.Source == SourceModel && j.Kind.Counts() || j.Reason == ReasonArming || j.Reason == ReasonConflict
	})
}
