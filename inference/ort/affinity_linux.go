package ort

import (
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// cpuAffinity pins the threads of a parallel run: the caller to the first CPU, and each other thread to its own.
// Otherwise the kernel wakes the second thread on the first one's CPU until it next rebalances, and a 5 ms run takes
// 12 ms (measured on 2 cores at 20 runs a second).
type cpuAffinity struct{ all, first unix.CPUSet }

// newCPUAffinity returns nil unless the process may use exactly as many CPUs as threads. With more, the kernel knows
// better which are free.
func newCPUAffinity(threads int) *cpuAffinity {
	var p cpuAffinity
	if err := unix.SchedGetaffinity(0, &p.all); err != nil || threads < 2 || p.all.Count() != threads {
		return nil
	}
	for cpu := 0; p.first.Count() == 0; cpu++ {
		if p.all.IsSet(cpu) {
			p.first.Set(cpu)
		}
	}
	return &p
}

// workerCPUs lists the CPUs of the non-calling threads in ONNX Runtime's format, numbered from 1.
func (p *cpuAffinity) workerCPUs() string {
	var names []string
	for cpu := 0; len(names) < p.all.Count()-1; cpu++ {
		if p.all.IsSet(cpu) && !p.first.IsSet(cpu) {
			names = append(names, strconv.Itoa(cpu+1))
		}
	}
	return strings.Join(names, ";")
}

// pinCaller pins the calling goroutine to the first CPU until restore. A failure only makes the run slower.
func (p *cpuAffinity) pinCaller() (restore func()) {
	if p == nil {
		return func() {}
	}
	runtime.LockOSThread()
	before := p.all
	_ = unix.SchedGetaffinity(0, &before) // a worker may be pinned to its own core
	_ = unix.SchedSetaffinity(0, &p.first)
	return func() {
		_ = unix.SchedSetaffinity(0, &before)
		runtime.UnlockOSThread()
	}
}
