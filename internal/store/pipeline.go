package store

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
)

// This file saves network round trips to PostgreSQL, which cost more than the statements themselves. Writes are queued
// until a caller needs an answer. Predictable reads are sent early (prefetched). Prefetching affects only speed, never
// the result of a read.

// pipeline wraps the PostgreSQL connection of an open transaction, and sends several statements per round trip.
type pipeline struct{ *sql.Conn }

func (p pipeline) do(fn func(c *postgres.Conn) error) error {
	return p.Raw(func(c any) error { return fn(c.(*postgres.Conn)) })
}

func (pipeline) Dialect() Dialect { return postgresDialect{} }

// pipeline returns the connection of a transaction on the shared database.
func (t *Tx) pipeline() pipeline { return pipeline{t.w.conn} }

// pipelineOf returns the PostgreSQL connection of a read or write transaction. It returns false if the database is
// SQLite.
func pipelineOf(q Querier) (pipeline, bool) {
	if t, ok := q.(*Tx); ok {
		return t.pipeline(), t.w.shared
	}
	p, ok := q.(pipeline)
	return p, ok
}

func (p pipeline) queueInsert(insert *postgres.Insert, values []any) error {
	return p.do(func(c *postgres.Conn) error {
		return c.QueueInsert(insert, values...)
	})
}

// insert queues an INSERT. It is for callers that have only a connection, and so cannot use Tx.Insert.
func (p pipeline) insert(table string, columns []Column) error {
	return p.queueInsert(postgres.NewInsert(table, columnNames(columns), false), columnValues(columns))
}

func (p pipeline) queue(query string, args ...any) error {
	return p.do(func(c *postgres.Conn) error { return c.Queue(query, args...) })
}

func (p pipeline) reset(ctx context.Context) {
	_ = p.do(func(c *postgres.Conn) error {
		c.Reset(ctx)
		return nil
	}) // Ignore the error, because closing a connection also rolls back.
}

// sharedSnapshot runs fn in a read-only PostgreSQL transaction with a consistent snapshot.
func sharedSnapshot(ctx context.Context, db *sql.DB, fn func(q Querier) error) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	p := pipeline{conn}
	defer p.reset(ctx)
	if err := p.queue("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"); err != nil {
		return err
	}
	// Lock the table before taking the snapshot. Otherwise the snapshot could miss rows that retention is moving to
	// another partition.
	if err := p.queue("LOCK TABLE ONLY results IN ACCESS SHARE MODE"); err != nil {
		return err
	}
	return fn(p)
}

var lockRevision = SelectValues[uint64](lastRevisionSQL(postgresDialect{}) + " FOR UPDATE")

// runShared runs a write transaction on PostgreSQL. It first locks the revision counter's row, which serves as the
// cluster-wide write lock. Revisions are therefore assigned in commit order, and each statement sees all earlier
// commits.
func (t *Tx) runShared(prefetch func(t *Tx), fn func(t *Tx) error) error {
	p := t.pipeline()
	defer p.reset(t.ctx)
	if err := p.queue("BEGIN ISOLATION LEVEL READ COMMITTED"); err != nil {
		return err
	}

	t.prefetch(transactionScope{}, lockRevision.Statement)
	t.prefetch(transactionScope{}, boundsQuery.Statement)
	t.prefetch(transactionScope{}, serverQuery.Statement)
	var applyRules func(context.Context) error
	if prefetch != nil {
		applyRules = t.w.rules.prefetch(p)
		prefetch(t)
	}
	var err error
	if t.revision, err = lockRevision.One(t.ctx, p); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	if err := t.readBounds(); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	if err := t.checkServer(); err != nil {
		return err
	}
	// If this process has already seen a higher revision, the database has lost commits. Do not reuse their revision
	// numbers.
	if t.revision < t.w.seenRevision.Load() {
		if err := t.skipLostRevisions(); err != nil {
			return err
		}
	}
	if applyRules != nil {
		if err := applyRules(t.ctx); err != nil {
			return fmt.Errorf("begin: %w", err)
		}
		t.rules = t.w.rules.Load()
	}
	if err := fn(t); err != nil {
		return err
	}
	if err := t.flushCounters(); err != nil {
		return err
	}
	if t.firstDeadline != 0 {
		// Notify the overdue-part checker of the new deadline. Defer this until after the commit, or the checker might
		// look before the new row is visible.
		defer t.w.deadlines.lower(t.firstDeadline)
	}
	return t.commitWithReceipt(func() error {
		if _, err := p.ExecContext(t.ctx, "COMMIT"); err != nil {
			return fmt.Errorf("commit: %w", err)
		}
		t.w.metrics.observeCommit(&t.stats)
		if t.hasChanges {
			t.w.seenRevision.raise(t.revision)
		}
		return nil
	})
}

