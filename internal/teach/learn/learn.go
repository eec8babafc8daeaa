package learn

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// maxConsidered keeps the manifest of a product with many recipes within its size limit.
const maxConsidered = 8000

// Learn trains a candidate from a product's decisions and compares it with the active version. A candidate that wins
// is stored, and replaces an earlier proposal. Nothing is activated. Errors wrap inspection.ErrUnknownModel,
// ErrRefused, or ErrNotReady if an image or the database cannot be reached.
func (s *Service) Learn(ctx context.Context, name, by string) (inspection.LearningReport, error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return inspection.LearningReport{}, err
	}
	defer done()
	r, err := s.newRound(ctx, name)
	if err != nil {
		return inspection.LearningReport{}, err
	}
	c, err := s.trainCandidate(ctx, r, taught.GradeOf(r.files[models.GraphFile]) == taught.Fine)
	if err == nil && !c.report.Outcome.Proposed() && c.report.Added.Defective > 0 && c.report.Added.Good > 0 {
		// Training on highly variable defects can make the model worse. Retry without them, so that false calls are
		// still learned.
		var withoutDefects candidate
		if withoutDefects, err = s.trainCandidate(ctx, r, false); withoutDefects.report.Outcome.Proposed() {
			c = withoutDefects
		}
	}
	if err == nil && !c.report.Outcome.Proposed() && c.report.Retracted > 0 {
		// A defective part that was learned as good must be removed, even if the new images make the model worse.
		var retractionsOnly candidate
		r.retractOnly = true
		if retractionsOnly, err = s.trainCandidate(ctx, r, false); retractionsOnly.report.Outcome.Proposed() {
			c = retractionsOnly
		}
	}
	if err == nil && c.report.Outcome.Proposed() {
		err = s.propose(ctx, r, &c, by)
	}
	if err != nil {
		return inspection.LearningReport{}, err
	}
	s.deps.Log.InfoContext(
		ctx,
		"learning from decisions has ended",
		"model",
		name,
		"outcome",
		c.report.Outcome,
		"base",
		c.report.Base,
		"version",
		c.report.Version,
		"by",
		by,
		"operators",
		c.report.Operators,
		"outliers",
		c.Outliers,
	)
	return c.report, nil
}

// round holds the inputs of one call of Learn.
type round struct {
	product
	files  map[string][]byte // of the active version
	base   models.Training
	frames []frame

	retractOnly bool // add no training image
}

func (s *Service) newRound(ctx context.Context, name string) (r round, err error) {
	if r.product, err = s.product(name); err != nil {
		return r, err
	}
	for _, recipe := range r.recipes {
		if recipe.Tiling != (inspection.Tiling{}) {
			return r, refusal("recipe %s cuts frames into tiles, and decisions are on whole frames: "+
				"add tiles with 'assayd teach --add'", recipe.Name)
		}
	}
	if r.files, err = r.model.Contents(); err != nil {
		return r, err
	}
	r.base = trainingOf(r.model)
	r.frames, err = s.decisions(ctx, r.product, r.base)
	return r, err
}

type candidate struct {
	worker.Trained
	report inspection.LearningReport
}

// trainCandidate trains one candidate and compares it with the active version.
func (s *Service) trainCandidate(ctx context.Context, r round, learnDefects bool) (c candidate, err error) {
	p := newPlan(r.base, r.frames, learnDefects)
	c.report = inspection.LearningReport{
		Outcome:   inspection.OutcomeTooFew,
		Base:      r.model.Ref.Version,
		Retracted: p.retracted,
		Disputed:  p.disputed,
		Unusable:  p.unusable,
	}
	if !p.testable() {
		return c, nil
	}
	if r.retractOnly {
		p.kept = p.valid
		p.add = nil
	}
	task := worker.TrainTask{BaseFiles: r.files, Base: r.base}
	task.Base.Images = p.kept
	for _, f := range p.add {
		task.New = append(task.New, worker.Example{Key: string(f.id), Origin: f.origin()})
	}
	if c.Trained, err = s.deps.Worker.Train(ctx, task, s.image); err != nil {
		return c, err
	}
	c.report.Outliers = c.Outliers
	for _, f := range p.add {
		if !c.learned(f) {
			c.report.Unusable++
			continue
		}
		count(&c.report.Added, f)
		c.report.Operators = distinct(append(c.report.Operators, f.operators...))
	}
	sample, err := s.sampleControlSet(ctx, r.product, p)
	if err != nil {
		return c, err
	}
	// The active version judges again: the recipe may have changed since the frames were recorded.
	frames := slices.Concat(p.heldOut, p.confirmed, sample.passed)
	before, err := s.judge(ctx, r.product, r.files, frames)
	if err != nil {
		return c, err
	}
	after, err := s.judge(ctx, r.product, c.Files, frames)
	if err == nil {
		compare(&c.report, p, sample, before, after)
	}
	return c, err
}

func (c *candidate) learned(f frame) bool {
	return slices.ContainsFunc(c.Training.Images, func(im models.TrainingImage) bool {
		return im.Result == f.id
	})
}

func (s *Service) judge(ctx context.Context, p product, files map[string][]byte, frames []frame) (worker.Calls, error) {
	if len(frames) == 0 {
		return worker.Calls{}, nil
	}
	task := worker.JudgeTask{
		Model:   p.model.Ref.Name,
		Files:   files,
		Recipes: p.recipes,
	}
	for _, f := range frames {
		task.Frames = append(task.Frames, worker.Frame{ID: f.id, Recipe: f.recipe, View: f.view})
	}
	return s.deps.Worker.Judge(ctx, task, s.image)
}

// propose stores a candidate with its report.
func (s *Service) propose(ctx context.Context, r round, c *candidate, by string) error {
	name := r.model.Ref.Name
	earlier := s.proposal(r.product)
	c.report.Version = s.deps.Versions.NextVersion(name)
	c.Training.BaseDigest = r.model.Ref.Digest
	c.Training.Comparison = &c.report
	for _, f := range r.frames[max(len(r.frames)-maxConsidered, 0):] {
		if f.label != undecided && !c.learned(f) {
			c.Training.Considered = append(c.Training.Considered, f.id)
		}
	}
	change := inspection.Activation{
		Model:  name,
		To:     c.report.Version,
		By:     by,
		Reason: "learned from decisions on version " + r.model.Ref.Version,
	}
	if _, err := s.install(ctx, change, c.Trained); err != nil {
		return err
	}
	if earlier != nil {
		change.To = earlier.Ref.Version
		change.Reason = "the proposal was replaced by version " + c.report.Version
		if err := s.deps.Versions.RemoveModel(ctx, change); err != nil {
			s.deps.Log.WarnContext(
				ctx,
				"an earlier proposal stays",
				"model",
				name,
				"version",
				earlier.Ref.Version,
				"error",
				err,
			)
		}
	}
	return nil
}
