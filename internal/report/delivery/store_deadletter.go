package delivery

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// maxDeadLetters limits the entries that DeadLetters returns.
const maxDeadLetters = 100

// AddDeadLetter records that a part could not be delivered to a consumer. It replaces the consumer's earlier dead
// letters for that part.
func (s SQLStore) AddDeadLetter(ctx context.Context, a RefusedPart) error {
	err := s.DB().Transact(ctx, func(t *store.Tx) error {
		if err := deleteDeadLetters(t, a); err != nil {
			return err
		}
		return t.InsertIfNew("dead_letters", []store.Column{
			{"consumer", a.Consumer},
			{"part", string(a.Part)},
			{"revision", int64(a.Revision)},
			{"error", a.Error},
			{"answer", a.Answer},
			{"at", a.At.UnixMicro()},
		})
	})
	if err != nil {
		return fmt.Errorf("store: add a dead letter for part %s: %w", a.Part, err)
	}
	return nil
}

// RemoveDeadLetter removes the dead letter for a part that has now been delivered. A dead letter for a later revision
// of the part is kept.
func (s SQLStore) RemoveDeadLetter(ctx context.Context, a RefusedPart) error {
	remove := func(t *store.Tx) error { return deleteDeadLetters(t, a) }
	if err := s.DB().Transact(ctx, remove); err != nil {
		return fmt.Errorf("store: part %s was delivered: %w", a.Part, err)
	}
	return nil
}

func deleteDeadLetters(t *store.Tx, a RefusedPart) error {
	_, err := t.Exec("DELETE FROM dead_letters WHERE consumer = $1 AND part = $2 AND revision <= $3",
		a.Consumer, string(a.Part), int64(a.Revision))
	return err
}

// DeadLettersAfter returns one page of a consumer's dead letters, sorted by part ID. The page starts after the given
// part ID and has at most limit entries.
func (s SQLStore) DeadLettersAfter(
	ctx context.Context,
	consumer string,
	after inspection.ResultID,
	limit int,
) (page []RefusedPart, err error) {
	letters := selectDeadLetters("AND part > $2 ORDER BY part LIMIT $3", consumer, string(after), limit)
	page, err = store.ReadAll(ctx, s.DB().Queries, letters)
	if err != nil {
		return nil, fmt.Errorf("store: what %s refused: %w", consumer, err)
	}
	return page, nil
}

// DeadLetters counts a consumer's dead letters. It also returns the newest entries, up to maxDeadLetters.
func (s SQLStore) DeadLetters(
	ctx context.Context,
	consumer string,
) (n int, latest []RefusedPart, err error) {
	err = s.DB().Node.Snapshot(ctx, func(q store.Querier) error {
		n, err = store.SelectValues[int]("SELECT count(*) FROM dead_letters WHERE consumer = $1", consumer).One(ctx, q)
		if err != nil || n == 0 {
			return err
		}
		latest, err = selectDeadLetters("ORDER BY revision DESC LIMIT $2", consumer, maxDeadLetters).All(ctx, q)
		return err
	})
	if err != nil {
		return 0, nil, fmt.Errorf("store: what %s refused: %w", consumer, err)
	}
	return n, latest, nil
}

// selectDeadLetters returns a query for the dead letters of the consumer given as $1.
func selectDeadLetters(terms string, args ...any) store.Query[RefusedPart] {
	return store.SelectRows(func(a *RefusedPart) []store.Column {
		return []store.Column{
			{"consumer", &a.Consumer},
			{"part", &a.Part},
			{"revision", &a.Revision},
			{"error", &a.Error},
			{"answer", &a.Answer},
			{"at", store.TimeColumn{&a.At}},
		}
	}, "dead_letters WHERE consumer = $1 "+terms, args...)
}
