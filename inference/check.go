package inference

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	_ "github.com/assay-vision/assay/inference/tools" // whoever runs recipes knows all kinds
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// CheckRecipe checks that a recipe is compatible with its model. The error wraps inspection.ErrInvalid and lists every
// problem with its remedy, one per line.
func CheckRecipe(r *inspection.Recipe, m *models.Model) error {
	var errs []error
	fail := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf(format, args...))
	}
	if r.Classifier != nil || m.Manifest.Sorts() {
		errs = checkClassifier(r.Classifier, m.Manifest)
	} else {
		errs = checkClassRules(r, m)
	}
	if err := m.Manifest.Cells.Check(r); err != nil {
		errs = append(errs, err)
	}
	errs = append(errs, checkTop1Thresholds(r, m.Manifest)...)
	errs = append(errs, checkTiling(r.Tiling, m.Manifest)...)
	for _, b := range models.Boxes(m.Manifest.Training.Ignore) {
		if frame := m.Manifest.Training.Frame(); !r.Excludes(frame, b) {
			fail(
				"regions: the model was taught to ignore [%g, %g] to [%g, %g] in frames of %s, and finds nothing there: "+
					"keep that image.size and an exclude region over it (with alignment, "+
					"larger by max_shift_px on each side) and expect no class, "+
					"or teach a new product",
				b.X1,
				b.Y1,
				b.X2,
				b.Y2,
				frame,
			)
		}
	}
	needs := slices.ContainsFunc(m.Manifest.Inputs, models.Input.NeedsReference)
	switch {
	case len(r.Reference.Templates) > 0:
	case needs:
		fail(
			"reference: the model compares a frame with its template, and the recipe has none: name a folder of templates",
		)
	case r.Reference.Align != inspection.AlignNone:
		fail(
			"reference.align: %s needs templates, and the recipe has none: name a folder of them, or set align to none",
			r.Reference.Align,
		)
	}
	if len(errs) > 0 {
		return fmt.Errorf("%w: recipe %s does not fit model %s@%s: %w",
			inspection.ErrInvalid, r.Name, m.Ref.Name, m.Ref.Version, errors.Join(errs...))
	}
	return nil
}

// checkClassRules checks the recipe's classes and report_at against the model's labels and scores.
func checkClassRules(r *inspection.Recipe, m *models.Model) (errs []error) {
	fail := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf(format, args...))
	}
	labels := m.Manifest.Labels
	var withoutRule []string
	for _, label := range labels {
		if _, ok := r.Rule(label); !ok {
			withoutRule = append(withoutRule, label)
		}
	}
	if len(withoutRule) > 0 {
		fail("classes: no rule for %s, which the model can name: add one for each, or \"*\" for all others",
			strings.Join(withoutRule, ", "))
	}
	for _, class := range slices.Sorted(maps.Keys(r.Classes)) {
		switch expect := r.Classes[class].Expect; {
		case class == "*", slices.Contains(labels, class):
		case expect != nil && m.Manifest.Task == models.TaskAnomaly:
			errs = append(errs, checkGoodAppearance(r, class)...)
		default:
			fail("classes.%s: the model has no such label; it has %s", class, strings.Join(labels, ", "))
		}
	}
	if floor := m.Manifest.Output.ScoreFloor; r.ReportAt < floor {
		fail(
			"report_at: %g is below the model's score_floor %g, under which nothing is decoded: "+
				"raise it, or lower score_floor in a new version of the model",
			r.ReportAt,
			floor,
		)
	}
	return errs
}

// checkClassifier ensures that a taught classifier runs only under ClassifierRules, because a rule in `classes` could ignore the
// answer "unsure". The model may have classes that the recipe lacks, since those never pass.
func checkClassifier(s *inspection.ClassifierRules, m models.Manifest) (errs []error) {
	if s == nil {
		return []error{errors.New("classes: the model is a taught classifier, whose unsure answers must not pass: " +
			"list its classes under sort instead")}
	}
	if !m.Sorts() {
		return []error{errors.New("sort: the model is not a taught classifier: " +
			"teach one, or give this model's labels rules under classes")}
	}
	taught := inspection.ClassifierRules{Classes: m.SortClasses()}
	for _, class := range s.Classes {
		if other, known := taught.ByName(class.Name); known && other.Number != class.Number {
			errs = append(errs, fmt.Errorf(
				"sort: class %s has number %d, but was taught as number %d: correct the number, or teach again",
				class.Name, class.Number, other.Number))
		} else if !slices.Contains(m.ClassNumbers, class.Number) {
			errs = append(errs, fmt.Errorf(
				"sort: the model was not taught class %s (number %d): teach again, or remove the class",
				class.Name, class.Number))
		}
	}
	return errs
}

