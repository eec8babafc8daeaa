package postgres

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestQueryWaitsForASessionAsLongAsConnectingTakes(t *testing.T) {
	for name, c := range map[string]struct {
		connect, busy time.Duration
		wantReused    bool
	}{
		"a short query":       {20 * time.Millisecond, 10 * time.Millisecond, true},
		"a long query":        {20 * time.Millisecond, 30 * time.Millisecond, false},
		"a very slow connect": {time.Minute, time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			idle := IdleSessions{pools: 1}
			idle.setWait(c.connect)
			busy := new(session)
			defer time.AfterFunc(c.busy, func() { idle.put(busy) }).Stop()
			if reused := idle.await(t.Context()) == busy; reused != c.wantReused {
				t.Errorf("%s: the busy session was reused: %v, want %v", name, reused, c.wantReused)
			}
		})
	}
}
