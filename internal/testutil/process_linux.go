package testutil

import (
	"syscall"
)

// ChildAttributes has the kernel kill a child when the test binary dies. The child also gets its own session: Linux
// shares the CPU between sessions first, so other tests do not starve a node's low-priority inference threads.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
}
