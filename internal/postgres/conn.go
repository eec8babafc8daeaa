package postgres

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// ErrOutcomeUnknown means that a COMMIT got no answer, so the transaction may have taken effect. PostgreSQL even keeps
// a commit whose wait for the synchronous replica was cancelled, although the replica does not have it.
var ErrOutcomeUnknown = errors.New("the outcome is unknown, so look whether the change was stored, or repeat it")

// Conn is a database connection that can queue statements and send them in one batch. Use sql.Conn.Raw to get a Conn.
//
// A caller that queues a BEGIN must call Reset when the transaction is over. After an error, every statement fails
// until Reset, so that the rest of a failed transaction cannot run outside it.
type Conn struct {
	connector
	pg         *session // nil while not connected
	queue      []*request
	prefetched map[string]*request
	failed     error
	roundTrips int
}

// request is a queued SQL statement. It also receives the statement's result.
type request struct {
	query  string
	args   []any
	insert *Insert // set if query is a single-row INSERT that can be merged
	update *Update // set if query is a single-row UPDATE that can be merged
	// updatedTable is set if query is an UPDATE that other writes may overtake. See QueueIndependentUpdate.
	updatedTable string
	once         bool // never retry the statement, because it may commit
	scope        any  // scope labels a prefetched result. Calling Invalidate with the same label drops the result.

	done     bool
	rows     rows
	affected int64
}

func newRequest(query string, args []any) (*request, error) {
	r := &request{query: query, args: make([]any, len(args))}
	for i, a := range args {
		v, err := driver.DefaultParameterConverter.ConvertValue(a)
		if err != nil {
			return nil, fmt.Errorf("argument %d of %.40q: %w", i+1, query, err)
		}
		switch x := v.(type) {
		// Send a bool as 0 or 1, because both the SQLite and the PostgreSQL schema store flags as integers.
		case bool:
			if v = int64(0); x {
				v = int64(1)
			}
		case string:
			if needsEscape(x) {
				v = escape(x)
			}
		}
		r.args[i] = v
	}
	return r, nil
}

func (r *request) key() string { return fmt.Sprintf("%s%#v", r.query, r.args) }

// Queue adds a statement to the current transaction without sending it yet. The next round trip sends the statement and
// reports any error. Byte slices among args must not change until then.
func (c *Conn) Queue(query string, args ...any) error {
	_, err := c.enqueue(query, args)
	return err
}

// QueueInsert is like Queue, but inserts one row. Queued rows that use the same Insert may be merged into a single
// statement.
func (c *Conn) QueueInsert(insert *Insert, values ...any) error {
	r, err := c.enqueue(insert.oneRow, values)
	if err == nil {
		r.insert = insert
	}
	return err
}

// QueueIndependentUpdate is like Queue, but does not keep the writes around it from being merged. Later inserts may run
// before this statement, and updates of other tables may run before or after it. For that to be safe, it must be an
// UPDATE that reads and writes only rows that `table` has by now, and changes no key.
func (c *Conn) QueueIndependentUpdate(table, query string, args ...any) error {
	r, err := c.enqueue(query, args)
	if err == nil {
		r.updatedTable = table
	}
	return err
}

// QueueUpdate is like QueueIndependentUpdate, but updates one existing row. Queued rows that use the same Update may be
// merged into a single statement.
func (c *Conn) QueueUpdate(update *Update, key int64, values ...any) error {
	r, err := c.enqueue(update.oneRow, append(slices.Clip(values), key))
	if err == nil {
		r.update = update
		r.updatedTable = update.table
	}
	return err
}

func (c *Conn) enqueue(query string, args []any) (*request, error) {
	r, err := newRequest(query, args)
	if err == nil {
		c.queue = append(c.queue, r)
	}
	return r, err
}

// Prefetch queues a query and caches its result, so that the next identical query in the transaction needs no round
// trip. The result is tagged with `scope`, which may be any comparable value. After modifying the queried rows, the
// caller must call Invalidate(scope).
func (c *Conn) Prefetch(scope any, query string, args ...any) error {
	r, err := newRequest(query, args)
	if err != nil {
		return err
	}
	if key := r.key(); c.prefetched[key] == nil {
		r.scope = scope
		c.prefetched[key] = r
		c.queue = append(c.queue, r)
	}
	return nil
}

// Invalidate drops the cached results of all queries that were prefetched with the given scope.
func (c *Conn) Invalidate(scope any) {
	maps.DeleteFunc(c.prefetched, func(_ string, r *request) bool {
		return r.scope == scope
	})
}

