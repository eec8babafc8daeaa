package train

import (
	"context"
	"maps"
	"slices"

	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// grouping has a number for each example of a classifier. Examples with the same number show the same part.
type grouping []int

// join merges the groups of the examples a and b.
func (g grouping) join(a, b int) {
	from, to := g[b], g[a]
	for i := range g {
		if g[i] == from {
			g[i] = to
		}
	}
}

// split divides the given examples by their groups. The groups are in the order of their numbers.
func (g grouping) split(examples []int) (groups [][]int) {
	byNumber := map[int][]int{}
	for _, i := range examples {
		byNumber[g[i]] = append(byNumber[g[i]], i)
	}
	for _, number := range slices.Sorted(maps.Keys(byNumber)) {
		groups = append(groups, byNumber[number])
	}
	return groups
}

// knownParts groups the examples by Example.Part.
func (m *SortModel) knownParts() (g grouping) {
	for i, x := range m.Examples {
		if part := x.source.Part; part != "" {
			i = slices.IndexFunc(m.Examples, func(other SortedExample) bool { return other.source.Part == part })
		}
		g = append(g, i)
	}
	return g
}

// examplesByClass returns the indices of each class's examples.
func (m *SortModel) examplesByClass() [][]int {
	byClass := make([][]int, len(m.Classes))
	for i, x := range m.Examples {
		class := m.classIndex(x.Class)
		byClass[class] = append(byClass[class], i)
	}
	return byClass
}

// groupParts returns the groups that cross-validation holds out, and sets m.Parts. Near duplicates are held out
// together. Otherwise each would be tested against its own copy, and the limits for "unsure" would admit no new part.
func (m *SortModel) groupParts(
	ctx context.Context, cache *diskcache.Cache, embeddings []graph.Embedding,
) (grouping, error) {
	known := m.knownParts()
	heldOut := known
	byClass := m.examplesByClass()
	for _, examples := range byClass {
		groups := known.split(examples)
		parts := make([]graph.PartImages, len(groups))
		for p, group := range groups {
			for _, i := range group {
				parts[p].Images = append(parts[p].Images, m.Examples[i].Resized)
				accumulate(parts[p].Embedding[:], 1, embeddings[i][:])
			}
		}
		copies, err := graph.FindCopies(ctx, parts, cache)
		if err != nil {
			return nil, err
		}
		own, joined := slices.Clone(known), slices.Clone(heldOut)
		for p, others := range copies {
			for _, other := range others {
				own.join(groups[p][0], groups[other][0])
				joined.join(groups[p][0], groups[other][0])
			}
		}
		m.Parts = append(m.Parts, len(own.split(examples)))
		isUntestable := func(class []int) bool { return len(joined.split(class)) < 2 }
		if canHoldOut(own.split(examples), len(examples)) && !slices.ContainsFunc(byClass, isUntestable) {
			heldOut = joined
		}
	}
	return heldOut, nil
}

// canHoldOut reports whether a class's groups of near duplicates are fit to be held out. Two groups may be two variants
// of very uniform parts, and one large group may be all such parts except for a misfiled image. Holding those out would
// widen the limits for "unsure" until foreign images pass.
func canHoldOut(groups [][]int, examples int) bool {
	isMajority := func(group []int) bool { return 2*len(group) > examples }
	return len(groups) >= MinExamples && !slices.ContainsFunc(groups, isMajority)
}
