package server_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestInspectWelcome(t *testing.T) {
	ts := startServer(t, func(c *server.Config) { c.Credits = 5 })
	w := ts.dial(t, "cam").welcome
	if w.Node != "node-1" || w.MaxMessageBytes != 64<<20 || w.MaxPixels != 128<<20 || w.Credits != 5 ||
		len(w.Peers) != 0 {
		t.Errorf("got terms %v, want those of the config", w)
	}
	if len(w.Recipes) != 2 || w.Recipes[0].Name != "cold" || w.Recipes[1].Name != "pcb" {
		t.Fatalf("got recipes %v, want cold and pcb", w.Recipes)
	}
	pcb := w.Recipes[1]
	if pcb.Fallback != assayv1.Verdict_VERDICT_REVIEW || pcb.Budget.AsDuration() != 2*time.Second || !pcb.Ready ||
		pcb.Recipe.Revision != 3 {
		t.Errorf("got terms %v, want REVIEW within 2 s, revision 3, ready", pcb)
	}
}

// The server must warn each time two clients are connected under the same camera name. It must not warn if the same
// client reconnects, or if the first client has already left.
func TestInspectWarnsOfTwoClientsUnderOneName(t *testing.T) {
	ts := startServer(t, nil)
	const warning = "two clients are connected under one camera's name"
	greet := func(camera, session string) *cameraClient {
		h := newHello(camera)
		h.Session = session
		return ts.dialWithHello(t, h)
	}
	first := greet("cam", "01J0000000000000000000000A")
	again := greet("cam", "01J0000000000000000000000A")
	other := greet("cam2", "01J0000000000000000000000B")
	if lines := ts.log.lines(warning); len(lines) != 0 {
		t.Errorf("got %q, want no warning of one session's streams, nor of two cameras", lines)
	}
	second := greet("cam", "01J0000000000000000000000C")
	lines := ts.log.lines(warning)
	if len(lines) != 1 {
		t.Fatalf("got warnings %q, want one", lines)
	}
	for _, want := range []string{
		"level=WARN",
		"camera=cam",
		"session=01J0000000000000000000000C",
		"other_session=01J0000000000000000000000A",
		" peer=127.0.0.1:",
		"other_peer=127.0.0.1",
	} {
		if !strings.Contains(lines[0], want) {
			t.Errorf("the warning %q does not say %s", lines[0], want)
		}
	}
	for _, c := range []*cameraClient{first, again, second, other} {
		if err := c.CloseSend(); err != nil {
			t.Fatal(err)
		}
		if err := c.awaitEnd(); !errors.Is(err, io.EOF) {
			t.Errorf("end of a stream: %v", err)
		}
	}
	poll.UntilTrue(t, "all streams ended", func() bool { return metricValue(t, ts, "assay_server_streams") == 0 })
	greet("cam", "01J0000000000000000000000D")
	if lines := ts.log.lines(warning); len(lines) != 1 {
		t.Errorf("got warnings %q, want none of a client that comes after the others left", lines)
	}
}

