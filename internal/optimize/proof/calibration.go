package proof

import (
	"cmp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

const (
	// calibrationImages is how many bad images of each recipe should calibrate, and how many good ones.
	calibrationImages = 16
	// calibrationShare leaves most images to the comparison: at most one in three calibrates, unless a class needs it.
	calibrationShare = 3
)

// chooseCalibration marks the trials that calibrate the int8 graph, and returns the number of their images. It marks
// none, and returns a problem, unless each class that can stop a part is on both sides.
//
// The defects with the highest scores calibrate, because they give the widest ranges. That also leaves the faint defects
// to the comparison, and those are the first that a coarser graph loses.
func chooseCalibration(recipes []*testedRecipe) (images int, _ inspection.Problem) {
	s := newSplit(recipes)
	for _, r := range recipes {
		if lacking := s.lacking(r); len(lacking) > 0 {
			return 0, missingClasses(r, lacking)
		}
	}
	for _, r := range recipes {
		s.takeEachClass(r)
	}
	for _, r := range recipes {
		s.fill(r)
	}
	digests := map[string]bool{}
	hasBad := false
	for _, r := range recipes {
		for _, t := range r.calibrationTrials() {
			digests[t.digest] = true
			hasBad = hasBad || t.Bad
		}
	}
	for _, r := range recipes {
		lacking := slices.DeleteFunc(slices.Clone(r.classes), s.isCalibrated)
		if len(lacking) > 0 || !hasBad {
			s.undo()
			return 0, uncalibrated(r, lacking)
		}
	}
	return len(digests), inspection.Problem{}
}

func missingClasses(r *testedRecipe, classes []string) inspection.Problem {
	return inspection.Problemf(
		"OPTIMIZE_CLASS_MISSING",
		"an int8 graph clips what it has not seen, and no image shows these classes, which can stop a part under recipe "+
			"%s: %s: add at least two images of each",
		r.Name,
		listOf(classes),
	).
		With("recipe", r.Name).With("classes", listOf(classes))
}

func uncalibrated(r *testedRecipe, classes []string) inspection.Problem {
	if len(classes) == 0 {
		classes = r.classes
	}
	return inspection.Problemf("OPTIMIZE_CLASS_UNCALIBRATED",
		"an int8 graph clips what it has not seen, and the comparison leaves no image to calibrate it with these "+
			"classes: %s: add more bad images, so that there are over %d, and at least two of each class",
		listOf(classes), MinBad).
		With("classes", listOf(classes)).With("min_bad", MinBad)
}

func listOf(names []string) string {
	const most = 8
	if len(names) > most {
		names = append(names[:most:most], "…")
	}
	return strings.Join(names, ", ")
}

// split divides the trials of all recipes between calibration and comparison.
type split struct {
	recipes []*testedRecipe
	// scores has the float graph's highest score for each class that a trial shows.
	scores map[*trial]map[string]float64
}

func newSplit(recipes []*testedRecipe) split {
	s := split{recipes: recipes, scores: map[*trial]map[string]float64{}}
	for _, r := range recipes {
		for _, t := range r.trials {
			s.scores[t] = map[string]float64{}
			for _, d := range r.detections(t.float.Judgement) {
				if r.isOwn(d.Tool) && d.matters(t.Bad) {
					s.scores[t][d.Class] = max(s.scores[t][d.Class], d.Score)
				}
			}
		}
	}
	return s
}

// lacking returns the recipe's classes that no compared image shows.
func (s split) lacking(r *testedRecipe) []string {
	return slices.DeleteFunc(slices.Clone(r.classes), func(class string) bool {
		return slices.ContainsFunc(r.trials, func(t *trial) bool { return !t.calibrates && s.scores[t][class] > 0 })
	})
}

func (s split) isCalibrated(class string) bool {
	for t, scores := range s.scores {
		if t.calibrates && scores[class] > 0 {
			return true
		}
	}
	return false
}

// take moves a trial to the calibration, with all other images of its part. It does nothing and returns false if a
// recipe's comparison would then lack images or a class.
func (s split) take(chosen *trial) bool {
	var moved []*trial
	for t := range s.scores {
		if !t.calibrates && t.isSamePart(chosen) {
			t.calibrates = true
			moved = append(moved, t)
		}
	}
	isShort := func(r *testedRecipe) bool { return !r.shortage().IsZero() || len(s.lacking(r)) > 0 }
	if !slices.ContainsFunc(s.recipes, isShort) {
		return len(moved) > 0
	}
	for _, t := range moved {
		t.calibrates = false
	}
	return false
}

func (s split) undo() {
	for t := range s.scores {
		t.calibrates = false
	}
}

// takeStrongest takes the image with the highest score for a class, among those that the comparison can spare.
func (s split) takeStrongest(trials []*trial, class string) {
	shown := slices.DeleteFunc(slices.Clone(trials), func(t *trial) bool { return s.scores[t][class] == 0 })
	slices.SortStableFunc(shown, func(a, b *trial) int { return cmp.Compare(s.scores[b][class], s.scores[a][class]) })
	for _, t := range shown {
		if !t.calibrates && s.take(t) {
			return
		}
	}
}

func (s split) takeEachClass(r *testedRecipe) {
	for _, class := range r.classes {
		if !s.isCalibrated(class) {
			s.takeStrongest(r.trials, class)
		}
	}
}

// fill adds the next strongest image of each class in turn, and then images that are spread evenly over the rest.
func (s split) fill(r *testedRecipe) {
	for _, bad := range []bool{true, false} {
		all := slices.DeleteFunc(slices.Clone(r.trials), func(t *trial) bool { return t.Bad != bad })
		wanted := min(calibrationImages, len(all)/calibrationShare)
		isFull := func() bool {
			return len(slices.DeleteFunc(r.calibrationTrials(), func(t *trial) bool { return t.Bad != bad })) >= wanted
		}
		for round := 0; bad && round < wanted; round++ {
			for _, class := range r.classes {
				if !isFull() {
					s.takeStrongest(all, class)
				}
			}
		}
		for i := 0; i < wanted && !isFull(); i++ {
			s.take(all[i*len(all)/wanted])
		}
	}
}
