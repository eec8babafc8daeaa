package store

import (
	"cmp"
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// markMoved records that a camera has failed over to this node from a node whose lease has expired. From then on, new
// parts at the camera's station need not wait for the old node's results.
//
// The old node may have seen a failed challenge that never reached the database. So if the station requires challenges,
// markMoved also stops the station, in the same transaction.
func (j *Journal) markMoved(ctx context.Context, p *clusterState, r registration, c inspection.CameraConn) error {
	at := j.connectedAt(c)
	const mark = "UPDATE registrations SET moved = $4 WHERE journal = $1 AND conn = $2 AND since = $3 AND moved = 0"
	args := []any{r.journal, int64(r.conn.ID), int64(r.since), int64(at)}
	s := j.store
	var checked []string
	if rules := s.w.challenges.Load().challengeRules; len(rules.byRecipe) > 0 {
		err := sharedSnapshot(ctx, s.leases, func(q Querier) (err error) {
			checked, err = rules.inUseAt(ctx, q, r.conn.Key)
			return err
		})
		if err != nil {
			return err
		}
	}
	// No recipe at this station requires challenges, so only the registration has to change. Avoid the cluster-wide
	// write lock, which the failed node may still hold.
	if len(checked) == 0 {
		_, err := s.leases.ExecContext(ctx, mark, args...)
		return err
	}
	// After a database restart or restore, registration r may be stale. Give the camera's previous node time to
	// reconnect and update it. Waiting is safe, because the station's parts cannot pass in the meantime.
	holder := p.journal(r.journal)
	awaited := p.isStarting() || holder.mayHaveLost(stationName(r.conn.Key.Line, r.conn.Key.Station))
	if awaited && !p.inCurrentGeneration(holder) && !p.isReplaced(holder) {
		return nil
	}
	j.commitMove(ctx, c.ID, func(t *Tx) error {
		if n, err := t.ExecCounting(mark, args...); n == 0 || err != nil {
			return err
		}
		return t.stopAfterMove(r, holder, at)
	})
	return nil
}

// commitMove records a camera's failover to this node, by running the transaction `move` in the background. Waiting for
// the write lock here could delay the lease renewal. Frames on the connection conn wait for the commit, but other
// frames do not. If it fails, the next heartbeat retries.
func (j *Journal) commitMove(ctx context.Context, conn uint64, move func(*Tx) error) {
	if _, isUnderWay := j.moving.LoadOrStore(conn, true); isUnderWay {
		return
	}
	j.work.Go(func() {
		if err := j.writer.transactFirst(ctx, nil, move); err != nil {
			j.store.log.Warn("a camera's move is not recorded yet, so its station waits", "error", err)
		} else {
			j.store.DB().FollowOwnChange(ctx)
			defer signal(j.heartbeat)
		}
		j.moving.Delete(conn)
	})
}

// stopAfterMove stops a station as a precaution after its camera has failed over from another node. The old node's
// journal may contain a failed challenge that never reached the database.
func (t *Tx) stopAfterMove(r registration, holder journalRow, at inspection.Instant) error {
	key := r.conn.Key
	mayHaveLost := holder.mayHaveLost(stationName(key.Line, key.Station))
	clean := holder.decodeLastProcess().Stopped && !mayHaveLost
	// A unary call is answered only from the database, so only lost commits can hide the outcome of such a challenge.
	mayBeHidden := r.doubtUntil(holder) == unboundedDoubt || key.IsCall() && mayHaveLost
	if !mayBeHidden || clean {
		return nil
	}
	station := challengeStation{key.Line, key.Station}
	set, err := t.loadChallenges(station)
	if err != nil {
		return err
	}
	recipes, err := set.inUseAt(t.ctx, t, key)
	for _, name := range recipes {
		c := set.state(station, name, trace.RunStart{Taken: at, Received: t.w.wall()})
		if err := t.loadTransitions(c, at); err != nil {
			return err
		}
		c.NoteMove(at, holder.node)
	}
	return cmp.Or(err, t.saveChallenges(set))
}

// inUseAt returns the recipes that are in use at key's station and require a challenge. It looks at the station's job
// order first, and otherwise at its recent parts. Recipes can alternate: after parts with the recipes C, A, B, A, both
// A and B are in use, but C is not.
func (r *challengeRules) inUseAt(ctx context.Context, q Querier, key inspection.FrameKey) ([]string, error) {
	const recent = `SELECT recipe FROM parts WHERE line = $1 AND station = $2 AND run > 0 AND recipe <> ''
		ORDER BY began DESC, n DESC LIMIT 16`
	var names []string
	var order inspection.JobOrder
	err := readBatch{
		SelectValues[string](recent, key.Line, key.Station).allInto(&names),
		selectJobOrders(ordersOfStation, key.Line, key.Station, 1).firstInto(&order),
	}.run(ctx, q)
	for len(names) > 0 && names[len(names)-1] != names[0] {
		names = names[:len(names)-1]
	}
	if r.byRecipe[order.Recipe] != nil { // The job order names a recipe, so the station cannot be using any other.
		return []string{order.Recipe}, err
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return r.byRecipe[name] == nil || order.Contradicts(name)
	}), err
}
