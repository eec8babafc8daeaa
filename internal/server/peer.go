package server

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// peerService judges frames for other nodes.
type peerService struct {
	assayv1.UnimplementedPeerServiceServer
	srv *Server
}

// Judge reports problems with the frame or this node in the answer. Only protocol errors return a status.
func (p *peerService) Judge(rpc grpc.ClientStreamingServer[assayv1.InspectRequest, assayv1.JudgeResponse]) error {
	if theirs := proto.ProtocolOf(rpc.Context()); theirs != inspection.Protocol {
		return status.Errorf(
			codes.FailedPrecondition,
			"the caller has protocol %d and node %s has %d: upgrade the older one",
			theirs,
			p.srv.cfg.Node,
			inspection.Protocol,
		)
	}
	var up proto.Upstream
	if err := rpc.RecvMsg(&up); err != nil {
		return receiveError(err)
	}
	received := time.Now()
	image := p.srv.trackInFlight(ownerOf(rpc.Context()), up.Image)
	defer image.Release()
	frame := up.Msg.GetFrame()
	if frame.GetJob() == nil {
		return status.Error(
			codes.InvalidArgument,
			"the message is not a frame with a job: cameras call InspectionService.Inspect",
		)
	}
	job := proto.ToJob(frame, image, received)
	answer := &assayv1.JudgeResponse{}
	var err error
	if job.Recipe, job.Model, err = p.srv.deps.Peer.Prepared(
		frame.GetJob().GetRecipeDigest(),
		frame.GetJob().GetModelDigest(),
	); err == nil &&
		image != nil {
		err = p.judge(rpc.Context(), job, answer)
	}
	if err != nil {
		answer.Outcome = &assayv1.JudgeResponse_Refusal{
			Refusal: &assayv1.Refusal{Reason: string(inspection.ReasonFor(err)), Detail: toClientError(err).text},
		}
	}
	if image != nil {
		p.srv.metrics.forPeer(err)
	}
	answer.Forecast = proto.FromForecast(p.forecast(job))
	answer.Elapsed = proto.FromDuration(time.Since(received))
	return rpc.SendAndClose(answer)
}

// judge runs a frame through the engine, unless the node is draining or over its in-flight byte limit.
func (p *peerService) judge(ctx context.Context, job inspection.Job, answer *assayv1.JudgeResponse) (err error) {
	s := p.srv
	if s.isDraining() {
		return fmt.Errorf("server: %w", inspection.ErrClosed)
	}
	if s.budget.over() {
		return fmt.Errorf("%w: more image bytes are in flight than this node may hold", inspection.ErrOverloaded)
	}
	if err := job.Frame.Validate(); err != nil {
		return err
	}
	var j inspection.Judgement
	err = s.guard(ctx, "Judge "+job.Frame.Key.String(), func() (err error) {
		j, err = s.deps.Peer.Inspect(ctx, job)
		return err
	})
	if err == nil {
		answer.Outcome = &assayv1.JudgeResponse_Judgement{Judgement: proto.FromJudgement(j)}
	}
	return err
}

// forecast is the forecast of another frame like this one that comes now.
func (p *peerService) forecast(job inspection.Job) inspection.Forecast {
	if job.Recipe == nil {
		return inspection.Forecast{}
	}
	if !job.Deadline.IsZero() {
		job.Deadline = time.Now().Add(job.Deadline.Sub(job.Received))
	}
	return p.srv.deps.Peer.Forecast(job)
}

// CopyModel takes a version that another node has learned.
func (p *peerService) CopyModel(
	stream grpc.ClientStreamingServer[assayv1.PushModelRequest, assayv1.PushModelResponse],
) error {
	return (&modelService{srv: p.srv}).PushModel(stream)
}
