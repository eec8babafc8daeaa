package inspection

import (
	"fmt"
	"slices"
)

// CheckConflict returns an error wrapping ErrStale if the new disposition d could overrule a disposition that its
// author has not seen. revision is the current revision of the result or part, and recorded lists the dispositions so
// far.
//
// If d.Revision equals revision, the author has seen every disposition, and may overrule any of them. Any other revision
// is refused, unless d stops the part. Losing such a disposition could let a bad part pass.
//
// If d.Revision is 0, or if it is outdated and d stops the part, d must not relax another operator's disposition. It may
// still make the verdict stricter, or change the author's own dispositions.
func (d Disposition) CheckConflict(revision uint64, recorded []Disposition) error {
	if d.Revision != 0 && d.Revision == revision {
		return nil
	}
	if d.Revision != 0 && !d.Stops() {
		latest := ""
		if n := len(recorded); n > 0 {
			latest = fmt.Sprintf(" (latest disposition: %s by %s)", recorded[n-1].Kind, recorded[n-1].Operator)
		}
		return fmt.Errorf(
			"%w: %s was decided on revision %d, the current one is %d%s: read it again, and ask the person again",
			ErrStale, d.Kind, d.Revision, revision, latest,
		)
	}
	conflicts := func(other Disposition) bool {
		return other.Operator != d.Operator && (d.Kind == Withdrawn || d.Softens(other))
	}
	if !slices.ContainsFunc(recorded, conflicts) {
		return nil
	}
	// Compare the dispositions that are in force before and after adding d. Looking at d alone is not enough, because a
	// withdrawal can also restore an earlier disposition.
	before := ActiveDispositions(recorded)
	after := ActiveDispositions(append(slices.Clip(recorded), d))
	remains := make(map[string]bool, len(before))
	for _, b := range before {
		remains[b.ID] = false
	}
	var added []Disposition
	for _, a := range after {
		if _, was := remains[a.ID]; !was {
			added = append(added, a)
		}
		remains[a.ID] = true
	}
	for _, other := range before {
		if other.Operator == d.Operator {
			continue
		}
		softens := func(a Disposition) bool { return a.Softens(other) }
		if !remains[other.ID] || slices.ContainsFunc(added, softens) {
			return fmt.Errorf(
				"%w: %s does not state the current revision and would overrule %s by %s: "+
					"show that to the person, and send the revision that was shown",
				ErrStale,
				d.Kind,
				other.Kind,
				other.Operator,
			)
		}
	}
	return nil
}

// Stops reports whether d keeps its part from passing, because it reports a defect or puts the part on hold.
func (d Disposition) Stops() bool {
	return slices.Contains([]DispositionKind{RealDefect, Escape, JudgedBad, Inconclusive}, d.Kind)
}

// Softens reports whether d would replace the earlier disposition with a more lenient disposition.
func (d Disposition) Softens(earlier Disposition) bool {
	switch d.Kind {
	case JudgedGood:
		return earlier.Stops()
	case Inconclusive:
		return earlier.Kind == JudgedBad
	case FalseCall:
		return earlier.Kind == RealDefect && earlier.Judgement == d.Judgement && earlier.DefectID == d.DefectID
	default:
		return false
	}
}
