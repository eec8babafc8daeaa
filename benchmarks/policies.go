package benchmarks

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// policy orders the frames that wait. The first of each comparison runs first.
type policy struct {
	name      string
	order     func(a, b queuedFrame) int
	dropsLate bool // what can no longer be in time does not run
}

// queuedFrame is a frame of a simulated queue.
type queuedFrame struct {
	at, deadline time.Duration
	budget       time.Duration
	index        int
}

// newQueuedFrame returns a schedule's frame as it enters a queue.
func newQueuedFrame(s loadgen.Schedule, index int) queuedFrame {
	a := s[index]
	return queuedFrame{a.At, a.At + a.Budget, a.Budget, index}
}

// pop takes the first frame out of a queue that is not empty.
func (p policy) pop(queue *[]queuedFrame) queuedFrame {
	at := 0
	for i := range *queue {
		if p.order((*queue)[i], (*queue)[at]) < 0 {
			at = i
		}
	}
	w := (*queue)[at]
	*queue = slices.Delete(*queue, at, at+1)
	return w
}

// policies are the textbook scheduling policies that mixed-deadlines compares with. Each comes with and without
// dropping the frames that can no longer be in time.
func policies() []policy {
	fifo := func(a, b queuedFrame) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.index, b.index))
	}
	first := func(a, b queuedFrame) int {
		return cmp.Or(cmp.Compare(a.budget, b.budget), fifo(a, b))
	}
	edf := func(a, b queuedFrame) int {
		return cmp.Or(cmp.Compare(a.deadline, b.deadline), fifo(a, b))
	}
	return []policy{
		{"FIFO", fifo, false},
		{"FIFO+drop", fifo, true},
		{"priorities", first, false},
		{"priorities+drop", first, true},
		{"EDF", edf, false},
		{"EDF+drop", edf, true},
	}
}

// simulate runs a schedule through servers that each take service for a frame, and returns which frames were in time.
func (p policy) simulate(s loadgen.Schedule, servers int, service time.Duration) []bool {
	good := make([]bool, len(s))
	free := make([]time.Duration, servers)
	var queue []queuedFrame
	next, now := 0, time.Duration(0)
	for next < len(s) || len(queue) > 0 {
		server := 0
		for i := range free {
			if free[i] < free[server] {
				server = i
			}
		}
		now = max(now, free[server]) // who was free before frames came takes them when they come
		if len(queue) == 0 {
			now = max(now, s[next].At)
		}
		for ; next < len(s) && s[next].At <= now; next++ {
			queue = append(queue, newQueuedFrame(s, next))
		}
		w := p.pop(&queue)
		end := now + service
		if p.dropsLate && end > w.deadline {
			free[server] = now
			continue
		}
		free[server] = end
		good[w.index] = end <= w.deadline
	}
	return good
}

// bestPolicy returns the policy with most frames in time, and that share.
func bestPolicy(s loadgen.Schedule, servers int, service time.Duration) (best policy, share float64) {
	share = math.Inf(-1)
	for _, p := range policies() {
		if got := shareOf(p.simulate(s, servers, service)); got > share {
			best, share = p, got
		}
	}
	return best, share
}

// shareOf is the share of frames that were in time.
func shareOf(good []bool) float64 {
	n := 0
	for _, ok := range good {
		if ok {
			n++
		}
	}
	return float64(n) / float64(max(1, len(good)))
}
