package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// AlarmCheckpoint is the saved state of an alarm evaluation. It is written in the transaction of the events that it
// caused, so whoever continues from it neither repeats nor misses one.
type AlarmCheckpoint struct {
	Scope    string // what is evaluated
	Token    string // changes with each save; empty: never saved
	Holder   string // the node that saved it
	Settings string // digest of that node's rules
	State    string // opaque
}

// AlarmState returns a scope's checkpoint and all active alarms, the oldest first, as of one moment. State is left out
// if the checkpoint has the known token.
func (s *Store) AlarmState(
	ctx context.Context,
	scope, known string,
) (c AlarmCheckpoint, active []inspection.Alarm, err error) {
	c.Scope = scope
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		err := readRow(ctx, q, []column{
			{"token", &c.Token},
			{"holder", &c.Holder},
			{"settings", &c.Settings},
			{"CASE WHEN token = $2 THEN '' ELSE state END", &c.State},
		}, "alarm_checkpoints WHERE scope = $1", scope, known)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return err
		}

		from := q.dialect().indexed("alarms", "alarms_cleared") + " WHERE cleared = 0 ORDER BY event"
		active, err = selectRows(activeColumns, from).all(ctx, q)
		return err
	})
	if err != nil {
		return c, nil, fmt.Errorf("store: read active alarms: %w", err)
	}
	return c, active, nil
}

// SaveAlarmState replaces the checkpoint that has c.Token, records the events, and returns the new token. ErrStale:
// another node has saved since, or the database went back in time, and nothing was recorded.
func (s *Store) SaveAlarmState(ctx context.Context, c AlarmCheckpoint, events []inspection.Alarm) (string, error) {
	token := rand.Text() // a counter would repeat after a restore
	transact := s.w.transact
	if len(events) == 0 {
		transact = s.w.transactUnordered
	}
	err := transact(ctx, func(t *tx) error {
		err := t.insertIfNew("alarm_checkpoints", []column{
			{"scope", c.Scope},
			{"token", ""},
			{"holder", ""},
			{"settings", ""},
			{"state", ""},
		})
		if err != nil {
			return err
		}

		found, err := t.tryUpdate("alarm_checkpoints", []column{
			{"token", token},
			{"holder", c.Holder},
			{"settings", c.Settings},
			{"state", c.State},
		}, column{"scope", c.Scope}, column{"token", c.Token})
		if err != nil || !found {
			return cmp.Or(err, inspection.ErrStale)
		}
		return t.recordAlarms(events)
	})
	if err != nil {
		return "", fmt.Errorf("store: record alarms: %w", err)
	}
	if len(events) > 0 {
		s.changes.Notify()
	}
	return token, nil
}

// FailingConsumers names the consumers that fail at any running node of a shared database. With SQLite it is empty.
func (s *Store) FailingConsumers(ctx context.Context) ([]string, error) {
	// Nobody renews the lease of a consumer that was removed from the configuration.
	const leaseAge = 5 * time.Minute
	const query = `SELECT c.name FROM consumers c JOIN consumer_leases l ON l.name = c.name
		WHERE c.failing_since IS NOT NULL AND l.expires_at > ` + serverMicros + " - $1"
	return s.sharedNames(ctx, query, leaseAge.Microseconds())
}

// KnownNodes names the nodes of a shared database, except those that were forgotten. With SQLite it is empty.
func (s *Store) KnownNodes(ctx context.Context) ([]string, error) {
	return s.sharedNames(ctx, "SELECT node FROM "+s.dialect().liveRows("journals", "id")+" WHERE forgotten = ''")
}

func (s *Store) sharedNames(ctx context.Context, query string, args ...any) (names []string, err error) {
	if !s.cfg.shared() {
		return nil, nil
	}
	names, err = readAll(ctx, s, s.nodePool, selectValues[string](query, args...))
	if err != nil {
		return nil, fmt.Errorf("store: read the state of other nodes: %w", err)
	}
	return names, nil
}
