package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/synthetic"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// How often the other stations of the cluster demo ask the interlock, and measure a board.
const (
	interlockInterval  = 50 * time.Millisecond
	inspectionInterval = 4 * time.Second
)

// otherStation has its camera at a node that is not killed. It measures good boards, and asks for the last one all the
// time.
type otherStation struct {
	name      string
	source    *synthetic.Source
	stream    *camera.Stream
	parts     assayv1.PartServiceClient
	serial    atomic.Pointer[string]
	latencies []time.Duration // each from the first question until the yes
}

// withOtherStations calls run while a station works at each of the nodes, and returns how long each of their yeses
// took.
func withOtherStations(
	ctx context.Context,
	a *cli.App,
	nodes childNodes,
	run func(context.Context) error,
) (latencies []time.Duration, err error) {
	if len(nodes) == 0 {
		return nil, run(ctx)
	}
	s := &otherStation{name: fmt.Sprint("other-", len(nodes))}
	good := synthetic.DefaultSource(synthetic.SetDemo, 100_000)
	good.First = len(nodes) * 100_000 // its own serials, because a defect counts at every station with the recipe
	good.Series.Schedule = []synthetic.Flaws{{}}
	if s.source, err = synthetic.NewSource(good); err != nil {
		return nil, err
	}
	defer s.source.Close()
	conn, err := nodes[0].Dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	s.parts = assayv1.NewPartServiceClient(conn)
	flags := cli.CameraFlags{
		Nodes:          []string{nodes[0].GRPC},
		Line:           "demo",
		Station:        s.name,
		Camera:         "cam-1",
		Recipe:         "demo-board",
		ConnectTimeout: demo.FrameTimeout,
	}
	if s.stream, err = a.OpenStream(ctx, flags, nil); err != nil {
		return nil, err
	}
	defer func() {
		err = errors.Join(err, cli.CloseStream(ctx, s.stream, demo.FrameTimeout))
	}()
	if err := s.inspectUntilPass(ctx); err != nil {
		return nil, err
	}
	if err := s.awaitInterlock(ctx); err != nil {
		return nil, err
	}
	done := make(chan struct{})
	var work sync.WaitGroup
	var asked, measured error
	work.Go(func() {
		asked = repeatUntil(ctx, done, interlockInterval, s.awaitInterlock)
	})
	work.Go(func() {
		measured = repeatUntil(ctx, done, inspectionInterval, s.inspectUntilPass)
	})
	latencies, err = withOtherStations(ctx, a, nodes[1:], run)
	close(done)
	work.Wait()
	return append(latencies, s.latencies...), cmp.Or(err, asked, measured)
}

func repeatUntil(ctx context.Context, done <-chan struct{}, pause time.Duration, do func(context.Context) error) error {
	for {
		select {
		case <-done:
			return nil
		case <-time.After(pause):
		}
		if err := do(ctx); err != nil {
			return err
		}
	}
}

// inspectUntilPass sends boards until one is PASS: the model may make a false call.
func (s *otherStation) inspectUntilPass(ctx context.Context) error {
	const tries = 10
	for range tries {
		acquisition, err := s.source.Next(ctx)
		if err != nil {
			return err
		}
		acquisition.Frame.Budget = demo.FrameTimeout
		t, err := s.stream.Send(ctx, acquisition.Frame)
		acquisition.Frame.Image.Data.Release()
		if err != nil {
			return err
		}
		o, err := t.Settled(ctx)
		if err != nil {
			return err
		}
		if o.Verdict == inspection.Pass {
			s.serial.Store(&o.Frame.Serial)
			return nil
		}
	}
	return &cli.CheckError{Reason: fmt.Sprintf("none of %d good boards passed at station %s", tries, s.name)}
}

// awaitInterlock waits for a yes. Refusals count as time, so a slow machine shows in the figure and does not fail the
// demo.
func (s *otherStation) awaitInterlock(ctx context.Context) error {
	began := time.Now()
	req := &assayv1.CheckInterlockRequest{
		Line:    "demo",
		Station: s.name,
		Serial:  *s.serial.Load(),
	}
	err := pollUntil(ctx, "a good part may leave station "+s.name, func(ctx context.Context) (bool, error) {
		resp, err := s.parts.CheckInterlock(ctx, req)
		if err == nil && !resp.GetAllowed() {
			err = errors.New(resp.GetDetail())
		}
		return resp.GetAllowed(), err
	})
	s.latencies = append(s.latencies, time.Since(began))
	return err
}

// outage kills the node that holds the camera's stream at one trigger, and starts it again as many triggers later.
type outage struct {
	out            io.Writer
	nodes          childNodes
	killAt, killed int
}

func (o *outage) onTrigger(ctx context.Context, trigger int) (err error) {
	if trigger == o.killAt {
		if o.killed, err = o.nodes.findStreamHolder(ctx); err != nil {
			return err
		}
		o.nodes[o.killed].Kill()
		fmt.Fprintf(o.out, "%s holds the camera's stream and has not answered yet: SIGKILL.\n", nodeName(o.killed))
	}
	if trigger != 2*o.killAt {
		return nil
	}
	fmt.Fprintf(o.out, "%s is started again.\n", nodeName(o.killed))
	return o.nodes[o.killed].Restart()
}
