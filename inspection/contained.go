package inspection

import (
	"slices"
	"strings"
)

// SameDefectIoU is the IoU from which two judgements of an image found the same defect.
const SameDefectIoU = 0.5

// holdPrefix begins the ids of a containment's dispositions.
const holdPrefix = "containment-"

// HoldID returns the id of the Contained disposition that a containment gives each of its frames.
func HoldID(containment string) string { return holdPrefix + containment }

// OfContainment reports whether d is a containment's hold, refers to one, or takes the id of one.
func (d Disposition) OfContainment() bool {
	return d.Kind == Contained || strings.HasPrefix(d.ID, holdPrefix) || strings.HasPrefix(d.Of, holdPrefix)
}

// Same reports whether two judgements of an image mean the same defect by d and o.
func (d Defect) Same(o Defect) bool {
	equal := d.Box == o.Box && slices.Equal(d.Polygon, o.Polygon)
	return d.Class == o.Class && (equal || Shape{d.Box, d.Polygon}.Overlap(Shape{o.Box, o.Polygon}) >= SameDefectIoU)
}

// StandingHolds returns the Contained dispositions that are neither withdrawn nor decided. Only later dispositions
// decide a hold: judged_good, judged_bad, or one on each defect that its judgement called. An escape decides a hold
// without defects.
func StandingHolds(js []Judgement, ds []Disposition) (holds []Disposition) {
	if !slices.ContainsFunc(ds, Disposition.isHold) {
		return nil
	}
	active := ActiveDispositions(ds)
	for i, d := range active {
		if d.isHold() && !decidesHold(js, heldDefects(js, d), active[i+1:]) {
			holds = append(holds, d)
		}
	}
	return holds
}

func (d Disposition) isHold() bool { return d.Kind == Contained }

// heldDefects returns the defects of the rejudgement that a disposition refers to, if it does.
func heldDefects(js []Judgement, d Disposition) []Defect {
	if d.Judgement < 0 || d.Judgement >= len(js) || js[d.Judgement].Role != RoleRejudge {
		return nil
	}
	return js[d.Judgement].Called()
}

func decidesHold(js []Judgement, defects []Defect, later []Disposition) bool {
	var decided []Defect // of any containment: two of them may have found the same defect
	for _, d := range later {
		switch {
		case d.Kind == JudgedBad, d.Kind == JudgedGood && !d.Blind:
			return true
		case d.Kind == JudgedGood, d.Kind == Escape:
			if len(defects) == 0 {
				return true
			}
		case d.Kind == RealDefect, d.Kind == FalseCall:
			for _, defect := range heldDefects(js, d) {
				if defect.ID == d.DefectID {
					decided = append(decided, defect)
				}
			}
		}
	}
	return len(defects) > 0 && !slices.ContainsFunc(defects, func(d Defect) bool {
		return !slices.ContainsFunc(decided, d.Same)
	})
}

// holdNeedsReview reports whether a hold stands that no operator has passed on to an engineer.
func holdNeedsReview(js []Judgement, active []Disposition) bool {
	for i, d := range slices.Backward(active) {
		if d.Kind == Inconclusive {
			active = active[i+1:]
			break
		}
	}
	return len(StandingHolds(js, active)) > 0
}

// NewEvidence returns a replay's FAIL or REVIEW of the result's image as a rejudgement, with only the defects that the
// record lacks. It returns false if nothing is left, so that the frame needs no hold.
//
// The record has a defect that an operator saw and decided, and one that was called on the line and still counts.
// A bulk or blind decision does not show that anybody saw it.
func (r *Result) NewEvidence(j Judgement) (Judgement, bool) {
	j.Role = RoleRejudge
	if len(j.Called()) == 0 {
		return j, !slices.ContainsFunc(r.Judgements, func(k Judgement) bool {
			return k.Role.Counts() && k.Verdict == j.Verdict && k.Reason == j.Reason
		})
	}
	var known []Defect
	for i, k := range r.Judgements {
		for _, d := range k.Defects {
			if r.accountsFor(i, d) {
				known = append(known, d)
			}
		}
	}
	decisions := IndividualDispositions(r.Dispositions)
	j.Defects = slices.DeleteFunc(slices.Clone(j.Called()), func(d Defect) bool {
		return slices.ContainsFunc(known, d.Same) || slices.ContainsFunc(decisions, func(e Disposition) bool {
			return e.Kind == Escape && e.Box.Overlap(d.Box) >= SameDefectIoU
		})
	})
	return j, len(j.Defects) > 0
}

// accountsFor reports whether an operator saw and decided a defect of a judgement, or whether it still counts.
func (r *Result) accountsFor(judgement int, defect Defect) bool {
	j := r.Judgements[judgement]
	counts := defect.Called && j.Role.Counts()
	for _, d := range ActiveDispositions(r.Dispositions) {
		onDefect := (d.Kind == RealDefect || d.Kind == FalseCall) && d.Judgement == judgement && d.DefectID == defect.ID
		switch {
		case onDefect:
			return true
		case d.Kind != JudgedGood:
		case defect.Called && d.Bulk == "" && !d.Blind && r.wasShown(judgement, d):
			return true
		default:
			counts = false
		}
	}
	return counts
}

// wasShown reports whether the author of a disposition had the called defects of a judgement on the screen.
func (r *Result) wasShown(judgement int, d Disposition) bool {
	j := r.Judgements[judgement]
	if j.Role != RoleRejudge {
		return j.Role.Counts() && (judgement == 0 || j.At.Before(d.At))
	}
	before := r.Dispositions[:slices.Index(r.Dispositions, d)]
	return slices.ContainsFunc(ActiveDispositions(before), func(hold Disposition) bool {
		return hold.isHold() && hold.Judgement == judgement
	})
}
