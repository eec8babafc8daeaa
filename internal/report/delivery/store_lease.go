package delivery

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// ConsumerLease gives one node of a cluster the exclusive right to deliver messages to a receiver.
//
// If the database loses commits, it reuses event numbers, and the holder's in-memory cursor would skip the new events.
// So the lease ends at any sign of such a loss: a new store.ServerGeneration, which the column backend holds, or a
// missing renewal. The next lease reloads the cursor from the database.
type ConsumerLease struct {
	Holder   string // name of the node
	Acquired bool   // whether the caller has acquired the lease
	renewals int64
}

// LeasesConsumers reports whether a node needs a lease before it delivers to a consumer. Leases are needed if the
// database is shared with other nodes.
func (s SQLStore) LeasesConsumers() bool { return s.DB().Shared }

// AcquireConsumer takes a consumer's lease for ttl, unless another node holds it. It returns the saved state either
// way.
func (s SQLStore) AcquireConsumer(
	ctx context.Context,
	name string,
	ttl time.Duration,
) (c Consumer, l ConsumerLease, err error) {
	var taken bool
	read := func(ctx context.Context, q store.RowSource) (err error) {
		c, l, taken, err = s.readLease(ctx, q, name, ttl)
		return err
	}
	if read(ctx, s.DB().Node) == nil && taken {
		// Another node has the lease. Return early, so that a standby node runs only one statement and takes no write
		// lock.
		return c, l, nil
	}
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		if err := createLease(t, name); err != nil {
			return err
		}
		if err := read(t.Context(), t); err != nil || taken {
			return err
		}
		l = ConsumerLease{
			Holder:   s.DB().NodeName,
			Acquired: true,
			renewals: l.renewals + 1,
		}
		return t.Update("consumer_leases", []store.Column{
			{"holder", l.Holder},
			{"renewals", l.renewals},
			{"backend", store.Compute(store.ServerGeneration)},
			{"expires_at", store.Compute(store.ServerMicros+" + %s", ttl.Microseconds())},
		}, store.Column{"name", name})
	})
	if err != nil {
		return Consumer{}, ConsumerLease{}, fmt.Errorf("store: lease of consumer %s: %w", name, err)
	}
	return c, l, nil
}

// readLease returns a consumer's saved state and lease, and reports whether another node has the lease.
func (s SQLStore) readLease(
	ctx context.Context,
	q store.RowSource,
	name string,
	ttl time.Duration,
) (c Consumer, l ConsumerLease, taken bool, err error) {
	// Treat the lease as free if it expires more than two TTLs from now. Such an expiry time means that the database
	// server's clock has been set back.
	isTaken := "l.holder <> $2 AND l.expires_at - " + store.ServerMicros + " BETWEEN 1 AND $3"
	columns := append(c.columns(), []store.Column{
		{"l.holder", &l.Holder},
		{"l.renewals", &l.renewals},
		{isTaken, &taken},
	}...)
	const from = "consumers c JOIN consumer_leases l ON l.name = c.name WHERE c.name = $1"
	err = store.ReadRow(ctx, q, columns, from, name, s.DB().NodeName, 2*ttl.Microseconds())
	return c, l, taken, err
}

// ConsumerElsewhere returns a consumer's saved state, and reports whether another node has the consumer's lease. It
// never acquires the lease. The argument ttl is the duration for which leases are granted.
func (s SQLStore) ConsumerElsewhere(
	ctx context.Context,
	name string,
	ttl time.Duration,
) (c Consumer, served bool, err error) {
	err = s.DB().Node.Snapshot(ctx, func(q store.Querier) (err error) {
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

// createLease creates a consumer's state and lease rows if they do not exist.
func createLease(t *store.Tx, name string) error {
	// The consumer's row normally exists already. It is missing if the database was restored from a backup older than
	// the consumer. In that case we cannot know what was delivered, so start at cursor 0.
	if err := createConsumer(t, name, 0); err != nil {
		return err
	}
	return t.InsertIfNew("consumer_leases", []store.Column{
		{"name", name},
		{"holder", ""},
		{"backend", ""},
		{"renewals", 0},
		{"expires_at", 0},
	})
}

// RenewConsumer saves a consumer's state and extends its lease to ttl from now. A ttl of 0 releases the lease. If the
// lease has already ended, it saves nothing and returns ErrStale.
func (s SQLStore) RenewConsumer(ctx context.Context, c Consumer, l *ConsumerLease, ttl time.Duration) error {
	err := s.DB().TransactUnordered(ctx, func(t *store.Tx) error {
		found, err := t.TryUpdate("consumer_leases", []store.Column{
			{"renewals", l.renewals + 1},
			{"expires_at", store.Compute(store.ServerMicros+" + %s", ttl.Microseconds())},
		}, store.Column{"name", c.Name}, store.Column{"renewals", l.renewals},
			store.Column{"backend", store.Compute(store.ServerGeneration)})
		if err != nil || !found {
			return cmp.Or(err, inspection.ErrStale)
		}
		return saveConsumer(t, c)
	})
	if err != nil {
		return fmt.Errorf("store: lease of consumer %s: %w", c.Name, err)
	}
	l.renewals++
	return nil
}

// RewindConsumer moves a consumer's cursor back, never forward. It invalidates the current lease, so that delivery
// restarts from the new cursor.
func (s SQLStore) RewindConsumer(ctx context.Context, name string, cursor uint64) error {
	err := s.DB().Transact(ctx, func(t *store.Tx) error {
		// Lock the lease row first, in the same order as RenewConsumer, to avoid a deadlock.
		if _, err := t.Exec("UPDATE consumer_leases SET renewals = renewals + 1 WHERE name = $1", name); err != nil {
			return err
		}
		_, err := t.Exec(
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

// FailingConsumers returns the names of the consumers that are failing on any running node of a shared database. With
// SQLite it returns nil.
func (s SQLStore) FailingConsumers(ctx context.Context) ([]string, error) {
	if !s.DB().Shared {
		return nil, nil
	}
	// Ignore leases that expired long ago, because their consumers have been removed from the configuration.
	const leaseAge = 5 * time.Minute
	const query = `SELECT c.name FROM consumers c JOIN consumer_leases l ON l.name = c.name
		WHERE c.failing_since IS NOT NULL AND l.expires_at > ` + store.ServerMicros + " - $1"
	return store.ReadAll(ctx, s.DB().Node, store.SelectValues[string](query, leaseAge.Microseconds()))
}
