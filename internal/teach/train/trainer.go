package train

import (
	"context"
	"image"
	"slices"

	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
)

const (
	// bankImages is the size of a model's memory bank of good patches, as a multiple of the patches in one image.
	// Images from operators' decisions can double the size.
	bankImages = 8
	// maxTurnedBanks limits the size of a model that is also trained on rotated images. Such a model may store at most
	// this many times the usual number of patches.
	maxTurnedBanks = 4
	// screeningPatches is the number of random patches with which images are compared to find outliers.
	screeningPatches = 10_000
	// outlierScore is the score above which a good image is excluded from training. A score is
	// distance/(distance+threshold), so 2/3 means a distance of twice the threshold.
	outlierScore = 2. / 3
)

// trainer fits one scale of a model. It refers to images by index: good images come first, then bad images, then
// rotated copies.
type trainer struct {
	rt          *runtimes.Runtime
	cache       *diskcache.Cache
	extractor   graph.Extractor
	set         trainingSet
	defects     []LearnedDefect
	statedShare float64     // statedShare is Request.ReviewShare.
	share       float64     // share is the fraction of good images that the model may flag for review.
	runs        int         // runs is the number of views and regions that the model inspects on each part.
	turns       int         // turns is the number of angles at which each good image is used. It is at least 1.
	parts       []int       // parts[i] is a number that identifies the physical part in image i.
	foldOf      map[int]int // each part's cross-validation fold
	// duplicates maps an image that has near duplicates to the name of the part that they all show.
	duplicates map[int]string
	// maps contains the features of all images, with one element for each feature map that the extractor outputs.
	maps []features
	// banks contains patches from good images, with which the model compares each new image. It is set by fit.
	banks []cellBank
	// selected lists, for each image, the patches that go through the late layers. It is set by fit if the extractor
	// selects patches.
	selected [][]int
}

// scored returns the number of images, not counting rotated copies.
func (t *trainer) scored() int { return len(t.set.images) + len(t.defects) }

func (t *trainer) defective() []int { return graph.Indices(t.scored())[len(t.set.images):] }

// withCopies returns the indices of the given good images and of their rotated copies.
func (t *trainer) withCopies(good []int) []int {
	all := slices.Clone(good)
	for turn := range t.turns - 1 {
		for _, i := range good {
			all = append(all, t.scored()+turn*len(t.set.images)+i)
		}
	}
	return all
}

func (t *trainer) image(i int) *image.NRGBA {
	n := len(t.set.images)
	switch {
	case i < n:
		return t.set.images[i]
	case i < t.scored():
		return t.defects[i-n].Resized
	}
	i -= t.scored()
	return locate.Turn(t.set.images[i%n], 1+i/n, t.turns)
}

// numberParts fills t.parts, giving all images of one physical part the same number. If there are too few good parts
// for cross-validation, each image is treated as a separate part.
func (t *trainer) numberParts(good []int) {
	names := make([]string, t.scored())
	for i := range names {
		names[i] = t.partName(i)
	}
	t.parts = graph.Indices(len(names))
	for i, name := range names {
		if name != "" {
			t.parts[i] = slices.Index(names, name)
		}
	}
	if distinct(pick(t.parts, good)) < minImages {
		t.parts = graph.Indices(len(names))
	}
	for range t.turns - 1 {
		t.parts = append(t.parts, t.parts[:len(t.set.images)]...)
	}
	for k := range t.maps {
		t.maps[k].parts = t.parts
	}
}

// extract computes the feature vectors of every image with e's pretrained networks. It calls step after each image.
func (t *trainer) extract(ctx context.Context, e graph.Extractor, step func()) (maps []features, err error) {
	// Always extract everything, so that the cached features still serve when a model gets labels or ignores colour.
	full := graph.Extractor{Size: e.Size, DINO: e.DINO, Mask: e.Mask, Int8: e.Int8, Labelled: true, Colour: true}
	for k, width := range e.Widths() {
		maps = append(maps, features{
			rt:      t.rt,
			cache:   t.cache,
			patches: e.Lengths()[k],
			width:   width,
			images:  make([][]float32, len(t.parts)),
			parts:   t.parts,
			inInt8:  e.Int8 && len(e.Cells) == 0,
		})
	}
	colours := make([][]float32, len(t.parts))
	if e.Colour {
		maps[e.BankMaps()[0]].colours = colours
	}
	input := func(i int) []byte { return tensorOf(t.image(i)) }
	network := tensorGraph{build: full.Features, cache: t.cache, key: full.Key("features")}
	err = network.run(ctx, t.rt, len(t.parts), input, func(i int, out []float32) {
		for _, f := range maps {
			n := f.patches * f.width
			f.images[i] = slices.Clone(out[:n])
			out = out[n:]
		}
		colours[i] = slices.Clone(out[len(out)-e.Size.Patches()*graph.ColourWidth:])
		step()
	})
	if err == nil && e.DINO != nil && !e.Selects {
		maps[graph.LateMap], err = allLateFeatures(ctx, e, maps[graph.LateMap])
	}
	return maps, err
}

