package pipeline

import (
	"cmp"
	"context"
	"errors"

	"github.com/assay-vision/assay/inspection"
)

// These errors say why a frame was not accepted for processing. The camera still gets an answer.
var (
	errFull     = errors.New("the node is overloaded: it already works on too many images")
	errKeyInUse = errors.New("another image is in flight under the same key")
)

// admit registers job's frame as in flight. If it is a resend of a frame that is still in flight, admit returns that
// frame and joined is true. Otherwise the caller must pass f to supervise.
//
// If the frame's key is in use by a different image, admit waits for the key to become free, until `due` fires.
func (c *Coordinator) admit(
	ctx context.Context,
	job inspection.Job,
	checksum string,
	due pooledTimer,
) (f *inFlightFrame, joined bool, err error) {
	for {
		f, joined, err := c.findOrAdd(job, checksum)
		if err != nil {
			return nil, false, err
		}
		reuse := checkRepeatedCall(&job.Frame, checksum, &f.job.Frame, f.xxh128)
		if reuse == nil && f.xxh128 == checksum {
			return f, joined, nil
		}
		// Frame f has the same key but is a different frame. Wait for f to finish, because the key becomes free again
		// if f is not recorded.
		select {
		case <-f.done:
		case <-due.c:
			return nil, false, cmp.Or(reuse, errKeyInUse)
		case <-ctx.Done():
			return nil, false, context.Cause(ctx)
		}
	}
}

// findOrAdd returns the in-flight frame that has the same key as the job's frame. If there is none, it registers the
// job's frame as in flight.
func (c *Coordinator) findOrAdd(job inspection.Job, checksum string) (f *inFlightFrame, found bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, false, inspection.ErrClosed
	}
	if f := c.frames[job.Frame.Key]; f != nil {
		return f, true, nil
	}
	line := job.Frame.Key.Line
	hasSlot := inspection.HasRoom(c.cfg.InFlight, c.slots, c.slotsByLine[line], len(c.slotsByLine))
	// If the slots are full, the many frames of another line must not crowd out a frame that still gets a slot.
	isExempt := hasSlot && c.slots >= c.cfg.InFlight
	if len(c.frames) >= c.cfg.InFlight+c.cfg.CommitQueue && !isExempt {
		return nil, false, errFull
	}
	f = newInFlightFrame(job, checksum, hasSlot)
	if hasSlot {
		c.slots++
		c.slotsByLine[line]++
	}
	if awaitsSerial(&f.job) {
		c.pending.addUnidentified(f)
	}
	c.frames[job.Frame.Key] = f
	c.metrics.inFlight.Set(float64(len(c.frames)))
	c.work.Add(1) // Count the frame while mu is held, so that Close is sure to wait for the frame.
	return f, false, nil
}

// supervise runs steps, which processes f, and then releases f's resources. It recovers from a panic in steps. If f has
// no answer by then, f is abandoned and reported as not recorded.
func (c *Coordinator) supervise(f *inFlightFrame, steps func()) {
	growStack()
	defer c.work.Done()
	defer c.release(f)
	err := inspection.CatchPanic(func() error {
		steps()
		return nil
	})
	if err == nil {
		return
	}
	select {
	case <-f.done:
		c.logPanic(f, err)
	default:
		c.abandon(f, err)
	}
	if f.inspectorDone != nil {
		// Wait for the inspector, which may still be reading the image. The deferred c.release frees that image.
		<-f.inspectorDone
	}
}

// release frees a frame's image, and stops counting the frame towards Config.InFlight.
func (c *Coordinator) release(f *inFlightFrame) {
	f.image.Release()
	if !f.hasSlot {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slots--
	line := f.job.Frame.Key.Line
	if c.slotsByLine[line]--; c.slotsByLine[line] == 0 {
		delete(c.slotsByLine, line)
	}
}

// finish removes a frame from the in-flight set and wakes its waiters. Later redeliveries are looked up in the store.
func (c *Coordinator) finish(f *inFlightFrame) {
	c.mu.Lock()
	delete(c.frames, f.job.Frame.Key)
	c.metrics.inFlight.Set(float64(len(c.frames)))
	c.mu.Unlock()
	c.pending.removeUnidentified(f)
	close(f.done)
}
