package collection

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// withHeldOutAnswers returns judgement j as if each classifier had given its held-out answer for the crops of this image
// that it has learned. An unsure answer stops the part, as it does at a station.
//
// A held-out answer never hides a mistake that a station makes even with the learned image.
func (im *image) withHeldOutAnswers(r *inspection.Recipe, j inspection.Judgement) inspection.Judgement {
	isBad := im.item.Kind.Truth() == inspection.TruthDefective
	if len(im.answers) == 0 || j.Source != inspection.SourceModel || isBad == (j.Verdict == inspection.Pass) {
		return j
	}
	before := j.Called()
	called := slices.Clone(before)
	for _, answer := range im.answers {
		rules := r.Tool(answer.Tool).Classifier
		called = slices.DeleteFunc(called, func(d inspection.Defect) bool {
			_, isClass := rules.ByName(d.Class)
			isAnswer := isClass || d.Class == inspection.ClassUnsure || d.Class == inspection.ClassWrong
			return isAnswer && (answer.Tool == "" || d.Region == answer.Region && d.Object == answer.Object)
		})
		var region inspection.Region
		if at := slices.IndexFunc(
			r.Regions,
			func(g inspection.Region) bool { return g.Name == answer.Region },
		); at >= 0 {
			region = r.Regions[at]
		}
		if !rules.MayPass(region, answer.Class) {
			answer.Called = true
			answer.Box = boxOf(j, answer)
			answer.Verdict = inspection.Fail
			if answer.Class == inspection.ClassUnsure && !rules.FailUnsure {
				answer.Verdict = inspection.Review
			}
			called = append(called, answer)
		}
	}
	if len(before) > 0 { // Otherwise the verdict has a cause that is no defect, such as a misshapen part.
		j.Verdict = inspection.Pass
	}
	for _, d := range called {
		j.Verdict = inspection.Strictest(j.Verdict, d.Verdict)
	}
	j.Defects = append(called, j.Defects[len(before):]...)
	return j
}

// boxOf returns the box of the region or object in judgement j for which an answer was given.
func boxOf(j inspection.Judgement, answer inspection.Defect) inspection.Box {
	for _, g := range j.Regions {
		if g.Name == cmp.Or(answer.Region, inspection.WholeImage) {
			return g.OfObject(answer.Object).Box
		}
	}
	return inspection.Box{}
}
