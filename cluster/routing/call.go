package routing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// reply is what another node says of a frame.
type reply struct {
	judgement inspection.Judgement
	refusal   inspection.Reason // why there is no judgement; empty: there is one, or it was a question
	detail    string
	next      inspection.Forecast // of another frame like this one
	took      time.Duration       // at the other node
}

// peer is a connection to another node. It may be used by many goroutines.
type peer interface {
	// judge sends a frame, or with ask only the question when such a frame would be judged. reserve is the expected
	// network latency. An error means that the node did not answer.
	judge(ctx context.Context, job inspection.Job, reserve time.Duration, ask bool) (reply, error)
	Close() error
}

// connection is a peer over gRPC.
type connection struct{ *grpc.ClientConn }

func dial(t cluster.Transport, to cluster.Member) (peer, error) {
	conn, err := t.Connect(to)
	if err != nil {
		return nil, err
	}
	return connection{conn}, nil
}

func (c connection) judge(
	ctx context.Context,
	job inspection.Job,
	reserve time.Duration,
	ask bool,
) (r reply, err error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	call, err := assayv1.NewPeerServiceClient(c).Judge(proto.WithProtocol(ctx, inspection.Protocol))
	if err != nil {
		return r, err
	}
	up := &proto.Upstream{
		Msg: &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: proto.FromJob(job, reserve)}},
	}
	if !ask {
		up.Image = job.Frame.Image.Data
	}
	if err := call.SendMsg(up); err != nil && !errors.Is(err, io.EOF) { // after EOF the answer says why
		return r, err
	}
	answer, err := call.CloseAndRecv()
	if err != nil {
		return r, err
	}
	r = reply{
		refusal: inspection.Reason(answer.GetRefusal().GetReason()),
		detail:  answer.GetRefusal().GetDetail(),
		next:    proto.ToForecast(answer.GetForecast()),
		took:    proto.ToDuration(answer.GetTook()),
	}
	switch {
	case ask || r.refusal != "":
		return r, nil
	case answer.GetJudgement() == nil:
		return r, errors.New("the answer holds neither a judgement nor a refusal")
	}
	r.judgement, err = withLocalRefs(proto.ToJudgement(answer.GetJudgement()), job)
	return r, err
}

// withLocalRefs gives a judgement this node's references: one digest may have several revisions.
func withLocalRefs(j inspection.Judgement, job inspection.Job) (inspection.Judgement, error) {
	if j.Recipe.Digest != job.Recipe.Digest || j.Model.Digest != job.Model.Digest {
		return inspection.Judgement{}, fmt.Errorf(
			"judged by recipe %.12s… and model %.12s…, asked for %.12s… and %.12s…",
			j.Recipe.Digest,
			j.Model.Digest,
			job.Recipe.Digest,
			job.Model.Digest,
		)
	}
	// clocks differ too
	j.Recipe = job.Recipe.Ref()
	j.Model = job.Model
	j.At = time.Now()
	return j, nil
}
