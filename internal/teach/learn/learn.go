package learn

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// maxConsidered limits the number of result IDs in Training.Considered, so that the manifest stays within its size
// limit.
const maxConsidered = 8000

// Learn retrains a model on dispositions and on the files in req, and compares the new version with the active version
// on stored images. If the new version is better, Learn proposes it for activation, in place of any earlier proposal.
// Otherwise the new version is deleted. Learn never activates a version itself.
//
// Frames that passed in production but are flagged by the new version are sent to operators for review.
//
// Errors wrap inspection.ErrUnknownModel, ErrInvalid, ErrRefused or ErrNotReady. ErrNotReady means that an image or the
// database is unreachable.
func (s *Service) Learn(ctx context.Context, req Request) (none Report, _ error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return none, err
	}
	defer done()
	r, err := s.newRound(ctx, req)
	if err != nil {
		return none, err
	}
	p := newPlanWithout(r.bad, r.base, r.frames)
	earlier, earlierReport, err := s.proposal(ctx, r.product)
	if err != nil {
		return none, err
	}
	c, err := s.tryCandidate(ctx, r, p)
	if err == nil && !c.report.Outcome.Proposed() && p.retracted > 0 && len(p.add) > 0 {
		// The candidate was not good enough, but the mislabelled (retracted) images should still be removed from the
		// model. Try a second candidate that only removes those images and adds none.
		var retractionsOnly candidate
		p.addNothing()
		if retractionsOnly, err = s.tryCandidate(ctx, r, p); retractionsOnly.report.Outcome.Proposed() {
			c = retractionsOnly
		}
	}
	if err != nil {
		return none, err
	}
	if c.report.Outcome.Proposed() && earlier != nil {
		s.withdraw(ctx, earlier.Ref, earlierReport.Draft, req.By, "it was replaced by version "+c.report.Version)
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
	by     string
	files  map[string][]byte // the active version's files
	base   models.Training
	frames []frame // frames with dispositions, followed by the uploaded files
	images worker.Source
	bad    badImages

	grade    taught.Grade
	regraded bool
	// backbone is the pretrained network for the new grade (model type). It is nil if the grade is unchanged, or needs
	// no separate backbone file.
	backbone []byte
}

func (s *Service) newRound(ctx context.Context, req Request) (r round, err error) {
	r.by = req.By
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
		return r, refusal("a recipe cuts frames into tiles, but operators decide on whole frames: "+
			"add tiles with 'assayd learn %s FOLDER'", req.Name)
	}
	r.base = trainingOf(r.model)
	if r.frames, err = s.decisions(ctx, r.product, r.base); err != nil {
		return r, err
	}
	var files []frame
	if files, r.images, err = s.withFiles(ctx, r.product, req.Files); err != nil {
		return r, err
	}
	if err := s.markBadCopies(ctx, files, r.recipeNames()); err != nil {
		return r, err
	}
	r.frames = append(r.frames, files...)
	if r.bad, err = s.applyBadLabels(ctx, r.product, r.base, r.frames); err != nil {
		return r, err
	}
	reserved, err := s.markReserved(ctx, r.frames, r.recipeNames()...)
	r.base.Images = slices.DeleteFunc(slices.Clone(r.base.Images), func(im models.TrainingImage) bool {
		// A contradicted image is left for the plan, which counts its removal as a correction.
		return hasAny(reserved, TrainingKeys(im)) && !r.bad.contradicts(im)
	})
	isGood := func(im models.TrainingImage) bool { return !im.Defective() && !r.bad.contradicts(im) }
	if len(reserved)+len(r.bad.all) > 0 && !slices.ContainsFunc(r.base.Images, isGood) {
		err = refusal("all good images of the active version are reserved for testing or labelled bad: " +
			"teach again from the collection")
	}
	return r, err
}

type candidate struct {
	worker.Trained
	report Report
}

// tryCandidate trains one new model version, and proposes it for activation if it beats the active version.
func (s *Service) tryCandidate(ctx context.Context, r round, p *plan) (c candidate, err error) {
	// A tiled model cannot be trained on recorded frames, because they are whole images. Keep only the uploaded files
	// in the plan.
	if r.tiled() {
		isResult := func(f frame) bool { return f.file == "" }
		p.add = slices.DeleteFunc(p.add, isResult)
		p.heldOut = slices.DeleteFunc(p.heldOut, isResult)
	}
	if n := len(p.kept) + len(p.add); n > models.MaxTrainingImages {
		return c, refusal("the version would have %d training images, but the limit is %d: give fewer files",
			n, models.MaxTrainingImages)
	}
	line, err := s.sampleLine(ctx, r.product, p)
	if err != nil {
		return c, err
	}
	if !p.hasNews() && !r.regraded && line.drift() == 0 {
		c.report.Outcome = OutcomeTooFew
		p.describe(&c.report, r)
		return c, nil
	}
	against, err := s.newComparison(ctx, r, p, line)
	if err != nil {
		return c, err
	}
	if c.Trained, err = s.deps.Worker.Train(ctx, r.task(against), r.images, against.threshold); err != nil {
		return c, err
	}
	c.report, err = s.compare(ctx, r, against, c.Trained)
	return c, err
}

// describe fills in the report fields that are known before training.
func (p *plan) describe(report *Report, r round) {
	report.Base = r.model.Ref.Version
	report.Retracted = p.retracted
	report.Disputed = p.disputed
	report.Unusable += p.unusable
	if p.reserved > 0 {
		report.Notes = append(report.Notes,
			fmt.Sprintf("%d labelled images were not learned, because they are reserved for testing", p.reserved))
	}
}

