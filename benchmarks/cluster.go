package benchmarks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/proto"
)

// Nodes of these benchmarks sleep for most of a frame, so that two cores hold four of them: what is measured is who
// gets which frame.
const (
	sampleDelay  = 40 * time.Millisecond // of a sample, on the fastest node
	nodeThreads  = 2
	clusterModel = "conv1"      // 128 x 128 px in colour, raw: 49 kB a frame
	localRecipe  = "conv1-stay" // the same for frames that stay at the node where they enter
)

// maxClusterLag is how late the generator may be, at the 99th percentile, before a run is void: a quarter of the
// shortest frame. Of frames that take 40 ms and more, loadgen.LagLimit would void runs that it cannot have changed.
const maxClusterLag = sampleDelay / 4

// lagFault says that the generator was late, or "".
func lagFault(r loadgen.Report) string {
	if r.LagP99 <= maxClusterLag {
		return ""
	}
	return fmt.Sprintf("the generator was late: p99 %.1f ms, at most %.0f", ms(r.LagP99), ms(maxClusterLag))
}

func clusterNotes() map[string]string {
	return map[string]string{
		"nodes": fmt.Sprintf(
			"each has %d threads, runs a small network and then sleeps %v a frame; the slower ones sleep longer",
			nodeThreads,
			sampleDelay,
		),
		"client":    "internal/loadgen in the benchmark's process, on the same cores, over loopback TCP",
		"generator": generatorNote(),
		"void": fmt.Sprintf(
			"a pair is void when the comparison before and after it differs by more than 10 %% of the smaller, "+
				"or the generator's p99 lag is above %v",
			maxClusterLag,
		),
	}
}

// nodeCapacity is what a node judges a second whose samples sleep for so long.
func nodeCapacity(delay time.Duration) float64 { return nodeThreads / delay.Seconds() }

// startCluster starts a PostgreSQL and nodes that share it, each with its delay. stop ends them, also after an error.
func (s *suite) startCluster(
	ctx context.Context,
	delays ...time.Duration,
) (nodes []*nodeProcess, stop func(), err error) {
	if s.FailpointProgram == "" {
		return nil, func() {}, errNoFailpoints
	}
	database, err := pgserver.Start(ctx)
	if err != nil {
		return nil, func() {}, err
	}
	nodes, err = s.startNodes(ctx, database, delays)
	return nodes, func() {
		for _, n := range nodes {
			n.stop()
		}
		_ = database.Close()
	}, err
}

// writeClusterRecipes writes a node's recipes. localRecipe differs from node to node, so no other node takes its
// frames.
func writeClusterRecipes(dir string, node int) error {
	const text = "name: %s\nmodel: %s\nreport_at: %v\nbudget: 60s\nfallback: REVIEW\nkeep: {pass: none}\n" +
		"classes:\n  \"*\": {ignore: true}\n%s"
	err := os.MkdirAll(dir, 0o750)
	for name, comment := range map[string]string{clusterModel: "", localRecipe: fmt.Sprintf("# node %d\n", node)} {
		recipe := fmt.Appendf(nil, text, name, clusterModel, reportAt, comment)
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name+".yaml"), recipe, 0o600))
	}
	return err
}

func (s *suite) startNodes(
	ctx context.Context,
	database *pgserver.Server,
	delays []time.Duration,
) (nodes []*nodeProcess, err error) {
	dir := filepath.Join(s.Dir, s.id)
	join := ""
	for i, delay := range delays {
		recipes := filepath.Join(dir, fmt.Sprint("recipes-", i))
		if err := writeClusterRecipes(recipes, i); err != nil {
			return nodes, err
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nodes, err
		}
		gossip := l.Addr().String()
		_ = l.Close()
		if join == "" {
			join = gossip
		}
		c := nodeConfig{
			program: s.FailpointProgram,
			dir:     filepath.Join(dir, fmt.Sprint(i)),
			recipes: recipes,
			models:  s.Models,
			env:     []string{"ASSAY_FAILPOINT=sleep:" + delay.String()},
			overrides: []string{
				fmt.Sprintf("node.name=node-%d", i+1),
				"listen.cluster=" + gossip,
				"cluster.join=" + join,
				fmt.Sprint("inference.threads=", nodeThreads),
				"inference.measure=0",
			},
		}
		c.overrides = append(c.overrides, "cluster.local_ca_file="+filepath.Join(dir, "local-ca.pem"),
			"record.url="+database.URL("postgres"), "record.password_file="+database.PasswordFile())
		if err := os.MkdirAll(c.dir, 0o750); err != nil {
			return nodes, err
		}
		n, err := startNodeProcess(ctx, c)
		if err != nil {
			return nodes, err
		}
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		for {
			members, err := n.metric(ctx, "assay_cluster_members")
			if err == nil && int(members) == len(delays)-1 {
				break
			}
			if !syncutil.Sleep(ctx, 100*time.Millisecond) {
				return nodes, errors.Join(ctx.Err(), err)
			}
		}
	}
	return nodes, nil
}