func TestInspectFrames(t *testing.T) {
	ts := startServer(t, nil)
	c := ts.dial(t, "cam")
	image := bytes.Repeat([]byte("image "), 100_000)
	before := time.Now()
	c.sendFrame(1, image)
	a := c.recvAnswer()
	key := inspection.FrameKey{
		Line:    "l1",
		Station: "s1",
		Camera:  "cam",
		Session: "01J0000000000000000000000A",
		Seq:     1,
	}
	if a.Seq != 1 || a.Verdict != assayv1.Verdict_VERDICT_PASS || !a.Recorded || a.ResultId != string(key.ID()) {
		t.Errorf("got %v, want PASS of frame 1, recorded, under its id", a)
	}
	c.sendFrame(2, image, func(h *assayv1.FrameHeader) {
		h.Budget = durationpb.New(100 * time.Millisecond)
		h.Simulated = true
	})
	c.recvAnswer()
	c.sendFrame(3, image, func(h *assayv1.FrameHeader) { h.Budget = durationpb.New(0) })
	c.recvAnswer()
	jobs := ts.pipeline.receivedJobs()
	if len(jobs) != 3 {
		t.Fatalf("the pipeline saw %d jobs, want 3", len(jobs))
	}
	f := jobs[0].Frame
	if f.Key != key || f.Recipe != "pcb" || f.Serial != "SN-1" || f.View != "top" || f.Attempt != 1 {
		t.Errorf("got frame %+v, want what was sent, with the recipe of Hello", f)
	}
	if !bytes.Equal(ts.pipeline.images[0], image) {
		t.Errorf("the pipeline saw %d bytes that are not the image", len(ts.pipeline.images[0]))
	}
	for i, want := range []struct {
		budget   time.Duration
		priority inspection.Priority
	}{
		{2 * time.Second, inspection.PriorityLine},
		{100 * time.Millisecond, inspection.PriorityBulk},
		{time.Nanosecond, inspection.PriorityLine},
	} {
		j := jobs[i]
		if got := j.Deadline.Sub(j.Received); got != want.budget || j.Priority != want.priority {
			t.Errorf("job %d: got %v until the deadline and class %v, want %v and %v",
				i+1, got, j.Priority, want.budget, want.priority)
		}
		if j.Received.Before(before) || j.Recipe == nil || j.Recipe.Revision != 3 || j.Model.Version != "1" {
			t.Errorf("job %d: received %v, recipe %+v, model %v: want it resolved by the server",
				i+1, j.Received, j.Recipe.Ref(), j.Model)
		}
	}
	if got := metricValue(t, ts, "assay_server_answers_total", "recorded=true", "reason=", "verdict=PASS"); got != 3 {
		t.Errorf("%v answers are counted, want 3", got)
	}
	if got, want := metricValue(t, ts, "assay_server_image_bytes_received_total"), float64(3*len(image)); got != want {
		t.Errorf("%v image bytes are counted, want %v", got, want)
	}
	poll.UntilTrue(t, "all image bytes are given back",
		func() bool { return metricValue(t, ts, "assay_server_image_bytes_in_flight") == 0 })
}

// An error in one frame is reported in that frame's answer, and the stream continues.
func TestInspectFrameErrors(t *testing.T) {
	ts := startServer(t, nil)
	ts.pipeline.hook = func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		switch job.Frame.Serial {
		case "overloaded":
			return inspection.Answer{}, fmt.Errorf("pipeline: %w", inspection.ErrOverloaded)
		case "full":
			return inspection.Answer{}, fmt.Errorf("write /var/lib/assay/db: %w", inspection.ErrDiskFull)
		case "fault":
			return inspection.Answer{}, errors.New("open /etc/secret: it broke")
		}
		if job.Recipe == nil {
			return newAnswer(job, inspection.Undetermined, inspection.ReasonUnknownRecipe), nil
		}
		if job.Frame.Image.Validate() != nil {
			return newAnswer(job, inspection.Undetermined, inspection.ReasonImage), nil
		}
		return newAnswer(job, inspection.Pass, inspection.ReasonNone), nil
	}
	serial := func(s string) func(*assayv1.FrameHeader) { return func(h *assayv1.FrameHeader) { h.Serial = s } }
	c := ts.dial(t, "cam")
	for i, tc := range []struct {
		name     string
		image    string
		change   func(*assayv1.FrameHeader)
		verdict  assayv1.Verdict
		reason   inspection.Reason
		detail   string
		recorded bool
	}{
		{
			"unknown recipe",
			"x",
			func(h *assayv1.FrameHeader) { h.Recipe = "nope" },
			0,
			inspection.ReasonUnknownRecipe,
			"",
			true,
		},
		{"no image", "", unchangedHeader, 0, inspection.ReasonImage, "", true},
		{"bad format", "x", func(h *assayv1.FrameHeader) { h.Format = 77 }, 0, inspection.ReasonImage, "", true},
		{
			"cold model",
			"x",
			func(h *assayv1.FrameHeader) { h.Recipe = "cold" },
			assayv1.Verdict_VERDICT_PASS,
			"",
			"",
			true,
		},
		{"bad serial", "x", serial("a\u2028b"), 0, inspection.ReasonInvalid, "serial", false},
		{
			"long lot",
			"x",
			func(h *assayv1.FrameHeader) { h.Lot = strings.Repeat("x", 300) },
			0,
			inspection.ReasonInvalid,
			"lot has 300 bytes",
			false,
		},
		{
			"no seq",
			"x",
			func(h *assayv1.FrameHeader) { h.Seq = 0 },
			0,
			inspection.ReasonInvalid,
			"number frames from 1",
			false,
		},
		{
			"overloaded",
			"x",
			serial("overloaded"),
			assayv1.Verdict_VERDICT_REVIEW,
			inspection.ReasonOverloaded,
			"overloaded",
			false,
		},
		{
			"disk full",
			"x",
			serial("full"),
			assayv1.Verdict_VERDICT_REVIEW,
			inspection.ReasonNotRecorded,
			"disk is full",
			false,
		},
		{
			"fault",
			"x",
			serial("fault"),
			assayv1.Verdict_VERDICT_REVIEW,
			inspection.ReasonInternal,
			"see its log",
			false,
		},
		{"the next one", "x", unchangedHeader, assayv1.Verdict_VERDICT_PASS, "", "", true},
	} {
		seq := uint64(i + 1)
		c.sendFrame(seq, []byte(tc.image), tc.change)
		a := c.recvAnswer()
		if a.Seq != seq && tc.name != "no seq" || a.Verdict != tc.verdict || a.Judgement.Reason != string(tc.reason) ||
			a.Recorded != tc.recorded {
			t.Errorf("%s: got %v, want %v with reason %q, recorded %v", tc.name, a, tc.verdict, tc.reason, tc.recorded)
		}
		if !strings.Contains(a.Judgement.Detail, tc.detail) || strings.Contains(a.Judgement.Detail, "/") {
			t.Errorf("%s: got detail %q, want it to say %q and to name no path", tc.name, a.Judgement.Detail, tc.detail)
		}
		if a.Judgement.Source == assayv1.Source_SOURCE_MODEL && a.Verdict != assayv1.Verdict_VERDICT_PASS {
			t.Errorf("%s: got source model for a frame that no model judged", tc.name)
		}
	}
}

