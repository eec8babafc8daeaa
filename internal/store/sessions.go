package store

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// sessionCounts is the SQL condition for a login session in PostgreSQL to be valid. A database restart, failover or loss
// of commits could undo a logout, so each of them invalidates all sessions. SQLite needs only endSessions.
const sessionCounts = "generation = (SELECT generation FROM server WHERE one = 1 AND incarnation = " + incarnation + ")"

// sessionKeep is how long an unused login session is kept in the database. It is longer than any idle timeout.
const sessionKeep = 2 * time.Hour

// AddSession stores a new session, and deletes those that have long ended.
func (s *Store) AddSession(ctx context.Context, session access.LoginSession) error {
	err := s.w.transact(ctx, func(t *Tx) error {
		now := s.Now()
		const prune = "DELETE FROM sessions WHERE used < $1"
		if _, err := t.Exec(prune, int64(now.Add(-sessionKeep))); err != nil {
			return err
		}
		return t.Upsert("sessions", []Column{{"digest", session.Digest}}, []Column{
			{"account", session.Account},
			{"account_at", session.AccountAt.UnixMicro()},
			{"generation", t.server.generation},
			{"used", int64(now)},
		})
	})
	if err != nil {
		return fmt.Errorf("store: add a session: %w", err)
	}
	return nil
}

// Sessions returns the valid sessions among the given digests, using one query.
func (s *Store) Sessions(ctx context.Context, digests ...string) ([]access.LoginSession, error) {
	type row struct {
		access.LoginSession
		used inspection.Instant
	}
	valid := s.dialect().InStrings("digest", "$1")
	if s.cfg.shared() {
		valid += " AND " + sessionCounts
	}
	q := SelectRows(func(r *row) []Column {
		return []Column{
			{"digest", &r.Digest},
			{"account", &r.Account},
			{"account_at", TimeColumn{&r.AccountAt}},
			{"used", &r.used},
		}
	}, "sessions WHERE "+valid, JSONList(digests))
	rows, err := ReadAll(ctx, s.nodePool, q)
	if err != nil {
		return nil, fmt.Errorf("store: read sessions: %w", err)
	}
	sessions := make([]access.LoginSession, len(rows))
	for i, r := range rows {
		sessions[i] = r.LoginSession
		sessions[i].Idle = s.Now().Sub(r.used)
	}
	return sessions, nil
}

// UpdateSessions records when login sessions were last used at this node, and deletes the sessions in loggedOut. Both
// arguments identify sessions by digest. UpdateSessions never adds a session.
func (s *Store) UpdateSessions(ctx context.Context, idle map[string]time.Duration, loggedOut []string) error {
	err := s.w.transact(ctx, func(t *Tx) error {
		for digest, ago := range idle {
			const touch = "UPDATE sessions SET used = $2 WHERE digest = $1 AND used < $2"
			if _, err := t.Exec(touch, digest, int64(s.Now().Add(-ago))); err != nil {
				return err
			}
		}
		for _, digest := range loggedOut {
			if _, err := t.Exec("DELETE FROM sessions WHERE digest = $1", digest); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("store: update sessions: %w", err)
	}
	return nil
}

// endSessions deletes all login sessions after a restore, because the backup may be older than a logout.
func (t *Tx) endSessions() error {
	_, err := t.Exec("DELETE FROM sessions")
	return err
}
