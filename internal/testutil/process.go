package testutil

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/testutil/crash"
)

// Buffer collects output, and is safe to read during writes.
type Buffer = childnode.Output

// Process is a child process of a test. If it is still running when the test ends, it is killed.
type Process struct {
	*childnode.Process
	// Stdout and Stderr capture the process's output, unless the command was given other writers.
	Stdout, Stderr Buffer

	t testing.TB
}

// StartProcess starts a command. Its standard error is logged if the test fails.
func StartProcess(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p := start(t, cmd)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("standard error of %s:\n%s", p, &p.Stderr)
		}
	})
	return p
}

func start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{t: t}
	if cmd.Stdout == nil {
		cmd.Stdout = &p.Stdout
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Stderr
	}
	cmd.SysProcAttr = ChildAttributes()
	cmd.WaitDelay = Timeout // Do not wait for ever if a grandchild process keeps the output pipes open.

	var err error
	p.Process, err = childnode.StartProcess(cmd)
	NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		failOnCrash(t, p.String(), p.Stdout.String()+p.Stderr.String())
	})
	return p
}

// failOnCrash fails the test if a program's log has a panic or a data race, even if the program has kept running.
func failOnCrash(t testing.TB, program, log string) {
	if crash.InLog(log) {
		t.Errorf("the log of %s has a panic or a data race:\n%s", program, log)
	}
}

// Run runs a command to its end.
func Run(t testing.TB, cmd *exec.Cmd) (stdout, stderr string, status int) {
	t.Helper()
	p := start(t, cmd)
	status = p.Wait()
	return p.Stdout.String(), p.Stderr.String(), status
}

// MustRun runs a command that must succeed, and returns its standard output.
func MustRun(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	stdout, stderr, status := Run(t, cmd)
	if status != 0 {
		t.Fatalf("%s: exit status %d\n%s%s", cmd, status, stdout, stderr)
	}
	return stdout
}

// Signal sends a signal.
func (p *Process) Signal(signal os.Signal) {
	p.t.Helper()
	NoError(p.t, p.Process.Signal(signal))
}

// Terminate sends SIGTERM, and requires the exit status 0.
func (p *Process) Terminate() {
	p.t.Helper()
	p.Signal(syscall.SIGTERM)
	if status := p.Wait(); status != 0 {
		p.t.Fatalf("%s: exit status %d after SIGTERM, want 0", p, status)
	}
}

// Wait waits for the process to exit. It returns the exit status, or -1 if a signal killed the process. The test fails
// if a whole Timeout period passes with nothing written to standard output.
func (p *Process) Wait() int {
	p.t.Helper()
	for printed := 0; ; {
		select {
		case <-p.Exited():
			return p.State().ExitCode()
		case <-time.After(Timeout):
		}
		stdout := p.Stdout.String()
		if len(stdout) == printed {
			p.t.Fatalf("timed out waiting until %s exits: no output for %v\n%s%s", p, Timeout, stdout, &p.Stderr)
		}
		printed = len(stdout)
	}
}

// Eventually polls check until it returns nil. The test fails after Timeout, or at once if the process has exited and
// check still fails.
func (p *Process) Eventually(what string, check func() error) {
	p.t.Helper()
	Eventually(p.t, what, func() error {
		p.t.Helper()
		select {
		case <-p.Exited():
			if err := check(); err != nil {
				p.t.Fatalf("%s ended (%v) before %s: %v\n%s", p, p.State(), what, err, &p.Stdout)
			}
			return nil
		default:
			return check()
		}
	})
}

// WaitOutput waits until the standard output or error matches a pattern, and returns the submatches.
func (p *Process) WaitOutput(pattern string) (match []string) {
	p.t.Helper()
	expression := regexp.MustCompile(pattern)
	p.Eventually("it prints "+pattern, func() error {
		if match = expression.FindStringSubmatch(p.Stdout.String() + p.Stderr.String()); match == nil {
			return errors.New("no match")
		}
		return nil
	})
	return match
}
