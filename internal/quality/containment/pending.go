package containment

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
)

// pending returns a Listing that marks r as waiting to be inspected again.
func pending(r *inspection.Result) Listing {
	l := Listing{Result: r, Pending: true, Why: "it is about to be judged"}
	if r.Image.Node != "" {
		l.Why = "it waits for its image on node " + r.Image.Node
	}
	return l
}

// judgePending advances the reinspection of c's pending frames, and reports whether it made progress. The frames are
// grouped by the node that stores their images, and each group is inspected by a background replay.
func (s *Service) judgePending(ctx context.Context, c Containment) (worked bool, _ error) {
	live := c.State == Planned || c.State == Applied
	if !live || len(c.Replays) == 0 {
		return false, nil
	}
	groups, err := s.store.PendingGroups(ctx, c.ID)
	if len(groups) == 0 {
		return false, err
	}
	away, err := s.awayNodes(ctx)
	if err != nil {
		return false, err
	}
	overdue := s.store.WallClock().Sub(c.Created.At) > LateFrameWindow
	// Each replay has to load the recipe, so run only one at a time for each node's images. busy is the set of nodes
	// that already have a replay.
	busy := map[string]bool{}
	for _, g := range groups {
		_, isAway := away[g.Node]
		stepped := true
		switch {
		case g.Replay != "":
			stepped, err = s.followReplay(ctx, c, g)
		case isAway && (c.HoldsUnjudged || overdue):
			err = s.giveUp(ctx, g, fmt.Sprintf("its image is on node %s, which was away", g.Node))
		case isAway || busy[g.Node]:
			continue
		// Choose an ID for the group's replay. Store the ID before starting the replay, so that all nodes start the
		// same replay.
		default:
			id := replay.NewID()
			err = s.relist(ctx, g, func(r *inspection.Result) Listing {
				l := pending(r)
				l.Replay = id
				return l
			})
		}
		if err != nil {
			return worked, err
		}
		busy[g.Node] = true
		worked = worked || stepped
	}
	return worked, nil
}

// followReplay advances the replay that inspects g's frames again. It starts the replay if there is none, or stores the
// outcomes if the replay has ended. It returns false while the replay is running.
func (s *Service) followReplay(ctx context.Context, c Containment, g PendingGroup) (bool, error) {
	r, err := s.store.Replay(ctx, g.Replay)
	switch {
	case errors.Is(err, inspection.ErrNotFound):
		return true, s.startReplay(ctx, c, g)
	case err != nil || r.State == replay.Running:
		return false, err
	case r.State != replay.Done:
		return true, s.giveUp(ctx, g, fmt.Sprintf("replay %s %s: %s", r.ID, r.State, r.Detail))
	}
	results, err := s.store.PendingResults(ctx, g)
	if err != nil {
		return false, err
	}
	outcomes, err := s.outcomes(ctx, []string{r.ID}, results)
	if err != nil {
		return false, err
	}
	listed := make([]Listing, len(results))
	for i := range results {
		listed[i] = classify(&results[i], outcomes[results[i].ID])
	}
	return true, s.store.Relist(ctx, g, listed)
}

func (s *Service) startReplay(ctx context.Context, c Containment, g PendingGroup) error {
	first, err := s.store.Replay(ctx, c.Replays[slices.Index(c.Scope.Recipes, g.Recipe)])
	if err != nil {
		return err
	}
	results, err := s.store.PendingResults(ctx, g)
	if err != nil {
		return err
	}
	return s.replays.FollowUp(ctx, g.Replay, first, results)
}

// giveUp records that the next batch of frames in group g cannot be inspected again, and why.
func (s *Service) giveUp(ctx context.Context, g PendingGroup, why string) error {
	return s.relist(ctx, g, func(r *inspection.Result) Listing { return Listing{Result: r, Why: why} })
}

func (s *Service) relist(ctx context.Context, g PendingGroup, as func(*inspection.Result) Listing) error {
	results, err := s.store.PendingResults(ctx, g)
	if err != nil {
		return err
	}
	listed := make([]Listing, len(results))
	for i := range results {
		listed[i] = as(&results[i])
	}
	return s.store.Relist(ctx, g, listed)
}

// Warnings describes what each applied containment is still waiting for: frames to be judged again, unreachable
// nodes, or decisions on the parts of a device. It does no I/O unless a containment is in progress.
func (s *Service) Warnings(ctx context.Context) (warnings []inspection.Problem, _ error) {
	if !s.store.HasOpenContainment() {
		return nil, nil
	}
	all, err := s.store.ActiveContainments(ctx)
	if err != nil {
		return nil, err
	}
	away, err := s.awayNodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		if c.State != Applied {
			continue
		}
		groups, err := s.store.PendingGroups(ctx, c.ID)
		if err != nil {
			return nil, err
		}
		ofDevice, err := s.deviceWarnings(ctx, c)
		if err != nil {
			return nil, err
		}
		for _, warning := range append(ofDevice, describeMissing(c, groups, away)...) {
			warnings = append(warnings, warning.AtRecipes(c.Scope.Recipes).With("containment", c.ID))
		}
	}
	return warnings, nil
}

func describeMissing(c Containment, groups []PendingGroup, away map[string]time.Time) (all []inspection.Problem) {
	// Count the pending frames of each unreachable node. The frames of all reachable nodes are counted under "".
	frames := map[string]int{}
	for _, g := range groups {
		if _, isAway := away[g.Node]; !isAway {
			g.Node = ""
		}
		frames[g.Node] += g.Frames
	}
	if n := frames[""]; n > 0 {
		all = append(all, inspection.Problemf("CONTAINMENT_JUDGING",
			"containment %s refuses parts until it has judged their frames (%d): "+
				"see 'assay containments %[1]s'", c.ID, n).
			With("count", n))
	}
	for _, node := range slices.Sorted(maps.Keys(away)) {
		if n := frames[node]; n > 0 {
			all = append(all, inspection.Problemf("CONTAINMENT_AWAITS_IMAGES",
				"containment %s refuses parts until it gets their images (%d) from node %s: "+
					"start that node, or hold them with 'assay containments apply %[1]s --unjudged'", c.ID, n, node).
				With("count", n).With("node", node))
		} else if away[node].Before(c.Created.At) {
			all = append(all, inspection.Problemf("CONTAINMENT_AWAITS_NODE",
				"containment %s may lack frames of node %s, which is away: "+
					"start that node, or if it is gone for good run 'assay cluster forget %[2]s'", c.ID, node).
				With("node", node))
		}
	}
	return all
}
