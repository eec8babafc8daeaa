package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/replay"
)

const (
	// maxReports is how many of the latest reports on one content are read.
	maxReports = 1000
	// maxNamed is how many lost defects an objection names.
	maxNamed = 5
)

// check collects what speaks against one release.
type check struct {
	*Gate
	draft    inspection.Draft
	approval inspection.Approval

	objections []objection
	reports    []string // the ids of those that were used
	lost       int

	// Of the trial that is being checked:
	request inspection.ReplayRequest // without a source
	done    []inspection.Replay      // of its draft side, the latest first
}

func (c *check) object(k kind, format string, args ...any) {
	text := fmt.Sprintf("recipe %s ", c.request.Recipe()) + fmt.Sprintf(format, args...)
	c.objections = append(c.objections, objection{k, text, text})
}

func (c *check) trial(ctx context.Context, t inspection.Trial) (err error) {
	c.request = replay.RequestFor(c.draft.ID, t)
	c.request.Purpose = inspection.ReplayForRelease
	c.request.By = c.approval.By
	if t.Rule != nil && c.approval.Unattended {
		c.object(needsReport, "has a release rule, so a person must release the change")
		return nil
	}
	c.done, err = c.replays.List(ctx, inspection.ReplayQuery{
		Recipe:   c.request.Recipe(),
		DraftKey: c.request.Draft.Key(),
		State:    inspection.ReplayDone,
		Limit:    maxReports,
	})
	if err != nil {
		return err
	}
	own, _, err := c.sets.Items(ctx, c.request.Recipe())
	if err != nil {
		return err
	}
	if t.Rule != nil {
		if t.Rule.OtherApprover {
			c.approver(ctx)
		}
		sets, err := c.replayedSets(ctx, own)
		if err != nil {
			return err
		}
		if len(sets) == 0 {
			c.object(needsReport, "has the rule %s, and the change has no report on a test set", t.Rule)
			if !c.approval.Override { // an override must say what it passes
				return nil
			}
		} else if err := c.rule(ctx, t.Rule, sets); err != nil {
			return err
		}
	}
	return c.confirmedDefects(ctx, own)
}

// approver demands two identities that credentials prove. A stated name proves nothing.
func (c *check) approver(ctx context.Context) {
	switch name, ok := access.Caller(ctx).Identity(); {
	case !ok:
		c.object(needsApprover, "needs two persons with a key or an account, and you have used none")
	case !c.draft.Authenticated || strings.EqualFold(name, c.draft.Author):
		c.object(needsApprover, "needs another approver than the draft's author, %s", c.draft.Author)
	}
}

