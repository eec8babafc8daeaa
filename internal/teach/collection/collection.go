// Package collection joins teaching, testing and the choice of a threshold on one set of images, which is the recipe's
// own test set (ADR 0136). It stores nothing itself: package testset has the images, package replay has the scores of
// test images, and a model's manifest has the held-out scores of taught images.
package collection

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/learn"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/internal/teach/trial"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Deps holds the dependencies of the feature.
type Deps struct {
	Catalog    thresholds.Drafts
	Models     *models.Repository
	Sets       *testset.Service
	Replays    *replay.Service
	Learner    *learn.Service
	Trials     *trial.Service
	Thresholds *thresholds.Service
}

// image is an item of a collection with its test result.
type image struct {
	item inspection.TestItem
	thresholds.Image
	source  thresholds.Source
	heldOut []inspection.Defect
	// kept is the outcome of the automatic test. It is zero if the held-out score makes that test unnecessary.
	kept replay.ReplayImage
}

func (im image) outcome() assayv1.TestOutcome {
	switch label := im.item.Kind.Truth(); {
	case im.kept.State == replay.ImageOpen:
		return assayv1.TestOutcome_TEST_OUTCOME_PENDING
	case label == inspection.TruthUndecided:
		return assayv1.TestOutcome_TEST_OUTCOME_UNLABELLED
	case im.Verdict == inspection.Undetermined:
		return assayv1.TestOutcome_TEST_OUTCOME_NOT_JUDGED
	case label == inspection.TruthDefective && im.Verdict == inspection.Pass:
		return assayv1.TestOutcome_TEST_OUTCOME_MISSED
	case label == inspection.TruthGood && im.Verdict != inspection.Pass:
		return assayv1.TestOutcome_TEST_OUTCOME_FLAGGED
	}
	return assayv1.TestOutcome_TEST_OUTCOME_CORRECT
}

// result says how one version of a product does on its collection.
type result struct {
	version draft.Version
	taught  map[string]*models.Model // the taught models, by tool
	images  []image                  // the mistakes first
	problem string
}

// request names a version of a product.
type request interface {
	GetRecipe() string
	GetDraft() string
}

func (d Deps) version(ctx context.Context, r request) (none draft.Version, _ error) {
	if r.GetRecipe() == "" || r.GetDraft() != "" && !draft.IsID(r.GetDraft()) {
		return none, fmt.Errorf("%w: recipe or draft is wrong: name a recipe, and at most the 12 digits of a draft",
			inspection.ErrInvalid)
	}
	if err := inspection.ValidName("recipe", r.GetRecipe()); err != nil {
		return none, err
	}
	return d.Catalog.Version(ctx, r.GetRecipe(), r.GetDraft())
}

// taughtModels returns the models of v that Assay has taught, by tool.
func (d Deps) taughtModels(v draft.Version) (map[string]*models.Model, error) {
	byTool := map[string]*models.Model{}
	for _, tool := range v.Recipe.ModelTools() {
		ref := v.Recipe.ModelOf(tool, v.Model)
		m, err := d.Models.Get(ref.Name, ref.Version)
		if err != nil {
			return nil, err
		}
		if len(m.TrainingImages()) > 0 {
			byTool[tool] = m
		}
	}
	return byTool, nil
}

// evaluate returns the results for the images that the caller may see. It gets the scores from the function `scores`,
// which is replay.Service.KeptScores or ScoreMore.
func (d Deps) evaluate(
	ctx context.Context,
	r request,
	scores func(context.Context, replay.Request) (replay.Scores, error),
) (out result, err error) {
	if out.version, err = d.version(ctx, r); err != nil {
		return out, err
	}
	v := out.version
	if out.taught, err = d.taughtModels(v); err != nil {
		return out, err
	}
	items, err := d.Learner.Collection(ctx, v.Recipe)
	if err != nil {
		return out, err
	}
	req := replay.RequestFor(v.Draft.ID, draft.Effect{Draft: v.ResolvedRecipe})
	req.ScoreKey = scoreKey(v)
	learned := out.learnedImages()
	for _, it := range items {
		if !it.VisibleTo(access.Caller(ctx).Lines) {
			continue
		}
		im := newImage(it, learned)
		out.images = append(out.images, im)
		// With tools, the held-out scores may cover only some of the regions.
		if len(im.heldOut) == 0 || len(v.Recipe.Tools) > 0 {
			req.Items = append(req.Items, it)
		}
	}
	kept, err := scores(ctx, req)
	out.score(kept)
	return out, err
}

