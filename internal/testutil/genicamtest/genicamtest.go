// Package genicamtest runs `assay stream --genicam` and Aravis's fake camera, for acceptance tests and benchmarks.
package genicamtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil"
)

// FakeCamera is the device name of the camera that StartFakeCamera starts.
const FakeCamera = "Aravis-Fake-GV01"

// Outcome is one line of output from `assay stream --json`.
type Outcome struct {
	Name    string `json:"Name"`
	Verdict string `json:"Verdict"`
	Error   string `json:"Error"`
	Seq     int    `json:"Seq"`
	Dropped bool   `json:"Dropped"`
}

// ID parses the frame ID from a name such as "frame 12". It returns 0 for any other name.
func (o Outcome) ID() (id int) {
	_, _ = fmt.Sscanf(o.Name, "frame %d", &id)
	return id
}

// Stream is a running `assay stream --genicam`.
type Stream struct {
	*testutil.Process

	t        testing.TB
	out      *json.Decoder
	outcomes map[int]Outcome // outcomes contains the outcomes read so far, keyed by sequence number.
}

// StartStream starts sending a camera's images to the node at addr, with the recipe demo-board. Reading from the
// returned Stream times out 5 minutes after the start.
func StartStream(t testing.TB, addr, device string, args ...string) *Stream {
	t.Helper()
	cmd := testutil.Command(t, "assay", "--addr", addr, "--json", "stream", "--genicam", device, "-r", "demo-board")
	cmd.Args = append(cmd.Args, args...)
	out, pipe, err := os.Pipe()
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = out.Close() })
	cmd.Stdout = pipe
	process := testutil.StartProcess(t, cmd)
	testutil.NoError(t, pipe.Close(), out.SetReadDeadline(time.Now().Add(5*time.Minute)))
	return &Stream{
		Process:  process,
		t:        t,
		out:      json.NewDecoder(out),
		outcomes: map[int]Outcome{},
	}
}

// Until reads outcomes until one matches, and returns it. If match is nil, it reads to the end.
func (s *Stream) Until(match func(Outcome) bool) Outcome {
	s.t.Helper()
	for {
		var o Outcome
		if err := s.out.Decode(&o); err != nil {
			if match != nil {
				s.t.Fatalf("ended after %d outcomes: %v", len(s.outcomes), err)
			}
			return o
		}
		if o.Seq == 0 {
			continue
		}
		s.outcomes[o.Seq] = o
		if match != nil && match(o) {
			return o
		}
	}
}

// Stop interrupts the program, and returns all outcomes sorted by sequence number.
func (s *Stream) Stop() []Outcome {
	s.t.Helper()
	s.Signal(os.Interrupt)
	s.Until(nil)
	s.Wait()
	s.t.Log(s.Stderr.String())
	return slices.SortedFunc(maps.Values(s.outcomes), func(a, b Outcome) int {
		return a.Seq - b.Seq
	})
}

// StartFakeCamera starts Debian's fake camera, which loses 0.5 % of its packets and counts from frame 65401. Call it
// only after gvtest.Isolate. The flags are passed to the program, so "-r", "0" turns the loss off.
func StartFakeCamera(t testing.TB, flags ...string) *testutil.Process {
	t.Helper()
	program, err := exec.LookPath("arv-fake-gv-camera-0.8")
	if err != nil {
		t.Fatalf("%v: run scripts/setup.sh cameras", err)
	}
	flags = append([]string{"-i", "127.0.0.1", "-r", "5"}, flags...)
	camera := testutil.StartProcess(t, exec.Command(program, flags...))
	testutil.WaitFor(t, "the fake camera listens for discovery", func() bool {
		// Look for a socket on the broadcast address and port 3956.
		return bytes.Contains(testutil.ReadFile(t, "/proc/self/net/udp"), []byte("FFFFFFFF:0F74"))
	})
	return camera
}

// RestartFakeCamera tests recovery from camera outages. It streams a fake camera to the node at addr, and takes the
// camera down three times, for up to 12 s. Each time, the stream must record an outage followed by a new image. The
// result is the longest delay between a restart and the new image.
func RestartFakeCamera(t testing.TB, addr string) (slowest time.Duration) {
	t.Helper()
	camera := StartFakeCamera(t)
	s := StartStream(t, addr, FakeCamera, "--region", "256x256")
	s.Until(func(o Outcome) bool { return !o.Dropped })
	for _, away := range []time.Duration{0, 3 * time.Second, 12 * time.Second} {
		camera.Kill()
		time.Sleep(away) // the length of the outage
		restarted := time.Now()
		camera = StartFakeCamera(t)
		outage := s.Until(func(o Outcome) bool { return o.Name == "outage" })
		s.Until(func(o Outcome) bool { return !o.Dropped && o.Seq > outage.Seq })
		took := time.Since(restarted)
		t.Logf("away for %v: an image was recorded %.1f s after the restart", away, took.Seconds())
		slowest = max(slowest, took)
	}
	s.Stop()
	testutil.WantText(t, s.Stderr.String(), "; 3 reconnects")
	return slowest
}
