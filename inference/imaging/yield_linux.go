package imaging

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Politeness is by how much nicer than the rest of the process the threads are that decode and infer.
const Politeness = 5

// slice is how long the kernel lets such a thread compute at a time, where nobody else wants the processor. The point
// is that it is longer than that of all other threads, about 3 ms: Linux 6.12 and later lets them interrupt it sooner
// then.
const slice = 20 * time.Millisecond

// Yield keeps the calling goroutine on a thread of its own, to which the kernel prefers everything else of this
// process: receiving frames, recording and answering take microseconds and are late where they wait for a thread that
// computes for milliseconds, and a frame that was judged in time is then not answered in time. The thread ends with its
// goroutine.
func Yield() error {
	runtime.LockOSThread()
	value, err := syscall.Getpriority(syscall.PRIO_PROCESS, syscall.Gettid()) // 20 less the nice value
	if err != nil {
		return err
	}
	nice := min(20-value+Politeness, 19)
	if err := syscall.Setpriority(syscall.PRIO_PROCESS, syscall.Gettid(), nice); err != nil {
		return err
	}
	// A sandbox may not know the call. The thread then computes as before, and others wait longer.
	_ = unix.SchedSetAttr(0, &unix.SchedAttr{
		Policy:  unix.SCHED_NORMAL,
		Nice:    int32(nice),
		Runtime: uint64(slice),
	}, 0)
	return nil
}
