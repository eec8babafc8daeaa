package delivery

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/store"
)

// SQLStore extends the node's store with the delivery state of each webhook, broker and folder: its cursor, its lease,
// and its dead letters (undeliverable parts).
type SQLStore struct{ *store.Store }

// Events is like store.Store.Events, but each run says whether its part is stopped.
func (s SQLStore) Events(
	ctx context.Context,
	cursor uint64,
	wait time.Duration,
	q trace.RunQuery,
) ([]trace.Run, uint64, error) {
	return s.WithRefusals().Events(ctx, cursor, wait, q)
}

// GetRun is like store.Store.GetRun, but the run says whether its part is stopped.
func (s SQLStore) GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error) {
	return s.WithRefusals().GetRun(ctx, id)
}

// ListRuns is like store.Store.ListRuns, but each run says whether its part is stopped.
func (s SQLStore) ListRuns(ctx context.Context, q trace.RunQuery) (trace.RunPage, error) {
	return s.WithRefusals().ListRuns(ctx, q)
}

// AlarmEvents delegates to monitor.SQLStore.AlarmEvents.
func (s SQLStore) AlarmEvents(
	ctx context.Context,
	cursor uint64,
	wait time.Duration,
	limit int,
) ([]alarm.Alarm, uint64, error) {
	return monitor.SQLStore(s).AlarmEvents(ctx, cursor, wait, limit)
}

// Consumer is the saved delivery state of a receiver, such as a webhook. Messages are not queued. Instead, a cursor
// records how far delivery has got.
type Consumer struct {
	Name string
	// Cursor is an event number (see trace.Run.Event). All events up to and including this number have been handled.
	Cursor uint64
	// Checkpoint is any extra state that is needed to resume delivery at Cursor. Rewinding the cursor clears the
	// checkpoint.
	Checkpoint   string
	FailingSince time.Time // zero while the receiver is healthy
	LastError    string
}

// Consumer returns the saved state of the named consumer, and creates the consumer if necessary. A new consumer starts
// at the store's current revision, so it receives only future events.
func (s SQLStore) Consumer(ctx context.Context, name string) (Consumer, error) {
	c := Consumer{Name: name}
	err := s.DB().Transact(ctx, func(t *store.Tx) error {
		last, err := store.ReadRevision(t.Context(), t)
		if err != nil {
			return err
		}
		if err := createConsumer(t, name, last); err != nil {
			return err
		}
		return store.ReadRow(t.Context(), t, c.columns(), "consumers c WHERE c.name = $1", name)
	})
	if err != nil {
		return c, fmt.Errorf("store: consumer %s: %w", name, err)
	}
	return c, nil
}

// SaveConsumer stores a consumer's cursor and failure state.
func (s SQLStore) SaveConsumer(ctx context.Context, c Consumer) error {
	err := s.DB().Transact(ctx, func(t *store.Tx) error {
		return saveConsumer(t, c)
	})
	if err != nil {
		return fmt.Errorf("store: consumer %s: %w", c.Name, err)
	}
	return nil
}

// columns returns the columns of the consumers table, which must have the alias c.
func (c *Consumer) columns() []store.Column {
	return []store.Column{
		{"c.name", &c.Name},
		{"c.cursor", &c.Cursor},
		{"c.checkpoint", &c.Checkpoint},
		{"c.failing_since", store.TimeColumn{&c.FailingSince}},
		{"c.last_error", &c.LastError},
	}
}

// createConsumer adds a consumer unless it exists.
func createConsumer(t *store.Tx, name string, cursor uint64) error {
	return t.InsertIfNew("consumers", []store.Column{{"name", name}, {"cursor", int64(cursor)}, {"last_error", ""}})
}

func saveConsumer(t *store.Tx, c Consumer) error {
	return t.Update("consumers", []store.Column{
		{"cursor", int64(c.Cursor)},
		{"checkpoint", c.Checkpoint},
		{"failing_since", store.Micros(c.FailingSince)},
		{"last_error", c.LastError},
	}, store.Column{"name", c.Name})
}

// EventsAfter counts the parts with an event after cursor.
func (s SQLStore) EventsAfter(ctx context.Context, cursor uint64) (n int, err error) {
	d := s.DB().Dialect
	atInsert := "SELECT count(*) FROM " + d.Unindexed("parts") + " WHERE n > $1 AND event = n"
	later := "SELECT count(*) FROM " + d.Indexed("parts", "parts_event") + " WHERE event > $1 AND event > n"
	n, err = store.ReadFirst(
		ctx,
		s.DB().Queries,
		store.SelectValues[int]("SELECT ("+atInsert+") + ("+later+")", int64(cursor)),
	)
	if err != nil {
		return 0, fmt.Errorf("store: count events: %w", err)
	}
	return n, nil
}

// CursorAt converts a time to a delivery cursor. Delivery from that cursor includes every part that has a frame at or
// after the given time.
func (s SQLStore) CursorAt(ctx context.Context, from time.Time) (cursor uint64, err error) {
	err = s.DB().Queries.Snapshot(ctx, func(q store.Querier) error {
		query := "SELECT event - 1 FROM " + q.Dialect().Unindexed("parts") +
			" WHERE event > 0 AND last >= $1 ORDER BY event LIMIT 1"
		cursor, err = store.SelectValues[uint64](query, from.UnixMicro()).One(ctx, q)
		if errors.Is(err, sql.ErrNoRows) {
			cursor, err = store.ReadRevision(ctx, q)
		}
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("store: find the events since %s: %w", from.Format(time.RFC3339), err)
	}
	return cursor, nil
}

// ReserveFile returns the sequence number for a consumer's next file with the given name stem. The number is never
// below atLeast. A file with the same digest as the previous file gets the same number, so that retrying after a crash
// creates no duplicate.
func (s SQLStore) ReserveFile(ctx context.Context, consumer, stem, digest string, atLeast int) (number int, err error) {
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		const query = `SELECT CASE WHEN digest = $3 THEN number ELSE number + 1 END
			FROM consumer_files WHERE consumer = $1 AND stem = $2`
		next, err := store.SelectValues[int](query, consumer, stem, digest).All(t.Context(), t)
		if err != nil {
			return err
		}

		number = slices.Max(append(next, atLeast))
		key := []store.Column{{"consumer", consumer}, {"stem", stem}}
		return t.Upsert("consumer_files", key, []store.Column{{"number", number}, {"digest", digest}})
	})
	if err != nil {
		return 0, fmt.Errorf("store: number a file of consumer %s: %w", consumer, err)
	}
	return number, nil
}
