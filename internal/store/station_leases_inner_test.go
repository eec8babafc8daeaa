package store

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

func TestWhenAHolderIsGone(t *testing.T) {
	const start = inspection.Instant(1e12)
	for _, c := range []struct {
		name string
		node string
		// steady is how long the requesting node has already been connected to the database.
		steady time.Duration
		// renews and ships are how long the old lease holder keeps renewing its lease and copying its journal to the
		// database, respectively.
		renews, ships time.Duration
		want          time.Duration
	}{
		{name: "it died", steady: time.Hour, want: time.Second},
		{name: "it lives", steady: time.Hour, renews: time.Minute, want: 63 * time.Second},
		{name: "the database is back", want: returnGrace},
		{name: "it ships a backlog", ships: time.Minute, want: 61 * time.Second},
		{name: "it is this node's lost journal", node: "self"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var l StationLeases
			l.init(&Journal{cfg: JournalConfig{Lease: 2 * time.Second}, store: &Store{cfg: Config{Node: "self"}}})
			holder := journalRow{id: "h", node: c.node, renewed: start.Add(-3 * time.Second)}
			var at time.Duration
			for ; at < time.Hour; at += time.Second {
				now := start.Add(at)
				if c.renews > 0 && at <= c.renews {
					holder.renewed = now
				}
				holder.expires = holder.renewed.Add(2 * time.Second)
				holder.position = int64(min(at, c.ships))
				server := serverRow{current: true, clock: time.UnixMicro(int64(now))}
				if l.isGone(armedStation{}, holder, server, renewal{contactSince: start.Add(-c.steady)}) {
					break
				}
				time.Sleep(time.Second)
			}
			if at != c.want {
				t.Errorf("%s: the holder is gone after %v, want %v", c.name, at, c.want)
			}
		})
	}
}

func TestIntegrationHolderThatShipsIsLeftTheWriteLock(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	noError(t, insertDirectly(ctx, s.leases, "journals", []Column{{"id", "h"}, {"node", "other"}, {"position", 2}}))
	// The journal has neither a lease nor a writer, so Take fails if it tries to get the write lock.
	var l StationLeases
	l.init(&Journal{cfg: JournalConfig{Lease: time.Hour}, store: s})
	name := armedStation{"L1", "A"}
	l.silences[name] = silence{row: journalRow{id: "h", position: 1}, until: time.Now(), locked: true}
	noError(t, l.Take(ctx, name.line, name.station))

	// The holder has now stopped. Its death must still be seen twice under the write lock.
	if writing, err := l.isStillWriting(ctx, name); writing || err != nil {
		t.Errorf("got %v, %v for a holder that has stopped, want false", writing, err)
	}
	holder := l.silences[name].row
	for i, want := range []bool{false, true} {
		if got := l.isGone(name, holder, serverRow{current: true, clock: time.Now()}, renewal{}); got != want {
			t.Errorf("look %d under the write lock: got gone = %v, want %v", i+1, got, want)
		}
	}
}
