package train

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"log/slog"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// A class of a taught classifier needs MinExamples, and should have AdvisedExamples.
const (
	MinExamples     = 3
	AdvisedExamples = 10
)

const (
	// Two sizes are equally accurate if their graph.Classifier.Loss differs by at most equalShare of the examples, or by
	// at most equalLoss. So one wrong answer among twenty justifies a slower model, but one unsure answer does not.
	equalShare = 0.03
	equalLoss  = 2
	// maxSortPatches limits the patches of all examples together, whose features then take at most 1 GB.
	maxSortPatches = 280_000
	// confusedShare is the share of a class's examples that must be taken for one other class, or be close to it,
	// before teaching says that the two cannot be told apart.
	confusedShare = 1. / 3
)

// Example is a labelled image, or the crop of one region, from which a classifier learns.
type Example struct {
	Name  string // unique within a request
	Class string
	// Part identifies the physical part, or else the image from which several crops were cut. Cross-validation holds
	// out all examples of a part together. Near duplicates count as one part, even without a Part.
	Part  string
	Image inspection.Image
	// Load may be set instead of Image, so that large images need not all be in memory. It is called several times,
	// and concurrently with the Load of other examples. If it fails, the example is skipped.
	Load func() (inspection.Image, error)
}

// SortRequest contains the examples and options for TrainClassifier.
type SortRequest struct {
	Classes  []inspection.SortClass
	Examples []Example
	// Of the options, a classifier uses Grade and Side. The default grade is graph.Fine if Backbone is set, and
	// graph.Standard otherwise. If Side is 0, cross-validation chooses the size.
	Options
	Backbone    []byte // the result of FindBackbone
	RunsPerPart int    // as in Request
	// Progress, if not nil, is called after each example. The count restarts for each size that is tried.
	Progress func(done, total int)
}

// SortedExample is an example with the answer that it got in cross-validation.
type SortedExample struct {
	Name, Class string
	Answer      string // the name of a class, or inspection.ClassUnsure
	Nearest     string // the class with the highest score, even if the answer is unsure
	Resized     *image.NRGBA

	source Example
	facts  inspection.ImageFacts
}

// SortModel is a taught classifier with the results of its cross-validation.
type SortModel struct {
	Grade    graph.Grade
	Size     graph.Size
	Classes  []inspection.SortClass
	Examples []SortedExample
	Skipped  []SkippedImage
	Confused [][2]string   // Confused lists the pairs of classes that cannot be told apart.
	PartTime time.Duration // PartTime is the CPU time that the backbone takes for all regions of a part.
	Budget   time.Duration // Budget is a value for the recipe's budget that allows for PartTime.

	// Parts has the number of different parts of each class. Near duplicates count as one part.
	Parts []int
	// BackgroundDiffers lists the pairs of classes that the background alone tells apart.
	BackgroundDiffers [][2]string

	classifier *graph.Classifier
	groups     grouping // the examples that cross-validation has held out together
}

// TrainClassifier teaches a classifier (ADR 0196). It chooses the pooling and the size by cross-validation, and takes the
// smallest size that is equally accurate. An error about the request or its examples wraps inspection.ErrInvalid.
func TrainClassifier(ctx context.Context, cfg Config, req SortRequest) (best *SortModel, err error) {
	dino, err := req.validate(cfg.Cache)
	if err != nil {
		return nil, err
	}
	rt, err := runtimes.New(cfg.Runtime, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rt.Close()) }()
	ratio := req.aspectRatio()
	for _, side := range req.sides() {
		e := graph.Extractor{Size: graph.SizeFor(ratio, side), DINO: dino, Int8: dino != nil}
		fits := len(req.Examples)*e.Size.Patches() <= maxSortPatches
		if best != nil && (best.classifier.Loss() <= best.tolerance() || !fits) {
			break
		}
		if !fits {
			return nil, fmt.Errorf("%w: %d examples need too much memory at a size of %d px: choose a smaller size",
				inspection.ErrInvalid, len(req.Examples), side)
		}
		m := &SortModel{Grade: req.grade(), Size: e.Size, Classes: req.Classes}
		if err := m.load(ctx, req.Examples); err != nil {
			return nil, err
		}
		if err := m.fit(ctx, rt, cfg.Cache, e, req); err != nil {
			return nil, err
		}
		if best == nil || m.classifier.Loss() < best.classifier.Loss()-best.tolerance() {
			best = m
		}
	}
	if err := best.classifier.Calibrate(ctx); err != nil {
		return nil, err
	}
	best.summarize()
	return best, best.compareBackgrounds()
}

// tolerance returns by how much another size must lower the loss to be more accurate. If each part was photographed
// three times, one unsure part adds 3 to the loss, so the tolerance grows with the frames of a part.
func (m *SortModel) tolerance() float64 {
	all := graph.Indices(len(m.Examples))
	frames := float64(len(m.knownParts().split(all))) / float64(len(m.groups.split(all)))
	return max(equalShare*float64(len(all)), equalLoss*frames)
}

