package cli_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/synthetic"
)

// patience is how long something may take that must happen: no test measures by it.
const patience = 10 * time.Minute

// blind is a model repository whose pcb-pair loads on every processor and finds nothing.
func blind(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("testdata/blind")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// However the demo ends, its node ends too: a closed terminal, a kill, or a reader that has seen enough.
func TestTheDemoTakesItsNodeAlong(t *testing.T) {
	// Under nohup this signal is ignored, here and in every child. The demo is to have it as from a terminal.
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	defer signal.Stop(hangup)
	for _, c := range []struct {
		name    string
		end     func(demo *os.Process, out io.Closer) error
		cleanly bool // its folder is removed too
	}{
		{"SIGHUP", func(p *os.Process, _ io.Closer) error { return p.Signal(syscall.SIGHUP) }, true},
		{"SIGTERM", func(p *os.Process, _ io.Closer) error { return p.Signal(syscall.SIGTERM) }, true},
		{"SIGKILL", func(p *os.Process, _ io.Closer) error { return p.Kill() }, false},
		{"a closed pipe", func(_ *os.Process, out io.Closer) error { return out.Close() }, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			temp, err := os.MkdirTemp(t.TempDir(), "")
			if err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(filepath.Join(bin, "assay"), "demo", "--boards", "200", "--stay", "3600")
			cmd.Env = append(os.Environ(), "TMPDIR="+temp, "ASSAYD_MODELS__DIR="+blind(t))
			cmd.Stderr = t.Output()
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = cmd.Process.Kill() }()
			lines := bufio.NewReader(out)
			first, err := lines.ReadString('\n')
			_, addr, _ := strings.Cut(first, "A node is up at ")
			addr, _, _ = strings.Cut(addr, ": ")
			if err != nil || !answers(addr) {
				t.Fatalf("the demo says %q, %v; want a node that is up", first, err)
			}
			// Writing to a node that was killed gives this signal too: it is no reason to end.
			if err := cmd.Process.Signal(syscall.SIGPIPE); err != nil {
				t.Fatal(err)
			}
			for range 10 {
				if _, err := lines.ReadString('\n'); err != nil {
					t.Fatalf("the demo ended with a connection: %v", err)
				}
			}
			if err := c.end(cmd.Process, out); err != nil {
				t.Fatal(err)
			}
			if c.name != "a closed pipe" {
				go func() { _, _ = io.Copy(io.Discard, out) }()
			}
			until(t, "the node has ended", func() bool { return !answers(addr) })
			if _ = cmd.Wait(); !c.cleanly {
				until(t, "the node has let go of its data", func() bool { return os.RemoveAll(temp) == nil })
				return
			}
			if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
				t.Errorf("the demo left %v behind, %v", left, err)
			}
		})
	}
}

func answers(addr string) bool {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

func until(t *testing.T, what string, is func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !is(); {
		if time.Now().After(end) {
			t.Fatalf("waited %v in vain until %s", patience, what)
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-t.Context().Done():
			t.Fatal("the test ended")
		}
	}
}

// Every command that calls an unready node reports the same reason.
func TestEveryCommandReportsWhyTheNodeIsNotReady(t *testing.T) {
	dir := t.TempDir()
	damaged := t.TempDir()
	series, err := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetDemo))
	if err != nil {
		t.Fatal(err)
	}
	if err := series.WriteRecipe(filepath.Join(dir, "recipes"), "demo-board", 2*time.Second); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(damaged, os.DirFS(blind(t))); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(damaged, "pcb-pair", "2", "model.onnx"), 100); err != nil {
		t.Fatal(err)
	}
	t.Setenv("ASSAYD_MODELS__DIR", damaged)
	n, err := childnode.Launch(filepath.Join(bin, "assayd"), dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Stop)
	err = n.WaitReady(t.Context(), func(what string) { t.Log(what) })
	if err == nil {
		t.Fatal("the node is ready without its model")
	}
	told := map[string]string{"demo": err.Error()}
	_, errs, status := assay(t, nil, "--addr", n.GRPC, "status")
	if told["status"] = errs; status != 3 {
		t.Errorf("status: exit status %d, want 3", status)
	}
	_, errs, status = assay(t, nil, "--addr", n.GRPC, "stream", "-r", "demo-board", "--boards", "1")
	if told["stream"] = errs; status != 1 {
		t.Errorf("stream: exit status %d, want 1", status)
	}
	for _, page := range []string{"/readyz", "/v1/models"} {
		resp, err := http.Get("http://" + n.HTTP + page)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		told[page] = string(body)
	}
	for who, text := range told {
		if !strings.Contains(text, "pcb-pair@2") || !strings.Contains(text, "damaged") ||
			strings.Count(text, "not ready") > 1 {
			t.Errorf("%s says %q, want that pcb-pair@2 is damaged, and not twice that it is not ready", who, text)
		}
	}
}

// What is learned from good images alone holds back defective parts, and the whole way there works as it is typed.
func TestTheDemoTeaches(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "demo")
	out, errs, status := assay(t, nil, "demo", "--teach", "--stay", "0", "--dir", dir)
	if status != 0 {
		t.Fatalf("exit status %d, want 0:\n%s\n%s", status, out, errs)
	}
	contains(t, out, "Version 2 is active", "12 of 12    12 of 12")
	drawn, err := os.ReadDir(filepath.Join(dir, "called-covers"))
	if err != nil || len(drawn) < 12 {
		t.Errorf("%d covers are drawn, %v; want the 12 defective ones at least", len(drawn), err)
	}
}
