package release

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// maxReports limits the search for an earlier test report that can be reused. Only this many of a recipe's latest
// reports are read.
const maxReports = 1000

// maxSlowdown applies if the active recipe already exceeds its time budget. A draft may then exceed the budget too, but
// may take at most maxSlowdown times as long as the active recipe.
const maxSlowdown = 1.2

// check collects the reasons why a draft must not go into production.
type check struct {
	*Gate
	draft   draft.Draft
	release draft.ReleaseRequest
	dryRun  bool // dryRun is true if the check may only read existing test reports, and must not start new tests.

	objections []objection
	reports    []string // reports lists the IDs of the test reports that this check has used.
	// unchecked describes the confirmed defects that could not be tested because their images are gone.
	unchecked []inspection.Problem
	pending   []string // pending lists the test sets that a dry run skipped because they have no up-to-date report.
	stopping  []string // stopping names the edited recipes with which some camera could no longer pass any part.
	accepted  []string // See draft.GateResult.Accepted.
	lost      int
	notes     []inspection.Problem

	// The remaining fields apply to the recipe being checked.
	//
	// request is the template for the recipe's test requests. Each test fills in which images to use.
	request replay.Request
	budget  time.Duration // budget is the time that the draft's recipe allows for one frame.
	// ownRead caches the replay of the recipe's own test set, which is collected from dispositions. It is zero until
	// the method `rule` or requireSameClasses sets it.
	ownRead replay.Replay
	done    []replay.Replay // the recipe's completed replays, newest first
}

// evidence backs up an objection to a release with a replay's report, and the number of offending images in it. It is
// zero if the objection is not based on a replay.
type evidence struct {
	report replay.Replay
	count  int
}

// object records a reason to block the draft, and returns the new entry.
func (c *check) object(k kind, cause draft.ObjectionCause, e evidence, p inspection.Problem) *objection {
	p = c.about(p)
	if e.count > 0 {
		p = p.With("count", e.count).With("test_set", e.report.TestSet)
	}
	o := objection{kind: k, summary: p.Text}
	o.Objection = draft.Objection{
		Recipe:  c.request.Recipe(),
		Cause:   cause,
		Problem: p,
		ByRule:  k != passesDefects,
		Count:   e.count,
		Report:  e.report.ID,
		TestSet: e.report.TestSet,
	}
	c.objections = append(c.objections, o)
	return &c.objections[len(c.objections)-1]
}

// about makes the recipe that is being checked the subject of p.
func (c *check) about(p inspection.Problem) inspection.Problem {
	return p.Prefixed("recipe "+c.request.Recipe()+" ").With("recipe", c.request.Recipe())
}

func (c *check) run(ctx context.Context, effects []draft.Effect) error {
	for _, e := range effects {
		err := c.effect(ctx, e)
		if err == nil {
			err = c.requireValidLabels(ctx, e)
		}
		if err == nil {
			err = c.requireFittingModels(ctx, e)
		}
		if err == nil {
			err = c.nameExclusions(ctx, e)
		}
		if err == nil {
			err = c.stoppedCameras(ctx, e)
		}
		if err == nil {
			c.repeatTeachingWarnings(e)
			c.unsettableCameras(e)
			err = c.untriedSettings(ctx, e)
		}
		if err != nil {
			return fmt.Errorf("check recipe %s: %w", e.Draft.Recipe.Name, err)
		}
	}
	return nil
}

