package proof

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
)

// A comparison needs this many bad and good images under each recipe.
const (
	MinBad  = 10
	MinGood = 20
)

// Selects reports whether a recipe's choice of a model means the given version, or would mean its successor.
func Selects(s inspection.ModelSelector, model inspection.ModelRef) bool {
	return s.Name == model.Name && (s.Version == "" || s.Version == model.Version)
}

// Narrow returns a copy of a recipe with only the checks on which a model has an effect: its own regions, the checks of
// the objects that it finds, and the finders of the objects that it checks. Any other check could stop a part for both
// graphs alike, and so hide that their answers differ. The result is nil if the recipe does not use the model.
func Narrow(r *inspection.Recipe, model inspection.ModelRef) *inspection.Recipe {
	if !slices.ContainsFunc(r.Models(), func(s inspection.ModelSelector) bool { return Selects(s, model) }) {
		return nil
	}
	narrow := *r
	narrow.MaxCandidates = math.MaxInt32 // A defect that falls below its threshold must still be listed.
	if len(r.Tools) == 0 {
		return &narrow
	}
	isOwn := func(g inspection.Region) bool { return Selects(r.Tools[g.Tool].Model, model) }
	narrow.Regions = slices.DeleteFunc(slices.Clone(r.Regions), func(g inspection.Region) bool {
		checksItsObjects := func(other inspection.Region) bool {
			return isOwn(other) && other.Each != nil && other.Each.Of == g.Name
		}
		isLinked := g.Each != nil && isOwn(r.FinderOf(g)) || slices.ContainsFunc(r.Regions, checksItsObjects)
		return g.Tool != "" && !isOwn(g) && !isLinked
	})
	narrow.Tools = maps.Clone(r.Tools)
	maps.DeleteFunc(narrow.Tools, func(name string, _ inspection.Tool) bool {
		return !slices.ContainsFunc(narrow.Regions, func(g inspection.Region) bool { return g.Tool == name })
	})
	return &narrow
}

// testedRecipe is a narrowed recipe with the float graph's answers.
type testedRecipe struct {
	*inspection.Recipe
	model    inspection.ModelRef
	versions string
	// classes lists the model's labels that can stop a part.
	classes []string
	// trials has the bad images that the float graph stops, and the good images that it passes. No other image can show
	// that a candidate is worse.
	trials []*trial
	// mistakes has the images that the float graph judges wrongly. They are often close calls, so they count for the
	// band and for the share of second looks.
	mistakes []*trial
	refused  int
	refusal  string // refusal says why the first refused image could not be judged.
}

// trial is one image under one recipe.
type trial struct {
	Image
	digest     string // digest identifies the image's bytes.
	float      answer
	calibrates bool
}

// answer is what one graph has made of an image.
type answer struct {
	inspection.Judgement
	observation inspection.Observation
}

func (t *trial) isJudgedRightly() bool { return t.Bad != (t.float.Verdict == inspection.Pass) }

func (t *trial) isSamePart(other *trial) bool {
	return t.digest == other.digest || t.Part != "" && t.Part == other.Part
}

func newTestedRecipe(from Recipe, model inspection.ModelRef, labels []string) (*testedRecipe, error) {
	whole, err := recipe.FromRevision(from.Revision)
	if err != nil {
		return nil, err
	}
	r := &testedRecipe{Recipe: Narrow(whole, model), model: model, versions: from.Versions}
	r.classes = slices.DeleteFunc(slices.Clone(labels), func(label string) bool { return !r.canStop(label) })
	return r, nil
}

func (r *testedRecipe) isOwn(tool string) bool { return Selects(r.Tool(tool).Model, r.model) }

func (r *testedRecipe) ownTools() []string {
	return slices.DeleteFunc(slices.Clone(r.ModelTools()), func(tool string) bool { return !r.isOwn(tool) })
}

