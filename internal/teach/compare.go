package teach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// comparison contains the data needed to choose a candidate's threshold, and to compare the candidate with the active
// version. The data is gathered before training.
type comparison struct {
	task  worker.TrainTask
	items []inspection.TestItem // items are the training images, by worker.Example.Image.
	// learned has the keys of the parts that the active version has learned.
	learned map[string]bool
	// calls has the regions that the active model flags in an image, by the item's ID. An image that the active
	// version could not judge has no entry. calledObjects has the boxes of the flagged objects.
	calls         map[string][]string
	calledObjects map[string][]inspection.Box
	found         []foundDefect
	line          []linePart
	// statedShare is the recipe's review_share, or 0. A recipe's models divide it by their runs, so that a model which
	// inspects 2 of 8 regions has an ownRuns of 0.25.
	statedShare, ownRuns float64
}

// foundDefect is a bad image of the collection that the active version finds, or one object in such an image.
type foundDefect struct {
	id   string   // the item's ID
	keys []string // keys name the regions or the object in which the defect is found, as in worker.Draft.Scores.
}

// isNew reports whether the active version has never seen an example's part. Only such parts compare the versions
// fairly, because the candidate is scored by cross-validation.
func (c *comparison) isNew(e worker.Example) bool { return !hasAny(c.learned, TrainingKeys(e.Origin)) }

// trainAndCompare trains the version that would replace p's active version, and chooses its threshold with the help of
// the line's parts and the confirmed defects.
func (s *Service) trainAndCompare(
	ctx context.Context,
	p product,
	task worker.TrainTask,
	images worker.Source,
	req Request,
) (out Taught, trained worker.Trained, err error) {
	r := task.For
	c := &comparison{task: task, items: req.items, learned: map[string]bool{}, statedShare: r.ReviewShare}
	for _, im := range p.model.TrainingImages() {
		addKeys(c.learned, TrainingKeys(im))
	}
	views := r.Views
	if len(views) == 0 {
		views = []string{""}
	}
	ownRuns := task.ExtraRuns
	for _, view := range views {
		ownRuns += len(regionsOf(r, task.Model, view))
	}
	c.ownRuns = float64(ownRuns) / float64(train.RunsPerPart(r)+task.ExtraRuns)
	bad := slices.DeleteFunc(slices.Clone(req.choice.labels.items), func(it inspection.TestItem) bool {
		return it.Kind.Truth() != inspection.TruthDefective
	})
	// Teaching again may be the remedy for an active version that cannot run. The gate objects to the missing test.
	if err := s.replayActive(ctx, c, bad, req.By); errors.Is(err, inspection.ErrRefused) {
		out.Notes = append(out.Notes, "The active version could not be tested for the comparison: "+err.Error())
	} else if err != nil {
		return out, trained, err
	}
	if c.line, err = s.sampleLine(ctx, p, r, req.choice.labels); err != nil {
		return out, trained, err
	}
	images = s.addFramesToScore(c, bad, images)
	if err := s.findObjects(ctx, &c.task, req, c.task.ForChooser, images); err != nil {
		return out, trained, err
	}
	c.splitFoundByObject()
	if trained, err = s.runTraining(ctx, c.task, images, c.threshold); err != nil {
		return out, trained, err
	}
	out.Comparison = c.report(trained.Draft)
	out.Comparison.ActiveVersion = p.model.Ref.Version
	out.suspects = c.suspects(trained.Draft)
	if n := c.unscoredReduced(trained.Draft); n > 0 {
		out.Notes = append(out.Notes, fmt.Sprintf("The new version cannot judge %d of the line's last %d parts, "+
			"because their images were reduced for another grade, size or region. Its threshold and its share of "+
			"flagged parts are estimated from the other parts, so watch that share after the release.", n, len(c.line)))
	}
	files, err := p.model.Contents()
	if note := train.SlowdownNote(files, trained.Files); note != "" {
		out.Notes = append(out.Notes, note)
	}
	return out, trained, err
}