func unchangedHeader(*assayv1.FrameHeader) {}

// If the client violates the protocol, the server must end the stream with an error that says how to fix the problem.
func TestInspectProtocolErrors(t *testing.T) {
	helloMsg := func(change func(*assayv1.Hello)) *assayv1.InspectRequest {
		h := newHello("cam")
		change(h)
		return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: h}}
	}
	good := helloMsg(func(*assayv1.Hello) {})
	announced := func(a *assayv1.Announced) *assayv1.InspectRequest {
		return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Announced{Announced: a}}
	}
	dropped := func(a *assayv1.Dropped) *assayv1.InspectRequest {
		return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Dropped{Dropped: a}}
	}
	big := &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: &assayv1.Frame{
		Header: &assayv1.FrameHeader{Seq: 1},
		Image:  make([]byte, 1<<20),
	}}}
	// Build a malformed Hello. The extra byte starts a protobuf group for field 1 that never ends.
	bad := newHello("cam")
	bad.ProtoReflect().SetUnknown([]byte{0x0b})
	for _, tc := range []struct {
		name string
		send []*assayv1.InspectRequest
		code codes.Code
		text string
	}{
		{
			"no hello",
			[]*assayv1.InspectRequest{announced(&assayv1.Announced{Seq: 1})},
			codes.InvalidArgument,
			"not hello",
		},
		{
			"no line",
			[]*assayv1.InspectRequest{helloMsg(func(h *assayv1.Hello) { h.Line = "" })},
			codes.InvalidArgument,
			"line is empty",
		},
		{
			"no session",
			[]*assayv1.InspectRequest{helloMsg(func(h *assayv1.Hello) { h.Session = "" })},
			codes.InvalidArgument,
			"session is empty",
		},
		{
			"bad recipe",
			[]*assayv1.InspectRequest{helloMsg(func(h *assayv1.Hello) { h.Recipe = "a\u2028b" })},
			codes.InvalidArgument,
			"recipe",
		},
		{"hello twice", []*assayv1.InspectRequest{good, good}, codes.InvalidArgument, "second time"},
		{"nothing", []*assayv1.InspectRequest{good, {}}, codes.InvalidArgument, "no message"},
		{
			"announced nothing",
			[]*assayv1.InspectRequest{good, announced(&assayv1.Announced{})},
			codes.InvalidArgument,
			"announced.seq",
		},
		{
			"announced PASS",
			[]*assayv1.InspectRequest{
				good,
				announced(&assayv1.Announced{Seq: 1, Verdict: assayv1.Verdict_VERDICT_PASS}),
			},
			codes.InvalidArgument,
			"announced.verdict",
		},
		{
			"dropped backwards",
			[]*assayv1.InspectRequest{good, dropped(&assayv1.Dropped{FirstSeq: 5, LastSeq: 4})},
			codes.InvalidArgument,
			"last_seq must not be less",
		},
		{
			"too many dropped",
			[]*assayv1.InspectRequest{good, dropped(&assayv1.Dropped{FirstSeq: 1, LastSeq: inspection.MaxGapFrames + 1})},
			codes.InvalidArgument,
			"split it",
		},
		{"too large", []*assayv1.InspectRequest{good, big}, codes.ResourceExhausted, "larger than max"},
		{
			"unreadable",
			[]*assayv1.InspectRequest{good, {Message: &assayv1.InspectRequest_Hello{Hello: bad}}},
			codes.Internal,
			"unmarshal",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ts := startServer(t, func(c *server.Config) { c.MaxFrameBytes = 64 << 10 })
			c := ts.dialWithoutHello(t)
			for _, m := range tc.send {
				if err := c.Send(m); err != nil {
					break // the stream has ended; awaitEnd returns the reason
				}
			}
			err := c.awaitEnd()
			if status.Code(err) != tc.code || !strings.Contains(status.Convert(err).Message(), tc.text) {
				t.Errorf("got %v, want %v that says %q", err, tc.code, tc.text)
			}
			if n := len(ts.pipeline.announced) + len(ts.pipeline.gaps) + len(ts.pipeline.receivedJobs()); n != 0 {
				t.Errorf("the pipeline was given %d things, want none", n)
			}
			poll.UntilTrue(t, "the error is counted", func() bool {
				return metricValue(t, ts, "assay_server_protocol_errors_total", "code="+tc.code.String()) == 1
			})
			poll.UntilTrue(t, "no stream is counted",
				func() bool { return metricValue(t, ts, "assay_server_streams") == 0 })
		})
	}
}

