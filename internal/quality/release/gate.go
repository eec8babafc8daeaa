package release

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// TestSets reads test sets. See the implementation, testset.Service, for the errors.
type TestSets interface {
	Items(ctx context.Context, name string, replaces ...string) (testset.Set, []inspection.TestItem, error)
	Exclusions(ctx context.Context, recipe string, replaces ...string) ([]testset.Exclusion, error)
	MarkNamed(ctx context.Context, recipe string, entry uint64) error
}

// Replays tests a proposed change on stored images, and keeps the reports. See the implementation, replay.Service, for
// the errors.
type Replays interface {
	List(ctx context.Context, q replay.Query) ([]replay.Replay, error)
	Run(ctx context.Context, req replay.Request) (replay.Replay, error)
	Images(
		ctx context.Context,
		id string,
		states ...replay.ImageState,
	) iter.Seq2[replay.ReplayImage, error]
	Keep(ctx context.Context, id string) error
}

// Bindings tracks the cameras on which each recipe has been verified. This matters because some of a recipe's values,
// such as pixels per millimetre, depend on the camera. The methods are documented on binding.Service.
type Bindings interface {
	WouldStop(ctx context.Context, edited *inspection.Recipe) (cameras []string, _ error)
	RecordUsers(ctx context.Context, recipe string) error
}

// Labels checks the training images of taught models against what people say about those parts today, and repeats the
// warnings that teaching gave about those images. See the implementation, teach.Service, for details.
type Labels interface {
	Mislabelled(ctx context.Context, e draft.Effect) ([]inspection.Problem, error)
	UnacceptedWarnings(e draft.Effect) []inspection.Problem
	Forgotten(ctx context.Context, e draft.Effect) ([]inspection.Problem, error)
	StaleThresholds(e draft.Effect) []inspection.Problem
}

// Gate decides whether a proposed change to recipes or models may go into production. It is safe for concurrent use.
type Gate struct {
	sets     TestSets
	replays  Replays
	bindings Bindings
	trials   Trials
	cameras  Cameras
	labels   Labels
	models   Models
}

// New returns a Gate. It starts no goroutines.
func New(
	sets TestSets,
	replays Replays,
	bindings Bindings,
	trials Trials,
	cameras Cameras,
	labels Labels,
	models Models,
) *Gate {
	return &Gate{
		sets:     sets,
		replays:  replays,
		bindings: bindings,
		trials:   trials,
		cameras:  cameras,
		labels:   labels,
		models:   models,
	}
}

// wouldStop returns the cameras that could no longer pass parts if the edited recipe in e were released. It returns
// none for a rollback, which may be urgent and should not be blocked.
func (g *Gate) wouldStop(ctx context.Context, e draft.Effect) ([]string, error) {
	if !e.Edited {
		return nil, nil
	}
	return g.bindings.WouldStop(ctx, e.Draft.Recipe)
}