// replayActive sets c.calls for the bad images and for the new good ones. It replays them instead of using their
// recorded verdicts, because the model or the recipe may have changed since.
func (s *Service) replayActive(ctx context.Context, c *comparison, bad []inspection.TestItem, by string) error {
	requests, err := s.deps.Replays.Requests(ctx, "", c.task.For.Name)
	if err != nil {
		return err
	}
	req := requests[0]
	req.Purpose = replay.ForLearning
	req.By = by
	req.Items = slices.Clone(bad)
	for _, e := range c.task.New {
		if !e.Origin.Defective() && c.isNew(e) {
			req.Items = append(req.Items, c.items[e.Image])
		}
	}
	req.Items = slices.CompactFunc(req.Items, func(a, b inspection.TestItem) bool { return a.ID == b.ID })
	if len(req.Items) == 0 {
		return nil
	}
	done, err := s.deps.Replays.Run(ctx, req)
	if err != nil {
		return err
	}
	c.calls = map[string][]string{}
	c.calledObjects = map[string][]inspection.Box{}
	for im, err := range s.deps.Replays.Images(ctx, done.ID) {
		if err != nil {
			return err
		}
		// A misshapen part breaks a rule of the recipe, but the model has judged it as well.
		if j := im.Baseline; j != nil && (j.Source == inspection.SourceModel || j.Misshapen()) {
			c.addCalls(im)
		}
	}
	return nil
}

// addCalls notes the regions and objects that the active model flags in an image. It ignores the auxiliary checks,
// because the candidate is scored without them. In a bad image, it also ignores the calls that do not find the defect.
func (c *comparison) addCalls(im replay.ReplayImage) {
	defects := im.Baseline.Called()
	if im.Truth == inspection.TruthDefective {
		defects = im.Finds(im.Baseline)
	}
	c.calls[im.Item] = nil
	for _, d := range defects {
		if im.Baseline.IsAuxiliary(d) {
			continue
		}
		if object, known := im.Baseline.ObjectOf(d); known {
			c.calledObjects[im.Item] = append(c.calledObjects[im.Item], object)
		}
		if len(c.task.For.Tools) == 0 {
			d.Region = ""
		}
		c.calls[im.Item] = append(c.calls[im.Item], d.Region)
	}
}

// addFramesToScore sets c.found, and asks the training to score those defects and the line's parts. It returns a Source
// that loads their images as well as the training images.
func (s *Service) addFramesToScore(c *comparison, bad []inspection.TestItem, training worker.Source) worker.Source {
	taught := map[string]inspection.ResultID{}
	for _, e := range c.task.New {
		taught[c.items[e.Image].ID] = e.ID
	}
	untaught := map[string]inspection.ImageInfo{}
	for _, it := range bad {
		f := worker.Frame{Recipe: c.task.For.Name, View: it.Frame.View, Reference: it.Frame.Reference}
		f.ID = cmp.Or(taught[it.ID], inspection.ResultID("item "+it.ID))
		untaught["item "+it.ID] = it.Image
		defect := foundDefect{id: it.ID}
		for _, f.Region = range regionsOf(c.task.For, c.task.Model, f.View) {
			if slices.Contains(c.calls[it.ID], f.Region) {
				defect.keys = append(defect.keys, f.Key())
				c.task.ForChooser = append(c.task.ForChooser, f)
			}
		}
		c.found = append(c.found, defect)
	}
	nodeOf := map[string]string{}
	for _, f := range scoredFrames(c.line) {
		if taught[string(f.ID)] == "" { // A taught frame gets its score from cross-validation.
			nodeOf[string(f.ID)] = f.result.Image.Node
			c.task.ForChooser = append(c.task.ForChooser, f.Frame)
		}
	}
	unreachable := map[string]bool{}
	return func(ctx context.Context, key string) (inspection.Image, error) {
		if info, found := untaught[key]; found {
			return s.deps.TestSets.Image(ctx, info)
		}
		node, isFromLine := nodeOf[key]
		if !isFromLine {
			return training(ctx, key)
		}
		// A node that is down must neither stop the teaching nor be waited for 300 times. Its parts count like those
		// whose images were not kept.
		if !unreachable[node] {
			im, err := testset.ReadImage(ctx, s.deps.Images, inspection.ResultID(key))
			if err == nil || errors.Is(err, inspection.ErrNotFound) {
				return im, err
			}
			unreachable[node] = true
		}
		return inspection.Image{}, inspection.ErrNotFound
	}
}

// splitFoundByObject gives each object that the active version finds its own entry in c.found, so that the candidate
// cannot hide the loss of one object by flagging its neighbour.
func (c *comparison) splitFoundByObject() {
	var found []foundDefect
	for _, defect := range c.found {
		rest := foundDefect{id: defect.id}
		for _, key := range defect.keys {
			objects, hasObjects := c.task.Objects[key]
			if !hasObjects {
				rest.keys = append(rest.keys, key)
				continue
			}
			f := c.task.ForChooser[slices.IndexFunc(c.task.ForChooser, func(f worker.Frame) bool { return f.Key() == key })]
			for _, box := range c.calledObjects[defect.id] {
				if f.Object = testset.ObjectAt(boxesOf(objects.Objects), box) + 1; f.Object > 0 {
					found = append(found, foundDefect{id: defect.id, keys: []string{f.Key()}})
				}
			}
		}
		found = append(found, rest)
	}
	c.found = found
}

// unscoredReduced counts the line's parts that have a reduced image which the candidate could not score.
func (c *comparison) unscoredReduced(d worker.Draft) (parts int) {
	isUnscored := func(f lineFrame) bool {
		_, hasScore := d.Scores[f.Key()]
		return f.scored && !hasScore && f.result.Image.Format == inspection.FormatReduced
	}
	for _, part := range c.line {
		parts += int(count(slices.ContainsFunc(part.frames, isUnscored)))
	}
	return parts
}

// report compares the candidate, whose scores are in d, with the active version.
func (c *comparison) report(d worker.Draft) *assayv1.TeachingComparison {
	r := &assayv1.TeachingComparison{Active: &assayv1.VersionScore{}, Candidate: &assayv1.VersionScore{}}
	r.OfObjects = len(c.task.Objects) > 0
	c.countHeldOut(r, d.Validation)
	for _, defect := range c.found {
		if score, scored := highestScore(d.Scores, defect.keys); scored && score < train.ProposedScore {
			r.Lost = append(r.Lost, defect.id)
		}
	}
	r.Lost = slices.Compact(r.Lost)
	s := c.score(d)
	r.ReviewShare = s.reviewShare
	if s.fromLine {
		r.LineParts = int32(len(s.line))
	}
	r.Candidate.Parts = int32(len(s.line))
	for i := range s.line { // No model can pass a part that an auxiliary check stops, so that part counts for both.
		if c.line[i].stopped {
			s.line[i] = 1
		}
	}
	r.Candidate.CallRate = min(shareFrom(s.line, train.ProposedScore)/s.coverage, 1)
	for _, part := range c.line {
		if part.current {
			r.Active.Parts++
			r.Active.CallRate += float64(count(part.called || part.stopped))
		}
	}
	r.Active.CallRate /= float64(max(r.GetActive().GetParts(), 1))
	return r
}

// countHeldOut counts the mistakes of both versions on the training images that are new to the active version. Each bad
// object counts by itself.
func (c *comparison) countHeldOut(r *assayv1.TeachingComparison, v train.Validation) {
	type rows struct{ active, candidate tally.Row }
	type part struct{ image, object int }
	heldOut := map[string]train.HeldOutScore{}
	for _, s := range v.Scores {
		heldOut[s.Name] = s
	}
	byPart := map[part]rows{}
	for _, e := range c.task.New {
		id := c.items[e.Image].ID
		calls, judged := c.calls[id]
		score, scored := heldOut[e.Key()]
		if !scored || !judged || !c.isNew(e) {
			continue
		}
		p := part{image: e.Image}
		isBad := c.items[e.Image].Kind.Truth() != inspection.TruthGood
		byActive := slices.Contains(calls, e.Region)
		if e.Object > 0 {
			byActive = byActive && testset.ObjectAt(c.calledObjects[id], e.Origin.ObjectBox()) >= 0
			if isBad {
				if p.object = e.Object; !e.Origin.Defective() {
					continue // An operator has cleared this object in a bad image.
				}
			}
		}
		byPart[p] = rows{
			active:    byPart[p].active.Join(tally.OfCall(isBad, byActive)),
			candidate: byPart[p].candidate.Join(tally.OfCall(isBad, score.IsCalled())),
		}
	}
	var active, candidate tally.Counts
	isMissed := make([]bool, len(c.items))
	for p, row := range byPart {
		active.Add(row.active)
		candidate.Add(row.candidate)
		isMissed[p.image] = isMissed[p.image] || row.candidate.IsMissed() && !row.active.IsMissed()
	}
	r.NewGood = proto.FromInt(candidate.Good)
	r.NewBad = proto.FromInt(candidate.Bad)
	r.Active.FalseCalls = proto.FromInt(active.FalseCalls)
	r.Active.Missed = proto.FromInt(active.Missed)
	r.Candidate.FalseCalls = proto.FromInt(candidate.FalseCalls)
	r.Candidate.Missed = proto.FromInt(candidate.Missed)
	for i, it := range c.items {
		if isMissed[i] {
			r.MissedHeldOut = append(r.MissedHeldOut, it.ID)
		}
	}
}

func count(b bool) int32 {
	if b {
		return 1
	}
	return 0
}