func TestInspectHelloTimeout(t *testing.T) {
	ts := startServer(t, func(c *server.Config) { c.HelloTimeout = 20 * time.Millisecond })
	err := ts.dialWithoutHello(t).awaitEnd()
	if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "no hello within 20ms") {
		t.Errorf("got %v, want INVALID_ARGUMENT for a stream without Hello", err)
	}
}

// The server sends each answer as soon as it is ready, even if earlier frames are still being judged.
func TestInspectAnswersOutOfOrder(t *testing.T) {
	ts := startServer(t, nil)
	proceed := map[uint64]chan struct{}{1: make(chan struct{}), 2: make(chan struct{}), 3: make(chan struct{})}
	ts.pipeline.hook = func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		<-proceed[job.Frame.Key.Seq]
		return newAnswer(job, inspection.Pass, ""), nil
	}
	c := ts.dial(t, "cam")
	for seq := uint64(1); seq <= 3; seq++ {
		c.sendFrame(seq, []byte("x"))
	}
	for _, seq := range []uint64{3, 1, 2} {
		close(proceed[seq])
		if got := c.recvAnswer().Seq; got != seq {
			t.Errorf("got the answer to frame %d, want %d", got, seq)
		}
	}
}

func TestInspectCredits(t *testing.T) {
	ts := startServer(t, func(c *server.Config) { c.Credits = 2 })
	proceed := make(chan struct{})
	ts.pipeline.hook = func(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
		select {
		case <-proceed:
			return newAnswer(job, inspection.Pass, ""), nil
		case <-ctx.Done():
			return inspection.Answer{}, ctx.Err()
		}
	}
	// Stay exactly at the limit of frames in flight, by sending a new frame as soon as an answer arrives.
	c := ts.dial(t, "one")
	c.sendFrame(1, []byte("x"))
	c.sendFrame(2, []byte("x"))
	for seq := uint64(3); seq < 50; seq++ {
		releaseOne(t, proceed)
		c.recvAnswer()
		c.sendFrame(seq, []byte("x"))
	}
	// Exceed the limit of two frames in flight, which must end the stream.
	c = ts.dial(t, "two")
	for seq := uint64(1); seq <= 3; seq++ {
		c.sendFrame(seq, []byte("x"))
	}
	err := c.awaitEnd()
	if status.Code(err) != codes.FailedPrecondition ||
		!strings.Contains(err.Error(), "frame 3 was sent without a credit") {
		t.Errorf("got %v, want FAILED_PRECONDITION for frame 3", err)
	}
}