// scoreKey returns a key that is the same for all versions that give an image the same scores.
func scoreKey(v draft.Version) string {
	checks, _ := recipe.SplitDigest(v.Source.Revision())
	if v.Recipe.MaxCandidates == 0 { // No score below the threshold is kept, so another threshold needs a new test.
		checks = v.Recipe.Digest
	}
	return checks + "/" + v.Model.Digest + "/" + v.Binding
}

// learnedImages returns the held-out scores of the training images, by their learn.TrainingKeys. A key has no scores
// if the manifest has none, or if the recipe no longer has the image's region.
func (r result) learnedImages() map[string][]inspection.Defect {
	toolOf := map[string]string{}
	for _, g := range r.version.Recipe.Regions {
		toolOf[g.Name] = g.Tool
	}
	learned := map[string][]inspection.Defect{}
	for tool, m := range r.taught {
		for _, im := range m.Manifest.Training.Images {
			var scores []inspection.Defect
			if im.HeldOutScore > 0 && (tool == "" || toolOf[im.Region] == tool) {
				class := taught.Anomaly
				if slices.Contains(m.Manifest.Labels, im.Class) {
					class = im.Class
				}
				scores = []inspection.Defect{{Tool: tool, Region: im.Region, Class: class, Score: im.HeldOutScore}}
			}
			for _, key := range learn.TrainingKeys(im) {
				learned[key] = append(learned[key], scores...)
			}
		}
	}
	return learned
}

func newImage(it inspection.TestItem, learned map[string][]inspection.Defect) image {
	im := image{item: it, source: thresholds.SourceChosen}
	if it.FromProduction() {
		im.source = thresholds.SourceRecorded
	}
	for _, key := range testset.PartKeys(it) {
		if _, found := learned[key]; found {
			im.source = thresholds.SourceLearned
		}
	}
	// A held-out score belongs to one image, and not to the other images of its part.
	for _, key := range append(models.ImageKeys(it.Image), it.ID) {
		if len(learned[key]) > 0 {
			im.heldOut = learned[key]
			im.source = thresholds.SourceHeldOut
		}
	}
	return im
}

// score gives each image its verdict, and sorts the mistakes to the front.
func (r *result) score(kept replay.Scores) {
	r.problem = kept.Problem
	scorer := thresholds.NewScorer(r.version.Recipe)
	for i := range r.images {
		im := &r.images[i]
		im.kept = kept.Images[im.item.ID]
		im.Image = thresholds.Image{Verdict: inspection.Undetermined, Score: inspection.NoScore}
		if j := im.kept.Draft; im.kept.State == "" || j != nil && j.Verdict != inspection.Undetermined {
			im.Image = scorer.Score(im.item.Frame.View, j, im.heldOut)
		}
	}
	slices.SortFunc(r.images, func(a, b image) int {
		return cmp.Or(
			cmp.Compare(a.outcome(), b.outcome()),
			cmp.Compare(b.Score, a.Score),
			cmp.Compare(a.item.Name(), b.item.Name()),
			cmp.Compare(a.item.ID, b.item.ID),
		)
	})
}

// sources lists the sources of a collection's scores. A part with images from several counts for the first of them.
var sources = []thresholds.Source{
	thresholds.SourceHeldOut, thresholds.SourceLearned, thresholds.SourceChosen, thresholds.SourceRecorded,
}

// parts groups the labelled and judged images by physical part. A bad part is represented only by its bad images, so
// that a false call on its good side does not count as finding the defect.
func (r result) parts() (all []thresholds.Part) {
	rank := func(im *image) int {
		if im.item.Kind.Truth() == inspection.TruthDefective {
			return slices.Index(sources, im.source) - len(sources)
		}
		return slices.Index(sources, im.source)
	}
	byPart := map[string][]*image{}
	keys := map[string][]string{}
	for i := range r.images {
		im := &r.images[i]
		keys[im.item.Part] = append(keys[im.item.Part], testset.PartKeys(im.item)...)
		if im.Verdict != inspection.Undetermined && im.item.Kind != inspection.TestUndecided {
			byPart[im.item.Part] = append(byPart[im.item.Part], im)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byPart)) {
		first := slices.MinFunc(byPart[id], func(a, b *image) int { return rank(a) - rank(b) })
		p := thresholds.Part{
			ID:     id,
			Name:   cmp.Or(first.item.File, first.item.Serial),
			Truth:  first.item.Kind.Truth(),
			Source: first.source,
			Keys:   keys[id],
		}
		for _, im := range byPart[id] {
			if rank(im) == rank(first) {
				p.Images = append(p.Images, im.Image)
			}
		}
		all = append(all, p)
	}
	return all
}
