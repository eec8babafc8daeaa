package rtsp

import (
	"errors"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/trigger"
)

func TestStrictClockNeverDatesAFrameTooLate(t *testing.T) {
	const ms, interval = time.Millisecond, 40 * time.Millisecond
	// Each case maps a frame's time of exposure to the time of its arrival, without the camera's usual delay.
	for name, arrival := range map[string]func(time.Duration) time.Duration{
		"steady":               func(at time.Duration) time.Duration { return at },
		"jitter":               func(at time.Duration) time.Duration { return at + at/interval%7*5*ms },
		"a burst at the start": func(at time.Duration) time.Duration { return max(at, 3*time.Second) },
		"a burst with a pause": func(at time.Duration) time.Duration {
			return max(at, 3*time.Second+min(at/time.Second, 1)*200*ms)
		},
		"a slow catch-up": func(at time.Duration) time.Duration { return max(at, 2*time.Second+at*9/10) },
		"a stall": func(at time.Duration) time.Duration {
			if at > 5*time.Second {
				return max(at, 7*time.Second)
			}
			return at
		},
		"a lasting lag": func(at time.Duration) time.Duration { return at + min(at/(5*time.Second), 1)*200*ms },
	} {
		c, began := clock{strict: true}, time.Now()
		var last frameTime
		for at := time.Duration(0); at < 3*time.Minute; at += interval {
			last = c.stamp(uint32(at*ticksPerSecond/time.Second), began.Add(arrival(at)))
			if tooLate := last.due.Sub(began) - at; last.settled && tooLate > onTimeTolerance {
				t.Fatalf("%s: the frame of %v seems %v newer than it is", name, at, tooLate)
			}
		}
		if !last.settled {
			t.Errorf("%s: the clock never settles", name)
		}
	}
}

func TestStrictClockFollowsADriftingCamera(t *testing.T) {
	for _, drift := range []time.Duration{-1000, 1000} { // The camera's clock is wrong by one part in `drift`.
		c, began := clock{strict: true}, time.Now()
		for at := time.Duration(0); at < time.Hour; at += time.Second / 5 {
			now := began.Add(at + at/drift)
			if s := c.stamp(uint32(at*ticksPerSecond/time.Second), now); at > time.Minute &&
				(!s.settled || now.Sub(s.due) > onTimeTolerance) {
				t.Fatalf("drift 1/%d: the frame of %v is dated %+v", drift, at, s)
			}
		}
	}
}

func TestATriggerNeedsADelayAndTimestamps(t *testing.T) {
	const delay = 400 * time.Millisecond
	for _, c := range []struct {
		Config
		isValid bool
	}{
		{Config{Trigger: trigger.Software, Delay: delay}, true},
		{Config{Delay: delay, IgnoreTimestamps: true}, true},
		{Config{Trigger: "Software"}, false},
		{Config{Trigger: trigger.Software, Delay: delay, IgnoreTimestamps: true}, false},
		{Config{Trigger: trigger.Software, Delay: 400}, false},
		{Config{Trigger: "Line1", Delay: delay}, false},
	} {
		c.URL = "rtsp://camera/live"
		if err := c.Validate(); errors.Is(err, inspection.ErrInvalid) == c.isValid {
			t.Errorf("trigger %q, delay %v, ignore_timestamps %v: got %v", c.Trigger, c.Delay, c.IgnoreTimestamps, err)
		}
	}
	r, now := newReceiver(Config{Delay: delay}, nil), time.Now()
	if got := now.Sub(r.acquisition(frameTime{due: now}).Due); got != delay {
		t.Errorf("a frame that has just arrived has the age %v, want %v", got, delay)
	}
}
