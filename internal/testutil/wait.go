package testutil

import (
	"context"
	"errors"
	"testing"
	"time"
)

// Timeout bounds each wait for an event. A busy machine stays far below it, so reaching it means that the event is
// lost.
const Timeout = 2 * time.Minute

// LongBudget is a frame budget that outlasts every wait, for tests in which no deadline may decide a verdict.
const LongBudget = 10 * time.Minute

// Eventually polls check until it returns nil. After Timeout it ends the test, and reports what it waited for and the
// last error.
func Eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	EventuallyWithin(t, Timeout, what, check)
}

// EventuallyWithin is Eventually for an event that a long timer of another program causes.
func EventuallyWithin(t testing.TB, timeout time.Duration, what string, check func() error) {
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
		// The interval grows, because eager polling starves the inference threads, which have a lower priority.
		<-time.After(min(5*time.Millisecond+waited/8, 250*time.Millisecond))
	}
}

// WaitFor is Eventually for a condition that has no details to report.
func WaitFor(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Eventually(t, what, func() error {
		if !condition() {
			return errors.New("the condition is false")
		}
		return nil
	})
}

// Receive returns the next value of a channel. After Timeout it ends the test.
func Receive[T any](t testing.TB, what string, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(Timeout):
		t.Fatalf("timed out after %v waiting until %s", Timeout, what)
	}
	return value
}

// Context returns a context for one call. It ends after Timeout, or with the test. Cleanup functions may use it.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), Timeout)
	t.Cleanup(cancel)
	return ctx
}

// CanceledContext makes a call return what is known now, without waiting.
func CanceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
