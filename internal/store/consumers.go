package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Consumer is a receiver of part events, such as a webhook. Only its cursor is stored; there is no queue.
type Consumer struct {
	Name         string
	Cursor       uint64    // all events up to this one were handled; see inspection.Part.Event
	Checkpoint   string    // what else it needs to resume at Cursor; a rewind clears it
	FailingSince time.Time // zero: it is healthy
	LastError    string
}

// Consumer returns a consumer's state. A new consumer starts at the current revision.
func (s *Store) Consumer(ctx context.Context, name string) (Consumer, error) {
	c := Consumer{Name: name}
	err := s.w.transact(ctx, func(t *tx) error {
		last, err := readRevision(t.ctx, t)
		if err != nil {
			return err
		}
		if err := t.createConsumer(name, last); err != nil {
			return err
		}
		return readRow(t.ctx, t, c.columns(), "consumers c WHERE c.name = $1", name)
	})
	if err != nil {
		return c, fmt.Errorf("store: consumer %s: %w", name, err)
	}
	return c, nil
}

// SaveConsumer stores a consumer's cursor and failure state.
func (s *Store) SaveConsumer(ctx context.Context, c Consumer) error {
	err := s.w.transact(ctx, func(t *tx) error {
		return t.saveConsumer(c)
	})
	if err != nil {
		return fmt.Errorf("store: consumer %s: %w", c.Name, err)
	}
	return nil
}

// columns are those of consumers, under the alias c.
func (c *Consumer) columns() []column {
	return []column{
		{"c.name", &c.Name},
		{"c.cursor", &c.Cursor},
		{"c.checkpoint", &c.Checkpoint},
		{"c.failing_since", timeColumn{&c.FailingSince}},
		{"c.last_error", &c.LastError},
	}
}

// createConsumer adds a consumer unless it exists.
func (t *tx) createConsumer(name string, cursor uint64) error {
	return t.insertIfNew("consumers", []column{{"name", name}, {"cursor", int64(cursor)}, {"last_error", ""}})
}

func (t *tx) saveConsumer(c Consumer) error {
	return t.update("consumers", []column{
		{"cursor", int64(c.Cursor)},
		{"checkpoint", c.Checkpoint},
		{"failing_since", micros(c.FailingSince)},
		{"last_error", c.LastError},
	}, column{"name", c.Name})
}

// EventsAfter counts the parts with an event after cursor.
func (s *Store) EventsAfter(ctx context.Context, cursor uint64) (n int, err error) {
	d := s.dialect()
	atInsert := "SELECT count(*) FROM " + d.unindexed("parts") + " WHERE n > $1 AND event = n"
	later := "SELECT count(*) FROM " + d.indexed("parts", "parts_event") + " WHERE event > $1 AND event > n"
	n, err = readFirst(ctx, s, s.queryPool, selectValues[int]("SELECT ("+atInsert+") + ("+later+")", int64(cursor)))
	if err != nil {
		return 0, fmt.Errorf("store: count events: %w", err)
	}
	return n, nil
}

// CursorAt returns a cursor that precedes all parts with a frame at or after from.
func (s *Store) CursorAt(ctx context.Context, from time.Time) (cursor uint64, err error) {
	err = s.snapshot(ctx, s.queryPool, func(q querier) error {
		query := "SELECT event - 1 FROM " + q.dialect().unindexed("parts") +
			" WHERE event > 0 AND last >= $1 ORDER BY event LIMIT 1"
		cursor, err = selectValues[uint64](query, from.UnixMicro()).one(ctx, q)
		if errors.Is(err, sql.ErrNoRows) {
			cursor, err = readRevision(ctx, q)
		}
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("store: find the events since %s: %w", from.Format(time.RFC3339), err)
	}
	return cursor, nil
}

// ChangeCursor returns the cursor with which PartsAfter continues after a revision.
func (s *Store) ChangeCursor(ctx context.Context, revision uint64) (string, error) {
	c, err := s.cursorOf(ctx, revision)
	if err != nil {
		return "", fmt.Errorf("store: cursor of revision %d: %w", revision, err)
	}
	return c.String(), nil
}

// ReserveFile returns the number for a consumer's next file of a stem, atLeast or more. A file with the digest of the
// last one gets that one's number again, so a write can be repeated after a crash.
func (s *Store) ReserveFile(ctx context.Context, consumer, stem, digest string, atLeast int) (number int, err error) {
	err = s.w.transact(ctx, func(t *tx) error {
		const query = `SELECT CASE WHEN digest = $3 THEN number ELSE number + 1 END
			FROM consumer_files WHERE consumer = $1 AND stem = $2`
		next, err := selectValues[int](query, consumer, stem, digest).all(t.ctx, t)
		if err != nil {
			return err
		}

		number = slices.Max(append(next, atLeast))
		key := []column{{"consumer", consumer}, {"stem", stem}}
		return t.upsert("consumer_files", key, []column{{"number", number}, {"digest", digest}})
	})
	if err != nil {
		return 0, fmt.Errorf("store: number a file of consumer %s: %w", consumer, err)
	}
	return number, nil
}
