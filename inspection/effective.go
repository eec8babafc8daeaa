package inspection

import (
	"cmp"
	"slices"
)

// Effective computes a frame's effective verdict. It combines the judgements js, the verdicts that were sent to the
// line (announcements), and the dispositions ds. The order of js and announced does not matter, except that
// dispositions refer to judgements by index.
//
// First, the judgements and announcements are combined. The strictest verdict wins, so a late judgement can only make
// the result stricter. If there is no verdict at all, the result is UNDETERMINED. Judgements with JudgementRejudge are
// ignored. A judgement is at least as strict as its defects.
//
// PASS must come from a model, or it counts as UNDETERMINED. A PASS judgement therefore needs SourceModel, and an
// announced PASS needs a primary judgement of that kind.
//
// Then the dispositions are applied in the order of ds, never by timestamp. The last disposition on each target wins:
//
//	target       decision      effect
//	frame        judged_good   PASS, overriding earlier decisions, judgements and announcements
//	frame        judged_bad    FAIL
//	frame        inconclusive  the verdict without the false calls, but at least REVIEW
//	a defect     real          FAIL, unless judged_good follows
//	a defect     false_call    the defect no longer counts; judged_bad, inconclusive and escape still apply
//	no defect    escape        FAIL, unless judged_good follows
//	frame        contained     at least REVIEW, until a later decision ends the hold; see StandingHolds
//	a decision   withdrawn     cancels that decision
//
// A false call lowers a judgement to the verdict of its remaining defects. These rules apply:
//   - A judgement that failed for too many defects is lowered only if all of them are false calls.
//   - Only a judgement with SourceModel can become PASS. A judgement with SourceRule stays at least UNDETERMINED.
//   - A false call on ClassEdgeNotFound leaves at least UNDETERMINED, because the part has not been measured.
//   - Fallback verdicts, a camera's announcements and UNDETERMINED are never lowered.
//   - An announced REVIEW or FAIL with SourceModel is lowered together with the judgement that it repeats.
//   - A false call on a defect that is not in js has no effect.
//
// No disposition can clear a barcode mismatch; see Defect.IsMismatch. Dispositions of unknown kinds are ignored.
func Effective(js []Judgement, announced []Announcement, ds []Disposition) EffectiveVerdict {
	e := effectiveWithoutHolds(js, announced, ds)
	if e.Verdict == Pass && len(UnresolvedHolds(js, ds)) > 0 {
		return EffectiveVerdict{Verdict: Review, Source: SourceRule, Reason: ReasonContained}
	}
	return e
}

func effectiveWithoutHolds(js []Judgement, announced []Announcement, ds []Disposition) EffectiveVerdict {
	review := applyDispositions(ds)
	if review.bad {
		return EffectiveVerdict{
			Verdict: Fail,
			Source:  SourceOperator,
			Reason:  ReasonDefect,
		}
	}
	if i := slices.IndexFunc(js, Judgement.Mismatched); i >= 0 {
		return EffectiveVerdict{Verdict: Fail, Source: js[i].Source, Reason: js[i].Reason}
	}
	if review.frame == JudgedGood {
		return EffectiveVerdict{Verdict: Pass, Source: SourceOperator}
	}
	e := combineEvidence(js, announced, review)
	if review.frame == Inconclusive && Review.StricterThan(e.Verdict) {
		return EffectiveVerdict{Verdict: Review, Source: SourceOperator}
	}
	return e
}

// defectRef identifies a defect of a frame, by the index of its judgement and its Defect.ID.
type defectRef struct{ judgement, defect int }

// reviewState is the net effect of all dispositions on a frame.
type reviewState struct {
	// frame is the last disposition on the frame as a whole, or empty if there is none.
	frame DispositionKind
	// bad is true if an operator has judged the frame bad, confirmed a defect or reported a missed defect.
	bad        bool
	falseCalls map[defectRef]struct{} // falseCalls is the set of defects that operators have dismissed as not real.
}

func applyDispositions(ds []Disposition) reviewState {
	ds = ActiveDispositions(ds)
	review := reviewState{falseCalls: map[defectRef]struct{}{}}
	// real maps each confirmed defect to the index in ds of the disposition that confirmed it.
	real := map[defectRef]int{}
	frameAt, escapeAt := -1, -1
	for at, d := range ds {
		t := defectRef{d.Judgement, d.DefectID}
		switch d.Kind {
		case JudgedGood, JudgedBad, Inconclusive:
			review.frame = d.Kind
			frameAt = at
		case Escape:
			escapeAt = at
		case RealDefect:
			real[t] = at
			delete(review.falseCalls, t)
		case FalseCall:
			delete(real, t)
			review.falseCalls[t] = struct{}{}
		case Withdrawn: // already applied by ActiveDispositions
		case Contained: // applied by Effective
		}
	}
	// Judging the whole frame good overrides all earlier reports and confirmations of defects. Count only those that
	// came afterwards.
	since := -1
	if review.frame == JudgedGood {
		since = frameAt
	}
	review.bad = review.frame == JudgedBad || escapeAt > since
	for _, at := range real {
		review.bad = review.bad || at > since
	}
	return review
}

