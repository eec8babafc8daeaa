package train

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/internal/teach/graph"
)

// Many parts share a small bank here, so that greedy selection skips most patches. The bank is built from the first
// half of the images, and the second half stands for new good parts.
func TestHeldOutThresholdFlagsItsShareOfNewParts(t *testing.T) {
	const parts, size = 600, 1600
	f := features{rt: newRuntime(t), patches: 16, width: 5}
	random := rand.New(rand.NewPCG(1, 2))
	for range 2 * parts {
		var image []float32
		for range f.patches {
			patch := []float32{6}
			for range f.width - 1 {
				patch = append(patch, float32(random.NormFloat64()))
			}
			for _, v := range patch {
				image = append(image, v/float32(math.Sqrt(float64(dot(patch, patch)))))
			}
		}
		f.images = append(f.images, image)
	}
	if few := must(f.coreset(t.Context(), graph.Indices(20), 128, 64)); len(few.substitutes) > 0 {
		t.Errorf("20 parts have %d substitutes, which would raise their false calls", len(few.substitutes))
	}
	b := must(f.coreset(t.Context(), graph.Indices(parts), size, size/2))
	distances := imageDistances(graph.Size{}, slices.Collect(slices.Chunk(b.heldOut, f.patches)))
	for _, share := range []float64{0.1, 0.3} {
		threshold := Threshold(distances[:parts], nil, share)
		flagged := 0.0
		for _, d := range distances[parts:] {
			if d >= threshold {
				flagged += 1. / parts
			}
		}
		if flagged < 0.75*share || flagged > 1.25*share {
			t.Errorf("the threshold for a share of %.2f flags %.3f of the new parts", share, flagged)
		}
	}
}
