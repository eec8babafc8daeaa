package testutil

import (
	"syscall"
)

// ChildAttributes returns attributes that make the kernel kill a child process when the test binary dies.
//
// They also put the child in its own session, because Linux gives each session a fair share of the CPU. Otherwise other
// tests could starve a node's low-priority inference threads.
//
// Start such a child only through StartProcess or the package childnode, and never with exec.Cmd.Start. Linux sends
// the signal as soon as the thread that started the child ends, and any test that stops an engine ends some threads.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
}
