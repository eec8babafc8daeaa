package store

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// openRequest records that a PLC has asked a station to inspect a part. It is idempotent.
func (t *Tx) openRequest(it *preparedEntry, now time.Time) error {
	r := it.Request
	at := t.w.monotonic.Load().entryCaptureTime(it.Entry)
	deadline := at.Received.Add(r.Lifetime)
	t.trackDeadline(deadline)
	err := t.InsertIfNew("open_requests", []Column{
		{"run_id", r.RunID},
		{"line", r.Line},
		{"station", r.Station},
		{"serial", r.Serial},
		{"recipe", r.Recipe},
		{"received", receivedAt(it.Received, now)},
		{"requested", int64(at.Latest)},
		{"deadline", int64(deadline)},
	})
	if err == nil && r.Number != 0 {
		station := []Column{{"line", r.Line}, {"station", r.Station}}
		err = t.Upsert("last_requests", station, []Column{{"number", int64(r.Number)}, {"serial", r.Serial}})
	}
	if err != nil {
		return fmt.Errorf("write a request: %w", err)
	}
	return nil
}

// closeRequest deletes the pending inspection request with the given run id, if there is one. The request is no longer
// needed once the run itself is recorded.
func (t *Tx) closeRequest(runID string) error {
	if !strings.HasPrefix(runID, inspection.ArmedRunPrefix) {
		return nil
	}
	if _, err := t.Exec("DELETE FROM open_requests WHERE run_id = $1", runID); err != nil {
		return fmt.Errorf("close a request: %w", err)
	}
	return nil
}

// readNewerRequest returns a read that looks for an open request to inspect the same part again. Such a request may
// overturn the run's verdict, so if there is one, *fact is set to refuse the part.
func readNewerRequest(run *runRow, fact *interlock.Fact) batchedRead {
	const query = `SELECT run_id FROM open_requests
		WHERE serial = $1 AND line = $2 AND station = $3 AND requested >= $4 AND run_id <> $5 LIMIT 1`
	began, _ := run.Order.StartTimes()
	return SelectValues[string](
		query,
		run.Serial,
		run.Line,
		run.Station,
		int64(began),
		run.RunID,
	).then(func(newer []string) {
		*fact = interlock.RefuseIf(len(newer) > 0)
	})
}

// IsLastRequest reports whether r has the same number and serial as the station's last recorded inspection request.
// Requests without a number are not considered.
func (s *Store) IsLastRequest(ctx context.Context, r inspection.ArmRequest) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	query := "SELECT number FROM last_requests WHERE number = $3 AND serial = $4 AND " +
		s.dialect().LiveRow("last_requests", "line = $1 AND station = $2")
	same, err := ReadAll(ctx, s.nodePool, SelectValues[int64](query, r.Line, r.Station, int64(r.Number), r.Serial))
	if err != nil {
		return false, fmt.Errorf("store: read the last request of %s/%s: %w", r.Line, r.Station, err)
	}
	return len(same) > 0, nil
}

// readOverdueRequests finds up to closeBatch inspection requests that are past their deadline, usually because their
// node has stopped. For each, it returns an entry that records the awaited frame as lost.
func readOverdueRequests(ctx context.Context, q Querier, now inspection.Instant) ([]inspection.Entry, error) {
	const why = "no image of the request was recorded, probably because its node stopped: inspect the part again"
	return readRequestGaps(ctx, q, why, "deadline <= $1 LIMIT $2", int64(now), closeBatch)
}

// readRequestGaps finds the open inspection requests that match the SQL condition `terms`. For each, it returns an
// entry that reports the requested image as lost, for the reason `why`.
func readRequestGaps(ctx context.Context, q Querier, why, terms string, args ...any) ([]inspection.Entry, error) {
	type overdue struct {
		inspection.OpenRequest
		received  time.Time
		requested inspection.Instant
	}
	requests, err := SelectRows(func(r *overdue) []Column {
		return []Column{
			{"run_id", &r.RunID},
			{"line", &r.Line},
			{"station", &r.Station},
			{"serial", &r.Serial},
			{"recipe", &r.Recipe},
			{"received", TimeColumn{&r.received}},
			{"requested", &r.requested},
		}
	}, "open_requests WHERE "+terms, args...).All(ctx, q)

	var gaps []inspection.Entry
	for _, r := range requests {
		gap := r.Gap(why, r.received)
		gap.Received = r.received
		// Backdate the gap to the time of the request. If it were dated now, it would supersede any run of the part
		// since then.
		gap.At = exactlyAt(r.requested)
		gaps = append(gaps, gap)
	}
	return gaps, err
}

func exactlyAt(at inspection.Instant) inspection.CaptureTime {
	return inspection.CaptureTime{Earliest: at, Latest: at, Taken: at, Received: at}
}

// closeOverdueRequests records the verdict UNDETERMINED for each inspection request that has timed out, so that
// downstream systems are notified.
func (s *Store) closeOverdueRequests(ctx context.Context) error {
	var gaps []inspection.Entry
	err := s.nodePool.Snapshot(ctx, func(q Querier) (err error) { // check without the write lock first
		gaps, err = readOverdueRequests(ctx, q, s.Now())
		return err
	})
	if err != nil || len(gaps) == 0 {
		return err
	}
	defer s.changes.Notify()
	return s.w.transact(ctx, func(t *Tx) error {
		gaps, err := readOverdueRequests(t.ctx, t, s.Now())
		if err != nil {
			return err
		}
		return t.applyRequestGaps(gaps)
	})
}

// applyRequestGaps records lost-frame entries for inspection requests that got no image, and deletes those requests.
func (t *Tx) applyRequestGaps(gaps []inspection.Entry) error {
	for i := range gaps {
		if err := t.apply(&preparedEntry{Entry: &gaps[i], id: gaps[i].Key.ID()}, t.w.wall()); err != nil {
			return err
		}
		// t.apply closes the request only if it creates a new run. While a journal is shipped, the run may already
		// exist, so close the request here too.
		if err := t.closeRequest(gaps[i].Gap.RunID); err != nil {
			return err
		}
	}
	return nil
}
