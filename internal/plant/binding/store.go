package binding

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

const (
	// sampledResults is how many of a recipe's results are scanned to find the cameras that have used the recipe. If
	// there are more results, lastUses also consults the production statistics.
	sampledResults = 10_000
	// stepReach is the time span to search for the results of one statistics interval: the interval's 15 minutes, plus
	// 5 for parts whose last frames arrive later.
	stepReach = 20 * time.Minute
	// useWindow is the time span of results that is searched to find out whether a camera has used a recipe.
	useWindow = 30 * time.Minute
)

// lastUses returns a recipe's latest result for each camera, view and outcome, newest first.
//
// It avoids a full scan, because a recipe may have millions of results and no index covers both recipe and camera. It
// first reads up to `sample` results. If there are more, it looks up the recipe's stations in the statistics tables,
// and reads half an hour of results from each of their cameras.
func (s *Service) lastUses(ctx context.Context, name string, sample int) (results []inspection.Result, _ error) {
	err := s.store.DB().Queries.Snapshot(ctx, func(q store.Querier) (err error) {
		newest := q.Dialect().Indexed("results u", "results_recipe") +
			" WHERE recipe = $1 ORDER BY product DESC, received DESC LIMIT "
		if results, err = readLastUses(ctx, q, newest+"$2", name, sample); err != nil {
			return err
		}
		beyond, err := store.SelectValues[int]("SELECT 1 FROM "+newest+"1 OFFSET $2", name, sample).All(ctx, q)
		if err != nil || len(beyond) == 0 {
			return err
		}
		stations, err := store.SelectRows(func(u *stationUse) []store.Column {
			return []store.Column{
				{Name: "line", Value: &u.line},
				{Name: "station", Value: &u.station},
				{Name: "max(step)", Value: &u.step},
			}
		}, "stats_parts WHERE recipe = $1 AND pass + review + fail > 0 GROUP BY line, station", name).All(ctx, q)
		for _, station := range stations {
			more, err := station.lastUses(ctx, q, name)
			if err != nil {
				return err
			}
			results = append(results, more...)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("find the cameras that have used recipe %s: %w", name, err)
	}
	slices.SortFunc(results, func(a, b inspection.Result) int { return cmp.Compare(b.Number, a.Number) })
	return results, nil
}

// stationUse records the last quarter hour in which a station used a recipe.
type stationUse struct {
	line, station string
	step          int64 // the start of the quarter hour, in Unix seconds
}

// lastUses is like Service.lastUses, but for one station. It finds each of the station's cameras with a single index
// seek.
func (u stationUse) lastUses(ctx context.Context, q store.Querier, name string) (all []inspection.Result, _ error) {
	table := q.Dialect().Indexed("results u", "results_camera")
	nextCamera := "SELECT camera FROM " + table +
		" WHERE line = $1 AND station = $2 AND camera > $3 ORDER BY camera LIMIT 1"
	earlier := table + " WHERE line = $2 AND station = $3 AND camera = $4 AND received < $5"
	window := earlier + " AND received > (SELECT received FROM " + earlier + " ORDER BY received DESC LIMIT 1) - $6"
	end := time.Unix(u.step, 0).Add(stepReach).UnixMicro()
	for camera := ""; ; {
		next, err := store.SelectValues[string](nextCamera, u.line, u.station, camera).All(ctx, q)
		if err != nil || len(next) == 0 {
			return all, err
		}
		camera = next[0]
		results, err := readLastUses(ctx, q, window, name, u.line, u.station, camera, end, useWindow.Microseconds())
		if err != nil {
			return nil, err
		}
		all = append(all, results...)
	}
}

// readLastUses returns the latest result of the recipe args[0] for each combination of camera, view, verdict and
// reason. It searches the rows selected by `from`, which is the SQL text after FROM.
func readLastUses(ctx context.Context, q store.Querier, from string, args ...any) ([]inspection.Result, error) {
	const group = "line, station, camera, view, effective_verdict, effective_reason"
	return store.ReadResults(ctx, q, fmt.Sprintf(`results r WHERE r.n IN (
		SELECT max(n) FROM (SELECT n, recipe = $1 AS of_recipe, simulated, %[1]s FROM %[2]s) used
		WHERE of_recipe AND (simulated = 0 OR effective_reason = 'SETUP') GROUP BY %[1]s)`, group, from), args...)
}

// earliestCapture returns the earliest time at which a result's image can have been taken, by the node's clock.
func (s *Service) earliestCapture(ctx context.Context, r *inspection.Result) (time.Time, error) {
	query := store.SelectValues[int64]("SELECT max_age FROM results WHERE n = $1", r.Number)
	micros, err := store.ReadFirst(ctx, s.store.DB().Queries, query)
	if err != nil {
		return time.Time{}, fmt.Errorf("read the age of result %s: %w", r.ID, err)
	}
	return r.Received.Add(-time.Duration(micros) * time.Microsecond), nil
}