func clusterOptions() loadgen.Options {
	return loadgen.Options{Frames: paintedFrames(128, 3), Margin: time.Millisecond}
}

// clusterScaling measures the frames/s of four nodes whose frames all enter at one, over four times those of one.
func clusterScaling(ctx context.Context, s *suite) error {
	nodes, stopAll, err := s.startCluster(ctx, sampleDelay, sampleDelay, sampleDelay, sampleDelay)
	defer stopAll()
	if err != nil {
		return err
	}
	busy := func(recipe string, nodesBusy int) (runResult, error) {
		c, err := nodes[0].dialTCP(ctx, recipe, 8)
		if err != nil {
			return runResult{}, err
		}
		defer c.Close()
		o := clusterOptions()
		o.Window = 3 * nodeThreads * nodesBusy
		return measure(ctx, nodes[0], s.Unit, func() ([]loadgen.Outcome, error) {
			return c.RunClosedLoop(ctx, s.Unit, o)
		})
	}
	rate := func(r runResult) float64 { return r.rate }
	var pairs []pair
	before, err := busy(localRecipe, 1)
	for range s.Pairs {
		if err != nil {
			return err
		}
		all, err := busy(clusterModel, len(nodes))
		if err != nil {
			return err
		}
		after, err := busy(localRecipe, 1)
		if err != nil {
			return err
		}
		pairs = append(pairs, all.pairWith(before, after, rate))
		before = after
	}
	j := summarize(pairs, func(figure, raw float64) float64 {
		return figure / (float64(len(nodes)) * raw)
	})
	row := newRow(
		idClusterScaling,
		"4 nodes, all frames enter at one / 4 x one node, all busy",
		Bar{Limit: 0.96},
		"",
		j,
	)
	row.Raw = fmt.Sprintf("%.1f frames/s", j.raw.Median)
	s.add(row)
	return nil
}

// forwardingLatency measures the latency that forwarding adds, over that of a bare gRPC call with the same bytes.
func forwardingLatency(ctx context.Context, s *suite) error {
	// whatever enters at the first is judged by the second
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
	// Frames enter at both in turn, so that whoever else uses the machine makes both slower, and no two are judged at a
	// time.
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
			direct, directErr = measure(
				ctx,
				nodes[1],
				length,
				func() ([]loadgen.Outcome, error) {
					return cameras[1].RunOpenLoop(ctx, tables[1], clusterOptions())
				},
			)
		})
		forwarded, err = measure(
			ctx,
			nodes[0],
			length,
			func() ([]loadgen.Outcome, error) {
				return cameras[0].RunOpenLoop(ctx, tables[0], clusterOptions())
			},
		)
		work.Wait()
		return forwarded, direct, errors.Join(err, directErr)
	}
	if _, _, err := p50(); err != nil { // the first frames are judged at home: nobody knows the other one yet
		return err
	}
	return s.forwardingRow(ctx, nodes[1], p50, func() (time.Duration, error) {
		return bare(s.Unit, perSecond)
	})
}

// closeClients closes those that were opened.
func closeClients(clients []*loadgen.Client) {
	for _, c := range clients {
		if c != nil {
			_ = c.Close()
		}
	}
}

// forwardingRow measures what forwarding to peer adds, each time between two runs of bare calls.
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
	row := newRow(
		idForwardingLatency,
		"p50 more when another node judges / a bare gRPC call with the same 49 kB",
		Bar{Limit: 2.5, AtMost: true},
		"",
		j,
	)
	row.Raw = fmt.Sprintf("%.2f ms", j.raw.Median)
	row.note("p50 more: %.2f ms", spreadOf(added).Median)
	s.add(row)
	return nil
}