// compareBackgrounds sets m.BackgroundDiffers.
func (m *SortModel) compareBackgrounds() error {
	var images []*image.NRGBA
	for _, x := range m.Examples {
		images = append(images, x.Resized)
	}
	pairs, err := m.classifier.BackgroundPairs(images)
	for _, pair := range pairs {
		m.BackgroundDiffers = append(m.BackgroundDiffers, [2]string{m.Classes[pair[0]].Name, m.Classes[pair[1]].Name})
	}
	return err
}

func (r SortRequest) grade() graph.Grade {
	if r.Backbone == nil {
		return cmp.Or(r.Grade, graph.Standard)
	}
	return cmp.Or(r.Grade, graph.Fine)
}

// sides returns the input sizes to try, smallest first. The defaults give about 64 and 256 patches.
func (r SortRequest) sides() []int {
	if r.Side != 0 {
		return []int{r.Side}
	}
	return []int{graph.MinSide, 2 * graph.MinSide}
}

// validate checks the request, and returns the backbone of the grade fine if the request uses that grade.
func (r SortRequest) validate(cache *diskcache.Cache) (*graph.DINO, error) {
	if n := len(r.Classes); n < inspection.MinSortClasses || n > inspection.MaxSortClasses {
		return nil, fmt.Errorf("%w: a classifier needs %d to %d classes, and this one has %d",
			inspection.ErrInvalid, inspection.MinSortClasses, inspection.MaxSortClasses, n)
	}
	if r.Grade == graph.Multiscale {
		return nil, fmt.Errorf("%w: the grade multiscale is only for surface defects: use fine for a classifier",
			inspection.ErrInvalid)
	}
	if n := len(r.Examples); n > models.MaxTrainingImages {
		return nil, fmt.Errorf("%w: %d examples are too many: give at most %d",
			inspection.ErrInvalid, n, models.MaxTrainingImages)
	}
	for _, class := range r.Classes {
		if err := inspection.ValidClassName(class.Name); err != nil {
			return nil, fmt.Errorf("%w: rename the class", err)
		}
	}
	return Request{Options: Options{Grade: r.grade(), Side: r.Side}, Backbone: r.Backbone}.validate(cache)
}

// fit extracts the examples' features, and fits the regression.
func (m *SortModel) fit(
	ctx context.Context, rt *runtimes.Runtime, cache *diskcache.Cache, e graph.Extractor, req SortRequest,
) error {
	examples := make([]graph.SortExample, len(m.Examples))
	embeddings := make([]graph.Embedding, len(examples))
	times := make([]time.Duration, len(examples))
	step := countSteps(ctx, len(examples), req.Progress)
	network := tensorGraph{
		build:  e.SortFeatures,
		cache:  cache,
		key:    e.Key("sort features"),
		onTime: func(i int, took time.Duration) { times[i] = took },
	}
	input := func(i int) []byte { return tensorOf(m.Examples[i].Resized) }
	err := network.run(ctx, rt, len(examples), input, func(i int, features []float32) {
		examples[i] = graph.SortExample{Features: slices.Clone(features), Class: m.classIndex(m.Examples[i].Class)}
		embeddings[i] = e.SortEmbedding(features)
		step()
	})
	if err != nil {
		return err
	}
	if m.groups, err = m.groupParts(ctx, cache, embeddings); err != nil {
		return err
	}
	for i, group := range m.groups {
		examples[i].Group = group
	}
	m.PartTime = slices.Min(times) * time.Duration(max(req.RunsPerPart, 1))
	m.Budget = max(defaultBudget, (2*m.PartTime + time.Second).Truncate(time.Second))
	m.classifier, err = graph.FitClassifier(ctx, e, len(m.Classes), examples)
	return err
}

func (m *SortModel) classIndex(name string) int {
	return slices.IndexFunc(m.Classes, func(c inspection.SortClass) bool { return c.Name == name })
}

// summarize copies the results of the cross-validation into m's exported fields.
func (m *SortModel) summarize() {
	rivals := map[[2]int]int{} // how often an example of the first class was taken for the second, or nearly so
	for i, a := range m.classifier.HeldOut {
		x := &m.Examples[i]
		x.Nearest = m.Classes[a.Best].Name
		x.Answer = x.Nearest
		if a.IsClose() || a.Novel {
			x.Answer = inspection.ClassUnsure
		}
		if class := m.classIndex(x.Class); a.Best != class {
			rivals[[2]int{class, a.Best}]++
		} else if a.IsClose() {
			rivals[[2]int{class, a.Second}]++
		}
	}
	isMistaken := func(class, other int) bool {
		n := rivals[[2]int{class, other}]
		return n > 1 && float64(n) >= confusedShare*float64(m.Count(m.Classes[class].Name))
	}
	for second := range m.Classes {
		for first := range second {
			if isMistaken(first, second) || isMistaken(second, first) {
				m.Confused = append(m.Confused, [2]string{m.Classes[first].Name, m.Classes[second].Name})
			}
		}
	}
}

// Count returns the number of examples from which a class was learned.
func (m *SortModel) Count(class string) (n int) {
	for _, x := range m.Examples {
		if x.Class == class {
			n++
		}
	}
	return n
}

// LessAccurate reports whether the user should be told that the grade fine would give a better classifier.
func (m *SortModel) LessAccurate() bool { return m.Grade != graph.Fine }
