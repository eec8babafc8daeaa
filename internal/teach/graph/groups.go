package graph

import (
	"cmp"
	"context"
	"image"
	"math"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/internal/diskcache"
)

// These constants decide which parts GroupDuplicates joins. README.md has the measurements.
const (
	// maxCopyResidual is how many grey levels a copy may differ from its original, after registration.
	maxCopyResidual = 1.2
	// copyGap is how many times as much the next part must differ, as in Lowe's ratio test. Among parts that are merely
	// alike, the differences have no such gap.
	copyGap = 2
	// The search for a part's copies ends after maxMisses parts that differ, or after more than maxCopies that do not.
	maxMisses = 8
	maxCopies = 30
	// mirroredMisses is the number of misses after which the search no longer tries mirror images.
	mirroredMisses = 2
	// minGroups is the fewest groups that are held out. Fewer groups are more likely to be variants of the product, and
	// holding out a whole variant would raise the threshold until defects pass.
	minGroups = 5
)

// PartImages contains the images of what is thought to be one physical part, such as the crops of one frame.
type PartImages struct {
	Images []*image.NRGBA
	// Embedding is the sum of the images' embeddings. It only decides in which order parts are compared.
	Embedding Embedding
}

// GroupDuplicates finds the parts that are near duplicates: repeated shots, or copies that are mirrored, slightly turned,
// shifted, scaled or brightened. For each part, it returns the lowest index in that part's group. No group has more than
// a third of the parts. All images must have the same size.
//
// The result is nil if the parts are too few or too much alike for their pixels to identify them, or if ctx has ended.
// The cache, which may be nil, keeps the differences between pairs of parts.
func GroupDuplicates(ctx context.Context, parts []PartImages, cache *diskcache.Cache) []int {
	if len(parts) < minGroups {
		return nil
	}
	s := newCopySearch(parts, max(len(parts)/3, 2), cache)
	groups := Indices(len(parts))
	alike := 0
	i := 0
	search := func(i int, _ PartImages) ([]int, bool) { return s.copiesOf(i) }
	for copies, isDistinct := range parallel.MapSeq(slices.All(parts), search) {
		if !isDistinct {
			alike++
		}
		if 4*alike > len(parts) || ctx.Err() != nil {
			return nil
		}
		for _, j := range copies {
			joinGroups(groups, groups[i], groups[j])
		}
		i++
	}
	if len(slices.Compact(slices.Sorted(slices.Values(groups)))) < minGroups {
		return nil
	}
	return groups
}

// FindCopies returns the near duplicates of each part. Unlike GroupDuplicates, it suits the few parts of one class of a
// classifier, and it also takes parts for copies if they are merely too much alike to be told apart.
func FindCopies(ctx context.Context, parts []PartImages, cache *diskcache.Cache) (copies [][]int, _ error) {
	s := newCopySearch(parts, len(parts)-1, cache)
	var alike []int
	search := func(i int, _ PartImages) ([]int, bool) { return s.copiesOf(i) }
	for own, isDistinct := range parallel.MapSeq(slices.All(parts), search) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if !isDistinct {
			alike = append(alike, len(copies))
			own = []int{alike[0]}
		}
		copies = append(copies, own)
	}
	return copies, nil
}

// joinGroups merges the groups a and b, unless they would have more than a third of the parts.
func joinGroups(groups []int, a, b int) {
	members := slices.DeleteFunc(Indices(len(groups)), func(i int) bool { return groups[i] != a && groups[i] != b })
	if 3*len(members) > len(groups) {
		return
	}
	for _, i := range members {
		groups[i] = members[0]
	}
}

type copySearch struct {
	parts    []PartImages
	pyramids []func() [][]thumbnail // pyramids computes each part's PartImages.pyramids on first use.
	cache    *diskcache.Cache
	keys     []diskcache.Key // keys identifies each part's pixels.
	tooMany  int             // A part that matches this many others is merely like them. It is less than len(parts).
}

