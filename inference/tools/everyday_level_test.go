//go:build acceptance

package tools_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// sideOfLevel returns "high" or "low" if the check of the level says so, and "" otherwise.
func sideOfLevel(got inspection.Ruling) string {
	for _, d := range got.Defects {
		switch {
		case d.Region != "level":
		case d.Fill == inspection.FaultFull, d.Class == inspection.ClassAboveLimit:
			return "high"
		case d.Fill == inspection.FaultEmpty, d.Class == inspection.ClassBelowLimit:
			return "low"
		}
	}
	return ""
}

// TestEverydayWrongLevelsNameTheirSide counts the wrong levels that say rightly whether they are too high or too low.
func TestEverydayWrongLevelsNameTheirSide(t *testing.T) {
	const draws, taught, bar = 20, 10, 18
	good := colourPhotos(t, "photos/cola/Normal/*", 30)
	wrong := colourPhotos(t, "photos/cola/Bottle*filled/*", 20)
	want := map[string]string{"BottleOverfilled": "high", "BottleUnderfilled": "low"}
	for _, slipPx := range []int{0, 5} {
		random := rand.New(rand.NewPCG(1, 1))
		var right []int
		opposite := 0
		for range draws {
			random.Shuffle(len(good), func(i, k int) { good[i], good[k] = good[k], good[i] })
			first := proposeBottle(t, good[0], random, slipPx)
			fitted, _ := tooltest.FitRecipe(t, first, framesOf(good[:taught]), nil)
			for _, text := range []string{first, fitted} {
				n := 0
				for _, p := range wrong {
					_, got := p.Inspect(t, parsed(text))
					if side := sideOfLevel(got); side == want[p.folder] {
						n++
					} else if side != "" {
						opposite++
					}
				}
				right = append(right, n)
			}
		}
		outcome := fmt.Sprintf(
			"boxes off by up to %d px: in %d recipes, %d to %d of 20 name their side, and %d the opposite",
			slipPx,
			len(right),
			slices.Min(right),
			slices.Max(right),
			opposite,
		)
		if t.Log(outcome); slices.Min(right) < bar || opposite > 0 {
			t.Errorf("MISSED: %v", right)
		}
	}
}
