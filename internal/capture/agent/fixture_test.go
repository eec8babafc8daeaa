package agent

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// agentFixture contains a camera agent, the agent's directory and a fake node. The fake node answers every frame with
// PASS and acknowledges it as stored.
type agentFixture struct {
	assayv1.UnimplementedInspectionServiceServer
	assayv1.UnimplementedAgentServiceServer
	*Agent
	t testing.TB
	// attached delivers the agent's control stream, over which a test can send commands.
	attached  chan assayv1.AgentService_AttachServer
	dir, addr string
	nodeAway  atomic.Bool
	stop      func() error

	mu sync.Mutex
	// records counts the frames that the node received or that were reported as lost, by recipe name.
	records map[string]int
	views   sync.Map // views maps each recipe name to the view of the last frame with that recipe.
}

func newAgentFixture(t testing.TB) *agentFixture {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &agentFixture{t: t, dir: t.TempDir(), addr: listener.Addr().String(), records: map[string]int{}}
	s.attached = make(chan assayv1.AgentService_AttachServer)
	// Use a fixed flow-control window, so that the agent blocks when the node stops reading.
	const window = 64 << 10
	server := grpc.NewServer(grpc.StaticStreamWindowSize(window), grpc.MaxRecvMsgSize(16<<20))
	assayv1.RegisterAgentServiceServer(server, s)
	assayv1.RegisterInspectionServiceServer(server, s)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return s
}

func (s *agentFixture) Inspect(stream assayv1.InspectionService_InspectServer) error {
	for !s.nodeAway.Load() {
		request, err := stream.Recv()
		if err != nil {
			return nil
		}
		stream.Send(s.answer(request))
	}
	return status.Error(codes.Unavailable, "away")
}

func (s *agentFixture) answer(request *assayv1.InspectRequest) *assayv1.InspectResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	recorded := &assayv1.Recorded{}
	response := &assayv1.InspectResponse{Message: &assayv1.InspectResponse_Recorded{Recorded: recorded}}
	switch m := request.Message.(type) {
	case *assayv1.InspectRequest_Hello:
		terms := &assayv1.RecipeSummary{Name: m.Hello.Recipe, Ready: true, Budget: durationpb.New(time.Hour)}
		terms.Belt = testBelts[m.Hello.Recipe]
		response.Message = &assayv1.InspectResponse_Welcome{
			Welcome: &assayv1.Welcome{Credits: 4, Recipes: []*assayv1.RecipeSummary{terms}},
		}
	case *assayv1.InspectRequest_Frame:
		if m.Frame.ForBoxes {
			response.Message = &assayv1.InspectResponse_Boxes{Boxes: boxesFor(m.Frame.Header)}
			break
		}
		s.records[m.Frame.Header.Recipe]++
		s.views.Store(m.Frame.Header.Recipe, m.Frame.Header.View)
		response.Message = &assayv1.InspectResponse_Answer{Answer: &assayv1.Answer{
			Seq:      m.Frame.Header.Seq,
			Verdict:  assayv1.Verdict_VERDICT_PASS,
			Recorded: true,
		}}
	case *assayv1.InspectRequest_Dropped:
		s.records[m.Dropped.Recipe] += int(m.Dropped.LastSeq-m.Dropped.FirstSeq) + 1
		recorded.Dropped = []uint64{m.Dropped.FirstSeq}
	case *assayv1.InspectRequest_Announced:
		recorded.Announced = []uint64{m.Announced.Seq}
	}
	return response
}

func (s *agentFixture) recorded(recipe string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.records[recipe]
}

func (s *agentFixture) viewOf(recipe string) any {
	view, _ := s.views.Load(recipe)
	return view
}

func (s *agentFixture) write(name string, data []byte) string {
	file := filepath.Join(s.dir, name)
	os.MkdirAll(filepath.Dir(file), 0o755)
	os.WriteFile(filepath.Join(s.dir, "part"), data, 0o644)
	if err := os.Rename(filepath.Join(s.dir, "part"), file); err != nil {
		s.t.Fatal(err)
	}
	return file
}

func (s *agentFixture) writeImage(name string) {
	var data bytes.Buffer
	png.Encode(&data, image.NewGray(image.Rect(0, 0, 8, 8)))
	s.write(name, data.Bytes())
}

func (s *agentFixture) configure(cameras string) string {
	return s.write("cameras.yaml", []byte("nodes: ['"+s.addr+"']\nline: l\nstation: s\ncameras: {"+cameras+"}"))
}

func (s *agentFixture) load(cameras string) *Config {
	cfg, err := Load(s.configure(cameras))
	if err != nil {
		s.t.Fatal(err)
	}
	return cfg
}

func (s *agentFixture) start(cameras string) {
	s.run(s.load(cameras))
}

func (s *agentFixture) run(cfg *Config) {
	s.Agent = New(cfg, Client{Nodes: []string{s.addr}}, slog.New(slog.NewTextHandler(s.t.Output(), nil)))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	s.stop = sync.OnceValue(func() error {
		cancel()
		return <-done
	})
	s.t.Cleanup(func() { s.stop() })
}

func (s *agentFixture) camera(name string) CameraStatus {
	if r, err := s.findRunner(name); err == nil {
		return r.status()
	}
	return CameraStatus{}
}

func (s *agentFixture) await(what string, done func() bool) {
	s.t.Helper()
	poll.Until(s.t, what, func() error {
		if !done() {
			return fmt.Errorf("the status is %+v", s.Status())
		}
		return nil
	})
}
