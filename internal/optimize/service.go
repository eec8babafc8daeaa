// Package optimize makes a faster version of an imported model. It gathers the recipes that use the model and their
// images, lets package proof try the candidates in a child process of low priority, and saves those that pass in a draft.
// It never changes what runs on the line.
package optimize

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/optimize/proof"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// Catalog reads the active recipes, and saves drafts. It is implemented and documented by catalog.Catalog.
type Catalog interface {
	Sync(ctx context.Context) error
	Recipes() []inspection.RecipeStatus
	Version(ctx context.Context, recipe, draftID string) (draft.Version, error)
	TemplateData(ctx context.Context, digest string) ([]byte, error)
	SaveDraft(ctx context.Context, req draft.Request) (draft.Draft, error)
}

// Deps holds the dependencies of a Service.
type Deps struct {
	Catalog Catalog
	Models  *models.Repository
	Sets    *testset.Service
	Worker  worker.Runner
	CPU     func() inspection.Device // CPU returns this node's processor.
	// AddVersion stores files as the next version of the model by.Model, on all nodes.
	AddVersion func(ctx context.Context, by inspection.Activation, files map[string][]byte) (inspection.ModelRef, error)
}

// Service optimises one model at a time. It is safe for concurrent use.
type Service struct {
	deps Deps

	mu     sync.Mutex
	latest map[string]state // latest has the running or the latest optimisation of each model, by the model's name.
}

// state is the progress or the outcome of one optimisation.
type state struct {
	base inspection.ModelRef
	// cancel stops the optimisation. It is nil once that has ended.
	cancel   context.CancelCauseFunc
	progress float64
	report   proof.Report
	model    inspection.ModelRef // model is the new version, or zero.
	draft    string
	err      error
}

// New returns a Service. It starts no goroutines.
func New(deps Deps) *Service { return &Service{deps: deps, latest: map[string]state{}} }

// begin records that j is running. The error wraps inspection.ErrRefused if another optimisation is.
func (s *Service) begin(j *job, cancel context.CancelCauseFunc) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, other := range s.latest {
		if other.cancel != nil {
			return refusal(inspection.Problemf("OPTIMIZE_BUSY",
				"this node is optimising model %s: wait until that has ended", name).With("model", name))
		}
	}
	s.latest[j.task.Model.Name] = state{base: j.task.Model, cancel: cancel}
	return nil
}

func (s *Service) stateOf(model string) state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest[model]
}

func (s *Service) update(model string, change func(*state)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.latest[model]
	change(&now)
	s.latest[model] = now
}

func (s *Service) cancel(model string) {
	if cancel := s.stateOf(model).cancel; cancel != nil {
		cancel(refusal(inspection.Problemf("OPTIMIZE_CANCELLED", "somebody has stopped this optimisation")))
	}
}

// run does a job for which begin has succeeded, and records its outcome.
func (s *Service) run(ctx context.Context, j *job) (state, error) {
	out := state{base: j.task.Model}
	out.err = inspection.CatchPanic(func() error { return s.optimize(ctx, j, &out) })
	if out.err != nil && ctx.Err() != nil {
		out.err = context.Cause(ctx)
	}
	s.update(out.base.Name, func(now *state) { *now = out })
	return out, out.err
}

func (s *Service) optimize(ctx context.Context, j *job, out *state) (err error) {
	name := j.task.Model.Name
	onProgress := func(p worker.Progress) {
		s.update(name, func(now *state) { now.progress = max(now.progress, float64(p.Done)/float64(p.Total)) })
	}
	var files map[string][]byte
	if out.report, files, err = s.deps.Worker.Optimize(ctx, j.task, j.image, onProgress); err != nil {
		return err
	}
	if p := out.report.Refusal; !p.IsZero() {
		p.Text = strings.Join(append([]string{p.Text}, inspection.ProblemTexts(out.report.Notes)...), "; ")
		return refusal(p)
	}
	out.progress = 1
	if files == nil {
		return nil
	}
	out.report.Notes = append(out.report.Notes, j.notes...)
	reason := describe(j.task.Model, out.report)
	if out.model, err = s.deps.AddVersion(
		ctx,
		inspection.Activation{Model: name, By: j.by, Reason: reason},
		files,
	); err != nil {
		return err
	}
	saved, err := s.deps.Catalog.SaveDraft(ctx, draft.Request{
		Models: []inspection.ModelSelector{{Name: name, Version: out.model.Version}},
		By:     j.by,
		Reason: reason,
	})
	out.draft = saved.ID
	return err
}

// describe summarises the proof for the audit log, and for whoever releases the draft.
func describe(base inspection.ModelRef, report proof.Report) string {
	var kept []string
	for _, c := range report.Candidates {
		if c.Dropped.IsZero() {
			kept = append(kept, fmt.Sprintf("%s (scores change by up to %.3f, second look within %g)",
				c.Variant.Precision, c.LargestChange, c.Variant.SecondLook.Band))
		}
	}
	return fmt.Sprintf("version %s, optimised with %s", base.Version, strings.Join(kept, " and "))
}

func refusal(p inspection.Problem) error {
	return &inspection.ProblemError{Kind: inspection.ErrRefused, Problem: p}
}
