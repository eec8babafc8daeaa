package device

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
)

// watchedSession is the session of a lane. It applies a timeout to each run, and reports failed runs to the
// device.
type watchedSession struct {
	backend.Session
	device *accelerator
	// usable is cancelled when the device fails. It stays cancelled if the device recovers, because the session is then
	// no longer valid.
	usable context.Context

	// lastRun is the time of the latest run, or 0. Only the lane's thread uses it.
	lastRun time.Duration
}

// Lease implements Session.
func (s *watchedSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	return &watchedBatch{Batch: b, session: s}, nil
}

// Close implements Session.
func (s *watchedSession) Close() error {
	return s.device.watch(compileTimeout, s.Session.Close)
}

// timeLimit returns the timeout for the next run.
func (s *watchedSession) timeLimit() time.Duration {
	if s.lastRun == 0 {
		return compileTimeout
	}
	return runTimeoutFactor * s.lastRun
}

type watchedBatch struct {
	backend.Batch
	session *watchedSession
}

// Run implements Batch. If the device has already failed, Run returns an error without calling the driver.
func (b *watchedBatch) Run() (outs []decode.Output, err error) {
	s := b.session
	if s.usable.Err() != nil {
		return nil, context.Cause(s.usable)
	}
	start := time.Now()
	err = s.device.watch(s.timeLimit(), func() (err error) {
		outs, err = b.Batch.Run()
		return err
	})
	if s.usable.Err() != nil {
		return nil, context.Cause(s.usable) // do not trust the output of a device that has failed
	}
	s.device.countRun(err)
	if err == nil {
		s.lastRun = time.Since(start)
	}
	return outs, err
}
