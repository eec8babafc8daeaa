package childnode

import "syscall"

// childAttributes keeps Ctrl-C for this program, which then stops the node, and has the kernel drain the node when this
// program is killed or crashes.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
