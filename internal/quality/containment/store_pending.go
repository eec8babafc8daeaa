package containment

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// pendingBatch is how many pending frames share a replay, and a transaction.
const pendingBatch = 200

// PendingGroup is the Pending frames of a containment that have one recipe, node and replay.
type PendingGroup struct {
	Containment, Recipe string
	Node                string // that has the images; empty on SQLite
	Replay              string // that judges them, and may not exist yet; empty: none is assigned
	Frames              int
}

// PendingGroups returns what a containment has still to judge. The groups with a replay come first.
func (s SQLStore) PendingGroups(ctx context.Context, id string) ([]PendingGroup, error) {
	const from = `containment_items WHERE containment = $1 AND state = 'pending'
		GROUP BY containment, replay, node, recipe ORDER BY replay DESC`
	groups, err := store.ReadAll(ctx, s.DB().Queries, store.SelectRows(func(g *PendingGroup) []store.Column {
		return []store.Column{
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
func (s SQLStore) PendingResults(ctx context.Context, g PendingGroup) (results []inspection.Result, err error) {
	const from = `containment_items WHERE containment = $1 AND state = 'pending' AND replay = $2 AND node = $3
		AND recipe = $4 ORDER BY result LIMIT $5`
	items := store.SelectRows(func(r *inspection.Result) []store.Column {
		return []store.Column{{"id", &r.ID}, {"result", &r.Number}}
	}, from, g.Containment, g.Replay, g.Node, g.Recipe, pendingBatch)
	err = s.DB().Queries.Snapshot(ctx, func(q store.Querier) (err error) {
		if results, err = items.All(ctx, q); len(results) == 0 {
			return err
		}
		var numbers []int64
		index := map[int64]int{}
		for i, r := range results {
			numbers = append(numbers, r.Number)
			index[r.Number] = i
		}
		from := "results r WHERE " + q.Dialect().InIntegers("r.n", "$1")
		rows, err := store.ReadResults(ctx, q, from, store.JSONList(numbers))
		for _, r := range rows {
			results[index[r.Number]] = r
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: pending frames of containment %s: %w", g.Containment, err)
	}
	return results, nil
}

// Relist replaces the listings of some frames of a group. It leaves out those that another node has changed first.
func (s SQLStore) Relist(ctx context.Context, g PendingGroup, listed []Listing) error {
	err := s.DB().TransactInTurn(ctx, func(t *store.Tx) error {
		c, err := lockContainment(t, g.Containment)
		if err != nil {
			return err
		}
		for _, l := range listed {
			unchanged := []store.Column{
				{"containment", c.ID},
				{"result", l.Result.Number},
				{"state", store.ItemPending},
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
