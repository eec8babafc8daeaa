package models

import (
	"slices"
	"strings"
)

// GoodLabels returns the class names that mean "no defect". They are matched case-insensitively.
func GoodLabels() []string {
	return []string{"good", "ok", "pass", "normal", "background"}
}

// IsGoodLabel reports whether a class name is one of GoodLabels.
func IsGoodLabel(label string) bool {
	return slices.Contains(GoodLabels(), strings.ToLower(label))
}

// DefaultThreshold returns the minimum score for a detection to count as a defect when there is no recipe.
func (m Manifest) DefaultThreshold() float64 {
	if m.Task == TaskDetect || m.Output.Tensors[RolePrototypes] != "" {
		return 0.25 // YOLO's default confidence threshold for prediction
	}
	return 0.5
}

// CallsByDefault reports whether a detection counts as a defect when there is no recipe.
func (m Manifest) CallsByDefault(class string, score float64) bool {
	return !IsGoodLabel(class) && score >= m.DefaultThreshold()
}

// GoldenLacksGoodPart reports whether the model's self-test needs an image of a good part, because all of its images
// show defects. The graph may take a different branch for a good part, and that branch would go untested. `calls` says
// whether a detection counts as a defect.
//
// It returns false if the model has no self-test, or is a classifier that always picks a defect class.
func (m Manifest) GoldenLacksGoodPart(calls func(class string, score float64) bool) bool {
	isHarmless := func(label string) bool { return !calls(label, 1) }
	picksOneClass := m.Task == TaskClassify && len(m.Labels) > 1 && m.Output.Activation != ActivationSigmoid
	if len(m.Golden.Images) == 0 || picksOneClass && !slices.ContainsFunc(m.Labels, isHarmless) {
		return false
	}
	isCalled := func(c GoldenCandidate) bool { return calls(c.Class, c.Score) }
	for _, image := range m.Golden.Images {
		if !slices.ContainsFunc(image.Expect, isCalled) {
			return false
		}
	}
	return true
}

// provingScore is the score that a variant must reach on a defect of the golden set. A good part can have weaker
// detections, and reproducing those does not show that the variant can reach a recipe's threshold.
const provingScore = 0.5

// CanProveVariants reports whether a variant that passes the golden set has thereby shown that it finds defects. Good
// parts cannot show this: an int8 graph that was calibrated on good parts reproduces them, but clips every higher score.
// The result is always true for a taught model, because teaching has compared its graphs.
//
// Several recipes share one loaded model, so the decision cannot depend on the classes that a recipe ignores. A class
// that is in every golden image may describe a good part, as "flawless" or "screw" would. Such a class counts as a
// defect only if it is the model's only class, or if the model is a classifier that also has one of GoodLabels.
func (m Manifest) CanProveVariants() bool {
	if len(m.Training.Images) > 0 {
		return true
	}
	namesSuffice := len(m.Labels) == 1 || m.Task == TaskClassify && slices.ContainsFunc(m.Labels, IsGoodLabel)
	for _, image := range m.Golden.Images {
		for _, c := range image.Expect {
			isClear := !IsGoodLabel(c.Class) && c.Score-m.Golden.Tolerance.Score >= provingScore
			if isClear && (namesSuffice || m.Golden.hasImageWithout(c.Class)) {
				return true
			}
		}
	}
	return false
}

// CanProveVariant is like CanProveVariants for one variant. A variant with a golden set of its own has been compared
// with the main graph, so that set needs only some defect. Without one, a blind graph would reproduce its own results.
func (m Manifest) CanProveVariant(name string) bool {
	v, _ := m.Variant(name)
	if len(v.Golden.Images) == 0 {
		return m.CanProveVariants()
	}
	isDefect := func(c GoldenCandidate) bool { return !IsGoodLabel(c.Class) }
	return slices.ContainsFunc(v.Golden.Images, func(image GoldenImage) bool {
		return slices.ContainsFunc(image.Expect, isDefect)
	})
}

// hasImageWithout reports whether the class stays below provingScore in at least one image.
func (g Golden) hasImageWithout(class string) bool {
	isFound := func(c GoldenCandidate) bool { return c.Class == class && c.Score >= provingScore }
	return slices.ContainsFunc(g.Images, func(image GoldenImage) bool {
		return !slices.ContainsFunc(image.Expect, isFound)
	})
}

// ShowsDefect reports whether an image of a variant's golden set has a defect, so that a device which reproduces the
// image cannot be blind.
func (m Manifest) ShowsDefect(variant string, image GoldenImage) bool {
	return m.CanProveVariant(variant) && slices.ContainsFunc(image.Expect, func(c GoldenCandidate) bool {
		return !IsGoodLabel(c.Class) && c.Score >= provingScore
	})
}
