package camera

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// ErrInterrupted is the reason of the single gap that represents an outage. The number of lost frames is unknown.
var ErrInterrupted = errors.New("the stream was interrupted, and an unknown number of frames is missing")

// RetryLater is an error of a session that a quick retry would not fix.
type RetryLater struct {
	Err   error
	After time.Duration
}

func (r RetryLater) Error() string { return r.Err.Error() }
func (r RetryLater) Unwrap() error { return r.Err }

// Reconnecting is a Live source that runs one session with its camera after another.
type Reconnecting struct {
	queue *Queue
	stop  context.CancelFunc
	done  chan struct{}
}

// NewReconnecting starts the first session. A session connects, calls queue.Up, fills the queue, and returns why it
// ended, never nil. The next one starts half a second later, or as a RetryLater says.
func NewReconnecting(queue *Queue, session func(context.Context) error) *Reconnecting {
	ctx, stop := context.WithCancel(context.Background())
	r := &Reconnecting{
		queue: queue,
		stop:  stop,
		done:  make(chan struct{}),
	}
	go r.run(ctx, session)
	return r
}

func (r *Reconnecting) run(ctx context.Context, session func(context.Context) error) {
	defer close(r.done)
	for ctx.Err() == nil {
		err := inspection.CatchPanic(func() error { return session(ctx) })
		if ctx.Err() != nil {
			return
		}
		streamed := r.LiveStats().State == Streaming
		r.queue.Down(fmt.Errorf("%w (camera %s)", err, r.queue.name))
		if streamed {
			// As text: an io.EOF of the connection would end the source.
			r.queue.PutMissing(Acquisition{Name: r.queue.name}, 1, fmt.Errorf("%w: %s", ErrInterrupted, err.Error()))
		}
		later, _ := errors.AsType[RetryLater](err)
		syncutil.Sleep(ctx, max(later.After, time.Second/2))
	}
}

// Next implements Source.
func (r *Reconnecting) Next(ctx context.Context) (Acquisition, error) {
	return r.queue.Next(ctx)
}

// LiveStats implements Live.
func (r *Reconnecting) LiveStats() LiveStats { return r.queue.LiveStats() }

// Close ends the session and waits for it.
func (r *Reconnecting) Close() error {
	r.stop()
	<-r.done
	return r.queue.Close()
}

var _ Live = (*Reconnecting)(nil)
