package routing_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/cluster/routing"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// localEngine stands in for an inference.Engine with a queue.
type localEngine struct{ queueTime time.Duration }

func (e *localEngine) Forecast(inspection.Job) inspection.Forecast {
	return inspection.Forecast{Wait: e.queueTime, Takes: time.Minute, Each: time.Minute}
}

func (*localEngine) ForecastReduction(inspection.Job) (bytes int, f inspection.Forecast) { return 0, f }

func (*localEngine) Reduce(context.Context, inspection.Job) (inspection.Reduction, error) {
	return inspection.Reduction{}, inspection.ErrRefused
}

func (*localEngine) Devices() []inspection.DeviceStatus { return nil }

func (e *localEngine) Inspect(context.Context, inspection.Job) (inspection.Judgement, error) {
	return inspection.Judgement{Node: "node-a"}, nil
}

// idlePeer stands in for another node.
type idlePeer struct {
	assayv1.UnimplementedPeerServiceServer
}

func (idlePeer) Judge(call assayv1.PeerService_JudgeServer) error {
	request, err := call.Recv()
	if err != nil {
		return err
	}
	job := request.GetFrame().GetJob()
	j := inspection.Judgement{Node: "node-b"}
	j.Recipe.Digest = job.GetRecipeDigest()
	j.Model.Digest = job.GetModelDigest()
	return call.SendAndClose(&assayv1.JudgeResponse{
		Outcome: &assayv1.JudgeResponse_Judgement{Judgement: proto.FromJudgement(j)},
	})
}

// A router judges frames on the local node, unless another node would finish them sooner.
func Example() {
	ctx := context.Background()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	assayv1.RegisterPeerServiceServer(server, idlePeer{})
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()

	job := inspection.Job{
		Frame:  inspection.Frame{Image: inspection.Image{Data: inspection.NewBuffer(nil, []byte("an image"))}},
		Recipe: &inspection.Recipe{Digest: "recipe"},
		Model:  inspection.ModelRef{Digest: "model"},
	}
	peer := cluster.Member{Name: "node-b", ID: "b", GRPC: listener.Addr().String(), Protocol: inspection.Protocol}
	peer.Ready.Add(job.Recipe.Digest, job.Model.Digest)
	// A real node would pass Membership.Members here.
	members := func() []cluster.Member { return []cluster.Member{peer} }

	engine := &localEngine{}
	router := routing.NewRouter(engine, members, nil, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	defer func() { _ = router.Close(ctx) }()
	for _, queueTime := range []time.Duration{0, time.Hour} {
		engine.queueTime = queueTime
		j, err := router.Inspect(ctx, job)
		fmt.Printf("local queue %v: judged by %s, error %v\n", queueTime, j.Node, err)
	}
	// Output:
	// local queue 0s: judged by node-a, error <nil>
	// local queue 1h0m0s: judged by node-b, error <nil>
}
