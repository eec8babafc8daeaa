package store

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
)

// maxEmptyPages limits how many pages a list reads to find the first item that matches the filter Stopped. The list
// then returns an empty page with a cursor, so that one call does not read the whole database.
const maxEmptyPages = 16

// narrowToStopped adds a condition to sel that lets the database skip most rows whose part may pass.
func (s *Store) narrowToStopped(ctx context.Context, sel *filterSQL, table screenedTable) error {
	return s.readRefusals(ctx, func(_ context.Context, r *refusalReading) error {
		term := r.mayRefuse(sel)
		if table == ofFrames {
			term = hasRow("parts p WHERE p.n = r.part AND " + term)
		}
		sel.terms = append(sel.terms, term)
		return nil
	})
}

// List is like Store.List. With the filter q.Stopped, a page may be short or empty although another page follows.
func (s RefusalReader) List(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	stopped := q.Stopped
	q.Stopped = nil
	page, err := s.listResults(ctx, q, stopped)
	for read := 1; err == nil && len(page.Results) == 0 && page.Next != "" && read < maxEmptyPages; read++ {
		q.Cursor = page.Next
		page, err = s.listResults(ctx, q, stopped)
	}
	if err == nil && stopped != nil && (q.Open || q.Held) {
		page.Left, err = s.countResults(ctx, q, stopped)
	}
	return page, err
}

func (s RefusalReader) listResults(ctx context.Context, q inspection.Query, stopped *bool) (inspection.Page, error) {
	narrow := func(*filterSQL) error { return nil }
	if stopped != nil && *stopped {
		narrow = func(sel *filterSQL) error { return s.narrowToStopped(ctx, sel, ofFrames) }
	}
	page, err := s.list(ctx, q, narrow)
	if err == nil {
		err = s.AddRefusals(ctx, page.Results)
	}
	page.Results = slices.DeleteFunc(page.Results, func(r inspection.Result) bool {
		return !matchesStopped(stopped, r.Refusal)
	})
	return page, err
}

func (s RefusalReader) countResults(ctx context.Context, q inspection.Query, stopped *bool) (count int, _ error) {
	q.Cursor = ""
	q.Limit = maxLimit
	for {
		page, err := s.listResults(ctx, q, stopped)
		count += len(page.Results)
		if q.Cursor = page.Next; err != nil || q.Cursor == "" {
			return count, err
		}
	}
}

// ListRuns is like Store.ListRuns. With the filter q.Stopped, a page may be short or empty although another page
// follows.
func (s RefusalReader) ListRuns(ctx context.Context, q trace.RunQuery) (trace.RunPage, error) {
	page, err := s.listWithRefusals(ctx, q, withoutHeatmapPNG)
	for read := 1; err == nil && len(page.Runs) == 0 && page.Next != "" && read < maxEmptyPages; read++ {
		q.Cursor = page.Next
		page, err = s.listWithRefusals(ctx, q, withoutHeatmapPNG)
	}
	return page, err
}

// EachRunVerdict is like Store.EachRunVerdict.
func (s RefusalReader) EachRunVerdict(
	ctx context.Context,
	q trace.RunQuery,
	visit func(trace.Run, []inspection.Result) bool,
) error {
	return s.eachRun(ctx, q, verdictsOnly, s.listWithRefusals, visit)
}

// ListLostParts is like Store.ListLostParts, and also knows the reason stats.PartStopped.
func (s RefusalReader) ListLostParts(
	ctx context.Context,
	q trace.RunQuery,
	reason stats.Loss,
	named bool,
) (page inspection.Page, err error) {
	stopped := q.Stopped
	q.Stopped = nil
	if reason == stats.PartStopped {
		q.Stopped = new(true)
		var runs trace.RunPage
		if runs, err = s.ListRuns(ctx, q); err == nil {
			page, err = s.framesShowing(ctx, reason, runs)
		}
	} else {
		page, err = s.Store.ListLostParts(ctx, q, reason, named)
	}
	if err == nil {
		err = s.AddRefusals(ctx, page.Results)
	}
	page.Results = slices.DeleteFunc(page.Results, func(r inspection.Result) bool {
		return !matchesStopped(stopped, r.Refusal)
	})
	return page, err
}

func (s RefusalReader) listWithRefusals(
	ctx context.Context,
	q trace.RunQuery,
	detail projection,
) (page trace.RunPage, err error) {
	stopped := q.Stopped
	q.Stopped = nil
	onlyStopped := stopped != nil && *stopped
	sel, err := newRunFilter(s.dialect(), q)
	if onlyStopped {
		sel, err = s.stoppedRunFilter(ctx, q)
	}
	if err != nil {
		return page, err
	}
	if page, err = s.listRuns(ctx, q, sel, detail, everyRun); err != nil {
		return page, err
	}
	if page.Runs, err = s.selectRuns(ctx, page.Runs, stopped); err != nil || !onlyStopped {
		return page, err
	}
	page.Runs, err = s.newestOfEachPart(ctx, q, page.Runs)
	return page, err
}

// stoppedRunFilter selects the runs that match q, that the statistics count, and whose part may be stopped.
func (s *Store) stoppedRunFilter(ctx context.Context, q trace.RunQuery) (*filterSQL, error) {
	sel, err := newRunFilter(s.dialect(), q)
	if err != nil {
		return nil, err
	}
	sel.terms = append(sel.terms, rowByRow(countedRun))
	return sel, s.narrowToStopped(ctx, sel, ofRuns)
}

// newestOfEachPart leaves out each run whose part has a newer run at the same station that also matches q. That run
// may be on another page.
func (s *Store) newestOfEachPart(
	ctx context.Context,
	q trace.RunQuery,
	runs []trace.Run,
) (newest []trace.Run, _ error) {
	policy := s.w.rules.Load().Findings
	limit := 1
	if policy.SerialsPerProduct {
		limit = maxUnresolvedPerProduct
	}
	for _, run := range runs {
		if isOnlyRun := !run.Replaced && run.Ordinal == 1; isOnlyRun || !run.IdentifiesPart() {
			newest = append(newest, run)
			continue
		}
		q.Line = run.Line
		q.Station = run.Station
		q.Serial = run.Serial
		sel, err := newRunFilter(s.dialect(), q)
		if err != nil {
			return nil, err
		}
		sel.terms = append(sel.terms, rowByRow(countedRun, "p.carrier = 0"))
		rows, err := ReadAll(ctx, s.queryPool, Query[*runRow]{sel.pageStatement(nil, false, limit), scanRun})
		if err != nil {
			return nil, err
		}
		if isNewestOfItsPart(run.Number, rows, policy) {
			newest = append(newest, run)
		}
	}
	return newest, nil
}

// isNewestOfItsPart reports whether the run with the number n is in newestFirst, and follows no run of the same part.
func isNewestOfItsPart(n int64, newestFirst []*runRow, policy trace.FindingPolicy) bool {
	i := slices.IndexFunc(newestFirst, func(r *runRow) bool { return r.n == n })
	return i >= 0 && !slices.ContainsFunc(newestFirst[:i], func(newer *runRow) bool {
		return policy.SamePart(&newestFirst[i].Run, &newer.Run)
	})
}
