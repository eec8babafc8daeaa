package inspection

import "time"

// Judgement builds a full Judgement from r, recording that the named node judged the job at wall-clock time `at`. facts
// may be nil.
func (r Ruling) Judgement(job Job, node string, facts *ImageFacts, t Timings, at time.Time) Judgement {
	j := newJudgement(job, node, at)
	j.Verdict = r.Verdict
	j.Source = r.Source
	j.Reason = r.Reason
	j.Detail = r.Detail
	j.LightingNote = r.LightingNote
	j.Cause = r.Cause
	j.Defects = r.Defects
	j.Heatmap = r.Heatmap
	j.Regions = r.Regions
	for i, g := range j.Regions {
		j.Regions[i].Model = job.Recipe.ModelOf(g.Tool, job.Model)
	}
	j.Codes = r.Codes
	j.Facts = facts
	if facts != nil && (r.Misshapen || facts.Profile != GreyProfile{}) {
		j.Facts = new(*facts)
		j.Facts.Misshapen = facts.Misshapen || r.Misshapen
		j.Facts.Profile = GreyProfile{}
	}
	j.Timings = t
	return j
}

// FallbackJudgement is the answer for a frame that was not judged in time, or at all. It has the recipe's fallback
// verdict, or UNDETERMINED if there is no valid one. It is never PASS.
func FallbackJudgement(job Job, reason Reason, detail, node string, at time.Time) Judgement {
	j := newJudgement(job, node, at)
	j.Source = SourceFallback
	j.Reason = reason
	j.Detail = detail
	if job.Recipe != nil && job.Recipe.Fallback.FallbackVerdict() {
		j.Verdict = job.Recipe.Fallback
	}
	return j
}

// RuleJudgement returns the judgement for a frame that failed a check before any model ran. The verdict is always
// UNDETERMINED, not the recipe's fallback verdict.
func RuleJudgement(job Job, reason Reason, detail, node string, at time.Time) Judgement {
	j := newJudgement(job, node, at)
	j.Source = SourceRule
	j.Reason = reason
	j.Detail = detail
	return j
}

// ErrorJudgement is the answer for a frame whose inspection failed with err. It returns a RuleJudgement if the frame or
// the model's output is at fault (see Reason.DecidedByRule). Otherwise it returns a FallbackJudgement.
func ErrorJudgement(job Job, err error, node string, at time.Time) Judgement {
	reason := ReasonFor(err)
	if reason.DecidedByRule() {
		return RuleJudgement(job, reason, err.Error(), node, at)
	}
	return FallbackJudgement(job, reason, err.Error(), node, at)
}

// DecidedByRule reports whether r always makes a frame UNDETERMINED. That is so for faults that a retry would not fix,
// such as a damaged image. Temporary faults, such as overload, get the recipe's fallback verdict instead.
func (r Reason) DecidedByRule() bool {
	switch r {
	case ReasonImageLimits, ReasonRepeatedImage, ReasonAlignment, ReasonReference, ReasonImage, ReasonImageTooLarge,
		ReasonModelOutput, ReasonUnknownClass, ReasonUnknownRecipe, ReasonPoison, ReasonConflict, ReasonSourceGap, ReasonInvalid,
		ReasonChangeover, ReasonArming, ReasonExpired, ReasonStationStopped, ReasonSetup, ReasonCutOff,
		ReasonUnconfirmed, ReasonCameraSettings:
		return true
	case ReasonNone,
		ReasonDefect,
		ReasonCount,
		ReasonContained,
		ReasonFinding,
		ReasonSerialConflict,
		ReasonSuspect,
		ReasonModelNotReady,
		ReasonDeadline,
		ReasonOverloaded,
		ReasonNotRecorded,
		ReasonShutdown,
		ReasonInternal:
	}
	return false
}

func newJudgement(job Job, node string, at time.Time) Judgement {
	j := Judgement{
		Kind:    JudgementPrimary,
		Verdict: Undetermined,
		Model:   job.Model,
		Recipe:  job.Recipe.Ref(),
		Node:    node,
		At:      at,
	}
	if job.Recipe == nil {
		j.Recipe.Name = job.Frame.Recipe
	}
	return j
}
