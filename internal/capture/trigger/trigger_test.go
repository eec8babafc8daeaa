package trigger

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

const ms = time.Millisecond

// freeCamera exposes a frame every 40 ms from the moment of its creation. It must run in a synctest bubble.
type freeCamera struct {
	*Source
	queue   *camera.Queue
	began   time.Time
	unfreed atomic.Int64 // the number of images that have not been released
}

// newFreeCamera starts a camera. `arrival` maps the time of a frame's exposure to that of its arrival, both counted from
// the start. A negative result loses the frame.
func newFreeCamera(t *testing.T, config Config, arrival func(exposed time.Duration) time.Duration) *freeCamera {
	c := &freeCamera{queue: camera.NewQueue("top", 999, nil), began: time.Now()}
	c.queue.Up()
	c.Source = New(c.queue, config)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for exposed := time.Duration(0); t.Context().Err() == nil; exposed += 40 * ms {
			acq := camera.Acquisition{Due: c.began.Add(exposed)}
			if time.Sleep(max(arrival(exposed), exposed) - time.Since(c.began)); arrival(exposed) < 0 {
				c.queue.PutMissing(acq, 1, errors.New("lost"))
				continue
			}
			c.unfreed.Add(1)
			acq.Frame.Image.Data = inspection.NewBuffer(func() { c.unfreed.Add(-1) }, []byte{1})
			c.queue.Put(acq)
		}
	}()
	t.Cleanup(func() {
		<-ended
		if err := c.Close(); err != nil || c.unfreed.Load() != 0 {
			t.Errorf("got %v and %d images that were not released", err, c.unfreed.Load())
		}
	})
	return c
}

// sent waits for ten seconds, and returns when each frame that the source yields was exposed.
func (c *freeCamera) sent(t *testing.T) (exposures []time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for {
		acq, err := c.Next(ctx)
		if ctx.Err() != nil {
			return exposures
		} else if err != nil {
			t.Fatal(err)
		}
		acq.Frame.Image.Data.Release()
		exposures = append(exposures, acq.Due.Sub(c.began))
	}
}

func TestARequestGetsOnlyAFrameFromJustAfterIt(t *testing.T) {
	const requestAt = 1010 * ms
	ipCamera := Config{Delay: 400 * ms, Margin: 20 * ms}
	delayed := func(exposed time.Duration) time.Duration { return exposed + 400*ms }
	stalledUntil := func(end time.Duration) func(time.Duration) time.Duration {
		return func(exposed time.Duration) time.Duration {
			if exposed < 500*ms {
				return delayed(exposed)
			}
			return max(delayed(exposed), end)
		}
	}
	lostUntil := func(end time.Duration) func(time.Duration) time.Duration {
		return func(exposed time.Duration) time.Duration {
			if exposed > 900*ms && exposed < end {
				return -1
			}
			return delayed(exposed)
		}
	}
	for name, c := range map[string]struct {
		config  Config
		arrival func(time.Duration) time.Duration
		want    []time.Duration
	}{
		"an IP camera":   {ipCamera, delayed, []time.Duration{1040 * ms}},
		"a wide margin":  {Config{Margin: 35 * ms}, delayed, []time.Duration{1080 * ms}},
		"a webcam":       {Config{Skip: 1}, func(exposed time.Duration) time.Duration { return exposed }, []time.Duration{1080 * ms}},
		"a short stall":  {ipCamera, stalledUntil(2 * time.Second), []time.Duration{1040 * ms}},
		"a long stall":   {ipCamera, stalledUntil(5 * time.Second), nil},
		"one lost frame": {ipCamera, lostUntil(1050 * ms), []time.Duration{1080 * ms}},
		"a gap":          {ipCamera, lostUntil(1500 * ms), nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			cam := newFreeCamera(t, c.config, c.arrival)
			time.Sleep(requestAt)
			err := cam.Trigger(t.Context())
			if got := cam.sent(t); !slices.Equal(got, c.want) || errors.Is(err, ErrNoFreshFrame) != (c.want == nil) {
				t.Errorf("%s: got the frames of %v and %v, want %v", name, got, err, c.want)
			}
		})
	}
}

func TestEachRequestGetsAFrameOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var previews atomic.Int64
		config := Config{Preview: func(inspection.Frame) { previews.Add(1) }}
		cam := newFreeCamera(t, config, func(exposed time.Duration) time.Duration { return exposed })
		time.Sleep(1010 * ms)
		for range 2 {
			go func() { _ = cam.Trigger(t.Context()) }()
		}
		if got := cam.sent(t); !slices.Equal(got, []time.Duration{1040 * ms, 1080 * ms}) || previews.Load() < 200 {
			t.Errorf("got the frames of %v, and %d previews", got, previews.Load())
		}
	})
}

func TestAnAbandonedRequestGetsNoFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cam := newFreeCamera(t, Config{}, func(exposed time.Duration) time.Duration { return exposed + 400*ms })
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 100*ms)
		defer cancel()
		if err := cam.Trigger(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
		cam.queue.Down(errors.New("unplugged"))
		if err := cam.Trigger(t.Context()); !errors.Is(err, ErrNoFreshFrame) {
			t.Errorf("a camera that is away: got %v", err)
		}
		if got := cam.sent(t); len(got) > 0 {
			t.Errorf("got the frames of %v", got)
		}
	})
}