func (c *check) effect(ctx context.Context, e draft.Effect) (err error) {
	c.request = replay.RequestFor(c.draft.ID, e)
	c.request.Purpose = replay.ForRelease
	c.request.By = c.release.By
	c.budget = e.Draft.Recipe.Budget
	c.ownRead = replay.Replay{}
	if len(e.Drops) > 0 {
		k := passesDefects
		if e.Rule != nil {
			k = failsRule
		}
		p := inspection.Problemf("GATE_DROPS_TEST_SETS",
			"would no longer replace %s, and so lose the inherited test sets", strings.Join(e.Drops, ", ")).
			With("recipes", strings.Join(e.Drops, ", "))
		c.object(k, draft.ObjectionDropsTestSets, evidence{}, p)
	}
	for _, risk := range e.Risks {
		c.object(passesDefects, draft.ObjectionUnsafeTool, evidence{}, risk.Prefixed("has the unsafe "))
	}
	for _, p := range e.BlindModels {
		c.object(passesDefects, draft.ObjectionUnsafeTool, evidence{}, p)
	}
	if e.Rule != nil && c.release.Unattended {
		p := inspection.Problemf("GATE_NEEDS_PERSON",
			"has a release rule, so a person must release the change")
		c.object(needsReport, draft.ObjectionNoReport, evidence{}, p)
		return nil
	}
	c.done = nil
	for _, recipe := range append([]string{c.request.Recipe()}, e.Replaces...) {
		q := replay.Query{Recipe: recipe, State: replay.Done, NoAutomatic: true, Limit: maxReports}
		done, err := c.replays.List(ctx, q)
		if err != nil {
			return err
		}
		c.done = append(c.done, done...)
	}
	own, items, err := c.sets.Items(ctx, c.request.Recipe(), e.Replaces...)
	if err != nil {
		return err
	}
	if e.Rule != nil {
		if e.Rule.OtherApprover {
			c.approver(ctx)
		}
		sets, err := c.replayedSets(ctx, own)
		if err != nil {
			return err
		}
		if len(sets) == 0 {
			p := inspection.Problemf("GATE_NO_REPORT",
				"has the rule %s, and the change has no report on a test set", e.Rule)
			c.object(needsReport, draft.ObjectionNoReport, evidence{}, p)
			// The draft is now blocked, so skip the remaining checks. A forced release still runs them, to record which
			// defects the draft would miss.
			if !c.release.Override {
				return nil
			}
		} else if err := c.rule(ctx, e.Rule, sets); err != nil {
			return err
		}
	}
	if err := c.requireSameClasses(ctx, e, own, items); err != nil {
		return err
	}
	if err := c.limitFalseCalls(ctx, e, own, items); err != nil {
		return err
	}
	return c.confirmedDefects(ctx, e, own, items)
}

// requireValidLabels blocks a draft whose model has learned an image with a label that no longer holds. A replay cannot
// show that: for example, a part that was scrapped in bulk has no image in a test set.
func (c *check) requireValidLabels(ctx context.Context, e draft.Effect) error {
	problems, err := c.labels.Mislabelled(ctx, e)
	for _, p := range problems {
		c.object(mislabelled, draft.ObjectionMislabelled, evidence{}, p)
	}
	return err
}

// repeatTeachingWarnings blocks a draft whose model may pass defects according to its own teaching. Any stored version
// can be put into a draft, so the person who releases it may never have seen that warning.
func (c *check) repeatTeachingWarnings(e draft.Effect) {
	for _, p := range c.labels.UnacceptedWarnings(e) {
		c.object(passesDefects, draft.ObjectionTeachingWarning, evidence{}, p)
	}
}

// stoppedCameras blocks a draft that would keep some camera from passing any part. That happens if the draft changes a
// value, such as a scale or colour, that a person must first confirm for each camera.
func (c *check) stoppedCameras(ctx context.Context, e draft.Effect) error {
	cameras, err := c.wouldStop(ctx, e)
	if len(cameras) > 0 {
		c.stopping = append(c.stopping, e.Draft.Recipe.Name)
		p := inspection.Problemf("GATE_NEEDS_KNOWN_PART",
			"would pass no part at %s until a known part confirms its new scale, tolerance, calibration, "+
				"camera settings, colour or grey levels there, so have such a part ready", strings.Join(cameras, ", ")).
			With("cameras", strings.Join(cameras, ", ")).
			With("station", path.Dir(cameras[0]))
		c.object(passesDefects, draft.ObjectionUnsafeTool, evidence{}, p)
	}
	return err
}

// approver enforces that a second person approves the change. The author and the caller must be different users, and
// both must be authenticated. A self-declared name is not enough.
func (c *check) approver(ctx context.Context) {
	const needsAnother = "needs another approver than the draft's author, %s"
	switch name, ok := access.Caller(ctx).Identity(); {
	case !ok:
		p := inspection.Problemf("GATE_NO_IDENTITY",
			"needs two persons with a key or an account, and you have used none")
		c.object(needsApprover, draft.ObjectionNoIdentity, evidence{}, p)
	case !c.draft.Authenticated:
		p := inspection.Problemf("GATE_NO_AUTHOR", needsAnother, c.draft.Author)
		c.object(needsApprover, draft.ObjectionNoSecondPerson, evidence{}, p)
	case strings.EqualFold(name, c.draft.Author):
		p := inspection.Problemf("GATE_IS_AUTHOR", needsAnother, c.draft.Author).With("author", c.draft.Author)
		c.object(needsApprover, draft.ObjectionNoSecondPerson, evidence{}, p)
	}
}