// compare replays stored images on both the newly trained model version and the active one, and reports which is
// better. A replay requires saving the new version and a draft that activates it. Both are deleted again if the new
// version loses.
func (s *Service) compare(
	ctx context.Context,
	r round,
	c *comparison,
	t worker.Trained,
) (report Report, err error) {
	t.Training.BaseDigest = r.model.Ref.Digest
	independent := c.independent(t.Draft)
	t.Training.HeldOut.BadParts = len(independent)
	t.Training.HeldOut.Found = countFrom(independent, teach.ProposedScore)
	t.Training.FoundHeldOut = max(t.Training.FoundHeldOut, t.Training.HeldOut.Found)
	t.Training.Considered = considered(r.frames, t.Training.Images)
	if c.plan.postponed {
		t.Training.Considered = r.base.Considered
	}
	ref, err := s.install(ctx, inspection.Activation{
		Model:  r.model.Ref.Name,
		To:     s.deps.Versions.NextVersion(r.model.Ref.Name),
		By:     r.by,
		Reason: "learned from decisions on version " + r.model.Ref.Version,
	}, t)
	if err != nil {
		return report, err
	}
	var d draft.Draft
	defer func() {
		if err != nil {
			s.withdraw(ctx, ref, d.ID, r.by, "its comparison has failed")
		} else if !report.Outcome.Proposed() {
			s.withdraw(ctx, ref, d.ID, r.by, "the outcome of its comparison is "+string(report.Outcome))
		}
	}()
	changes := r.ruleChanges(rejectAt(t.Draft.Validation), len(t.Draft.Classes) > 0)
	if d, err = s.draftOf(ctx, r.product, ref.Version, changes, r.by); err != nil {
		return report, err
	}
	suspects := c.suspects(t.Draft)
	found, err := s.replay(ctx, r, d.ID, slices.Concat(c.plan.confirmed, suspects))
	if err != nil {
		return report, err
	}
	var called []frame
	for _, f := range suspects {
		if replayed := found.draft[f.Key()]; replayed.called {
			called = append(called, f)
		} else if replayed.judged && !c.tiled {
			// The frame had a high score, but the replay called no defect, for example because the anomaly is below the
			// recipe's minimum size. Count the frame as passed.
			t.Draft.Scores[f.Key()] = 0
		}
	}
	report = c.report(t, c.include(found, r.frames, t.Draft))
	if report.InReview, err = s.sendToReview(ctx, r.product, c.line, ref, called); err != nil {
		return report, err
	}
	if report.Outcome == OutcomeNotBetter && report.InReview > 0 {
		report.Outcome = OutcomeAwaitsReview
	}
	c.plan.describe(&report, r)
	report.Grade = string(r.grade)
	report.Changes = changes
	report.Replays = found.ids
	if !report.Outcome.Proposed() {
		return report, nil
	}
	if c.plan.postponed {
		report.Notes = append(report.Notes, "nothing new was learned, because confirmed defects would pass: "+
			"activate this version, and learn again")
	}
	report.Version = ref.Version
	report.Draft = d.ID
	return report, s.deps.Results.SaveLearningReport(ctx, ref, report)
}

// newComparison measures the active model version, as the baseline for a new version. The recipe may have changed since
// the frames were recorded, so it replays them instead of using their recorded verdicts.
func (s *Service) newComparison(ctx context.Context, r round, p *plan, line lineSample) (*comparison, error) {
	c := &comparison{
		plan:        p,
		known:       slices.Clone(p.confirmed),
		classes:     r.model.Manifest.Labels,
		regraded:    r.regraded,
		activeFiles: r.files,
		line:        line,
		tiled:       r.tiled(),
		lifted:      r.lifted(),
	}
	frames := slices.Concat(p.heldOut, p.confirmed)
	if err := s.checkImages(ctx, slices.Concat(frames, line.frames())); err != nil {
		return nil, err
	}
	found, err := s.replay(ctx, r, "", frames)
	if err != nil {
		return nil, err
	}
	c.active = found.active
	for _, im := range p.kept {
		if im.Defective() && !c.active[keyOf(im)].judged {
			c.known = append(c.known, keptFrame(im))
			c.active[im.File] = call{judged: true, called: !im.Missed}
		}
	}
	return c, nil
}

// keptFrame converts a training image of the active model version to a frame. The file name serves as the frame's ID.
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
		Recipes:   r.recipes,
	}
	t.Base.Images = p.kept
	for _, im := range p.kept {
		t.Parts[im.File] = p.partOfImage(im)
	}
	for _, f := range p.add {
		t.Parts[f.Key()] = p.partOf(f)
		t.New = append(t.New, worker.Example{Frame: f.Frame, Origin: f.origin()})
	}
	// Have the new model score recent production images too. Those in the training set are left out, because they get
	// their scores from cross-validation.
	learned := map[place]bool{}
	for _, im := range p.images() {
		learned[place{string(im.Result), im.Region}] = true
	}
	unlearned := slices.DeleteFunc(
		c.line.frames(),
		func(f frame) bool { return learned[place{string(f.ID), f.Region}] },
	)
	for _, f := range slices.Concat(p.confirmed, unlearned) {
		t.ForChooser = append(t.ForChooser, f.Frame)
	}
	return t
}

// considered returns the IDs of the reviewed results that training has seen but not used, or used only some regions of.
// They are saved with the model, so that the next retraining does not mistake them for new data. Only the last
// maxConsidered are returned.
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
	ids = slices.Compact(ids) // a result's regions are adjacent, so this removes all duplicates
	return ids[max(len(ids)-maxConsidered, 0):]
}
