package store_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// farFrom returns a configuration that reaches the database with added latency.
func farFrom(t *testing.T, db postgres.Config) postgres.Config {
	t.Helper()
	u, err := url.Parse(db.URL)
	noError(t, err)
	proxy, err := pgserver.NewDelayProxy(t.Context(), u.Host, 8*time.Millisecond)
	noError(t, err)
	t.Cleanup(func() { noError(t, proxy.Close()) })
	u.Host = proxy.Addr()
	db.URL = u.String()
	return db
}

func TestIntegrationAFarNodeWritesThroughANearOne(t *testing.T) {
	db := pgtest.Database(t)
	near := startNode(t, db, "near")
	far := startNode(t, farFrom(t, db), "far")
	far.connect("S1")
	var mu sync.Mutex
	var committed []string
	// relayed retries write until one attempt is relayed through node `near`, and returns that relayed request. write
	// must return a substring that identifies its request.
	relayed := func(what string, relay store.Relay, write func() string) string {
		far.journal.SetRelay(relay)
		var found string
		far.eventually(what, func() error {
			mark := write()
			mu.Lock()
			defer mu.Unlock()
			for _, found = range committed {
				if strings.Contains(found, mark) {
					return nil
				}
			}
			return errors.New("the far node wrote by itself")
		})
		return found
	}
	pass := func(ctx context.Context, request []byte) ([]byte, error) {
		reply, err := near.journal.WriteForPeer(ctx, request)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			committed = append(committed, string(request))
		}
		return reply, err
	}
	var last inspection.Entry
	measure := func() string {
		last = entryAt("S1", fmt.Sprint("SN", journalSeq.Load()), inspection.Fail)
		last.Image.State = inspection.ImagePending
		far.commit(last)
		return last.Image.XXH128
	}
	check := func(state inspection.ImageState) {
		t.Helper()
		r, err := near.store.Get(t.Context(), last.Key.ID())
		if noError(t, err); len(r.Judgements) != 1 || r.Image.Node != "far" || r.Image.State != state {
			t.Errorf("got %d judgements and an image that is %v at %q, want 1 and %v at far",
				len(r.Judgements), r.Image.State, r.Image.Node, state)
		}
	}

	request := relayed("a frame is relayed", pass, measure)
	check(inspection.ImagePending)
	relayed("the answer of the relay is lost", func(ctx context.Context, request []byte) ([]byte, error) {
		_, err := pass(ctx, request)
		return nil, errors.Join(err, context.DeadlineExceeded)
	}, measure)
	check(inspection.ImagePending)
	relayed("an image's state is relayed", pass, func() string {
		measure()
		evicted := images.StateChange{ID: last.Key.ID(), From: inspection.ImagePending, To: inspection.ImageEvicted}
		noError(t, far.store.ImageIndex().ChangeStates(t.Context(), []images.StateChange{evicted}))
		return `"Images":[{"ID":"` + string(evicted.ID)
	})
	check(inspection.ImageEvicted)

	noRead, cancel := context.WithCancel(t.Context())
	cancel()
	relayed("a good image of a bad part gets its veto from the relay", pass, func() string {
		measure()
		// The relay returns a veto only for a run that is certainly the part's latest. On a fast machine, a commit
		// takes less time than the uncertainty of the far node's clock, so wait until the images' order is clear.
		bad := far.store.CaptureTime(last.Frame.Capture)
		poll.UntilTrue(t, "the next image is certainly later", func() bool {
			return far.store.CaptureTime(inspection.Capture{Received: time.Now()}).Earliest > bad.Latest
		})
		again := entryAt("S1", last.Frame.Serial, inspection.Pass)
		far.commit(again)
		if veto, err := far.store.Veto(noRead, again.Key, true); err != nil || veto.Reason == "" {
			return "no veto"
		}
		return again.Image.XXH128
	})

	for what, request := range map[string]string{
		"a request that comes late":     request,
		"a request for another primary": `{"Node": "far", "Generation": "other"}`,
	} {
		near.eventually(what+" is refused", func() error {
			_, err := near.journal.WriteForPeer(t.Context(), []byte(request))
			if err == nil {
				t.Fatalf("%s was committed", what)
			}
			if errors.Is(err, inspection.ErrStale) {
				return nil
			}
			// Retry on other errors. On a busy machine, the relaying node may briefly measure a high database latency
			// and refuse to relay.
			return err
		})
	}
	if _, err := far.journal.WriteForPeer(t.Context(), []byte(request)); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a far node as the relay: got %v, want ErrRefused", err)
	}
}
