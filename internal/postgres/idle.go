package postgres

import (
	"context"
	"database/sql"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
)

// maxSessionWait limits how long a query waits for another query's session, however slow the last connect was.
const maxSessionWait = 250 * time.Millisecond

// IdleSessions lets several connection pools share their idle database sessions. Together, the pools then keep only as
// many sessions open as their recent peak needed. Each pool still has its own limit. The zero value is ready to use and
// safe for concurrent use.
type IdleSessions struct {
	mu sync.Mutex
	// stack lists the idle sessions. The newest is reused first, so that surplus sessions stay idle and expire.
	stack []*idleSession
	pools int // the number of open pools
	// wait is how long await waits for a session to become idle. It is the time that the latest connect took.
	wait     time.Duration
	returned syncutil.Broadcast // notified whenever a session becomes idle
}

type idleSession struct {
	*session
	expiry *time.Timer
}

// Open returns a connection pool that keeps its idle sessions in i, where other pools can reuse them. It is otherwise
// like the package-level Open. All pools that share i must have the same cfg, and closing the last pool closes the idle
// sessions.
func (i *IdleSessions) Open(cfg Config, conns int, timeout time.Duration) *sql.DB {
	i.mu.Lock()
	i.pools++
	i.mu.Unlock()
	db := sql.OpenDB(connector{cfg: cfg, timeout: timeout, shared: i})
	db.SetMaxOpenConns(conns)
	// Stop database/sql from keeping idle connections. Conn.Close keeps them instead, on a stack that the pools share.
	db.SetMaxIdleConns(-1)
	return db
}

// setWait sets how long await waits, up to maxSessionWait. It does nothing if the receiver is nil.
func (i *IdleSessions) setWait(d time.Duration) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.wait = min(d, maxSessionWait)
}

// await is like take, but waits for a session to become idle, for as long as it last took to open a new session. Most
// queries end sooner than that. Without the wait, a node would open a session whenever its periodic queries overlapped,
// and they overlap most when the server is already overloaded.
func (i *IdleSessions) await(ctx context.Context) *session {
	if i == nil {
		return nil
	}
	i.mu.Lock()
	ctx, cancel := context.WithTimeout(ctx, i.wait)
	i.mu.Unlock()
	defer cancel()
	for {
		returned := i.returned.Next()
		if s := i.take(); s != nil {
			return s
		}
		select {
		case <-returned:
		case <-ctx.Done():
			return nil
		}
	}
}

// take removes and returns the most recently used idle session. It returns nil if there is none, or if the receiver is
// nil.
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

// put adds s to the idle sessions. If it returns false, the caller must close s.
func (i *IdleSessions) put(s *session) bool {
	if i == nil {
		return false
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.pools == 0 {
		return false
	}
	idle := &idleSession{session: s}
	idle.expiry = time.AfterFunc(idleTimeout, func() { i.expire(idle) })
	i.stack = append(i.stack, idle)
	i.returned.Notify()
	return true
}

func (i *IdleSessions) expire(idle *idleSession) {
	i.mu.Lock()
	at := slices.Index(i.stack, idle)
	if at >= 0 {
		i.stack = slices.Delete(i.stack, at, at+1)
	}
	i.mu.Unlock()
	if at >= 0 { // If the session was no longer on the stack, a pool has just taken it for reuse, so leave it open.
		idle.close(context.Background())
	}
}

func (i *IdleSessions) close() {
	if i == nil {
		return
	}
	i.mu.Lock()
	i.pools--
	inUse := i.pools > 0
	i.mu.Unlock()
	if inUse {
		return
	}
	for s := i.take(); s != nil; s = i.take() {
		s.close(context.Background())
	}
}
