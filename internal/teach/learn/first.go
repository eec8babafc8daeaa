package learn

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// keepEvaluated is how long an evaluated model waits in memory to be saved. Later it is taught again.
const keepEvaluated = 30 * time.Minute

// teaching is the state of first versions. The training slot allows one at a time. The zero value is ready.
type teaching struct {
	mu       sync.Mutex
	model    string // that is being trained
	progress worker.Progress

	// The last evaluation. Saving it takes no second training, and gives the model whose counts were seen.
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

// take forgets the last evaluation, and reports whether it was of this request.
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

// firstTask returns the task for a first version, without its examples.
func (s *Service) firstTask(req NewProduct) (t worker.TrainTask, err error) {
	t = worker.TrainTask{
		Model:       req.Name,
		Grade:       taught.Grade(req.Grade),
		Side:        req.Size,
		CycleTime:   req.CycleTime,
		ReviewShare: req.ReviewShare,
		ScreenOnly:  req.DryRun,
	}
	if !req.choosesGrade() {
		t.Backbone, err = s.backbone(t.Grade)
	} else if t.Backbone, err = s.backbone(taught.Fine); errors.Is(err, inspection.ErrRefused) {
		return t, nil // the report has the fallback
	}
	return t, err
}

func (p NewProduct) choosesGrade() bool { return p.Grade == "" && p.Size == 0 && !p.DryRun }

// trainFirst runs the task for a first version, and publishes its progress.
func (s *Service) trainFirst(ctx context.Context, t worker.TrainTask, images worker.Source) (worker.Trained, error) {
	t.OnProgress = func(p worker.Progress) { s.teaching.setProgress(t.Model, p) }
	defer s.teaching.setProgress("", worker.Progress{})
	return s.deps.Worker.Train(ctx, t, images, nil)
}

// trainProduct returns the model of a new product: the one that was just evaluated, if the request is the same.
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
	task.Outlined = len(req.Outline) > 0
	if req.DryRun {
		return s.trainFirst(ctx, task, images)
	}
	// The examples have the labels, and the hashes of the images.
	request := fmt.Sprintf("%#v", []any{task.New, ignore, req.Grade, req.Size, req.CycleTime, req.ReviewShare})
	if trained, matches := s.teaching.take(request); matches && !req.Evaluate {
		return trained, nil
	}
	trained, err := s.trainFirst(ctx, task, images)
	if err == nil && req.Evaluate {
		s.teaching.keep(request, trained)
	}
	return trained, err
}
