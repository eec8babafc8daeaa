package monitor

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store"
)

// SQLStore extends the node's store with methods for alarms, and for the saved state of the alarm monitor.
type SQLStore struct{ *store.Store }

// alarmReadPause is the minimum interval between database reads while AlarmEvents is waiting. It is needed because
// every frame commit wakes AlarmEvents, although few commits contain an alarm.
const alarmReadPause = 100 * time.Millisecond

// alarmColumns returns the column list for reading a row of the alarms table. The arguments are the SQL expressions
// that differ between the raised, active and cleared forms of an alarm.
func alarmColumns(clearedAt, event, acknowledgedBy, acknowledgedAt string) func(*alarm.Alarm) []store.Column {
	return func(a *alarm.Alarm) []store.Column {
		return []store.Column{
			{"id", &a.ID},
			{"kind", &a.Kind},
			{"line", &a.Line},
			{"station", &a.Station},
			{"node", &a.Node},
			{"subject", &a.Subject},
			{"message", &a.Message},
			{"raised_at", store.TimeColumn{&a.RaisedAt}},
			{clearedAt, store.TimeColumn{&a.ClearedAt}},
			{event + " AS event", &a.Event},
			{acknowledgedBy, &a.AcknowledgedBy},
			{acknowledgedAt, store.TimeColumn{&a.AcknowledgedAt}},
		}
	}
}

const noAlarmTime = "CAST(NULL AS BIGINT)"

// These column lists read an alarm as it was when raised, as it is while active, and as it was when cleared.
// raisedColumns blanks out the acknowledgement, so that a redelivered "raised" event is identical to the original.
var (
	raisedColumns  = alarmColumns(noAlarmTime, "raised", "CAST('' AS TEXT)", noAlarmTime)
	activeColumns  = alarmColumns(noAlarmTime, "raised", "acknowledged_by", "acknowledged_at")
	clearedColumns = alarmColumns("cleared_at", "cleared", "acknowledged_by", "acknowledged_at")
)

// readAlarmEvents returns up to `limit` alarm events before or after the cursor. The operator is "<" for earlier events
// and ">" for later events. The argument `order` is an SQL ORDER BY expression.
func (s SQLStore) readAlarmEvents(
	ctx context.Context,
	operator string,
	cursor uint64,
	order string,
	limit int,
) ([]alarm.Alarm, error) {
	raised := store.SelectRows(raisedColumns, "alarms WHERE raised "+operator+" $1")
	isCleared := "cleared " + operator + " $1"
	if operator == "<" {
		// Active alarms have cleared = 0, so "cleared < $1" would match them. Exclude them only in this case. With ">",
		// the extra condition is redundant, and could make the index scan start at 0 instead of at $1.
		isCleared += " AND cleared > 0"
	}
	cleared := store.SelectRows(clearedColumns, "alarms WHERE "+isCleared)
	text := s.DB().Dialect.MergeScans([]string{raised.Text, cleared.Text}, order, "$2")

	events, err := store.ReadAll(ctx, s.DB().Queries, store.NewQuery(raised.Scan, text, int64(cursor), limit))
	if err != nil {
		return nil, fmt.Errorf("store: read alarms: %w", err)
	}
	return events, nil
}

// RecordAlarms records the raising and clearing of alarms, atomically and in order. It is idempotent. Raising is
// skipped if the ID already exists or the same key has an active alarm. Clearing is skipped unless the alarm is active.
func (s SQLStore) RecordAlarms(ctx context.Context, events ...alarm.Alarm) error {
	record := func(t *store.Tx) error { return t.RecordAlarms(events) }
	if err := s.DB().Transact(ctx, record); err != nil {
		return fmt.Errorf("store: record alarms: %w", err)
	}
	s.DB().Notify()
	return nil
}

// AcknowledgeAlarms acknowledges the active alarms among ids and returns them. It does not overwrite an earlier
// acknowledgement. It also clears the alarms whose kind ends when it is acknowledged.
func (s SQLStore) AcknowledgeAlarms(
	ctx context.Context,
	ids []string,
	by string,
) (active []alarm.Alarm, err error) {
	err = s.DB().Transact(ctx, func(t *store.Tx) (err error) {
		from := "alarms WHERE " + t.Dialect().InStrings("id", "$1") + " AND cleared = 0 ORDER BY event"
		if active, err = store.SelectRows(activeColumns, from, store.JSONList(ids)).All(t.Context(), t); err != nil {
			return err
		}
		var entries []inspection.AuditEntry
		for i := range active {
			a := &active[i]
			if a.AcknowledgedBy != "" {
				continue
			}
			a.AcknowledgedBy = store.StorableText(by)
			a.AcknowledgedAt = t.WallClock().UTC().Truncate(time.Microsecond)
			set := []store.Column{
				{"acknowledged_by", a.AcknowledgedBy},
				{"acknowledged_at", store.Micros(a.AcknowledgedAt)},
			}
			if err := t.Update("alarms", set, store.Column{"id", a.ID}); err != nil {
				return err
			}
			if a.Kind.EndsWhenAcknowledged() {
				if err := t.RecordAlarms([]alarm.Alarm{{ID: a.ID, ClearedAt: a.AcknowledgedAt}}); err != nil {
					return err
				}
			}
			entries = append(entries, inspection.AuditEntry{
				Action:  "alarm.acknowledge",
				Actor:   inspection.Actor{Name: by},
				Subject: a.Label(),
				Detail:  a.Message,
			})
		}
		return t.Audit(entries...)
	})
	if err != nil {
		return nil, fmt.Errorf("store: acknowledge alarms: %w", err)
	}
	s.DB().Notify()
	return active, nil
}

