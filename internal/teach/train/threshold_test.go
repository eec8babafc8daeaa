package train

import (
	"image"
	"math"
	"slices"
	"testing"

	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph"
)

func TestAddedImagesDoNotRaiseTheThreshold(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	good := covers(t, 6)
	first := must(trainSmall(t.Context(), Request{Good: readable(good)}))
	for i, kind := range []parts.Defect{parts.MissingPlate, parts.Stamped} {
		hard := cover(t, 50+i, kind)
		hard.Added = true
		good = append(good, hard)
		m := must(trainSmall(t.Context(), Request{Good: readable(good)}))
		if score := engineScore(t, m, hard); m.Threshold > first.Threshold || score >= 0.5 {
			t.Errorf("%s: threshold %v after %v, and the added image scores %.2f",
				kind, m.Threshold, first.Threshold, score)
		}
	}
}

func TestThreshold(t *testing.T) {
	good := []float64{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10}
	defects := func(n int, value float64) []float64 { return slices.Repeat([]float64{value}, n) }
	for name, c := range map[string]struct {
		independent []float64
		share, want float64
	}{
		"the share caps it":            {nil, 0.1, 9},
		"less than one part":           {nil, 0.05, 10.04},
		"a larger share":               {nil, 0.25, 7.5},
		"29 defects do not lift it":    {defects(29, 13), 0.1, 9},
		"30 defects lift it half way":  {defects(30, 13), 0.1, 11},
		"one missed defect forbids it": {append(defects(40, 13), 8), 0.1, 9},
		"gross defects":                {defects(30, 1000), 0.1, 15},
	} {
		if got := Threshold(good, c.independent, c.share); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlySamplesOfThirtyPartsLiftTheThreshold(t *testing.T) {
	const good = 11
	for name, c := range map[string]struct {
		twin, selected bool
		want           float64
	}{
		"30 parts":                 {want: 11},
		"30 images of 29 parts":    {twin: true, want: 9},
		"a model has selected one": {selected: true, want: 9},
	} {
		tr := trainer{
			share:   DefaultReviewShare,
			defects: make([]LearnedDefect, MinIndependentDefects),
			parts:   graph.Indices(good + MinIndependentDefects),
		}
		tr.set.images = make([]*image.NRGBA, good)
		tr.set.added = make([]bool, good)
		tr.defects[0].Selected = c.selected
		if c.twin {
			tr.parts[good+1] = good
		}
		e := evidence{nearest: slices.Repeat([][]float64{{13}}, len(tr.parts))}
		for i := range good {
			e.nearest[i] = []float64{float64(i)}
		}
		var s graph.Scorer
		if tr.setThreshold(&s, e, graph.Indices(good)); math.Abs(s.Threshold-c.want) > 1e-9 {
			t.Errorf("%s: %v, want %v", name, s.Threshold, c.want)
		}
	}
}

func TestDefaultShareFallsWithManyTaughtParts(t *testing.T) {
	for name, c := range map[string]struct {
		parts, views, added int
		stated, want        float64
	}{
		"149 parts":               {parts: 149, views: 1, want: 0.1},
		"150 parts":               {parts: 150, views: 1, want: 0.05},
		"a stated share":          {parts: 150, views: 1, stated: 0.1, want: 0.1},
		"200 images of 100 parts": {parts: 100, views: 2, want: 0.1 / 2},
		"most parts were added":   {parts: 150, views: 1, added: 130, want: 0.1},
	} {
		tr := trainer{statedShare: c.stated, runs: c.views, parts: slices.Repeat(graph.Indices(c.parts), c.views)}
		for i := range tr.parts {
			tr.set.added = append(tr.set.added, i < c.added)
		}
		if tr.setShare(graph.Indices(len(tr.parts))); tr.share != c.want {
			t.Errorf("%s: %v, want %v", name, tr.share, c.want)
		}
	}
}
