package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Consumer is a receiver of part events, such as a webhook. Only its cursor is stored; there is no queue.
type Consumer struct {
	Name         string
	Cursor       uint64    // all events up to this one were handled; see inspection.Part.Event
	Checkpoint   string    // what else it needs to resume at Cursor; a rewind clears it
	FailingSince time.Time // zero: it is healthy
	LastError    string
}

// maxSetAside limits the entries that Refused returns.
const maxSetAside = 100

// Consumer returns a consumer's state. A new consumer starts at the current revision.
func (s *Store) Consumer(ctx context.Context, name string) (Consumer, error) {
	c := Consumer{Name: name}
	err := s.w.transact(ctx, func(t *tx) error {
		last, err := readRevision(t.ctx, t)
		if err != nil {
			return err
		}
		if _, err := t.exec(
			"INSERT INTO consumers (name, cursor, last_error) VALUES (?1, ?2, '') ON CONFLICT DO NOTHING",
			name,
			int64(last),
		); err != nil {
			return err
		}
		rows, err := t.QueryContext(
			t.ctx,
			"SELECT cursor, checkpoint, failing_since, last_error FROM consumers WHERE name = ?1",
			name,
		)
		if err != nil {
			return err
		}
		return one(rows, &c.Cursor, &c.Checkpoint, timeColumn{&c.FailingSince}, &c.LastError)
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

func (t *tx) saveConsumer(c Consumer) error {
	_, err := t.exec(
		"UPDATE consumers SET cursor = ?2, failing_since = ?3, last_error = ?4, checkpoint = ?5 WHERE name = ?1",
		c.Name,
		int64(c.Cursor),
		micros(c.FailingSince),
		c.LastError,
		c.Checkpoint,
	)
	return err
}

// AddDeadLetter stores a rejected part. It replaces earlier entries for that part.
func (s *Store) AddDeadLetter(ctx context.Context, a inspection.RefusedPart) error {
	err := s.w.transact(ctx, func(t *tx) error {
		if err := t.clearSetAside(a); err != nil {
			return err
		}
		_, err := t.exec(
			"INSERT INTO dead_letters (consumer, part, revision, error, at) VALUES (?1, ?2, ?3, ?4, "+
				"?5) ON CONFLICT DO NOTHING",
			a.Consumer,
			string(a.Part),
			int64(a.Revision),
			a.Error,
			a.At.UnixMicro(),
		)
		return err
	})
	if err != nil {
		return fmt.Errorf("store: set part %s aside: %w", a.Part, err)
	}
	return nil
}

// RemoveDeadLetter forgets a part that was delivered after all. A later revision that was set aside meanwhile stays.
func (s *Store) RemoveDeadLetter(ctx context.Context, a inspection.RefusedPart) error {
	if err := s.w.transact(ctx, func(t *tx) error {
		return t.clearSetAside(a)
	}); err != nil {
		return fmt.Errorf("store: part %s was delivered: %w", a.Part, err)
	}
	return nil
}

func (t *tx) clearSetAside(a inspection.RefusedPart) error {
	_, err := t.exec(
		"DELETE FROM dead_letters WHERE consumer = ?1 AND part = ?2 AND revision <= ?3",
		a.Consumer,
		string(a.Part),
		int64(a.Revision),
	)
	return err
}

// DeadLettersAfter returns at most limit of the parts that are set aside for a consumer, in the order of their ids.
func (s *Store) DeadLettersAfter(
	ctx context.Context,
	consumer string,
	after inspection.ResultID,
	limit int,
) (page []inspection.RefusedPart, err error) {
	err = s.snapshot(ctx, s.queryPool, func(q querier) error {
		page, err = readSetAside(ctx, q, "AND part > ?2 ORDER BY part LIMIT ?3", consumer, string(after), limit)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: what %s refused: %w", consumer, err)
	}
	return page, nil
}

func readSetAside(ctx context.Context, q querier, terms string, args ...any) ([]inspection.RefusedPart, error) {
	return readAll(ctx, q, func(rows *sql.Rows) (a inspection.RefusedPart, err error) {
		err = rows.Scan(&a.Consumer, &a.Part, &a.Revision, &a.Error, timeColumn{&a.At})
		return a, err
	}, "SELECT consumer, part, revision, error, at FROM dead_letters WHERE consumer = ?1 "+terms, args...)
}

// DeadLetters returns the number of a consumer's set-aside parts, and the latest of them.
func (s *Store) DeadLetters(ctx context.Context, consumer string) (n int, latest []inspection.RefusedPart, err error) {
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		rows, err := q.QueryContext(ctx, "SELECT count(*) FROM dead_letters WHERE consumer = ?1", consumer)
		if err != nil {
			return err
		}
		if err := one(rows, &n); err != nil || n == 0 {
			return err
		}
		latest, err = readSetAside(ctx, q, "ORDER BY revision DESC LIMIT ?2", consumer, maxSetAside)
		return err
	})
	if err != nil {
		return 0, nil, fmt.Errorf("store: what %s refused: %w", consumer, err)
	}
	return n, latest, nil
}

// EventsAfter counts the parts with an event after cursor.
func (s *Store) EventsAfter(ctx context.Context, cursor uint64) (n int, err error) {
	err = s.snapshot(ctx, s.queryPool, func(q querier) error {
		rows, err := q.QueryContext(ctx, `SELECT (SELECT count(*) FROM parts NOT INDEXED WHERE n > ?1 AND event = n)
			+ (SELECT count(*) FROM parts INDEXED BY parts_event WHERE event > ?1 AND event > n)`, int64(cursor))
		if err != nil {
			return err
		}
		return one(rows, &n)
	})
	if err != nil {
		return 0, fmt.Errorf("store: count events: %w", err)
	}
	return n, nil
}

// CursorAt returns a cursor that precedes all parts with a frame at or after from.
func (s *Store) CursorAt(ctx context.Context, from time.Time) (cursor uint64, err error) {
	err = s.snapshot(ctx, s.queryPool, func(q querier) error {
		rows, err := q.QueryContext(
			ctx,
			"SELECT event - 1 FROM parts NOT INDEXED WHERE event > 0 AND last >= ?1 ORDER BY event LIMIT 1",
			from.UnixMicro(),
		)
		if err != nil {
			return err
		}
		if err := one(rows, &cursor); !errors.Is(err, sql.ErrNoRows) {
			return err
		}
		cursor, err = readRevision(ctx, q)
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
		next, err := readAll(t.ctx, t, scanValue[int], `SELECT CASE WHEN digest = ?3 THEN number ELSE number + 1 END
			FROM consumer_files WHERE consumer = ?1 AND stem = ?2`, consumer, stem, digest)
		if err != nil {
			return err
		}
		number = slices.Max(append(next, atLeast))
		_, err = t.exec(`INSERT INTO consumer_files (consumer, stem, number, digest) VALUES (?1, ?2, ?3, ?4)
			ON CONFLICT (consumer, stem) DO UPDATE SET number = excluded.number, digest = excluded.digest`, consumer, stem, number, digest)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("store: number a file of consumer %s: %w", consumer, err)
	}
	return number, nil
}