func TestInspectRecordsAnnouncedAndDropped(t *testing.T) {
	ts := startServer(t, nil)
	var mu sync.Mutex
	broken := true
	ts.pipeline.fail = func() error {
		mu.Lock()
		defer mu.Unlock()
		if broken {
			return inspection.ErrDiskFull
		}
		return nil
	}
	c := ts.dial(t, "cam")
	announce := &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Announced{Announced: &assayv1.Announced{
		Seq:     7,
		Verdict: assayv1.Verdict_VERDICT_FAIL,
		Reason:  "no\nanswer " + strings.Repeat("é", 100),
	}}}
	drop := &assayv1.InspectRequest{
		Message: &assayv1.InspectRequest_Dropped{
			Dropped: &assayv1.Dropped{FirstSeq: 8, LastSeq: 9, Reason: "queue full", Simulated: true},
		},
	}
	c.send(announce)
	c.send(drop)
	poll.UntilTrue(t, "both are refused",
		func() bool { return metricValue(t, ts, "assay_server_notes_total", "recorded=false") == 2 })
	mu.Lock()
	broken = false
	mu.Unlock()
	c.send(announce)
	if got := c.recv().GetRecorded(); len(got.GetAnnounced()) != 1 || got.GetAnnounced()[0] != 7 {
		t.Errorf("got %v, want that announced 7 is recorded: the one that failed must not be acknowledged", got)
	}
	c.send(drop)
	if got := c.recv().GetRecorded(); len(got.GetDropped()) != 1 || got.GetDropped()[0] != 8 {
		t.Errorf("got %v, want that dropped 8 is recorded", got)
	}
	key := inspection.FrameKey{
		Line:    "l1",
		Station: "s1",
		Camera:  "cam",
		Session: "01J0000000000000000000000A",
		Seq:     7,
	}
	as := ts.pipeline.announced[key]
	if len(as) != 1 || as[0].Verdict != inspection.Fail || as[0].Source != inspection.SourceCamera {
		t.Fatalf("got announcements %+v, want one FAIL of the camera", as)
	}
	err := inspection.ValidName("reason", string(as[0].Reason))
	if err != nil || !strings.HasPrefix(string(as[0].Reason), "no answer") {
		t.Errorf("got reason %q (%v), want it cut and on one line", as[0].Reason, err)
	}
	key.Seq = 0
	want := inspection.Gap{Key: key, First: 8, Last: 9, Reason: "queue full", Simulated: true}
	want.Recipe = "pcb" // the stream's
	want.Part = &inspection.PartSpec{Views: []string{"top"}}
	if len(ts.pipeline.gaps) != 1 || !reflect.DeepEqual(ts.pipeline.gaps[0], want) {
		t.Errorf("got drops %+v, want %+v", ts.pipeline.gaps, want)
	}
}

// When the images in progress exceed InFlightBytes, the server must stop reading the stream until some images are
// released.
func TestInspectBytesInFlight(t *testing.T) {
	const size = 1 << 20
	ts := startServer(t, func(c *server.Config) {
		c.MaxFrameBytes = 2 * size
		c.InFlightBytes = 2 * size
		c.Credits = 100
	})
	proceed := make(chan struct{})
	ts.pipeline.hook = func(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
		select {
		case <-proceed:
			return newAnswer(job, inspection.Pass, ""), nil
		case <-ctx.Done():
			return inspection.Answer{}, ctx.Err()
		}
	}
	c := ts.dial(t, "cam")
	image := make([]byte, size)
	go func() {
		// Send far more data than the HTTP/2 flow-control windows can buffer.
		for seq := uint64(1); seq <= 40; seq++ {
			c.sendFrame(seq, image)
		}
	}()
	poll.UntilTrue(t, "the limit is passed by one frame",
		func() bool { return metricValue(t, ts, "assay_server_image_bytes_in_flight") == 3*size })
	for range 40 {
		if got := metricValue(t, ts, "assay_server_image_bytes_in_flight"); got > 3*size {
			t.Fatalf("%v bytes in flight, want at most the limit and one frame", got)
		}
		releaseOne(t, proceed)
		c.recvAnswer()
	}
}

