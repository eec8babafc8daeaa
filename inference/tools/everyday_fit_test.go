//go:build acceptance

package tools_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func framesOf(photos ...[]photo) (all []tooltest.Frame) {
	for _, p := range slices.Concat(photos...) {
		all = append(all, p.Frame)
	}
	return all
}

// withOneCheck returns the text of a recipe that has one region and one tool.
func withOneCheck(size inspection.Size, outline, tool string) string {
	const text = "{name: p, budget: 1s, image: {size: [%d, %d]}, regions: [{name: r, tool: t, %s}], tools: {t: {%s}}}"
	return fmt.Sprintf(text, size.Width, size.Height, outline, tool)
}

func parsed(text string) *inspection.Recipe { return must(recipe.Parse("p.yaml", []byte(text), nil)) }

// levelRow finds the level of a good cola bottle without the gauge. It is the first row below the neck in which most
// of the bottle's middle is dark.
func levelRow(p photo) int {
	const left, right, neck, dark = 155, 200, 90, 110
	for y := neck; ; y++ {
		count := 0
		for x := left; x < right; x++ {
			if _, green, _ := p.Pixels.RGB(x, y); green < dark {
				count++
			}
		}
		if 2*count > right-left {
			return y
		}
	}
}

// TestEverydayLevels draws boxes of many shapes across the level of a cola bottle. Each box has its own template and
// its own labelled bottles.
func TestEverydayLevels(t *testing.T) {
	const boxes, fittedGood, fittedBad = 20, 10, 2
	const left, right = 140, 215 // In every image, the middle bottle covers these columns at its level.
	good := colourPhotos(t, "photos/cola/Normal/*", 30)
	under := colourPhotos(t, "photos/cola/BottleUnderfilled/*", 10)
	over := colourPhotos(t, "photos/cola/BottleOverfilled/*", 10)
	noLabel := colourPhotos(t, "photos/cola/LabelMissing/*", 10)[:3]
	var onLevel, sideways, changed, moved int
	var first, final, misled bottleTally
	count := func(tally *bottleTally, text string, bottles ...[]photo) {
		r := parsed(text)
		for _, p := range slices.Concat(bottles...) {
			_, ruling := p.Inspect(t, r)
			tally.count(p, ruling)
		}
	}
	random := rand.New(rand.NewPCG(1, 1))
	for range boxes {
		for _, group := range [][]photo{good, under, over} {
			random.Shuffle(len(group), func(i, k int) { group[i], group[k] = group[k], group[i] })
		}
		template := good[0]
		width := 10 + random.IntN(31)
		height := 40 + random.IntN(61)
		x := left + random.IntN(right-left-width+1)
		y := levelRow(template) - int(float64(height)*(1+random.Float64())/3)
		box := fmt.Sprintf("box: [%d, %d, %d, %d]", x, y, x+width, y+height)
		tool, err := template.Propose(t, box, firstEdge("position"))
		if err != nil {
			t.Errorf("%s of %s has no proposal: %v", box, template.name, err)
			continue
		}
		edge := template.Judge(t, box, tool).Regions[0].Edges[0]
		switch {
		case math.Abs(edge.To.Y-edge.From.Y) > math.Abs(edge.To.X-edge.From.X):
			sideways++
		case math.Abs((edge.From.Y+edge.To.Y)/2-float64(levelRow(template))) <= 3:
			onLevel++
		}
		text := withOneCheck(template.Pixels.Size, box, tool)
		count(&first, text, good[1:], under, over)
		// A missing label is not this check's job. The engineer consents to every move, which is the worst case.
		withLabels, choices := tooltest.FitRecipe(
			t, text, framesOf(good[:fittedGood]), framesOf(under[:fittedBad], over[:fittedBad], noLabel))
		if len(choices) > 0 && choices[0].Move != nil {
			moved++
		}
		count(&misled, withLabels, good[fittedGood:], under[fittedBad:], over[fittedBad:])
		text, choices = tooltest.FitRecipe(
			t, text, framesOf(good[:fittedGood]), framesOf(under[:fittedBad], over[:fittedBad]))
		changed += len(choices)
		count(&final, text, good[fittedGood:], under[fittedBad:], over[fittedBad:])
	}
	t.Logf("the first proposal measures the level in %d of %d boxes (bar 18), and a side edge in %d (bar 0)",
		onLevel, boxes, sideways)
	first.report(t, "the first try")
	t.Logf("the images chose other settings for %d boxes", changed)
	stopped, passed := final.report(t, "after fitting (bars 5 and 1)")
	t.Logf("with three bottles without a label among the bad ones, another edge is offered for %d boxes", moved)
	_, passedWhenMisled := misled.report(t, "after fitting with those bottles (bar 1 for the wrong levels)")
	if onLevel < 18 || sideways > 0 || stopped > 5 || passed > 1 || passedWhenMisled > 1 {
		t.Error("MISSED")
	}
}

