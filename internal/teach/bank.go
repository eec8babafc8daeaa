package teach

import (
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/internal/teach/taught"
)

// coresetRounds is the number of batches in which memoryBank.grow selects the most unusual image patches.
const coresetRounds = 8

// features contains a feature vector for every patch (small square) of every training image. Patch p of image i has the
// index i*patches + p.
type features struct {
	rt             inference.Runtime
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
	// count with colourGain (see taught.Bank) in all that this package calls a cosine or a distance.
	colours    [][]float32
	colourGain float32
}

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
	return features{images: f.colours, patches: f.patches, width: taught.ColourWidth}.gather(indices)
}

// subtractColour lowers the cosines between the patch with the given index and other patches, whose colours are given.
func (f features) subtractColour(cosines []float32, index int, others []float32) {
	if f.colourGain > 0 {
		own := f.colours[index/f.patches][index%f.patches*taught.ColourWidth:]
		taught.SubtractColour(cosines, own, others, f.colourGain)
	}
}

// distance returns the distance between the patches with the indices a and b.
func (f features) distance(a, b int) float64 {
	cosine := []float32{dot(f.patch(a), f.patch(b))}
	f.subtractColour(cosine, a, f.coloursOf(b))
	return cosineDistance(cosine[0])
}

// sample picks up to `size` random patches, the same number from each image. It always picks at least one per image,
// even if the total then exceeds `size`.
func (f features) sample(images []int, size int) (indices []int) {
	perImage := min(f.patches, max(size/len(images), 1))
	// Seed with k rather than i. Retraining drops outliers, which changes an image's index i but not its position k in
	// this list, so the same patches are picked again.
	for k, i := range images {
		for _, p := range rand.New(rand.NewPCG(1, uint64(k))).Perm(f.patches)[:perImage] { //nolint:gosec // sampling needs no secure randomness
			indices = append(indices, i*f.patches+p)
		}
	}
	return indices
}

// compare computes the cosine similarity of every patch to each patch in indices. It calls visit once per image, with a
// matrix of f.patches rows and len(indices) columns.
func (f features) compare(ctx context.Context, indices []int, visit func(image int, cosines []float32)) error {
	file, err := taught.Similarity(f.patches, f.width, f.gather(indices), f.inInt8)
	if err != nil {
		return err
	}
	fill := func(i int, input []byte) error {
		_, err := binary.Encode(input, binary.NativeEndian, f.images[i])
		return err
	}
	colours := f.coloursOf(indices...)
	return tensorGraph{
		file:     file,
		manifest: taught.SimilarityManifest(f.patches, f.width),
	}.run(ctx, f.rt, len(f.images), fill, func(image int, cosines []float32) {
		for p := range f.patches {
			f.subtractColour(cosines[p*len(indices):][:len(indices)], image*f.patches+p, colours)
		}
		visit(image, cosines)
	})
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
	part     int     // the physical part that the most similar member comes from
	best     float32 // the cosine similarity to that member
	runnerUp float32 // the highest cosine similarity to a member from any other part
}

// include takes further members into account. Member k has the similarity cosines[k], and comes from parts[k].
func (n *neighbours) include(cosines []float32, parts []int) {
	for k, c := range cosines {
		switch {
		case c <= n.runnerUp:
		case parts[k] == n.part:
			n.best = max(n.best, c)
		case c > n.best:
			*n = neighbours{part: parts[k], best: c, runnerUp: n.best}
		default:
			n.runnerUp = c
		}
	}
}

// distanceWithout returns the distance to the nearest member that does not come from the given part.
func (n *neighbours) distanceWithout(part int) float64 {
	if part == n.part {
		return cosineDistance(n.runnerUp)
	}
	return cosineDistance(n.best)
}

func (f features) emptyBank() *memoryBank {
	infinite := slices.Repeat([]float64{math.Inf(1)}, len(f.images)*f.patches)
	lowest := -1 - f.colourGain*taught.MaxSquaredColourDifference
	return &memoryBank{
		features:        f,
		nearestDistance: infinite,
		heldOut:         slices.Clone(infinite),
		neighbours:      slices.Repeat([]neighbours{{part: -1, best: lowest, runnerUp: lowest}}, len(infinite)),
	}
}

// bankLike returns a memory bank with the members and substitutes of `original`, but with the distances of f.
func (f features) bankLike(ctx context.Context, original *memoryBank) (*memoryBank, error) {
	b := f.emptyBank()
	if err := b.add(ctx, original.members); err != nil {
		return nil, err
	}
	return b, b.addSubstitutes(ctx, original.substitutes)
}

// coreset builds a memory bank of up to `size` patches from the given images. It starts with a random sample of
// `random` patches, and then keeps adding the patches that are farthest from the bank (greedy k-center selection).
// Random sampling alone could miss rare variations of good parts.
func (f features) coreset(ctx context.Context, images []int, size, random int) (*memoryBank, error) {
	b := f.emptyBank()
	if len(images)*f.patches <= size {
		random = size
	}
	if err := b.add(ctx, f.sample(images, random)); err != nil {
		return nil, err
	}
	return b, b.grow(ctx, images, size-random)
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
		if err := b.add(ctx, candidates[:step]); err != nil {
			return err
		}
	}
	return b.addSubstitutes(ctx, substitutes)
}

func (b *memoryBank) add(ctx context.Context, indices []int) error {
	b.members = append(b.members, indices...)
	parts := make([]int, len(indices))
	for k, index := range indices {
		b.nearestDistance[index] = -1
		parts[k] = b.partOf(index)
	}
	return b.compare(ctx, indices, func(image int, cosines []float32) {
		at := image * b.patches
		for row := range slices.Chunk(cosines, len(indices)) {
			n := &b.neighbours[at]
			n.include(row, parts)
			b.heldOut[at] = min(b.heldOut[at], n.distanceWithout(b.partOf(at)))
			b.nearestDistance[at] = min(b.nearestDistance[at], cosineDistance(n.best))
			at++
		}
	})
}

// cosineDistance is never negative, although rounding can give a cosine above 1.
func cosineDistance(cosine float32) float64 { return max(1-float64(cosine), 0) }

// maxCosine returns the largest cosine, or -1 if there are none. It avoids the built-in max, whose NaN handling is slow
// in this hot loop.
func maxCosine(cosines []float32) float32 {
	best := float32(-1)
	for _, c := range cosines {
		if c > best {
			best = c
		}
	}
	return best
}
