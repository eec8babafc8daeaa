// Package trial checks a recipe that is being edited, tries it on single images, and has its tools taught. It records
// no result, and changes nothing that judges on the line.
package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/teach/learn"
)

const (
	// maxRunning bounds the memory of trials: a check and an image may overlap.
	maxRunning = 2
	// keepLoaded is how long the last recipe stays loaded, so that the next edit does not wait for its models. A loaded
	// version cannot be removed.
	keepLoaded = time.Minute
)

// Deps holds the dependencies of a Service.
type Deps struct {
	Node    string
	Catalog *catalog.Catalog
	Engine  inspection.Inspector // of this node: no other has the recipe
	Teacher *learn.Service
	Store   *store.Store
	Images  testset.Images

	LocalTime func() time.Time // now, as inspection.Frame.LocalTime
	// Calibration returns the Frame.Calibration that a recorded frame would have got with a recipe.
	Calibration func(r *inspection.Recipe, f *inspection.Frame, received time.Time) int
}

// Service is safe for concurrent use.
type Service struct {
	deps    Deps
	running chan struct{} // semaphore

	mu     sync.Mutex
	unload func() // of the last recipe; nil: there is none
	idle   *time.Timer
}

// New returns a service. Close it before the engine.
func New(deps Deps) *Service {
	return &Service{deps: deps, running: make(chan struct{}, maxRunning)}
}

// Close unloads what the last trial has left. No call may be running.
func (s *Service) Close() { s.keep(nil) }

// keep takes over a loaded recipe, and unloads the one before. In this order, the models that they share stay loaded.
func (s *Service) keep(unload func()) {
	s.mu.Lock()
	previous := s.unload
	s.unload = unload
	if s.idle != nil {
		s.idle.Stop()
	}
	if unload != nil {
		s.idle = time.AfterFunc(keepLoaded, s.Close)
	}
	s.mu.Unlock()
	if previous != nil {
		previous()
	}
}

