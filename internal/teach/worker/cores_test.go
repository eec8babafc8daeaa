package worker

import (
	"strconv"
	"testing"
)

func TestTrainingStaysWithinAContainersLimits(t *testing.T) {
	for _, c := range []struct {
		name, cpuMax, memoryMax string
		goThreads, want         int
	}{
		{"no cgroup", "", "", 64, 64},
		{"no limits", "max 100000", "max", 64, 64},
		{"a CPU limit that Go rounds up", "6350000 100000", "max", 64, 1},
		{"a CPU limit that only Go has found", "", "", 4, 1},
		{"a memory limit", "max 100000", strconv.Itoa(4 << 30), 64, 4},
	} {
		if got := coresWithin(64, c.goThreads, c.cpuMax, c.memoryMax); got != c.want {
			t.Errorf("%s: got %d cores, want %d", c.name, got, c.want)
		}
	}
}
