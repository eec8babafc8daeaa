package benchmarks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/localport"
	"github.com/assay-vision/assay/proto"
)

// forwardingLatency measures the latency that forwarding adds, relative to a bare gRPC call with the same payload.
func forwardingLatency(ctx context.Context, s *suite) error {
	// The first node is so slow that it forwards every frame to the second.
	nodes, stopAll, err := s.startCluster(ctx, 10*sampleDelay, sampleDelay)
	defer stopAll()
	if err != nil {
		return err
	}
	bare, end, err := s.bareCalls(ctx)
	if err != nil {
		return err
	}
	defer end()
	// Send frames to the two nodes alternately. Noise on the host then affects both nodes equally, and no two frames
	// are inspected at the same time.
	const perSecond = 10
	length := 2 * s.Unit
	var cameras [2]*loadgen.Client
	defer func() { closeClients(cameras[:]) }()
	var tables [2]loadgen.Schedule
	for i, n := range nodes {
		if cameras[i], err = n.dialTCP(ctx, clusterModel, 1); err != nil {
			return err
		}
		for at := time.Duration(i) * time.Second / (2 * perSecond); at < length; at += time.Second / perSecond {
			tables[i] = append(tables[i], loadgen.Arrival{At: at, FrameIndex: len(tables[i])})
		}
	}
	p50 := func() (forwarded, direct runResult, err error) {
		var directErr error
		var work sync.WaitGroup
		work.Go(func() {
			direct, directErr = measure(ctx, nodes[1], length, func() ([]loadgen.Outcome, error) {
				return cameras[1].RunOpenLoop(ctx, tables[1], clusterOptions())
			})
		})
		forwarded, err = measure(ctx, nodes[0], length, func() ([]loadgen.Outcome, error) {
			return cameras[0].RunOpenLoop(ctx, tables[0], clusterOptions())
		})
		work.Wait()
		return forwarded, direct, errors.Join(err, directErr)
	}
	if _, _, err := p50(); err != nil { // warm up, because a node does not forward its first frames
		return err
	}
	return s.forwardingRow(ctx, nodes[1], p50, func() (time.Duration, error) {
		return bare(s.Unit, perSecond)
	})
}

// closeClients closes the clients that are not nil.
func closeClients(clients []*loadgen.Client) {
	for _, c := range clients {
		if c != nil {
			_ = c.Close()
		}
	}
}

// forwardingRow measures the extra latency of forwarding a frame to peer, and adds a row to the report. As a baseline,
// it times plain gRPC calls before and after each measurement.
func (s *suite) forwardingRow(
	ctx context.Context,
	peer *nodeProcess,
	p50 func() (forwarded, direct runResult, err error),
	bare func() (time.Duration, error),
) error {
	var pairs []pair
	var added []float64
	before, err := bare()
	for range s.Pairs {
		if err != nil {
			return err
		}
		judged, err := peer.metric(ctx, "assay_server_peer_frames_total")
		if err != nil {
			return err
		}
		forwarded, direct, err := p50()
		if err != nil {
			return err
		}
		now, err := peer.metric(ctx, "assay_server_peer_frames_total")
		if err != nil {
			return err
		}
		after, err := bare()
		if err != nil {
			return err
		}
		p := pair{
			figure: ms(forwarded.report.P50 - direct.report.P50),
			before: ms(before),
			after:  ms(after),
		}
		p.fault = cmp.Or(
			forwarded.answerFaults(),
			direct.answerFaults(),
			lagFault(forwarded.report),
			lagFault(direct.report),
		)
		if sent := int(now - judged); p.fault == "" && sent < forwarded.report.Frames*9/10 {
			p.fault = fmt.Sprintf("the other node judged %d of %d frames", sent, forwarded.report.Frames)
		}
		pairs = append(pairs, p)
		added = append(added, p.figure)
		before = after
	}
	j := summarize(pairs, ratio)
	row := newRow(idForwardingLatency, "p50 more when another node judges / a bare gRPC call with the same 49 kB",
		Bar{Guard: 2.5, AtMost: true}, "", j)
	row.Raw = fmt.Sprintf("%.2f ms", j.raw.Median)
	row.note("p50 more: %.2f ms", spreadOf(added).Median)
	s.add(row)
	return nil
}

// bareCalls sets up a baseline for the cost of a plain gRPC call. It starts a server process that discards frames, and
// returns two functions:
//   - bare calls the server at the given rate, and returns the median duration of a call.
//   - end stops the server.
func (s *suite) bareCalls(
	ctx context.Context,
) (bare func(length time.Duration, perSecond int) (time.Duration, error), end func(), err error) {
	if s.Helper == "" {
		return nil, nil, errors.New("there is no program that receives")
	}
	port, err := localport.Reserve()
	if err != nil {
		return nil, nil, err
	}
	address := port.Addr()
	receiver := exec.CommandContext(ctx, s.Helper, "-receive", address)
	receiver.Stderr = os.Stderr
	receiver.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := receiver.Start(); err != nil {
		return nil, nil, fmt.Errorf("start %s: %w", s.Helper, err)
	}
	conn, err := proto.Connect(address, proto.DialOptions()...)
	end = func() {
		if conn != nil {
			_ = conn.Close()
		}
		_ = receiver.Process.Kill()
		_ = receiver.Wait()
	}
	if err != nil {
		end()
		return nil, nil, err
	}
	frame := blankFrame(3 * 128 * 128)
	return func(length time.Duration, perSecond int) (time.Duration, error) {
		var took []time.Duration
		tick := time.NewTicker(time.Second / time.Duration(perSecond))
		defer tick.Stop()
		for begin := time.Now(); time.Since(begin) < length; <-tick.C {
			at := time.Now()
			if err := bareCall(ctx, conn, frame); err != nil {
				return 0, err
			}
			took = append(took, time.Since(at))
		}
		slices.Sort(took)
		return stats.Quantile(took, 0.5), nil
	}, end, nil
}
