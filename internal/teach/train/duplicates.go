package train

import (
	"cmp"
	"context"
	"strconv"

	"github.com/assay-vision/assay/internal/teach/graph"
)

// partName names the physical part in the good or bad image i. It returns "" if the part is unknown.
func (t *trainer) partName(i int) string {
	if k := i - len(t.set.images); k >= 0 {
		return cmp.Or(t.duplicates[i], t.defects[k].Part)
	}
	return cmp.Or(t.duplicates[i], t.set.parts[i])
}

// groupDuplicates fills t.duplicates, so that cross-validation holds near duplicates out together. Otherwise each image
// would be scored against its own copy, and the threshold would be far too low for a new part.
//
// The first good images show whether pixels can identify this product's parts. If they cannot, then several parts with
// the same new feature or the same defect would look like copies too, so nothing is grouped.
func (t *trainer) groupDuplicates(ctx context.Context) {
	t.duplicates = map[int]string{}
	first, added := t.firstAndAdded(graph.Indices(len(t.set.images)))
	if !t.groupAmong(ctx, first) {
		return
	}
	if len(added) > 0 {
		t.groupAmong(ctx, append(first, added...))
	}
	t.groupAmong(ctx, t.defective())
}

// groupAmong names the near duplicates among the given images. It reports whether their parts could be told apart.
func (t *trainer) groupAmong(ctx context.Context, images []int) bool {
	var parts []graph.PartImages
	var firstImages []int
	position := map[int]int{} // position maps a number of t.parts to an index of `parts`.
	for _, i := range images {
		if _, known := position[t.parts[i]]; !known {
			position[t.parts[i]] = len(parts)
			parts = append(parts, graph.PartImages{})
			firstImages = append(firstImages, i)
		}
		p := &parts[position[t.parts[i]]]
		p.Images = append(p.Images, t.image(i))
		embedding := graph.Embed(t.maps[0].images[i])
		accumulate(p.Embedding[:], 1, embedding[:])
	}
	groups := graph.GroupDuplicates(ctx, parts, t.cache)
	if groups == nil {
		return false
	}
	// A part can have both good and bad images, and all of them get the group's name.
	for i := range t.scored() {
		if p, known := position[t.parts[i]]; known && groups[p] != p {
			original := firstImages[groups[p]]
			t.duplicates[original] = cmp.Or(t.partName(original), "part of image "+strconv.Itoa(original+1))
			t.duplicates[i] = t.duplicates[original]
		}
	}
	return true
}
