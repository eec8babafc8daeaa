package store

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// pendingBatch is how many pending frames share a replay, and a transaction.
const pendingBatch = 200

// AwayNodes returns the nodes that do not reach the shared database now, each with the time when it last did. Forgotten
// nodes are left out.
func (s *Store) AwayNodes(ctx context.Context) (map[string]time.Time, error) {
	away := map[string]time.Time{}
	if !s.cfg.shared() {
		return away, nil
	}
	var nodes clusterState
	err := s.nodePool.Snapshot(ctx, func(q Querier) error {
		return nodes.reads(s.w.timeline, "WHERE false").run(ctx, q)
	})
	if err != nil {
		return nil, fmt.Errorf("store: list the nodes that are away: %w", err)
	}
	for _, j := range nodes.journals {
		if !nodes.hasLease(j) && !nodes.isReplaced(j) {
			away[j.node] = s.cfg.Now().Add(j.renewed.Sub(nodes.now))
		}
	}
	return away, nil
}

// PendingGroup is the inspection.Pending frames of a containment that have one recipe, node and replay.
type PendingGroup struct {
	Containment, Recipe string
	Node                string // that has the images; empty on SQLite
	Replay              string // that judges them, and may not exist yet; empty: none is assigned
	Frames              int
}

// PendingGroups returns what a containment has still to judge. The groups with a replay come first.
func (s *Store) PendingGroups(ctx context.Context, id string) ([]PendingGroup, error) {
	const from = `containment_items WHERE containment = $1 AND state = 'pending'
		GROUP BY containment, replay, node, recipe ORDER BY replay DESC`
	groups, err := ReadAll(ctx, s.queryPool, SelectRows(func(g *PendingGroup) []Column {
		return []Column{
			{"containment", &g.Containment},
			{"recipe", &g.Recipe},
			{"node", &g.Node},
			{"replay", &g.Replay},
			{"count(*)", &g.Frames},
		}
	}, from, id))
	if err != nil {
		return nil, fmt.Errorf("store: pending frames of containment %s: %w", id, err)
	}
	return groups, nil
}

// PendingResults returns the first frames of a group, and all of one with a replay. A frame that retention has deleted
// has only its ID and Number.
func (s *Store) PendingResults(ctx context.Context, g PendingGroup) (results []inspection.Result, err error) {
	const from = `containment_items WHERE containment = $1 AND state = 'pending' AND replay = $2 AND node = $3
		AND recipe = $4 ORDER BY result LIMIT $5`
	items := SelectRows(func(r *inspection.Result) []Column {
		return []Column{{"id", &r.ID}, {"result", &r.Number}}
	}, from, g.Containment, g.Replay, g.Node, g.Recipe, pendingBatch)
	err = s.queryPool.Snapshot(ctx, func(q Querier) (err error) {
		if results, err = items.All(ctx, q); len(results) == 0 {
			return err
		}
		var numbers []int64
		index := map[int64]int{}
		for i, r := range results {
			numbers = append(numbers, r.Number)
			index[r.Number] = i
		}
		recorded := selectResults("results r WHERE "+q.Dialect().InIntegers("r.n", "$1"), JSONList(numbers))
		rows, err := readWithEvidence(ctx, q, recorded)
		for _, r := range rows {
			results[index[r.n]] = r.Result
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: pending frames of containment %s: %w", g.Containment, err)
	}
	return results, nil
}

// Relist replaces the listings of some frames of a group. It leaves out those that another node has changed first.
func (s *Store) Relist(ctx context.Context, g PendingGroup, listed []Listing) error {
	err := s.w.transactInTurn(ctx, func(t *Tx) error {
		c, err := t.lockContainment(g.Containment)
		if err != nil {
			return err
		}
		for _, l := range listed {
			unchanged := []Column{
				{"containment", c.ID},
				{"result", l.Result.Number},
				{"state", itemPending},
				{"replay", g.Replay},
			}
			if err := t.Update("containment_items", l.outcomeColumns(&c), unchanged...); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("store: list the frames of containment %s: %w", g.Containment, err)
	}
	return nil
}
