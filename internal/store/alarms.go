package store

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"math"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// The two events of a row of alarms, as readAlarms scans them.
const (
	alarmColumns  = "id, kind, line, station, node, subject, message, raised_at"
	raisedAlarms  = "SELECT " + alarmColumns + ", CAST(NULL AS BIGINT), raised AS event FROM alarms"
	clearedAlarms = "SELECT " + alarmColumns + ", cleared_at, cleared AS event FROM alarms"
)

// alarmReadPause is the least time between two reads of a waiting AlarmEvents. Every frame's commit wakes it, and
// hardly any brings an alarm.
const alarmReadPause = 100 * time.Millisecond

func readAlarms(ctx context.Context, q querier, query string, args ...any) ([]inspection.Alarm, error) {
	return readAll(ctx, q, func(rows *sql.Rows) (a inspection.Alarm, err error) {
		err = rows.Scan(&a.ID, &a.Kind, &a.Line, &a.Station, &a.Node, &a.Subject, &a.Message,
			timeColumn{&a.RaisedAt}, timeColumn{&a.ClearedAt}, &a.Event)
		return a, err
	}, query, args...)
}

func (s *Store) alarms(ctx context.Context, query string, args ...any) (alarms []inspection.Alarm, err error) {
	err = s.snapshot(ctx, s.queryPool, func(q querier) error {
		alarms, err = readAlarms(ctx, q, query, args...)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: read alarms: %w", err)
	}
	return alarms, nil
}

// RecordAlarms records events in order, all or none. It is idempotent: it raises no alarm whose ID is known or whose
// key has an active one, and clears only an active one.
func (s *Store) RecordAlarms(ctx context.Context, events ...inspection.Alarm) error {
	if err := s.w.transact(ctx, func(t *tx) error {
		return t.recordAlarms(events)
	}); err != nil {
		return fmt.Errorf("store: record alarms: %w", err)
	}
	s.changes.Notify()
	return nil
}

func (t *tx) recordAlarms(events []inspection.Alarm) error {
	for _, a := range events {
		event, err := t.nextRevision()
		if err != nil {
			return err
		}
		if a.Active() {
			_, err = t.exec(
				insertInto("alarms", alarmColumns+", raised, cleared")+" ON CONFLICT DO NOTHING",
				a.ID,
				string(a.Kind),
				a.Line,
				a.Station,
				a.Node,
				a.Subject,
				a.Message,
				micros(a.RaisedAt),
				int64(event),
				int64(0),
			)
		} else {
			_, err = t.exec(
				"UPDATE alarms SET cleared = ?2, cleared_at = ?3 WHERE id = ?1 AND cleared = 0",
				a.ID,
				int64(event),
				micros(a.ClearedAt),
			)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// AlarmEvents returns at most limit events after a Consumer's cursor, in order, and the cursor to continue with. If
// there is none it waits up to wait.
func (s *Store) AlarmEvents(
	ctx context.Context,
	cursor uint64,
	wait time.Duration,
	limit int,
) ([]inspection.Alarm, uint64, error) {
	limit, err := pageSize(limit)
	if err != nil {
		return nil, cursor, err
	}
	over := time.After(wait)
	for {
		more := s.changes.Next() // before reading, so that no commit falls in between
		events, err := s.alarms(
			ctx,
			raisedAlarms+" WHERE raised > ?1 UNION ALL "+clearedAlarms+" WHERE cleared > ?1 ORDER BY event LIMIT ?2",
			int64(cursor),
			limit,
		)
		if len(events) > 0 {
			return events, events[len(events)-1].Event, nil
		}
		if err != nil || wait <= 0 {
			return nil, cursor, err
		}
		for pause := time.After(alarmReadPause); more != nil || pause != nil; {
			select {
			case <-more:
				more = nil
			case <-pause:
				pause = nil
			case <-over:
				return nil, cursor, nil
			case <-ctx.Done():
				return nil, cursor, context.Cause(ctx)
			case <-s.closing:
				return nil, cursor, fmt.Errorf("store: read alarms: %w", inspection.ErrClosed)
			}
		}
	}
}

// AlarmHistory returns one page of events, the latest first.
func (s *Store) AlarmHistory(ctx context.Context, q inspection.AlarmQuery) (page []inspection.Alarm, err error) {
	limit, err := pageSize(q.Limit)
	if err != nil {
		return nil, err
	}
	const batch = 1000 // alarms are few, so they are filtered here
	for before := min(cmp.Or(q.Before, math.MaxInt64), math.MaxInt64); ; {
		events, err := s.alarms(ctx, raisedAlarms+" WHERE raised < ?1 UNION ALL "+clearedAlarms+
			" WHERE cleared > 0 AND cleared < ?1 ORDER BY event DESC LIMIT ?2", int64(before), batch)
		if err != nil {
			return nil, err
		}
		for _, a := range events {
			if before = a.Event; q.Matches(a.AlarmKey) && len(page) < limit {
				page = append(page, a)
			}
		}
		if len(page) == limit || len(events) < batch {
			return page, nil
		}
	}
}
