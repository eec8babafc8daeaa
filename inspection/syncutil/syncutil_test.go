package syncutil_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
)

func ExampleBroadcast() {
	var changed syncutil.Broadcast
	first := changed.Next()
	second := changed.Next()
	changed.Notify()
	<-first
	<-second

	select {
	case <-changed.Next():
		fmt.Println("changed again")
	default:
		fmt.Println("both woke, and nothing has changed since")
	}
	// Output: both woke, and nothing has changed since
}

func TestSleepEndsWithItsContext(t *testing.T) {
	for _, c := range []struct {
		sleep, want time.Duration
		alive       bool
	}{
		{time.Second, time.Second, true},
		{time.Hour, time.Minute, false},
		{-time.Second, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			start := time.Now()
			alive := syncutil.Sleep(ctx, c.sleep)
			if got := time.Since(start); got != c.want || alive != c.alive {
				t.Errorf("Sleep(%v): got %v after %v; want %v after %v", c.sleep, alive, got, c.alive, c.want)
			}
		})
	}
}
