//go:build !linux

package imaging

// NiceIncrement is 0, because only Linux has a priority for each thread.
const NiceIncrement = 0

// LowerThreadPriority does nothing on systems where priority is per process.
func LowerThreadPriority() error { return nil }
