// Package truth derives ground truth from the dispositions of a result. Bulk decisions and withdrawn dispositions
// give none, and neither do master parts or a PASS that nobody looked at.
package truth

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// Frame is what operators found in one frame.
type Frame struct {
	Truth   inspection.Truth // good, defective or undecided
	Defects []Defect         // those that were called or decided, each once, then the escapes
}

// Defect is a model's defect with its decision, or an escape.
type Defect struct {
	inspection.Defect                            // of an escape only Box, which may be zero
	Judgement         int                        // index into the result's judgements; -1 for an escape
	Decision          inspection.DispositionKind // RealDefect, FalseCall, Escape, or empty
	By                inspection.Disposition     // the deciding disposition; it may apply to the whole frame
	ValueDerived      bool                       // the record lacks Value; see Judgement.WithValues
}

// Named returns the class and code under which the defect counts: an operator's, else the model's.
func (d Defect) Named() (class, code string) {
	if d.Decision == inspection.FalseCall || d.By.Class == "" && d.Decision != inspection.Escape {
		return d.Class, d.Code
	}
	if d.By.Class == d.Class {
		return d.Class, cmp.Or(d.By.Code, d.Code)
	}
	return d.By.Class, d.By.Code
}

// Of applies a result's dispositions in the order of inspection.Effective.
func Of(r inspection.Result) Frame {
	all := inspection.IndividualDispositions(r.Dispositions)
	f := Frame{Truth: inspection.TruthUndecided, Defects: Defects(&r)}
	switch e := inspection.Effective(r.Judgements, r.Announced, all); {
	case r.Master: // its serial was bound after the decision
	case e.Verdict == inspection.Fail && e.Source == inspection.SourceOperator:
		f.Truth = inspection.TruthDefective
	case len(all) > 0 && e.Verdict == inspection.Pass && r.Effective.Verdict == inspection.Pass:
		f.Truth = inspection.TruthGood
	}
	return f
}

// Defects returns Frame.Defects alone.
func Defects(r *inspection.Result) []Defect {
	var f Frame
	onFrame, uncancelled := lastFrameDisposition(inspection.IndividualDispositions(r.Dispositions))
	for i, j := range r.Judgements {
		for k, d := range j.WithValues().Defects {
			// The line missed what a containment found, and only a decision on the defect itself confirms it.
			d.Called = d.Called && j.Role != inspection.RoleRejudge
			if !d.Called && len(uncancelled) == 0 { // the usual case, in every commit
				continue
			}
			found := decide(i, d, onFrame, uncancelled)
			found.ValueDerived = d.Value != j.Defects[k].Value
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

// add appends d unless an earlier judgement found the same defect. For such a duplicate, a decision on the defect
// overrides one on the frame, and "real" overrides "false call".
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

// lastFrameDisposition returns the last disposition on the whole frame, and those that it does not cancel.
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

// OfPart joins the frames of a part. One defective frame makes it defective. It is good if it is complete, an operator
// found a frame good, and the model passed the others.
func OfPart(p trace.Run, frames []inspection.Result) inspection.Truth {
	seen := false
	undecided := !p.Complete || len(frames) < p.Frames()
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

// ScoredJudgementIndex returns the index of the first judgement with SourceModel that counts, or -1.
func ScoredJudgementIndex(r inspection.Result) int {
	return slices.IndexFunc(r.Judgements, func(j inspection.Judgement) bool {
		return j.Source == inspection.SourceModel && j.Role.Counts()
	})
}
