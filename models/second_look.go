package models

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// SecondLook records how far a variant can be trusted. The float graph, GraphFile, judges a frame again if the
// variant's result is a close call (see inspection.Recipe.NeedsSecondLook), and judges all frames of a recipe that the
// comparison of the two graphs has not covered.
type SecondLook struct {
	// If a score lies within this distance of a threshold, `model.onnx` judges the image again, and its answer counts.
	// 0 switches that off. Values: score, from 0 to below 0.5. Default: 0.
	Band float64 `yaml:"band"`
	// The share of the frames that need a second look, weighted for a line on which 95 parts in 100 are good. A node
	// allows for that share when it estimates its speed. Values: 0 to 1. Default: 0.
	Share float64 `yaml:"share"`
	// The classes that decided verdicts when the graphs were compared. A recipe in which another class decides runs
	// `model.onnx`. Values: of `labels`. Default: all.
	Classes []string `yaml:"classes"`
	// The lowest and the highest threshold that were compared. A recipe with a threshold outside this range runs
	// `model.onnx`. Values: two scores. Default: any threshold.
	Thresholds []float64 `yaml:"thresholds"`
}

const (
	// MaxBand is the band from which every score is near a threshold of 0.5. SecondLook.Band must be below it.
	MaxBand = 0.5
	// bandOf070 is the band of the variants that version 0.7.0 made, whose manifests do not state one.
	bandOf070 = 0.1
)

// IsZero reports whether the variant never needs the float graph.
func (s SecondLook) IsZero() bool {
	return s.Band == 0 && len(s.Classes) == 0 && len(s.Thresholds) == 0
}

// DecidingRules returns the labels whose scores can change a verdict in the named tool of a recipe, and all thresholds
// of these labels in ascending order. The tool must use this model.
func (m Manifest) DecidingRules(r *inspection.Recipe, tool string) (classes []string, thresholds []float64) {
	var anomalyLabels []string
	if m.Task == TaskAnomaly {
		anomalyLabels = m.Labels
	}
	for _, label := range m.Labels {
		if own := r.DecidingThresholds(tool, label, anomalyLabels); len(own) > 0 {
			classes = append(classes, label)
			thresholds = append(thresholds, own...)
		}
	}
	isGood := func(label string) bool { return r.Tool(tool).CountsAsGood(label) }
	mayBeSoftmax := m.Task == TaskClassify && m.Output.Activation != ActivationSigmoid
	if mayBeSoftmax && r.MinIgnoredScore > 0 && slices.ContainsFunc(m.Labels, isGood) {
		thresholds = append(thresholds, r.MinIgnoredScore)
	}
	slices.Sort(thresholds)
	return classes, slices.Compact(thresholds)
}

// Uncovered says why a variant must not judge for the named tool of a recipe, or returns "" if it may.
func (m Manifest) Uncovered(s SecondLook, r *inspection.Recipe, tool string) (reason string) {
	classes, thresholds := m.DecidingRules(r, tool)
	for _, class := range classes {
		if len(s.Classes) > 0 && !slices.Contains(s.Classes, class) {
			return fmt.Sprintf("class %q decided nothing when the graphs were compared", class)
		}
	}
	for _, at := range thresholds {
		switch {
		case len(s.Thresholds) == 2 && (at < s.Thresholds[0] || at > s.Thresholds[1]):
			return fmt.Sprintf("the threshold %g is outside the compared range, %g to %g",
				at, s.Thresholds[0], s.Thresholds[1])
		case s.Band > 0 && float32(at-s.Band) < float32(m.Output.ScoreFloor):
			return fmt.Sprintf("the band of %g around the threshold %g reaches below the score floor, %g",
				s.Band, at, m.Output.ScoreFloor)
		}
	}
	return ""
}

// text returns s as a YAML mapping on one line.
func (s SecondLook) text() string {
	text := fmt.Sprintf("{band: %v", s.Band)
	if s.Share > 0 {
		text += fmt.Sprintf(", share: %v", s.Share)
	}
	if len(s.Classes) > 0 {
		var classes []string
		for _, class := range s.Classes {
			classes = append(classes, quoted(class))
		}
		text += ", classes: [" + strings.Join(classes, ", ") + "]"
	}
	if len(s.Thresholds) == 2 {
		text += fmt.Sprintf(", thresholds: [%v, %v]", s.Thresholds[0], s.Thresholds[1])
	}
	return text + "}"
}

// looksOptimizedBy070 reports whether the variant has the form that `assay models optimize` gave it in version 0.7.0.
func (v Variant) looksOptimizedBy070() bool {
	return v.Runtime == OpenVINO && len(v.Golden.Images) > 0 && (v.Name == "openvino-int8" || v.Name == "openvino-bf16")
}

// validateSecondLook validates a variant's second_look, and applies its default.
func (d *manifestParser) validateSecondLook(field string, m *Manifest, v *Variant) {
	s := &v.SecondLook
	if !d.isSet(field) && v.looksOptimizedBy070() {
		s.Band = bandOf070
	}
	if !(s.Band >= 0 && s.Band < MaxBand) {
		d.errorf(field+".band", "%v: want a number from 0 to below %v", s.Band, MaxBand)
	}
	if !(s.Share >= 0 && s.Share <= 1) {
		d.errorf(field+".share", "%v: want a number from 0 to 1", s.Share)
	}
	if d.isSet(field+".classes") && len(s.Classes) == 0 {
		d.errorf(field+".classes", "empty: list the classes that were compared, or leave it out for all")
	}
	for _, class := range s.Classes {
		if !slices.Contains(m.Labels, class) {
			d.errorf(field+".classes", "%.40q: want one of labels", class)
		}
	}
	if t := s.Thresholds; d.isSet(field+".thresholds") && !(len(t) == 2 && 0 <= t[0] && t[0] <= t[1] && t[1] <= 1) {
		d.errorf(field+".thresholds", "%v: want [lowest, highest], with scores from 0 to 1", t)
	}
}
