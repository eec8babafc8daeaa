// Package collection joins teaching, testing and the choice of a threshold on one set of images, which is the recipe's
// own test set (ADR 0136). It stores nothing itself: package testset has the images, package replay has their
// judgements, and a model's manifest has the held-out scores of taught images.
package collection

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/editor"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Catalog reads and amends the versions of a product. It is implemented and documented by catalog.Catalog.
type Catalog interface {
	thresholds.Drafts
	Unsaved(ctx context.Context, req draft.Request) (_ draft.ResolvedRecipe, missing []string, _ error)
	SaveDraft(ctx context.Context, req draft.Request) (draft.Draft, error)
}

// Deps holds the dependencies of the feature.
type Deps struct {
	Catalog    Catalog
	Models     *models.Repository
	Sets       *testset.Service
	Replays    *replay.Service
	Learner    *teach.Service
	Trials     *editor.Service
	Thresholds *thresholds.Service
}

// image is an item of a collection with its test result.
type image struct {
	item inspection.TestItem
	// Image is the result that counts in the test. For a bad image, it leaves out the defects that are not the confirmed
	// one, so its Verdict can be PASS although the recipe stops the image.
	thresholds.Image
	verdict inspection.Verdict // verdict is what the recipe makes of the image, with all of its defects.
	source  thresholds.Source
	heldOut []inspection.Defect
	// answers has a classifier's held-out class for each region or object of the image that the classifier has learned.
	answers []inspection.Defect
	// relabelled is true if a model has learned the image with another label than it has now.
	relabelled bool
	fitted     bool               // fitted is true if the image has chosen settings or limits of the version.
	kept       replay.ReplayImage // kept is the outcome of the automatic test.
	// classes contains the labelled class of each region that the version sorts.
	classes      map[string]inspection.SortClass
	objectLabels map[string][]inspection.ClassLabel // objectLabels has the labelled objects of each region.
	// marks has the boxes that the page draws on the image. See thresholds.Scorer.Marks.
	marks []inspection.Box
	// markedObjects is the number of bad objects that are marked in the image, and missedObjects the number of those that
	// are not found. Both are 0 unless the version checks objects. Image is then the result for the weakest of them.
	markedObjects, missedObjects int
}

// row returns how the image counts, once it has been judged.
func (im image) row() tally.Row {
	return tally.Row{
		Truth:         im.item.Kind.Truth(),
		Verdict:       im.Verdict,
		MarkedObjects: im.markedObjects,
		MissedObjects: im.missedObjects,
	}
}

func (im image) outcome() assayv1.TestOutcome {
	switch row := im.row(); {
	case im.kept.State == replay.ImageOpen:
		return assayv1.TestOutcome_TEST_OUTCOME_PENDING
	case row.Truth == inspection.TruthUndecided:
		return assayv1.TestOutcome_TEST_OUTCOME_UNLABELLED
	case im.Verdict == inspection.Undetermined:
		return assayv1.TestOutcome_TEST_OUTCOME_NOT_JUDGED
	case row.IsMissed():
		return assayv1.TestOutcome_TEST_OUTCOME_MISSED
	case row.IsFalseCall():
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

// scoreSource returns the judgements of the automatic test. It is replay.Service.KeptScores, or Deps.scoreMore.
type scoreSource func(context.Context, replay.Request) (replay.Scores, error)

// evaluate returns the results for the images that the caller may see. Every image goes through the whole recipe, also
// if it has a held-out score, because the image limits or the locator may refuse it.
func (d Deps) evaluate(ctx context.Context, r request, scores scoreSource) (out result, err error) {
	if out.version, err = d.version(ctx, r); err != nil {
		return out, err
	}
	v := out.version
	if out.taught, err = d.taughtModels(v); err != nil {
		return out, err
	}
	_, items, err := d.Sets.Items(ctx, v.Recipe.Name)
	if err != nil {
		return out, err
	}
	req := replay.RequestFor(v.Draft.ID, draft.Effect{Draft: v.ResolvedRecipe})
	req.ScoreKey = scoreKey(v)
	for _, it := range items {
		if it.VisibleTo(access.Caller(ctx).Lines) {
			out.images = append(out.images, image{item: it})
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
	if !thresholds.CanRescore(v.Recipe) {
		checks = v.Recipe.Digest
	}
	// The number is the format of the stored results. Raise it when they get further content.
	return "2/" + checks + "/" + v.Model.Digest + "/" + v.Binding
}

// refused returns the images with the given label that the recipe could not inspect properly. Such an image is
// UNDETERMINED, unless a defect fails it as well.
func (r result) refused(label inspection.Truth) (images []image) {
	for _, im := range r.images {
		if j := im.kept.Draft; j != nil && j.Source == inspection.SourceRule && im.item.Kind.Truth() == label {
			images = append(images, im)
		}
	}
	return images
}

// score gives each image its verdict, and sorts the mistakes to the front.
func (r *result) score(kept replay.Scores) {
	r.problem = kept.Problem
	learned := r.learnedCrops()
	scorer := thresholds.NewScorer(r.version.Recipe)
	for i := range r.images {
		im := &r.images[i]
		im.kept = kept.Images[im.item.ID]
		im.Image = thresholds.Image{Verdict: inspection.Undetermined, Score: inspection.NoScore}
		im.classes = testset.ClassesOf(im.item, r.version.Recipe)
		im.objectLabels = testset.AllObjectLabels(im.item, r.version.Recipe)
		im.fitted = r.version.Recipe.WasFittedTo(im.item.ID)
		im.setSource(learned)
		if j := im.kept.Draft; j != nil {
			im.scoreWith(scorer, *j, im.withHeldOutAnswers(r.version.Recipe, *j))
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

// parts returns the parts that have scores, which excludes those whose images are all refused.
func (r result) parts() []thresholds.Part {
	return slices.DeleteFunc(r.countedParts(), func(p thresholds.Part) bool {
		return p.Row.Verdict == inspection.Undetermined
	})
}

// countedParts groups the labelled and tested images by physical part. A bad part is represented only by its bad images,
// so that a false call on its good side does not count as finding the defect. A refused image represents its part only
// if no other image with its label could be judged, because it may have been taken again.
func (r result) countedParts() (all []thresholds.Part) {
	rank := func(im *image) int {
		n := slices.Index(sources, im.source)
		if im.Verdict == inspection.Undetermined {
			n += len(sources)
		}
		if !im.row().IsBad() {
			n += 2 * len(sources)
		}
		return n
	}
	byPart := map[string][]*image{}
	keys := map[string][]string{}
	for i := range r.images {
		im := &r.images[i]
		keys[im.item.Part] = append(keys[im.item.Part], testset.PartKeys(im.item)...)
		if im.kept.Draft != nil && im.item.Kind != inspection.TestUndecided {
			byPart[im.item.Part] = append(byPart[im.item.Part], im)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byPart)) {
		first := slices.MinFunc(byPart[id], func(a, b *image) int { return rank(a) - rank(b) })
		p := thresholds.Part{
			ID:       id,
			Name:     cmp.Or(first.item.File, first.item.Serial),
			Truth:    first.item.Kind.Truth(),
			Source:   first.source,
			Keys:     keys[id],
			Selected: first.item.Kind == inspection.TestFalseCall && !first.item.Pinned,
		}
		for _, im := range byPart[id] {
			if rank(im) == rank(first) {
				p.Images = append(p.Images, im.Image)
				p.Row = p.Row.Join(im.row())
			}
		}
		all = append(all, p)
	}
	return all
}
