package inspection

import (
	"slices"
	"strings"
)

// SameDefectIoU is the minimum overlap (intersection over union) at which defects from two judgements of an image are
// considered the same.
const SameDefectIoU = 0.5

// holdPrefix starts the ID of each Disposition that puts a frame on hold for a containment.
const holdPrefix = "containment-"

// HoldID returns the Disposition.ID shared by all holds that the given containment places. A containment is a search
// for wrongly passed parts.
func HoldID(containment string) string { return holdPrefix + containment }

// OfContainment reports whether d is, or refers to, a hold placed by a containment. Such holds are recognised by the
// kind Contained or by an ID that starts with holdPrefix.
func (d Disposition) OfContainment() bool {
	return d.Kind == Contained || strings.HasPrefix(d.ID, holdPrefix) || strings.HasPrefix(d.Of, holdPrefix)
}

// Same reports whether d and o are the same defect, found in two judgements of one image. It compares their tool,
// class, region, measurement name and approximate position.
func (d Defect) Same(o Defect) bool {
	switch {
	case d.Class != o.Class, d.Tool != o.Tool, d.Tool != "" && d.Characteristic() != o.Characteristic():
		return false
	case d.Count != nil && o.Count != nil && d.Count.Class != o.Count.Class:
		return false
	case d.Value != nil && (d.Box.encloses(o.Box.centre()) || o.Box.encloses(d.Box.centre())):
		return true // Measurements skip the IoU test, because one of the two boxes may be the whole region.
	}
	equal := d.Box == o.Box && slices.Equal(d.Polygon, o.Polygon)
	return equal || Shape{d.Box, d.Polygon}.Overlap(Shape{o.Box, o.Polygon}) >= SameDefectIoU
}

// maxExcessRatio keeps a disposition valid when a new recipe revision measures a part slightly differently. For
// example, if the operator accepted a part at 0.04 mm over the limit, the disposition covers up to 1.25 * 0.04 = 0.05
// mm.
const maxExcessRatio = 1.25

// isCoveredBy reports whether a disposition on the earlier defect `seen` also applies to d. For example, an operator
// accepts 24.06 mm at a limit of 24.05 mm. If a corrected scale then gives 24.3 mm, that disposition does not apply.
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

// UnresolvedHolds returns the holds that still apply to a frame. A hold (a Disposition of kind Contained) stops a
// suspect part until a person decides. It ends in any of these cases:
//   - The hold is withdrawn.
//   - An operator later judges the frame good or bad.
//   - Operators have decided on every defect that caused the hold.
//   - The hold names no defects, and an operator reports a missed defect.
func UnresolvedHolds(js []Judgement, ds []Disposition) (holds []Disposition) {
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

// heldDefects returns the defects for which d put a frame on hold. It returns nil unless d refers to a re-inspection of
// the stored image (JudgementRejudge).
func heldDefects(js []Judgement, d Disposition) []Defect {
	if d.Judgement < 0 || d.Judgement >= len(js) || js[d.Judgement].Kind != JudgementRejudge {
		return nil
	}
	return js[d.Judgement].Called()
}

func decidesHold(js []Judgement, defects []Defect, later []Disposition) bool {
	// Collect the defects that operators decided on after this hold was placed. A disposition made for another hold
	// counts too, because two holds can name the same defect.
	var decided []Defect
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

// holdNeedsReview reports whether the frame has a hold that still awaits an operator. It ignores holds from before the
// last Inconclusive disposition, because that disposition escalated them.
func holdNeedsReview(js []Judgement, active []Disposition) bool {
	for i, d := range slices.Backward(active) {
		if d.Kind == Inconclusive {
			active = active[i+1:]
			break
		}
	}
	return len(UnresolvedHolds(js, active)) > 0
}

// NewEvidence reports whether j, a FAIL or REVIEW from judging r's image again, shows anything new. If not, the frame
// need not be put on hold. It also returns a copy of j with JudgementRejudge and only the new defects.
//
// A defect is not new if:
//   - an operator has seen it and decided on it (bulk and blind dispositions do not count), or
//   - it was reported in production and still affects the verdict.
func (r *Result) NewEvidence(j Judgement) (Judgement, bool) {
	j.Kind = JudgementRejudge
	if len(j.Called()) == 0 {
		return j, !slices.ContainsFunc(r.Judgements, func(k Judgement) bool {
			return k.Kind.Counts() && k.Verdict == j.Verdict && k.Reason == j.Reason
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
		drawn := slices.ContainsFunc(decisions, func(e Disposition) bool {
			return e.Kind == Escape && e.Box.Overlap(d.Box) >= SameDefectIoU
		})
		// Drop defects that are not new: those in `known`, and those that an operator has marked with a box. A box
		// cannot say which measurement was wrong, so a bad measurement (d.Value != nil) still counts as new unless the
		// frame has already failed.
		return slices.ContainsFunc(known, d.isCoveredBy) || drawn && (d.Value == nil || r.Effective.Verdict == Fail)
	})
	return j, len(j.Defects) > 0
}

// accountsFor reports whether the result already takes a defect into account: either an operator saw the defect and
// decided on it, or it still affects the verdict.
func (r *Result) accountsFor(judgement int, defect Defect) bool {
	j := r.Judgements[judgement]
	counts := defect.Called && j.Kind.Counts()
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

// wasShown reports whether the defects in r.Judgements[judgement] were visible to the operator who made disposition d.
func (r *Result) wasShown(judgement int, d Disposition) bool {
	j := r.Judgements[judgement]
	if j.Kind != JudgementRejudge {
		return j.Kind.Counts() && (judgement == 0 || j.At.Before(d.At))
	}
	before := r.Dispositions[:slices.Index(r.Dispositions, d)]
	return slices.ContainsFunc(ActiveDispositions(before), func(hold Disposition) bool {
		return hold.isHold() && hold.Judgement == judgement
	})
}
