package routing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// reply is another node's answer to a forwarded frame, or to a request for a forecast.
type reply struct {
	judgement inspection.Judgement
	// refusal is the reason why the peer declined the request. It is empty if the peer accepted.
	refusal inspection.Reason
	detail  string
	// forecast is the peer's estimate of how soon it could finish another frame with the same recipe and model.
	forecast inspection.Forecast
	took     time.Duration // processing time on the peer
}

// peer is a connection to another node. It is safe for concurrent use.
type peer interface {
	// judge asks the node to inspect a frame. If probeOnly is set, judge sends no image and only asks how long the
	// inspection would take. The argument `reserve` is the time to set aside for network latency. An error means that
	// the node gave no valid answer.
	judge(ctx context.Context, job inspection.Job, reserve time.Duration, probeOnly bool) (reply, error)
	// sendPadding sends the given number of meaningless bytes, and waits for the node to confirm them.
	sendPadding(ctx context.Context, bytes int) error
	Close() error
}

// grpcPeer implements peer over a gRPC connection.
type grpcPeer struct {
	*grpc.ClientConn
	// writing is a semaphore that lets one large image be written at a time. HTTP/2 would interleave the images, so on a
	// busy link all of them would arrive as late as the last one.
	writing chan struct{}
}

func dial(t cluster.Transport, to cluster.Member) (peer, error) {
	conn, err := t.Connect(to)
	if err != nil {
		return nil, err
	}
	return grpcPeer{conn, make(chan struct{}, 1)}, nil
}

func (c grpcPeer) judge(
	ctx context.Context,
	job inspection.Job,
	reserve time.Duration,
	probeOnly bool,
) (r reply, err error) {
	var image *inspection.Buffer
	if !probeOnly {
		image = job.Frame.Image.Data
	}
	answer, err := c.call(ctx, proto.FromJob(job, reserve), image)
	if err != nil {
		return r, err
	}
	r = reply{
		refusal:  inspection.Reason(answer.GetRefusal().GetReason()),
		detail:   answer.GetRefusal().GetDetail(),
		forecast: proto.ToForecast(answer.GetForecast()),
		took:     proto.ToDuration(answer.GetElapsed()),
	}
	switch {
	case probeOnly || r.refusal != "":
		return r, nil
	case answer.GetJudgement() == nil:
		return r, errors.New("the answer contains neither a judgement nor a refusal")
	}
	r.judgement, err = withLocalRefs(proto.ToJudgement(answer.GetJudgement()), job)
	r.judgement.Reduced = answer.GetReducedImage()
	return r, err
}

func (c grpcPeer) sendPadding(ctx context.Context, bytes int) error {
	_, err := c.call(
		ctx,
		&assayv1.Frame{Job: &assayv1.Job{LinkTest: true}},
		inspection.NewBuffer(nil, make([]byte, bytes)),
	)
	return err
}

// call makes one call of PeerService.Judge. The image may be nil.
func (c grpcPeer) call(
	ctx context.Context,
	f *assayv1.Frame,
	image *inspection.Buffer,
) (*assayv1.JudgeResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	written := func() {}
	if image.Len() > linkTestBytes {
		select {
		case c.writing <- struct{}{}:
			written = sync.OnceFunc(func() { <-c.writing })
			defer written()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	call, err := assayv1.NewPeerServiceClient(c).Judge(proto.WithProtocol(ctx, inspection.Protocol))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNotSent, err)
	}
	// gRPC releases its reference to this buffer when it has written the last byte.
	sent := inspection.NewBuffer(func() {
		image.Release()
		written()
	}, image.Ref().Bytes())
	request := &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: f}}
	err = call.SendMsg(&proto.Upstream{Msg: request, Image: sent})
	sent.Release()
	// Ignore io.EOF from SendMsg, because CloseAndRecv then returns the real error.
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return call.CloseAndRecv()
}

// withLocalRefs adapts a judgement from another node for recording on this one. It checks that the peer used the job's
// recipe and model, by comparing digests. It then substitutes this node's references to them, because revision numbers
// can differ between nodes.
func withLocalRefs(j inspection.Judgement, job inspection.Job) (inspection.Judgement, error) {
	if j.Recipe.Digest != job.Recipe.Digest || j.Model.Digest != job.Model.Digest {
		return inspection.Judgement{}, fmt.Errorf(
			"judged by recipe %.12s… and model %.12s…, asked for %.12s… and %.12s…",
			j.Recipe.Digest, j.Model.Digest, job.Recipe.Digest, job.Model.Digest,
		)
	}
	// The peer's revision numbers and clock may differ from this node's.
	j.Recipe = job.Recipe.Ref()
	j.Model = job.Model
	j.At = time.Now()
	return j, nil
}
