// Package thresholds helps an engineer to tune a recipe's thresholds. It reports how recent parts scored,
// proposes new thresholds, and saves them as a recipe revision. It works from recorded detections, and never runs a
// model.
package thresholds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/models"
)

const (
	defaultParts = 1000
	maxParts     = 10_000
)

// Parts reads inspection records, and is implemented by store.Store. Its method EachRun visits parts with their frames,
// newest first, until visit returns false.
type Parts interface {
	EachRun(ctx context.Context, q trace.RunQuery, visit func(trace.Run, []inspection.Result) bool) error
	// DecidedResults returns a recipe's latest results that an operator reviewed and whose effective verdict is v. Bulk
	// dispositions do not count as reviews.
	DecidedResults(ctx context.Context, recipe string, v inspection.Verdict, limit int) ([]inspection.Result, error)
}

// Catalog reads and changes recipes. catalog.Catalog implements it.
type Catalog interface {
	// Recipe returns a revision of a recipe and its YAML text. Revision 0 means the active revision.
	Recipe(ctx context.Context, name string, revision int) (inspection.RecipeStatus, string, error)
	// RecipeHistory returns a recipe's revisions, the oldest first.
	RecipeHistory(name string) ([]inspection.ConfigRevision, error)
	// ApplyRecipe commits a change, and waits until it is active on this node.
	ApplyRecipe(
		ctx context.Context,
		c inspection.RecipeChange,
	) (active inspection.ConfigRevision, changed bool, err error)
}

// Drafts reads and amends the version that a draft would release. catalog.Catalog implements it.
type Drafts interface {
	Version(ctx context.Context, name, draftID string) (draft.Version, error)
	Amend(ctx context.Context, v draft.Version, a draft.Amendment) (draft.Draft, error)
}

// Deps holds the dependencies of a Service.
type Deps struct {
	Parts   Parts
	Catalog Catalog
	Drafts  Drafts
	// MatchShare is collection.Deps.MatchShare. If it is nil, saving a threshold writes no review share.
	MatchShare func(context.Context, Change) (MatchedShare, error)
	// IsTaught reports whether Assay itself trained a model. For such a model, the proposed threshold aims to flag a
	// set fraction of good parts. IsTaught may be nil.
	IsTaught func(inspection.ModelSelector) bool
	// Models is used to recognise the parts on which a model was trained. It may be nil.
	Models *models.Repository
}

// Service reports scores and saves thresholds. It is safe for concurrent use.
type Service struct{ deps Deps }

// New returns a Service. It does not start any goroutines.
func New(deps Deps) *Service { return &Service{deps: deps} }

// scoresOf reports the scores that are valid for the version v, for the line's parts and the labelled parts.
func (s *Service) scoresOf(
	ctx context.Context,
	q trace.RunQuery,
	v draft.ResolvedRecipe,
	labelled labelledParts,
) (out ScoreReport, err error) {
	last := cmp.Or(q.Limit, defaultParts)
	if last < 1 || last > maxParts {
		return out, fmt.Errorf("%w: last is %d: give 1 to %d parts", inspection.ErrInvalid, last, maxParts)
	}
	r := newRescorer(v.Recipe)
	names := r.classes
	history, err := s.deps.Catalog.RecipeHistory(q.Recipe)
	if err != nil && !errors.Is(err, inspection.ErrUnknownRecipe) { // The draft of a new recipe has no history.
		return out, err
	}
	out = ScoreReport{
		Recipe:  refOf(v.Recipe),
		Model:   v.Model,
		History: describeHistory(history),
		Stopped: map[inspection.ResultID]bool{},
	}
	c := collector{
		catalog:   s.deps.Catalog,
		rescorer:  r,
		report:    &out,
		revisions: map[inspection.RecipeRef]*inspection.Recipe{out.Recipe: v.Recipe},
	}
	c.learned, c.err = s.learnedBy(v.Model)
	var runs []scoredRun
	err = s.deps.Parts.EachRun(ctx, q, func(run trace.Run, results []inspection.Result) bool {
		if run.IsChallengePart {
			return true
		}
		if frames := c.frames(ctx, run, results); frames != nil {
			labelled.match(run, results)
			out.Stopped[run.ID] = slices.ContainsFunc(results, func(r inspection.Result) bool {
				scored := truth.ScoredJudgementIndex(r)
				return scored >= 0 && r.Judgements[scored].Verdict != inspection.Pass
			})
			runs = append(runs, r.scoreRun(names, run, truth.OfPart(run, results), frames))
		}
		out.Parts++
		return out.Parts < last && c.err == nil
	})
	if err := errors.Join(err, c.err); err != nil {
		return out, err
	}
	weakest, err := s.weakestConfirmed(ctx, r)
	for i, name := range names {
		var e evidence
		e.samples, e.rated = oncePerPart(runs, i)
		labelled.addTo(&e, r, name)
		out.Classes = append(out.Classes, s.summarize(r, name, e, weakest[name]))
	}
	return out, err
}

