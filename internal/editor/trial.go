// Package editor supports the recipe editor. It validates an unsaved recipe, and tries it on single images. It records
// no results, and does not change the recipes or models used in production.
package editor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store"
)

const (
	// maxRunning limits concurrent requests, to bound memory use. The editor needs two: one to validate a recipe, and
	// one to try it on an image.
	maxRunning = 2
	// keepLoaded is how long the most recently tried recipe stays in memory, so that the next edit can reuse the loaded
	// models. The time is short because a model version cannot be removed while it is loaded.
	keepLoaded = time.Minute
)

// Deps holds the dependencies of a Service.
type Deps struct {
	Node    string
	Catalog *catalog.Catalog
	// Engine runs the recipe that is being tried out. It must be the local engine, because the recipe is not saved yet
	// and so is unknown to other nodes.
	Engine *inference.Engine
	Store  *store.Store
	Images testset.Images
	Sets   *testset.Service

	LocalTime func() time.Time // returns the current time for inspection.Frame.LocalTime
	// Calibration returns the number of the camera calibration to use when the stored frame f is inspected again with
	// recipe r. See Frame.Calibration.
	Calibration func(r *inspection.Recipe, f *inspection.Frame, received time.Time) int
	// WouldStop returns the cameras that would need a known part if recipe r became active.
	WouldStop func(ctx context.Context, r *inspection.Recipe) ([]string, error)
	// CountedVerdict is collection.CountedVerdict, which this package cannot import.
	CountedVerdict VerdictCounter
}

// VerdictCounter returns how a collection's test would count an image, given its judgement by a recipe.
type VerdictCounter func(*inspection.Recipe, inspection.TestItem, inspection.Judgement) (Counted, error)

// Counted says how a collection's test counts an image.
type Counted struct {
	Verdict inspection.Verdict
	// NotHeldOut is true if the image is left out, because a model has learned it and has no held-out result for it.
	NotHeldOut bool
	// MarkedObjects counts the marked objects of a bad image, and MissedObjects those that are not found.
	MarkedObjects, MissedObjects int
}

// Service lets the recipe editor test unsaved recipes. It is safe for concurrent use.
type Service struct {
	deps    Deps
	running chan struct{} // running is a semaphore that admits maxRunning requests at a time.
	fitting chan struct{} // fitting admits one request to fit settings, because each keeps many decoded images.

	mu     sync.Mutex
	unload func() // unloads the last tried recipe; nil if none is loaded
	idle   *time.Timer
}

// New returns a service. Close it before the engine.
func New(deps Deps) *Service {
	return &Service{deps: deps, running: make(chan struct{}, maxRunning), fitting: make(chan struct{}, 1)}
}

// Close unloads the last tried recipe. No other call may be in progress.
func (s *Service) Close() { s.keep(nil) }

// keep caches a newly loaded recipe by putting off the call to its `unload` function for keepLoaded. It unloads the
// previously cached recipe now. Models that both recipes use stay loaded.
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

// Check validates the edited recipe by loading it in the same way as for production. Check returns the recipe's
// problems, and the names of any models without an active version. An error means that the check could not be
// completed.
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

// lastClassNumber returns the highest class number that the named recipe has used. The labels of its collection count
// too, because they outlast an edit that was never released.
func (s *Service) lastClassNumber(ctx context.Context, name string) (int, error) {
	if name == "" {
		return 0, nil
	}
	if err := cmp.Or(inspection.ValidName("class_numbers_of", name), s.deps.Catalog.Sync(ctx)); err != nil {
		return 0, err
	}
	last := s.deps.Catalog.LastClassNumber(name)
	_, items, err := s.deps.Sets.Items(ctx, name)
	for _, it := range items {
		for _, l := range it.Classes {
			last = max(last, l.Number)
		}
	}
	return last, err
}

// StoppedCameras returns the cameras that would pass no part with the edited recipe until a known part confirms them.
func (s *Service) StoppedCameras(ctx context.Context, edited draft.Request) ([]string, error) {
	resolved, _, err := s.deps.Catalog.Unsaved(ctx, edited)
	if err != nil {
		return nil, err
	}
	return s.deps.WouldStop(ctx, resolved.Recipe)
}

// Try inspects one image as production would, but at low priority and with no deadline. An unusable image gets the
// verdict UNDETERMINED.
//
// The recipe is the active revision of f.Recipe. If f.Recipe is empty, it is the recipe in `edited`.
//
// The image is f.Image. If `result` is set, it is that result's stored image, and empty fields of f are filled in from
// the stored frame.
//
// If `seen` is not nil, it receives each tool's crops and outputs.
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
	if f.LocalTime.IsZero() {
		f.LocalTime = s.deps.LocalTime()
	}
	if result != "" {
		was, err := s.deps.Store.Get(ctx, result)
		if err == nil {
			f.Image, err = testset.ReadImage(ctx, s.deps.Images, result)
		}
		if err != nil {
			return j, nil, fmt.Errorf("image of result %s: %w", result, err)
		}
		defer f.Image.Data.Release()
		// Use only the serial and lot that arrived with the frame, not those that a tool read from the image.
		stated := was.StatedIdentity()
		f.View = cmp.Or(f.View, was.Frame.View)
		f.Reference = cmp.Or(f.Reference, was.Frame.Reference)
		f.Serial = cmp.Or(f.Serial, stated.Serial)
		f.Lot = cmp.Or(f.Lot, stated.Lot)
		f.Key = was.Frame.Key
		f.Sensor = was.Frame.Sensor
		f.CameraSettings = was.Frame.CameraSettings
		f.Calibration = s.deps.Calibration(resolved.Recipe, &was.Frame, was.Received)
		f.LocalTime = was.Frame.LocalTime
		if f.Lot == stated.Lot {
			f.Expiry = was.Frame.Expiry
		}
	} else if f.Key.Session != "" { // A test set has kept this frame of a camera.
		f.Calibration = s.deps.Calibration(resolved.Recipe, f, f.CapturedAt)
	}
	f.Recipe = resolved.Recipe.Name
	f.Simulated = true // Keep this test image out of the lighting statistics for production.
	job := inspection.Job{Frame: *f, Recipe: resolved.Recipe, Model: resolved.Model, Priority: inspection.PriorityBulk}
	job.Trial = cmp.Or(seen, inference.DiscardTrial)
	// An uploaded image may have no lot or serial. OnlyStated makes the recipe check the printed lot or serial only if
	// the request gave one.
	if result == "" {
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

// itemFrame returns the frame of a test set's image. What that frame does not state is taken from `like`, so that a
// file is judged in the same way before and after it has joined the set.
func (s *Service) itemFrame(ctx context.Context, set, id string, like inspection.Frame) (inspection.Frame, error) {
	it, err := s.deps.Sets.Item(ctx, set, id)
	f := it.Frame
	if err == nil {
		f.Image, err = s.deps.Sets.Image(ctx, it.Image)
	}
	if err != nil {
		return f, fmt.Errorf("image %s of test set %s: %w", id, set, err)
	}
	f.Recipe = like.Recipe
	if f.ReferenceKey() == "" {
		f.View = like.View
		f.Reference = like.Reference
	}
	if f.Key.Camera == "" {
		f.Key = like.Key
		f.Sensor = like.Sensor
		f.Calibration = like.Calibration
	}
	return f, nil
}

// Rejudge inspects the image of result `id` again, with the active revision of the named recipe. It returns the
// judgement, the recipe, and the frame's optics (camera, sensor and calibration).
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
