package train

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// coresetRounds is the number of batches in which memoryBank.grow selects the most unusual image patches.
const coresetRounds = 8

// features contains a feature vector for every patch (small square) of every training image. Patch p of image i has the
// index i*patches + p.
type features struct {
	rt             *runtimes.Runtime
	cache          *diskcache.Cache
	patches, width int
	// images has one matrix per image. Each row is one patch's feature vector, with `width` values.
	images [][]float32
	// parts[i] identifies the physical part in image i. If parts is nil, every image shows a different part.
	parts  []int
	inInt8 bool // inInt8 is true if patches are compared in 8-bit integer arithmetic.
	// selected is nil if the features cover whole images. Otherwise selected[i][p] says where patch p of image i lies
	// among all of that image's patches, of which there are allPatches.
	selected   [][]int
	allPatches int
	// stored, if it is not nil, replaces `images` as the source of the patches that go into a memory bank.
	stored [][]float32
	// colours has the colours of each image's patches, or is nil if this feature map is searched without colour. They
	// count with colourGain (see graph.Bank) in all that this package calls a cosine or a distance.
	colours    [][]float32
	colourGain float32
}

// all returns the indices of all images.
func (f features) all() []int { return graph.Indices(len(f.images)) }

// tensor returns an image's features as the input of a graph.
func (f features) tensor(image int) []byte { return diskcache.Bytes(f.images[image]) }

func (f features) patch(index int) []float32 {
	return f.images[index/f.patches][index%f.patches*f.width:][:f.width]
}

// partOf identifies the physical part whose image contains the patch with the given index.
func (f features) partOf(index int) int {
	if f.parts == nil {
		return index / f.patches
	}
	return f.parts[index/f.patches]
}

func (f features) gather(indices []int) []float32 {
	if f.stored != nil {
		f.images = f.stored
	}
	out := make([]float32, 0, len(indices)*f.width)
	for _, index := range indices {
		out = append(out, f.patch(index)...)
	}
	return out
}

// coloursOf returns the colours of the patches with the given indices, or nil if f has no colours.
func (f features) coloursOf(indices ...int) []float32 {
	if f.colours == nil {
		return nil
	}
	return features{images: f.colours, patches: f.patches, width: graph.ColourWidth}.gather(indices)
}

func (f *features) colour(index int) []float32 {
	return f.colours[index/f.patches][index%f.patches*graph.ColourWidth:]
}

// colourPenalty returns what their colours subtract from the cosine of the patches with the indices a and b.
func (f *features) colourPenalty(a, b int) float32 {
	if f.colourGain == 0 {
		return 0
	}
	return graph.ColourPenalty(f.colour(a), f.colour(b), f.colourGain)
}

// distance returns the distance between the patches with the indices a and b.
func (f features) distance(a, b int) float64 {
	return cosineDistance(dot(f.patch(a), f.patch(b)) - f.colourPenalty(a, b))
}

// sample picks up to `size` random patches, the same number from each image. It always picks at least one per image,
// even if the total then exceeds `size`.
func (f features) sample(images []int, size int) (indices []int) {
	perImage := min(f.patches, max(size/len(images), 1))
	// Seed with k rather than i. Removing an outlier from the collection changes an image's index i, but not its
	// position k in this list, so the same patches are picked again.
	for k, i := range images {
		for _, p := range rand.New(rand.NewPCG(1, uint64(k))).Perm(f.patches)[:perImage] { //nolint:gosec // sampling needs no secure randomness
			indices = append(indices, i*f.patches+p)
		}
	}
	return indices
}

// compare computes the cosine similarity, without colour, of every patch of the given images to each patch in indices.
// It calls visit concurrently, once per image, with a matrix of f.patches rows and len(indices) columns.
func (f features) compare(ctx context.Context, images, indices []int, visit func(image int, cosines []float32)) error {
	build := func() ([]byte, error) { return graph.Similarity(f.patches, f.width, f.gather(indices), f.inInt8) }
	input := func(k int) []byte { return f.tensor(images[k]) }
	output := func(k int, cosines []float32) { visit(images[k], cosines) }
	return tensorGraph{build: build}.run(ctx, f.rt, len(images), input, output)
}

