package store

import (
	"sync/atomic"
	"time"
)

// lockPatience is how long a transaction keeps the node's other writer waiting. It may hang on a dead connection, and
// the journal must then go on to the next server.
const lockPatience = 250 * time.Millisecond

// lockQueue lets a node's two writers ask for the shared database's lock one after the other (a CLH queue lock with a
// timeout). If both asked and the node froze, each would hold the lock until the server ends its session. The other
// nodes would wait so long that they take the database for lost.
type lockQueue struct {
	patience atomic.Int64 // ns
	last     atomic.Pointer[lockTurn]
}

type lockTurn struct {
	joined time.Time
	done   chan struct{}
}

func newLockQueue() *lockQueue {
	q := &lockQueue{}
	q.patience.Store(int64(lockPatience))
	return q
}

// join waits for the transaction ahead. The caller closes done when its own has ended.
func (q *lockQueue) join() (done chan<- struct{}) {
	own := &lockTurn{joined: time.Now(), done: make(chan struct{})}
	if ahead := q.last.Swap(own); ahead != nil {
		select {
		case <-ahead.done:
		case <-time.After(time.Duration(q.patience.Load()) - time.Since(ahead.joined)):
		}
	}
	return own.done
}
