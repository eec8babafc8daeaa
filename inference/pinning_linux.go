package inference

import (
	"time"

	"golang.org/x/sys/unix"
)

// ownCore is the CPU of one worker, which must be locked to its thread.
type ownCore struct {
	all, own unix.CPUSet
	pinned   bool
}

// newOwnCore returns nil unless the calling thread may use exactly one CPU for each worker.
func newOwnCore(worker, workers int) *ownCore {
	var c ownCore
	if err := unix.SchedGetaffinity(0, &c.all); err != nil || workers < 2 || c.all.Count() != workers {
		return nil
	}
	var cpus []int
	for cpu := 0; len(cpus) < workers; cpu++ {
		if c.all.IsSet(cpu) {
			cpus = append(cpus, cpu)
		}
	}
	c.own.Set(cpus[worker])
	return &c
}

// pin holds the calling thread to its CPU, or releases it. A failure only makes runs slower.
func (c *ownCore) pin(pinned bool) {
	switch {
	case pinned == c.pinned:
	case pinned:
		_ = unix.SchedSetaffinity(0, &c.own)
	default:
		_ = unix.SchedSetaffinity(0, &c.all)
	}
	c.pinned = pinned
}

func threadCPUTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // 0 reads as a starved worker, which is not pinned
	return time.Duration(t.Nano())
}
