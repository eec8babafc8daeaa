package train

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

func (x Example) image() (inspection.Image, error) {
	if x.Load != nil {
		return x.Load()
	}
	return x.Image, nil
}

// aspectRatio returns the median ratio of width to height among the readable examples.
func (r SortRequest) aspectRatio() float64 {
	var ratios []float64
	read := func(_ int, x Example) (inspection.Image, error) { return x.image() }
	for im, err := range parallel.MapSeq(slices.All(r.Examples), read) {
		if err != nil {
			continue // SortModel.load reports the error.
		}
		if h, err := imaging.ReadHeader(im, imaging.Limits{}); err == nil {
			ratios = append(ratios, float64(h.Width)/float64(h.Height))
		}
	}
	if len(ratios) == 0 {
		return 1
	}
	return vision.Median(ratios)
}

// load resizes the examples to the model's input, and checks that each class has enough of them. Unusable examples go
// to m.Skipped. An image that appears in two classes stays in both, so that the confusion matrix shows the conflict.
func (m *SortModel) load(ctx context.Context, examples []Example) error {
	l := (&Model{Size: m.Size}).newLoader()
	l.allowsBlank = true
	seen := map[string]map[xxh3.Uint128]string{}
	for _, class := range m.Classes {
		seen[class.Name] = map[xxh3.Uint128]string{}
	}
	load := func(_ int, x Example) (SortedExample, error) {
		var im loadedImage
		source, err := x.image()
		if err == nil {
			im, err = l.load(source, "")
		}
		return SortedExample{Name: x.Name, Class: x.Class, Resized: im.resized, source: x, facts: im.facts}, err
	}
	for x, err := range parallel.MapSeq(slices.All(examples), load) {
		l.names = seen[x.Class]
		switch {
		case ctx.Err() != nil, errors.Is(err, inspection.ErrUnavailable):
			return errors.Join(ctx.Err(), err)
		case l.names == nil:
			err = fmt.Errorf("its class %q is not one of the classes to teach", x.Class)
		case err == nil && x.facts.Contrast >= minContrast:
			err = l.checkDuplicate(x.Name, x.Resized)
		}
		if err != nil {
			m.Skipped = append(m.Skipped, SkippedImage{x.Name, err})
			continue
		}
		m.Examples = append(m.Examples, x)
	}
	m.skipBlanks()
	return m.checkCounts()
}

// skipBlanks leaves out blank examples, which would make a failed lamp pass. It keeps them in a class that is plain by
// nature, such as an empty belt, if they have that class's brightness.
func (m *SortModel) skipBlanks() {
	const maxGreyDifference = 20
	contrasts := map[string][]float64{}
	means := map[string][]float64{}
	for _, x := range m.Examples {
		contrasts[x.Class] = append(contrasts[x.Class], x.facts.Contrast)
		means[x.Class] = append(means[x.Class], x.facts.Mean)
	}
	m.Examples = slices.DeleteFunc(m.Examples, func(x SortedExample) bool {
		isTypical := vision.Median(contrasts[x.Class]) < 3*minContrast &&
			math.Abs(x.facts.Mean-vision.Median(means[x.Class])) <= maxGreyDifference
		if x.facts.Contrast >= minContrast || isTypical {
			return false
		}
		m.Skipped = append(m.Skipped, SkippedImage{x.Name, blankError(x.facts)})
		return true
	})
}

func (m *SortModel) checkCounts() error {
	parts, byClass := m.knownParts(), m.examplesByClass()
	for c, class := range m.Classes {
		if n := m.Count(class.Name); n < MinExamples {
			return fmt.Errorf("%w: class %s needs %d usable examples, and has %d: add more, and aim for %d%s",
				inspection.ErrInvalid, class.Name, MinExamples, n, AdvisedExamples,
				(&Model{Skipped: m.Skipped}).skipReasons())
		}
		if len(parts.split(byClass[c])) < 2 {
			return fmt.Errorf("%w: all examples of class %s come from one image or part, so the class cannot be "+
				"tested: add examples from another part", inspection.ErrInvalid, class.Name)
		}
	}
	return nil
}