// memoryBank is the set of good patches with which a model compares new images. While patches are being added, it
// tracks how far each training patch is from the most similar patch in the bank.
type memoryBank struct {
	features
	members []int
	// nearestDistance is each patch's distance to the most similar patch in the bank. It is negative if the patch is
	// itself in the bank.
	nearestDistance []float64
	// heldOut is each patch's distance to the bank as it would be if the patch's physical part had not been taught:
	// without the members from that part, and with their substitutes. It is used for cross-validation.
	heldOut     []float64
	neighbours  []neighbours // one for each patch
	substitutes []substitute
}

// neighbours describes the members of a memory bank that are most similar to one patch.
type neighbours struct {
	Part     int     // the physical part that the most similar member comes from
	Best     float32 // the cosine similarity to that member
	RunnerUp float32 // the highest cosine similarity to a member from any other part
}

// include takes further members into account. Member k has the similarity cosines[k] minus colourPenalty(k), and comes
// from parts[k].
func (n *neighbours) include(cosines []float32, parts []int, colourPenalty func(k int) float32) {
	for k, c := range cosines {
		if c <= n.RunnerUp {
			continue // Colour can only lower the similarity, so it need not be computed for most members.
		}
		c -= colourPenalty(k)
		switch {
		case c <= n.RunnerUp:
		case parts[k] == n.Part:
			n.Best = max(n.Best, c)
		case c > n.Best:
			*n = neighbours{Part: parts[k], Best: c, RunnerUp: n.Best}
		default:
			n.RunnerUp = c
		}
	}
}

// distanceWithout returns the distance to the nearest member that does not come from the given part.
func (n *neighbours) distanceWithout(part int) float64 {
	if part == n.Part {
		return cosineDistance(n.RunnerUp)
	}
	return cosineDistance(n.Best)
}

func (f features) emptyBank() *memoryBank {
	infinite := slices.Repeat([]float64{math.Inf(1)}, len(f.images)*f.patches)
	lowest := -1 - f.colourGain*graph.MaxSquaredColourDifference
	return &memoryBank{
		features:        f,
		nearestDistance: infinite,
		heldOut:         slices.Clone(infinite),
		neighbours:      slices.Repeat([]neighbours{{Part: -1, Best: lowest, RunnerUp: lowest}}, len(infinite)),
	}
}

// bankLike returns a memory bank with the members and substitutes of `original`, but with the distances of f. It
// computes them only for the given images.
func (f features) bankLike(ctx context.Context, original *memoryBank, images []int) (*memoryBank, error) {
	b := f.emptyBank()
	if err := b.add(ctx, images, original.members); err != nil {
		return nil, err
	}
	return b, b.addSubstitutes(ctx, images, original.substitutes)
}

// grow adds up to count patches from the given images to the memory bank. It uses greedy k-center selection: each round
// adds the patches that are farthest from any patch already in the bank.
func (b *memoryBank) grow(ctx context.Context, images []int, count int) error {
	step := count / coresetRounds
	if step == 0 {
		return nil
	}
	candidates := b.sample(images, math.MaxInt)
	var substitutes []substitute
	for range coresetRounds {
		slices.SortFunc(candidates, func(i, j int) int {
			return cmp.Or(cmp.Compare(b.nearestDistance[j], b.nearestDistance[i]), i-j)
		})
		if b.needsSubstitutes(images) {
			cutoff := b.nearestDistance[candidates[step-1]]
			substitutes = append(substitutes, b.findSubstitutes(candidates[step:], cutoff, substitutes)...)
		}
		if err := b.add(ctx, b.all(), candidates[:step]); err != nil {
			return err
		}
	}
	return b.addSubstitutes(ctx, b.all(), substitutes)
}

// add makes the patches with the given indices members, and updates the distances of the given images.
func (b *memoryBank) add(ctx context.Context, images, indices []int) error {
	b.members = append(b.members, indices...)
	parts := make([]int, len(indices))
	for k, index := range indices {
		b.nearestDistance[index] = -1
		parts[k] = b.partOf(index)
	}
	return b.compare(ctx, images, indices, func(image int, cosines []float32) {
		at := image * b.patches
		for row := range slices.Chunk(cosines, len(indices)) {
			n := &b.neighbours[at]
			n.include(row, parts, func(k int) float32 { return b.colourPenalty(at, indices[k]) })
			b.heldOut[at] = min(b.heldOut[at], n.distanceWithout(b.partOf(at)))
			b.nearestDistance[at] = min(b.nearestDistance[at], cosineDistance(n.Best))
			at++
		}
	})
}

// cosineDistance is never negative, although rounding can give a cosine above 1.
func cosineDistance(cosine float32) float64 { return max(1-float64(cosine), 0) }
