package teach

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/taught"
)

const (
	// bankImages is the size of a memory bank in images' worth of patches. Added images can double it.
	bankImages = 8
	// screeningPatches is the size of the random bank against which outliers are found.
	screeningPatches = 10_000
	// outlierScore is the score above which an image is excluded: its distance is twice the threshold.
	outlierScore = 2. / 3
	// defectMargin keeps a known defect above the threshold on a CPU that rounds differently.
	defectMargin = 0.99
)

// trainer fits a model. Its images are numbered: the good ones first, then those with defects.
type trainer struct {
	rt         inference.Runtime
	extractor  taught.Extractor
	set        trainingSet
	defects    []LearnedDefect
	randomBank int           // see Request
	bankImages int           // see Request
	withInt8   bool          // the model also gets an int8 graph
	backbones  []features    // the small one first
	banks      []*memoryBank // one for each backbone, set by fit
}

// extract runs the backbones of e, once for each image. It calls step after each.
func (t *trainer) extract(ctx context.Context, e taught.Extractor, step func()) (backbones []features, err error) {
	file, err := e.Features()
	if err != nil {
		return nil, err
	}
	images := slices.Clone(t.set.images)
	for _, d := range t.defects {
		images = append(images, d.Resized)
	}
	for _, width := range e.Widths() {
		backbones = append(backbones, features{
			rt:      t.rt,
			patches: e.Size.Patches(),
			width:   width,
			inInt8:  e.Int8,
		})
	}
	fill := func(i int, input []byte) error {
		taught.Tensor(input, images[i])
		return nil
	}
	err = tensorGraph{file, e.FeaturesManifest()}.run(ctx, t.rt, len(images), fill, func(_ int, out []float32) {
		for k, f := range backbones {
			n := f.patches * f.width
			backbones[k].images = append(f.images, slices.Clone(out[:n]))
			out = out[n:]
		}
		step()
	})
	return backbones, err
}

// screen finds outliers among the good images, using the small backbone. When a base version is extended, outliers are
// reported but not excluded.
func (t *trainer) screen(ctx context.Context) (excluded, outliers []bool, err error) {
	f := t.backbones[0]
	n := len(t.set.images)
	f.images = f.images[:n]
	excluded = make([]bool, n)
	distances := make([]float64, n)
	robust := make([]float64, n)
	embeddings := make([]taught.Embedding, n)
	sample := f.sample(falseIndices(excluded), screeningPatches)
	err = f.compare(ctx, sample, func(i int, cosines []float32) {
		nearest := make([]float32, 0, f.patches*n)
		for ofOneImage := range slices.Chunk(cosines, len(sample)/n) {
			nearest = append(nearest, maxCosine(ofOneImage))
		}
		distances[i] = taught.Distance(taught.Distances(nearest, n, i))
		robust[i] = taught.RobustDistance(nearest, n)
		embeddings[i] = taught.Embed(f.images[i])
	})
	if err != nil {
		return nil, nil, err
	}
	outliers = taught.Outliers(robust, embeddings)
	if slices.Contains(t.set.fromBase, true) {
		return excluded, outliers, nil
	}
	threshold := taught.Threshold(pick(distances, falseIndices(outliers)))
	for i, d := range distances {
		excluded[i] = outliers[i] || taught.ScoreOf(d, threshold) > outlierScore
	}
	if n := len(falseIndices(excluded)); n < minImages {
		return nil, nil, fmt.Errorf("%w: only %d of the images are alike: give at least %d of one product and view",
			inspection.ErrInvalid, n, minImages)
	}
	return excluded, outliers, nil
}

