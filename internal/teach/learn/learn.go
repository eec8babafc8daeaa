package learn

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// maxConsidered keeps the manifest of a product with many recipes within its size limit.
const maxConsidered = 8000

// Learn trains a candidate from a product's decisions and the request's files, chooses its threshold, and compares it
// with the active version. A candidate that wins is stored, and replaces an earlier proposal. Nothing is activated.
// Errors wrap inspection.ErrUnknownModel, ErrInvalid, ErrRefused, or ErrNotReady if an image or the database cannot be
// reached.
func (s *Service) Learn(ctx context.Context, req inspection.LearnRequest) (none inspection.LearningReport, _ error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return none, err
	}
	defer done()
	r, err := s.newRound(ctx, req)
	if err != nil {
		return none, err
	}
	p := newPlan(r.base, r.frames)
	c, err := s.trainCandidate(ctx, r, p)
	if err == nil && !c.report.Outcome.Proposed() && p.retracted > 0 && len(p.add) > 0 {
		// A defective part that was learned as good must be removed, even if the new images make the model worse.
		var retractionsOnly candidate
		p.addNothing()
		if retractionsOnly, err = s.trainCandidate(ctx, r, p); retractionsOnly.report.Outcome.Proposed() {
			c = retractionsOnly
			c.postponed = true
			c.report.Notes = append(c.report.Notes, "nothing new was learned, because confirmed defects would pass: "+
				"activate this version, and learn again")
		}
	}
	if err == nil && c.report.Outcome.Proposed() {
		err = s.propose(ctx, r, &c, req.By)
	}
	if err != nil {
		return none, err
	}
	s.deps.Log.InfoContext(ctx, "learning from decisions has ended",
		"model", req.Name,
		"outcome", c.report.Outcome,
		"base", c.report.Base,
		"version", c.report.Version,
		"by", req.By,
		"operators", c.report.Operators,
		"outliers", c.Outliers,
	)
	return c.report, nil
}

// round holds the inputs of one call of Learn.
type round struct {
	product
	files  map[string][]byte // of the active version
	base   models.Training
	frames []frame // the decided ones, then the uploaded files
	images worker.Source

	grade    taught.Grade
	regraded bool
	backbone []byte // if the new grade needs one
}

func (s *Service) newRound(ctx context.Context, req inspection.LearnRequest) (r round, err error) {
	if r.product, err = s.product(req.Name); err != nil {
		return r, err
	}
	if r.files, err = r.model.Contents(); err != nil {
		return r, err
	}
	was := taught.GradeOf(r.files[models.GraphFile])
	r.grade = cmp.Or(taught.Grade(req.Grade), was)
	if r.regraded = r.grade != was; r.regraded {
		if r.backbone, err = s.backbone(r.grade); err != nil {
			return r, err
		}
	}
	if r.tiled() && len(req.Files) == 0 && !r.regraded {
		return r, refusal("a recipe cuts frames into tiles, and decisions are on whole frames: "+
			"add tiles with 'assayd learn %s FOLDER'", req.Name)
	}
	r.base = trainingOf(r.model)
	if r.frames, err = s.decisions(ctx, r.product, r.base); err != nil {
		return r, err
	}
	var files []frame
	files, r.images, err = s.withFiles(r.product, req.Files)
	r.frames = append(r.frames, files...)
	return r, err
}

type candidate struct {
	worker.Trained
	report    inspection.LearningReport
	postponed bool // the new decisions were left out, and stay new
}

// trainCandidate trains one candidate and compares it with the active version.
func (s *Service) trainCandidate(ctx context.Context, r round, p *plan) (c candidate, err error) {
	if r.tiled() { // whole frames only check the candidate
		isResult := func(f frame) bool { return f.file == "" }
		p.add = slices.DeleteFunc(p.add, isResult)
		p.heldOut = slices.DeleteFunc(p.heldOut, isResult)
	}
	if n := len(p.kept) + len(p.add); n > models.MaxTrainingImages {
		return c, refusal("the version would have %d training images, and may have %d: give fewer files",
			n, models.MaxTrainingImages)
	}
	c.report.Outcome = inspection.OutcomeTooFew
	if p.hasNews() || r.regraded {
		against, err := s.newComparison(ctx, r, p)
		if err != nil {
			return c, err
		}
		if c.Trained, err = s.deps.Worker.Train(ctx, r.task(against), r.images, against.threshold); err != nil {
			return c, err
		}
		c.report = against.report(r, c.Trained)
	}
	c.report.Base = r.model.Ref.Version
	c.report.Retracted = p.retracted
	c.report.Disputed = p.disputed
	c.report.Unusable += p.unusable
	return c, nil
}

