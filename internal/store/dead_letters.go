package store

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// maxDeadLetters limits the entries that DeadLetters returns.
const maxDeadLetters = 100

// AddDeadLetter stores a rejected part. It replaces earlier entries for that part.
func (s *Store) AddDeadLetter(ctx context.Context, a inspection.RefusedPart) error {
	err := s.w.transact(ctx, func(t *tx) error {
		if err := t.deleteDeadLetters(a); err != nil {
			return err
		}
		return t.insertIfNew("dead_letters", []column{
			{"consumer", a.Consumer},
			{"part", string(a.Part)},
			{"revision", int64(a.Revision)},
			{"error", a.Error},
			{"at", a.At.UnixMicro()},
		})
	})
	if err != nil {
		return fmt.Errorf("store: add a dead letter for part %s: %w", a.Part, err)
	}
	return nil
}

// RemoveDeadLetter forgets a part that was delivered after all. A later revision that was refused meanwhile stays.
func (s *Store) RemoveDeadLetter(ctx context.Context, a inspection.RefusedPart) error {
	if err := s.w.transact(ctx, func(t *tx) error {
		return t.deleteDeadLetters(a)
	}); err != nil {
		return fmt.Errorf("store: part %s was delivered: %w", a.Part, err)
	}
	return nil
}

func (t *tx) deleteDeadLetters(a inspection.RefusedPart) error {
	_, err := t.exec(
		"DELETE FROM dead_letters WHERE consumer = $1 AND part = $2 AND revision <= $3",
		a.Consumer,
		string(a.Part),
		int64(a.Revision),
	)
	return err
}

// DeadLettersAfter returns at most limit of a consumer's dead letters, in the order of their ids.
func (s *Store) DeadLettersAfter(
	ctx context.Context,
	consumer string,
	after inspection.ResultID,
	limit int,
) (page []inspection.RefusedPart, err error) {
	letters := selectDeadLetters("AND part > $2 ORDER BY part LIMIT $3", consumer, string(after), limit)
	page, err = readAll(ctx, s, s.queryPool, letters)
	if err != nil {
		return nil, fmt.Errorf("store: what %s refused: %w", consumer, err)
	}
	return page, nil
}

// DeadLetters returns the number of a consumer's dead letters, and the latest of them.
func (s *Store) DeadLetters(ctx context.Context, consumer string) (n int, latest []inspection.RefusedPart, err error) {
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		n, err = selectValues[int]("SELECT count(*) FROM dead_letters WHERE consumer = $1", consumer).one(ctx, q)
		if err != nil || n == 0 {
			return err
		}
		latest, err = selectDeadLetters("ORDER BY revision DESC LIMIT $2", consumer, maxDeadLetters).all(ctx, q)
		return err
	})
	if err != nil {
		return 0, nil, fmt.Errorf("store: what %s refused: %w", consumer, err)
	}
	return n, latest, nil
}

// selectDeadLetters selects those of the consumer $1.
func selectDeadLetters(terms string, args ...any) query[inspection.RefusedPart] {
	return selectRows(func(a *inspection.RefusedPart) []column {
		return []column{
			{"consumer", &a.Consumer},
			{"part", &a.Part},
			{"revision", &a.Revision},
			{"error", &a.Error},
			{"at", timeColumn{&a.At}},
		}
	}, "dead_letters WHERE consumer = $1 "+terms, args...)
}
