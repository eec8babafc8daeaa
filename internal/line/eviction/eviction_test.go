package eviction

import (
	"slices"
	"testing"
	"time"
)

func TestOrderOfEviction(t *testing.T) {
	open := []Candidate[int]{
		{5, "small", Disconnected, time.Unix(0, 0)},
		{6, "large", Controlling, time.Unix(1, 0)},
		{4, "large", Busy, time.Unix(2, 0)},
		{3, "large", Idle, time.Unix(4, 0)},
		{2, "large", Idle, time.Unix(3, 0)},
		{1, "large", Disconnected, time.Unix(5, 0)},
	}
	for i, wantHeld := range []int{5, 4, 3, 2, 1, 1} {
		victim, held := Pick(open)
		if victim.Session != i+1 || held != wantHeld {
			t.Fatalf("got session %d, one of %d; want %d, one of %d", victim.Session, held, i+1, wantHeld)
		}
		open = slices.DeleteFunc(open, func(c Candidate[int]) bool { return c == victim })
	}
}
