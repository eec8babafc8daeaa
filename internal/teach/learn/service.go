package learn

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// Results gives access to inspection results, and stores the reports on retrained models. SQLStore implements it.
type Results interface {
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
	Commit(ctx context.Context, entries []inspection.Entry) error
	DecidedResults(ctx context.Context, recipe string, v inspection.Verdict, limit int) ([]inspection.Result, error)
	CountReviews(
		ctx context.Context, recipe inspection.RecipeRef, model inspection.ModelRef,
	) (inspection.LineRates, error)
	SaveLearningReport(ctx context.Context, m inspection.ModelRef, r Report) error
	LearningReport(ctx context.Context, m inspection.ModelRef) (*Report, error)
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
	JudgedBad(ctx context.Context, ids ...inspection.ResultID) (map[inspection.ResultID]bool, error)
	ShowBadParts(ctx context.Context, items []inspection.TestItem) (map[string]bool, error)
	CheckRoom(size int64) error
	Image(ctx context.Context, info inspection.ImageInfo) (inspection.Image, error)
	Keep(ctx context.Context, im inspection.Image) (inspection.ImageInfo, error)
}

// Catalog reads and changes recipes, including saved changes that are not active yet (drafts). It is implemented by
// catalog.Catalog.
type Catalog interface {
	Recipes() []inspection.RecipeStatus
	Recipe(ctx context.Context, name string, revision int) (_ inspection.RecipeStatus, text string, _ error)
	ApplyRecipe(
		ctx context.Context,
		c inspection.RecipeChange,
	) (active inspection.ConfigRevision, changed bool, err error)
	SaveDraft(ctx context.Context, r draft.Request) (draft.Draft, error)
	DiscardDraft(ctx context.Context, id, by, reason string) (draft.Draft, error)
	Release(ctx context.Context, d draft.Draft, req draft.ReleaseRequest) ([]inspection.ConfigRevision, error)
}

// Versions adds and removes model versions on all nodes. See catalog.Versions, which implements it.
type Versions interface {
	BeginUpload(by inspection.Activation) (inspection.ModelUpload, error)
	RemoveModel(ctx context.Context, by inspection.Activation) error
	Activations(name string, withVersions bool) []inspection.Activation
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
	// NoRead returns the plant's additional no-read texts. A barcode reader sends such a text when it cannot read a
	// serial. NoRead may be nil.
	NoRead func() []string
	// Carriers lists the stations that read the serial of a reusable tray or pallet, instead of the part's serial. It
	// may be nil.
	Carriers func() []string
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

// Service teaches and retrains models. It is safe for concurrent use, and runs one training request at a time.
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
	noRead  []string // noRead lists additional texts that barcode readers send in place of a serial when they fail.
}

func (p product) recipeNames() []string { return slices.Sorted(maps.Keys(p.recipes)) }

// tiled reports whether a recipe cuts frames into tiles.
func (p product) tiled() bool {
	return slices.ContainsFunc(p.recipeNames(), func(name string) bool {
		return p.recipes[name].Tiling != (inspection.Tiling{})
	})
}

func (s *Service) product(name string) (product, error) {
	m, err := s.deps.Models.Get(name, "")
	if err != nil {
		return product{}, err
	}
	p := product{model: m, recipes: map[string]*inspection.Recipe{}, noRead: s.noRead()}
	for _, r := range s.deps.Catalog.Recipes() {
		if slices.Contains(r.Recipe.Models(), inspection.ModelSelector{Name: name}) {
			p.recipes[r.Recipe.Name] = r.Recipe
		}
	}
	switch {
	case len(m.TrainingImages()) == 0:
		return p, refusal("%s@%s has no training images: only a taught model can learn", name, m.Ref.Version)
	case m.Manifest.Sorts():
		return p, refusal("%s is a classifier, and an operator's decision names no class: "+
			"give the parts their classes in the collection, and teach again", name)
	case len(p.recipes) == 0:
		return p, refusal("no recipe follows the active version: write model: %s in one", name)
	}
	return p, nil
}

func refusal(format string, args ...any) error {
	return fmt.Errorf("%w: %s", inspection.ErrRefused, fmt.Sprintf(format, args...))
}

func (s *Service) products() (all []product) {
	for _, name := range s.deps.Models.Names() {
		// Skip models that cannot be retrained, for example because they have no training images or no recipe.
		if p, err := s.product(name); err == nil {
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

// Products lists the models that can be retrained, sorted by name. Each entry includes the model's recipes and any
// proposed new version.
func (s *Service) Products(ctx context.Context) ([]Product, error) {
	var all []Product
	for _, p := range s.products() {
		base := trainingOf(p.model)
		frames, err := s.decisions(ctx, p, base)
		if err == nil {
			_, err = s.markReserved(ctx, frames, p.recipeNames()...)
		}
		if err != nil {
			return nil, err
		}
		bad, err := s.applyBadLabels(ctx, p, base, frames)
		if err != nil {
			return nil, err
		}
		pl := newPlanWithout(bad, base, frames)
		out := Product{
			Model:        p.model.Ref,
			Recipes:      p.recipeNames(),
			Images:       len(base.Images),
			NewGood:      pl.fresh.Good,
			NewDefective: pl.fresh.Defective,
			Retracted:    pl.retracted,
			HeldOut:      base.HeldOut,
		}
		if _, out.Proposal, err = s.proposal(ctx, p); err != nil {
			return nil, err
		}
		all = append(all, out)
	}
	return all, nil
}

func trainingOf(m *models.Model) models.Training {
	t := m.Manifest.Training
	t.Images = m.TrainingImages()
	return t
}
