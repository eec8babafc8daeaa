package store

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

func TestIntegrationImageStatesWaitForAFrameOrAReader(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	j, err := OpenJournal(ctx, JournalConfig{Lease: time.Hour, Linger: 10 * time.Minute}, s, prometheus.NewRegistry())
	noError(t, err)
	defer func() { noError(t, j.Close(ctx)) }()
	frames := newParts(1, 2)
	noError(t, j.Commit(ctx, frames))
	stateOf := func(e inspection.Entry) inspection.ImageState {
		r, err := s.Get(ctx, e.Key.ID())
		noError(t, err)
		return r.Image.State
	}
	evict := func(e inspection.Entry) {
		position, err := j.append(
			ctx,
			journalRecord{Marks: []journalImageState{{ID: e.Key.ID(), To: inspection.ImageEvicted}}},
		)
		noError(t, err)
		renewed := j.RenewedForTest() // A heartbeat gives the shipper time to act.
		noError(t, j.await(ctx, func() bool { return j.renewed > renewed }))
		j.mu.Lock()
		defer j.mu.Unlock()
		// On a very slow machine, the periodic record of an idle journal may have followed, and taken the state along.
		if j.shipped == position && j.last == position {
			t.Error("the image's state took a transaction of its own")
		}
	}

	evict(frames[0])
	noError(t, j.Commit(ctx, newParts(3, 1)))
	if got := stateOf(frames[0]); got != inspection.ImageEvicted {
		t.Errorf("after the next frame: got %v, want evicted", got)
	}
	evict(frames[1])
	if got, err := s.ImageIndex().Image(ctx, frames[1].Key.ID()); err != nil || got.State != inspection.ImageEvicted {
		t.Errorf("for a reader of the image: got %v, %v, want evicted", got.State, err)
	}
}

// An image's state may reach the database with its frame or after it, and the record must be the same.
func TestIntegrationImageStatesThatComeWithTheirFrames(t *testing.T) {
	record := func(together bool) (state []any) {
		s := openOn(t, pgtest.Database(t))
		entries := newParts(1, 3)
		entries[0].Image.Size = 100
		b := shipment{records: []journalRecord{{Marks: []journalImageState{
			{
				ID:     entries[0].Key.ID(),
				To:     inspection.ImageKept,
				Ref:    "a.zst",
				SHA256: fmt.Sprintf("%064x", 1),
				Saved:  30,
			},
			{ID: entries[1].Key.ID(), To: inspection.ImageEvicted},
			{ID: entries[1].Key.ID(), To: inspection.ImageLost},
		}}}}
		items, err := prepare(entries)
		noError(t, err)
		if !together {
			noError(t, s.Commit(t.Context(), entries))
			items = nil
		}
		noError(t, s.w.transactFirst(t.Context(), func(t *Tx) { t.prefetchShipment(b, items) },
			func(t *Tx) error { return t.applyShipment(b, items) }))
		for _, e := range entries {
			r, err := s.Get(t.Context(), e.Key.ID())
			noError(t, err)
			state = append(state, r.Image)
		}
		bytes, err := s.queryInt(t.Context(), "SELECT max(bytes) FROM result_counts WHERE image_state = 'kept'")
		noError(t, err)
		return append(state, bytes)
	}
	if got, want := fmt.Sprint(record(true)), fmt.Sprint(record(false)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
