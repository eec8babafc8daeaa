package teach

import (
	"context"
	"errors"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
)

// teaching tracks the training of a new model. Only one such training runs at a time. The zero value is ready to use.
type teaching struct {
	mu       sync.Mutex
	model    string // name of the model being trained
	progress worker.Progress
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

// newTask returns the task for training a new model. The caller must add the training images.
func (s *Service) newTask(req Request) (t worker.TrainTask, err error) {
	t = worker.TrainTask{
		Model:       req.Name,
		Grade:       graph.Grade(req.Grade),
		Side:        req.Size,
		Colour:      train.ColourUseFor(req.IgnoreColour != nil && *req.IgnoreColour),
		CycleTime:   req.CycleTime,
		ReviewShare: req.ReviewShare,
		ScreenOnly:  req.DryRun,
	}
	if !req.choosesGrade() {
		t.Backbone, err = s.backbone(t.Grade)
	} else if t.Backbone, err = s.backbone(graph.Fine); errors.Is(err, inspection.ErrRefused) {
		// The larger pretrained network is not installed, so use the standard model. The training report tells the user
		// about this.
		return t, nil
	}
	return t, err
}

func (p Request) choosesGrade() bool { return p.Grade == "" && p.Size == 0 && !p.DryRun }

// runTraining trains a new model, and makes the progress available to API clients. If `choose` is nil,
// the threshold comes from the training images alone.
func (s *Service) runTraining(
	ctx context.Context,
	t worker.TrainTask,
	images worker.Source,
	choose worker.Chooser,
) (worker.Trained, error) {
	t.AsksChooser = choose != nil
	t.OnProgress = func(p worker.Progress) { s.teaching.setProgress(t.Model, p) }
	defer s.teaching.setProgress("", worker.Progress{})
	trained, err := s.deps.Worker.Train(ctx, t, images, choose)
	if t.Classes == nil {
		trained.Training.Side = t.Side
	}
	return trained, err
}
