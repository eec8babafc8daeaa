//go:build acceptance && linux

package acceptance_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/capture/genicam/gvtest"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/testutil"
)

// genicamOutcome is a line of `assay stream --json`.
type genicamOutcome struct {
	Name, Verdict, Error string
	Seq                  int
	Dropped              bool
}

// id returns the frame ID, or 0.
func (o genicamOutcome) id() (id int) {
	fmt.Sscanf(o.Name, "frame %d", &id)
	return id
}

// genicamStream is a running `assay stream --genicam`.
type genicamStream struct {
	t        *testing.T
	cmd      *exec.Cmd
	out      *json.Decoder
	stderr   bytes.Buffer
	outcomes map[int]genicamOutcome // by Seq
}

func streamGenICam(t *testing.T, addr, device string, args ...string) *genicamStream {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	s := &genicamStream{t: t, outcomes: map[int]genicamOutcome{}}
	s.cmd = exec.CommandContext(ctx, testutil.Program(t, "assay"),
		append([]string{"--addr", addr, "--json", "stream", "--genicam", device, "-r", "demo-board"}, args...)...)
	s.cmd.Stderr = &s.stderr
	out, err := s.cmd.StdoutPipe()
	if err = cmp.Or(err, s.cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		s.cmd.Wait()
	})
	s.out = json.NewDecoder(out)
	return s
}

// until reads outcomes up to one that matches; with nil, to the end.
func (s *genicamStream) until(match func(genicamOutcome) bool) genicamOutcome {
	s.t.Helper()
	for {
		var o genicamOutcome
		if err := s.out.Decode(&o); err != nil {
			if s.cmd.Wait(); match != nil {
				s.t.Fatalf("ended after %d outcomes: %v\n%s", len(s.outcomes), err, &s.stderr)
			}
			return o
		}
		if o.Seq > 0 {
			if s.outcomes[o.Seq] = o; match != nil && match(o) {
				return o
			}
		}
	}
}

// stop returns all outcomes in the camera's order.
func (s *genicamStream) stop() []genicamOutcome {
	s.cmd.Process.Signal(os.Interrupt)
	s.until(nil)
	s.t.Log(s.stderr.String())
	return slices.SortedFunc(maps.Values(s.outcomes), func(a, b genicamOutcome) int { return a.Seq - b.Seq })
}

// aravisFake starts Debian's fake camera, which loses 0.5 % of its packets and counts from frame 65401.
func aravisFake(t *testing.T) (kill func()) {
	cmd := exec.Command("arv-fake-gv-camera-0.8", "-i", "127.0.0.1", "-r", "5")
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v: run scripts/setup.sh cameras", err)
	}
	kill = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	t.Cleanup(kill)
	testutil.WaitFor(t, "the fake camera listens for discovery", func() bool {
		// broadcast, port 3956
		return bytes.Contains(testutil.ReadFile(t, "/proc/self/net/udp"), []byte("FFFFFFFF:0F74"))
	})
	return kill
}

func TestAcceptanceGenICamFakeCamera(t *testing.T) {
	if !gvtest.Isolate(t) {
		return
	}
	addr := testutil.StartDemoNode(t).GRPCAddr()
	for name, args := range map[string][]string{"whole sensor": nil, "512x512": {"--region", "512x512"}} {
		t.Run(name, func(t *testing.T) {
			aravisFake(t)
			s := streamGenICam(t, addr, "Aravis-Fake-GV01", args...)
			s.until(func(o genicamOutcome) bool { return o.id() >= 65 && o.id() < 60000 })
			all := s.stop()
			first := slices.IndexFunc(all, func(o genicamOutcome) bool { return o.id() > 0 })
			last, images := first, 0
			for i, o := range all {
				if want := (all[first].id()+i-first-1)%65535 + 1; o.id() != 0 && o.id() != want || o.Verdict == "PASS" {
					t.Fatalf("outcome %d is %+v, want frame %d", i, o, want)
				}
				if o.id() != 0 {
					last = i
				}
				if !o.Dropped {
					images++
				}
			}
			ids := all[last].id() + 65535 - all[first].id() + 1
			t.Logf("frames %d to %d: %d IDs, %d outcomes, %d images",
				all[first].id(), all[last].id(), ids, last-first+1, images)
			if ids != last-first+1 || images == len(all) || images == 0 && args != nil {
				t.Error("want an outcome for each ID, with images and gaps")
			}
		})
	}
	t.Run("restarts", func(t *testing.T) {
		kill := aravisFake(t)
		s := streamGenICam(t, addr, "Aravis-Fake-GV01", "--region", "256x256")
		s.until(func(o genicamOutcome) bool { return !o.Dropped })
		for _, away := range []time.Duration{0, 3 * time.Second, 12 * time.Second} {
			kill()
			<-time.After(away)
			back := time.Now()
			kill = aravisFake(t)
			outage := s.until(func(o genicamOutcome) bool { return o.Name == "outage" })
			s.until(func(o genicamOutcome) bool { return !o.Dropped && o.Seq > outage.Seq })
			t.Logf("away for %v: an image was recorded %.1f s after the restart", away, time.Since(back).Seconds())
			if time.Since(back) > 10*time.Second {
				t.Error("want it within 10 s")
			}
		}
		s.stop()
		testutil.WantText(t, s.stderr.String(), "; 3 reconnects")
	})
}

