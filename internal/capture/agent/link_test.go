package agent

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/internal/capture/genicam/gvtest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Attach accepts the agent's control stream, and passes it to the test through s.attached.
func (s *agentFixture) Attach(stream assayv1.AgentService_AttachServer) error {
	stream.Send(&assayv1.AttachResponse{})
	select {
	case s.attached <- stream:
	case <-stream.Context().Done():
	}
	<-stream.Context().Done()
	return nil
}

// console is the node's end of an agent's control stream. Tests use it to send commands, as the web console would.
type console struct {
	assayv1.AgentService_AttachServer
}

func (s *agentFixture) console() console { return console{<-s.attached} }

// send sends a command for the camera named "top".
func (c console) send(command *assayv1.AgentCommand) error {
	command.Line = "l"
	command.Station = "s"
	command.Camera = "top"
	return c.Send(&assayv1.AttachResponse{Command: command})
}

// nextReply waits for the agent's next reply to a command. It returns nil if the stream has ended.
func (c console) nextReply() *assayv1.AgentReply {
	for {
		if m, err := c.Recv(); err != nil || m.GetReply() != nil {
			return m.GetReply()
		}
	}
}

func (c console) do(command *assayv1.AgentCommand) *assayv1.AgentReply {
	c.send(command)
	return c.nextReply()
}

func add(c *assayv1.NewCamera) *assayv1.AgentCommand {
	return &assayv1.AgentCommand{Action: &assayv1.AgentCommand_Add{Add: c}}
}

func change(c *assayv1.CameraChange) *assayv1.AgentCommand {
	return &assayv1.AgentCommand{Action: &assayv1.AgentCommand_Change{Change: c}}
}

func largestPreview() *assayv1.AgentCommand {
	request := &assayv1.PreviewCommand{Zoom: &assayv1.PixelRect{Width: 9999, Height: 9999}}
	return &assayv1.AgentCommand{Action: &assayv1.AgentCommand_Preview{Preview: request}}
}

func TestConsoleAddsChangesAndRemovesACameraWithoutAFile(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	device := gvtest.Start(t, gvtest.Config{})
	device.Set("GainAuto", 1)
	s := newAgentFixture(t)
	file := filepath.Join(s.dir, "cameras.yaml")
	cfg, err := LoadOrEmpty(file)
	if err != nil {
		t.Fatal(err)
	}
	s.run(cfg)
	c := s.console()
	expect := func(command *assayv1.AgentCommand, refusal string, inFile ...string) *assayv1.AgentReply {
		t.Helper()
		reply := c.do(command)
		text, _ := os.ReadFile(file)
		if (reply.Code == 0) != (refusal == "") || !strings.Contains(reply.Message, refusal) {
			t.Fatalf("%v: got %v, want the refusal %q", command, reply, refusal)
		}
		for _, want := range inFile {
			if !bytes.Contains(text, []byte(want)) {
				t.Fatalf("%v: the file lacks %q:\n%s", command, want, text)
			}
		}
		return reply
	}

	expect(add(&assayv1.NewCamera{Kind: "watch", Device: "/etc"}), "the folder is not empty")
	expect(add(&assayv1.NewCamera{Kind: "video", Device: "/etc"}), "use genicam")
	expect(add(&assayv1.NewCamera{Kind: "uvc", Device: "/etc/passwd"}), "no free USB camera")
	expect(add(&assayv1.NewCamera{Kind: "genicam", Device: device.Address()}), "", "view: top", "rate: 2")
	getSettings := &assayv1.AgentCommand{Action: &assayv1.AgentCommand_GetSettings{GetSettings: true}}
	if got := expect(getSettings, "").Settings; got.Exposure.Min != 20 || got.Exposure.Max != 1e6 ||
		!got.Gain.Automatic || got.Width.Step != 2 || fmt.Sprint(got.Triggers) != "[free software Line1]" {
		t.Errorf("got %v", got)
	}

	session := s.camera("top").Session
	expect(change(&assayv1.CameraChange{Gain: new(25.0)}), "use 0 to 24 dB")
	expect(change(&assayv1.CameraChange{NoSerial: new(true)}), "not a watched folder")
	if s.camera("top").Session != session {
		t.Error("a value out of range restarted the camera")
	}
	region := &assayv1.PixelRect{X: 8, Width: 32, Height: 16}
	reply := expect(change(&assayv1.CameraChange{Gain: new(6.0), Trigger: "software", Region: region}), "",
		"GainAuto: Off", "region: 32x16+8+0")
	if device.Get("Width") != 32 || device.Get("GainAuto") != 0 || !strings.Contains(reply.After, "Gain: 6") {
		t.Errorf("got the width %d and %v", device.Get("Width"), reply)
	}
	if got := expect(getSettings, "").Settings; got.Gain.Value != 6 || got.X.Value != 8 || got.Width.Max != 64 {
		t.Errorf("got %v", got)
	}

	// Use a width that is in range, but not a multiple of the camera's increment. The change then fails only when it is
	// applied to the camera.
	region.Width = 33
	expect(change(&assayv1.CameraChange{Region: region}), "so nothing was changed", "region: 32x16+8+0")
	expect(&assayv1.AgentCommand{Action: &assayv1.AgentCommand_Trigger{Trigger: true}}, "")
	s.await("the image", func() bool { return c.do(largestPreview()).GetPreview().GetWidth() == 32 })

	expect(&assayv1.AgentCommand{Action: &assayv1.AgentCommand_Remove{Remove: true}}, "", "cameras: {}")
	expect(getSettings, "not found")

	expect(add(&assayv1.NewCamera{Kind: "watch", Device: "new", NoSerial: true}), "", "no_serial: true")
	expect(change(&assayv1.CameraChange{NoSerial: new(false)}), "", "no_serial: false")
}