// TestEverydayLevelBesideALabel draws a box from the cap to the top of the label, whose edge would stop the bottles
// without a label.
func TestEverydayLevelBesideALabel(t *testing.T) {
	const box = "box: [140, 10, 215, 200]"
	good := colourPhotos(t, "photos/cola/Normal/*", 30)
	under := colourPhotos(t, "photos/cola/BottleUnderfilled/*", 10)
	over := colourPhotos(t, "photos/cola/BottleOverfilled/*", 10)
	noLabel := colourPhotos(t, "photos/cola/LabelMissing/*", 10)[:3]
	text := withOneCheck(good[0].Pixels.Size, box, must(good[0].Propose(t, box, firstEdge("position"))))
	text, choices := tooltest.FitRecipe(t, text, framesOf(good[:10]), framesOf(under[:2], over[:2], noLabel))
	var tally bottleTally
	for _, p := range slices.Concat(good[10:], under, over) {
		_, ruling := p.Inspect(t, parsed(text))
		tally.count(p, ruling)
	}
	if _, passed := tally.report(t, fmt.Sprint("after the images chose ", choices)); passed > 0 {
		t.Error("MISSED")
	}
}

// TestEverydayJuiceLevels checks the level of banana, cherry and orange juice with one product. The set has no wrong
// levels, so it shows only whether the shades and the channel of one juice stop the others.
func TestEverydayJuiceLevels(t *testing.T) {
	const boxes, fitted, level = 20, 10, 124
	const left, right = 112, 140 // The neck covers these columns in every image.
	good := colourPhotos(t, "classes/juice/*/*", 90)
	var onLevel, changed int
	var first, final bottleTally
	count := func(tally *bottleTally, text string, bottles []photo) {
		r := parsed(text)
		for _, p := range bottles {
			p.folder = "Normal"
			_, ruling := p.Inspect(t, r)
			tally.count(p, ruling)
		}
	}
	random := rand.New(rand.NewPCG(1, 1))
	for range boxes {
		random.Shuffle(len(good), func(i, k int) { good[i], good[k] = good[k], good[i] })
		width := 10 + random.IntN(right-left-10+1)
		height := 40 + random.IntN(61)
		x := left + random.IntN(right-left-width+1)
		y := level - int(float64(height)*(1+random.Float64())/3)
		box := fmt.Sprintf("box: [%d, %d, %d, %d]", x, y, x+width, y+height)
		tool, err := good[0].Propose(t, box, firstEdge("position"))
		if err != nil {
			t.Logf("%s of %s has no proposal: %v", box, good[0].name, err)
			continue
		}
		if edge := good[0].Judge(t, box, tool).Regions[0].Edges[0]; math.Abs((edge.From.Y+edge.To.Y)/2-level) <= 8 {
			onLevel++
		}
		text := withOneCheck(good[0].Pixels.Size, box, tool)
		count(&first, text, good[1:])
		text, choices := tooltest.FitRecipe(t, text, framesOf(good[:fitted]), nil)
		changed += len(choices)
		count(&final, text, good[fitted:])
	}
	t.Logf("the first proposal measures the level in %d of %d boxes, and the images chose other settings for %d",
		onLevel, boxes, changed)
	t.Logf("good bottles that are stopped: %.1f %% at the first try, and %.1f %% after fitting: %v",
		100*first.stopped/first.good, 100*final.stopped/final.good, final.mistakes)
}

// TestEverydayCastingsAfterFitting reports how many templates lead to the shadow of an impeller, which is as steady on
// good parts as the rim.
func TestEverydayCastingsAfterFitting(t *testing.T) {
	const whole, templates, fitted = "box: [0, 0, 300, 300]", 8, 10
	parts := colourPhotos(t, "teach/casting/*/good/*", 80)
	shadows := 0
	for _, template := range parts[:templates] {
		text := withOneCheck(template.Pixels.Size, whole, must(template.Propose(t, whole, firstCircle)))
		text, choices := tooltest.FitRecipe(t, text, framesOf(parts[:fitted]), nil)
		r := parsed(text)
		var measured, elsewhere int
		for _, p := range parts[fitted:] {
			_, ruling := p.Inspect(t, r)
			for _, circle := range ruling.Regions[0].Edges {
				if measured++; !liesOnRim(p.Pixels, circle) {
					elsewhere++
				}
			}
		}
		t.Logf("from %s: %d of %d have a value, and %d of those lie on another edge; the images chose %v",
			template.name, measured, len(parts)-fitted, elsewhere, choices)
		if 2*elsewhere > measured {
			shadows++
		}
	}
	t.Logf("%d of %d templates take the shadow after fitting to %d good images", shadows, templates, fitted)
}
