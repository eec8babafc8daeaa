package worker

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

const lowestPriority = 19 // as a nice value

// executable returns a path to the running program. The path works even after an upgrade has replaced the program's
// file.
func executable() string { return "/proc/self/exe" }

// startInBackground starts cmd with the lowest CPU priority. It also asks the kernel to kill that process first if
// memory runs out.
func startInBackground(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	// Linux priorities are per thread, so set the priority for the process group, which covers all of the child's
	// threads.
	if err := syscall.Setpriority(syscall.PRIO_PGRP, cmd.Process.Pid, lowestPriority); err != nil {
		return errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	// Ignore errors, because a sandbox may forbid this setting.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", cmd.Process.Pid), []byte("1000"), 0)
	return nil
}
