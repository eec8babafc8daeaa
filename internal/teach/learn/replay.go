package learn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// call records whether one model version flagged a frame or region, and with what score.
type call struct {
	judged bool    // false if the image is missing or fails the recipe's image checks
	called bool    // the verdict is REVIEW or FAIL
	score  float64 // the highest defect score, 0..1
	detail string  // detail explains why the image failed the recipe's image checks, if it did.
}

// calls contains one model version's results for many frames and regions, keyed by worker.Frame.Key.
type calls map[string]call

// add stores the results from judgement j, for the whole frame and for each of its regions. It does nothing if j is
// nil.
func (all calls) add(id string, j *inspection.Judgement) {
	if j == nil {
		return
	}
	if j.Source != inspection.SourceModel && !j.Misshapen() {
		all[id] = call{detail: j.Detail}
		return
	}
	highest := func(region string, verdict inspection.Verdict) call {
		c := call{judged: true, called: verdict != inspection.Pass}
		// Find the model's highest score. Skip defects that report a wrong number of objects, because their score does
		// not come from the model.
		for _, d := range j.Defects {
			if d.Called == c.called && d.Count == nil && (region == "" || d.Region == region) {
				c.score = max(c.score, d.Score)
			}
		}
		return c
	}
	whole := highest("", j.Verdict)
	// Only the model is being evaluated here. If it found no defect, count the part as passed, even though it failed
	// the check of its length.
	if j.Misshapen() && len(j.Called()) == 0 {
		whole = highest("", inspection.Pass)
		whole.detail = j.Detail
	}
	all[id] = whole
	for _, g := range j.Regions {
		all[worker.Frame{ID: inspection.ResultID(id), Region: g.Name}.Key()] = highest(g.Name, g.Verdict)
	}
}

// replayed collects the results of inspecting stored images again, with both the active and the new (draft) model
// version.
type replayed struct {
	ids           []string
	active, draft calls
	defects       []replay.ReplayImage // the defective images in the recipes' test sets
}

// replay inspects stored frames again with two model versions: the active version, and the new version in the draft
// draftID. It also runs the draft on each recipe's test set, which is required before a release. If draftID is empty,
// only the active version is run.
func (s *Service) replay(ctx context.Context, r round, draftID string, frames []frame) (replayed, error) {
	out := replayed{active: calls{}, draft: calls{}}
	for _, name := range r.recipeNames() {
		requests, err := s.deps.Replays.Requests(ctx, draftID, name)
		if err != nil {
			return out, err
		}
		req := requests[0]
		req.Purpose = replay.ForLearning
		req.By = r.by
		done := map[string]bool{}
		if draftID != "" {
			if err := s.replayOwnSet(ctx, req, r.recipes[name], &out, done); err != nil {
				return out, err
			}
		}
		for _, f := range frames {
			if f.Recipe == name && !done[f.item.ID] {
				done[f.item.ID] = true
				req.Items = append(req.Items, *f.item)
			}
		}
		if len(req.Items) > 0 {
			if _, err := s.runReplay(ctx, req, &out); err != nil {
				return out, err
			}
		}
	}
	return out, nil
}

// replayOwnSet runs the active and the new model version on the recipe's test set. It records in `done` which images
// were judged.
func (s *Service) replayOwnSet(
	ctx context.Context,
	req replay.Request,
	recipe *inspection.Recipe,
	out *replayed,
	done map[string]bool,
) error {
	req.TestSet = recipe.Name
	if recipe.Release == nil && len(req.Replaces) == 0 {
		req.Only = inspection.TruthDefective
	}
	set, _, err := s.deps.TestSets.Items(ctx, recipe.Name)
	if err != nil || set.Defective() == 0 && (req.Only != "" || set.Good() == 0) {
		return err
	}
	images, err := s.runReplay(ctx, req, out)
	for _, im := range images {
		done[im.Item] = im.Draft != nil
		if im.Truth == inspection.TruthDefective && im.Draft != nil {
			out.defects = append(out.defects, im)
		}
	}
	return err
}

// runReplay inspects stored images again, and adds the results to `out`. It fails if an image exists but could not be
// judged, because that image might show a defect that the new model misses.
func (s *Service) runReplay(
	ctx context.Context,
	req replay.Request,
	out *replayed,
) (images []replay.ReplayImage, _ error) {
	r, err := s.deps.Replays.Run(ctx, req)
	if err != nil {
		return nil, err
	}
	out.ids = append(out.ids, r.ID)
	for im, err := range s.deps.Replays.Images(ctx, r.ID) {
		switch {
		case err != nil:
			return nil, err
		case im.State != replay.ImageMissing && (im.Draft == nil || im.Baseline == nil):
			return nil, fmt.Errorf("%w: replay %s could not judge %s (%s): learn again",
				inspection.ErrNotReady, r.ID, im.Name(), im.Problem)
		case im.Draft != nil && im.Draft.Reason == inspection.ReasonModelOutput:
			return nil, fmt.Errorf("%s: %w: %s", im.Name(), inspection.ErrModelOutput, im.Draft.Detail)
		}
		out.active.add(im.Item, im.Baseline)
		out.draft.add(im.Item, im.Draft)
		images = append(images, im)
	}
	return images, nil
}

// checkImages fails if any frame's image is stored on an unreachable node. Without this check, the comparison of the
// model versions would wait minutes for that node.
func (s *Service) checkImages(ctx context.Context, frames []frame) error {
	var ids []inspection.ResultID
	for _, f := range frames {
		if f.file == "" {
			ids = append(ids, f.ID)
		}
	}
	for _, id := range slices.Compact(ids) { // a result's regions are adjacent, so each ID is checked once
		if _, err := testset.ReadImage(ctx, s.deps.Images, id); err != nil && !errors.Is(err, inspection.ErrNotFound) {
			return err
		}
	}
	return nil
}

// include merges the replay results r into the comparison, and returns what the new model version called in each image.
// Defective images that exist only in test sets, such as uploaded files, are added to c.known.
func (c *comparison) include(r replayed, frames []frame, d worker.Draft) calls {
	maps.Copy(c.active, r.active)
	for _, im := range r.defects {
		same := func(f frame) bool { return f.ID == im.Result && f.usable }
		if slices.ContainsFunc(c.known, same) || slices.ContainsFunc(frames, same) && !im.Lost() {
			continue
		}
		// If a training image was cropped from this test image, count only the test image.
		for _, kept := range c.plan.kept {
			if wasCutFrom(kept, im) {
				c.known = slices.DeleteFunc(c.known, func(f frame) bool { return f.file == kept.File })
			}
		}
		f := frame{Frame: worker.Frame{ID: inspection.ResultID(im.Item)}, file: im.File, label: defective}
		c.known = append(c.known, f)
	}
	// For old training images, use the scores from training. These images are already cropped and resized, so they
	// cannot go through a normal inspection.
	for _, im := range c.plan.kept {
		if score, scored := d.Scores[im.File]; scored {
			r.draft[im.File] = callAt(score, teach.ProposedScore)
		}
	}
	return r.draft
}

// wasCutFrom reports whether the training image `kept` was made from the test image im. It compares result IDs or, for
// uploaded files, hashes.
func wasCutFrom(kept models.TrainingImage, im replay.ReplayImage) bool {
	if im.Result != "" {
		return kept.Result == im.Result
	}
	keys := models.ImageKeys(im.Image)
	return slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(kept.Part, key) })
}