// isCoveredBy reports whether a node would use a variant with this second look for the recipe.
func (r *testedRecipe) isCoveredBy(m models.Manifest, look models.SecondLook) bool {
	return !slices.ContainsFunc(r.ownTools(), func(tool string) bool { return m.Uncovered(look, r.Recipe, tool) != "" })
}

// canStop reports whether a label is a defect, is counted, or is an object that another check inspects.
func (r *testedRecipe) canStop(label string) bool {
	isJudged := func(tool string) bool {
		rule, known := r.Tool(tool).Rule(label)
		isLimited := rule.Expect != nil && *rule.Expect != inspection.Count{Max: inspection.NoMaximum}
		return r.isOwn(tool) && known && (!rule.Ignore || isLimited)
	}
	isHandedOn := func(g inspection.Region) bool {
		return g.Each != nil && r.isOwn(r.FinderOf(g).Tool) && g.Each.HandsOn(label)
	}
	return slices.ContainsFunc(r.ModelTools(), isJudged) || slices.ContainsFunc(r.Regions, isHandedOn)
}

// add records the float graph's answer for an image.
func (r *testedRecipe) add(t *trial) {
	switch {
	case t.float.Verdict == inspection.Undetermined:
		if r.refused++; r.refusal == "" {
			r.refusal = t.Name + ": " + t.float.Detail
		}
	case t.isJudgedRightly():
		r.trials = append(r.trials, t)
	default:
		r.mistakes = append(r.mistakes, t)
	}
}

func (r *testedRecipe) calibrationTrials() []*trial {
	return slices.DeleteFunc(slices.Clone(r.trials), func(t *trial) bool { return !t.calibrates })
}

func (r *testedRecipe) compared() Compared {
	c := Compared{Recipe: r.Name}
	for _, t := range r.trials {
		switch {
		case t.calibrates:
		case t.Bad:
			c.Bad++
		default:
			c.Good++
		}
	}
	return c
}

// badParts counts the compared bad parts, because several images of one part are no independent tests.
func (r *testedRecipe) badParts() int {
	parts := map[string]bool{}
	for _, t := range r.trials {
		if t.Bad && !t.calibrates {
			parts[cmp.Or(t.Part, t.digest)] = true
		}
	}
	return len(parts)
}

// shortage returns a problem if too few images are left for the comparison.
func (r *testedRecipe) shortage() inspection.Problem {
	c := r.compared()
	if c.Bad >= MinBad && c.Good >= MinGood {
		return inspection.Problem{}
	}
	return inspection.Problemf(
		"OPTIMIZE_TOO_FEW_IMAGES",
		"recipe %s has %d bad images that the model stops, and %d good images that it passes, but the comparison needs "+
			"at least %d bad and %d good ones, and int8 needs more for its calibration: add images, or name other folders",
		r.Name,
		c.Bad,
		c.Good,
		MinBad,
		MinGood,
	).
		With("recipe", r.Name).With("bad", c.Bad).With("good", c.Good).With("min_bad", MinBad).With("min_good", MinGood)
}

// unusedImages returns a note for each kind of image that proves nothing.
func (r *testedRecipe) unusedImages() (notes []inspection.Problem) {
	if len(r.mistakes) > 0 {
		missed := len(slices.DeleteFunc(slices.Clone(r.mistakes), func(t *trial) bool { return !t.Bad }))
		stopped := len(r.mistakes) - missed
		notes = append(notes, inspection.Problemf(
			"OPTIMIZE_FLOAT_MISTAKES",
			"under recipe %s, the float graph itself passes %d bad images and stops %d good ones, so those do not count",
			r.Name,
			missed,
			stopped,
		).With("recipe", r.Name).With("bad", missed).With("good", stopped))
	}
	if r.refused > 0 {
		notes = append(notes, inspection.Problemf("OPTIMIZE_NOT_JUDGED",
			"recipe %s cannot judge %d images, so those do not count (%s)", r.Name, r.refused, r.refusal).
			With("recipe", r.Name).With("count", r.refused))
	}
	return notes
}
