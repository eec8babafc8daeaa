package teach

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/assay-vision/assay/internal/teach/taught"
)

// selectPatches returns, for each image, the patches that go through the late layers. It selects by the held-out
// distances to the early banks, so that a training image gets the selection that it would get as a new image.
func (t *trainer) selectPatches(s taught.Scorer, banks []cellBank) (selected [][]int) {
	for _, early := range t.terms(s, banks, taught.EarlyMap) {
		selected = append(selected, t.extractor.Select(early))
	}
	return selected
}

// lateFeatures runs the selected patches of each image through the late layers. The argument states contains the early
// layers' hidden states, in which the class token precedes the patches.
func lateFeatures(ctx context.Context, e taught.Extractor, states features, selected [][]int) (features, error) {
	file, err := e.LateFeatures()
	if err != nil {
		return features{}, err
	}
	late := states
	late.images = nil
	late.patches = e.Selected()
	late.selected = selected
	late.allPatches = e.Size.Patches()
	fill := func(i int, input []byte) error {
		classToken := i * states.patches
		tokens := []int{classToken}
		for _, p := range selected[i] {
			tokens = append(tokens, classToken+1+p)
		}
		_, err := binary.Encode(input, binary.NativeEndian, states.gather(tokens))
		return err
	}
	keep := func(_ int, out []float32) { late.images = append(late.images, slices.Clone(out)) }
	graph := tensorGraph{file: file, manifest: taught.SimilarityManifest(1+late.patches, late.width)}
	err = graph.run(ctx, states.rt, len(selected), fill, keep)
	return late, err
}

// int8LateFeatures is like lateFeatures for the int8 graph, which selects slightly different patches. The images are
// scored with that selection, so that the comparison of the two graphs includes its effect. The memory bank stores the
// same patches as the float graph's bank does.
func (t *trainer) int8LateFeatures(
	ctx context.Context, e taught.Extractor, states features, selected [][]int,
) (features, error) {
	n := len(selected)
	states.images = slices.Repeat(states.images, 2)
	late, err := lateFeatures(ctx, e, states, slices.Concat(selected, t.selected))
	if err != nil {
		return late, err
	}
	late.stored = late.images[n:]
	late.images = late.images[:n]
	late.selected = selected
	return late, nil
}

// lateRatio returns the ratio of the late terms to the early terms, summed over the good images' selected patches.
func (t *trainer) lateRatio(s taught.Scorer, good []int) float64 {
	early := t.terms(s, t.banks, taught.EarlyMap)
	late := t.terms(s, t.banks, taught.LateMap)
	var earlySum, lateSum float64
	for _, i := range good {
		for _, p := range t.selected[i] {
			earlySum += early[i][p]
			lateSum += late[i][p]
		}
	}
	if earlySum == 0 {
		return 1
	}
	return lateSum / earlySum
}
