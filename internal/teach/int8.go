package teach

import (
	"context"
	"image"
	"log/slog"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/internal/teach/taught"
)

// MaxInt8Deviation is the largest allowed RMS difference between a model's int8 and float scores. A model that exceeds
// it gets no int8 variant. This happens if the good images are so alike that rounding errors distort the scores.
const MaxInt8Deviation = 0.04

// maxInt8Error is the largest allowed difference between the int8 and float scores of a self-test image. An int8 model
// that differs more is dropped, because a self-test lax enough to pass it would hardly detect a broken model.
const maxInt8Error = 0.15

// quantize adds a faster int8 variant of the model, provided that it scores the training images almost like the float
// model. Nothing is retrained: both variants use the same reference patches, classifier and threshold.
func (m *Model) quantize(ctx context.Context, t *trainer, exact evidence, good []int) error {
	s := m.float.scorer
	e := t.extractor
	e.Int8 = true
	maps, err := t.extract(ctx, e, func() {})
	if err != nil {
		return err
	}
	s.Banks = slices.Clone(s.Banks)
	banks := slices.Clone(t.banks)
	for i, original := range t.banks {
		b := &banks[i]
		// The early banks come first, so they are complete when the first late bank needs its features.
		if late := &maps[b.featureMap]; e.Selects && b.featureMap == taught.LateMap && late.selected == nil {
			if *late, err = t.int8LateFeatures(ctx, e, *late, t.selectPatches(s, banks)); err != nil {
				return err
			}
		}
		f := maps[b.featureMap].of(b.indices)
		f.colourGain = original.colourGain
		if b.memoryBank, err = f.bankLike(ctx, original.memoryBank); err != nil {
			return err
		}
		s.Banks[i].Patches = b.gather(b.members)
		s.Banks[i].Offset = meanDifference(original.distances(good), b.distances(good))
	}
	rounded := evidence{nearest: t.sumTerms(s, banks), discolouration: exact.discolouration}
	if s.Classifier != nil {
		c := *s.Classifier
		rounded.logits, err = labelFeatures(pick(maps, e.LabelMaps())).logits(ctx, c.Networks, t.scored())
		if err != nil {
			return err
		}
		for fold := range folds {
			c.Zero += meanDifference(imageDistances(pick(exact.logits[fold], good)),
				imageDistances(pick(rounded.logits[fold], good))) / folds
		}
		s.Classifier = &c
	}
	m.Int8Deviation = m.compareGraphs(s, exact, rounded, slices.Concat(good, t.defective()))
	if !(m.Int8Deviation <= MaxInt8Deviation) {
		return nil
	}
	m.int8 = graphSource{e, s}
	m.Manifest = taught.WithInt8(m.Manifest, m.Int8Deviation)
	m.Int8Graph, err = m.int8.at(m.Threshold)
	return err
}

// meanDifference returns the mean of rounded[i] - exact[i].
func meanDifference(exact, rounded []float64) (mean float64) {
	for i, v := range exact {
		mean += (rounded[i] - v) / float64(len(exact))
	}
	return mean
}

// compareGraphs measures how much int8 rounding changes the scores of the given images. It returns the root mean square
// difference between the float and int8 scores. The argument s is the int8 model's scorer.
func (m *Model) compareGraphs(s taught.Scorer, exact, rounded evidence, images []int) float64 {
	squares := 0.0
	for _, i := range images {
		exactDistance, _ := exact.ofAllFolds(m.float.scorer.Classifier, i)
		roundedDistance, _ := rounded.ofAllFolds(s.Classifier, i)
		difference := taught.ScoreOf(exactDistance, m.Threshold) - taught.ScoreOf(roundedDistance, m.Threshold)
		squares += difference * difference
	}
	return math.Sqrt(squares / float64(len(images)))
}

// int8Error measures how far the int8 model's output deviates from the float model's on the given images. It returns
// the worst score difference and the worst mean heatmap difference, or zeros if there is no int8 model.
//
// The error found in cross-validation would be misleading for training images. The final model contains their patches,
// so their distances are near zero, where rounding matters most.
func (m *Model) int8Error(ctx context.Context, cfg Config, images []*image.NRGBA) (score, heatmap float64, _ error) {
	if m.Int8Graph == nil {
		return 0, 0, nil
	}
	rt, err := ort.New(cfg.Runtime, slog.New(slog.DiscardHandler))
	if err != nil {
		return 0, 0, err
	}
	defer func() { _ = rt.Close() }()
	fill := func(i int, input []byte) error {
		taught.Tensor(input, images[i])
		return nil
	}
	// Pass no defect classes, so that the model returns only the score and the heatmap.
	manifest := m.float.extractor.Manifest(m.Decode, len(m.Images), len(m.Defects), nil)
	var outputs [2][][]float32
	for k, file := range [][]byte{m.Graph, m.Int8Graph} {
		keep := func(_ int, out []float32) { outputs[k] = append(outputs[k], slices.Clone(out)) }
		if err := (tensorGraph{file: file, manifest: manifest}).run(ctx, rt, len(images), fill, keep); err != nil {
			return 0, 0, err
		}
	}
	for k, exact := range outputs[0] {
		sum := 0.0
		for i, rounded := range outputs[1][k] {
			sum += math.Abs(float64(rounded - exact[i]))
		}
		if len(exact) == 1 {
			score = max(score, sum)
		} else {
			heatmap = max(heatmap, sum/float64(len(exact)))
		}
	}
	return score, heatmap, nil
}
