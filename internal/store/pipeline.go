package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/postgres"
)

// On PostgreSQL a round trip costs more than a statement. So writes are queued until somebody needs an answer, and
// reads that are known in advance are prefetched. A read that was not prefetched is still right, only slower.

// pipeline is a connection to the shared database inside a transaction.
type pipeline struct{ *sql.Conn }

func (p pipeline) do(fn func(c *postgres.Conn) error) error {
	return p.Raw(func(c any) error { return fn(c.(*postgres.Conn)) })
}

func (p pipeline) queue(query string, args ...any) error {
	return p.do(func(c *postgres.Conn) error { return c.Queue(query, args...) })
}

func (p pipeline) reset(ctx context.Context) {
	_ = p.do(func(c *postgres.Conn) error {
		c.Reset(ctx)
		return nil
	}) // a closed connection has rolled back
}

// sharedSnapshot is snapshot on PostgreSQL.
func sharedSnapshot(ctx context.Context, db *sql.DB, fn func(q querier) error) error {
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
	// The lock comes before the snapshot. An older snapshot would miss the rows that retention carries over meanwhile.
	if err := p.queue("LOCK TABLE ONLY results IN ACCESS SHARE MODE"); err != nil {
		return err
	}
	return fn(p)
}

const lockRevision = "SELECT revision FROM revision_counter WHERE one = 1 FOR UPDATE"

// runShared is a write transaction on PostgreSQL. It first locks the row of the last revision. That makes it the only
// writer of all nodes, and the order of revisions that of commits. Each later statement sees all earlier commits.
func (t *tx) runShared(prefetch func(t *tx), fn func(t *tx) error) error {
	p := pipeline{t.w.conn}
	defer p.reset(t.ctx)
	if err := p.do(func(c *postgres.Conn) error {
		return errors.Join(
			c.Queue("BEGIN ISOLATION LEVEL READ COMMITTED"),
			c.Prefetch(nil, lockRevision),
			c.Prefetch(nil, selectBounds),
		)
	}); err != nil {
		return err
	}
	_, _ = readServer(t.ctx, t.prefetcher(t))
	if prefetch != nil {
		prefetch(t)
	}
	if err := t.w.conn.QueryRowContext(t.ctx, lockRevision).Scan(&t.revision); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	if err := t.readBounds(); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	if err := t.checkServer(); err != nil {
		return err
	}
	if err := fn(t); err != nil {
		return err
	}
	if err := t.flushCounters(); err != nil {
		return err
	}
	return t.commitWithReceipt(func() error {
		if _, err := p.ExecContext(t.ctx, "COMMIT"); err != nil {
			return fmt.Errorf("commit: %w", err)
		}
		t.w.metrics.committed(&t.sums)
		return nil
	})
}

// prefetcher is a querier that prefetches a query and fails, so that a function that reads can also prefetch its first
// query. See postgres.Conn.Prefetch for the scope.
type prefetcher struct {
	pipeline
	scope any
}

var errPrefetched = errors.New("the query was only prefetched")

func (p prefetcher) QueryContext(_ context.Context, query string, args ...any) (*sql.Rows, error) {
	return nil, cmp.Or(p.do(func(c *postgres.Conn) error {
		return c.Prefetch(p.scope, query, args...)
	}), errPrefetched)
}

func (t *tx) prefetcher(scope any) querier {
	return prefetcher{pipeline{t.w.conn}, scope}
}

// readPipelined runs reads in their order, up to the first error. On PostgreSQL their first queries share one round
// trip: each read is called once more for that, and must have no effect when its query fails.
func readPipelined(q querier, reads ...func(q querier) error) error {
	p, shared := q.(pipeline)
	if t, ok := q.(*tx); ok {
		p = pipeline{t.w.conn}
		shared = t.w.shared
	}
	if shared {
		for _, read := range reads {
			_ = read(prefetcher{p, nil})
		}
		defer p.invalidate(nil)
	}
	for _, read := range reads {
		if err := read(q); err != nil {
			return err
		}
	}
	return nil
}

func (p pipeline) invalidate(scope any) {
	_ = p.do(func(c *postgres.Conn) error {
		c.Invalidate(scope)
		return nil
	}) // a closed connection answers nothing
}

// partScope is the scope of prefetched runs: those of a serial, or of a run id if there is no serial.
type partScope string

// invalidatePart drops what was prefetched of a part that is being written.
func (t *tx) invalidatePart(p *partRow) {
	if t.w.shared {
		delete(t.group.runs, stationSerial{p.Line, p.Station, p.Serial})
		pipeline{t.w.conn}.invalidate(partScope(cmp.Or(p.Serial, p.RunID)))
	}
}

// insertOnce runs insertResult unless the frame has a row, and returns the number of new rows.
func (t *tx) insertOnce(id inspection.ResultID, args ...any) (int64, error) {
	if !t.w.shared {
		return t.changed(insertResult, args...)
	}
	if has, err := t.hasFrame(id); has || err != nil {
		return 0, err
	}
	_, err := t.exec(strings.TrimSuffix(insertResult, " ON CONFLICT DO NOTHING"), args...)
	return 1, err
}
