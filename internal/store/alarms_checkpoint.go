package store

import (
	"cmp"
	"context"
	"crypto/rand"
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
		rows, err := q.QueryContext(ctx, `SELECT token, holder, settings, CASE WHEN token = ?2 THEN '' ELSE state END
			FROM alarm_checkpoints WHERE scope = ?1`, scope, known)
		if err != nil {
			return err
		}
		if err := each(
			rows,
			func() error {
				return rows.Scan(&c.Token, &c.Holder, &c.Settings, &c.State)
			},
		); err != nil {
			return err
		}
		active, err = readAlarms(ctx, q, raisedAlarms+" INDEXED BY alarms_cleared WHERE cleared = 0 ORDER BY event")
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
	err := s.w.transact(ctx, func(t *tx) error {
		if _, err := t.exec(
			"INSERT INTO alarm_checkpoints VALUES (?1, '', '', '', '') ON CONFLICT DO NOTHING",
			c.Scope,
		); err != nil {
			return err
		}
		n, err := t.changed(
			"UPDATE alarm_checkpoints SET token = ?3, holder = ?4, settings = ?5, "+
				"state = ?6 WHERE scope = ?1 AND token = ?2",
			c.Scope,
			c.Token,
			token,
			c.Holder,
			c.Settings,
			c.State,
		)
		if err != nil || n == 0 {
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
	return s.sharedNames(ctx, `SELECT c.name FROM consumers c JOIN consumer_leases l ON l.name = c.name
		WHERE c.failing_since IS NOT NULL AND l.expires_at > `+serverMicros+" - ?1", (5 * time.Minute).Microseconds())
}

// KnownNodes names the nodes of a shared database, except those that were forgotten. With SQLite it is empty.
func (s *Store) KnownNodes(ctx context.Context) ([]string, error) {
	return s.sharedNames(ctx, "SELECT node FROM journals WHERE forgotten = ''")
}

func (s *Store) sharedNames(ctx context.Context, query string, args ...any) (names []string, err error) {
	if !s.cfg.shared() {
		return nil, nil
	}
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		names, err = readAll(ctx, q, scanValue[string], query, args...)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: read the state of other nodes: %w", err)
	}
	return names, nil
}
