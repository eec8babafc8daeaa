package learn

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// keepEvaluated is how long a model that was trained for a preview stays in memory. If the user saves the model after
// that time, it must be trained again.
const keepEvaluated = 30 * time.Minute

// teaching tracks the training of a new model. Only one such training runs at a time. The zero value is ready to use.
type teaching struct {
	mu       sync.Mutex
	model    string // name of the model being trained
	progress worker.Progress

	// These fields cache the model that was last trained for a preview. Saving the product then reuses that model, so
	// it needs no second training and behaves exactly as previewed.
	request   string
	evaluated worker.Trained
	expiry    *time.Timer
}

func (t *teaching) setProgress(model string, p worker.Progress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.model = model
	t.progress = p
}

func (t *teaching) progressOf(model string) worker.Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	if model != t.model {
		return worker.Progress{}
	}
	return t.progress
}

func (t *teaching) keep(request string, trained worker.Trained) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.request = request
	t.evaluated = trained
	t.expiry = time.AfterFunc(keepEvaluated, func() { t.take("") })
}

// take returns the cached model if it was trained for the given request. It always empties the cache.
func (t *teaching) take(request string) (trained worker.Trained, matches bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.expiry != nil {
		t.expiry.Stop()
	}
	if matches = request == t.request; matches {
		trained = t.evaluated
	}
	t.request = ""
	t.evaluated = worker.Trained{}
	return trained, matches
}

// firstTask returns the task for training a new model. The caller must add the training images.
func (s *Service) firstTask(req NewProduct) (t worker.TrainTask, err error) {
	t = worker.TrainTask{
		Model:       req.Name,
		Grade:       taught.Grade(req.Grade),
		Side:        req.Size,
		Colour:      teach.ColourUseFor(req.IgnoreColour != nil && *req.IgnoreColour),
		CycleTime:   req.CycleTime,
		ReviewShare: req.ReviewShare,
		ScreenOnly:  req.DryRun,
	}
	if !req.choosesGrade() {
		t.Backbone, err = s.backbone(t.Grade)
	} else if t.Backbone, err = s.backbone(taught.Fine); errors.Is(err, inspection.ErrRefused) {
		// The larger pretrained network is not installed, so use the standard model. The training report tells the user
		// about this.
		return t, nil
	}
	return t, err
}

func (p NewProduct) choosesGrade() bool { return p.Grade == "" && p.Size == 0 && !p.DryRun }

// trainFirst trains a new model, and makes the progress available to API clients.
func (s *Service) trainFirst(ctx context.Context, t worker.TrainTask, images worker.Source) (worker.Trained, error) {
	t.OnProgress = func(p worker.Progress) { s.teaching.setProgress(t.Model, p) }
	defer s.teaching.setProgress("", worker.Progress{})
	return s.deps.Worker.Train(ctx, t, images, nil)
}

// trainProduct trains a new product's model. If req.Evaluate is set, the model is cached, so that repeating the request
// without Evaluate need not train it again.
func (s *Service) trainProduct(ctx context.Context, req NewProduct) (none worker.Trained, _ error) {
	task, err := s.firstTask(req)
	if err != nil {
		return none, err
	}
	frames, images, err := s.samples(ctx, req, inspection.Frame{})
	if err != nil {
		return none, err
	}
	addSamples(&task, frames)
	ignore, err := req.blindBoxes(ctx, frames[0], images)
	if err != nil {
		return none, err
	}
	task.Base.Ignore = models.CornersOf(ignore)
	task.Align = req.Align
	task.Outlined = len(req.Outline) > 0
	if req.DryRun {
		return s.trainFirst(ctx, task, images)
	}
	// Build the cache key. task.New includes the labels and the hashes of the images.
	request := fmt.Sprintf(
		"%#v",
		[]any{task.New, ignore, req.Align, req.Grade, req.Size, req.CycleTime, req.ReviewShare, task.Colour},
	)
	if trained, matches := s.teaching.take(request); matches && !req.Evaluate {
		return trained, nil
	}
	trained, err := s.trainFirst(ctx, task, images)
	if err == nil && req.Evaluate {
		s.teaching.keep(request, trained)
	}
	return trained, err
}
