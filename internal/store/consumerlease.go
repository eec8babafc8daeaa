package store

import (
	"cmp"
	"context"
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
	Settings string // digest of the holder's configuration of the consumer
	Held     bool   // by the caller
	renewals int64
}

// LeasesConsumers reports whether other nodes may notify the same consumers.
func (s *Store) LeasesConsumers() bool { return s.cfg.shared() }

// AcquireConsumer takes a consumer's lease for ttl, unless another node holds it. It returns the saved state either
// way.
func (s *Store) AcquireConsumer(
	ctx context.Context,
	name, settings string,
	ttl time.Duration,
) (c Consumer, l ConsumerLease, err error) {
	var taken bool
	read := func(ctx context.Context, q querier) error {
		// A lease that ends further ahead than any may was written before the server's clock was set back.
		rows, err := q.QueryContext(
			ctx,
			`SELECT c.name, c.cursor, c.checkpoint, c.failing_since, c.last_error, l.holder, l.settings, l.renewals,
			l.holder <> ?2 AND l.expires_at - `+serverMicros+` BETWEEN 1 AND ?3
			FROM consumers c JOIN consumer_leases l ON l.name = c.name WHERE c.name = ?1`,
			name,
			s.cfg.Node,
			2*ttl.Microseconds(),
		)
		if err != nil {
			return err
		}
		return one(
			rows,
			&c.Name,
			&c.Cursor,
			&c.Checkpoint,
			timeColumn{&c.FailingSince},
			&c.LastError,
			&l.Holder,
			&l.Settings,
			&l.renewals,
			&taken,
		)
	}
	if s.snapshot(ctx, s.nodePool, func(q querier) error {
		return read(ctx, q)
	}) == nil && taken {
		return c, l, nil // a node that stands by takes no write lock
	}
	err = s.w.transact(ctx, func(t *tx) error {
		for _, insert := range [...]string{
			// A database that was restored to before the consumer's first start cannot say what it has received.
			"INSERT INTO consumers (name, cursor, last_error) VALUES (?1, 0, '') ON CONFLICT DO NOTHING",
			"INSERT INTO consumer_leases VALUES (?1, '', '', '', 0, 0) ON CONFLICT DO NOTHING",
		} {
			if _, err := t.exec(insert, name); err != nil {
				return err
			}
		}
		if err := read(t.ctx, t); err != nil || taken {
			return err
		}
		l = ConsumerLease{
			Holder:   s.cfg.Node,
			Settings: settings,
			Held:     true,
			renewals: l.renewals + 1,
		}
		_, err := t.exec(
			"UPDATE consumer_leases SET holder = ?2, settings = ?3, renewals = ?4, backend = "+serverBackend+
				", expires_at = "+serverMicros+" + ?5 WHERE name = ?1",
			name,
			l.Holder,
			settings,
			l.renewals,
			ttl.Microseconds(),
		)
		return err
	})
	if err != nil {
		return Consumer{}, ConsumerLease{}, fmt.Errorf("store: lease of consumer %s: %w", name, err)
	}
	return c, l, nil
}

// RenewConsumer saves a consumer's state and extends its lease to ttl from now; 0 releases it. ErrStale: the lease has
// ended, and nothing was saved.
func (s *Store) RenewConsumer(ctx context.Context, c Consumer, l *ConsumerLease, ttl time.Duration) error {
	err := s.w.transact(ctx, func(t *tx) error {
		n, err := t.changed("UPDATE consumer_leases SET renewals = renewals + 1, expires_at = "+serverMicros+
			" + ?3 WHERE name = ?1 AND renewals = ?2 AND backend = "+serverBackend, c.Name, l.renewals, ttl.Microseconds())
		if err != nil || n == 0 {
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
		if _, err := t.exec(
			"UPDATE consumers SET checkpoint = '', cursor = CASE WHEN cursor > ?2 THEN ?2 ELSE cursor END WHERE name = ?1",
			name,
			int64(cursor),
		); err != nil {
			return err
		}
		_, err := t.exec("UPDATE consumer_leases SET renewals = renewals + 1 WHERE name = ?1", name)
		return err
	})
	if err != nil {
		return fmt.Errorf("store: rewind consumer %s: %w", name, err)
	}
	return nil
}
