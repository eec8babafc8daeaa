package proof

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Candidate is a variant that was tried.
type Candidate struct {
	Variant models.Variant     // Variant.SecondLook is set if the variant has run.
	Dropped inspection.Problem // Dropped is zero if the variant is in the new version.
	// Time is like Report.FloatTime, and includes the second looks. It is 0 if the variant did not run.
	Time time.Duration
	// LargestChange is the largest difference from the float graph among the compared Scores.
	LargestChange float64
	Scores        int
	// BadParts is the number of bad parts that have tested the variant, under the recipe that has the fewest.
	BadParts int
	// WrongImages names the images on which the variant loses a defect, or newly stops a good part.
	WrongImages []string
}

// codeNotFaster is the only reason for dropping a variant that has run which casts no doubt on its verdicts.
const codeNotFaster = "OPTIMIZE_NOT_FASTER"

// prove runs a candidate on all images, decides whether to keep it, and gives it a golden set if so.
func (b *bench) prove(ctx context.Context, c *Candidate, floatTime time.Duration, samples *goldenSamples) error {
	defer b.tap.reset()
	if err := b.offer(c.Variant); err != nil {
		return err
	}
	var all []retrial
	for _, r := range b.recipes {
		err := b.judgeAgain(ctx, r, c.Variant.Name, slices.Concat(r.trials, r.mistakes), func(t *trial, a answer) {
			all = append(all, retrial{trial: t, recipe: r, candidate: a})
		})
		if err != nil {
			return err
		}
	}
	manifest, err := b.withVisibleFloor(all)
	if err != nil {
		return err
	}
	c.compare(manifest, b.recipes, all)
	c.Time = b.tap.medianTime() + time.Duration(c.Variant.SecondLook.Share*float64(floatTime))
	if c.Dropped.IsZero() && c.Time >= floatTime {
		percent := percentOf(c.Variant.SecondLook.Share)
		c.Dropped = inspection.Problemf(codeNotFaster,
			"it is no faster than the float graph, with a second look at %s %% of the frames", percent).
			With("percent", percent)
	}
	if c.Dropped.IsZero() {
		c.Variant.Golden, err = b.recordGolden(ctx, c.Variant, samples)
	}
	return err
}

// withVisibleFloor returns the manifest with the score floor that the candidate really has. A graph that filters its
// own detections may cut them off at a higher score, so it is trusted only down to the lowest score that it has shown.
func (b *bench) withVisibleFloor(all []retrial) (models.Manifest, error) {
	manifest := b.manifest
	graph, err := models.ReadSelfContained(b.files[models.GraphFile])
	if err != nil || !slices.ContainsFunc([]string{"NonMaxSuppression", "NonZero", "Compress"}, graph.Uses) {
		return manifest, err
	}
	manifest.Output.ScoreFloor = 1
	for _, t := range all {
		for _, output := range t.recipe.outputs(t.candidate.observation) {
			manifest.Output.ScoreFloor = min(manifest.Output.ScoreFloor, output.lowest)
		}
	}
	return manifest, nil
}

// compare sets the candidate's second look, and drops the candidate unless it then judges like the float graph.
func (c *Candidate) compare(m models.Manifest, recipes []*testedRecipe, all []retrial) {
	for i, t := range all {
		all[i].change = t.recipe.largestChange(t.float.observation, t.candidate.observation, m.Output.ScoreFloor)
		for _, output := range t.recipe.outputs(t.float.observation) {
			c.Scores += len(output.scores)
		}
	}
	bands := newBands(all)
	c.LargestChange = bands.largest
	look := &c.Variant.SecondLook
	*look = coverageOf(m, recipes)
	look.Band = bands.final()
	for i, r := range recipes {
		own := slices.DeleteFunc(slices.Clone(all), func(t retrial) bool { return t.recipe != r })
		look.Share = max(look.Share, secondLookShare(own, look.Band))
		result := comparison{recipe: r}
		for _, t := range own {
			if band := bands.heldOut(t.trial); t.isJudgedRightly() {
				result.add(t.trial, t.outcome(band), band)
			}
		}
		if parts := r.badParts(); i == 0 || parts < c.BadParts {
			c.BadParts = parts
		}
		c.WrongImages = append(c.WrongImages, result.wrongImages()...)
		if c.Dropped.IsZero() {
			c.Dropped = result.objection()
		}
	}
	slices.Sort(c.WrongImages)
	c.WrongImages = slices.Compact(c.WrongImages)
	if c.Dropped.IsZero() {
		c.Dropped = tooWide(m, recipes, bands, *look)
	}
}

// coverageOf returns a second look with the classes and the range of thresholds that decide under the recipes.
func coverageOf(m models.Manifest, recipes []*testedRecipe) (look models.SecondLook) {
	var all []float64
	for _, r := range recipes {
		for _, tool := range r.ownTools() {
			classes, thresholds := m.DecidingRules(r.Recipe, tool)
			look.Classes = append(look.Classes, classes...)
			all = append(all, thresholds...)
		}
	}
	slices.Sort(look.Classes)
	look.Classes = slices.Compact(look.Classes)
	if len(all) > 0 {
		look.Thresholds = []float64{slices.Min(all), slices.Max(all)}
	}
	return look
}

// tooWide returns a problem if a node could not see the scores across the whole band, and so would miss a close call.
func tooWide(m models.Manifest, recipes []*testedRecipe, b bands, look models.SecondLook) inspection.Problem {
	isUncovered := func(r *testedRecipe) bool { return !r.isCoveredBy(m, look) }
	if look.Band < models.MaxBand && !slices.ContainsFunc(recipes, isUncovered) {
		return inspection.Problem{}
	}
	change := formatScore(b.largest)
	floor := formatScore(m.Output.ScoreFloor)
	return inspection.Problemf("OPTIMIZE_BAND_TOO_WIDE",
		"it moves a score of %s by %s, and the band of %g that this needs around each threshold is too wide for a "+
			"graph that shows no score below %s", b.worst.Name, change, look.Band, floor).
		With("image", b.worst.Name).With("change", change).With("band", look.Band).With("floor", floor)
}

func formatScore(score float64) string { return strconv.FormatFloat(score, 'f', 3, 64) }

func percentOf(share float64) string { return strconv.FormatFloat(100*share, 'f', 1, 64) }