func TestConsoleLeavesAHandEditAndAReadOnlyFileAlone(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cameras.yaml")
	os.WriteFile(file, []byte("half an ed"), 0o444)
	for current, want := range map[string]string{"applied": "not in effect", "half an ed": "read-only"} {
		if err := replaceFile(file, []byte(current), []byte("next"), false); !strings.Contains(errorText(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestLinkAlsoServesAPeerWhileItsNodeIsCutOff(t *testing.T) {
	s := newAgentFixture(t)
	peer := newAgentFixture(t)
	s.start("")
	first := s.console()
	together := &assayv1.AttachResponse{Peers: []string{peer.addr}}
	first.Send(together)
	first.Send(&assayv1.AttachResponse{})
	second := peer.console()
	if first.do(largestPreview()) == nil || second.do(largestPreview()) == nil {
		t.Fatal("one side of the cut gets no reply")
	}
	first.Send(together)
	<-second.Context().Done()
}

func TestDefaultAddressIsLeftAloneIfOnlyCamerasNameNodes(t *testing.T) {
	const own = "a: {nodes: ['127.0.0.1:1'], watch: {dir: a}}"
	for text, want := range map[string]int{
		"cameras: {}":            1,
		"cameras: {" + own + "}": 1,
		"cameras: {" + own + ", b: {watch: {dir: b}}}":   2,
		"nodes: ['127.0.0.1:2']\ncameras: {" + own + "}": 2,
	} {
		s := newAgentFixture(t)
		cfg, err := Load(s.write("cameras.yaml", []byte("line: l\nstation: s\n"+text)))
		if err != nil {
			t.Fatal(err)
		}
		s.run(cfg)
		s.stop()
		if len(s.links) != want {
			t.Errorf("%s: got %d links, want %d", text, len(s.links), want)
		}
	}
}

func noise(side int) []byte {
	im := image.NewGray(image.Rect(0, 0, side, side))
	rand.NewChaCha8([32]byte{}).Read(im.Pix)
	var data bytes.Buffer
	png.Encode(&data, im)
	return data.Bytes()
}

// replyIsStalled reports whether gRPC flow control is blocking one of the agent's replies. It finds out by searching
// the goroutine stacks.
func replyIsStalled() bool {
	stacks := make([]byte, 4<<20)
	return slices.ContainsFunc(
		strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n"),
		func(s string) bool {
			return strings.Contains(s, "(*sender).") && strings.Contains(s, "writeQuota")
		},
	)
}

func TestFramesDoNotWaitForPreviews(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	s := newAgentFixture(t)
	s.start("top: {recipe: r, watch: {dir: top, poll: 10ms}}")
	c := s.console()
	part := noise(320)
	sent := 0
	inspect := func(while string) {
		for range 3 {
			sent++
			s.write(fmt.Sprintf("top/%d.png", sent), part)
			s.await("a verdict while "+while, func() bool { return s.camera("top").Verdicts["PASS"] == uint64(sent) })
		}
	}
	inspect("nobody looks")

	const asked = 2 * maxCommands
	s.rendering <- struct{}{}
	for range asked {
		c.send(largestPreview())
	}
	inspect("the renderer hangs")
	<-s.rendering

	s.await("a full link", replyIsStalled)
	inspect("the node reads no preview")

	var answered atomic.Int32
	go func() {
		for reply := c.nextReply(); reply != nil; reply = c.nextReply() {
			if len(reply.GetPreview().GetData()) > 320*320 {
				answered.Add(1)
			}
			c.send(largestPreview())
		}
	}()
	inspect("a viewer asks without a pause")
	s.await("previews", func() bool { return answered.Load() > 8 })
	if got := s.camera("top"); got.Lost != 0 || s.recorded("r") != sent {
		t.Errorf("got %+v and %d records of %d frames", got, s.recorded("r"), sent)
	}
}

// BenchmarkFramesBesidePreviews measures whether live previews delay inspection. It times each frame from the exposure
// to the verdict of a fake node. The previews are switched on and off in alternate rounds, so that both cases see the
// same machine load.
func BenchmarkFramesBesidePreviews(b *testing.B) {
	const viewers, framesInTurn = 8, 20
	pixels := make([]byte, 1280*960)
	rand.NewChaCha8([32]byte{}).Read(pixels)
	device := gvtest.Start(b, gvtest.Config{
		Width:      1280,
		Height:     960,
		PacketSize: 7500,
		Resend:     true,
		Frames:     func(int) (gvtest.Frame, bool) { return gvtest.Frame{Pixels: pixels}, true },
	})
	s := newAgentFixture(b)
	s.start("top: {recipe: r, genicam: {trigger: software, device: " + device.Address() + "}}")
	c := s.console()
	s.await("the camera", func() bool { return s.camera("top").State == camera.Streaming && s.camera("top").Connected })
	frames := uint64(0)
	measure := func(latencies []float64) []float64 {
		for range framesInTurn {
			time.Sleep(50 * time.Millisecond) // Simulate the time between two parts on a production line.
			frames++
			s.Trigger(b.Context(), "top")
			s.await("a verdict",
				func() bool { return len(s.camera("top").Recent) > 0 && s.camera("top").Recent[0].Seq >= frames })
			latencies = append(latencies, s.camera("top").Recent[0].Latency)
		}
		return latencies
	}
	var alone, beside []float64
	var previews atomic.Int64
	for b.Loop() {
		alone = measure(alone)
		var stop atomic.Bool
		done := make(chan struct{})
		go func() {
			defer close(done)
			scaled := &assayv1.AgentCommand{
				Action: &assayv1.AgentCommand_Preview{Preview: &assayv1.PreviewCommand{}},
			}
			for open := 0; !stop.Load() || open > 0; open-- {
				for ; open < viewers && !stop.Load(); open++ {
					c.send(scaled)
				}
				c.nextReply()
				previews.Add(1)
			}
		}()
		beside = measure(beside)
		stop.Store(true)
		<-done
	}
	for name, latencies := range map[string][]float64{"alone": alone, "beside": beside} {
		slices.Sort(latencies)
		b.ReportMetric(latencies[len(latencies)/2], name+"-p50-ms")
		b.ReportMetric(latencies[len(latencies)*95/100], name+"-p95-ms")
	}
	b.ReportMetric(float64(previews.Load()), "previews")
	b.ReportMetric(float64(s.camera("top").Lost), "lost")
}

func TestConsoleSetsTheTriggerOfAnIPCamera(t *testing.T) {
	t.Parallel()
	s := newAgentFixture(t)
	s.start("  top: {rtsp: {url: 'rtsp://127.0.0.1:1/live'}}")
	c := s.console()
	if reply := c.do(
		change(&assayv1.CameraChange{Trigger: "software"}),
	); !strings.Contains(
		reply.Message,
		"set delay",
	) {
		t.Errorf("a trigger without a delay: got %v", reply)
	}
	reply := c.do(change(&assayv1.CameraChange{Trigger: "software", Delay: durationpb.New(400 * time.Millisecond)}))
	if !strings.Contains(reply.After, "trigger: software\ndelay: 400ms") || !s.camera("top").Triggers {
		t.Errorf("got %v and %+v, want a triggered camera", reply, s.camera("top"))
	}
	reply = c.do(&assayv1.AgentCommand{Action: &assayv1.AgentCommand_Trigger{Trigger: true}})
	if !strings.Contains(reply.Message, "no picture") {
		t.Errorf("a trigger while the camera is away: got %v", reply)
	}
}
