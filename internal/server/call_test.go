package server_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const jpegStart = "\xff\xd8\xff"

// postImage calls POST /v1/inspect, and returns an error unless the status is 200.
func (ts *testServer) postImage(ctx context.Context, image io.Reader) error {
	req, err := http.NewRequestWithContext(ctx, "POST", "http://"+ts.HTTPAddr()+"/v1/inspect?recipe=pcb", image)
	if err != nil {
		return err
	}
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%d %s", resp.StatusCode, text)
	}
	return nil
}

func (ts *testServer) callImage(ctx context.Context, image []byte) error {
	request := &assayv1.InspectImageRequest{Recipe: "pcb", Image: image}
	_, err := assayv1.NewInspectionServiceClient(ts.conn).InspectImage(ctx, request)
	return err
}

func (ts *testServer) awaitImageBytes(t *testing.T, want float64) {
	t.Helper()
	poll.Until(t, "the bytes in flight settle", func() error {
		if got := metricValue(t, ts, "assay_server_image_bytes_in_flight"); got != want {
			return fmt.Errorf("got %v, want %v", got, want)
		}
		return nil
	})
}

func (p *fakePipeline) newestJob() inspection.Job {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.jobs[len(p.jobs)-1]
}

func TestCallPassesItsOptionsToThePipeline(t *testing.T) {
	ts := startServer(t, nil)
	code, body := ts.do(t, "POST", "/v1/inspect?recipe=pcb&serial=S&lot=L&view=V&reference=R&run_id=I&sensor=N"+
		"&camera_serial=C&camera_settings=gain%3D3&age=3s&budget=7s&simulated=true&station=st",
		jpegStart, "Idempotency-Key", "K")
	if code != http.StatusOK {
		t.Fatal(code, body)
	}
	job := ts.pipeline.newestJob()
	f := job.Frame
	got := fmt.Sprintln(f.Key, f.Serial, f.Lot, f.View, f.Reference, f.RunID, f.Sensor, f.CameraSerial,
		f.CameraSettings, f.Capture.Age, job.Deadline.Sub(job.Received), job.Priority, f.Image.Format)
	if want := "calls/st/local/call:K/1 S L V R I N C gain=3 3s 7s bulk jpeg\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCallExplainsBadInput(t *testing.T) {
	ts := startServer(t, func(c *server.Config) { c.MaxFrameBytes = 1 << 10 })
	large := strings.Repeat("x", 1<<10+1)
	for _, c := range []struct {
		query, body string
		code        int
		want        string
	}{
		{"recipe=pcb", "", 400, "no image"},
		{"", jpegStart, 400, "names no recipe"},
		{"recipe=nobody", jpegStart, 404, "unknown recipe"},
		{"recipe=pcb", large, 413, "limits.frame_bytes"},
		{"recipe=pcb&age=-1s", jpegStart, 400, "age is negative"},
		{"recipe=pcb&serial=%ff", jpegStart, 400, "serial is not valid"},
		{"recipe=pcb&camera=arming", jpegStart, 400, "reserved"},
		{"recipe=pcb&idempotency_key=" + large, jpegStart, 400, "at most 128 bytes"},
	} {
		code, body := ts.do(t, "POST", "/v1/inspect?"+c.query, c.body)
		if code != c.code || !strings.Contains(body, c.want) {
			t.Errorf("%.40s: got %d %s, want %d and %q", c.query, code, body, c.code, c.want)
		}
	}
	for image, want := range map[string]codes.Code{"": codes.InvalidArgument, large: codes.ResourceExhausted} {
		if err := ts.callImage(testContext(t), []byte(image)); status.Code(err) != want {
			t.Errorf("an RPC with %d bytes: got %v, want %v", len(image), err, want)
		}
	}
	if n := metricValue(t, ts, "assay_server_frames_received_total"); n != 0 {
		t.Errorf("%v refused calls reached the pipeline", n)
	}
	ts.awaitImageBytes(t, 0)
}

func TestCallReceivesALongImageUnchanged(t *testing.T) {
	image := []byte(jpegStart + strings.Repeat("0123456", 100_000))
	ts := startServer(t, func(c *server.Config) { c.MaxFrameBytes = len(image) + 20 })
	ts.pipeline.setHook(func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		if !bytes.Equal(job.Frame.Image.Data.Bytes(), image) {
			t.Error("the pipeline got other bytes than were sent")
		}
		return newAnswer(job, inspection.Pass, ""), nil
	})
	ctx := testContext(t)
	for name, err := range map[string]error{
		"gRPC":    ts.callImage(ctx, image),
		"HTTP":    ts.postImage(ctx, bytes.NewReader(image)),
		"chunked": ts.postImage(ctx, io.MultiReader(bytes.NewReader(image))),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	err := ts.postImage(ctx, io.MultiReader(bytes.NewReader(image), bytes.NewReader(image)))
	if !strings.HasPrefix(fmt.Sprint(err), "413") {
		t.Errorf("a chunked body over the limit: got %v, want 413", err)
	}
	ts.awaitImageBytes(t, 0)
}

func TestUnrecordedCallAsksForARepeatWithItsKey(t *testing.T) {
	ts := startServer(t, nil)
	ts.pipeline.setHook(func(context.Context, inspection.Job) (inspection.Answer, error) {
		return inspection.Answer{Verdict: inspection.Review}, nil
	})
	err := ts.callImage(testContext(t), []byte(jpegStart))
	want := "repeat the call with idempotency_key=" + ts.pipeline.newestJob().Frame.Key.Session[len("call:"):]
	if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want Unavailable and %q", err, want)
	}
}

