package benchmarks

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// answering returns a poster to a server that says the first byte of an image, after wait.
func answering(t *testing.T, wait func(), window int) *httpLoadClient {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		wait()
		fmt.Fprintf(w, "%d", body[0])
	}))
	p := &httpLoadClient{
		client: s.Client(),
		url:    s.URL,
		bodies: [][]byte{{3}, {4}},
		check: func(img int, answer []byte) (bool, error) {
			return string(answer) == []string{"3", "5"}[img], nil
		},
		window: window,
	}
	t.Cleanup(s.Close)
	return p
}

func TestHTTPLoadClientKeepsWindowFull(t *testing.T) {
	const window = 3
	var now, most atomic.Int64
	all := make(chan struct{}, window) // the first answer comes when all are there
	p := answering(t, func() {
		if n := now.Add(1); n > most.Load() {
			most.Store(n)
		}
		if len(all) < window {
			select {
			case all <- struct{}{}:
			default:
			}
			for len(all) < window {
				runtime.Gosched()
			}
		}
		now.Add(-1)
	}, window)
	out, err := p.runClosedLoop(t.Context(), 20*time.Millisecond)
	if err != nil || most.Load() != window {
		t.Fatalf("got %d requests at once, %v; want %d", most.Load(), err, window)
	}
	for _, o := range out {
		if !o.Answered || !o.Judged || o.Correct != (o.FrameIndex == 0) {
			t.Errorf("got %+v; want it answered, and image 1 wrong", o)
		}
	}
}

// One connection, held by the first image until the others are too late: they are not sent.
func TestHTTPLoadClientSkipsExpiredImages(t *testing.T) {
	const budget = 5 * time.Millisecond
	p := answering(t, func() { <-time.After(4 * budget) }, 1)
	out, err := p.runOpenLoop(t.Context(),
		loadgen.Schedule{{At: 0}, {At: time.Microsecond}, {At: 2 * time.Microsecond}}, budget)
	if err != nil {
		t.Fatal(err)
	}
	r := loadgen.NewReport(out)
	if r.Frames != 3 || r.Answered != 1 || r.Unsent != 2 || r.Good != 0 {
		t.Errorf("got %+v; want one late answer, and two that were not sent", r)
	}
}

// A connection that breaks costs its image and not the run; a server that answers nothing is an error.
func TestHTTPLoadClientSurvivesBrokenConnection(t *testing.T) {
	var n atomic.Int64
	p := answering(t, func() {
		if n.Add(1) == 2 {
			panic(http.ErrAbortHandler)
		}
	}, 1)
	table := loadgen.Schedule{{At: 0}, {At: 1}, {At: 2}}
	out, err := p.runOpenLoop(t.Context(), table, time.Minute)
	if r := loadgen.NewReport(out); err != nil || r.Answered != 2 || r.Missing != 1 {
		t.Errorf("got %+v, %v; want two answers and one image without", r, err)
	}
	p = answering(t, func() { panic(http.ErrAbortHandler) }, 1)
	if _, err := p.runOpenLoop(t.Context(), table, time.Minute); err == nil {
		t.Error("a server that answers nothing gave no error")
	}
}

func TestIntegrationProcessTreeFindsGrandchildren(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("processes are found as Linux has them")
	}
	cmd := exec.Command("sh", "-c", "exec 3<&0; setsid cat <&3 & echo $!; wait")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	line := make([]byte, 20)
	n, err := out.Read(line)
	grandchild, _ := strconv.Atoi(strings.TrimSpace(string(line[:n])))
	family := processTree(cmd.Process.Pid)
	if err != nil || !slices.Contains(family, cmd.Process.Pid) || !slices.Contains(family, grandchild) {
		t.Errorf("got %v, %v; want %d and %d among them", family, err, cmd.Process.Pid, grandchild)
	}
	if memoryOf(family) <= 0 {
		t.Error("two processes have no memory")
	}
	signal(family, 9)
	_ = in.Close()
	_ = cmd.Wait()
}
