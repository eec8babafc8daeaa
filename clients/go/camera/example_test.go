package camera_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A camera sends one frame and acts on its verdict.
func Example() {
	addr, stop := startExampleNode()
	defer stop()

	cfg := camera.DefaultStream()
	cfg.Addrs = []string{addr}
	cfg.Line = "line-1"
	cfg.Station = "aoi"
	cfg.Camera = "top"
	cfg.Recipe = "board"
	stream, err := camera.NewStream(cfg, nil)
	if err != nil {
		panic(err)
	}
	ctx := context.Background()
	defer stream.Close(ctx)

	pixels := inspection.NewBuffer(nil, make([]byte, 64*48))
	defer pixels.Release()
	ticket, err := stream.Send(ctx, inspection.Frame{
		Serial: "SN-1",
		Budget: time.Minute,
		Image: inspection.Image{
			Format:      inspection.FormatRaw,
			PixelFormat: inspection.Mono8,
			Width:       64,
			Height:      48,
			Data:        pixels,
		},
	})
	if err != nil {
		panic(err)
	}

	outcome, err := ticket.Verdict(ctx)
	if err != nil {
		panic(err)
	}
	fmt.Println(outcome.Frame.Serial, outcome.Verdict)
	// Output: SN-1 PASS
}

// exampleNode stands in for assayd. It passes every frame.
type exampleNode struct {
	assayv1.UnimplementedInspectionServiceServer
}

func startExampleNode() (addr string, stop func()) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	server := grpc.NewServer()
	assayv1.RegisterInspectionServiceServer(server, exampleNode{})
	go func() { _ = server.Serve(listener) }()
	return listener.Addr().String(), server.Stop
}

func (exampleNode) Inspect(rpc grpc.BidiStreamingServer[assayv1.InspectRequest, assayv1.InspectResponse]) error {
	for {
		request, err := rpc.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		var response assayv1.InspectResponse
		switch {
		case request.GetHello() != nil:
			response.Message = &assayv1.InspectResponse_Welcome{Welcome: &assayv1.Welcome{Credits: 1}}
		case request.GetFrame() != nil:
			answer := inspection.Answer{Verdict: inspection.Pass, Recorded: true}
			answer.Key.Seq = request.GetFrame().GetHeader().GetSeq()
			response.Message = &assayv1.InspectResponse_Answer{Answer: proto.FromAnswer(answer)}
		default:
			continue
		}
		if err := rpc.Send(&response); err != nil {
			return err
		}
	}
}