func (s *Service) learnedBy(model inspection.ModelRef) (replay.LearnedImages, error) {
	if s.deps.Models == nil {
		return replay.LearnedImages{}, nil
	}
	return replay.LearnedBy(s.deps.Models, model)
}

func refOf(r *inspection.Recipe) inspection.RecipeRef {
	return inspection.RecipeRef{
		Name:     r.Name,
		Revision: r.Revision,
		Digest:   r.Digest,
	}
}

// collector gathers the recorded scores of inspected parts. It skips, and counts, the parts whose scores are not valid
// for the active recipe and model.
type collector struct {
	catalog  Catalog
	rescorer *rescorer
	report   *ScoreReport
	// revisions caches the recipe revisions loaded so far. A nil value means that the revision could not be read.
	revisions map[inspection.RecipeRef]*inspection.Recipe
	learned   replay.LearnedImages
	err       error
}

// frames returns a part's rescored frames, or nil if the part must be skipped.
func (c *collector) frames(ctx context.Context, run trace.Run, results []inspection.Result) (frames []frame) {
	unscored := func(r inspection.Result) bool { return truth.ScoredJudgementIndex(r) < 0 }
	complete := run.Complete && len(results) >= run.Frames()
	results = withoutRetaken(results)
	if !complete || slices.ContainsFunc(results, unscored) {
		c.report.NotJudged++
		return nil
	}
	for _, r := range results {
		j := r.Judgements[truth.ScoredJudgementIndex(r)]
		if j.Model.Digest != c.report.Model.Digest {
			c.report.OtherModel++
			return nil
		}
		judgedBy := c.revision(ctx, j.Recipe)
		if judgedBy == nil || !sameInput(judgedBy, c.rescorer.recipe, r.Frame.ReferenceKey()) {
			c.report.OtherSettings++
			return nil
		}
		f, ok := c.rescorer.frame(r, judgedBy)
		if !ok {
			c.report.NotJudged++
			return nil
		}
		if judgedBy.SpotCheckEvery > 0 && !c.learned.HasResult(&r) && isFirstOfView(&r, results) {
			f.onLine = lineFrame(r, j, results)
		}
		frames = append(frames, f)
	}
	c.rescorer.locate(frames)
	return frames
}

// sameInput reports whether two revisions preprocess a frame identically.
func sameInput(a, b *inspection.Recipe, template string) bool {
	only := func(r inspection.Recipe) *inspection.Recipe {
		digest := r.Reference.Templates[r.Reference.KeyFor(template)].Digest
		r.Reference.Templates = map[string]inspection.Template{template: {Digest: digest}}
		return &r
	}
	return a == b || a.Name == b.Name && only(*a).SameReference(only(*b))
}

func (c *collector) revision(ctx context.Context, ref inspection.RecipeRef) *inspection.Recipe {
	if r, ok := c.revisions[ref]; ok {
		return r
	}
	c.revisions[ref] = nil
	switch st, _, err := c.catalog.Recipe(ctx, ref.Name, ref.Revision); {
	case errors.Is(err, inspection.ErrNotFound),
		errors.Is(err, inspection.ErrUnknownRecipe),
		errors.Is(err, inspection.ErrInvalid):
	case err != nil:
		c.err = err
	case st.Recipe.Digest == ref.Digest:
		c.revisions[ref] = st.Recipe
	}
	return c.revisions[ref]
}