// replayedSets returns the test sets that the draft must pass, or nil if the draft has never been replayed on a test
// set. They are:
//   - every set on which this draft was replayed, so that the author cannot just pick the easiest;
//   - every set on which another draft of the active revision was replayed, so that a trivial edit does not escape a
//     hard set;
//   - `own`, the set collected from dispositions, if it contains a defect.
func (c *check) replayedSets(ctx context.Context, own testset.Set) (sets []testset.Set, _ error) {
	var names []string
	replayed := false
	active := c.request.Baseline.Key()
	for _, r := range c.done {
		if r.TestSet == "" || r.Only != "" {
			continue
		}
		same := r.Draft.Key() == c.request.Draft.Key()
		replayed = replayed || same
		if same || r.Baseline.Key() == active && r.Draft.Key() != active {
			name := r.TestSet
			if of := inspection.TestSetRecipe(name); slices.Contains(c.request.Replaces, of) {
				// The test set belongs to an old recipe that this recipe replaces. This recipe inherits the set, so
				// look it up under the new recipe's name.
				name = c.request.Recipe() + strings.TrimPrefix(name, of)
			}
			names = append(names, name)
		}
	}
	if !replayed {
		return nil, nil
	}
	if own.Defective() > 0 {
		names = append(names, own.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		set, _, err := c.sets.Items(ctx, name, c.request.Replaces...)
		// Skip a deleted set. The audit log has a record of the deletion.
		if errors.Is(err, inspection.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		sets = append(sets, set)
	}
	return sets, nil
}

// rule checks the draft against rule.MaxEscapes and rule.MaxFalseCalls on each test set.
//
// If all the escapes in the recipe's own test set are regressions, rule leaves them for confirmedDefects to report,
// because its message names the images.
func (c *check) rule(ctx context.Context, rule *inspection.ReleaseRule, sets []testset.Set) error {
	var defective, good int
	complete := true
	for _, set := range sets {
		r, err := c.report(ctx, set, "", failsRule)
		// A dry run has no report for this set. Go on to check the other sets.
		if err == nil && r.Report == nil && c.dryRun {
			complete = false
			continue
		}
		if err != nil || r.Report == nil {
			return err
		}
		if set.Own() {
			c.ownRead = r
		}
		all := r.Report.All
		refused, err := c.newlyRefused(ctx, r)
		if err != nil {
			return err
		}
		// Some defects could not be tested, because the image is gone or the edited recipe cannot judge it. To be safe,
		// count these defects as missed.
		unproven := max(set.Defective()-all.Defective, 0) + refused
		missed := all.Draft.Missed + unproven
		if onlyLost := set.Own() && missed == r.Report.Lost; missed > rule.MaxEscapes && !onlyLost {
			note := ""
			if unproven > 0 {
				note = fmt.Sprintf(" (%d of them have no image that it can judge)", unproven)
			}
			p := inspection.Problemf("GATE_ESCAPES",
				"allows %d escapes, and report %s has %d among the %d defects of test set %s%s",
				rule.MaxEscapes, r.ID, missed, r.Report.BadParts(set.Defective()), set.Name, note)
			c.object(failsRule, draft.ObjectionEscapes, evidence{r, missed}, p)
		}
		// Count false calls only on images that the model was not trained on. Even a poor model passes its own training
		// images.
		calls := r.Report.Unseen.Draft.FalseCalls
		if calls.Of > 0 && float64(calls.Count)/float64(calls.Of) > rule.MaxFalseCalls+1e-12 {
			p := inspection.Problemf("GATE_FALSE_CALLS",
				"allows %.4g%% false calls, and report %s has %d among the %d good images of test set %s",
				100*rule.MaxFalseCalls, r.ID, calls.Count, calls.Of, set.Name)
			c.object(failsRule, draft.ObjectionFalseCalls, evidence{r, calls.Count}, p)
		}
		if r.Report.Unjudged > 0 {
			p := inspection.Problemf("GATE_NOT_JUDGED",
				"needs a complete report, and %s could not judge %d images", r.ID, r.Report.Unjudged)
			c.object(failsRule, draft.ObjectionNotJudged, evidence{r, r.Report.Unjudged}, p)
		}
		defective += all.Defective - all.Draft.Refused
		good += calls.Of
	}
	if complete {
		c.requireImages(rule, defective, good)
	}
	return nil
}

// requireImages blocks the change if the test sets lack the images for a meaningful test. At least one defective image
// is required. If the rule limits false calls, a good image is required too.
func (c *check) requireImages(rule *inspection.ReleaseRule, defective, good int) {
	if defective == 0 {
		p := inspection.Problemf("GATE_NO_DEFECTS",
			"needs a report with defects, and no replayed test set has one")
		c.object(failsRule, draft.ObjectionNoDefects, evidence{}, p)
	}
	if good == 0 && rule.MaxFalseCalls < 1 {
		p := inspection.Problemf("GATE_NO_GOOD_IMAGES",
			"limits false calls, and no replayed test set has a good image that is new to the model")
		c.object(failsRule, draft.ObjectionNoGoodImages, evidence{}, p)
	}
}

// newlyRefused counts the defective images that become UNDETERMINED because of the proposed change. Images that are
// already UNDETERMINED with the active recipe do not count. Such images are normal: every line produces some dark or
// blurred frames, which operators then mark as bad.
func (c *check) newlyRefused(ctx context.Context, r replay.Replay) (n int, _ error) {
	if r.Report.All.Draft.Refused == 0 {
		return 0, nil
	}
	for im, err := range c.replays.Images(ctx, r.ID) {
		if err != nil {
			return 0, err
		}
		if im.Row(im.Draft).IsRefusedBad() && !im.Row(im.Baseline).IsRefusedBad() {
			n++
		}
	}
	return n, nil
}

// report is like findOrRun, but also bases the gate's result on the report.
func (c *check) report(
	ctx context.Context,
	set testset.Set,
	only inspection.Truth,
	k kind,
) (replay.Replay, error) {
	r, err := c.findOrRun(ctx, set, only, k)
	if err == nil && r.Report != nil && !slices.Contains(c.reports, r.ID) {
		c.reports = append(c.reports, r.ID)
		c.requireSpeed(r)
	}
	return r, err
}

// findOrRun replays a test set with the draft, or reuses an earlier replay that is still up to date. If `only` is set, it
// is enough to replay the images with that label.
//
// Even without an error, r.Report is nil in two cases:
//   - The replay could not be completed. This is recorded as an objection of kind k.
//   - This is a dry run, and there is no replay to reuse. The set is added to c.pending.
func (c *check) findOrRun(
	ctx context.Context,
	set testset.Set,
	only inspection.Truth,
	k kind,
) (r replay.Replay, err error) {
	i := slices.IndexFunc(c.done, func(r replay.Replay) bool {
		current := r.Only == "" && r.SetDigest == set.Digest
		if only == inspection.TruthDefective {
			current = (r.Only == "" || r.Only == only) && r.DefectDigest == set.DefectDigest
		}
		// Do not reuse a report with unjudged images, because a new replay may be able to judge them. Forced releases
		// and dry runs reuse it anyway, because a replay is slow.
		complete := r.Report.Unjudged == 0 || c.release.Override || c.dryRun || slices.Contains(c.reports, r.ID)
		return current && complete && r.TestSet == set.Name &&
			r.Draft.Key() == c.request.Draft.Key() && r.Baseline.Key() == c.request.Baseline.Key()
	})
	switch {
	case i >= 0:
		r = c.done[i]
	case c.dryRun:
		if !slices.Contains(c.pending, set.Name) {
			c.pending = append(c.pending, set.Name)
		}
		return r, nil
	default:
		req := c.request
		req.TestSet = set.Name
		req.Only = only
		r, err = c.replays.Run(ctx, req)
		if r.GraphIsRejected() { // No node will use that graph, and the status will say so.
			p := inspection.Problemf("GATE_VARIANT_UNUSED", "was not checked with %s: %s", req.Draft.Variant, r.Detail)
			c.notes = append(c.notes, c.about(p.With("variant", req.Draft.Variant.Name)))
			return replay.Replay{}, nil
		}
		if errors.Is(err, inspection.ErrRefused) {
			p := inspection.Problemf("GATE_REPLAY_FAILED",
				"could not be checked: replay %s %s: %s", r.ID, r.State, r.Detail)
			c.object(k, draft.ObjectionNotJudged, evidence{report: r}, p)
			return replay.Replay{}, nil
		}
		if err != nil {
			return r, err
		}
		c.done = slices.Insert(c.done, 0, r)
	}
	return r, nil
}

// requireSpeed blocks a draft whose median latency exceeds the time budget, because most frames would time out. If the
// active recipe was also over budget and about as slow, the node was probably just busy, so the draft is not blocked.
func (c *check) requireSpeed(r replay.Replay) {
	proposed := r.Report.DraftLatency.P50
	active := r.Report.BaselineLatency.P50
	busy := active > c.budget && float64(proposed) <= maxSlowdown*float64(active)
	if proposed > c.budget && !busy {
		p := inspection.Problemf("GATE_TOO_SLOW",
			"has a budget of %v, and its median time in report %s is %v",
			c.budget, r.ID, proposed.Round(100*time.Microsecond)).
			With("budget_ms", c.budget.Milliseconds()).
			With("median_ms", (proposed + time.Millisecond - 1).Milliseconds())
		c.object(tooSlow, draft.ObjectionTooSlow, evidence{r, r.Report.DraftLatency.Images}, p)
	}
}
