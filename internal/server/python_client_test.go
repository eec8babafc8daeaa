package server_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// This test runs the Python camera client against real servers. Even when a node dies, every image gets a verdict in
// time, and every frame and fallback verdict is recorded exactly once.
func TestIntegrationPythonClientFailsOver(t *testing.T) {
	limit := func(c *server.Config) {
		c.MaxFrameBytes = 64 << 10
		c.Credits = 3
	}
	first := startServer(t, limit)
	second := startServer(t, func(c *server.Config) {
		limit(c)
		c.Node = "node-2"
	})
	scenario := newFailoverScenario()
	second.pipeline.setHook(scenario.judge)
	// Withhold the first answers until the client has used all three credits. If it ignores the limit and sends a
	// fourth frame, it gets a protocol error.
	var full sync.WaitGroup
	full.Add(3)
	var arrived atomic.Int64
	first.pipeline.setHook(func(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
		if job.Frame.Serial == "crash" { // Kill the node without answering this frame or any others in flight.
			scenario.crashOnce.Do(func() {
				gone, cancel := context.WithCancel(context.Background())
				cancel()
				go func() { _ = first.Close(gone) }()
			})
			<-ctx.Done()
			return inspection.Answer{}, ctx.Err()
		}
		switch n := arrived.Add(1); {
		case n == 3: // Announce the second node while the client has the maximum number of frames in flight.
			first.members.set(inspection.MemberStatus{Name: "node-1"},
				inspection.MemberStatus{GRPC: second.GRPCAddr(), Verified: true})
			fallthrough
		case n < 3:
			full.Done()
			full.Wait()
		}
		return scenario.judge(ctx, job)
	})

	args := []string{
		"--address", first.GRPCAddr(),
		"--recipe", "pcb",
		"--view", "top",
		"--budget", "300",
		"--at-once", "8",
	}
	var serials []string
	for i := range 20 {
		serials = append(serials, fmt.Sprintf("good-%02d", i))
	}
	serials = append(serials, "unrecorded", "invalid", "toobig")
	// Separate "unrecorded" from "crash" by more frames than can be in flight, so that "unrecorded" is answered before
	// the node crashes.
	for i := range 6 {
		serials = append(serials, fmt.Sprintf("between-%d", i))
	}
	serials = append(serials, "crash", "after-1", "after-2")
	args = append(args, writeImageFiles(t, serials, 80<<10)...)
	// Expect exit status 3, which means that some frames were not judged by a model.
	got := runClient(t, 3, args...)
	for _, serial := range serials {
		want := clientOutput{Verdict: "PASS", By: "node"}
		switch serial {
		case "unrecorded":
			want.Verdict = "REVIEW"
		case "invalid":
			want.Verdict = "UNDETERMINED"
		case "toobig":
			want = clientOutput{Verdict: "REVIEW", By: "camera"}
		}
		if l := got[serial+".jpg"]; l.Verdict != want.Verdict || l.By != want.By {
			t.Errorf("%s: got %s by the %s, want %s by the %s", serial, l.Verdict, l.By, want.Verdict, want.By)
		}
	}
	scenario.check(t, first.pipeline, second.pipeline)
	for i, ts := range []*testServer{first, second} {
		if n := metricValue(t, ts, "assay_server_protocol_errors_total"); n != 0 {
			t.Errorf("node %d ended %v streams for what the client sent, want none", i+1, n)
		}
	}
}

// The server sends another Welcome message when the list of nodes changes. The client must not reset its count of
// frames in flight when it receives that message.
func TestIntegrationPythonClientKeepsCreditsAtSecondWelcome(t *testing.T) {
	ts := startServer(t, func(c *server.Config) { c.Credits = 3 })
	ts.pipeline.setHook(func(ctx context.Context, _ inspection.Job) (inspection.Answer, error) {
		ts.members.set(inspection.MemberStatus{Name: "node-1"}, inspection.MemberStatus{GRPC: "b:1", Verified: true})
		<-ctx.Done() // Never answer, so that the frame stays in flight.
		return inspection.Answer{}, ctx.Err()
	})
	const script = `
import os, sys, threading, assay_camera
assay_camera._client.HELLO_TIMEOUT = assay_camera._client.MAX_QUIET = 300  # a slow node is no dead one
camera = assay_camera.connect(sys.argv[1], line="l", station="s", camera="c", recipe="pcb", timeout=300)
threading.Thread(target=camera.inspect, args=[b"\xff\xd8\xff"], kwargs={"budget": 300}).start()
with camera._changed:
    camera._changed.wait_for(lambda: "b:1" in camera._addresses)
    print(camera._link.credits, flush=True)
os._exit(0)
`
	out, err := pythontest.Command(testContext(t), t, "-c", script, ts.GRPCAddr()).Output()
	if err != nil || string(out) != "2\n" {
		t.Errorf("got %q credits and %v, want 2 of 3 while one frame is unanswered", out, err)
	}
}