func (c *Conn) takePrefetched(like *request) *request {
	if len(c.prefetched) == 0 {
		return nil
	}
	key := like.key()
	r := c.prefetched[key]
	delete(c.prefetched, key)
	return r
}

// RoundTrips returns the number of batches sent. It excludes the round trips for connecting and for preparing
// statements.
func (c *Conn) RoundTrips() int { return c.roundTrips }

// Position returns the connected server's database ID and fencing token, or the zero value if there is no connection.
func (c *Conn) Position() Position {
	if c.pg == nil {
		return Position{}
	}
	return c.pg.position
}

// Reset discards queued statements and rolls back any open transaction. If the rollback fails, Reset disconnects, which
// also aborts the transaction.
func (c *Conn) Reset(ctx context.Context) {
	c.queue = nil
	c.failed = nil
	clear(c.prefetched)
	if c.idle() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	c.roundTrips++
	if _, err := c.pg.Exec(ctx, "ROLLBACK"); err != nil {
		c.disconnect(ctx)
	}
}

// ResetSession implements driver.SessionResetter.
func (c *Conn) ResetSession(ctx context.Context) error {
	c.Reset(ctx)
	return nil
}

// Close implements driver.Conn.
func (c *Conn) Close() error {
	if c.pg != nil && c.idle() && c.shared.put(c.pg) {
		c.pg = nil
	}
	c.disconnect(context.Background())
	return nil
}

func (c *Conn) disconnect(ctx context.Context) {
	if c.pg == nil {
		return
	}
	c.pg.close(ctx)
	c.pg = nil
}

func (c *Conn) idle() bool { return c.pg == nil || c.pg.PgConn().TxStatus() == 'I' }

// flush sends the queue in one round trip.
func (c *Conn) flush(ctx context.Context) error {
	if c.failed != nil {
		return c.failed
	}
	requests := mergeWrites(c.queue)
	c.queue = nil
	limited, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	if c.pg == nil {
		c.pg = c.shared.await(limited)
	}
	// A pooled connection may be dead after a server restart or failover, so allow one retry. A retry is safe only
	// outside a transaction, and only if the first attempt cannot have committed anything.
	retry := c.pg != nil && c.idle() && !slices.ContainsFunc(requests, func(r *request) bool {
		return r.once
	})
	commits := c.pg != nil && slices.ContainsFunc(requests, func(r *request) bool { return r.query == "COMMIT" })
	err := c.send(limited, requests)
	if err != nil && retry && c.pg == nil && limited.Err() == nil {
		err = c.send(limited, requests)
	}
	switch {
	case err == nil:
	case ctx.Err() != nil:
		c.failed = ctx.Err()
	case limited.Err() != nil:
		c.failed = classify(fmt.Errorf("no answer within %v", c.timeout), true)
	default:
		c.failed = classify(err, c.pg == nil)
	}
	// A server that refuses a commit says so, and keeps the connection.
	if err != nil && commits && c.pg == nil {
		c.failed = fmt.Errorf("%w: %w", ErrOutcomeUnknown, c.failed)
	}
	return c.failed
}

func (c *Conn) send(ctx context.Context, requests []*request) error {
	if c.pg == nil {
		t, err := c.cfg.load()
		if err != nil {
			return err
		}
		began := time.Now()
		if c.pg, err = t.connect(ctx); err != nil {
			c.shared.setWait(0) // During an outage, waiting for a session would only delay the error.
			return err
		}
		c.shared.setWait(time.Since(began))
	}
	var batch pgx.Batch
	for _, r := range requests {
		batch.Queue(r.query, r.args...).Query(r.read)
	}
	c.roundTrips++
	err := c.pg.SendBatch(ctx, &batch).Close()
	if err == nil {
		c.cfg.Fence.noteAnswer()
	} else if c.pg.IsClosed() {
		c.disconnect(ctx)
	}
	return err
}

func (r *request) read(from pgx.Rows) (err error) {
	r.rows = rows{}
	for from.Next() {
		if r.rows.columns == nil {
			for _, f := range from.FieldDescriptions() {
				r.rows.columns = append(r.rows.columns, f.Name)
			}
		}
		row, err := from.Values()
		if err != nil {
			return err
		}
		r.rows.values = append(r.rows.values, row)
	}
	if err := from.Err(); err != nil {
		return fmt.Errorf("%.40q: %w", r.query, err)
	}
	r.done = true
	r.affected = from.CommandTag().RowsAffected()
	return nil
}
