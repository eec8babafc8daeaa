package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
)

// The other figures of a report are sums of quarter hours, but the stopped parts have to be counted one by one. These
// limits keep a report about a long time quick. Beyond them, the report lacks the number.
const (
	maxCountedRuns  = 250_000
	maxCountingTime = 3 * time.Second
)

// ReadStatistics is like Store.ReadStatistics, and also counts the stopped parts.
func (s RefusalReader) ReadStatistics(ctx context.Context, q stats.Query) (stats.Sums, error) {
	sums, err := s.Store.ReadStatistics(ctx, q)
	if err != nil || !q.By.CountsStopped() || sums.Runs() > maxCountedRuns {
		return sums, err
	}
	from, to := q.Range()
	runs := trace.RunQuery{
		Line:    q.Line,
		Station: q.Station,
		Recipe:  q.Recipe,
		Lot:     q.Lot,
		Lines:   q.Lines,
		From:    from,
		To:      to,
	}
	limited, cancel := context.WithTimeout(ctx, maxCountingTime)
	defer cancel()
	sums.Stopped, err = s.countStopped(limited, runs, q.By)
	if ctx.Err() == nil && (limited.Err() != nil || errors.Is(err, inspection.ErrDeadline)) {
		return sums, nil
	}
	return sums, err
}

// countedRow has the columns of a run by which stopped parts are grouped and paged.
type countedRow struct {
	position
	stats.Key
}

func (r *countedRow) columns() []Column {
	return []Column{
		{"p.n", &r.N},
		{"p.began", &r.Received},
		{"p.line", &r.Line},
		{"p.station", &r.Station},
		{"p.recipe", &r.Recipe},
		{"p.lot", &r.Lot},
	}
}

// countStopped counts the parts that ListRuns lists for q with the filter Stopped, in total and for each group.
func (s *Store) countStopped(ctx context.Context, q trace.RunQuery, by stats.Dimension) (*stats.Stopped, error) {
	sel, err := s.stoppedRunFilter(ctx, q)
	if err != nil {
		return nil, err
	}
	sel.columns = selectList(new(countedRow).columns())
	stopped := &stats.Stopped{}
	var after *position
	for more := true; more; {
		err := s.readRefusals(ctx, func(ctx context.Context, r *refusalReading) error {
			sel, err := sel.withSkipScan(ctx, r.q)
			if err != nil {
				return err
			}
			page := Query[countedRow]{sel.pageStatement(after, false, maxLimit), scanner((*countedRow).columns)}
			rows, err := page.Cancellable(sel.dialect).All(ctx, r.q)
			if more = len(rows) == maxLimit; len(rows) == 0 {
				return err
			}
			after = &rows[len(rows)-1].position
			numbers := make([]int64, len(rows))
			for i, row := range rows {
				numbers[i] = row.N
			}
			answers, err := r.answers(ctx, ofRuns, numbers)
			for _, row := range rows {
				if answer := answers[row.N]; answer.refusal != nil {
					row.Lot = keyText(row.Lot)
					stopped.Add(by, row.Key, answer.deciding)
				}
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return stopped, nil
}

// LotObstacles counts what keeps a lot from shipping.
type LotObstacles struct {
	Stopped int64 // the parts that the interlock refuses, once for each station
	// Unknown counts the runs that still wait for an image, and the frames that belong to no part and have not passed.
	Unknown    int64
	Unobserved int64 // the unobserved periods
}

// ReadLotObstacles returns what keeps a lot of a production line from shipping. It reads all runs of the lot.
func (s *Store) ReadLotObstacles(ctx context.Context, line, lot string) (o LotObstacles, err error) {
	d := s.dialect()
	waiting := d.Indexed("parts p", "parts_waiting") + " WHERE p.complete = 0 AND p.closed = 0 AND " +
		rowByRow("p.lot = $1", "p.line = $2", "p.master = 0", "p.views <> '[]'")
	lost := d.Indexed("results r", "results_lot") + " WHERE r.lot = $1 AND r.lot <> '' AND " +
		rowByRow("r.line = $2", "r.part = 0", "r.simulated = 0", "r.master = 0", "r.effective_verdict <> 'PASS'")
	unknown := SelectValues[int64]("SELECT (SELECT count(*) FROM "+waiting+") + (SELECT count(*) FROM "+lost+")",
		lot, line)
	var unobserved stats.Unobserved
	always := stats.Query{Line: line, Lot: lot, From: time.Unix(0, 0), To: time.Date(9000, 1, 1, 0, 0, 0, 0, time.UTC)}
	// Count the waiting runs first. In the other order, a run that ends between the two reads would be in neither
	// count.
	err = s.DB().Search(ctx, func(ctx context.Context, q Querier) error {
		return append(readUnobserved(always, &unobserved), unknown.oneInto(&o.Unknown)).run(ctx, q)
	})
	if err != nil {
		return o, fmt.Errorf("store: read lot %q: %w", lot, err)
	}
	o.Unobserved = int64(unobserved.Count)
	stopped, err := s.countStopped(ctx, trace.RunQuery{Line: line, Lot: lot}, "")
	if err != nil {
		return o, err
	}
	o.Stopped = stopped.Total()
	return o, nil
}
