package camera

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// Loop is a Source that repeats another source for several rounds. From the second round on, Loop changes each frame's
// RunID, so that the node records a new run of the same part. For example, an empty RunID becomes "round-2", and "a"
// becomes "a/round-2". Loop also marks these frames as deliberate repeats, so that the node does not take the camera for
// frozen.
type Loop struct {
	open   func() (Source, error)
	rounds int
	round  int // the current round, starting at 1
	length int // acquisitions per round, or -1 if unknown
	count  int // acquisitions so far in this round, including failed ones
	closed bool

	mu     sync.Mutex // guards source, because any goroutine may call Settle
	source Source     // source is the current round's source. Only Next replaces it, with mu held.
}

// NewLoop returns a Loop with the given number of rounds, where 0 means forever. The function `open` must return a
// fresh source for each round. NewLoop calls it at once for the first round.
func NewLoop(rounds int, open func() (Source, error)) (*Loop, error) {
	if rounds < 0 {
		return nil, fmt.Errorf("%w: rounds is %d: use a number above 0, or 0 for ever", inspection.ErrInvalid, rounds)
	}
	source, err := open()
	if err != nil {
		return nil, err
	}
	return &Loop{
		open:   open,
		rounds: rounds,
		round:  1,
		source: source,
		length: lenOf(source),
	}, nil
}

// Len returns the number of acquisitions in all rounds, or -1 if it is infinite or unknown.
func (l *Loop) Len() int {
	if l.rounds == 0 || l.length < 0 {
		return -1
	}
	return l.rounds * l.length
}

// Next returns the next acquisition, restarting the source for each new round. If the source is empty, Next returns
// io.EOF instead of looping for ever.
func (l *Loop) Next(ctx context.Context) (Acquisition, error) {
	if l.closed {
		return Acquisition{}, fmt.Errorf("loop: %w", inspection.ErrClosed)
	}
	for {
		acq, err := l.source.Next(ctx)
		switch {
		case err == nil:
			l.count++
			return l.markRepeat(acq)
		case errors.Is(err, ErrAcquisition):
			l.count++
			return acq, err
		case !errors.Is(err, io.EOF):
			return acq, err
		case l.count == 0 || l.round == l.rounds:
			return Acquisition{}, io.EOF
		}
		if err := l.nextRound(); err != nil {
			return Acquisition{}, err
		}
	}
}

func (l *Loop) nextRound() error {
	if err := l.source.Close(); err != nil {
		return fmt.Errorf("end round %d: %w", l.round, err)
	}
	source, err := l.open()
	if err != nil {
		return fmt.Errorf("open round %d: %w", l.round+1, err)
	}
	l.mu.Lock()
	l.source = source
	l.mu.Unlock()
	l.count = 0
	l.round++
	return nil
}

func (l *Loop) markRepeat(acq Acquisition) (Acquisition, error) {
	if l.round == 1 {
		// If the same loop has run before, its last image precedes this loop's first one.
		acq.Frame.DeliberateRepeat = acq.Frame.DeliberateRepeat || l.count == 1 && l.rounds != 1
		return acq, nil
	}
	runID := fmt.Sprintf("round-%d", l.round)
	if acq.Frame.RunID != "" {
		runID = acq.Frame.RunID + "/" + runID
	}
	if err := inspection.ValidName("run_id", runID); err != nil {
		acq.Frame.Image.Data.Release()
		acq.Frame.Image = inspection.Image{}
		return acq, fmt.Errorf("%w: %s: %w: give shorter run ids", ErrAcquisition, acq.Name, err)
	}
	acq.Frame.RunID = runID
	acq.Frame.DeliberateRepeat = true
	return acq, nil
}

// Settle tells the current round's source whether acq was recorded.
func (l *Loop) Settle(acq Acquisition, recorded bool) error {
	l.mu.Lock()
	wrapper := sourceWrapper{l.source}
	l.mu.Unlock()
	return wrapper.Settle(acq, recorded)
}

// Close closes the current round's source.
func (l *Loop) Close() error {
	if l.closed {
		return nil
	}
	l.closed = true
	return l.source.Close()
}

var (
	_ Source  = (*Loop)(nil)
	_ Settler = (*Loop)(nil)
	_ Sized   = (*Loop)(nil)
)