// ForgetCamera clears a camera's CameraAway alarm. It returns ErrNotFound if there is no such alarm.
func (s SQLStore) ForgetCamera(ctx context.Context, name inspection.CameraName, by string) error {
	err := s.DB().Transact(ctx, func(t *store.Tx) error {
		const from = "alarms WHERE cleared = 0 AND kind = $1 AND line = $2 AND station = $3 AND subject = $4"
		kind := string(alarm.CameraAway)
		a, err := store.SelectRows(activeColumns, from, kind, name.Line, name.Station, name.Camera).
			First(t.Context(), t)
		if err != nil {
			return err
		}
		if a.ID == "" {
			return fmt.Errorf("%w: it has no camera_away alarm: 'assay alarms' lists them", inspection.ErrNotFound)
		}
		a.ClearedAt = t.WallClock()
		if err := t.RecordAlarms([]alarm.Alarm{a}); err != nil {
			return err
		}
		return t.Audit(inspection.AuditEntry{
			Action:  "alarm.forget_camera",
			Actor:   inspection.Actor{Name: by},
			Subject: name.String(),
			Detail:  "the camera was removed for good, and its alarm is cleared",
		})
	})
	if err != nil {
		return fmt.Errorf("forget camera %s: %w", name, err)
	}
	s.DB().Notify()
	return nil
}

// AlarmEvents returns up to `limit` alarm events after the cursor, in order, together with the next cursor. If there
// are no events yet, it blocks until an event arrives or the timeout `wait` expires.
func (s SQLStore) AlarmEvents(
	ctx context.Context,
	cursor uint64,
	wait time.Duration,
	limit int,
) ([]alarm.Alarm, uint64, error) {
	limit, err := store.PageSize(limit)
	if err != nil {
		return nil, cursor, err
	}
	over := time.After(wait)
	for {
		more := s.Changed() // subscribe before reading, so that no commit is missed
		events, err := s.readAlarmEvents(ctx, ">", cursor, "event", limit)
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
			case <-s.DB().Closing:
				return nil, cursor, fmt.Errorf("store: read alarms: %w", inspection.ErrClosed)
			}
		}
	}
}

// AlarmHistory returns one page of events, the latest first.
func (s SQLStore) AlarmHistory(ctx context.Context, q Query) (page []alarm.Alarm, err error) {
	limit, err := store.PageSize(q.Limit)
	if err != nil {
		return nil, err
	}
	const batch = 1000 // there are few alarms, so filter them in Go rather than in SQL
	for before := min(cmp.Or(q.Before, math.MaxInt64), math.MaxInt64); ; {
		events, err := s.readAlarmEvents(ctx, "<", before, "event DESC", batch)
		if err != nil {
			return nil, err
		}
		for _, a := range events {
			if before = a.Event; q.Matches(a.Key) && len(page) < limit {
				page = append(page, a)
			}
		}
		if len(page) == limit || len(events) < batch {
			return page, nil
		}
	}
}

// LotIsComplete reports whether a station has inspected the number of parts that the job order expects for its lot. A
// part that was inspected again counts once.
func (s SQLStore) LotIsComplete(ctx context.Context, o inspection.JobOrder) (complete bool, err error) {
	if o.Lot == "" || o.Expected == 0 {
		return false, nil
	}
	query := "SELECT count(*) FROM " + s.DB().Dialect.Indexed("parts p", "parts_lot") + `
		WHERE p.lot = $1 AND p.lot <> '' AND p.line = $2 AND p.station = $3 AND (p.replaced = 0 OR p.carrier = 1)
		AND p.views <> '[]' AND p.master = 0`
	n, err := store.ReadFirst(ctx, s.DB().Queries, store.SelectValues[int](query, o.Lot, o.Line, o.Station))
	if err != nil {
		return false, fmt.Errorf("store: count the parts of lot %s: %w", o.Lot, err)
	}
	return n >= o.Expected, nil
}

// Query selects recorded alarm events. Fields with a zero value are ignored.
type Query struct {
	// Line and Station select the alarms that affect a station. Alarms without a station always match.
	Line, Station string
	// Lines lists the production lines that the caller may see. If it is empty, all lines are visible.
	Lines  []string
	Before uint64 // Before selects only the events whose Alarm.Event is lower than this number.
	Limit  int    // 1..1000; 0 means 100
}

// Matches reports whether an alarm concerns the query's lines and station.
func (q Query) Matches(k alarm.Key) bool {
	return k.Concerns(q.Line, q.Station) && (k.Station == "" || len(q.Lines) == 0 || slices.Contains(q.Lines, k.Line))
}
