package train

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// savedBank contains the fields of a memoryBank that the cache keeps.
type savedBank struct {
	Members                  []int
	NearestDistance, HeldOut []float64
	Neighbours               []neighbours
	Substitutes              []substitute
}

// coreset builds a memory bank of up to `size` patches from the given images. It starts with a random sample of
// `random` patches, and then keeps adding the patches that are farthest from the bank (greedy k-center selection).
// Random sampling alone could miss rare variations of good parts.
//
// Learning starts from the same images each time. So the selection is cached for those images alone, and the other
// images of f are compared with the finished bank.
func (f features) coreset(ctx context.Context, images []int, size, random int) (*memoryBank, error) {
	if f.parts == nil {
		f.parts = graph.Indices(len(f.images))
	}
	sources := f.of(images)
	parts := slices.Clone(sources.parts)
	for k, part := range parts {
		sources.parts[k] = slices.Index(parts, part)
	}
	saved, err := sources.selectCoreset(ctx, size, random)
	if err != nil {
		return nil, err
	}
	// The saved bank numbers its patches and parts within `sources`.
	patchOf := func(index int) int { return images[index/f.patches]*f.patches + index%f.patches }
	b := f.emptyBank()
	for index, n := range saved.Neighbours {
		if n.Part >= 0 {
			n.Part = parts[n.Part]
		}
		at := patchOf(index)
		b.neighbours[at] = n
		b.nearestDistance[at] = saved.NearestDistance[index]
		b.heldOut[at] = saved.HeldOut[index]
	}
	for k, index := range saved.Members {
		saved.Members[k] = patchOf(index)
	}
	for k, s := range saved.Substitutes {
		saved.Substitutes[k] = substitute{Patch: patchOf(s.Patch), HeldOutPart: parts[s.HeldOutPart]}
	}
	others := slices.DeleteFunc(f.all(), func(i int) bool { return slices.Contains(images, i) })
	if err := b.add(ctx, others, saved.Members); err != nil {
		return nil, err
	}
	return b, b.addSubstitutes(ctx, others, saved.Substitutes)
}

// selectCoreset selects a coreset from all images of f.
func (f features) selectCoreset(ctx context.Context, size, random int) (savedBank, error) {
	if len(f.images)*f.patches <= size {
		random = size
	}
	key := diskcache.KeyOf("coreset", f.rt.Version(), size, random,
		f.images, f.stored, f.width, f.parts, f.inInt8, f.colours, f.colourGain)
	return diskcache.Memoize(f.cache, key, func() (savedBank, error) {
		b := f.emptyBank()
		err := b.add(ctx, f.all(), f.sample(f.all(), random))
		if err == nil {
			err = b.grow(ctx, f.all(), size-random)
		}
		return savedBank{b.members, b.nearestDistance, b.heldOut, b.neighbours, b.substitutes}, err
	})
}