func TestAcceptanceGenICamBoardsWithPacketLoss(t *testing.T) {
	const frames = 100
	boards := goodBoardsOfOneProduct(t)
	addr := testutil.StartDemoNode(t).GRPCAddr()
	for _, resend := range []bool{false, true} {
		t.Run(fmt.Sprint("resend=", resend), func(t *testing.T) {
			var answered atomic.Int64 // the line runs as fast as this machine inspects
			cam := gvtest.Start(t, gvtest.Config{
				Width:  640,
				Height: 640,
				Loss:   0.001,
				Resend: resend,
				Frames: func(n int) (gvtest.Frame, bool) {
					return gvtest.Frame{Pixels: boards[n%len(boards)].Test.Pix}, n < min(frames, int(answered.Load())+3)
				},
			})
			s := streamGenICam(t, addr, cam.Address(), "--view", boards[0].View, "--reference", boards[0].Reference)
			s.until(func(genicamOutcome) bool { return answered.Add(1) == frames })
			all := s.stop()
			damaged := 0
			passed := 0
			for n, o := range all {
				if cam.Damaged(n) {
					damaged++
				}
				if o.Verdict == "PASS" {
					passed++
				}
				if o.Dropped == (o.Verdict == "PASS") || !resend && o.Dropped != cam.Damaged(n) {
					t.Errorf("frame %d, damaged %v: %+v", n, cam.Damaged(n), o)
				}
			}
			t.Logf("%d boards, %d lost a packet: %d PASS, %d gaps", len(all), damaged, passed, len(all)-passed)
			if len(all) != frames || damaged == 0 || resend != (passed > frames-damaged) ||
				resend == strings.Contains(s.stderr.String(), "; 0 packets resent") {
				t.Error("want losses, repaired and counted only with resend")
			}
		})
	}
}

func goodBoardsOfOneProduct(t *testing.T) []synthetic.Board {
	config := synthetic.DefaultSeries(synthetic.SetDemo)
	config.GoodPercent = 100
	series, err := synthetic.NewSeries(config)
	testutil.NoError(t, err)
	boards := make([]synthetic.Board, 10)
	for i := range boards {
		if boards[i], err = series.Board(i * config.Products); err != nil {
			t.Fatal(err)
		}
	}
	return boards
}

// While the program is frozen, a frame waits in the socket buffer and its part passes the ejector.
func TestAcceptanceGenICamLateImageIsNotPass(t *testing.T) {
	boards := goodBoardsOfOneProduct(t) // the node refuses an image that repeats
	cam := gvtest.Start(t, gvtest.Config{
		Width:  640,
		Height: 640,
		Frames: func(n int) (gvtest.Frame, bool) { return gvtest.Frame{Pixels: boards[n].Test.Pix}, true },
	})
	s := streamGenICam(t, testutil.StartDemoNode(t).GRPCAddr(), cam.Address(), "--trigger", "Line1", "--budget", "3s",
		"--view", boards[0].View, "--reference", boards[0].Reference)
	testutil.WaitFor(t, "the acquisition has started", func() bool { return cam.Get("AcquisitionStart") != 0 })
	for _, frozen := range []time.Duration{0, 4 * time.Second, 0} {
		s.cmd.Process.Signal(syscall.SIGSTOP)
		<-time.After(100 * time.Millisecond)
		cam.Pulse()
		<-time.After(frozen)
		s.cmd.Process.Signal(syscall.SIGCONT)
		o := s.until(func(genicamOutcome) bool { return true })
		if t.Logf("frozen for %v: %s", frozen, o.Verdict); (o.Verdict == "PASS") != (frozen == 0) {
			t.Errorf("got %+v", o)
		}
	}
}
