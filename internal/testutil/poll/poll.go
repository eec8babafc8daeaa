// Package poll lets a test wait for a condition by polling. It imports no other Assay package, so any test can use it.
package poll

import (
	"errors"
	"testing"
	"time"
)

// Timeout is the longest time that a test waits for any one event. It must allow for teaching, which has the lowest
// priority: while other tests keep all cores busy, a few seconds of teaching can take more than two minutes.
const Timeout = 5 * time.Minute

// Until calls check until it returns nil. After Timeout the test fails, with a message that includes the description
// `what` and the last error.
func Until(t testing.TB, what string, check func() error) {
	t.Helper()
	Within(t, Timeout, what, check)
}

// UntilTrue is like Until, but polls a boolean condition.
func UntilTrue(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Until(t, what, func() error {
		if !condition() {
			return errors.New("the condition is false")
		}
		return nil
	})
}

// Within is like Until, but with a custom timeout.
func Within(t testing.TB, timeout time.Duration, what string, check func() error) {
	t.Helper()
	start := time.Now()
	for {
		err := check()
		if err == nil {
			return
		}
		waited := time.Since(start)
		if waited > timeout {
			t.Fatalf("timed out after %v waiting until %s: %v", timeout, what, err)
		}
		// Poll less often as time passes, because frequent polling would starve the low-priority inference threads.
		time.Sleep(min(2*time.Millisecond+waited/8, 250*time.Millisecond))
	}
}
