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
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/postgres"
)

func TestFramesGoAheadOfWaitingCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openOn(t, postgres.Config{})
		frame := newParts(1, 1)
		<-s.w.lock
		var all sync.WaitGroup
		ahead := 0 // ahead counts the transactions that ran before the frame's commit. The writer's lock guards it.
		for range 100 {
			all.Go(func() {
				err := s.w.transact(context.Background(), func(t *Tx) error {
					_, err := t.loadForUpdate(frame[0].Key.ID())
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
	noError(t, s.Commit(t.Context(), frames))
	if _, err := s.SetSerial(t.Context(), frames[0].Key.ID(), "SN1"); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("got %v, want ErrRefused", err)
	}
}

type countingThrottle struct{ reads, writes, ended atomic.Int64 }

func (c *countingThrottle) AwaitRead(context.Context) { c.reads.Add(1) }

func (c *countingThrottle) AwaitWrite(context.Context) (func(), error) {
	c.writes.Add(1)
	return func() { c.ended.Add(1) }, nil
}

func TestWatchesAndWritesObeyTheirThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openOn(t, postgres.Config{})
		throttle := &countingThrottle{}
		ctx, cancel := context.WithCancel(inspection.WithThrottle(t.Context(), throttle))
		noError(t, s.RemoveClaim(ctx, inspection.Claim{}))
		if writes, ended := throttle.writes.Load(), throttle.ended.Load(); writes != 1 || ended != 1 {
			t.Errorf("a write took %d turns and ended %d, want 1 and 1", writes, ended)
		}
		var all sync.WaitGroup
		all.Go(func() { _ = s.Watch(ctx, "", inspection.Query{Line: "other"}, nil) })
		all.Go(func() {
			_, _ = s.RunsAfter(ctx, trace.RunChanges{Wait: time.Minute}, trace.RunQuery{Line: "other"})
		})
		synctest.Wait()
		noError(t, s.Commit(t.Context(), newParts(1, 1)))
		synctest.Wait()
		cancel()
		all.Wait()
		if got := throttle.reads.Load(); got != 2 {
			t.Errorf("%d of 2 watches awaited their pace", got)
		}
	})
}