// newComparison lets the active version judge again: the recipe may have changed since the frames were recorded.
func (s *Service) newComparison(ctx context.Context, r round, p *plan) (_ *comparison, err error) {
	c := &comparison{
		plan:     p,
		known:    slices.Clone(p.confirmed),
		classes:  r.model.Manifest.Labels,
		regraded: r.regraded,
		carried:  teach.ProposedScore,
	}
	if !r.regraded {
		c.carried = carriedThreshold(r.product, r.base)
	}
	if c.control, err = s.sampleControlSet(ctx, r.product, p); err != nil {
		return nil, err
	}
	frames := slices.Concat(p.heldOut, p.confirmed, c.control.passed)
	if c.active, err = s.judge(ctx, r.product, r.files, frames, r.images); err != nil {
		return nil, err
	}
	for _, im := range p.kept {
		if im.Defective() && !c.active[keyOf(im)].Judged {
			c.known = append(c.known, keptFrame(im))
			c.active[im.File] = worker.Call{Judged: true, Called: !im.Missed}
		}
	}
	return c, nil
}

// keptFrame stands for a training image of the active version. Its key is the image's file.
func keptFrame(im models.TrainingImage) frame {
	f := frame{Frame: worker.Frame{ID: inspection.ResultID(im.File)}, file: im.File, label: good}
	if im.Defective() {
		f.label = defective
	}
	return f
}

func (r round) task(c *comparison) worker.TrainTask {
	p := c.plan
	t := worker.TrainTask{
		BaseFiles: r.files,
		Base:      r.base,
		Parts:     map[string]string{},
		Grade:     r.grade,
		Backbone:  r.backbone,
		Model:     r.model.Ref.Name,
		Recipes:   r.forNewVersion().recipes,
	}
	t.Base.Images = p.kept
	for _, im := range p.kept {
		t.Parts[im.File] = p.partOfImage(im)
	}
	for _, f := range p.add {
		t.Parts[f.Key()] = p.partOf(f)
		t.New = append(t.New, worker.Example{Frame: f.Frame, Origin: f.origin()})
	}
	for _, f := range slices.Concat(p.confirmed, c.control.passed) {
		t.Trial = append(t.Trial, f.Frame)
	}
	return t
}

// considered returns the latest decided results that are not learned, or not with all their regions.
func considered(frames []frame, images []models.TrainingImage) (ids []inspection.ResultID) {
	learned := map[string]bool{}
	for _, im := range images {
		learned[keyOf(im)] = true
	}
	for _, f := range frames {
		if f.label != undecided && f.file == "" && !learned[f.Key()] {
			ids = append(ids, f.ID)
		}
	}
	ids = slices.Compact(ids) // the regions of a result follow each other
	return ids[max(len(ids)-maxConsidered, 0):]
}

func (s *Service) judge(
	ctx context.Context, p product, files map[string][]byte, frames []frame, images worker.Source,
) (worker.Calls, error) {
	all := worker.Calls{}
	if len(frames) == 0 {
		return all, nil
	}
	task := worker.JudgeTask{
		Model:   p.model.Ref.Name,
		Files:   files,
		Recipes: p.recipes,
	}
	for _, f := range frames {
		task.Frames = append(task.Frames, f.Frame)
	}
	calls, err := s.deps.Worker.Judge(ctx, task, images)
	maps.Copy(all, calls)
	return all, err
}

// propose stores a candidate with its report.
func (s *Service) propose(ctx context.Context, r round, c *candidate, by string) error {
	name := r.model.Ref.Name
	earlier := s.proposal(r.product)
	c.report.Version = s.deps.Versions.NextVersion(name)
	c.Training.BaseDigest = r.model.Ref.Digest
	c.Training.Comparison = &c.report
	c.Training.Considered = considered(r.frames, c.Training.Images)
	if c.postponed {
		c.Training.Considered = r.base.Considered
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
