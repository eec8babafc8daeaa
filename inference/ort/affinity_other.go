//go:build !linux

package ort

// cpuAffinity does nothing on this system.
type cpuAffinity struct{}

func newCPUAffinity(int) *cpuAffinity { return nil }

func (*cpuAffinity) workerCPUs() string { return "" }

func (*cpuAffinity) pinCaller() (restore func()) { return func() {} }
