package cli_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

// readmeShell stops at the first command that fails. The programs are built already, and `make test` cannot run itself,
// so make only plans that target.
const readmeShell = `set -euxo pipefail
trap 'for job in $(jobs -p); do kill "$job" 2>/dev/null || true; done' EXIT
make() {
  if [ "$1" = test ]; then command make --dry-run "$@"; else command make --assume-old=build "$@"; fi
}
`

// The README's sh blocks are typed into one shell, in a folder that has nothing but the Makefile and the programs.
func TestREADMEWorksFromTopToBottom(t *testing.T) {
	t.Parallel()
	script := readmeShell
	readme := testutil.ReadFile(t, testutil.RepoPath("README.md"))
	for _, block := range regexp.MustCompile("(?ms)^```sh\n(.*?)^```$").FindAllStringSubmatch(string(readme), -1) {
		script += block[1]
	}
	script += "wait\n" // the README stops the node that it has started

	// The node takes free ports. The command line must not fall back to the default one, where another node may listen.
	dir := t.TempDir()
	assay := fmt.Sprintf("#!/bin/sh\nexec '%s' --addr unix:assay-data/control.sock \"$@\"\n",
		testutil.Program(t, "assay"))
	testutil.NoError(t, os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	testutil.NoError(t,
		os.WriteFile(filepath.Join(dir, "bin/assay"), []byte(assay), 0o700),
		os.Symlink(testutil.Program(t, "assayd"), filepath.Join(dir, "bin/assayd")),
		os.Symlink(testutil.RepoPath("Makefile"), filepath.Join(dir, "Makefile")),
	)
	cmd := exec.Command("bash", "-c", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "DEMO_SECONDS=0", "ASSAYD_INFERENCE__MEASURE=0",
		"ASSAYD_LISTEN__GRPC=127.0.0.1:0", "ASSAYD_LISTEN__HTTP=127.0.0.1:0")
	shell := testutil.StartProcess(t, cmd)
	t.Cleanup(func() {
		if t.Failed() {
			_ = syscall.Kill(-shell.PID(), syscall.SIGKILL) // its process group, which may be gone
		}
	})
	status := shell.Wait()
	out := shell.Stdout.String()
	if status != 0 {
		t.Fatalf("exit status %d\n%s", status, out)
	}

	testutil.WantText(t, out, "DEMO-000059", "FAIL", "60 judged by the model", "defects found", "Where to look next")
	count := func(line string) int { return len(regexp.MustCompile(line).FindAllString(out, -1)) }
	if passed := count(`cover-1\d\d .*PASS`); passed < 4 { // a false call may depend on the processor
		t.Errorf("%d of 6 good covers passed, want most:\n%s", passed, out)
	}
	if called := count(`cover-3\d\d .*REVIEW|REVIEW.* cover-3\d\d`); called != 2*4 {
		t.Errorf("got %d lines of called covers, want each of 4 in the stream and in the results:\n%s", called, out)
	}
}

func TestStatusStopsWaitingForANodeThatNeverStarts(t *testing.T) {
	t.Parallel()
	_, errs, status := testutil.Assay(t, "--addr", "unix:"+filepath.Join(t.TempDir(), "none"), "status", "--wait",
		"1ms")
	if status != 1 {
		t.Errorf("exit status %d, want 1", status)
	}
	testutil.WantText(t, errs, "no node answers")
}
