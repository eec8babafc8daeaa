package access_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// memorySessions is an in-memory SessionStore.
type memorySessions struct {
	mu            sync.Mutex
	logins        map[string]access.LoginSession
	used          map[string]time.Time
	reads, writes int
	err           error // err, if set, is returned by every method.
}

func newMemorySessions() *memorySessions {
	return &memorySessions{logins: map[string]access.LoginSession{}, used: map[string]time.Time{}}
}

func (m *memorySessions) AddSession(_ context.Context, s access.LoginSession) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.writes++; m.err == nil {
		m.logins[s.Digest] = s
		m.used[s.Digest] = time.Now()
	}
	return m.err
}

func (m *memorySessions) Sessions(_ context.Context, digests ...string) (found []access.LoginSession, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reads++
	for _, digest := range digests {
		if s, ok := m.logins[digest]; ok && m.err == nil {
			s.Idle = time.Since(m.used[digest])
			found = append(found, s)
		}
	}
	return found, m.err
}

func (m *memorySessions) UpdateSessions(_ context.Context, idle map[string]time.Duration, loggedOut []string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.writes++; m.err != nil {
		return m.err
	}
	for digest, ago := range idle {
		m.used[digest] = time.Now().Add(-ago)
	}
	for _, digest := range loggedOut {
		delete(m.logins, digest)
	}
	return nil
}

func openNode(t *testing.T, records access.Store, sessions access.SessionStore) *access.Registry {
	t.Helper()
	reg, err := access.Open(t.Context(), records, sessions, discardLog)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = reg.Close() })
	return reg
}

// twoNodes is a test cluster of two nodes. The user "anna" has logged in on node a, but node b has not loaded her
// account yet.
type twoNodes struct {
	*testing.T
	a, b  *access.Registry
	db    *memorySessions
	token string
}

func withTwoNodes(t *testing.T, test func(c twoNodes)) {
	synctest.Test(t, func(t *testing.T) {
		records := &memoryStore{}
		db := newMemorySessions()
		c := twoNodes{T: t, a: openNode(t, records, db), b: openNode(t, records, db), db: db}
		c.must(c.a.AddAccount(t.Context(), "root", anna, password))
		var err error
		c.token, _, err = c.a.LogIn(t.Context(), "10.0.0.1", "anna", password)
		c.must(err)
		test(c)
	})
}

func (c twoNodes) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c twoNodes) accepts(node *access.Registry) context.Context {
	c.Helper()
	who, valid, err := node.IdentifySession(c.Context(), c.token)
	if err != nil || who.Name != "anna" || who.CanAccessLine("L4") {
		c.Fatalf("got %+v, %v; want anna with her line", who, err)
	}
	return valid
}

func (c twoNodes) refuses(node *access.Registry) {
	c.Helper()
	if _, _, err := node.IdentifySession(c.Context(), c.token); !errors.Is(err, inspection.ErrUnauthenticated) {
		c.Fatalf("got %v, want ErrUnauthenticated", err)
	}
}

func TestLogoutEndsTheSessionAtEveryNode(t *testing.T) {
	withTwoNodes(t, func(c twoNodes) {
		stream := c.accepts(c.a)
		c.accepts(c.b)
		c.b.LogOut(c.Context(), c.token)
		c.refuses(c.b)
		c.must(c.a.SyncSessions(c.Context()))
		_ = sessionEndCause(stream, c.T)
		c.refuses(c.a)
	})
}

func TestNewPasswordEndsTheSessionAtEveryNode(t *testing.T) {
	withTwoNodes(t, func(c twoNodes) {
		c.accepts(c.b)
		time.Sleep(time.Second)
		c.must(c.a.RemoveAccount(c.Context(), "root", "anna"))
		c.refuses(c.a)
		c.must(c.a.AddAccount(c.Context(), "root", anna, "another horse"))
		c.b.Merge(c.a.SharedRecords())
		c.refuses(c.a)
		c.refuses(c.b)
	})
}

func TestUseAtOneNodeKeepsTheSessionAtAll(t *testing.T) {
	withTwoNodes(t, func(c twoNodes) {
		c.accepts(c.b)
		c.db.writes = 0
		for range 3600 {
			time.Sleep(time.Second)
			c.accepts(c.a)
			c.must(c.a.SyncSessions(c.Context()))
		}
		if c.db.writes > 60 {
			c.Errorf("got %d writes in an hour, want at most one a minute", c.db.writes)
		}
		c.accepts(c.b)
		c.must(c.b.SyncSessions(c.Context()))
		time.Sleep(31 * time.Minute)
		c.refuses(c.a)
		c.refuses(c.b)
	})
}

func TestSessionsDuringADatabaseOutage(t *testing.T) {
	withTwoNodes(t, func(c twoNodes) {
		c.accepts(c.b)
		c.db.err = inspection.ErrNotReady
		_ = c.a.SyncSessions(c.Context())
		c.accepts(c.a)
		c.b.LogOut(c.Context(), c.token)
		if _, _, err := c.b.LogIn(c.Context(), "10.0.0.1", "anna", password); err != nil {
			c.Errorf("a login: got %v", err)
		}
		c.db.err = nil
		c.refuses(c.b) // The logout never reached the database, but node b must still refuse the session.
		c.must(c.b.SyncSessions(c.Context()))
		c.must(c.a.SyncSessions(c.Context()))
		c.refuses(c.a)
	})
}

func TestNodeWithoutSessionsLeavesTheDatabaseAlone(t *testing.T) {
	withTwoNodes(t, func(c twoNodes) {
		before := c.db.reads + c.db.writes
		c.must(c.b.SyncSessions(c.Context()))
		c.b.LogOut(c.Context(), strings.Repeat("A", len(c.token)))
		if got := c.db.reads + c.db.writes - before; got != 0 {
			c.Errorf("got %d calls, want none", got)
		}
	})
}

func TestLoginLastsOnAFullDisk(t *testing.T) {
	withTwoNodes(t, func(c twoNodes) {
		c.db.err = inspection.ErrDiskFull
		var err error
		c.token, _, err = c.a.LogIn(c.Context(), "10.0.0.1", "anna", password)
		c.must(err)
		c.db.err = nil // A full disk can still be read.
		c.must(c.a.SyncSessions(c.Context()))
		c.accepts(c.a)
	})
}
