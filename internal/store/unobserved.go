package store

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
)

const (
	// maxListedPeriods limits the unobserved periods that a report lists.
	maxListedPeriods = 100
	// maxChangedPeriods limits the periods that one call of ChangedUnobserved returns.
	maxChangedPeriods = 1000
)

// recordUnobserved adds an unobserved period, or lets a known one grow. The reports of a period may come twice, and in
// any order.
func (t *Tx) recordUnobserved(p *inspection.UnobservedPeriod) error {
	// The write lock makes the numbers of the changes increase in the order of their commits.
	const upsert = `INSERT INTO unobserved_periods
		(line, station, camera, session, number, began, ended, video_time, reason, detail, recipe, lot, change)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12,
			(SELECT coalesce(max(change), 0) + 1 FROM unobserved_periods))
		ON CONFLICT (line, station, camera, session, number) DO UPDATE
		SET ended = unobserved_periods.began + excluded.ended - excluded.began, change = excluded.change
		WHERE excluded.ended - excluded.began > unobserved_periods.ended - unobserved_periods.began`
	var videoTime sql.NullInt64
	if p.VideoTime != nil {
		videoTime = sql.NullInt64{Int64: p.VideoTime.Microseconds(), Valid: true}
	}
	k := p.Key
	began := p.From.UnixMicro()
	_, err := t.Exec(upsert, k.Line, k.Station, k.Camera, k.Session, int64(k.Seq), began,
		began+p.Duration.Microseconds(), videoTime, string(p.Reason), StorableText(p.Detail), p.Recipe, p.Lot)
	if err != nil {
		return fmt.Errorf("write unobserved period: %w", err)
	}
	return nil
}

// UnobservedChange is an unobserved period that is new or has grown.
type UnobservedChange struct {
	stats.UnobservedPeriod
	Number int64 // Number increases with each change of any period.
}

func selectUnobserved(conditions string, args ...any) Query[UnobservedChange] {
	return SelectRows(func(p *UnobservedChange) []Column {
		return []Column{
			{"line", &p.Line},
			{"station", &p.Station},
			{"camera", &p.Camera},
			{"recipe", &p.Recipe},
			{"lot", &p.Lot},
			{"began", TimeColumn{&p.From}},
			{"ended", TimeColumn{&p.To}},
			{"reason", &p.Reason},
			{"detail", &p.Detail},
			{"CAST(video_time AS DOUBLE PRECISION) / 1000000", &p.VideoSeconds},
			{"change", &p.Number},
		}
	}, "unobserved_periods u WHERE "+conditions, args...)
}

// ChangedUnobserved returns the next periods that have changed since the change with the given number, in that order.
func (s *Store) ChangedUnobserved(ctx context.Context, after int64) ([]UnobservedChange, error) {
	query := selectUnobserved("change > $1 ORDER BY change LIMIT $2", after, maxChangedPeriods)
	changes, err := ReadAll(ctx, s.queryPool, query)
	if err != nil {
		return nil, fmt.Errorf("store: read unobserved periods: %w", err)
	}
	return changes, nil
}

// readUnobserved returns the reads that sum up a report's unobserved periods in `into`.
func readUnobserved(q stats.Query, into *stats.Unobserved) readBatch {
	from, to := q.Range()
	var s filterSQL
	s.addTerm("ended >= %s", from.UnixMicro())
	s.addTerm("began < %s", to.UnixMicro())
	for _, f := range [...]struct{ column, value string }{
		{"line", q.Line},
		{"station", q.Station},
		{"recipe", q.Recipe},
	} {
		if f.value != "" {
			s.addTerm(f.column+" = %s", f.value)
		}
	}
	if q.Lot != "" {
		// A period also concerns each lot that was started while it lasted.
		s.addTerm(`(lot = %[1]s OR EXISTS (SELECT 1 FROM job_orders o WHERE o.line = u.line
			AND o.station = u.station AND o.lot = %[1]s AND o.at BETWEEN u.began AND u.ended))`, q.Lot)
	}
	s.restrictToLines("line", q.Lines)
	conditions := strings.Join(s.terms, " AND ")

	const inRange = "CASE WHEN ended < $2 THEN ended ELSE $2 END - CASE WHEN began > $1 THEN began ELSE $1 END"
	totals := NewQuery(func(rows *sql.Rows) (u stats.Unobserved, err error) {
		var micros int64
		err = rows.Scan(&u.Count, &micros)
		u.Seconds = (time.Duration(micros) * time.Microsecond).Seconds()
		return u, err
	}, "SELECT count(*), CAST(coalesce(sum("+inRange+"), 0) AS BIGINT) FROM unobserved_periods u WHERE "+conditions,
		s.args...)
	latest := selectUnobserved(fmt.Sprint(conditions, " ORDER BY began DESC LIMIT ", maxListedPeriods), s.args...)
	return readBatch{
		totals.then(func(rows []stats.Unobserved) { *into = firstOrZero(rows) }),
		latest.then(func(rows []UnobservedChange) {
			for _, row := range rows {
				into.Periods = append(into.Periods, row.UnobservedPeriod)
			}
		}),
	}
}
