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

// Run sends every acquisition of src and calls each once for every one of them, as soon as it is settled, one call at a
// time. It returns when src is at its end and all its acquisitions are settled. A source that keeps time
// (Acquisition.Due) is followed, and latency and deadline count from when the image was due; of any other, an
// acquisition is sent when the node has a credit free for it, so that no clock runs while images queue.
//
// A bad image (ErrAcquisition) is reported as dropped and given to each like the others.
//
// Run ends early with the first error of src, each or Settle, or with ctx's. It then sends no more and closes the
// stream, which waits StreamConfig.CloseWait at most until what was sent is recorded; each is told what became of it. A
// acquisition that was not sent is settled as not recorded and is not given to each.
func (s *Stream) Run(ctx context.Context, src Source, each func(Acquisition, Outcome) error) error {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var (
		mu     sync.Mutex // one call of each at a time; guards failed
		failed error      // the first of each and Settle
		work   sync.WaitGroup
	)
	report := func(acq Acquisition, o Outcome, waits bool) {
		mu.Lock()
		defer mu.Unlock()
		acq.Frame.Image.Data, o.Frame.Image.Data = nil, nil // given back already
		err := each(acq, o)
		if waits {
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
			o, _ := t.Settled(context.WithoutCancel(ctx)) // it comes, at the latest when the stream is closed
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
	var unclosed error
	if running.Err() != nil {
		closing, cancelTimeout := context.WithTimeout(context.WithoutCancel(ctx), s.cfg.CloseWait)
		unclosed = s.Close(closing)
		cancelTimeout()
		<-settled
	}
	if err = errors.Join(err, failed); err == nil {
		err = context.Cause(ctx)
	}
	return errors.Join(err, unclosed)
}

// settle tells the source what became of an acquisition, where it wants to know.
func settle(src Source, acq Acquisition, recorded bool) error {
	if settler, ok := src.(Settler); ok {
		if err := settler.Settle(acq, recorded); err != nil {
			return fmt.Errorf("settle %s: %w", acq.Name, err)
		}
	}
	return nil
}

// feed gives the acquisitions of src to the stream until its end or ctx's: sent gets each that was taken, skipped each
// that was not, and whether the source waits to hear of it.
func (s *Stream) feed(
	ctx context.Context,
	src Source,
	sent func(Acquisition, *Ticket),
	skipped func(Acquisition, Outcome, bool),
) error {
	// A live source hands out what it has queued even after ctx has ended. The limit is for one that never runs empty.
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

// sendAcquisition sends an acquisition, in its time or in the node's.
func (s *Stream) sendAcquisition(ctx context.Context, acq Acquisition) (*Ticket, error) {
	taken := time.Now().Add(-acq.Frame.Age) // before any wait: the image ages meanwhile
	if !acq.Due.IsZero() && acq.Due.Before(taken) {
		taken = acq.Due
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
		policy = DropOldest // waiting would delay the verdicts of all later parts, the fallback too
	}
	return s.send(ctx, acq.Frame, taken, acq.Due, policy)
}

// waitForCredit waits until a frame that is sent now would go out now: the stream is connected, has a credit, and no
// frame waits before it.
func (s *Stream) waitForCredit(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		if s.closed {
			return fmt.Errorf("send frame: %w", inspection.ErrClosed)
		}
		if s.link != nil && !s.link.retiring {
			waiting := 0
			for _, k := range s.frames {
				if k.link == nil && !k.hasVerdict() {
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
