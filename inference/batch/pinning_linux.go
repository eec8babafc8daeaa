package batch

import (
	"time"

	"golang.org/x/sys/unix"
)

// ownCore pins a worker to one CPU. The worker's goroutine must be locked to its OS thread.
type ownCore struct {
	all, own unix.CPUSet
	pinned   bool
}

// newOwnCore assigns a CPU to a worker. It returns nil if there is only one worker, or if the number of workers differs
// from the number of available CPUs.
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

// pin pins the calling thread to its CPU, or unpins it. Errors are ignored, because they only affect speed.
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
	// On error, return 0. That is harmless: at worst, the worker is unpinned from its core.
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t)
	return time.Duration(t.Nano())
}

// RaiseNice lowers the priority of the calling thread. It ignores errors, because the inference workers have already
// logged a warning if the system forbids that.
func RaiseNice(by int) {
	const offset = 20 // The system call returns this number minus the nice value.
	if value, err := unix.Getpriority(unix.PRIO_PROCESS, unix.Gettid()); err == nil {
		_ = unix.Setpriority(unix.PRIO_PROCESS, unix.Gettid(), offset-value+by)
	}
}
