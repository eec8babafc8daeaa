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
	return s.eachRun(ctx, q, withoutHeatmapPNG, s.listAllRuns, visit)
}

// EachRunVerdict is like EachRun, but much quicker. It reads only what identifies a run, its verdict, and the verdicts,
// defects and dispositions of its frames.
func (s *Store) EachRunVerdict(
	ctx context.Context,
	q trace.RunQuery,
	visit func(trace.Run, []inspection.Result) bool,
) error {
	return s.eachRun(ctx, q, verdictsOnly, s.listAllRuns, visit)
}

func (s *Store) eachRun(
	ctx context.Context,
	q trace.RunQuery,
	detail projection,
	list func(context.Context, trace.RunQuery, projection) (trace.RunPage, error),
	visit func(trace.Run, []inspection.Result) bool,
) error {
	for q.Limit = framesBatch; ; {
		page, err := list(ctx, q, detail)
		if err != nil {
			return err
		}
		for rest := page.Runs; len(rest) > 0; {
			frames, err := s.readFrameBatch(ctx, rest, detail)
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
func (s *Store) readFrameBatch(
	ctx context.Context,
	runs []trace.Run,
	detail projection,
) (frames [][]inspection.Result, _ error) {
	var ids []inspection.ResultID
	owner := make(map[inspection.ResultID]int, framesBatch)
	for i := 0; i < len(runs) && len(ids) < framesBatch; i++ {
		for _, view := range runs[i].Views {
			for _, id := range view.Results {
				ids = append(ids, id)
				owner[id] = i
			}
		}
		frames = append(frames, nil)
	}
	rows, err := s.resultsByID(ctx, ids, detail)
	for _, r := range rows {
		frames[owner[r.ID]] = append(frames[owner[r.ID]], r.Result)
	}
	return frames, err
}

// GetAll returns the results with the given IDs, without the images of their heatmaps. An unknown ID has no entry, and
// neither has a lost frame without a row of its own.
func (s *Store) GetAll(
	ctx context.Context,
	ids []inspection.ResultID,
) (map[inspection.ResultID]*inspection.Result, error) {
	rows, err := s.resultsByID(ctx, ids, withoutHeatmapPNG)
	if err != nil {
		return nil, fmt.Errorf("store: read results: %w", err)
	}
	found := make(map[inspection.ResultID]*inspection.Result, len(rows))
	for _, r := range rows {
		found[r.ID] = &r.Result
	}
	return found, nil
}

func (s *Store) resultsByID(
	ctx context.Context,
	ids []inspection.ResultID,
	detail projection,
) (all []*resultRow, _ error) {
	from := s.dialect().StringTable("$1", "l") + s.dialect().LookupJoin("results", "r", "r.id = l.value")
	for batch := range slices.Chunk(ids, framesBatch) {
		err := s.DB().Search(ctx, func(ctx context.Context, q Querier) error {
			rows, err := detail.readResults(ctx, q, from, JSONList(batch))
			all = append(all, rows...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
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
