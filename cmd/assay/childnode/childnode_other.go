//go:build !linux

package childnode

import "syscall"

// endWithParent does nothing: only Linux signals a child when its parent exits.
func endWithParent(*syscall.SysProcAttr) {}