// fit trains on these good images and all defects. It also returns each image's leave-one-out patch distances.
func (t *trainer) fit(ctx context.Context, good []int) (s taught.Scorer, maps [][]float64, err error) {
	patches := t.extractor.Size.Patches()
	size := t.bankImages * patches
	random := size / 2
	if t.randomBank > 0 {
		size = t.randomBank
		random = t.randomBank
	}
	first, added := t.firstAndAdded(good)
	byImage := func(all []float64) [][]float64 {
		return slices.Collect(slices.Chunk(all, patches))
	}
	total := make([]float64, len(t.backbones[0].images)*patches)
	original := slices.Clone(total) // without the added images in the banks
	maps = byImage(total)
	for _, f := range t.backbones {
		b, err := f.coreset(ctx, first, size, random)
		if err != nil {
			return s, nil, err
		}
		weight := taught.BankWeight(imageDistances(pick(byImage(b.heldOut), first))) / float64(len(t.backbones))
		accumulate(original, weight, b.heldOut)
		if err := b.grow(ctx, added, min(len(added), bankImages)*patches); err != nil {
			return s, nil, err
		}
		accumulate(total, weight, b.heldOut)
		t.banks = append(t.banks, b)
		s.Banks = append(s.Banks, taught.Bank{Patches: f.gather(b.members), Weight: weight})
	}
	if len(t.defects) > 0 {
		f := t.backbones[len(t.backbones)-1]
		s.Head = t.fitHead(f, good, maps)
		for i := range total {
			term := s.Head.Term(f.patch(i))
			total[i] += term
			original[i] += term
		}
	}
	s.Threshold = t.threshold(first, good, imageDistances(byImage(original)), imageDistances(maps))
	return s, maps, nil
}

// firstAndAdded splits good images into those of the first version and the rest. With a random bank, or too few first
// images, all count as first.
func (t *trainer) firstAndAdded(good []int) (first, added []int) {
	for _, i := range good {
		if t.set.wasAdded(i) {
			added = append(added, i)
		} else {
			first = append(first, i)
		}
	}
	if len(first) < minImages || t.randomBank > 0 {
		return good, nil
	}
	return first, added
}

func accumulate(sum []float64, weight float64, values []float64) {
	for i, v := range values {
		sum[i] += weight * v
	}
}

// fitHead fits the LDA head, scaled to the standard deviation of the banks' distances on the good images.
func (t *trainer) fitHead(f features, good []int, maps [][]float64) *taught.Head {
	var normal, defective [][]float32
	for _, index := range f.sample(good, math.MaxInt) {
		normal = append(normal, f.patch(index))
	}
	for k, d := range t.defects {
		i := len(t.set.images) + k
		for _, box := range d.Boxes {
			for _, p := range taught.DefectPatches(t.extractor.Size.PatchesIn(box), maps[i]) {
				defective = append(defective, f.patch(i*f.patches+p))
			}
		}
	}
	return taught.FitHead(normal, defective, taught.StdDev(slices.Concat(pick(maps, good)...)))
}

func imageDistances(maps [][]float64) (out []float64) {
	for _, m := range maps {
		out = append(out, taught.Distance(m))
	}
	return out
}

func falseIndices(marks []bool) (indices []int) {
	for i, marked := range marks {
		if !marked {
			indices = append(indices, i)
		}
	}
	return indices
}

func pick[T any](all []T, indices []int) (out []T) {
	for _, i := range indices {
		out = append(out, all[i])
	}
	return out
}

// threshold computes the decision threshold. original and now are the distances of all images, without and with the
// added images in the banks.
//
// Added images are mostly false calls: they were chosen for scoring high, and a percentile that counts them would rise
// and hide defects. So they may only lower the first images' threshold. It is lowered further for a known defect that
// they would hide, unless half of the first images would be called then.
func (t *trainer) threshold(first, good []int, original, now []float64) float64 {
	before := taught.Threshold(pick(original, first))
	limit := min(before, taught.Threshold(pick(now, good)))
	floor := slices.Sorted(slices.Values(pick(now, first)))[len(first)/2]
	for i := len(t.set.images); i < len(now); i++ {
		if bound := defectMargin * now[i]; original[i] >= before && now[i] < original[i] && bound > floor {
			limit = min(limit, bound)
		}
	}
	return limit
}