// releaseOne unblocks one job that is waiting on the channel. It fails the test if no job is waiting.
func releaseOne(t *testing.T, proceed chan<- struct{}) {
	t.Helper()
	select {
	case proceed <- struct{}{}:
	case <-time.After(waitTimeout):
		t.Fatal("timed out: no job waits")
	}
}

// After a camera has disconnected, its images must count as bytes in flight until the pipeline releases them.
func TestInspectBytesOfAbandonedStream(t *testing.T) {
	ts := startServer(t, nil)
	taken := make(chan struct{})
	kept := make(chan *inspection.Buffer, 1)
	ts.pipeline.hook = func(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
		kept <- job.Frame.Image.Data.Ref() // Keep a reference to the image, as the real pipeline does.
		close(taken)
		<-ctx.Done()
		return inspection.Answer{}, ctx.Err()
	}
	stream, err := assayv1.NewInspectionServiceClient(ts.conn).Inspect(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	c := &cameraClient{t: t, BidiStreamingClient: stream}
	c.send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: newHello("cam")}})
	c.recv()
	c.sendFrame(1, make([]byte, 5000))
	<-taken
	_ = ts.conn.Close() // the camera is gone
	poll.UntilTrue(t, "the stream is gone", func() bool { return metricValue(t, ts, "assay_server_streams") == 0 })
	if got := metricValue(t, ts, "assay_server_image_bytes_in_flight"); got != 5000 {
		t.Errorf("%v bytes in flight while the pipeline holds the image, want 5000", got)
	}
	(<-kept).Release()
	poll.UntilTrue(t, "the bytes are given back",
		func() bool { return metricValue(t, ts, "assay_server_image_bytes_in_flight") == 0 })
}

// If a camera closes the sending side of its stream, it must still get answers to the frames that it has sent.
func TestInspectHalfClose(t *testing.T) {
	ts := startServer(t, nil)
	proceed := make(chan struct{})
	ts.pipeline.hook = func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		<-proceed
		return newAnswer(job, inspection.Pass, ""), nil
	}
	c := ts.dial(t, "cam")
	c.sendFrame(1, []byte("x"))
	c.sendFrame(2, []byte("x"))
	if err := c.CloseSend(); err != nil {
		t.Fatal(err)
	}
	close(proceed)
	if got := c.recvAnswer().Seq + c.recvAnswer().Seq; got != 3 {
		t.Errorf("got answers whose seqs add up to %d, want frames 1 and 2", got)
	}
	if _, err := c.Recv(); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the stream's regular end", err)
	}
}

// Heartbeats continue while a frame is being judged.
func TestInspectSendsHeartbeats(t *testing.T) {
	proceed := make(chan struct{})
	ts := startServer(t, nil)
	ts.pipeline.hook = func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		<-proceed
		return newAnswer(job, inspection.Pass, inspection.ReasonNone), nil
	}
	c := ts.dial(t, "cam")
	if c.welcome.GetHeartbeatInterval().AsDuration() <= 0 {
		t.Error("Welcome promises no heartbeat")
	}
	c.sendFrame(1, []byte("x"))
	for range 2 {
		if m, err := c.BidiStreamingClient.Recv(); err != nil || m.GetHeartbeat() == nil {
			t.Errorf("got %v and %v, want a heartbeat", m, err)
		}
	}
	close(proceed)
	if a := c.recvAnswer(); a.Seq != 1 {
		t.Errorf("got the answer to frame %d, want 1", a.Seq)
	}
}

