package release

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// TestSets reads test sets. testset.Service implements it, and documents the errors.
type TestSets interface {
	Items(ctx context.Context, name string, replaces ...string) (inspection.TestSet, []inspection.TestItem, error)
}

// Replays runs replays and keeps their reports. replay.Service implements it, and documents the errors.
type Replays interface {
	List(ctx context.Context, q inspection.ReplayQuery) ([]inspection.Replay, error)
	Run(ctx context.Context, req inspection.ReplayRequest) (inspection.Replay, error)
	Images(
		ctx context.Context,
		id string,
		states ...inspection.ReplayImageState,
	) iter.Seq2[inspection.ReplayImage, error]
	Keep(ctx context.Context, id string) error
}

// Gate is safe for concurrent use.
type Gate struct {
	sets    TestSets
	replays Replays
}

// New returns a gate. It starts nothing.
func New(sets TestSets, replays Replays) *Gate { return &Gate{sets: sets, replays: replays} }

// Applies reports whether Check has anything to do: a rule is in force, or a recipe has a confirmed defect.
func (g *Gate) Applies(ctx context.Context, trials []inspection.Trial) (bool, error) {
	for _, t := range trials {
		if t.Rule != nil {
			return true, nil
		}
		own, _, err := g.sets.Items(ctx, t.Draft.Recipe.Name, t.Replaces...)
		if err != nil || own.Defective() > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// Check decides on the release of a stored draft by the caller in ctx. It replays what has no current report, and
// waits for that.
//
// The error is an *inspection.HeldError if there is an objection and no override. It wraps ErrForbidden if the
// override needs an admin.
func (g *Gate) Check(
	ctx context.Context,
	d inspection.Draft,
	trials []inspection.Trial,
	a inspection.Approval,
) (consent inspection.Consent, _ error) {
	c := check{Gate: g, draft: d, approval: a}
	if err := c.run(ctx, trials); err != nil {
		return consent, err
	}
	byRule := slices.ContainsFunc(c.objections, func(o objection) bool { return o.ByRule })
	var summaries []string
	for _, o := range c.objections {
		consent.Overridden = append(consent.Overridden, o.Text)
		summaries = append(summaries, o.summary)
	}
	switch {
	case len(c.objections) > 0 && !a.Override:
		return inspection.Consent{}, &inspection.HeldError{
			Draft:      d.ID,
			Objections: consent.Overridden,
			Summaries:  summaries,
			ByRule:     byRule,
			Lost:       c.lost,
			Remedy:     c.remedy(),
		}
	case byRule && access.Caller(ctx).Role != access.Admin:
		return inspection.Consent{}, fmt.Errorf("%w: only an admin can override a release rule (%s): "+
			"ask one to release draft %s", inspection.ErrForbidden, strings.Join(consent.Overridden, "; "), d.ID)
	}
	for _, id := range c.reports {
		if err := g.replays.Keep(ctx, id); err != nil {
			return inspection.Consent{}, err
		}
	}
	consent.Reports = c.reports
	consent.Unchecked = c.unchecked
	return consent, nil
}

// Assess is a dry run of Check without an override. It names the test sets that Check would replay, and keeps no
// report.
func (g *Gate) Assess(
	ctx context.Context,
	d inspection.Draft,
	trials []inspection.Trial,
) (a inspection.Assessment, _ error) {
	c := check{Gate: g, draft: d, dryRun: true}
	if err := c.run(ctx, trials); err != nil {
		return a, err
	}
	a = inspection.Assessment{Pending: c.pending, Reports: c.reports, Unchecked: c.unchecked}
	for _, o := range c.objections {
		a.Objections = append(a.Objections, o.Objection)
	}
	if len(c.objections) > 0 {
		a.Remedy = c.remedy()
	}
	return a, nil
}

// kind says what removes an objection. The first that applies decides the remedy.
type kind uint8

const (
	failsRule kind = iota
	tooSlow
	needsReport
	passesDefects // the only one that is not the rule's
	needsApprover
)

type objection struct {
	inspection.Objection
	kind    kind
	summary string // Text without serials
}

// remedy returns the next step.
func (c *check) remedy() string {
	first := slices.MinFunc(c.objections, func(a, b objection) int { return int(a.kind) - int(b.kind) })
	release := fmt.Sprintf("'assay recipes release %s --reason TEXT", c.draft.ID)
	switch first.kind {
	case failsRule:
		return "correct the change or the test set, or let an admin run " + release + " --override'"
	case tooSlow:
		return fmt.Sprintf("make the change faster, raise the budget, time it again with 'assay replay %s', "+
			"or let an admin run %s --override'", c.draft.ID, release)
	case needsReport:
		return fmt.Sprintf("run 'assay replay %s', and then %s'", c.draft.ID, release)
	case passesDefects:
		return "correct the change, or accept that with " + release + " --override'"
	case needsApprover:
	}
	return "let somebody other than its author run " + release + "' with their own credential"
}
