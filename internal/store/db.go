package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// DB gives other packages access to the store's database, so that they can keep their own tables in it. See DESIGN.md.
type DB struct {
	Dialect  Dialect
	Shared   bool             // Shared is true if the database is PostgreSQL, which other nodes use too.
	NodeName string           // this node's name
	Now      func() time.Time // Now returns the wall time to use for timestamps.

	Queries *ReadPool       // Queries is the connection pool for clients' queries, which may be slow and numerous.
	Node    *ReadPool       // Node is the connection pool for the node's own short, indexed reads.
	Closing <-chan struct{} // closed when the store begins to close

	store *Store
}

// DB returns a handle for running transactions and queries on the store's database.
func (s *Store) DB() DB {
	return DB{
		Dialect:  s.dialect(),
		Shared:   s.cfg.shared(),
		NodeName: s.cfg.Node,
		Now:      s.cfg.Now,
		Queries:  s.queryPool,
		Node:     s.nodePool,
		Closing:  s.closing,
		store:    s,
	}
}

// Transact runs fn in a write transaction, and commits unless fn fails. Keep fn short, because no node can record
// frames in the meantime. Cancelling ctx has an effect only while the transaction is waiting to start. Transact returns
// fn's error, or the same errors as Store.Commit.
func (db DB) Transact(ctx context.Context, fn func(t *Tx) error) error {
	return db.store.w.transact(ctx, fn)
}

// TransactUnordered is like Transact, but does not take the cluster-wide write lock. The function fn therefore must not
// assign revisions or write audit entries. If another node might write the same row, fn must use compare-and-swap.
func (db DB) TransactUnordered(ctx context.Context, fn func(t *Tx) error) error {
	return db.store.w.transactUnordered(ctx, fn)
}

// TransactInTurn is like TransactUnordered, but its callers compete for the write lock only one at a time. Use it when
// many goroutines may write at once, so that recording a frame never waits behind more than one of them.
func (db DB) TransactInTurn(ctx context.Context, fn func(t *Tx) error) error {
	return db.store.w.transactInTurn(ctx, fn)
}

// Notify wakes whoever waits on Store.Changed.
func (db DB) Notify() { db.store.changes.Notify() }

// Context returns the context to use for the transaction's queries. It identifies the caller for the audit log, and is
// never cancelled.
func (t *Tx) Context() context.Context { return t.ctx }

// WallClock returns the current time on the clock that timestamps results.
func (t *Tx) WallClock() time.Time { return t.w.wall() }

// AwaitedNode returns a node that has not shipped its journal since the shared database restarted, or "" if all have.
// If the database has just lost commits, it may not know all the nodes yet, so AwaitedNode returns ErrNotReady.
func (db DB) AwaitedNode(ctx context.Context, q Querier) (string, error) {
	nodes, err := db.readNodes(ctx, q)
	if err != nil || !db.Shared {
		return "", err
	}
	for _, j := range nodes.journals {
		isNew := j.generation == "" && j.dataLoss == 0
		if !isNew && !nodes.inCurrentGeneration(j) && !nodes.isReplaced(j) {
			return j.node, nil
		}
	}
	if nodes.now < nodes.server.dataLoss.Add(DefaultLease) {
		return "", fmt.Errorf("%w: the database has lost results: wait for the nodes", inspection.ErrNotReady)
	}
	return "", nil
}

// Search runs a potentially slow read on a database snapshot, using the db.Queries pool. It fails with ErrDeadline if
// fn takes longer than Config.QueryTime.
func (db DB) Search(ctx context.Context, fn func(context.Context, Querier) error) error {
	return db.store.withQueryTimeout(ctx, func(ctx context.Context) error {
		return db.Queries.Snapshot(ctx, func(q Querier) error { return fn(ctx, q) })
	})
}

// ReadResults reads results with their judgements and dispositions, but without heatmap images. The argument `from` is
// the SQL that follows FROM. It must give the results table the alias r.
func ReadResults(ctx context.Context, q Querier, from string, args ...any) ([]inspection.Result, error) {
	rows, err := readWithEvidence(ctx, q, selectResults(from, args...))
	return resultsOf(rows), err
}

// LatestResults builds an SQL statement that selects the given columns of the newest n results that match the filter.
// The results table has the alias r.
func LatestResults(ctx context.Context, q Querier, filter inspection.Query, columns string, n int) (Statement, error) {
	sel, err := newResultFilter(q.Dialect(), filter)
	if err != nil {
		return Statement{}, err
	}
	sel.columns = "r.n, r.received, " + columns
	if sel, err = sel.withSkipScan(ctx, q); err != nil {
		return Statement{}, err
	}
	return sel.pageStatement(nil, false, n), nil
}

// KeepReplay protects a replay from deletion. Call it when the transaction stores a reference to that replay. The error
// wraps ErrNotFound if the replay does not exist.
func (t *Tx) KeepReplay(id string) error {
	n, err := t.ExecCounting("UPDATE replays SET kept = 1 WHERE id = $1 AND kept >= 0", id)
	if err == nil && n == 0 {
		return inspection.NoReplay(id)
	}
	return err
}

// DiskFull reports whether writes to this node's disk are failing. This matters even with a shared database, because
// the node's journal is on that disk.
func (db DB) DiskFull() bool { return db.store.w.diskFull.Load() }

// AwaitsJournal reports whether any node has been out of contact with the shared database since the time `since`. If
// so, frames from before that time may exist only in that node's journal. `since` and `now` must come from the same
// clock.
func (db DB) AwaitsJournal(ctx context.Context, q Querier, since, now time.Time) (bool, error) {
	nodes, err := db.readNodes(ctx, q)
	return slices.ContainsFunc(nodes.journals, func(j journalRow) bool {
		return !nodes.isReplaced(j) && now.Add(j.renewed.Sub(nodes.now)).Before(since)
	}), err
}

// readNodes reads the state of the cluster's nodes. With SQLite there is no cluster, so the result is empty.
func (db DB) readNodes(ctx context.Context, q Querier) (nodes clusterState, err error) {
	if db.Shared {
		err = nodes.reads(db.store.w.monotonic, "WHERE false").run(ctx, q)
	}
	return nodes, err
}
