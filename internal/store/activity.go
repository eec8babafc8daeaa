package store

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// Activity is one page of new or changed results, as returned by ActivityAfter. Simulated results are left out.
type Activity struct {
	Results []inspection.Result // sorted by Number
	// Parts contains the fully inspected parts to which Results belong, sorted by Number. Challenge parts are left out.
	Parts []PartResults
	Next  uint64 // Next is the cursor to pass to ActivityAfter for the next page.
	More  bool   // More is true if another page may follow.
}

// PartResults is a part with the results of its frames.
type PartResults struct {
	trace.Run
	Results []inspection.Result
}

// LastRevision returns the latest revision, for use as a cursor that skips all earlier changes.
func (s *Store) LastRevision(ctx context.Context) (uint64, error) {
	at, err := s.cursorOf(ctx, math.MaxInt64)
	return at.revision, err
}

// ActivityAfter returns the next page of changes after the cursor. The caller must save the cursor in this same
// database, so that restoring a backup rolls back the cursor together with the results.
func (s *Store) ActivityAfter(ctx context.Context, cursor uint64) (a Activity, err error) {
	sel, err := newResultFilter(s.dialect(), inspection.Query{})
	if err != nil {
		return a, err
	}
	err = s.queryPool.Snapshot(ctx, func(q Querier) error {
		a = Activity{}
		if a.Next, err = ReadRevision(ctx, q); err != nil || a.Next <= cursor {
			return err
		}
		rs, err := sel.changesQuery(cursor).All(ctx, q)
		if err != nil || len(rs) == 0 {
			return err
		}
		if a.More = len(rs) == watchPage; a.More {
			a.Next = rs[len(rs)-1].Revision
		}
		if err := loadEvidence(ctx, q, rs, withoutHeatmapPNG); err != nil {
			return err
		}
		return s.fillActivity(ctx, q, &a, rs)
	})
	if err != nil {
		return Activity{}, fmt.Errorf("store: read new results: %w", err)
	}
	return a, nil
}

func (s *Store) fillActivity(ctx context.Context, q Querier, a *Activity, rs []*resultRow) error {
	slices.SortFunc(rs, func(a, b *resultRow) int { return cmp.Compare(a.n, b.n) })
	var numbers []int64
	changed := map[int64][]*resultRow{}
	for _, r := range rs {
		if numbers = append(numbers, r.run); !r.duplicate {
			changed[r.run] = append(changed[r.run], r)
		}
	}
	runs, err := selectRuns("parts p WHERE "+q.Dialect().InIntegers("p.n", "$1")+" ORDER BY p.n",
		JSONList(numbers)).All(ctx, q)
	if err != nil {
		return err
	}
	for _, run := range runs {
		if !run.Complete || run.IsChallengePart {
			continue
		}
		results, err := run.allResults(ctx, q, changed[run.n])
		if err != nil {
			return err
		}
		a.Parts = append(a.Parts, PartResults{run.Run, results})
	}
	a.Results = resultsOf(rs)
	return nil
}

// allResults returns the results of all the part's frames. If the rows in rs already cover every frame, it uses them
// instead of querying the database.
func (run *runRow) allResults(ctx context.Context, q Querier, rs []*resultRow) ([]inspection.Result, error) {
	if len(rs) >= run.Frames() {
		return resultsOf(rs), nil
	}
	from, args := run.framesClause(q.Dialect())
	return ReadResults(ctx, q, fmt.Sprint(from, " LIMIT ", maxPartResults), args...)
}
