package graph

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// A model of the grade Fine adds two terms for each patch: its weighted distances to the good patches after DINOv2's
// early layers and after its late layers. With Extractor.Selects, only the patches with the largest early terms go
// through the late layers, which is known as token pruning. This file has each rule twice: in Go for teaching, and as
// graph nodes for inspection.
const (
	// selectedFraction says that one patch in so many goes through the late layers.
	selectedFraction = 4
	// maxLateRatio limits a patch's late term to a multiple of its early term. An image with few unfamiliar patches,
	// such as a taught image, fills its selection with familiar ones. The late memory bank has no patches of that kind,
	// so they would look like defects without the limit.
	maxLateRatio = 2
	// negligibleTerm is far above the rounding errors of an early term, and far below 0.5, the typical term of a good
	// image's worst patches.
	negligibleTerm = 0.01
)

// EarlyMap and LateMap are the indices of DINOv2's two feature maps in Extractor.Widths.
const (
	EarlyMap = 1
	LateMap  = 2
)

// selectsKey is the ONNX metadata key that marks a graph which selects patches.
const selectsKey = "assay.taught.selected_patches"

// SelectsPatches reports whether a trained model runs only some of its patches through the late layers, given the
// content of its model.onnx.
func SelectsPatches(graph []byte) bool {
	m, err := onnx.Read(graph)
	return err == nil && m.Metadata[selectsKey] != ""
}

// Selected returns how many of an image's patches go through the late layers if e.Selects is set.
func (e Extractor) Selected() int { return max(e.Size.Patches()/selectedFraction, 1) }

// tieBreakers returns the lowest rank of each patch. Patches that are in the memory bank all have an early term of
// about 0. Ranking them by position keeps the selection from depending on how a device rounds.
func (e Extractor) tieBreakers() []float32 {
	ranks := make([]float32, e.Size.Patches())
	for p := range ranks {
		ranks[p] = negligibleTerm * float32(len(ranks)+p) / float32(len(ranks))
	}
	return ranks
}

// Select returns the indices of the patches that go through the late layers, given each patch's early term.
func (e Extractor) Select(early []float64) []int {
	lowest := e.tieBreakers()
	rank := func(p int) float32 { return max(float32(early[p]), lowest[p]) }
	patches := Indices(len(early))
	slices.SortStableFunc(patches, func(p, q int) int { return cmp.Compare(rank(q), rank(p)) })
	return patches[:e.Selected()]
}

// SumTerms returns each patch's anomaly distance in a model that selects patches. The slices early and late have a term
// for each patch, but only the late terms of the selected patches are read.
func (s Scorer) SumTerms(early, late []float64, selected []int) []float64 {
	sum := make([]float64, len(early))
	for p, term := range early {
		sum[p] = term + min(s.LateRatio, maxLateRatio)*term
	}
	for _, p := range selected {
		sum[p] = early[p] + min(late[p], maxLateRatio*early[p])
	}
	return sum
}

// LateFeatures returns a graph that runs the late layers. It maps the hidden state of the class token and the selected
// patches, [n, 1, 1+selected, width], to those patches' features of unit length, [n, 1, selected, width].
func (e Extractor) LateFeatures(selected int) ([]byte, error) {
	b := e.dinoBuilder(&builder{})
	tokens := 1 + selected
	state := b.reshape(b.input(floatInput, models.Float32, -1, 1, tokens, b.width), -1, tokens, b.width)
	b.output(TensorOutput, b.unit(b.patchFeatures(b.lateLayers(state, tokens))), -1, 1, selected, b.width)
	return onnx.Extend(onnx.Empty("late"), b.Extension)
}

// selectedDistances adds the nodes that compute Select, the late layers and Scorer.SumTerms. It takes the early layers'
// hidden state, and the early terms of the shape [n, patches]. The result has that shape too.
func (e Extractor) selectedDistances(b dinoBuilder, s Scorer, state, early string) string {
	alongPatches := attrs{"axis": 1}
	ranks := b.op("Max", early, b.floats(e.tieBreakers(), e.Size.Patches()))
	selected := b.node(onnx.Node{Op: "TopK", Inputs: []string{ranks, b.ints(e.Selected())}}, 2)[1]
	indices := b.op("Expand", b.reshape(selected, -1, e.Selected(), 1), b.ints(1, 1, b.width))
	patches := b.opWith("GatherElements", alongPatches, b.slice(state, 1, 1, b.tokens()), indices)
	state = b.lateLayers(b.opWith("Concat", alongPatches, b.slice(state, 1, 0, 1), patches), 1+e.Selected())

	measured := e.term(b.builder, s, LateMap, b.unit(b.patchFeatures(state)), "")
	late := b.opWith("ScatterElements", alongPatches, b.op("Mul", early, b.scalar(s.LateRatio)), selected, measured)
	return b.op("Add", early, b.op("Min", late, b.op("Mul", early, b.scalar(maxLateRatio))))
}