func newCopySearch(parts []PartImages, tooMany int, cache *diskcache.Cache) copySearch {
	s := copySearch{parts: parts, cache: cache, tooMany: min(tooMany, maxCopies+1)}
	for _, p := range parts {
		inputs := []any{"residuals"}
		for _, im := range p.Images {
			inputs = append(inputs, im.Rect, im.Pix)
		}
		s.keys = append(s.keys, diskcache.KeyOf(inputs...))
		s.pyramids = append(s.pyramids, sync.OnceValue(p.pyramids))
	}
	return s
}

// pyramids returns the part's thumbnails, indexed by [image][level].
func (p PartImages) pyramids() (all [][]thumbnail) {
	for _, im := range p.Images {
		all = append(all, newThumbnail(im).blurred().pyramid())
	}
	return all
}

// comparison identifies one of the residuals in a part's cache entry.
type comparison struct {
	Other        diskcache.Key
	TriesMirrors bool
}

// copiesOf returns the near duplicates of part i. isDistinct is false if many parts match it about equally well.
func (s copySearch) copiesOf(i int) (copies []int, isDistinct bool) {
	distances := make([]float64, len(s.parts))
	for j := range s.parts {
		distances[j] = floats.Distance(s.parts[i].Embedding[:], s.parts[j].Embedding[:], 2)
	}
	others := slices.Delete(Indices(len(s.parts)), i, i+1)
	slices.SortStableFunc(others, func(a, b int) int { return cmp.Compare(distances[a], distances[b]) })
	residuals := map[int]float64{}
	var matches, misses int
	known := map[comparison]float64{}
	s.cache.Load(s.keys[i], &known)
	cached := len(known)
	for _, j := range others {
		c := comparison{s.keys[j], misses < mirroredMisses}
		if _, found := known[c]; !found {
			known[c] = s.residual(i, j, c.TriesMirrors)
		}
		if residuals[j] = known[c]; residuals[j] <= maxCopyResidual {
			matches++
		} else {
			misses++
		}
		if misses == maxMisses || matches == s.tooMany {
			break
		}
	}
	if len(known) > cached {
		s.cache.Store(s.keys[i], known)
	}
	others = others[:len(residuals)]
	slices.SortStableFunc(others, func(a, b int) int { return cmp.Compare(residuals[a], residuals[b]) })
	for n := min(matches, s.tooMany-1); n > 0; n-- {
		if residuals[others[n]] > copyGap*residuals[others[n-1]] {
			return others[:n], true
		}
	}
	return nil, matches < s.tooMany
}

// residual returns the largest difference between corresponding images of two parts. All images must match, because a
// plain region looks the same on different parts.
func (s copySearch) residual(i, j int, triesMirrors bool) (worst float64) {
	if len(s.pyramids[i]()) != len(s.pyramids[j]()) {
		return math.Inf(1)
	}
	for k, fixed := range s.pyramids[i]() {
		moving := s.pyramids[j]()[k]
		best := fixed[0].worstResidual(register(fixed, moving))
		if triesMirrors && best > maxCopyResidual {
			for _, mirrored := range moving[0].mirrorImages() {
				best = min(best, fixed[0].worstResidual(register(fixed, mirrored.pyramid())))
			}
		}
		if worst = max(worst, best); worst > copyGap*maxCopyResidual {
			break
		}
	}
	return worst
}

// worstResidual returns the largest residual of any block, given a result of register. It stops at a residual that is
// too large to matter, and returns infinity unless most blocks are covered.
func (t thumbnail) worstResidual(registered thumbnail) (worst float64) {
	var blocks, covered int
	for y := blockBorder; y+blockSide+blockBorder <= t.h; y += blockSide {
		for x := blockBorder; x+blockSide+blockBorder <= t.w; x += blockSide {
			blocks++
			if r := t.residual(registered, x, y, true); !math.IsNaN(r) {
				covered++
				worst = max(worst, r)
			}
			if worst > copyGap*maxCopyResidual {
				return worst
			}
		}
	}
	if 2*covered <= blocks {
		return math.Inf(1)
	}
	return worst
}
