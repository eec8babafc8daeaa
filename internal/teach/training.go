package teach

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// teaching tracks the progress of a training. Only one training runs at a time. The zero value is ready to use.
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

// newTask returns the task for training a version of the model req.Name. The caller must add the training images.
func (s *Service) newTask(req Request) (t worker.TrainTask, err error) {
	t = worker.TrainTask{Model: req.Name, Options: req.Options}
	t.Colour = cmp.Or(t.Colour, models.ColourCompared)
	if req.backboneOf != nil {
		files, err := req.backboneOf.Contents()
		t.Backbone = files[models.GraphFile]
		return t, err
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

// toolTask is newTask for a model of recipe r.
func (s *Service) toolTask(r *inspection.Recipe, req Request) (worker.TrainTask, error) {
	t, err := s.newTask(req)
	t.For = r
	t.Recipes = map[string]*inspection.Recipe{r.Name: r}
	return t, err
}

func (p Request) choosesGrade() bool { return p.Grade == "" && p.Side == 0 && !p.DryRun }

// inheritedFrom returns the version from which a request inherits its grade, or nil.
func (s *Service) inheritedFrom(req Request) *models.Model {
	active, err := s.deps.Models.Get(req.Name, "")
	// The editor's attempts at a first version keep nothing, so that a longer cycle time can still give the grade fine.
	if isFirstAttempt := err != nil && req.Unsaved; isFirstAttempt || req.DryRun {
		return nil
	}
	return cmp.Or(req.Base, active)
}

// inheritGrade gives the request the grade of `base`, unless it states another grade. It reports whether both grades
// are then the same.
func (p *Request) inheritGrade(base *models.Model) (isSame bool, _ error) {
	files, err := base.Contents()
	if err != nil {
		return false, err
	}
	grade := graph.GradeOf(files[models.GraphFile])
	if p.Grade == "" && grade.NeedsDINO() {
		p.backboneOf = base
	}
	p.Grade = cmp.Or(p.Grade, grade)
	return p.Grade == grade, nil
}

// runTraining trains a model, and makes the progress available to API clients. If `choose` is nil,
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
	return s.deps.Worker.Train(ctx, t, images, choose)
}