func (s *Service) enter(ctx context.Context) (leave func(), _ error) {
	select {
	case s.running <- struct{}{}:
		return func() { <-s.running }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Check returns why the one recipe of a request cannot judge: its faults, and the models that have no active version.
// It loads the recipe as a release would. An error means that the answer is not known.
func (s *Service) Check(ctx context.Context, edited draft.Request) (recipe.Errors, []string, error) {
	leave, err := s.enter(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer leave()
	resolved, missing, err := s.deps.Catalog.Unsaved(ctx, edited)
	if err == nil && len(missing) == 0 {
		var unload func()
		if unload, err = s.deps.Catalog.LoadResolved(ctx, resolved); err == nil {
			s.keep(unload)
		}
	}
	var faults recipe.Errors
	switch {
	case errors.As(err, &faults):
		return faults, nil, nil
	case errors.Is(err, inspection.ErrInvalid), errors.Is(err, inspection.ErrUnknownModel),
		errors.Is(err, inspection.ErrUnavailable):
		return recipe.Errors{{Problem: err.Error()}}, nil, nil
	}
	return nil, missing, err
}

// Try judges one image as the line would with unlimited time, while the line does not need the engine. The recipe is
// the active revision of f.Recipe, or without that name the one of edited. The image is that of a result, or without an
// id f.Image; the fields that f has take the place of the recorded ones, and it gets the others. A file counts as
// taken now. An image that is at fault gets UNDETERMINED. seen receives what the tools have seen, and may be nil.
func (s *Service) Try(
	ctx context.Context,
	edited draft.Request,
	f *inspection.Frame,
	result inspection.ResultID,
	seen *inspection.Trial,
) (j inspection.Judgement, _ *inspection.Recipe, _ error) {
	leave, err := s.enter(ctx)
	if err != nil {
		return j, nil, err
	}
	defer leave()
	resolved, unload, err := s.load(ctx, f.Recipe, edited)
	if err != nil {
		return j, nil, err
	}
	defer s.keep(unload)
	f.LocalTime = s.deps.LocalTime()
	if result != "" {
		was, err := s.deps.Store.Get(ctx, result)
		if err == nil {
			f.Image, err = testset.ReadImage(ctx, s.deps.Images, result)
		}
		if err != nil {
			return j, nil, fmt.Errorf("image of result %s: %w", result, err)
		}
		defer f.Image.Data.Release()
		stated := was.StatedIdentity() // without what a tool has read
		f.View = cmp.Or(f.View, was.Frame.View)
		f.Reference = cmp.Or(f.Reference, was.Frame.Reference)
		f.Serial = cmp.Or(f.Serial, stated.Serial)
		f.Lot = cmp.Or(f.Lot, stated.Lot)
		f.Key = was.Frame.Key
		f.Sensor = was.Frame.Sensor
		f.Calibration = s.deps.Calibration(resolved.Recipe, &was.Frame, was.Received)
		f.LocalTime = was.Frame.LocalTime
	}
	f.Recipe = resolved.Recipe.Name
	f.Simulated = true // it says nothing about the line's lighting
	job := inspection.Job{Frame: *f, Recipe: resolved.Recipe, Model: resolved.Model, Class: inspection.ClassBulk}
	job.Trial = seen
	if result == "" { // a file has no lot or serial to compare its print with, as in a test set
		job.Recipe = new(*resolved.Recipe)
		job.Recipe.OnlyStated = true
	}
	if err = f.Image.Validate(); err == nil {
		j, err = s.deps.Engine.Inspect(ctx, job)
	}
	if err != nil && inspection.ReasonFor(err).DecidedByRule() {
		return inspection.ErrorJudgement(job, err, s.deps.Node, time.Now()), resolved.Recipe, nil
	}
	return j, resolved.Recipe, err
}

// Rejudge is Try for the image of a result and the active revision of a recipe. It also returns the optics with which
// the image was measured.
func (s *Service) Rejudge(
	ctx context.Context,
	name string,
	id inspection.ResultID,
) (inspection.Judgement, *inspection.Recipe, inspection.Optics, error) {
	f := inspection.Frame{Recipe: name}
	j, r, err := s.Try(ctx, draft.Request{}, &f, id, nil)
	return j, r, f.Optics(), err
}

func (s *Service) load(
	ctx context.Context,
	name string,
	edited draft.Request,
) (draft.ResolvedRecipe, func(), error) {
	if name != "" {
		active, err := s.deps.Catalog.ResolveActive(ctx, name)
		if err != nil {
			return active, nil, err
		}
		return s.deps.Catalog.Load(ctx, "", active.Recipe.Ref(), active.Model)
	}
	resolved, missing, err := s.deps.Catalog.Unsaved(ctx, edited)
	if err != nil {
		return resolved, nil, err
	}
	if len(missing) > 0 {
		return resolved, nil, fmt.Errorf("%w: %s has no active version: teach it, or name a version",
			inspection.ErrUnknownModel, strings.Join(missing, ", "))
	}
	unload, err := s.deps.Catalog.LoadResolved(ctx, resolved)
	return resolved, unload, err
}

// Teach adds a version of the model of an edited recipe's tool. req.Name is not read. See learn.Service.TeachTool.
func (s *Service) Teach(
	ctx context.Context,
	edited draft.Request,
	tool string,
	req learn.NewProduct,
	files inspection.Frame,
) (none learn.TaughtProduct, _ error) {
	resolved, _, err := s.deps.Catalog.Unsaved(ctx, edited)
	if err != nil {
		return none, err
	}
	model := resolved.Recipe.Tool(tool).Model
	if model.Name == "" || model.Version != "" {
		return none, fmt.Errorf("%w: the recipe has no tool %.80q with a model that may change: "+
			"name one whose model has no @VERSION", inspection.ErrInvalid, tool)
	}
	req.Name = model.Name
	return s.deps.Teacher.TeachTool(ctx, resolved.Recipe, req, files)
}
