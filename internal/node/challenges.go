package node

import (
	"context"
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
)

// followChallenges tracks which stations are stopped because a challenge failed or is overdue. It reloads that state
// from the database and refreshes the related alarms, until ctx is done. During a database outage, the last known state
// applies. The outage is reported elsewhere.
func (n *Node) followChallenges(ctx context.Context) {
	var changed <-chan struct{}
	// In a cluster (n.journal != nil), leave `changed` nil and rely on the alarm monitor's polling. There,
	// alarms.Refresh itself signals a change, so the loop below would spin.
	if n.journal == nil {
		changed = n.store.NextChallengeChange()
	}
	n.alarms.Refresh(ctx) // catch up on changes from before this goroutine started
	for known := ""; ; {
		polled := n.store.NextPoll()
		version := n.store.Version(store.TopicChallenges) + n.store.Version(store.TopicConfig)
		stale := version != known || n.store.ChallengesAhead()
		if version != "" && stale && n.store.RefreshChallenges(ctx) == nil {
			known = version
		}
		select {
		case <-polled:
		case <-changed:
			changed = n.store.NextChallengeChange()
			n.alarms.Refresh(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// challengeStatus returns the node's status messages about challenges. It warns of challenges that have failed or are
// overdue, and of suspect parts that nobody has held or freed yet. A challenge that is merely due gets a note.
func (n *Node) challengeStatus() (warnings []inspection.Problem, notes []string) {
	for _, c := range n.store.KnownChallenges(trace.ChallengeQuery{}) {
		station := fmt.Sprintf("station %s/%s", c.Line, c.Station)
		warn := func(p inspection.Problem) {
			warnings = append(warnings, p.AtStation(c.Line, c.Station).With("recipe", c.Recipe))
		}
		if len(c.Suspects) > 0 {
			warn(inspection.Problemf("STATION_HAS_SUSPECTS",
				"%s: parts before a failed challenge of recipe %q are suspect: "+
					"hold or free them with 'assay challenges'", station, c.Recipe))
		}
		if n.isRetired(c.Line, c.Station) {
			continue
		}
		if c.Stopped {
			station += " is stopped"
		}
		text := fmt.Sprintf("%s: its challenge for recipe %q", station, c.Recipe)
		run := "run " + strings.Join(c.Awaited, ", ")
		switch c.Phase {
		case trace.PhaseFailed:
			warn(inspection.Problemf("STATION_CHALLENGE_FAILED", "%s has failed: see 'assay challenges'", text))
		case trace.PhaseOverdue:
			warn(inspection.Problemf("STATION_CHALLENGE_OVERDUE", "%s is overdue: %s", text, run))
		case trace.PhaseDue:
			notes = append(notes, text+" is due: "+run)
		case trace.PhaseGood:
		}
	}
	return warnings, notes
}
