package loadgen

import (
	"context"
	"runtime"
	"time"
)

// sleeper waits until a time. It is used by one goroutine.
type sleeper interface {
	// sleepUntil returns at t, or a little later, or when ctx has ended; it may notice the latter late, but within a
	// tick.
	sleepUntil(ctx context.Context, t time.Time)
}

// maxThreadSleep bounds one sleep of a thread that cannot be woken.
const maxThreadSleep = 20 * time.Millisecond

// threadSleeper sleeps on an operating system's thread of its own: Go's timers are as coarse as a millisecond where all
// else in the process is idle. The thread ends with its goroutine, because nobody else should have its priority.
type threadSleeper struct{}

func newThreadSleeper() threadSleeper {
	runtime.LockOSThread()
	setRealtimePriority()
	return threadSleeper{}
}

// HasRealtimePriority reports whether the generator's thread may have real-time priority here. Without it, its lag is
// larger on a machine that is busy.
func HasRealtimePriority() bool {
	allowed := make(chan bool)
	go func() {
		runtime.LockOSThread()
		allowed <- setRealtimePriority()
	}()
	return <-allowed
}

func (threadSleeper) sleepUntil(ctx context.Context, t time.Time) {
	for ctx.Err() == nil {
		left := time.Until(t)
		if left <= 0 {
			return
		}
		sleepThread(min(left, maxThreadSleep))
	}
}
