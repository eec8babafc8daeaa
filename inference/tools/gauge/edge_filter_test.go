package gauge

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSkippingPlainStretchesChangesNoEdge(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	edges := 0
	for range 2000 {
		// The profile has noise, and steps and ramps whose heights lie around the least contrast.
		grey := make([]float64, 5+random.IntN(300))
		level, slope := 100.0, 0.0
		for i := range grey {
			if slope *= 0.6; random.IntN(60) == 0 {
				slope = 15 * random.NormFloat64()
			}
			level += slope
			grey[i] = level + random.NormFloat64()
		}
		const least = 20
		filter := newEdgeFilter(0.5 + 4*random.Float64())
		want := slices.DeleteFunc(filter.peaksOf(grey, 1e-9), func(k peak) bool { return k.contrast < least })
		if got := filter.peaksOf(grey, least); !slices.Equal(got, want) {
			t.Fatalf("got the edges %v, want %v, in %v", got, want, grey)
		}
		edges += len(want)
	}
	if edges < 1000 {
		t.Errorf("the profiles have only %d edges, so the test shows little", edges)
	}
}
