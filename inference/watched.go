package inference

import (
	"context"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
)

// watchedSession is a Session on an accelerator. It applies a timeout to each run, and reports failed runs to the
// device.
type watchedSession struct {
	backend.Session
	device *device
	// usable is cancelled when the device fails. It stays cancelled if the device recovers, because the session is then
	// no longer valid.
	usable context.Context

	mu       sync.Mutex
	lastRuns map[int]time.Duration // the latest run time for each batch size
}

// Lease implements Session.
func (s *watchedSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	return &watchedBatch{Batch: b, session: s, size: size}, nil
}

// Close implements Session.
func (s *watchedSession) Close() error {
	return s.device.watch(compileTimeout, s.Session.Close)
}

// timeLimit returns the timeout for a batch. If this batch size has not run yet, its time is extrapolated linearly from
// the other sizes.
func (s *watchedSession) timeLimit(size int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lastRuns) == 0 {
		return compileTimeout
	}
	expected, ok := s.lastRuns[size]
	if !ok {
		for other, took := range s.lastRuns {
			expected = max(expected, took, took*time.Duration(size)/time.Duration(other))
		}
	}
	return runTimeoutFactor * expected
}

func (s *watchedSession) observe(size int, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastRuns[size] = took
}

type watchedBatch struct {
	backend.Batch
	session *watchedSession
	size    int
}

// Run implements Batch. If the device has already failed, Run returns an error without calling the driver.
func (b *watchedBatch) Run() (outs []decode.Output, err error) {
	s := b.session
	if s.usable.Err() != nil {
		return nil, context.Cause(s.usable)
	}
	start := time.Now()
	err = s.device.watch(s.timeLimit(b.size), func() (err error) {
		outs, err = b.Batch.Run()
		return err
	})
	if s.usable.Err() != nil {
		return nil, context.Cause(s.usable) // do not trust the output of a device that has failed
	}
	s.device.countRun(err)
	if err == nil {
		s.observe(b.size, time.Since(start))
	}
	return outs, err
}