// combineEvidence returns the strictest verdict among the judgements and the verdicts sent to the line. It ignores
// defects that operators have dismissed.
func combineEvidence(js []Judgement, announced []Announcement, review reviewState) EffectiveVerdict {
	var verdicts []EffectiveVerdict
	inferred := false  // inferred is true if a model gave PASS when the frame was first judged.
	repeatable := Pass // repeatable is the strictest verdict that a model gave because of defects.
	for i, j := range js {
		if !j.Kind.Counts() {
			continue
		}
		verdicts = append(verdicts, effectiveWithoutFalseCalls(i, j, review.falseCalls))
		if j.Source != SourceModel {
			continue
		}
		if v := baseVerdict(j); v == Pass {
			inferred = inferred || j.Kind == JudgementPrimary
		} else if j.explainedByDefects() && v.StricterThan(repeatable) {
			repeatable = v
		}
	}
	for _, a := range announced {
		e := EffectiveVerdict{Verdict: a.Verdict, Source: a.Source, Reason: a.Reason}
		switch {
		case !a.Verdict.Valid(), a.Verdict == Pass && !inferred:
			e.Verdict = Undetermined
		case a.Source == SourceModel && (a.Verdict == Review || a.Verdict == Fail) && !a.Verdict.StricterThan(repeatable):
			// Skip this announcement, because it only repeats the verdict of a judgement that is already counted.
			continue
		}
		verdicts = append(verdicts, e)
	}
	if len(verdicts) == 0 {
		return EffectiveVerdict{}
	}
	return slices.MaxFunc(verdicts, compareEffectiveVerdicts)
}

// baseVerdict returns a judgement's verdict before any operator's disposition is applied.
func baseVerdict(j Judgement) Verdict {
	v := j.Verdict
	if !v.Valid() || (v == Pass && j.Source != SourceModel) {
		v = Undetermined
	}
	for _, d := range j.Defects {
		if d.Called {
			v = Strictest(v, d.Verdict)
		}
	}
	return v
}

// explainedByDefects reports whether a model gave REVIEW or FAIL and reported at least one defect as the cause.
func (j Judgement) explainedByDefects() bool {
	return j.Source == SourceModel && (j.Verdict == Review || j.Verdict == Fail) &&
		slices.ContainsFunc(j.Defects, func(d Defect) bool { return d.Called })
}

// effectiveWithoutFalseCalls returns the verdict of j without the defects that operators have dismissed. The argument
// index is the position of j among the frame's judgements.
func effectiveWithoutFalseCalls(index int, j Judgement, falseCalls map[defectRef]struct{}) EffectiveVerdict {
	whole := baseVerdict(j)
	e := EffectiveVerdict{Verdict: whole, Source: j.Source, Reason: j.Reason}
	if j.Source != SourceModel && j.Source != SourceRule {
		return e
	}
	all, rest := Pass, Pass
	called, dismissed := 0, 0
	for _, d := range j.Defects {
		if !d.Called {
			continue
		}
		called++
		all = Strictest(all, d.Verdict)
		if _, ok := falseCalls[defectRef{index, d.ID}]; ok {
			dismissed++
			if d.Class == ClassEdgeNotFound {
				rest = Strictest(rest, Undetermined)
			}
		} else {
			rest = Strictest(rest, d.Verdict)
		}
	}
	switch {
	case dismissed == 0:
		return e
	case dismissed < called && (whole != all || j.Reason == ReasonCount):
		// Only some defects were dismissed, and the verdict does not follow from individual defects. It may come from a
		// limit on their number, for example. Leave it unchanged.
		return e
	case j.Source != SourceModel || j.Verdict == Undetermined || !j.Verdict.Valid():
		rest = Strictest(rest, Undetermined)
	}
	if rest.StricterThan(whole) {
		// Dismissing a defect must never make the verdict stricter. That could happen only to a REVIEW from SourceRule,
		// which nothing currently produces.
		return e
	}
	e.Verdict = rest
	if rest == Pass {
		e.Source = SourceOperator
		e.Reason = ReasonNone
	}
	return e
}

// sourcePreference ranks the sources. If several sources give the same verdict, the highest-ranked source is reported.
var sourcePreference = [...]int{
	SourceOperator: 4,
	SourceModel:    3,
	SourceRule:     2,
	SourceCamera:   1,
	SourceFallback: 0,
}

// compareEffectiveVerdicts orders effects from the mildest to the strictest verdict. Source and reason only break ties.
func compareEffectiveVerdicts(a, b EffectiveVerdict) int {
	return cmp.Or(
		cmp.Compare(a.Verdict.rank(), b.Verdict.rank()),
		cmp.Compare(a.Source.preference(), b.Source.preference()),
		cmp.Compare(a.Reason, b.Reason), // prefer an effect that has a reason
	)
}

func (s Source) preference() int {
	if int(s) < len(sourcePreference) {
		return sourcePreference[s]
	}
	return -1
}
