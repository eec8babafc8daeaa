package testutil

import (
	"context"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil/poll"
)

// Timeout is the longest time that a test waits for any one event.
const Timeout = poll.Timeout

// LongBudget is a time budget for frames that is longer than the tests' Timeout, so that a frame never misses its
// deadline.
const LongBudget = 10 * time.Minute

// Eventually polls check until it returns nil: see [poll.Until].
func Eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	poll.Until(t, what, check)
}

// WaitFor polls condition until it returns true, and fails the test after Timeout.
func WaitFor(t testing.TB, what string, condition func() bool) {
	t.Helper()
	poll.UntilTrue(t, what, condition)
}

// Receive returns the next value from c. The test fails if no value arrives within Timeout.
func Receive[T any](t testing.TB, what string, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(Timeout):
		t.Fatalf("timed out after %v waiting until %s", Timeout, what)
	}
	return value
}

// Context returns a context for one call, which is cancelled after Timeout or when the test ends. Unlike t.Context,
// this function also works inside cleanup functions.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), Timeout)
	t.Cleanup(cancel)
	return ctx
}

// CanceledContext returns a context that is already cancelled, for calls that must not block.
func CanceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
