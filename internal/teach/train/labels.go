package train

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
)

const (
	folds = 5
	// minClassImages is the number of images that a defect class needs before the model learns to name it.
	minClassImages = 3
	// An image is always reported if its nearest-neighbour score is at least grossRatio times the usual threshold,
	// whatever the defect head says. Otherwise the defect head could overrule an obvious defect of a kind that it was not
	// trained on.
	grossRatio = 2
	// aurocNoise is the largest difference in cross-validated AUROC that is treated as chance. For example, a
	// defect head is kept even if it lowers the AUROC by up to this much. Some tolerance is needed because, with few
	// defect images, the baseline often scores perfectly by luck.
	aurocNoise = 0.01
	// significance is the z-score for a one-sided test at the 5 % level.
	significance = 1.645
)

// evidence contains the model's intermediate values for each patch of the good and bad training images.
type evidence struct {
	size graph.Size // size describes the patches.
	// nearest[image][patch] is the patch's distance to the most similar good patches from other parts.
	nearest [][]float64
	// discolouration[image][patch] is the share of that distance that is due to the patch's colour. The slice is nil
	// unless the model has a defect head and compares colours.
	discolouration [][]float64
	// logits[fold][image][patch] is the output of one cross-validation fold's defect head. The slice is nil if no
	// defect head was trained.
	logits [][][]float64
}

// distances returns an anomaly score for each patch of an image. If c is not nil, each score is combined with the
// defect head's prediction in the given cross-validation fold.
func (e evidence) distances(c *graph.DefectHead, fold, image int) []float64 {
	out := slices.Clone(e.nearest[image])
	if c != nil {
		for p, logit := range e.logits[fold][image] {
			discolouration := 0.0
			if c.Colour > 0 {
				discolouration = e.discolouration[image][p]
			}
			out[p] = c.Distance(out[p], discolouration, logit)
		}
	}
	return out
}

// ofAllFolds returns the raw anomaly scores (distances) of an image and of its patches. Like the final model, it
// averages the defect heads of all cross-validation folds.
func (e evidence) ofAllFolds(c *graph.DefectHead, image int) (distance float64, patches []float64) {
	if c == nil {
		return e.size.Distance(e.nearest[image]), e.nearest[image]
	}
	patches = make([]float64, len(e.nearest[image]))
	for fold := range folds {
		one := e.distances(c, fold, image)
		distance += e.size.Distance(one) / folds
		accumulate(patches, 1./folds, one)
	}
	return distance, patches
}

// heldOut returns the cross-validated raw anomaly score of each image. Each image is scored by the defect head that was
// not trained on it.
func (t *trainer) heldOut(e evidence, c *graph.DefectHead, images []int) (out []float64) {
	for _, i := range images {
		out = append(out, e.size.Distance(e.distances(c, t.foldOf[t.parts[i]], i)))
	}
	return out
}

// labelled reports whether there are enough defective parts to learn from.
func (t *trainer) labelled() bool { return distinct(pick(t.parts, t.defective())) >= MinDefects }

func distinct(values []int) int { return len(slices.Compact(slices.Sorted(slices.Values(values)))) }

// assignFolds assigns parts to cross-validation folds in round-robin order, bad parts first, so that both kinds are
// spread evenly.
func (t *trainer) assignFolds(good []int) {
	t.foldOf = map[int]int{}
	for _, part := range pick(t.parts, slices.Concat(t.defective(), good)) {
		if _, dealt := t.foldOf[part]; !dealt {
			t.foldOf[part] = len(t.foldOf) % folds
		}
	}
}

// bags groups image patches into labelled training examples ("bags") for multiple-instance learning. Each marked defect
// gives one bag. An image without marked defects gives one bag of all its patches.
func (t *trainer) bags(good []int) (bags []graph.Bag) {
	size := t.extractor.Size
	whole := graph.Indices(size.Patches())
	for _, i := range good {
		bags = append(bags, graph.Bag{Image: i, Patches: whole})
	}
	for k, i := range t.defective() {
		for _, box := range t.defects[k].Boxes {
			bags = append(bags, graph.Bag{Image: i, Patches: size.PatchesIn(box), Defective: true})
		}
		if len(t.defects[k].Boxes) == 0 {
			bags = append(bags, graph.Bag{Image: i, Patches: whole, Defective: true})
		}
	}
	return bags
}

// labelFeatures are the feature maps that are concatenated to form the defect head's input.
type labelFeatures []features

func (l labelFeatures) width() (sum int) {
	for _, f := range l {
		sum += f.width
	}
	return sum
}

func (l labelFeatures) read(dst []float32, image, patch int) {
	for _, f := range l {
		dst = dst[copy(dst, f.patch(image*f.patches+patch)):]
	}
}

