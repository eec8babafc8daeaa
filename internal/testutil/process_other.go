//go:build !linux

package testutil

import (
	"syscall"
)

// childAttributes returns none: assayd is supported only on Linux.
func childAttributes() *syscall.SysProcAttr { return nil }
