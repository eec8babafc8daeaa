package models

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// MinLead is how far the score of a taught classifier's best class must be ahead of the second best for a clear answer.
const MinLead = 0.25

// UnsureReasons names the tests that can make a taught classifier unsure (ADR 0196). Their scores follow the score of
// the label "unsure", which is their maximum.
var UnsureReasons = []string{"close", "missing", "unfamiliar", "colour", "exposure"}

// UnsureLabels returns the labels that follow a taught classifier's classes: "unsure", "unsure:close", and so on.
func UnsureLabels() []string {
	labels := []string{inspection.ClassUnsure}
	for _, reason := range UnsureReasons {
		labels = append(labels, inspection.ClassUnsure+":"+reason)
	}
	return labels
}

// Sorts reports whether the model is a taught classifier, which a recipe can only use through an inspection.ClassifierRules.
func (m Manifest) Sorts() bool { return len(m.ClassNumbers) > 0 }

// SortClasses returns the names and numbers with which a classifier was taught, or nil for any other model.
func (m Manifest) SortClasses() (classes []inspection.SortClass) {
	for i, number := range m.ClassNumbers {
		classes = append(classes, inspection.SortClass{Name: m.Labels[i], Number: number})
	}
	return classes
}

func (d *manifestParser) validateClassNumbers(m *Manifest) {
	const field = "class_numbers"
	n := len(m.ClassNumbers)
	switch out := m.Output; {
	case n == 0:
		if slices.ContainsFunc(m.Training.Images, func(im TrainingImage) bool { return im.HeldOutClass != "" }) {
			d.errorf(field, "required for a taught classifier: restore the line, or teach the model again")
		}
	case out.Decoder != DecoderClassifier || out.IsTop1() || out.Binary || out.Activation != ActivationNone:
		d.errorf(field, "needs the decoder classifier with a score for each label, and activation none: remove it")
	case len(m.Labels) <= n || m.Labels[n] != inspection.ClassUnsure:
		d.errorf(field, "%d numbers: want one for each label before the label %q", n, inspection.ClassUnsure)
	case len(m.Labels) > n+1 && !slices.Equal(m.Labels[n:], UnsureLabels()):
		d.errorf("labels", "%q follow the classes: want %q", m.Labels[n:], UnsureLabels())
	}
	for i, number := range m.ClassNumbers {
		if number < 1 || number > inspection.MaxClassNumber || slices.Contains(m.ClassNumbers[:i], number) {
			d.errorf(field, "%d: want different numbers from 1 to %d", number, inspection.MaxClassNumber)
		}
	}
	for _, pair := range m.Training.Confused {
		if len(pair) != 2 {
			d.errorf("training.confused", "%q: want two labels", pair)
		}
	}
}