func TestCallObeysItsCredential(t *testing.T) {
	secure := startSecureServer(t)
	key := func(name string, role access.Role, station, camera string, lines ...string) string {
		who := access.Principal{Name: name, Role: role, Lines: lines, Station: station, Camera: camera}
		return secure.createKey(t, who)
	}
	narrow := key("narrow", access.Camera, "aoi", "top", "L3")
	twoLines := key("two", access.Camera, "", "", "L3", "L4")
	for i, c := range []struct{ key, line, station, camera, want string }{
		{narrow, "", "", "", "L3/aoi/top"},
		{narrow, "L4", "", "", "PermissionDenied"},
		{narrow, "", "final", "", "PermissionDenied"},
		{narrow, "", "", "side", "PermissionDenied"},
		{twoLines, "", "", "", "InvalidArgument"},
		{twoLines, "L4", "", "", "L4/calls/two"},
		{key("monitor", access.Monitor, "", ""), "", "", "", "PermissionDenied"},
	} {
		_, err := assayv1.NewInspectionServiceClient(secure.tlsConn).InspectImage(withKey(testContext(t), c.key),
			&assayv1.InspectImageRequest{
				Recipe: "pcb", Image: []byte(jpegStart), Line: c.line, Station: c.station, Camera: c.camera,
			})
		got := status.Code(err).String()
		if err == nil {
			got = secure.pipeline.newestJob().Frame.Key.CameraName().String()
		}
		if got != c.want {
			t.Errorf("case %d: got %s (%v), want %s", i, got, err, c.want)
		}
	}
}

func TestCallCountsItsBodyBeforeReadingIt(t *testing.T) {
	ts := startServer(t, nil)
	conn, err := new(net.Dialer).DialContext(testContext(t), "tcp", ts.HTTPAddr())
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(conn, "POST /v1/inspect?recipe=pcb HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5000\r\n\r\n")
	ts.awaitImageBytes(t, 5000)
	_ = conn.Close()
	ts.awaitImageBytes(t, 0)
}

// liveHeap returns the bytes of all reachable objects. It collects twice, because the first collection spares pools.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestTwoHundredLargeCallsStayWithinTheByteLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("it sends 800 MB")
	}
	const calls, size, fitting = 200, 4_000_000, 8
	ts := startServer(t, func(c *server.Config) {
		c.MaxFrameBytes = 2 * size
		c.InFlightBytes = fitting*size + size/2
		c.CredentialBytes = 2 * calls * size // Only the limit of bytes in flight may refuse a call.
	})
	admitted := make(chan struct{}, calls)
	held, release := context.WithCancel(t.Context())
	defer release()
	ts.pipeline.setHook(func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		if job.Frame.Key.IsCall() {
			admitted <- struct{}{}
			<-held.Done()
		}
		return newAnswer(job, inspection.Pass, ""), nil
	})
	image := make([]byte, size)
	before := liveHeap()
	ctx := testContext(t)
	ended := make(chan error, calls)
	for range calls / 2 {
		go func() { ended <- ts.callImage(ctx, image) }()
		go func() { ended <- ts.postImage(ctx, bytes.NewReader(image)) }()
	}
	open, refused := 0, 0
	for range calls {
		select {
		case <-admitted:
			open++
		case err := <-ended: // On a slow machine, a call may also run into the server's read timeout.
			if strings.Contains(fmt.Sprint(err), "limits.in_flight_bytes") {
				refused++
			}
		}
	}
	if open == 0 || open > fitting || refused == 0 {
		t.Fatalf("%d calls are open and %d were refused, want up to %d open ones", open, refused, fitting)
	}
	// The heap also contains the client's copy of each open RPC.
	poll.Until(t, "only the open calls use memory", func() error {
		if grown := liveHeap() - before; grown > 3*fitting*size {
			return fmt.Errorf("the heap has grown by %d MB", grown/1e6)
		}
		return nil
	})

	camera := ts.dial(t, "cam") // A camera with the same credential goes on meanwhile.
	for seq := range uint64(2) {
		camera.sendFrame(seq+1, image)
		camera.recvAnswer()
	}
	release()
	for range open {
		if err := <-ended; err != nil {
			t.Errorf("an admitted call: %v", err)
		}
	}
	ts.awaitImageBytes(t, 0)
}

func TestStreamedFrameWithoutAFormatIsRecognised(t *testing.T) {
	ts := startServer(t, nil)
	camera := ts.dial(t, "cam")
	for i, c := range []struct {
		image  string
		pixels inspection.PixelFormat
		want   inspection.ImageFormat
	}{
		{jpegStart, 0, inspection.FormatJPEG},
		{"\x89PNG\r\n\x1a\n", 0, inspection.FormatPNG},
		{"BM", 0, inspection.FormatUnknown},
		{jpegStart, inspection.Mono8, inspection.FormatUnknown}, // raw pixels that happen to look like a signature
	} {
		camera.sendFrame(uint64(i+1), []byte(c.image), func(h *assayv1.FrameHeader) {
			h.Format = assayv1.ImageFormat_IMAGE_FORMAT_UNSPECIFIED
			h.PixelFormat = uint32(c.pixels)
		})
		camera.recvAnswer()
		if got := ts.pipeline.newestJob().Frame.Image.Format; got != c.want {
			t.Errorf("%q: got %v, want %v", c.image, got, c.want)
		}
	}
}