// logits runs the defect head networks on the first `count` images. The result is indexed by [network][image][patch].
func (l labelFeatures) logits(ctx context.Context, networks []graph.Network, count int) ([][][]float64, error) {
	patches := l[0].patches
	width := l.width()
	input := func(i int) []byte {
		joined := make([]float32, patches*width)
		for p := range patches {
			l.read(joined[p*width:], i, p)
		}
		return diskcache.Bytes(joined)
	}
	out := make([][][]float64, len(networks))
	for n := range out {
		out[n] = make([][]float64, count)
	}
	visit := func(i int, values []float32) {
		for n := range out {
			one := make([]float64, patches)
			for p := range one {
				one[p] = float64(values[n*patches+p])
			}
			out[n][i] = one
		}
	}
	build := func() ([]byte, error) { return graph.Logits(patches, networks) }
	return out, tensorGraph{build: build}.run(ctx, l[0].rt, count, input, visit)
}

// learnLabels trains a good/bad defect head, and adds it to s if it does well in cross-validation. It also trains s to
// tell the defect classes apart.
func (t *trainer) learnLabels(ctx context.Context, s *graph.Scorer, e *evidence, good []int) error {
	input := labelFeatures(pick(t.maps, t.extractor.LabelMaps()))
	bags := t.bags(good)
	samples := graph.NewSamples(input.width(), input.read, bags)
	var learners []*graph.Learner
	for fold := range folds {
		others := slices.DeleteFunc(slices.Clone(bags), func(b graph.Bag) bool {
			return t.foldOf[t.parts[b.Image]] == fold
		})
		learners = append(learners, graph.NewLearner(samples, others, uint64(fold))) //nolint:gosec // not negative
	}
	// Skip training if any fold's learner is nil. That happens when holding out the fold leaves no good images to train
	// on.
	if !slices.Contains(learners, nil) {
		networks := make([]graph.Network, folds)
		e.logits = make([][][]float64, folds)
		for range graph.Rounds {
			parallel.For(folds, func(fold int) {
				learners[fold].Round(e.nearest, e.logits[fold])
				networks[fold] = learners[fold].Network()
			})
			var err error
			if e.logits, err = input.logits(ctx, networks, len(e.nearest)); err != nil {
				return err
			}
		}
		s.DefectHead = t.weigh(*e, networks, good)
	}
	if !t.extractor.Size.IsFinerScale() { // The coarser scale names the classes, because its patches show more context.
		t.learnClasses(s, *e, samples, bags)
	}
	return nil
}

// weigh returns a defect head that blends the networks' output with the nearest-neighbour score, using the weight with
// the best cross-validated AUROC. It returns nil if the networks are not significantly better than chance, or make the
// result worse.
//
// A higher weight is better for known kinds of defect, and worse for unknown kinds. Weights are relative to the spread
// on good images: at weight 4, the networks' output varies four times as much as the nearest-neighbour score.
func (t *trainer) weigh(e evidence, networks []graph.Network, good []int) (best *graph.DefectHead) {
	logits := func(images []int) (out []float64) {
		for _, i := range images {
			out = append(out, e.size.Distance(e.logits[t.foldOf[t.parts[i]]][i]))
		}
		return out
	}
	auroc := func(c *graph.DefectHead) float64 {
		return graph.AUROC(t.heldOut(e, c, good), t.heldOut(e, c, t.defective()))
	}
	n := float64(len(good))
	m := float64(len(t.defects))
	// byChance is the AUROC needed to show that defective images really score higher than good ones (Mann-Whitney U
	// test).
	byChance := 0.5 + significance*math.Sqrt((n+m+1)/(12*n*m))
	centre, deviation := graph.Spread(logits(good))
	if graph.AUROC(logits(good), logits(t.defective())) < byChance || deviation == 0 {
		return nil
	}
	_, nearestDeviation := graph.Spread(t.heldOut(e, nil, good))
	highest := auroc(nil) - aurocNoise
	for _, weight := range []float64{8, 4, 2} {
		c := &graph.DefectHead{
			Networks: networks,
			Gain:     weight * nearestDeviation / deviation,
			Zero:     centre - deviation,
		}
		if a := auroc(c); a > highest {
			best = c
			highest = a
		}
	}
	return best
}

// learnClasses trains the scorer to name defect classes, using each defect's highest-scoring patches. Unclassified
// defects and rare classes are merged into graph.Anomaly.
func (t *trainer) learnClasses(s *graph.Scorer, e evidence, samples graph.Samples, bags []graph.Bag) {
	count := map[string]int{}
	for _, d := range t.defects {
		count[d.Class]++
	}
	maps.DeleteFunc(count, func(class string, n int) bool {
		return class == "" || class == graph.Anomaly || n < minClassImages
	})
	if len(count) == 0 {
		return
	}
	s.Classes = slices.Sorted(maps.Keys(count))
	byClass := make([][]graph.Bag, 1+len(s.Classes))
	for _, b := range bags {
		if b.Defective {
			_, distances := e.ofAllFolds(s.DefectHead, b.Image)
			b.Patches = b.Witnesses(distances)
			class := 1 + slices.Index(s.Classes, t.defects[b.Image-len(t.set.images)].Class)
			byClass[class] = append(byClass[class], b)
		}
	}
	if len(byClass[0]) < minClassImages {
		byClass[0] = nil
	}
	s.Naming = graph.FitClasses(samples, byClass)
}
