package server

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// callOf opens a call of a viewer, and returns its context.
func callOf(t *testing.T, s *Server, name string) context.Context {
	t.Helper()
	ctx := access.With(t.Context(), access.Principal{Name: name, Role: access.Viewer})
	ctx, end, err := s.openCall(ctx, "GET /v1/results")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(end)
	return ctx
}

func TestFewRequestsOfUnknownSizeAreReadAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{cfg: Default(), rights: rules.rights()}
		var reading atomic.Int64
		var all sync.WaitGroup
		arrived := make(chan struct{})
		for i := range 21 {
			ctx := callOf(t, s, []string{"greedy", "other"}[i/20])
			all.Go(func() {
				request := &chargedRequest{srv: s}
				defer request.release()
				if err := request.receive(ctx, &assayv1.GetResultRequest{}, func(any) error {
					reading.Add(1)
					<-arrived
					return nil
				}); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if got := reading.Load(); got != maxReceiving+1 {
			t.Errorf(
				"%d requests are being read, want %d of one credential and the one of the other",
				got,
				maxReceiving,
			)
		}
		close(arrived)
		all.Wait()
	})
}

func TestWatchesOfOneCredentialShareOnePace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{cfg: Default(), rights: rules.rights()}
		// readsIn10s wakes each watch again as soon as it has read, as a fast line does.
		readsIn10s := func(name string, watches int) int64 {
			var reads atomic.Int64
			var all sync.WaitGroup
			for range watches {
				ctx, cancel := context.WithTimeout(callOf(t, s, name), 10*time.Second)
				all.Go(func() {
					defer cancel()
					throttle := inspection.ThrottleOf(ctx)
					for throttle.AwaitRead(ctx); ctx.Err() == nil; throttle.AwaitRead(ctx) {
						reads.Add(1)
						<-time.After(10 * time.Millisecond)
					}
				})
			}
			all.Wait()
			return reads.Load()
		}
		if got := readsIn10s("greedy", 500); got > 2200 {
			t.Errorf("500 watches read %d times in 10 s, want 200 a second after a burst of 200", got)
		}
		if got := readsIn10s("mes", 1); got < 1000 {
			t.Errorf("a single watch read %d times in 10 s, want it never to wait", got)
		}
	})
}

func TestCredentialHasOnePlaceAtTheWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{cfg: Default(), rights: rules.rights()}
		await := func(name string) (func(), error) {
			ctx, cancel := context.WithTimeout(callOf(t, s, name), time.Minute)
			defer cancel()
			return inspection.ThrottleOf(ctx).AwaitWrite(ctx)
		}
		done, _ := await("greedy")
		_, second := await("greedy")
		_, other := await("other")
		done()
		if _, next := await("greedy"); second == nil || other != nil || next != nil {
			t.Errorf(
				"got %v for a second write, %v for another credential, %v after the first; want only the second to wait",
				second,
				other,
				next,
			)
		}
	})
}

func TestImageBytesOfOneCredentialStopNoOther(t *testing.T) {
	b := newByteBudget(100)
	greedy := quotaKey{name: "greedy"}
	modest := quotaKey{name: "modest"}
	b.add(greedy, 100)
	if b.blocked(greedy) != nil {
		t.Error("a credential that is alone cannot use the whole budget")
	}
	b.add(modest, 10)
	freed := b.blocked(greedy)
	if freed == nil || b.blocked(modest) != nil {
		t.Fatal("over the limit, want only the credential above its share to wait")
	}
	b.sub(modest, 10)
	<-freed
	if b.blocked(greedy) != nil {
		t.Error("it still waits at the limit")
	}
}