// replayedSets returns the test sets that count for the rule: each on which somebody has replayed this content, so
// that an easy set cannot outvote another, and then also the recipe's own.
func (c *check) replayedSets(ctx context.Context, own inspection.TestSet) (sets []inspection.TestSet, _ error) {
	var names []string
	for _, r := range c.done {
		if r.TestSet != "" && r.Only == "" {
			names = append(names, r.TestSet)
		}
	}
	if len(names) > 0 && own.Defective() > 0 {
		names = append(names, own.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		set, _, err := c.sets.Items(ctx, name)
		if errors.Is(err, inspection.ErrNotFound) { // the audit log has its deletion
			continue
		}
		if err != nil {
			return nil, err
		}
		sets = append(sets, set)
	}
	return sets, nil
}

// rule compares a current report on each set with the limits.
func (c *check) rule(ctx context.Context, rule *inspection.ReleaseRule, sets []inspection.TestSet) error {
	var defective, good int
	for _, set := range sets {
		r, err := c.report(ctx, set, "", failsRule)
		if err != nil || r.Report == nil {
			return err
		}
		all := r.Report.All
		// An image that is gone, or was refused, does not show that its defect is found.
		unproven := max(set.Defective()-all.Defective, 0) + all.Draft.Refused
		if missed := all.Draft.Escapes.Count + unproven; missed > rule.MaxEscapes {
			note := ""
			if unproven > 0 {
				note = fmt.Sprintf(" (%d of them have no image that it can judge)", unproven)
			}
			c.object(failsRule, "allows %d escapes, and report %s has %d among the %d defects of test set %s%s",
				rule.MaxEscapes, r.ID, missed, set.Defective(), set.Name, note)
		}
		// A model passes the images that it has learned from, whatever it does on the line.
		calls := r.Report.Unseen.Draft.FalseCalls
		if calls.Of > 0 && float64(calls.Count)/float64(calls.Of) > rule.MaxFalseCalls+1e-12 {
			c.object(
				failsRule,
				"allows %.4g%% false calls, and report %s has %d among the %d good images of test set %s",
				100*rule.MaxFalseCalls,
				r.ID,
				calls.Count,
				calls.Of,
				set.Name,
			)
		}
		if r.Report.Unjudged > 0 {
			c.object(failsRule, "needs a complete report, and %s could not judge %d images", r.ID, r.Report.Unjudged)
		}
		defective += all.Defective
		good += calls.Of
	}
	if defective == 0 {
		c.object(failsRule, "needs a report with defects, and no replayed test set has one")
	}
	if good == 0 && rule.MaxFalseCalls < 1 {
		c.object(failsRule, "limits false calls, and no replayed test set has a good image that is new to the model")
	}
	return nil
}

// confirmedDefects objects if the change passes a defect of the own set that the active revision calls.
func (c *check) confirmedDefects(ctx context.Context, own inspection.TestSet) error {
	if own.Defective() == 0 {
		return nil
	}
	r, err := c.report(ctx, own, inspection.TruthDefective, passesDefects)
	if err != nil || r.Report == nil || r.Report.Lost+r.Report.Unjudged == 0 {
		return err
	}
	var lost []string
	unjudged := 0
	for im, err := range c.replays.Images(ctx, r.ID) {
		switch {
		case err != nil:
			return err
		case im.Lost():
			lost = append(lost, cmp.Or(im.Serial, im.Name()))
		case im.Truth == inspection.TruthDefective && im.Draft == nil && im.State == inspection.ReplayUnjudged:
			unjudged++
		}
	}
	if n := len(lost); n > 0 {
		c.lost += n
		if n > maxNamed {
			lost = append(lost[:maxNamed], "...")
		}
		noun := "defects"
		if n == 1 {
			noun = "defect"
		}
		what := fmt.Sprintf("recipe %s would pass %d confirmed %s", c.request.Recipe(), n, noun)
		see := fmt.Sprintf(", see 'assay replay show %s'", r.ID)
		named := fmt.Sprintf("%s (%s)%s", what, strings.Join(lost, ", "), see)
		c.objections = append(c.objections, objection{passesDefects, named, what + see})
	}
	if unjudged > 0 {
		c.object(
			passesDefects,
			"could not judge %d of its confirmed defects, see 'assay replay show %s'",
			unjudged,
			r.ID,
		)
	}
	return nil
}

// report returns a current report on the items of a set with a truth, or on all. It replays them if the set or the
// active revision has changed since the last one. A replay that fails has no Report, and is an objection of kind k.
func (c *check) report(
	ctx context.Context,
	set inspection.TestSet,
	only inspection.Truth,
	k kind,
) (r inspection.Replay, err error) {
	i := slices.IndexFunc(c.done, func(r inspection.Replay) bool {
		current := r.Only == "" && r.SetDigest == set.Digest
		if only == inspection.TruthDefective {
			current = (r.Only == "" || r.Only == only) && r.DefectDigest == set.DefectDigest
		}
		// What could not be judged may be now.
		return current && r.TestSet == set.Name && r.Baseline.Key() == c.request.Baseline.Key() &&
			r.Report.Unjudged == 0
	})
	if i >= 0 {
		r = c.done[i]
	} else {
		req := c.request
		req.TestSet = set.Name
		req.Only = only
		r, err = c.replays.Run(ctx, req)
		if errors.Is(err, inspection.ErrRefused) {
			c.object(k, "could not be checked: replay %s %s: %s", r.ID, r.State, r.Detail)
			return inspection.Replay{}, nil
		}
		if err != nil {
			return r, err
		}
		c.done = slices.Insert(c.done, 0, r)
	}
	if !slices.Contains(c.reports, r.ID) {
		c.reports = append(c.reports, r.ID)
	}
	return r, nil
}