// bareCalls starts a process that takes frames and drops them. The function that it returns calls it so often a second
// for a while, and gives the median time of a call.
func (s *suite) bareCalls(
	ctx context.Context,
) (bare func(length time.Duration, perSecond int) (time.Duration, error), end func(), err error) {
	if s.Receiver == "" {
		return nil, nil, errors.New("there is no program that receives")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	address := l.Addr().String()
	_ = l.Close()
	receiver := exec.CommandContext(ctx, s.Receiver, "-receive", address)
	receiver.Stderr = os.Stderr
	receiver.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := receiver.Start(); err != nil {
		return nil, nil, fmt.Errorf("start %s: %w", s.Receiver, err)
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

// unequalNodes measures the goodput of three nodes of different speeds with routing, over that with round robin.
func unequalNodes(ctx context.Context, s *suite) error {
	delays := []time.Duration{sampleDelay, 2 * sampleDelay, 4 * sampleDelay}
	nodes, stopAll, err := s.startCluster(ctx, delays...)
	defer stopAll()
	if err != nil {
		return err
	}
	capacity := 0.0
	for _, delay := range delays {
		capacity += nodeCapacity(delay)
	}
	table, err := loadgen.Poisson(0.9*capacity, 2*s.Unit, 1)
	if err != nil {
		return err
	}
	run := func(recipe string) (good float64, fault string, err error) {
		return sendRoundRobin(ctx, nodes, table, recipe)
	}
	var pairs []pair
	var routed, turns []float64
	before, fault, err := run(localRecipe)
	for range s.Pairs {
		if err != nil {
			return err
		}
		good, why, err := run(clusterModel)
		if err != nil {
			return err
		}
		after, later, err := run(localRecipe)
		if err != nil {
			return err
		}
		pairs = append(pairs, pair{
			figure: good,
			before: before,
			after:  after,
			fault:  cmp.Or(fault, why, later),
		})
		routed = append(routed, good)
		turns = append(turns, after)
		before = after
		fault = later
	}
	row := newRow(
		idUnequalNodes,
		"speeds 1:2:4, load 0.9: judged in time / the same by round robin",
		Bar{Limit: 1.1},
		"",
		summarize(pairs, ratio),
	)
	row.Raw = fmt.Sprintf("%.3f in time", spreadOf(turns).Median)
	row.note("%.3f in time, within %v", spreadOf(routed).Median, 10*sampleDelay)
	s.add(row)
	return nil
}

// sendRoundRobin deals a schedule to the nodes round robin, and returns the share that was judged in time.
func sendRoundRobin(
	ctx context.Context,
	nodes []*nodeProcess,
	table loadgen.Schedule,
	recipe string,
) (good float64, fault string, err error) {
	var mu sync.Mutex
	var all []loadgen.Outcome
	var work sync.WaitGroup
	for i, n := range nodes {
		var share loadgen.Schedule
		for k := i; k < len(table); k += len(nodes) {
			share = append(share, table[k])
		}
		c, dialErr := n.dialTCP(ctx, recipe, 8)
		if dialErr != nil {
			return 0, "", dialErr
		}
		work.Go(func() {
			defer c.Close()
			o := clusterOptions()
			o.Budget = 10 * sampleDelay
			out, runErr := c.RunOpenLoop(ctx, share, o)
			mu.Lock()
			defer mu.Unlock()
			all = append(all, out...)
			err = errors.Join(err, runErr)
		})
	}
	work.Wait()
	r := loadgen.NewReport(all)
	return r.Goodput(), lagFault(r), err
}

// slowNode measures how many frames a node still gets after it became four times slower.
func slowNode(ctx context.Context, s *suite) error {
	nodes, stopAll, err := s.startCluster(ctx, sampleDelay, sampleDelay, sampleDelay, sampleDelay)
	defer stopAll()
	if err != nil {
		return err
	}
	c, err := nodes[0].dialTCP(ctx, clusterModel, 16)
	if err != nil {
		return err
	}
	defer c.Close()
	const changed, settled = 2 * time.Second, 500 * time.Millisecond
	slow := nodes[3]
	capacity := nodeCapacity(4 * sampleDelay)
	var pairs []pair
	for i := range s.Pairs {
		table, err := loadgen.Poisson(
			0.6*float64(len(nodes))*nodeCapacity(sampleDelay),
			changed+settled+s.Unit,
			uint64(i+1),
		)
		if err != nil {
			return err
		}
		got := make(chan pair, 1)
		go func() {
			got <- slow.slowDown(ctx, changed, settled, s.Unit-settled, capacity)
		}()
		out, err := c.RunOpenLoop(ctx, table, clusterOptions())
		p := <-got
		if err != nil {
			return err
		}
		p.fault = cmp.Or(p.fault, lagFault(loadgen.NewReport(out)))
		pairs = append(pairs, p)
	}
	row := newRow(
		idSlowNode,
		"one of 4 nodes 4x slower in mid-run, load 0.6: frames that it gets from 500 ms on / what it can do",
		Bar{Limit: 1.2, AtMost: true},
		"",
		summarize(pairs, ratio),
	)
	row.Raw = fmt.Sprintf("%.1f frames/s", capacity)
	s.add(row)
	return nil
}

// slowDown makes a node slower after a while, and counts the frames that other nodes send it for so long once that has
// settled.
func (n *nodeProcess) slowDown(ctx context.Context, after, settled, length time.Duration, capacity float64) pair {
	p := pair{before: capacity, after: capacity}
	count := func(wait time.Duration) float64 {
		syncutil.Sleep(ctx, wait)
		v, err := n.metric(ctx, "assay_server_peer_frames_total")
		if err != nil {
			p.fault = err.Error()
		}
		return v
	}
	time.Sleep(after)
	_ = n.cmd.Process.Signal(syscall.SIGUSR1)
	first := count(settled)
	begin := time.Now()
	last := count(length)
	p.figure = (last - first) / time.Since(begin).Seconds()
	_ = n.cmd.Process.Signal(syscall.SIGUSR2)
	return p
}