// Close answers the accepted frames, accepts no more, and tells the camera to fail over.
func TestInspectShutdown(t *testing.T) {
	ts := startServer(t, nil)
	proceed := make(chan struct{})
	ts.pipeline.hook = func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		<-proceed
		return newAnswer(job, inspection.Pass, ""), nil
	}
	c := ts.dial(t, "cam")
	idle := ts.dial(t, "idle")
	c.sendFrame(1, []byte("x"))
	c.sendFrame(2, []byte("x"))
	poll.UntilTrue(t, "both frames are at the pipeline", func() bool { return len(ts.pipeline.receivedJobs()) == 2 })
	closed := make(chan error, 1)
	go func() { closed <- ts.Close(testContext(t)) }()
	if err := idle.awaitEnd(); status.Code(err) != codes.Unavailable {
		t.Errorf("an idle stream: got %v, want UNAVAILABLE", err)
	}
	c.sendFrame(3, []byte("x")) // This frame arrives after the shutdown has begun, so it must not be accepted.
	select {
	case err := <-closed:
		t.Fatalf("Close returned %v while frames wait for their answers", err)
	default:
	}
	close(proceed)
	if got := c.recvAnswer().Seq + c.recvAnswer().Seq; got != 3 {
		t.Errorf("got answers whose seqs add up to %d, want frames 1 and 2", got)
	}
	if err := c.awaitEnd(); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "another address") {
		t.Errorf("got %v, want UNAVAILABLE that sends the camera elsewhere", err)
	}
	if err := <-closed; err != nil {
		t.Errorf("Close: got %v, want nil", err)
	}
	if n := len(ts.pipeline.receivedJobs()); n != 2 {
		t.Errorf("the pipeline was given %d frames, want the 2 from before the drain", n)
	}
}

// Close returns when its context ends, even if the pipeline is stuck.
func TestInspectShutdownAbortsWhenContextEnds(t *testing.T) {
	ts := startServer(t, nil)
	ts.pipeline.hook = func(ctx context.Context, _ inspection.Job) (inspection.Answer, error) {
		<-ctx.Done()
		return inspection.Answer{}, ctx.Err()
	}
	c := ts.dial(t, "cam")
	c.sendFrame(1, []byte("x"))
	poll.UntilTrue(t, "the frame is at the pipeline", func() bool { return len(ts.pipeline.receivedJobs()) == 1 })
	ctx, cancel := context.WithTimeout(context.Background(), 0)
	defer cancel()
	if err := ts.Close(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Close: %v", err)
	}
	if err := c.awaitEnd(); err == nil {
		t.Error("the stream ended without an error")
	}
}

// When many cameras send concurrently, each frame must get its own answer.
func TestInspectManyStreams(t *testing.T) {
	const cameras, frames = 40, 25
	ts := startServer(t, nil)
	ts.pipeline.hook = func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		a := newAnswer(job, inspection.Fail, inspection.ReasonDefect)
		a.Judgement.Detail = string(job.Frame.Image.Data.Bytes())
		return a, nil
	}
	var wg sync.WaitGroup
	for i := range cameras {
		c := ts.dial(t, fmt.Sprintf("cam-%d", i))
		wg.Go(func() {
			got := map[uint64]string{}
			credits := int(c.welcome.Credits)
			for seq := uint64(1); seq <= frames; {
				for ; credits > 0 && seq <= frames; seq, credits = seq+1, credits-1 {
					c.sendFrame(seq, fmt.Appendf(nil, "image %d of camera %d %s", seq, i, strings.Repeat("-", 3000)))
				}
				a := c.recvAnswer()
				got[a.Seq] = a.Judgement.Detail
				credits++
			}
			for len(got) < frames {
				a := c.recvAnswer()
				got[a.Seq] = a.Judgement.Detail
			}
			for seq, detail := range got {
				if want := fmt.Sprintf("image %d of camera %d ", seq, i); !strings.HasPrefix(detail, want) {
					t.Errorf("camera %d: frame %d was answered for %.30q", i, seq, detail)
				}
			}
		})
	}
	wg.Wait()
	if got := len(ts.pipeline.receivedJobs()); got != cameras*frames {
		t.Errorf("the pipeline saw %d frames, want %d", got, cameras*frames)
	}
}