// If the node is too slow, the camera gives its fallback verdict at the deadline and reports it to the node.
func TestIntegrationPythonClientFallsBackAtDeadline(t *testing.T) {
	ts := startServer(t, nil)
	announcedOnce := make(chan struct{})
	// When the deadline passes, the client uses a fallback verdict and reports it to the node. Make the first report
	// fail, so that the client has to resend it.
	ts.pipeline.fail = func() error {
		select {
		case <-announcedOnce:
			return nil
		default:
			close(announcedOnce)
			return inspection.ErrDiskFull
		}
	}
	ts.pipeline.setHook(func(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
		select {
		case <-announcedOnce: // Answer only after the camera has reported its fallback verdict.
			return newAnswer(job, inspection.Pass, inspection.ReasonNone), nil
		case <-ctx.Done():
			return inspection.Answer{}, ctx.Err()
		}
	})
	args := append([]string{"--address", ts.GRPCAddr(), "--recipe", "pcb", "--budget", "0.5"},
		writeImageFiles(t, []string{"slow"}, 0)...)
	got := runClient(t, 3, args...)["slow.jpg"]
	if got.Verdict != "REVIEW" || got.By != "camera" {
		t.Errorf("got %+v, want the recipe's fallback REVIEW by the camera", got)
	}
	ts.pipeline.mu.Lock()
	defer ts.pipeline.mu.Unlock()
	if len(ts.pipeline.announced) != 1 {
		t.Fatalf("got announcements %v, want one", ts.pipeline.announced)
	}
	for _, as := range ts.pipeline.announced {
		if len(as) != 1 || as[0].Verdict != inspection.Review || as[0].Reason != inspection.ReasonDeadline {
			t.Errorf("got %v, want REVIEW for DEADLINE, once", as)
		}
	}
	if job := ts.pipeline.jobs[0]; job.Deadline.Sub(job.Received) > 500*time.Millisecond {
		t.Errorf("the frame came with %v left, want at most its budget", job.Deadline.Sub(job.Received))
	}
}

// failoverScenario tracks the frames of TestIntegrationPythonClientFailsOver by serial.
type failoverScenario struct {
	crashOnce sync.Once

	mu       sync.Mutex
	recorded map[inspection.FrameKey]string // recorded maps the key of each stored frame to its serial.
	serials  map[string]inspection.FrameKey
	attempts map[string][]int
}

func newFailoverScenario() *failoverScenario {
	return &failoverScenario{
		recorded: map[inspection.FrameKey]string{},
		serials:  map[string]inspection.FrameKey{},
		attempts: map[string][]int{},
	}
}

func (s *failoverScenario) judge(_ context.Context, job inspection.Job) (inspection.Answer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := job.Frame.Key
	serial := job.Frame.Serial
	s.attempts[serial] = append(s.attempts[serial], job.Frame.Attempt)
	if known, ok := s.serials[serial]; ok && known != key {
		return inspection.Answer{}, fmt.Errorf("serial %s came under %v and %v", serial, known, key)
	}
	s.serials[serial] = key
	switch {
	case serial == "invalid":
		return inspection.Answer{}, fmt.Errorf("%w: this frame breaks a rule", inspection.ErrInvalid)
	case serial == "unrecorded" && len(s.attempts[serial]) == 1:
		return inspection.Answer{}, inspection.ErrOverloaded
	}
	s.recorded[key] = serial
	return newAnswer(job, inspection.Pass, inspection.ReasonNone), nil
}

// check verifies the frames and reports that the nodes' fake pipelines received from the client.
func (s *failoverScenario) check(t *testing.T, pipelines ...*fakePipeline) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.recorded) != 30 {
		t.Errorf("%d frames are recorded, want all 32 but the invalid and the too large one", len(s.recorded))
	}
	if got := s.attempts["unrecorded"]; len(got) < 2 {
		t.Errorf("the frame that was not recorded was delivered %d times, want again", len(got))
	}
	if got := s.attempts["crash"]; len(got) != 1 || got[0] != 2 {
		t.Errorf("the frame that the first node died with came with attempts %v, want 2", got)
	}
	reasons := map[string]string{}
	for _, d := range pipelines {
		d.mu.Lock()
		for _, gap := range d.gaps {
			reasons[fmt.Sprint(gap.First, "-", gap.Last)] = gap.Reason + ": " + gap.Detail
		}
		d.mu.Unlock()
	}
	if len(reasons) != 2 {
		t.Errorf("got drops %v, want the invalid and the too large frame", reasons)
	}
	invalid := s.serials["invalid"].Seq
	r := reasons[fmt.Sprint(invalid, "-", invalid)]
	if !strings.HasPrefix(r, "INVALID: ") || !strings.Contains(r, "breaks a rule") {
		t.Errorf("got reason %q for the invalid frame, want what its answer said", r)
	}
}

