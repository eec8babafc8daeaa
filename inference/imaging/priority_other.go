//go:build !linux

package imaging

// LowerThreadPriority does nothing on systems where priority is per process.
func LowerThreadPriority() error { return nil }
