package store

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// This file keeps a delayed command from overwriting a newer one. A node that loses the database may commit a command
// much later. By then, the client may have given up and sent a newer command to another node.
// To detect this, each command is timestamped on receipt. The shared database stores the latest timestamp for each
// subject, such as a station or a result. See ADR 0064.

// commandLifetime is how long the database remembers when each command was received, in order to detect commands that
// arrive out of order. A command that is delayed for longer than this is refused.
const commandLifetime = time.Hour

// arrival is the moment at which a write was submitted to the store, before any wait for a lock or connection.
type arrival struct {
	at time.Time
	// clock converts `at` to cluster time. It is a snapshot taken on arrival.
	clock *clockSync
}

func (a arrival) onMonotonicClock() inspection.CaptureTime {
	return a.clock.captureTime(inspection.Capture{Received: a.at})
}

// arrivedBefore reports whether the request behind this transaction was certainly received before the given time. With
// SQLite it always returns false.
func (t *Tx) arrivedBefore(instant inspection.Instant) bool {
	return t.w.shared && t.arrival.onMonotonicClock().Latest < instant
}

// checkLatestCommand returns ErrStale if a newer command for the same subject, such as a station, has already been
// committed.
func (t *Tx) checkLatestCommand(subject string) error {
	if !t.w.shared {
		return nil
	}
	const query = "SELECT received FROM commands WHERE subject = $1"
	latest, err := SelectValues[inspection.Instant](query, subject).First(t.ctx, t)
	if err != nil {
		return err
	}
	if waited := time.Since(t.arrival.at); t.arrivedBefore(latest) || waited > commandLifetime {
		return fmt.Errorf("%w: the command waited %v for the database, and a later one for %s was recorded meanwhile: "+
			"read the current state before you send it again", inspection.ErrStale, waited.Round(time.Millisecond), subject)
	}
	return nil
}

// recordCommand stores when the current command was received, so that older commands for the same subject can be
// refused.
func (t *Tx) recordCommand(subject string) error {
	if !t.w.shared {
		return nil
	}
	received := t.arrival.onMonotonicClock().Earliest
	_, err := t.Exec(`WITH expired AS (DELETE FROM commands WHERE received < $3 AND subject <> $1)
		INSERT INTO commands (subject, received) VALUES ($1, $2)
		ON CONFLICT (subject) DO UPDATE SET received = greatest(commands.received, excluded.received)`,
		subject, int64(received), int64(received.Add(-commandLifetime)))
	return err
}

func stationSubject(line, station string) string {
	return fmt.Sprintf("station %q of line %q", station, line)
}

func resultSubject(id inspection.ResultID) string { return "result " + string(id) }

// checkLateDisposition returns an error if disposition d was delayed, and a newer command has changed the result in the
// meantime. Two kinds of disposition are exempt:
//   - A report of a defect, which must never be dropped.
//   - A disposition with d.Revision set, which has already been checked for conflicts.
func (t *Tx) checkLateDisposition(id inspection.ResultID, d inspection.Disposition) error {
	callsDefect := d.Kind == inspection.JudgedBad || d.Kind == inspection.RealDefect || d.Kind == inspection.Escape
	if callsDefect || d.Revision != 0 {
		return nil
	}
	return t.checkLatestCommand(resultSubject(id))
}
