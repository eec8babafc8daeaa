package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Expressions of PostgreSQL: its clock in microseconds, and what identifies a connection.
const (
	serverMicros  = "CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS BIGINT)"
	serverBackend = "concat(pg_postmaster_start_time(), ' ', pg_backend_pid())"
)

// ConsumerLease is one node's right to notify a consumer of a shared database, and to move its cursor.
//
// A database that went back in time gives revisions out again, and a cursor from memory would skip them. So a lease
// ends with the connection that took it, and when the database lacks its last renewal. The next one begins at the
// cursor that the database has.
type ConsumerLease struct {
	Holder   string // name of the node
	Held     bool   // by the caller
	renewals int64
}

// LeasesConsumers reports whether other nodes may notify the same consumers.
func (s *Store) LeasesConsumers() bool { return s.cfg.shared() }

// AcquireConsumer takes a consumer's lease for ttl, unless another node holds it. It returns the saved state either
// way.
func (s *Store) AcquireConsumer(
	ctx context.Context,
	name string,
	ttl time.Duration,
) (c Consumer, l ConsumerLease, err error) {
	var taken bool
	read := func(ctx context.Context, q rowSource) (err error) {
		c, l, taken, err = s.readLease(ctx, q, name, ttl)
		return err
	}
	if s.w.checkReachable() == nil && read(ctx, s.nodePool.db) == nil && taken {
		return c, l, nil // a node that stands by needs one statement, and no write lock
	}
	err = s.w.transact(ctx, func(t *tx) error {
		if err := t.createLease(name); err != nil {
			return err
		}
		if err := read(t.ctx, t); err != nil || taken {
			return err
		}
		l = ConsumerLease{
			Holder:   s.cfg.Node,
			Held:     true,
			renewals: l.renewals + 1,
		}
		return t.update("consumer_leases", []column{
			{"holder", l.Holder},
			{"renewals", l.renewals},
			{"backend", compute(serverBackend)},
			{"expires_at", compute(serverMicros+" + %s", ttl.Microseconds())},
		}, column{"name", name})
	})
	if err != nil {
		return Consumer{}, ConsumerLease{}, fmt.Errorf("store: lease of consumer %s: %w", name, err)
	}
	return c, l, nil
}

// readLease returns a consumer's saved state and lease, and whether another node holds that.
func (s *Store) readLease(
	ctx context.Context,
	q rowSource,
	name string,
	ttl time.Duration,
) (c Consumer, l ConsumerLease, taken bool, err error) {
	// A lease that ends further ahead than any may was written before the server's clock was set back.
	isTaken := "l.holder <> $2 AND l.expires_at - " + serverMicros + " BETWEEN 1 AND $3"
	columns := append(c.columns(), []column{
		{"l.holder", &l.Holder},
		{"l.renewals", &l.renewals},
		{isTaken, &taken},
	}...)
	const from = "consumers c JOIN consumer_leases l ON l.name = c.name WHERE c.name = $1"
	err = readRow(ctx, q, columns, from, name, s.cfg.Node, 2*ttl.Microseconds())
	return c, l, taken, err
}

// ConsumerElsewhere returns a consumer's saved state if another node holds its lease, which lasts ttl. It takes none.
func (s *Store) ConsumerElsewhere(
	ctx context.Context,
	name string,
	ttl time.Duration,
) (c Consumer, served bool, err error) {
	err = s.snapshot(ctx, s.nodePool, func(q querier) (err error) {
		if c, _, served, err = s.readLease(ctx, q, name, ttl); errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		return err
	})
	if err != nil {
		return Consumer{}, false, fmt.Errorf("store: lease of consumer %s: %w", name, err)
	}
	return c, served, nil
}

// createLease gives a consumer its rows, unless it has them.
func (t *tx) createLease(name string) error {
	// A database that was restored to before the consumer's first start cannot say what it has received.
	if err := t.createConsumer(name, 0); err != nil {
		return err
	}
	return t.insertIfNew("consumer_leases", []column{
		{"name", name},
		{"holder", ""},
		{"backend", ""},
		{"renewals", 0},
		{"expires_at", 0},
	})
}

// RenewConsumer saves a consumer's state and extends its lease to ttl from now; 0 releases it. ErrStale: the lease has
// ended, and nothing was saved.
func (s *Store) RenewConsumer(ctx context.Context, c Consumer, l *ConsumerLease, ttl time.Duration) error {
	err := s.w.transactUnordered(ctx, func(t *tx) error {
		found, err := t.tryUpdate("consumer_leases", []column{
			{"renewals", l.renewals + 1},
			{"expires_at", compute(serverMicros+" + %s", ttl.Microseconds())},
		}, column{"name", c.Name}, column{"renewals", l.renewals}, column{"backend", compute(serverBackend)})
		if err != nil || !found {
			return cmp.Or(err, inspection.ErrStale)
		}
		return t.saveConsumer(c)
	})
	if err != nil {
		return fmt.Errorf("store: lease of consumer %s: %w", c.Name, err)
	}
	l.renewals++
	return nil
}

// RewindConsumer moves a consumer's cursor back, never forward, and makes the holder of its lease begin there.
func (s *Store) RewindConsumer(ctx context.Context, name string, cursor uint64) error {
	err := s.w.transact(ctx, func(t *tx) error {
		// The lease first, as in RenewConsumer, or the two could deadlock.
		if _, err := t.exec("UPDATE consumer_leases SET renewals = renewals + 1 WHERE name = $1", name); err != nil {
			return err
		}
		_, err := t.exec(
			"UPDATE consumers SET checkpoint = '', cursor = CASE WHEN cursor > $2 THEN $2 ELSE cursor END WHERE name = $1",
			name,
			int64(cursor),
		)
		return err
	})
	if err != nil {
		return fmt.Errorf("store: rewind consumer %s: %w", name, err)
	}
	return nil
}
