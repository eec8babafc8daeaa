//go:build !linux

package testutil

import (
	"syscall"
)

// ChildAttributes returns none: assayd is supported only on Linux.
func ChildAttributes() *syscall.SysProcAttr { return nil }
