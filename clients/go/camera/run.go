package camera

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Run sends every image from src. It returns when src has ended and every image has been recorded or dropped. The
// callback `each` receives the final outcome of each image, and is never called concurrently. An unreadable image
// (ErrAcquisition) is reported as dropped, and also passed to the callback.
//
// If Acquisition.Due is set, the latency and deadline are measured from that time. Otherwise Run waits until the node
// can accept another frame, so that queueing does not count against the deadline.
//
// Run stops early if ctx ends, or if src, its Settle method or the callback returns an error. Run then closes the
// stream and waits up to StreamConfig.CloseWait for the sent frames to be recorded. Their outcomes still go to the
// callback. An image that was read but not sent gets no callback, and src is told that the image was not recorded.
func (s *Stream) Run(ctx context.Context, src Source, each func(Acquisition, Outcome) error) error {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var (
		mu     sync.Mutex // serialises the callback and guards failed
		failed error      // the first error from the callback or from Settle
		work   sync.WaitGroup
	)
	report := func(acq Acquisition, o Outcome, needsSettle bool) {
		mu.Lock()
		defer mu.Unlock()
		// Hide the image from the callback, because its buffer has already been released.
		acq.Frame.Image.Data, o.Frame.Image.Data = nil, nil
		err := each(acq, o)
		if needsSettle {
			err = errors.Join(err, settle(src, acq, o.Recorded))
		}
		if err != nil && failed == nil {
			failed = err
			stop()
		}
	}
	err := s.feed(running, src, func(acq Acquisition, t *Ticket) {
		work.Go(func() {
			if s.cfg.OnVerdict != nil {
				o, _ := t.Verdict(context.WithoutCancel(ctx))
				s.notify(acq, o)
			}
			// This wait needs no cancellation, because it ends when the stream is closed.
			o, _ := t.Settled(context.WithoutCancel(ctx))
			report(acq, o, true)
		})
	}, report)
	if err != nil {
		stop()
	}
	settled := make(chan struct{})
	go func() {
		defer close(settled)
		work.Wait()
	}()
	select {
	case <-settled:
	case <-running.Done():
	}
	var closeErr error
	if running.Err() != nil {
		closing, cancelTimeout := context.WithTimeout(context.WithoutCancel(ctx), s.cfg.CloseWait)
		closeErr = s.Close(closing)
		cancelTimeout()
		<-settled
	}
	if err = errors.Join(err, failed); err == nil {
		err = context.Cause(ctx)
	}
	return errors.Join(err, closeErr)
}

// settle tells src whether acq was recorded, if src implements Settler.
func settle(src Source, acq Acquisition, recorded bool) error {
	if settler, ok := src.(Settler); ok {
		if err := settler.Settle(acq, recorded); err != nil {
			return fmt.Errorf("settle %s: %w", acq.Name, err)
		}
	}
	return nil
}

// feed sends the images from src until src or ctx ends. It reports each image to one of two callbacks:
//   - `sent` gets the images that the stream accepted.
//   - `skipped` gets unreadable and invalid images. Its bool argument says whether to call src's Settle method for the
//     image.
func (s *Stream) feed(
	ctx context.Context,
	src Source,
	sent func(Acquisition, *Ticket),
	skipped func(Acquisition, Outcome, bool),
) error {
	// A live source keeps returning queued frames after ctx is done. Read at most maxQueued of these late frames, in
	// case the queue never empties.
	for late := 0; late < maxQueued; {
		if ctx.Err() != nil {
			late++
		}
		acq, err := src.Next(ctx)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, ErrAcquisition):
			if acq.Live {
				err = lostFrame{err}
			}
			if !acq.Due.IsZero() {
				acq.Frame.Age = max(acq.Frame.Age, time.Since(acq.Due))
			}
			skipped(acq, s.notify(acq, s.Skip(acq.Frame, reasonNoImage, err)), false)
			continue
		case err != nil && ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("next image: %w", err)
		}
		ticket, err := s.sendAcquisition(ctx, acq)
		acq.Frame.Image.Data.Release()
		switch {
		case errors.Is(err, inspection.ErrInvalid):
			skipped(acq, s.notify(acq, s.Skip(acq.Frame, reasonInvalid, err)), true)
		case err != nil && ctx.Err() != nil:
			return settle(src, acq, false)
		case err != nil:
			return errors.Join(err, settle(src, acq, false))
		default:
			sent(acq, ticket)
		}
	}
	return nil
}

// sendAcquisition sends one image on the stream. Sources that can be paused get backpressure: the call waits until the
// node can accept another frame. Live cameras and fixed-rate sources skip that wait.
func (s *Stream) sendAcquisition(ctx context.Context, acq Acquisition) (*Ticket, error) {
	// Work out the capture time first, so that the frame's age includes the wait below.
	capturedAt := time.Now().Add(-acq.Frame.Age)
	if !acq.Due.IsZero() && acq.Due.Before(capturedAt) {
		capturedAt = acq.Due
	}
	if acq.Due.IsZero() && !acq.Live {
		if err := s.waitForCredit(ctx); err != nil {
			return nil, err
		}
	}
	if acq.Live {
		s.logLiveAlarms(acq.Frame.Image.Data.Len())
	}
	policy := s.cfg.Policy
	if acq.Live && policy == Block {
		// Never block a live camera, because all later verdicts would be delayed, including fallback verdicts.
		policy = DropOldest
	}
	return s.send(ctx, acq.Frame, capturedAt, acq.Due, policy)
}

// waitForCredit waits until a new frame could be sent immediately. The node grants one flow-control credit for each
// frame that it can accept, so there must be more credits than frames already waiting.
func (s *Stream) waitForCredit(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		if s.closed {
			return fmt.Errorf("send frame: %w", inspection.ErrClosed)
		}
		if s.link != nil && !s.link.retiring {
			waiting := 0
			for _, pending := range s.frames {
				if pending.link == nil && !pending.hasVerdict() {
					waiting++
				}
			}
			if waiting < s.link.credits {
				return nil
			}
		}
		if err := s.wait(ctx, 0); err != nil {
			return err
		}
	}
}