// transactUnordered is like transact, but does not take the cluster-wide write lock, and so does not delay other nodes.
// In return, fn must not assign revision numbers. If fn writes a row that other nodes also write, it must use
// compare-and-swap.
func (w *writer) transactUnordered(ctx context.Context, fn func(t *Tx) error) error {
	if !w.shared {
		return w.transact(ctx, fn)
	}
	if err := w.checkReachable(); err != nil {
		return err
	}
	defer w.releaseShared()
	select {
	case <-w.lock:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { w.lock <- struct{}{} }()
	if w.done {
		return fmt.Errorf("store: %w", inspection.ErrClosed)
	}
	ctx = context.WithoutCancel(ctx)
	t := &Tx{w: w, ctx: ctx, imageNode: w.node}
	if err := w.connect(ctx); err != nil {
		return fmt.Errorf("connect to the database: %w", err)
	}
	p := t.pipeline()
	defer p.reset(ctx)
	err := p.queue("BEGIN ISOLATION LEVEL READ COMMITTED")
	if err == nil {
		t.server, err = serverQuery.One(ctx, p)
	}
	if err == nil {
		err = fn(t)
	}
	if err == nil {
		_, err = p.ExecContext(ctx, "COMMIT")
	}
	return err
}

// transactInTurn is like transactUnordered, but lets only one of its callers compete for the writer at a time. However
// many callers there are, a frame's commit waits for at most one of them.
func (w *writer) transactInTurn(ctx context.Context, fn func(t *Tx) error) error {
	if !w.shared {
		return w.transact(ctx, fn)
	}
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return w.transactUnordered(ctx, fn)
}

// transactionScope is the prefetch scope for results that no write discards. Use it for rows that the transaction reads
// before it changes them.
type transactionScope struct{}

// prefetch adds the query s to the next round trip to the database, and caches the result for when the transaction runs
// s. The result is filed under `scope`, so that a write can invalidate it.
func (t *Tx) prefetch(scope any, s Statement) { t.pipeline().prefetch(scope, s) }

func (p pipeline) prefetch(scope any, s Statement) {
	// Ignore the error, which is reported again when the query is run.
	_ = p.do(func(c *postgres.Conn) error {
		return c.Prefetch(scope, s.Text, s.Args...)
	})
}

// invalidate discards the query results that were prefetched with the given scope label.
func (p pipeline) invalidate(scope any) {
	_ = p.do(func(c *postgres.Conn) error {
		c.Invalidate(scope)
		return nil
	}) // a closed connection has nothing to invalidate
}

// runScope labels the prefetched query results for one part, so that they can be discarded when the part changes. Its
// value is the part's serial, or the run id if there is no serial.
type runScope string

// invalidateRun discards the prefetched query results for the run, because writing `run` makes them outdated.
func (t *Tx) invalidateRun(run *runRow) {
	if t.w.shared {
		delete(t.group.runs, run.Serial)
		for _, serial := range run.OtherSerials {
			delete(t.group.runs, serial)
			t.pipeline().invalidate(runScope(serial))
		}
		t.pipeline().invalidate(runScope(cmp.Or(run.Serial, run.RunID)))
	}
}
