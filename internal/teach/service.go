package teach

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// Results gives access to inspection results. SQLStore implements it.
type Results interface {
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
	Commit(ctx context.Context, entries []inspection.Entry) error
	DecidedResults(ctx context.Context, recipe string, v inspection.Verdict, limit int) ([]inspection.Result, error)
	CountReviews(
		ctx context.Context, recipe inspection.RecipeRef, model inspection.ModelRef,
	) (inspection.LineRates, error)
}

// Replays inspects stored images again, using all nodes of the cluster. See replay.Service, which implements it.
type Replays interface {
	Requests(ctx context.Context, draftID, recipe string) ([]replay.Request, error)
	Run(ctx context.Context, req replay.Request) (replay.Replay, error)
	Images(
		ctx context.Context, id string, states ...replay.ImageState,
	) iter.Seq2[replay.ReplayImage, error]
}

// TestSets stores labelled test images where all nodes can read them. testset.Service implements it.
type TestSets interface {
	Items(ctx context.Context, name string, replaces ...string) (testset.Set, []inspection.TestItem, error)
	ShowBadParts(ctx context.Context, items []inspection.TestItem) (map[string]bool, error)
	WithdrawnSince(ctx context.Context, since time.Time, recipes []string) ([]string, error)
	Image(ctx context.Context, info inspection.ImageInfo) (inspection.Image, error)
}

// Catalog lists the active recipes. It is implemented by catalog.Catalog.
type Catalog interface {
	Recipes() []inspection.RecipeStatus
}

// Versions adds model versions on all nodes. See catalog.Versions, which implements it.
type Versions interface {
	BeginUpload(by inspection.Activation) (inspection.ModelUpload, error)
	Activations(name string) []inspection.Activation
	NextVersion(name string) string
}

// Worker trains models and records their self-tests. It is implemented by worker.Runner.
type Worker interface {
	Train(ctx context.Context, t worker.TrainTask, images worker.Source, choose worker.Chooser) (worker.Trained, error)
	RecordGolden(ctx context.Context, t worker.GoldenTask) (map[string][]byte, error)
}

// Deps holds the dependencies of a Service.
type Deps struct {
	Node string
	// Backbone reads the pretrained network that models of grade "fine" are built on. It returns fs.ErrNotExist if the
	// network is not installed.
	Backbone func() ([]byte, error)
	// IsSharedSerial reports whether a serial at a station stands for many parts, as that of a carrier does.
	IsSharedSerial func(at inspection.FrameKey, serial string) bool
	// NewObjectFinder is inference.NewObjectFinder for the node's own engine.
	NewObjectFinder func(ctx context.Context, r *inspection.Recipe, region string) (ObjectFinder, error)
	// NewObserver is inference.NewObserver for the node's own engine.
	NewObserver func(ctx context.Context, r *inspection.Recipe) (Observer, error)

	Results  Results
	Images   testset.Images
	TestSets TestSets
	Replays  Replays
	Catalog  Catalog
	Models   *models.Repository
	Versions Versions
	Worker   Worker
	Log      *slog.Logger
}

// Service teaches models. It is safe for concurrent use, and runs one training request at a time.
type Service struct {
	deps         Deps
	trainingSlot chan struct{}
	teaching     teaching
	jobs         jobs

	mu       sync.Mutex
	warnings []inspection.Problem // warnings contains the results of the latest checkContradictions call.
}

// New returns a Service. It does not start any goroutines.
func New(deps Deps) *Service {
	return &Service{deps: deps, trainingSlot: make(chan struct{}, 1)}
}

func (s *Service) acquireTrainingSlot(ctx context.Context) (done func(), err error) {
	select {
	case s.trainingSlot <- struct{}{}:
		return func() { <-s.trainingSlot }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// product groups a model that Assay has trained with the recipes that use it. model is the active version, and recipes
// is keyed by recipe name.
type product struct {
	model   *models.Model
	recipes map[string]*inspection.Recipe
}

func (p product) recipeNames() []string { return slices.Sorted(maps.Keys(p.recipes)) }

func isTaughtSurface(m *models.Model) bool {
	return len(m.TrainingImages()) > 0 && m.Manifest.Task == models.TaskAnomaly
}

// learnsDefects reports whether a model has learned its images as good or bad, so that a wrong label could hide a defect.
func learnsDefects(m *models.Model) bool {
	return isTaughtSurface(m) || m.Manifest.IsTaughtDetector() && !m.Manifest.DetectsParts()
}

// product returns the active version of the named model with its recipes. The result `ok` is false unless that is a
// taught surface model which a recipe follows.
func (s *Service) product(name string) (p product, ok bool) {
	m, err := s.deps.Models.Get(name, "")
	if err != nil || !isTaughtSurface(m) {
		return p, false
	}
	p = product{model: m, recipes: map[string]*inspection.Recipe{}}
	for _, r := range s.deps.Catalog.Recipes() {
		if slices.Contains(r.Recipe.Models(), inspection.ModelSelector{Name: name}) {
			p.recipes[r.Recipe.Name] = r.Recipe
		}
	}
	return p, len(p.recipes) > 0
}

func refusal(format string, args ...any) error {
	return fmt.Errorf("%w: %s", inspection.ErrRefused, fmt.Sprintf(format, args...))
}

func (s *Service) products() (all []product) {
	for _, name := range s.deps.Models.Names() {
		if p, ok := s.product(name); ok {
			all = append(all, p)
		}
	}
	return all
}

// IsTaught reports whether a model version has training images. It returns false if the version cannot be read.
func (s *Service) IsTaught(sel inspection.ModelSelector) bool {
	m, err := s.deps.Models.Get(sel.Name, sel.Version)
	return err == nil && len(m.TrainingImages()) > 0
}
