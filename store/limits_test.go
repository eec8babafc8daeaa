package store

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/store/postgres"
)

func TestFramesGoAheadOfWaitingCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openOn(t, postgres.Config{})
		frame := newParts(1, 1)
		<-s.w.lock
		var all sync.WaitGroup
		ahead := 0 // guarded by the writer's lock
		for range 100 {
			all.Go(func() {
				err := s.w.transact(context.Background(), func(t *tx) error {
					_, err := t.find(frame[0].Key.ID())
					if errors.Is(err, inspection.ErrNotFound) {
						ahead++
						return nil
					}
					return err
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		all.Go(func() {
			if err := s.Commit(t.Context(), frame); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		s.w.lock <- struct{}{}
		all.Wait()
		if ahead != 1 {
			t.Errorf("the frame waited for %d of 100 calls, want 1", ahead)
		}
	})
}

func TestSerialIsNotBoundToEndlessPart(t *testing.T) {
	s := openOn(t, postgres.Config{})
	frames := newParts(1, maxBoundFrames+1)
	for _, e := range frames {
		e.Frame.Serial = ""
		e.Frame.RunID = "roll"
	}
	succeed(t, s.Commit(t.Context(), frames))
	if _, err := s.SetSerial(t.Context(), frames[0].Key.ID(), "SN1"); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("got %v, want ErrRefused", err)
	}
}

// A commit wakes every watch, so the server must be able to slow them down.
func TestWatchesAwaitTheirPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openOn(t, postgres.Config{})
		var paced atomic.Int64
		ctx, cancel := context.WithCancel(inspection.WithWatchPace(t.Context(), func(context.Context) { paced.Add(1) }))
		var all sync.WaitGroup
		all.Go(func() { _ = s.Watch(ctx, "", inspection.Query{Line: "other"}, nil) })
		all.Go(func() {
			_, _ = s.PartsAfter(ctx, inspection.PartChanges{Wait: time.Minute}, inspection.PartQuery{Line: "other"})
		})
		synctest.Wait()
		succeed(t, s.Commit(t.Context(), newParts(1, 1)))
		synctest.Wait()
		cancel()
		all.Wait()
		if got := paced.Load(); got != 2 {
			t.Errorf("%d of 2 watches awaited their pace", got)
		}
	})
}
