package store

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOtherNodesGetTimeToShipAfterAnOutage(t *testing.T) {
	var o outage
	for _, step := range []struct {
		second       int64
		behind, want bool
	}{
		{0, false, false},
		{10, true, true},
		{70, true, true},
		{99, false, true},
		{101, false, false},
		// A moment's delay is not added to the earlier outage.
		{200, true, true},
		{201, false, false},
		// After an hour's outage, the wait is still only a minute.
		{1000, true, true},
		{4600, true, true},
		{4659, false, true},
		{4661, false, false},
	} {
		if got := o.observe(time.Unix(step.second, 0), step.behind); got != step.want {
			t.Errorf("at second %d: a backlog is assumed: %t, want %t", step.second, got, step.want)
		}
	}
}

func TestShipmentsShrinkOnlyIfTheDatabaseIsSlow(t *testing.T) {
	const before = shipBytes >> 2
	for name, c := range map[string]struct {
		locked time.Duration
		want   int
	}{
		"other nodes had the lock": {50 * time.Millisecond, before * 2},
		"three nodes took turns":   {330 * time.Millisecond, before},
		"many nodes took turns":    {120 * time.Millisecond, before},
		"the writes were slow":     {900 * time.Millisecond, before / 4},
		"the shipment failed":      {0, before / 4},
	} {
		size := shipmentSize{halvings: 2, locked: c.locked}
		if size.adapt(time.Second); size.bytes() != c.want {
			t.Errorf("%s: the next shipment has %d bytes, want %d", name, size.bytes(), c.want)
		}
	}
}

// The clock of synctest is simulated, so these durations do not depend on the machine.
func TestWritesYieldOnlyToABacklogThatCanBeShipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &Journal{store: &Store{w: &writer{}}}
		wantWait := func(when string, want time.Duration) {
			began := time.Now()
			if j.yieldToBacklog(t.Context()); time.Since(began) != want {
				t.Errorf("%s: the write waited for %v, want %v", when, time.Since(began), want)
			}
		}
		wantWait("without a backlog", 0)
		j.last++
		wantWait("with a backlog", maxYield)
		j.store.w.unreachable.Store(true)
		wantWait("while the database is away", 0)
	})
}
