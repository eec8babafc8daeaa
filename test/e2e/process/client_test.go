//go:build gocv_specific_modules

package process_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
)

// pythonCamera is what the scripts below begin with: their arguments are an image and the nodes' addresses.
const pythonCamera = `
import sys, assay_camera
picture = open(sys.argv[1], "rb").read()
camera = assay_camera.connect(*sys.argv[2:], line="line-1", station="aoi", camera="cam-py", recipe="` + recipeName + `", timeout=60)
`

// picturePath writes the first part's image.
func picturePath(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "part.jpg")
	if err := os.WriteFile(path, newParts(t, 1).picture(0), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// A frame whose verdict came too late only has to be recorded. That takes two deliveries at most, and the record says
// once each what the camera and the node signalled to the line.
func TestLateFramesAreRecordedAndForgotten(t *testing.T) {
	const frames = 10
	s := newSite(t, "", generous)
	s.set = []string{"inference.measure=0"} // how quick the model is does not matter here
	s.start().ready()
	check := func(t *testing.T, session string) {
		results := s.list(session)
		if len(results) != frames {
			t.Errorf("%d results, want %d", len(results), frames)
		}
		for _, r := range results {
			if n := len(r.GetAnnounced()); n > 2 {
				t.Errorf("result %s has %d announcements, want 2 at most: %v", r.GetId(), n, r.GetAnnounced())
			}
		}
	}
	t.Run("Go", func(t *testing.T) {
		stream := s.connect()
		src := newParts(t, frames)
		var tickets []*camera.Ticket
		for range frames {
			shot, err := src.Next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			shot.Frame.Budget = time.Millisecond
			ticket, err := stream.Send(t.Context(), shot.Frame)
			if err != nil {
				t.Fatal(err)
			}
			tickets = append(tickets, ticket)
		}
		for _, o := range s.settled(tickets) {
			if !o.Recorded || o.Sends > 2 {
				t.Errorf(
					"frame %d: recorded %t after %d deliveries, want it after 2 at most",
					o.Frame.Key.Seq,
					o.Recorded,
					o.Sends,
				)
			}
		}
		s.closeStream(stream)
		check(t, stream.Session())
	})
	t.Run("Python", func(t *testing.T) {
		before := s.received()
		script := fmt.Sprintf(`%s
for i in range(%d): camera.inspect(picture, budget=0.001, serial=f"late-{i}")
print(camera._hello.session, camera.close(60))
`, pythonCamera, frames)
		out, err := pythontest.Command(t.Context(), t, "-c", script, picturePath(t), s.grpc).CombinedOutput()
		session, left, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
		if err != nil || left != "0" {
			t.Fatalf("%v: the client says %q, want a session and that nothing is left", err, out)
		}
		if n := s.received() - before; n > 2*frames {
			t.Errorf("%d frames were delivered %d times, want twice each at most", frames, n)
		}
		check(t, session)
	})
}

// received is how many frames the node has received.
func (s *site) received() (n int) {
	s.t.Helper()
	_, metrics := s.get("/metrics")
	_, value, _ := strings.Cut(metrics, "\nassay_server_frames_received_total ")
	if _, err := fmt.Sscan(value, &n); err != nil {
		s.t.Fatalf("read the frames received: %v", err)
	}
	return n
}

// A node that hangs keeps its connections. Both clients leave it, and the next node judges what it took.
func TestAHangingNodeIsLeft(t *testing.T) {
	home := newSite(t, "", generous)
	other := newSite(t, "", generous)
	home.set = []string{"inference.measure=0"} // how quick the model is does not matter here
	other.set = home.set
	hangs := home.start().ready()
	other.start().ready()

	cfg := camera.DefaultStream()
	cfg.Addrs = []string{home.grpc, other.grpc}
	cfg.Line = "line-1"
	cfg.Station = "aoi"
	cfg.Camera = "cam-go"
	cfg.Recipe = recipeName
	stream, err := camera.NewStream(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		ended, cancel := contextThatEnded()
		defer cancel()
		_ = stream.Close(ended)
	}()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := stream.Connect(ctx); err != nil {
		t.Fatal(err)
	}

	client := pythontest.Command(ctx, t, "-u", "-c", pythonCamera+`
print("connected")
sys.stdin.readline()
print(camera.inspect(picture, budget=80).by)
`, picturePath(t), home.grpc, other.grpc)
	in, err := client.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := client.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	client.Stderr = os.Stderr
	if err := client.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		cancel()
		_ = client.Wait()
	}()
	said := bufio.NewScanner(out)
	if !said.Scan() || said.Text() != "connected" {
		t.Fatalf("the Python client says %q, want that it is connected", said.Text())
	}

	if err := hangs.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	stopped := time.Now()
	if _, err := in.Write([]byte("go\n")); err != nil {
		t.Fatal(err)
	}
	ticket := other.send(stream, newParts(t, 1), 1)[0]
	if o, err := ticket.Settled(ctx); err != nil || !o.Recorded || o.FellBack {
		t.Errorf("Go: %v, outcome %+v, want an answer of the second node", err, o)
	}
	t.Logf("the Go client had its answer after %v", time.Since(stopped))
	if !said.Scan() || said.Text() != "node" {
		t.Errorf("Python: the verdict is by %q, want the second node's", said.Text())
	}
	t.Logf("the Python client had its answer after %v at most", time.Since(stopped))
}
