package interlock

import "github.com/assay-vision/assay/inspection"

// rules lists every reason to refuse a part. If several rules refuse a part, the first in this list is reported. `make
// generate` writes docs/reference/interlock.md from this list.
var rules = []*rule{
	// Rules about the station, and whether its results can be trusted.
	&setupMode,
	&notInspected,
	&challengePart,
	&stationStopped,
	&suspect,
	&restored,

	// These rules check that the recorded run matches the part, time and recipe that the caller asked about.
	&repeatedSerial,
	&otherProduct,
	&mixedParts,
	&replaced,
	&tooOld,
	&wrongRecipe,

	// Rules about inspection results and dispositions.
	&findings,
	&failedInSetup,
	&badVerdict,
	&incomplete,

	// The remaining rules refuse a part because the database may be missing results. They come last so that a known
	// defect, if there is one, is reported as the reason.
	&unreadSerial,
	&contained,
	&requestedAgain,
	&lostEvidence,
	&cutOffNode,
	&outdated,
	&pendingRequest,
	&pendingFrame,
}

// rule is one reason to refuse a part.
type rule struct {
	code Refusal
	// problem is the code from which the page writes its sentence. Each rule has its own, and a check may return a
	// finer code in its Fact.
	problem inspection.ProblemCode
	// when describes the rule's condition, and remedy tells the user what to do. Both are Markdown sentences for the
	// reference documentation.
	when, remedy string
	check        func(evidence) Fact
	// perUnit is true if the rule can refuse individual units, such as one board of a panel, while the other units stay
	// good. See Disposition.Units.
	perUnit bool
	// veto lets the rule override PASS in the answer to a camera; see CameraVeto. It is nil if the rule never does so.
	veto vetoFunc
}

// withRun wraps a check that needs e.Run. If e.Run is nil, the wrapper skips the check and returns an unknown Fact.
func withRun(check func(evidence) Fact) func(evidence) Fact {
	return func(e evidence) Fact {
		if e.Run == nil {
			return Fact{}
		}
		return check(e)
	}
}

// Description explains one rule to a person.
type Description struct {
	Code Refusal
	// Problem is the code of Decision.Problem.
	Problem inspection.ProblemCode
	// When describes the rule's condition, and Remedy tells the user what to do. Both are Markdown, with links relative
	// to docs/reference.
	When, Remedy string
	// Camera is true if the rule also applies to answers sent to cameras, where it can veto a PASS.
	Camera bool
}

// Describe returns the descriptions of all rules, in the order in which the rules are applied.
func Describe() []Description {
	all := make([]Description, len(rules))
	for i, r := range rules {
		all[i] = Description{Code: r.code, Problem: r.problem, When: r.when, Remedy: r.remedy, Camera: r.veto != nil}
	}
	return all
}
