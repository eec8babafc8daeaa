package cli_test

import (
	"bufio"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil"
)

// blindModels returns the path of a model repository with a dummy "pcb-pair" model. The model loads on any CPU and
// never finds a defect.
func blindModels(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("testdata/blind")
	testutil.NoError(t, err)
	return dir
}

// The demo's node must stop however the demo ends: by a closed terminal, a kill or a closed pipe.
func TestDemoStopsItsNodeWhenItEnds(t *testing.T) {
	t.Parallel()
	// Under nohup, SIGHUP is ignored, and the demo process would inherit that. Installing a handler here makes the demo
	// start with the default behaviour.
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	// Use Cleanup, because a deferred call would run before the parallel subtests.
	t.Cleanup(func() { signal.Stop(hangup) })
	for _, c := range []struct {
		name    string
		end     func(demo *os.Process, out io.Closer) error
		cleanly bool // cleanly is true if the demo must also remove its temporary folder.
	}{
		{"SIGHUP", func(p *os.Process, _ io.Closer) error { return p.Signal(syscall.SIGHUP) }, true},
		{"SIGTERM", func(p *os.Process, _ io.Closer) error { return p.Signal(syscall.SIGTERM) }, true},
		{"SIGKILL", func(p *os.Process, _ io.Closer) error { return p.Kill() }, false},
		{"a closed pipe", func(_ *os.Process, out io.Closer) error { return out.Close() }, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			temp := t.TempDir()
			cmd := testutil.Command(t, "assay", "demo", "--boards", "200", "--stay", "3600")
			cmd.Env = append(cmd.Env, "TMPDIR="+temp, "ASSAYD_MODELS__DIR="+blindModels(t))
			out, pipe, err := os.Pipe()
			testutil.NoError(t, err, out.SetReadDeadline(time.Now().Add(testutil.Timeout)))
			defer out.Close()
			cmd.Stdout = pipe
			demo := testutil.StartProcess(t, cmd)
			testutil.NoError(t, pipe.Close())

			lines := bufio.NewReader(out)
			first, err := lines.ReadString('\n')
			_, addr, _ := strings.Cut(first, "A node is up at ")
			addr, _, _ = strings.Cut(addr, ": ")
			if err != nil || !isListening(addr) {
				t.Fatalf("the demo says %q, %v; want a node that is up", first, err)
			}
			// The demo must survive SIGPIPE while its stdout is still open, because a write to a killed node raises the
			// same signal.
			demo.Signal(syscall.SIGPIPE)
			for range 10 {
				if _, err := lines.ReadString('\n'); err != nil {
					t.Fatalf("the demo ended with a connection: %v", err)
				}
			}
			testutil.NoError(t, c.end(cmd.Process, out))
			if c.name != "a closed pipe" {
				go func() { _, _ = io.Copy(io.Discard, out) }()
			}
			testutil.WaitFor(t, "the node has ended", func() bool { return !isListening(addr) })
			demo.Wait()
			if !c.cleanly {
				testutil.WaitFor(t, "the node has let go of its data", func() bool { return os.RemoveAll(temp) == nil })
				return
			}
			if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
				t.Errorf("the demo left %v behind, %v", left, err)
			}
		})
	}
}

func isListening(addr string) bool {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

// When a node is not ready, every command that uses it must report the same reason.
func TestEveryCommandReportsWhyTheNodeIsNotReady(t *testing.T) {
	t.Parallel()
	damaged := t.TempDir()
	testutil.NoError(t, os.CopyFS(damaged, os.DirFS(blindModels(t))))
	testutil.NoError(t, os.Truncate(filepath.Join(damaged, "pcb-pair", "2", "model.onnx"), 100))
	n := testutil.NewDemoNode(t, "models.dir="+damaged).Start()
	testutil.WaitFor(t, "the node has tried the model", func() bool { return !n.Recipe("demo-board").GetLoading() })

	_, errs, status := testutil.AssayWithEnv(t, []string{"DEMO_SECONDS=0", "ASSAYD_MODELS__DIR=" + damaged}, "demo")
	if status == 0 {
		t.Error("the demo succeeds without its model")
	}
	// Take only the line with the error, not the node's log that follows it.
	reason, _, _ := strings.Cut(errs[strings.LastIndex(errs, "assay: "):], "\n")
	messages := map[string]string{"demo": reason}
	_, errs, status = n.Assay("status")
	if messages["status"] = errs; status != 3 {
		t.Errorf("status: exit status %d, want 3", status)
	}
	_, errs, status = n.Assay("stream", "-r", "demo-board", "--boards", "1")
	if messages["stream"] = errs; status != 1 {
		t.Errorf("stream: exit status %d, want 1", status)
	}
	for _, page := range []string{"/readyz", "/v1/models"} {
		_, messages[page] = n.Get(page)
	}
	for who, text := range messages {
		if !strings.Contains(text, "pcb-pair@2") || !strings.Contains(text, "damaged") ||
			strings.Count(text, "not ready") > 1 {
			t.Errorf("%s says %q, want that pcb-pair@2 is damaged, and not twice that it is not ready", who, text)
		}
	}
}

// `assay demo --teach` trains a model from good images only, using the commands that it prints. The model must find all
// the defective parts.
func TestDemoTeachImprovesTheModel(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "demo")
	out := testutil.MustAssay(t, "demo", "--teach", "--stay", "0", "--dir", dir)
	testutil.WantText(t, out, "cover@2 is active", "12 of 12    12 of 12")
	drawn, err := os.ReadDir(filepath.Join(dir, "called-covers"))
	if err != nil || len(drawn) < 12 {
		t.Errorf("%d covers are drawn, %v; want the 12 defective ones at least", len(drawn), err)
	}
}

func TestDemoFailsWithAModelThatFindsNothing(t *testing.T) {
	t.Parallel()

	out, errs, status := testutil.AssayWithEnv(t, []string{"DEMO_SECONDS=0", "ASSAYD_MODELS__DIR=" + blindModels(t)},
		"demo", "--boards", "6")
	if status != 3 {
		t.Errorf("exit status %d, want 3", status)
	}
	testutil.WantText(t, out, "6 judged", " 0 of ")
	testutil.WantText(t, errs, "want at least 80 %")
}
