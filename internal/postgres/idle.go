package postgres

import (
	"context"
	"database/sql"
	"slices"
	"sync"
	"time"
)

// IdleSessions lets several pools share their idle sessions. Each pool keeps its own limit, and together they hold only
// as many sessions as they lately used at once. The zero value is ready, and it is safe for concurrent use.
type IdleSessions struct {
	mu     sync.Mutex
	stack  []*idleSession // the last used on top, so that the others expire
	closed bool
}

type idleSession struct {
	*session
	expiry *time.Timer
}

// Open is the package's Open for a pool that shares its idle sessions. All such pools must have the same cfg. Closing
// one of them closes the idle sessions.
func (i *IdleSessions) Open(cfg Config, conns int, timeout time.Duration) *sql.DB {
	db := sql.OpenDB(connector{cfg: cfg, timeout: timeout, shared: i})
	db.SetMaxOpenConns(conns)
	db.SetMaxIdleConns(-1) // Conn.Close brings the session here
	return db
}

// take returns a session, or nil if there is none or i is nil.
func (i *IdleSessions) take() *session {
	if i == nil {
		return nil
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if len(i.stack) == 0 {
		return nil
	}
	top := i.stack[len(i.stack)-1]
	i.stack = slices.Delete(i.stack, len(i.stack)-1, len(i.stack))
	top.expiry.Stop()
	return top.session
}

// put reports whether it has taken the session over.
func (i *IdleSessions) put(s *session) bool {
	if i == nil {
		return false
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.closed {
		return false
	}
	idle := &idleSession{session: s}
	idle.expiry = time.AfterFunc(idleTimeout, func() { i.expire(idle) })
	i.stack = append(i.stack, idle)
	return true
}

func (i *IdleSessions) expire(idle *idleSession) {
	i.mu.Lock()
	at := slices.Index(i.stack, idle)
	if at >= 0 {
		i.stack = slices.Delete(i.stack, at, at+1)
	}
	i.mu.Unlock()
	if at >= 0 { // else it was taken in this moment
		idle.close(context.Background())
	}
}

func (i *IdleSessions) close() {
	if i == nil {
		return
	}
	i.mu.Lock()
	i.closed = true
	i.mu.Unlock()
	for s := i.take(); s != nil; s = i.take() {
		s.close(context.Background())
	}
}