// clientOutput is one line that the client prints.
type clientOutput struct {
	Image, Verdict, By string
}

// runClient runs the Python client, checks its exit status, and returns its output lines keyed by image.
func runClient(t *testing.T, status int, args ...string) map[string]clientOutput {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	cmd := pythontest.Command(ctx, t, append([]string{"-m", "assay_camera"}, args...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if got := cmd.ProcessState.ExitCode(); got != status {
		t.Fatalf("the client ended with status %d (%v), want %d\n%s\n%s", got, err, status, out, stderr.String())
	}
	got := map[string]clientOutput{}
	for sc := bufio.NewScanner(bytes.NewReader(out)); sc.Scan(); {
		var l clientOutput
		if err := json.Unmarshal(sc.Bytes(), &l); err != nil {
			t.Fatalf("the client printed %q: %v", sc.Text(), err)
		}
		got[l.Image] = l
	}
	return got
}

// writeImageFiles writes a fake JPEG for each serial, and returns the paths. The file for the serial "toobig" is padded
// with size extra bytes.
func writeImageFiles(t *testing.T, serials []string, size int) []string {
	t.Helper()
	dir := t.TempDir()
	var paths []string
	for _, s := range serials {
		data := []byte("\xff\xd8\xffimage of " + s)
		if s == "toobig" {
			data = append(data, make([]byte, size)...)
		}
		path := filepath.Join(dir, s+".jpg")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	return paths
}

// The Python client's generated code matches the .proto files.
func TestIntegrationPythonClientMatchesProtoFiles(t *testing.T) {
	for module, want := range map[string]protoreflect.FileDescriptor{
		"types_pb2":      assayv1.File_assay_v1_types_proto,
		"inspection_pb2": assayv1.File_assay_v1_inspection_proto,
	} {
		script := "import sys; from assay_camera._proto import " + module + " as m; " +
			"sys.stdout.buffer.write(m.DESCRIPTOR.serialized_pb)"
		out, err := pythontest.Command(t.Context(), t, "-c", script).Output()
		if err != nil {
			t.Fatal(err)
		}
		var got descriptorpb.FileDescriptorProto
		if err := proto.Unmarshal(out, &got); err != nil {
			t.Fatal(err)
		}
		if !proto.Equal(&got, withoutJSONNames(protodesc.ToFileDescriptorProto(want))) {
			t.Errorf("%s is not what %s generates: run scripts/python-proto.sh and commit the result",
				module, want.Path())
		}
	}
}

// withoutJSONNames clears the JSON names, which Go's generator emits but Python's does not.
func withoutJSONNames(file *descriptorpb.FileDescriptorProto) *descriptorpb.FileDescriptorProto {
	messages := slices.Clone(file.GetMessageType())
	for i := 0; i < len(messages); i++ {
		messages = append(messages, messages[i].GetNestedType()...) // Include nested messages, such as map entries.
		for _, f := range messages[i].GetField() {
			f.JsonName = nil
		}
	}
	return file
}

// The client refuses to start with an unknown recipe, because every part would be UNDETERMINED.
func TestIntegrationPythonClientRefusesUnknownRecipe(t *testing.T) {
	ts := startServer(t, nil)
	args := append([]string{"-m", "assay_camera", "--address", ts.GRPCAddr(), "--recipe", "pbc"},
		writeImageFiles(t, []string{"a"}, 0)...)
	cmd := pythontest.Command(t.Context(), t, args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), "no recipe 'pbc'; it has: cold, pcb") {
		t.Errorf("got %v and %s, want status 1 and the recipes that there are", err, out)
	}
	if n := len(ts.pipeline.receivedJobs()); n != 0 {
		t.Errorf("%d frames were sent, want none", n)
	}
}

// The Python client must recognise PNG and JPEG data, and send arrays as raw pixels. Even unrecognised data must be
// sent, so that the node records the frame. In Python, bool(verdict) must be true only for PASS.
func TestIntegrationPythonClientDetectsImageFormats(t *testing.T) {
	ts := startServer(t, nil)
	const script = `
import sys, assay_camera
with assay_camera.connect(sys.argv[1], line="l", station="s", camera="c", recipe="pcb") as camera:
    say = lambda image, **about: camera.inspect(image, budget=300, **about)
    v = say(b"\x89PNG\r\n\x1a\n...")
    print(v, bool(v), f"{v}")
    say(bytearray(b"\xff\xd8\xff..."))
    say(memoryview(bytes(24)).cast("B", (2, 4, 3)), pixels="BGR8")
    say(bytes(8), pixels="Mono8", size=(4, 2))
    say(b"GIF89a")
    try: say(memoryview(bytes(24)).cast("B", (2, 4, 3)))
    except ValueError as e: print(e)
print(bool(assay_camera.Verdict("REVIEW", "node", 1)))
`
	cmd := pythontest.Command(t.Context(), t, "-c", script, ts.GRPCAddr())
	// The client must ignore proxy variables, which Python's gRPC would apply even to 127.0.0.1.
	cmd.Env = append(cmd.Env, "http_proxy=http://127.0.0.1:1", "https_proxy=http://127.0.0.1:1",
		"grpc_proxy=http://127.0.0.1:1", "no_proxy=", "no_grpc_proxy=")
	out, err := cmd.CombinedOutput()
	wantOutput := "PASS True PASS\n" +
		"an array of (2, 4, 3) is raw pixels: name their order, such as pixels='BGR8'\nFalse\n"
	if err != nil || string(out) != wantOutput {
		t.Fatalf("got %v and\n%s\nwant\n%s", err, out, wantOutput)
	}
	var got []inspection.Image
	for _, job := range ts.pipeline.receivedJobs() {
		im := job.Frame.Image
		im.Data = nil
		got = append(got, im)
	}
	want := []inspection.Image{
		{Format: inspection.FormatPNG},
		{Format: inspection.FormatJPEG},
		{
			Format:      inspection.FormatRaw,
			PixelFormat: inspection.BGR8,
			Width:       4,
			Height:      2,
			Stride:      12,
		},
		{
			Format:      inspection.FormatRaw,
			PixelFormat: inspection.Mono8,
			Width:       4,
			Height:      2,
			Stride:      4,
		},
		{},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got images %+v, want %+v", got, want)
	}
}

// Frames that have already missed their deadline are sent after frames that can still meet theirs.
func TestIntegrationPythonClientSendsLateFramesLast(t *testing.T) {
	proceed := make(chan struct{})
	ts := startServer(t, func(c *server.Config) { c.Credits = 1 })
	ts.pipeline.setHook(func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		<-proceed
		return newAnswer(job, inspection.Pass, inspection.ReasonNone), nil
	})
	const script = `
import sys, threading, time, assay_camera
with assay_camera.connect(sys.argv[1], line="l", station="s", camera="c", recipe="pcb") as camera:
    def begin(serial):
        options = {"serial": serial, "budget": 300}
        threading.Thread(target=camera.inspect, args=[b"\xff\xd8\xff"], kwargs=options).start()
    def until(ready):
        while not ready(): time.sleep(0.01)
    begin("first")
    until(lambda: any(f.sent for f in camera._kept.values()))
    camera.inspect(b"\xff\xd8\xff", serial="late", budget=0.01)
    begin("new")
    until(lambda: len(camera._kept) == 3)
    print("ready", flush=True)
`
	cmd := pythontest.Command(testContext(t), t, "-c", script, ts.GRPCAddr())
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ready := bufio.NewScanner(out).Scan()
	close(proceed)
	if err := cmd.Wait(); err != nil || !ready {
		t.Fatalf("the client: %v", err)
	}
	var got []string
	ts.pipeline.mu.Lock()
	defer ts.pipeline.mu.Unlock()
	for _, job := range ts.pipeline.jobs { // Collect the serials in the order in which the frames arrived.
		got = append(got, job.Frame.Serial)
	}
	if want := []string{"first", "new", "late"}; !slices.Equal(got, want) {
		t.Errorf("frames came in the order %v, want %v", got, want)
	}
}

// The Python client must survive more than 1,024 retries, as happens when the node's disk is full for three hours. A
// naive backoff of 2**1024 would overflow a float.
func TestIntegrationPythonClientSurvivesLongOutage(t *testing.T) {
	ts := startServer(t, nil)
	var deliveries atomic.Int64
	ts.pipeline.setHook(func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		if deliveries.Add(1) <= 1100 {
			return inspection.Answer{}, inspection.ErrDiskFull
		}
		return newAnswer(job, inspection.Pass, inspection.ReasonNone), nil
	})
	const script = `
import os, sys, threading, assay_camera
assay_camera._client.RESEND_BACKOFF = (0.0, 0.0)
threading.excepthook = lambda e: (print(repr(e.exc_value), flush=True), os._exit(1))
camera = assay_camera.connect(sys.argv[1], line="l", station="s", camera="c", recipe="pcb", timeout=300)
camera.inspect(b"\xff\xd8\xff", budget=300)
print("lost", camera.close(300))
`
	out, err := pythontest.Command(t.Context(), t, "-c", script, ts.GRPCAddr()).Output()
	if err != nil || string(out) != "lost 0\n" || deliveries.Load() <= 1100 {
		t.Errorf("after %d deliveries: %v, %s; want the frame recorded at the 1,101st", deliveries.Load(), err, out)
	}
}
