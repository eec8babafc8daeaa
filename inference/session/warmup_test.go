package session_test

import (
	"context"
	"errors"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
)

// If the Warm callback gives up on a warm-up, Open must fail with that error instead of just disabling batching.
// Calling the abandoned `run` function afterwards must be a no-op, because its memory has been freed.
func TestOpenEndsWhenAWarmUpIsGivenUp(t *testing.T) {
	r := newRuntime(t)
	const runs = 4 // Open runs the model twice to test batching, and then once for each batch size to warm up.
	for givenUp := range runs {
		var late func() error
		n := 0
		warm := func(_ context.Context, _ int, run func() error) error {
			if n++; n <= givenUp {
				return run()
			}
			late = run
			return inspection.ErrDeviceLost
		}
		_, err := r.Open(t.Context(), sessiontest.Steel(t, 1, 2), backend.OpenOptions{Warm: warm})
		if !errors.Is(err, inspection.ErrDeviceLost) || errors.Is(err, inspection.ErrInvalid) || n != givenUp+1 {
			t.Fatalf("run %d: got %v after %d runs, want ErrDeviceLost at once", givenUp, err, n)
		}
		if err := late(); !errors.Is(err, inspection.ErrClosed) {
			t.Errorf("run %d, started late: got %v, want ErrClosed", givenUp, err)
		}
	}
}

func TestHungWarmUpKeepsItsMemoryAndNetwork(t *testing.T) {
	s := open(t, newRuntime(t), sessiontest.Steel(t, 1))
	w, err := s.HangInWarmUp()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Run(); err != nil {
		t.Errorf("the run fails after Open has given up: %v", err)
	}
	buffers := w.End()
	if leased, _ := s.Pool(1); buffers != 0 || leased != 0 {
		t.Errorf("after the run, %d buffers and %d leases are left", buffers, leased)
	}
}
