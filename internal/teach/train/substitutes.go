package train

import (
	"context"
	"slices"
)

// substitute is a patch that a memory bank would contain if one physical part had not been taught.
//
// Greedy selection skips a patch if the bank already has a similar one. Merely hiding a held-out part's members would
// therefore leave a gap exactly where that part's patches lie. The part would score higher than a new part does, and
// the threshold would be too high. Substitutes fill that gap, at a fraction of the cost of one bank for each part. They
// are used only in cross-validation, and are not stored in the model.
type substitute struct {
	Patch       int // an index as for features.patch
	HeldOutPart int
}

// needsSubstitutes reports whether the images show enough physical parts for substitutes to improve the threshold.
//
// The quantile of a small sample is too low: about 14 % of new parts exceed the 90th percentile of 20 parts. With so
// few parts, the gaps in the bank offset that error, and filling them would flag more parts than the stated share.
func (b *memoryBank) needsSubstitutes(images []int) bool {
	const minParts = 40
	parts := map[int]bool{}
	for _, i := range images {
		parts[b.partOf(i*b.patches)] = true
	}
	return len(parts) >= minParts
}

// findSubstitutes replays one round of greedy selection with each part held out. The round selects the patches whose
// distance to the bank reaches cutoff, and skips the others. A skipped patch becomes a substitute if only the members
// from one other part keep it below the cutoff, and no earlier substitute for that part does the same.
func (b *memoryBank) findSubstitutes(skipped []int, cutoff float64, earlier []substitute) (found []substitute) {
	earlierFor := map[int][]int{}
	for _, s := range earlier {
		earlierFor[s.HeldOutPart] = append(earlierFor[s.HeldOutPart], s.Patch)
	}
	for _, index := range skipped {
		n := &b.neighbours[index]
		isMember := b.nearestDistance[index] < 0
		if isMember || n.Part == b.partOf(index) || n.distanceWithout(n.Part) <= cutoff {
			continue
		}
		covers := func(other int) bool { return b.distance(index, other) <= cutoff }
		if others := earlierFor[n.Part]; !slices.Contains(others, index) && !slices.ContainsFunc(others, covers) {
			found = append(found, substitute{Patch: index, HeldOutPart: n.Part})
		}
	}
	return found
}

// addSubstitutes updates the held-out distances of the given images with the substitutes for each image's part.
func (b *memoryBank) addSubstitutes(ctx context.Context, images []int, substitutes []substitute) error {
	b.substitutes = append(b.substitutes, substitutes...)
	// An image is compared with a whole block, but needs only the substitutes for its own part. Sorting them by part
	// lets each image skip nearly all blocks.
	const blockSize = 128
	byPart := func(a, b substitute) int { return a.HeldOutPart - b.HeldOutPart }
	for block := range slices.Chunk(slices.SortedStableFunc(slices.Values(substitutes), byPart), blockSize) {
		indices := make([]int, len(block))
		columnsFor := map[int][]int{}
		for k, s := range block {
			indices[k] = s.Patch
			columnsFor[s.HeldOutPart] = append(columnsFor[s.HeldOutPart], k)
		}
		isUnaffected := func(image int) bool { return columnsFor[b.partOf(image*b.patches)] == nil }
		affected := slices.DeleteFunc(slices.Clone(images), isUnaffected)
		err := b.compare(ctx, affected, indices, func(image int, cosines []float32) {
			at := image * b.patches
			columns := columnsFor[b.partOf(at)]
			for row := range slices.Chunk(cosines, len(block)) {
				for _, k := range columns {
					b.heldOut[at] = min(b.heldOut[at], cosineDistance(row[k]-b.colourPenalty(at, indices[k])))
				}
				at++
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func dot(a, b []float32) (sum float32) {
	for i, v := range a {
		sum += v * b[i]
	}
	return sum
}
