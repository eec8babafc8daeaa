//go:build !linux

package childnode

import "syscall"

// childAttributes returns none: assayd is supported only on Linux.
func childAttributes() *syscall.SysProcAttr { return nil }
