package loadgen

import (
	"syscall"
	"time"
	"unsafe"
)

// sleepThread puts the calling thread to sleep. A signal may end it early.
func sleepThread(d time.Duration) {
	ts := syscall.NsecToTimespec(int64(d))
	_ = syscall.Nanosleep(&ts, nil)
}

// setRealtimePriority asks for real-time scheduling of the calling thread, so that it wakes up when it wants although
// the node and this client use every core: on a line, the trigger comes from outside. It needs the right to (root, or
// CAP_SYS_NICE).
func setRealtimePriority() bool {
	const (
		schedRR          = 2          // SCHED_RR
		schedResetOnFork = 0x40000000 // SCHED_RESET_ON_FORK
	)
	priority := struct{ value int32 }{2} // above nodes that were started with 1
	_, _, errno := syscall.RawSyscall(syscall.SYS_SCHED_SETSCHEDULER, 0, schedRR|schedResetOnFork,
		uintptr(unsafe.Pointer(&priority)))
	return errno == 0
}
