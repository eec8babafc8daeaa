package train

import (
	"context"

	"github.com/assay-vision/assay/internal/teach/graph"
)

// fittedScale is what a model has learned at one of its scales. See graph.Extractor.Scales.
type fittedScale struct {
	*trainer
	scorer   graph.Scorer
	evidence evidence
}

// fittedScales lists all scales of a model, with the coarsest first. They refer to the same images, parts and
// cross-validation folds.
type fittedScales []fittedScale

// fitScales fits each scale of the extractor e as if it were a model of its own. The trainer t has the features of the
// first scale. The function calls step after it has extracted an image's features at a further scale.
func fitScales(ctx context.Context, t *trainer, e graph.Extractor, good []int, step func()) (fittedScales, error) {
	var scales fittedScales
	for i, extractor := range e.Scales() {
		s := fittedScale{trainer: t}
		var err error
		if i > 0 {
			s.trainer = new(*t)
			s.extractor = extractor
			s.banks = nil
			if s.maps, err = s.extract(ctx, extractor, step); err != nil {
				return nil, err
			}
		}
		if s.scorer, s.evidence, err = s.fit(ctx, good); err != nil {
			return nil, err
		}
		s.maps = nil // Let the garbage collector free the extracted features, which are no longer needed.
		for _, b := range s.banks {
			b.images = nil
		}
		scales = append(scales, s)
	}
	return scales, nil
}

func (scales fittedScales) scorers() (scorers []graph.Scorer) {
	for _, s := range scales {
		scorers = append(scorers, s.scorer)
	}
	return scorers
}

// join returns the model's distances of an image and of its patches, given a function for those of one scale.
func (scales fittedScales) join(of func(fittedScale) (float64, []float64)) (distance float64, patches []float64) {
	distances := make([]float64, len(scales))
	maps := make([][]float64, len(scales))
	for k, s := range scales {
		distances[k], maps[k] = of(s)
	}
	return graph.JoinDistances(distances...), scales[len(scales)-1].evidence.size.JoinPatches(maps...)
}

// ofAllFolds is like evidence.ofAllFolds for the whole model.
func (scales fittedScales) ofAllFolds(image int) (distance float64, patches []float64) {
	return scales.join(func(s fittedScale) (float64, []float64) {
		return s.evidence.ofAllFolds(s.scorer.DefectHead, image)
	})
}

// ofOwnFold is like ofAllFolds, but uses only the defect heads that were not trained on the image.
func (scales fittedScales) ofOwnFold(image int) (distance float64, patches []float64) {
	return scales.join(func(s fittedScale) (float64, []float64) {
		patches := s.evidence.distances(s.scorer.DefectHead, s.foldOf[s.parts[image]], image)
		return s.evidence.size.Distance(patches), patches
	})
}

// withoutHeads is like ofAllFolds for the same model without its defect heads.
func (scales fittedScales) withoutHeads(image int) (distance float64, patches []float64) {
	return scales.join(func(s fittedScale) (float64, []float64) { return s.evidence.ofAllFolds(nil, image) })
}

// summarize returns evidence in which each image has a single patch, whose distance is that of the whole image. The
// model's threshold is chosen from it by the same rules as the threshold of one scale.
func (scales fittedScales) summarize(of func(image int) (float64, []float64)) (e evidence) {
	for i := range scales[0].scored() {
		distance, _ := of(i)
		e.nearest = append(e.nearest, []float64{distance})
	}
	return e
}
