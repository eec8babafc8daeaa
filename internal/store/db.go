package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// DB is what a feature needs to keep tables of its own in the store's database. See DESIGN.md.
type DB struct {
	Dialect  Dialect
	Shared   bool             // the database is a PostgreSQL that other nodes use too
	NodeName string           // of this node
	Now      func() time.Time // Config.Now

	Queries *ReadPool       // for the queries of clients, which may be slow and numerous
	Node    *ReadPool       // for the node's own short, indexed reads
	Closing <-chan struct{} // closed when the store begins to close

	store *Store
}

// DB returns the store's transactions and pools.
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

// Transact runs fn in a write transaction, for which the frames of all nodes wait. It commits unless fn fails. ctx ends
// the wait for the writer, never the transaction. The errors are those of fn, and of Store.Commit.
func (db DB) Transact(ctx context.Context, fn func(t *Tx) error) error {
	return db.store.w.transact(ctx, fn)
}

// TransactUnordered is Transact for which no other node waits. fn must assign no revision and audit nothing. It may write
// only rows that no other node writes, or that it guards by compare-and-swap.
func (db DB) TransactUnordered(ctx context.Context, fn func(t *Tx) error) error {
	return db.store.w.transactUnordered(ctx, fn)
}

// TransactInTurn is TransactUnordered for work that comes from many goroutines at once. This node's frames wait for one
// of them at most.
func (db DB) TransactInTurn(ctx context.Context, fn func(t *Tx) error) error {
	return db.store.w.transactInTurn(ctx, fn)
}

// Notify wakes whoever waits on Store.Changed.
func (db DB) Notify() { db.store.changes.Notify() }

// Context returns the context for the transaction's reads. It carries the actor, and is never cancelled.
func (t *Tx) Context() context.Context { return t.ctx }

// WallClock is Store.WallClock.
func (t *Tx) WallClock() time.Time { return t.w.wall() }

// AwaitedNode names a node whose journal may have what the shared database lacked at its start, or returns "".
// ErrNotReady just after the database has lost commits, because it may even have lost a node's row.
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
		return "", fmt.Errorf("%w: the database lost commits: wait for the nodes", inspection.ErrNotReady)
	}
	return "", nil
}

// Search runs fn in a snapshot of Queries. After Config.QueryTime it fails with ErrDeadline.
func (db DB) Search(ctx context.Context, fn func(context.Context, Querier) error) error {
	return db.store.withQueryTimeout(ctx, func(ctx context.Context) error {
		return db.Queries.Snapshot(ctx, func(q Querier) error { return fn(ctx, q) })
	})
}

// ReadResults reads results with their evidence, but without the images of heatmaps. from is all that follows FROM,
// and calls the table r.
func ReadResults(ctx context.Context, q Querier, from string, args ...any) ([]inspection.Result, error) {
	rows, err := readWithEvidence(ctx, q, selectResults(from, args...))
	return resultsOf(rows), err
}

// LatestResults returns SQL for some columns of the latest n results r that pass a filter.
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

// KeepReplay exempts a replay that the transaction cites from deletion. The error wraps ErrNotFound.
func (t *Tx) KeepReplay(id string) error {
	n, err := t.ExecCounting("UPDATE replays SET kept = 1 WHERE id = $1 AND kept >= 0", id)
	if err == nil && n == 0 {
		return inspection.NoReplay(id)
	}
	return err
}

// DiskFull reports whether this node's disk takes no writes, so that its journal could not keep a receipt.
func (db DB) DiskFull() bool { return db.store.w.diskFull.Load() }

// AwaitsJournal reports whether a node has not reached the shared database since a time, so that its journal may hold
// earlier frames. now is the present on the same clock.
func (db DB) AwaitsJournal(ctx context.Context, q Querier, since, now time.Time) (bool, error) {
	nodes, err := db.readNodes(ctx, q)
	return slices.ContainsFunc(nodes.journals, func(j journalRow) bool {
		return !nodes.isReplaced(j) && now.Add(j.renewed.Sub(nodes.now)).Before(since)
	}), err
}

// readNodes reads the nodes of a shared database. SQLite has none.
func (db DB) readNodes(ctx context.Context, q Querier) (nodes clusterState, err error) {
	if db.Shared {
		err = nodes.reads(db.store.w.timeline, "WHERE false").run(ctx, q)
	}
	return nodes, err
}