// screening is the result of comparing good images with each other. Its slices have one entry for each image.
type screening struct {
	excluded, outliers []bool
	// distances has one value per image: how far the image's patches are from their nearest neighbours in the other
	// images.
	distances []float64
}

// screenAmong looks for outliers within a subset of the good images. It compares the features from the small pretrained
// network.
func (t *trainer) screenAmong(ctx context.Context, images []int) (screening, error) {
	f := t.maps[0].of(images)
	n := len(images)
	excluded := make([]bool, n)
	distances := make([]float64, n)
	robust := make([]float64, n)
	sample := f.sample(f.all(), screeningPatches)
	build := func() ([]byte, error) { return graph.NearestInGroups(f.patches, f.width, f.gather(sample), n) }
	err := tensorGraph{build: build}.run(ctx, f.rt, n, f.tensor, func(i int, nearest []float32) {
		distances[i] = t.extractor.Size.Distance(graph.Distances(nearest, n, i))
		robust[i] = graph.RobustDistance(nearest, n)
	})
	if err != nil {
		return screening{}, err
	}
	outliers := graph.Outliers(robust, parallel.Map(f.images, graph.Embed))
	threshold := vision.Linear.Quantile(pick(distances, falseIndices(outliers)), 1-DefaultReviewShare)
	for i, d := range distances {
		excluded[i] = outliers[i] || graph.ScoreOf(d, threshold) > outlierScore
	}
	return screening{excluded, outliers, distances}, nil
}

// fit trains a scorer on the good images whose indices are given, and on all bad images.
func (t *trainer) fit(ctx context.Context, good []int) (s graph.Scorer, e evidence, err error) {
	t.numberParts(good)
	t.setShare(good)
	for _, featureMap := range t.extractor.BankMaps() {
		if featureMap == graph.LateMap && t.extractor.Selects {
			t.selected = t.selectPatches(s, t.banks)
			if t.maps[featureMap], err = lateFeatures(ctx, t.extractor, t.maps[featureMap], t.selected); err != nil {
				return s, e, err
			}
		}
		banks, err := t.fitBanks(ctx, featureMap, good)
		if err != nil {
			return s, e, err
		}
		s.Banks = append(s.Banks, banks...)
	}
	if t.extractor.Selects {
		s.LateRatio = t.lateRatio(s, good)
	}
	e = evidence{size: t.extractor.Size, nearest: t.sumTerms(s, t.banks)}
	if t.labelled() {
		t.assignFolds(good)
		if err := t.learnLabels(ctx, &s, &e, good); err != nil {
			return s, e, err
		}
	}
	t.setThreshold(&s, e, good)
	if s.DefectHead != nil && t.extractor.Colour {
		if e.discolouration, err = t.discolouration(ctx, s); err != nil {
			return s, e, err
		}
		s.DefectHead.Colour = t.weighColour(e, good)
	}
	return s, e, nil
}

// bankSize returns how many good image patches a new model stores for comparison, for each of its grid cells.
func bankSize(input graph.Size, turns, cells int) int {
	images := min(max(allCellsBankImages/max(cells, 1), minCellBankImages), bankImages)
	size := images * min(max(turns, 1), maxTurnedBanks) * input.Patches()
	if input.IsFinerScale() {
		return size / 2 // With four times as many patches, a full bank would make the model too large and slow.
	}
	return size
}

// firstAndAdded splits the good images into the ordinary ones and those with GoodImage.Added set. If the first
// group would have fewer than minImages, all images are put in that group.
func (t *trainer) firstAndAdded(good []int) (first, added []int) {
	for _, i := range good {
		if t.set.added[i] {
			added = append(added, i)
		} else {
			first = append(first, i)
		}
	}
	if len(first) < minImages {
		return good, nil
	}
	return first, added
}

func accumulate(sum []float64, weight float64, values []float64) {
	for i, v := range values {
		sum[i] += weight * v
	}
}

func imageDistances(size graph.Size, maps [][]float64) (out []float64) {
	for _, m := range maps {
		out = append(out, size.Distance(m))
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