// Applies reports whether a change needs to go through Check. That is the case if any affected recipe:
//   - has a release rule, an unsafe tool, or a model that can stop no part
//   - gets new camera settings
//   - would stop a camera from passing parts
//   - gets a model that has learned images which it must not learn, or about which teaching has warned
//   - gets a model that has forgotten images, does not fit its thresholds, or sees only a part of a region
//   - has confirmed defects, good images or labelled classes on which the change can be tested
func (g *Gate) Applies(ctx context.Context, effects []draft.Effect) (bool, error) {
	for _, e := range effects {
		if e.Rule != nil || len(e.Risks)+len(e.BlindModels) > 0 || len(viewsWithNewSettings(e)) > 0 {
			return true, nil
		}
		if len(g.labels.UnacceptedWarnings(e)) > 0 {
			return true, nil
		}
		if cameras, err := g.wouldStop(ctx, e); err != nil || len(cameras) > 0 {
			return err == nil, err
		}
		if problems, err := g.labels.Mislabelled(ctx, e); err != nil || len(problems) > 0 {
			return err == nil, err
		}
		if objections, err := g.modelObjections(ctx, e); err != nil || len(objections) > 0 {
			return err == nil, err
		}
		own, items, err := g.sets.Items(ctx, e.Draft.Recipe.Name, e.Replaces...)
		if err != nil || own.Defective() > 0 || canRaiseFalseCalls(e, own) || len(labelledClasses(e, items)) > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// Check decides whether the caller in ctx may release draft d, and returns a *draft.GateError if not. It first replays
// any test set that has no up-to-date report, and waits for the result.
//
// req.Override forces the release. Some objections can be overridden only by an admin, and give other callers
// ErrForbidden. req.Accept lifts only the objections that it names, or those to the images that it names (ADR 0074).
func (g *Gate) Check(
	ctx context.Context,
	d draft.Draft,
	effects []draft.Effect,
	req draft.ReleaseRequest,
) (none draft.GateResult, _ error) {
	c := check{Gate: g, draft: d, release: req}
	if err := c.run(ctx, effects); err != nil {
		return none, err
	}
	byRule := slices.ContainsFunc(c.objections, func(o objection) bool { return o.ByRule })
	var texts, summaries []string
	for _, o := range c.objections {
		texts = append(texts, o.Text)
		summaries = append(summaries, o.summary)
	}
	switch {
	case len(c.objections) > 0 && !req.Override:
		return none, &draft.GateError{
			Draft:      d.ID,
			Objections: texts,
			Summaries:  summaries,
			ByRule:     byRule,
			Lost:       c.lost,
			Remedy:     c.remedy(),
		}
	case byRule && access.Caller(ctx).Role != access.Admin:
		return none, fmt.Errorf("%w: only an admin can override these objections (%s): "+
			"ask one to release draft %s", inspection.ErrForbidden, strings.Join(texts, "; "), d.ID)
	}
	for _, recipe := range c.stopping {
		if err := g.bindings.RecordUsers(ctx, recipe); err != nil {
			return none, err
		}
	}
	for _, id := range c.reports {
		if err := g.replays.Keep(ctx, id); err != nil {
			return none, err
		}
	}
	return c.result(), nil
}

// DryRun is like Check without an override, but has no side effects. Instead of running the test sets that are still
// outstanding, it lists them in the result.
func (g *Gate) DryRun(
	ctx context.Context,
	d draft.Draft,
	effects []draft.Effect,
) (draft.GateResult, error) {
	c := check{Gate: g, draft: d, dryRun: true}
	if err := c.run(ctx, effects); err != nil {
		return draft.GateResult{}, err
	}
	return c.result(), nil
}

func (c *check) result() draft.GateResult {
	r := draft.GateResult{Pending: c.pending, Reports: c.reports, Unchecked: c.unchecked, Notes: c.notes}
	r.Accepted = c.accepted
	for _, o := range c.objections {
		r.Objections = append(r.Objections, o.Objection)
	}
	if len(c.objections) > 0 {
		r.Remedy = c.remedy()
	}
	return r
}

// kind classifies why the gate blocks a draft. Each kind has its own advice for the user. If several kinds apply, only
// the advice for the lowest one is shown.
type kind uint8

const (
	mislabelled kind = iota
	failsRule
	needsTrial
	tooSlow
	needsReport
	// passesDefects means that the change may let defects through. A user need not be an admin to override this
	// objection.
	passesDefects
	needsApprover
)

type objection struct {
	draft.Objection
	kind    kind
	summary string // summary is the objection's Text without the serial numbers of parts.
}

// remedy returns advice on how to resolve the objections.
func (c *check) remedy() string {
	first := slices.MinFunc(c.objections, func(a, b objection) int { return int(a.kind) - int(b.kind) })
	release := fmt.Sprintf("'assay recipes release %s --reason TEXT", c.draft.ID)
	switch first.kind {
	case mislabelled:
		return "teach the product again, or let an admin run " + release + " --override'"
	case failsRule:
		return "correct the change or the test set, or let an admin run " + release + " --override'"
	case needsTrial:
		return "try an image of a good part in the recipe editor's tab Camera, and then run " + release + "'"
	case tooSlow:
		return fmt.Sprintf("make the change faster, raise the budget, time it again with 'assay replay %s', "+
			"or let an admin run %s --override'", c.draft.ID, release)
	case needsReport:
		return fmt.Sprintf("run 'assay replay %s', and then %s'", c.draft.ID, release)
	case passesDefects:
		return c.consentRemedy(release)
	case needsApprover:
	}
	return "let somebody other than its author run " + release + "' with their own credential"
}
