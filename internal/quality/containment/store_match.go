package containment

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// maxKnownNames limits the search for similar names to the latest combinations of station, recipe and lot.
const maxKnownNames = 20_000

// isEmpty reports whether the record has no frame in the scope. It returns false if the search takes too long, because
// the containment's own search then gives the answer.
func (s SQLStore) isEmpty(ctx context.Context, scope inspection.ContainmentScope) (empty bool, _ error) {
	err := s.DB().Search(ctx, func(ctx context.Context, q store.Querier) error {
		last, err := store.ReadRevision(ctx, q)
		if err != nil {
			return err
		}
		after, err := scopeStart(q.Dialect(), scope, last).One(ctx, q)
		if err != nil {
			return err
		}
		found, err := store.ContainmentSearch{Scope: scope}.HasFrame(ctx, q, after)
		empty = !found
		return err
	})
	switch {
	case errors.Is(err, inspection.ErrDeadline):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("store: look for the frames of a containment: %w", err)
	}
	return empty, nil
}

// production is a combination of names under which parts have been inspected.
type production struct{ line, station, recipe, lot string }

// productions returns the names that the statistics know on the given lines, the latest first. No lines mean all.
func (s SQLStore) productions(ctx context.Context, lines []string) ([]production, error) {
	all, err := store.ReadAll(ctx, s.DB().Queries, store.SelectRows(func(p *production) []store.Column {
		return []store.Column{{"line", &p.line}, {"station", &p.station}, {"recipe", &p.recipe}, {"lot", &p.lot}}
	}, "stats_parts GROUP BY line, station, recipe, lot ORDER BY max(step) DESC, lot DESC LIMIT $1", maxKnownNames))
	if err != nil {
		return nil, fmt.Errorf("store: list the stations and lots: %w", err)
	}
	isHidden := func(p production) bool { return len(lines) > 0 && !slices.Contains(lines, p.line) }
	return slices.DeleteFunc(all, isHidden), nil
}
