package childnode

import "syscall"

// endWithParent has the kernel drain the child when this process ends without having done so: killed, or by a crash.
func endWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGTERM }
