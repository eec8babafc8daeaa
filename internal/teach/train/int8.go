package train

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// MaxInt8Deviation is the largest allowed RMS difference between a model's int8 and float scores. A model that exceeds
// it gets no int8 variant. This happens if the good images are so alike that rounding errors distort the scores.
const MaxInt8Deviation = 0.04

// maxInt8Error is the largest allowed difference between the int8 and float scores of a self-test image. An int8 model
// that differs more is dropped, because a self-test lax enough to pass it would hardly detect a broken model.
const maxInt8Error = 0.15

// statisticImages is how many images suffice to estimate a mean or a median over a model's good images.
const statisticImages = 32

// evenSample returns at most statisticImages elements of a list, each from the middle of an equal stretch.
func evenSample(all []int) []int {
	if len(all) <= statisticImages {
		return all
	}
	sample := make([]int, statisticImages)
	for k := range sample {
		sample[k] = all[(2*k+1)*len(all)/(2*statisticImages)]
	}
	return sample
}

// int8Sample returns the good images on which the two graphs are compared. For each cell, they range evenly from
// ordinary images to unusual ones.
func (t *trainer) int8Sample(exact evidence, good []int) (sample []int) {
	distances := imageDistances(exact.size, exact.nearest)
	byDistance := func(a, b int) int { return cmp.Compare(distances[a], distances[b]) }
	for _, images := range t.byCell(good) {
		sample = append(sample, evenSample(slices.SortedStableFunc(slices.Values(images), byDistance))...)
	}
	slices.Sort(sample)
	return sample
}

// quantize adds a faster int8 variant of the model, provided that it scores the training images almost like the float
// model. Nothing is retrained: both variants use the same reference patches, defect head and threshold.
func (m *Model) quantize(ctx context.Context, exact fittedScales, good []int) (err error) {
	t := exact[0].trainer
	sample := t.int8Sample(exact.summarize(exact.withoutHeads), good)
	rounded := make(fittedScales, len(exact))
	for k, scale := range exact {
		if rounded[k], err = scale.quantize(ctx, sample); err != nil {
			return err
		}
	}
	// Repeat the sample, so that the good images keep their weight beside the bad ones.
	repeated := make([]int, len(good))
	for k := range repeated {
		repeated[k] = sample[k%len(sample)]
	}
	m.Int8Deviation = m.compareGraphs(exact, rounded, slices.Concat(repeated, t.defective()))
	if !(m.Int8Deviation <= MaxInt8Deviation) {
		return nil
	}
	m.int8 = graphSource{m.float.extractor, rounded.scorers()}
	m.int8.extractor.Int8 = true
	m.Manifest = graph.WithInt8(m.Manifest, m.Int8Deviation)
	m.Int8Graph, err = m.int8.at(m.Threshold)
	return err
}

// quantize returns the scale as the int8 graph computes it. Its evidence covers only the given good images and the bad
// images.
func (exact fittedScale) quantize(ctx context.Context, good []int) (none fittedScale, _ error) {
	t := exact.trainer
	compared := slices.Concat(good, t.defective())
	s := exact.scorer
	e := t.extractor
	e.Int8 = true
	maps, err := t.extract(ctx, e, func() {})
	if err != nil {
		return none, err
	}
	s.Banks = slices.Clone(s.Banks)
	banks := slices.Clone(t.banks)
	for i, original := range t.banks {
		b := &banks[i]
		// The early banks come first, so they are complete when the first late bank needs its features.
		if late := &maps[b.featureMap]; e.Selects && b.featureMap == graph.LateMap && late.selected == nil {
			if *late, err = t.int8LateFeatures(ctx, e, *late, t.selectPatches(s, banks), compared); err != nil {
				return none, err
			}
		}
		f := maps[b.featureMap].of(b.indices)
		f.colourGain = original.colourGain
		if b.memoryBank, err = f.bankLike(ctx, original.memoryBank, b.local(compared)); err != nil {
			return none, err
		}
		s.Banks[i].Patches = b.gather(b.members)
		s.Banks[i].Offset = meanDifference(original.distances(good), b.distances(good))
	}
	rounded := evidence{size: e.Size, nearest: t.sumTerms(s, banks), discolouration: exact.evidence.discolouration}
	if s.DefectHead != nil {
		c := *s.DefectHead
		rounded.logits, err = labelFeatures(pick(maps, e.LabelMaps())).logits(ctx, c.Networks, t.scored())
		if err != nil {
			return none, err
		}
		for fold := range folds {
			c.Zero += meanDifference(imageDistances(e.Size, pick(exact.evidence.logits[fold], good)),
				imageDistances(e.Size, pick(rounded.logits[fold], good))) / folds
		}
		s.DefectHead = &c
	}
	return fittedScale{t, s, rounded}, nil
}

// meanDifference returns the mean of rounded[i] - exact[i].
func meanDifference(exact, rounded []float64) (mean float64) {
	for i, v := range exact {
		mean += (rounded[i] - v) / float64(len(exact))
	}
	return mean
}

// compareGraphs measures how much int8 rounding changes the scores of the given images. It returns the root mean square
// difference between the float and int8 scores.
func (m *Model) compareGraphs(exact, rounded fittedScales, images []int) float64 {
	squares := 0.0
	for _, i := range images {
		exactDistance, _ := exact.ofAllFolds(i)
		roundedDistance, _ := rounded.ofAllFolds(i)
		difference := graph.ScoreOf(exactDistance, m.Threshold) - graph.ScoreOf(roundedDistance, m.Threshold)
		squares += difference * difference
	}
	return math.Sqrt(squares / float64(len(images)))
}

// int8Error measures how far the int8 model's output deviates from the float model's for the same images. It returns
// the worst score difference and the worst mean heatmap difference, or zeros if there is no int8 model.
//
// The error found in cross-validation would be misleading for training images. The final model contains their patches,
// so their distances are near zero, where rounding matters most.
func int8Error(exact, rounded [][]decode.Output) (score, heatmap float64) {
	for i, outputs := range rounded {
		for k, out := range outputs {
			sum := 0.0
			for at, v := range out.Data {
				sum += math.Abs(float64(v - exact[i][k].Data[at]))
			}
			switch out.Name {
			case graph.ScoreOutput:
				score = max(score, sum)
			case graph.MapOutput:
				heatmap = max(heatmap, sum/float64(len(out.Data)))
			}
		}
	}
	return score, heatmap
}
