package store

import (
	"testing"
	"time"
)

func TestRevisionAfterRestore(t *testing.T) {
	day := numberEpoch.AddDate(0, 0, 1)
	const byClock = 24 * 60 * 60 * revisionsPerSecond
	for _, c := range []struct {
		name  string
		known uint64
		now   time.Time
		want  uint64
	}{
		{"the clock decides", 500, day, byClock},
		{"a second jump stays with the clock", byClock + 5, day, byClock + 5},
		{"the clock is behind the counter", 2 * byClock, day, 2*byClock + restoreGap},
		{"the clock shows 1970", 500, time.Unix(0, 0), 500 + restoreGap},
		{"the clock shows 2226", 500, numberEpoch.AddDate(200, 0, 0), 500 + restoreGap},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := revisionAfterRestore(c.known, c.now); got != c.want {
				t.Errorf("got %d, want %d", got, c.want)
			}
		})
	}
	if last := revisionAfterRestore(0, numberEpoch.Add(maxClockAge-1)); last >= 1<<(63-judgementBits) {
		t.Errorf("revision %d does not fit into the key of a judgement", last)
	}
}
