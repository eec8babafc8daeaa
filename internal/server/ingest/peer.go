package ingest

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Engine judges frames forwarded by other nodes. It neither records them nor forwards them again.
type Engine interface {
	inspection.Inspector
	// Prepared looks up a loaded recipe and model by their digests, or returns ErrNotReady.
	Prepared(recipe, model string) (*inspection.Recipe, inspection.ModelRef, error)
	// Forecast estimates the latency of a frame that arrives now.
	Forecast(job inspection.Job) inspection.Forecast
}

// PeerDeps are the dependencies of a PeerService.
type PeerDeps struct {
	Engine Engine
	Models Models
	State  PeerState
	Budget *Budget
	Writer PeerWriter // Writer is nil if there is no shared database.
	Drain  *transport.Drain
	Errors *apierror.Reporter
}

// PeerService judges frames for other nodes.
type PeerService struct {
	assayv1.UnsafePeerServiceServer
	node   string
	deps   PeerDeps
	frames *prometheus.CounterVec
}

// NewPeerService returns the PeerService for the named node, and registers its metric with reg.
func NewPeerService(node string, deps PeerDeps, reg prometheus.Registerer) *PeerService {
	with := promauto.With(reg)
	return &PeerService{
		node: node,
		deps: deps,
		frames: with.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_server_peer_frames_total",
			Help: "Frames that other nodes sent, by whether they were judged or refused here.",
		}, []string{"outcome"}),
	}
}

// Register adds the service to the gRPC server.
func (s *PeerService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterPeerServiceServer(server, s)
}

// Judge inspects one frame for another node. Problems with the frame or with this node are reported in the response,
// and only protocol violations return a gRPC error.
func (s *PeerService) Judge(rpc grpc.ClientStreamingServer[assayv1.InspectRequest, assayv1.JudgeResponse]) error {
	if peerProtocol := proto.ProtocolOf(rpc.Context()); peerProtocol != inspection.Protocol {
		return status.Errorf(codes.FailedPrecondition,
			"the caller has protocol %d and node %s has %d: upgrade the older one",
			peerProtocol, s.node, inspection.Protocol)
	}
	var up proto.Upstream
	if err := rpc.RecvMsg(&up); err != nil {
		return ignoreEOF(err)
	}
	received := time.Now()
	frame := up.Msg.GetFrame()
	image := s.deps.Budget.track(ownerOf(rpc.Context(), proto.ToKey(frame.GetJob().GetKey())), up.Image)
	defer image.Release()
	if frame.GetJob() == nil {
		return status.Error(codes.InvalidArgument,
			"the message is not a frame with a job: cameras call InspectionService.Inspect")
	}
	if frame.GetJob().GetLinkTest() {
		return rpc.SendAndClose(&assayv1.JudgeResponse{})
	}
	job := proto.ToJob(frame, image, received)
	answer := &assayv1.JudgeResponse{}
	digests := frame.GetJob()
	var err error
	job.Recipe, job.Model, err = s.deps.Engine.Prepared(digests.GetRecipeDigest(), digests.GetModelDigest())
	// Judge the frame if it has an image. A request without an image asks only for a latency estimate.
	if err == nil && image != nil {
		err = s.judge(rpc.Context(), job, answer)
	}
	if err != nil {
		answer.Outcome = &assayv1.JudgeResponse_Refusal{
			Refusal: &assayv1.Refusal{Reason: string(inspection.ReasonFor(err)), Detail: apierror.From(err).Message},
		}
	}
	if image != nil {
		s.countFrame(err)
	}
	answer.Forecast = proto.FromForecast(s.forecastNext(job))
	answer.Elapsed = proto.FromDuration(time.Since(received))
	return rpc.SendAndClose(answer)
}

// judge inspects a frame and stores the outcome in answer. It refuses the frame if the node is shutting down, or if
// the frame's camera exceeds its share of the image bytes in flight.
func (s *PeerService) judge(ctx context.Context, job inspection.Job, answer *assayv1.JudgeResponse) (err error) {
	if s.deps.Drain.Draining() {
		return fmt.Errorf("server: %w", inspection.ErrClosed)
	}
	if s.deps.Budget.exceeded(ownerOf(ctx, job.Frame.Key)) {
		return fmt.Errorf("%w: more image bytes are in flight than this node allows", inspection.ErrOverloaded)
	}
	if err := job.Frame.Validate(); err != nil {
		return err
	}
	var j inspection.Judgement
	err = s.deps.Errors.Recover(ctx, "Judge "+job.Frame.Key.String(), func() (err error) {
		j, err = s.deps.Engine.Inspect(ctx, job)
		return err
	})
	if err == nil {
		answer.Outcome = &assayv1.JudgeResponse_Judgement{Judgement: proto.FromJudgement(j)}
		answer.ReducedImage = j.Reduced
	}
	return err
}

// forecastNext estimates how long another frame would take if it arrived now. It assumes the same recipe and time limit
// as in job.
func (s *PeerService) forecastNext(job inspection.Job) inspection.Forecast {
	if job.Recipe == nil {
		return inspection.Forecast{}
	}
	if !job.Deadline.IsZero() {
		job.Deadline = time.Now().Add(job.Deadline.Sub(job.Received))
	}
	return s.deps.Engine.Forecast(job)
}

func (s *PeerService) countFrame(err error) {
	outcome := "judged"
	if err != nil {
		outcome = "refused"
	}
	s.frames.WithLabelValues(outcome).Inc()
}
