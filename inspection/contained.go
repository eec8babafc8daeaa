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

// Same reports whether two judgements of an image mean the same defect by d and o: one tool has called it for the same
// class, region and value, at the same place.
func (d Defect) Same(o Defect) bool {
	switch {
	case d.Class != o.Class, d.Tool != o.Tool, d.Tool != "" && d.Characteristic() != o.Characteristic():
		return false
	case d.Count != nil && o.Count != nil && d.Count.Class != o.Count.Class:
		return false
	case d.Value != nil && (d.Box.encloses(o.Box.centre()) || o.Box.encloses(d.Box.centre())):
		return true // one of the boxes may be the whole region
	}
	equal := d.Box == o.Box && slices.Equal(d.Polygon, o.Polygon)
	return equal || Shape{d.Box, d.Polygon}.Overlap(Shape{o.Box, o.Polygon}) >= SameDefectIoU
}

// maxExcessRatio is how many times as far beyond the limit a value may be when it is measured again, and still be the
// value that an operator saw. It allows for the small differences between two revisions of a recipe.
const maxExcessRatio = 1.25

// isCoveredBy reports whether a decision on the defect seen also holds for d. An operator who accepted 24.06 mm at a
// limit of 24.05 has not accepted the 24.3 mm that a corrected scale gives.
func (d Defect) isCoveredBy(seen Defect) bool {
	if !d.Same(seen) {
		return false
	}
	was := seen.Value
	if was == nil || d.Value == nil || was.Fault() == "" || d.Value.Number == nil {
		return true
	}
	limit := was.Max
	if was.Fault() == ClassBelowLimit {
		limit = was.Min
	}
	return d.Value.Unit == was.Unit && (*d.Value.Number-*limit)/(*was.Number-*limit) <= maxExcessRatio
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
	return js[d.Judgement].WithValues().Called()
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
		return !slices.ContainsFunc(decided, d.isCoveredBy)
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
	j = j.WithValues()
	j.Role = RoleRejudge
	if len(j.Called()) == 0 {
		return j, !slices.ContainsFunc(r.Judgements, func(k Judgement) bool {
			return k.Role.Counts() && k.Verdict == j.Verdict && k.Reason == j.Reason
		})
	}
	var known []Defect
	for i, k := range r.Judgements {
		for _, d := range k.WithValues().Defects {
			if r.accountsFor(i, d) {
				known = append(known, d)
			}
		}
	}
	decisions := IndividualDispositions(r.Dispositions)
	j.Defects = slices.DeleteFunc(slices.Clone(j.Called()), func(d Defect) bool {
		drawn := slices.ContainsFunc(decisions, func(e Disposition) bool {
			return e.Kind == Escape && e.Box.Overlap(d.Box) >= SameDefectIoU
		})
		// A drawn box names no value, so it covers a failed value only while it fails the part.
		return slices.ContainsFunc(known, d.isCoveredBy) || drawn && (d.Value == nil || r.Effective.Verdict == Fail)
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
