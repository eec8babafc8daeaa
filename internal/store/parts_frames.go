package store

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// framesBatch is how many results EachRun reads at once.
const framesBatch = 200

// EachRun calls visit for each run that matches q, newest first, until visit returns false. Each call gets up to 1000
// of the run's frames, without heatmap images. The field q.Limit is ignored. No transaction is open while visit runs.
func (s *Store) EachRun(
	ctx context.Context,
	q trace.RunQuery,
	visit func(trace.Run, []inspection.Result) bool,
) error {
	for q.Limit = framesBatch; ; {
		page, err := s.ListRuns(ctx, q)
		if err != nil {
			return err
		}
		for rest := page.Runs; len(rest) > 0; {
			frames, err := s.readFrameBatch(ctx, rest)
			if err != nil {
				return fmt.Errorf("store: read the frames of parts: %w", err)
			}
			for i := range frames {
				if !visit(rest[i], frames[i]) {
					return nil
				}
			}
			rest = rest[len(frames):]
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			return nil
		}
	}
}

// readFrameBatch loads about framesBatch frames, starting with those of parts[0]. In the result, frames[i] belongs to
// parts[i]. The result may be shorter than parts, but covers at least one part.
func (s *Store) readFrameBatch(ctx context.Context, runs []trace.Run) (frames [][]inspection.Result, _ error) {
	var ids []any
	owner := map[inspection.ResultID]int{}
	for i := 0; i < len(runs) && len(ids) < framesBatch; i++ {
		for _, view := range runs[i].Views {
			for _, id := range view.Results {
				ids = append(ids, id)
				owner[id] = i
			}
		}
		frames = append(frames, nil)
	}
	for batch := range slices.Chunk(ids, framesBatch) {
		var sel filterSQL
		// Always use the same number of placeholders, repeating IDs if necessary, so that only one statement has to be
		// prepared.
		places := make([]string, framesBatch)
		for i := range places {
			places[i] = sel.addArg(batch[i%len(batch)])
		}
		results := selectResults("results r WHERE r.id IN ("+strings.Join(places, ", ")+")", sel.args...)
		var rows []*resultRow
		err := s.DB().Search(ctx, func(ctx context.Context, q Querier) (err error) {
			rows, err = readWithEvidence(ctx, q, results.Cancellable(q.Dialect()))
			return err
		})
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			frames[owner[r.ID]] = append(frames[owner[r.ID]], r.Result)
		}
	}
	return frames, nil
}

// WithToolsOrDispositions reports which of the given results contain output from an inspection tool or a disposition.
// This is much cheaper than loading the results. If ids is empty, no query is run.
func (s *Store) WithToolsOrDispositions(
	ctx context.Context,
	ids []inspection.ResultID,
) (map[inspection.ResultID]bool, error) {
	found := map[inspection.ResultID]bool{}
	for batch := range slices.Chunk(ids, framesBatch) {
		var sel filterSQL
		// Each number of placeholders needs its own prepared statement. To need only a few, pad the list to a power of
		// two by repeating IDs.
		places := make([]string, 1<<bits.Len(uint(len(batch)-1)))
		for i := range places {
			places[i] = sel.addArg(batch[i%len(batch)])
		}
		// Use subqueries with LIMIT instead of EXISTS, to force index lookups. PostgreSQL may turn an EXISTS into a
		// scan of the whole table.
		text := "SELECT r.id FROM results r WHERE r.id IN (" + strings.Join(places, ", ") + `) AND COALESCE(
			(SELECT 1 FROM judgements j WHERE j.n ` + JudgementsOf("r.n") + ` AND COALESCE(j.regions, j.codes) IS NOT NULL LIMIT 1),
			(SELECT 1 FROM dispositions d WHERE d.result = r.n LIMIT 1), 0) = 1`
		matches, err := ReadAll(ctx, s.queryPool, SelectValues[inspection.ResultID](text, sel.args...))
		if err != nil {
			return nil, fmt.Errorf("store: find results with tools or dispositions: %w", err)
		}
		for _, id := range matches {
			found[id] = true
		}
	}
	return found, nil
}
