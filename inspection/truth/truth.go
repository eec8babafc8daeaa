// Package truth derives ground-truth labels (good, defective or undecided) from dispositions on a result. It ignores
// dispositions that were made in bulk or withdrawn. It also ignores the challenge parts. A frame that passed without
// being reviewed remains undecided.
package truth

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// Frame is the ground truth for one frame.
type Frame struct {
	Truth inspection.Truth // good, defective or undecided
	// Defects lists each detection that was reported or reviewed, without duplicates. The defects that operators drew
	// come last.
	Defects []Defect
}

// Defect is a defect together with a disposition on it. Either Assay detected the defect, or Assay missed it and an
// operator added it.
type Defect struct {
	inspection.Defect // For a defect that an operator added, only Box may be set.
	// Judgement is an index into Result.Judgements, or -1 for a defect that an operator added.
	Judgement int
	Decision  inspection.DispositionKind // RealDefect, FalseCall, Escape, or empty
	// By is the Disposition that Decision comes from. It may apply to the whole frame, not just to this defect.
	By inspection.Disposition
}

// Named returns the defect's class and defect code. If an operator has classified the defect, that overrides the
// model's classification.
func (d Defect) Named() (class, code string) {
	if d.Decision == inspection.FalseCall || d.By.Class == "" && d.Decision != inspection.Escape {
		return d.Class, d.Code
	}
	if d.By.Class == d.Class {
		return d.Class, cmp.Or(d.By.Code, d.Code)
	}
	return d.By.Class, d.By.Code
}

// Of returns the ground truth of a frame, derived from dispositions. Conflicting dispositions are resolved as in
// inspection.Effective.
func Of(r inspection.Result) Frame {
	all := inspection.IndividualDispositions(r.Dispositions)
	f := Frame{Truth: inspection.TruthUndecided, Defects: Defects(&r)}
	switch e := inspection.Effective(r.Judgements, r.Announced, all); {
	// A challenge part stays undecided, even if an operator reviewed the frame before it was recognised as one.
	case r.IsChallengePart:
	case e.Verdict == inspection.Fail && e.Source == inspection.SourceOperator:
		f.Truth = inspection.TruthDefective
	case len(all) > 0 && e.Verdict == inspection.Pass && r.Effective.Verdict == inspection.Pass:
		f.Truth = inspection.TruthGood
	}
	return f
}

// Defects returns Of(*r).Defects without computing the frame's label.
func Defects(r *inspection.Result) []Defect {
	var f Frame
	onFrame, uncancelled := lastFrameDisposition(inspection.IndividualDispositions(r.Dispositions))
	for i, j := range r.Judgements {
		for _, d := range j.Defects {
			// A defect that was found only by rejudging the stored image does not count as called. It was not reported
			// in production, so a disposition on the whole frame does not confirm it.
			d.Called = d.Called && j.Kind != inspection.JudgementRejudge
			// A detection that was not reported as a defect matters only if an operator decided on it. Almost all
			// frames have no dispositions, so skip such detections early.
			if !d.Called && len(uncancelled) == 0 {
				continue
			}
			found := decide(i, d, onFrame, uncancelled)
			if d.Called || found.Decision != "" {
				f.add(found)
			}
		}
	}
	for _, d := range uncancelled {
		if d.Kind == inspection.Escape {
			f.Defects = append(f.Defects, Defect{
				Defect:    inspection.Defect{Box: d.Box},
				Judgement: -1,
				Decision:  d.Kind,
				By:        d,
			})
		}
	}
	return f.Defects
}

// add appends d to f.Defects. If an earlier judgement of the frame found the same defect, add keeps that entry instead,
// with the stronger of the two dispositions. From strongest to weakest, these are RealDefect, FalseCall, and a
// disposition about the whole frame.
func (f *Frame) add(d Defect) {
	i := slices.IndexFunc(f.Defects, func(k Defect) bool {
		return k.Judgement < d.Judgement && k.Called == d.Called && k.Same(d.Defect)
	})
	switch {
	case i < 0:
		f.Defects = append(f.Defects, d)
	case d.By.Kind == inspection.RealDefect,
		d.By.Kind == inspection.FalseCall && f.Defects[i].By.Kind != inspection.RealDefect:
		f.Defects[i].Decision = d.Decision
		f.Defects[i].By = d.By
	}
}

// lastFrameDisposition returns the latest disposition about the frame as a whole. It also returns the dispositions
// still in effect, which is all of them unless onFrame is JudgedGood. JudgedGood cancels everything before it.
func lastFrameDisposition(
	all []inspection.Disposition,
) (onFrame inspection.Disposition, uncancelled []inspection.Disposition) {
	for i, d := range slices.Backward(all) {
		if d.Kind == inspection.JudgedGood {
			return d, all[i:]
		}
		if d.AppliesToWholeFrame() {
			return d, all
		}
	}
	return onFrame, all
}

func decide(
	judgement int,
	d inspection.Defect,
	onFrame inspection.Disposition,
	uncancelled []inspection.Disposition,
) Defect {
	out := Defect{Defect: d, Judgement: judgement}
	switch {
	case d.Called && onFrame.Kind == inspection.JudgedGood:
		out.Decision = inspection.FalseCall
		out.By = onFrame
	case d.Called && onFrame.Kind == inspection.JudgedBad:
		out.Decision = inspection.RealDefect
		out.By = onFrame
	}
	for _, s := range uncancelled {
		decidesDefect := s.Kind == inspection.RealDefect || s.Kind == inspection.FalseCall
		if decidesDefect && s.Judgement == judgement && s.DefectID == d.ID {
			out.Decision = s.Kind
			out.By = s
		}
	}
	return out
}

// OfPart derives a part's ground truth from its frames. The part is defective if any frame is. It is good if no frame
// is missing, an operator judged at least one frame good, and the rest passed automatically. Otherwise it is undecided.
func OfPart(run trace.Run, frames []inspection.Result) inspection.Truth {
	seen := false
	undecided := !run.Complete || len(frames) < run.Frames()
	for _, r := range frames {
		switch t := Of(r).Truth; {
		case t == inspection.TruthDefective:
			return t
		case t == inspection.TruthGood:
			seen = true
		case r.Effective.Verdict != inspection.Pass,
			inspection.Effective(r.Judgements, r.Announced, nil).Verdict != inspection.Pass:
			undecided = true
		}
	}
	if seen && !undecided {
		return inspection.TruthGood
	}
	return inspection.TruthUndecided
}

// ScoredJudgementIndex returns the index of the first entry in r.Judgements that came from a model and counts towards
// the verdict. It returns -1 if there is none.
func ScoredJudgementIndex(r inspection.Result) int {
	return slices.IndexFunc(r.Judgements, func(j inspection.Judgement) bool {
		return j.Source == inspection.SourceModel && j.Kind.Counts()
	})
}