// checkTop1Thresholds rejects thresholds that are too low for a classifier that reports only its best class. For
// example, a part scores 0.6 for "good" and 0.4 for "scratch". The model reports only "good", so the part would pass
// despite a scratch threshold of 0.3.
func checkTop1Thresholds(r *inspection.Recipe, m models.Manifest) (errs []error) {
	const lowest = 0.5 // Scores sum to 1, so only a score above 0.5 is sure to be reported as the top one.
	if !m.Output.IsTop1() {
		return nil
	}
	for _, class := range slices.Sorted(maps.Keys(r.Classes)) {
		rule := r.Classes[class]
		threshold := rule.ReviewAt
		if rule.Expect != nil {
			threshold = rule.PresentAt
		} else if rule.Ignore {
			continue
		}
		if threshold < lowest {
			errs = append(errs, fmt.Errorf(
				"classes.%s: the model gives only its best label, so a score of %g can be hidden by a better class: "+
					"use thresholds of %g or more, and raise min_ignored_score to send doubtful parts to review",
				class, threshold, lowest))
		}
	}
	return errs
}

// checkGoodAppearance validates a class rule that uses an anomaly model to check that a component, such as a screw, is
// present. The model can only tell whether the image looks normal, so the rule cannot count components.
func checkGoodAppearance(r *inspection.Recipe, class string) (errs []error) {
	rule := r.Classes[class]
	if rule.Expect.Min != 1 {
		errs = append(errs, fmt.Errorf(
			"classes.%s.expect: an anomaly model cannot count, and only knows its good appearance: write 1", class))
	}
	if inspection.Presence(r.ReportAt) < rule.PresentAt {
		errs = append(errs, fmt.Errorf(
			"report_at: %g drops scores that show class %s to be missing: lower it to 0.1", r.ReportAt, class))
	}
	return errs
}

// anomalyLabels returns the labels of an anomaly model, or nil for any other kind of model.
func anomalyLabels(m *models.Manifest) []string {
	if m.Task != models.TaskAnomaly {
		return nil
	}
	return m.Labels
}

// checkTools loads each tool of a recipe and checks that the tool is compatible with its model. The slice `sources`
// contains the recipe's models, in the order of Recipe.Models.
func checkTools(r *inspection.Recipe, sources []*models.Model, networks inspection.NetworkRuntime) error {
	if len(r.Tools) == 0 {
		return CheckRecipe(r, sources[0])
	}
	errs := checkObjectModels(r, sources)
	for _, name := range slices.Sorted(maps.Keys(r.Tools)) {
		t := r.Tools[name]
		if t.Checker == nil {
			return fmt.Errorf("%w: tool %s is of no known kind: read the recipe with recipe.Parse",
				inspection.ErrInvalid, name)
		}
		err := t.Checker.Load(networks)
		if err == nil && t.Model.Name != "" {
			err = checkTool(r.ForTool(name), sources[slices.Index(r.Models(), t.Model)])
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("tool %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

// checkTool checks that one tool is compatible with its model. r must come from Recipe.ForTool.
func checkTool(r *inspection.Recipe, m *models.Model) error {
	if len(m.Manifest.Training.Ignore) > 0 {
		return fmt.Errorf("%w: model %s was taught to ignore parts of whole frames: teach one from this tool's crops",
			inspection.ErrInvalid, m.Ref.Label())
	}
	for _, g := range r.Regions {
		size := g.Rect().Size()
		for _, in := range m.Manifest.Inputs {
			if g.Tool != "" && g.Each == nil && in.Resize == models.ResizeNone &&
				(size.X != in.Width || size.Y != in.Height) {
				return fmt.Errorf("%w: region %s is %d x %d px, and model %s takes only %d x %d: give it that size",
					inspection.ErrInvalid, g.Name, size.X, size.Y, m.Ref.Label(), in.Width, in.Height)
			}
		}
	}
	return CheckRecipe(r, m)
}

// checkTiling returns the reasons, if any, why the model cannot be used with the tiling settings t.
func checkTiling(t inspection.Tiling, m models.Manifest) (errs []error) {
	if t == (inspection.Tiling{}) {
		return nil
	}
	for i, in := range m.Inputs {
		if problem := tileProblem(t, in); problem != "" {
			errs = append(errs, fmt.Errorf("tiling.size: %s: inputs[%d] of the model takes %d x %d px (resize: %s)",
				problem, i, in.Width, in.Height, in.Resize))
		}
	}
	if m.CropWarning() != "" {
		errs = append(errs, errors.New("tiling: the model crops its input, so the rim of each tile would not be "+
			"inspected: remove tiling, or export the model without a crop"))
	}
	return errs
}

// tileProblem checks that the tile size suits a model input. It returns "" if so, and otherwise a message that explains
// the problem and how to fix it.
func tileProblem(t inspection.Tiling, in models.Input) string {
	switch {
	case in.Resize == models.ResizeNone && (t.Width != in.Width || t.Height != in.Height):
		return fmt.Sprintf(
			"tiles of %d x %d px are of another size than the model takes without resizing: write [%d, %d]",
			t.Width, t.Height, in.Width, in.Height,
		)
	case t.Width*in.Height != t.Height*in.Width:
		return fmt.Sprintf(
			"tiles of %d x %d px are of another shape than the input: "+
				"give width and height the same ratio as the model's, as in [%d, %d]",
			t.Width,
			t.Height,
			in.Width,
			in.Height,
		)
	default:
		return ""
	}
}
