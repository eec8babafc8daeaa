package train

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// selectPatches returns, for each image, the patches that go through the late layers. It selects by the held-out
// distances to the early banks, so that a training image gets the selection that it would get as a new image.
func (t *trainer) selectPatches(s graph.Scorer, banks []cellBank) (selected [][]int) {
	for _, early := range t.terms(s, banks, graph.EarlyMap) {
		selected = append(selected, t.extractor.Select(early))
	}
	return selected
}

// lateFeatures runs the selected patches of each image through the late layers. The argument states contains the early
// layers' hidden states, in which the class token precedes the patches.
func lateFeatures(ctx context.Context, e graph.Extractor, states features, selected [][]int) (features, error) {
	late := states
	late.images = make([][]float32, len(selected))
	late.patches = e.Selected()
	late.selected = selected
	late.allPatches = e.Size.Patches()
	input := func(i int) []byte {
		classToken := i * states.patches
		tokens := []int{classToken}
		for _, p := range selected[i] {
			tokens = append(tokens, classToken+1+p)
		}
		return diskcache.Bytes(states.gather(tokens))
	}
	keep := func(i int, out []float32) { late.images[i] = slices.Clone(out) }
	return late, late.lateGraph(e).run(ctx, late.rt, len(selected), input, keep)
}

// allLateFeatures is like lateFeatures for all patches. To save memory, the result overwrites the hidden states.
func allLateFeatures(ctx context.Context, e graph.Extractor, states features) (features, error) {
	late := states
	late.patches = e.Size.Patches()
	keep := func(i int, out []float32) { late.images[i] = append(late.images[i][:0], out...) }
	return late, late.lateGraph(e).run(ctx, late.rt, len(late.images), states.tensor, keep)
}

// lateGraph returns the graph that computes the late features f. Its input consists of the selected patches, so a
// cached output is used exactly if the image and its selection are unchanged.
func (f features) lateGraph(e graph.Extractor) tensorGraph {
	build := func() ([]byte, error) { return e.LateFeatures(f.patches) }
	return tensorGraph{build: build, cache: f.cache, key: e.Key("late features")}
}

// int8LateFeatures is like lateFeatures for the int8 graph, which selects slightly different patches. The images in
// `compared` are scored with that selection, so that the comparison of the two graphs includes its effect. The memory
// bank stores the same patches as the float graph's bank does.
func (t *trainer) int8LateFeatures(
	ctx context.Context, e graph.Extractor, states features, selected [][]int, compared []int,
) (features, error) {
	n := len(selected)
	states.images = slices.Concat(states.images, pick(states.images, compared))
	late, err := lateFeatures(ctx, e, states, slices.Concat(t.selected, pick(selected, compared)))
	if err != nil {
		return late, err
	}
	scored := make([][]float32, n)
	for k, i := range compared {
		scored[i] = late.images[n+k]
	}
	late.stored = late.images[:n]
	late.images = scored
	late.selected = selected
	return late, nil
}

// lateRatio returns the ratio of the late terms to the early terms, summed over the good images' selected patches.
func (t *trainer) lateRatio(s graph.Scorer, good []int) float64 {
	early := t.terms(s, t.banks, graph.EarlyMap)
	late := t.terms(s, t.banks, graph.LateMap)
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
