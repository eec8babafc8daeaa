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
	nap          = 40 * time.Millisecond // of a sample, on the fastest node
	nodeThreads  = 2
	clusterModel = "conv1"      // 128 x 128 px in colour, raw: 49 kB a frame
	stayRecipe   = "conv1-stay" // the same for frames that stay at the node where they enter
)

// napLag is how late the generator may be, at the 99th percentile, before a run is void: a quarter of the shortest
// frame. Of frames that take 40 ms and more, loadgen.LagLimit would void runs that it cannot have changed.
const napLag = nap / 4

// late says that the generator was late, or "".
func late(r loadgen.Report) string {
	if r.LagP99 <= napLag {
		return ""
	}
	return fmt.Sprintf("the generator was late: p99 %.1f ms, at most %.0f", ms(r.LagP99), ms(napLag))
}

func clusterNotes() map[string]string {
	return map[string]string{
		"nodes": fmt.Sprintf(
			"each has %d threads, runs a small network and then sleeps %v a frame; the slower ones sleep longer",
			nodeThreads,
			nap,
		),
		"client":    "internal/loadgen in the benchmark's process, on the same cores, over loopback TCP",
		"generator": generator(),
		"void": fmt.Sprintf(
			"a pair is void when the comparison before and after it differs by more than 10 %% of the smaller, "+
				"or the generator's p99 lag is above %v",
			napLag,
		),
	}
}

// napRate is what a node judges a second whose samples sleep for so long.
func napRate(nap time.Duration) float64 { return nodeThreads / nap.Seconds() }

// clusterOf starts a PostgreSQL and nodes that share it, each with its nap. stop ends them, also after an error.
func (s *suite) clusterOf(ctx context.Context, naps ...time.Duration) (nodes []*child, stop func(), err error) {
	if s.Unrecorded == "" {
		return nil, func() {}, errUnrecorded
	}
	database, err := pgserver.Start(ctx)
	if err != nil {
		return nil, func() {}, err
	}
	nodes, err = s.startNodes(ctx, database, naps)
	return nodes, func() {
		for _, n := range nodes {
			n.stop()
		}
		_ = database.Close()
	}, err
}

// writeClusterRecipes writes a node's recipes. stayRecipe differs from node to node, so no other node takes its frames.
func writeClusterRecipes(dir string, node int) error {
	const text = "name: %s\nmodel: %s\nreport_at: %v\nbudget: 60s\nfallback: REVIEW\nkeep: {pass: none}\n" +
		"classes:\n  \"*\": {ignore: true}\n%s"
	err := os.MkdirAll(dir, 0o750)
	for name, comment := range map[string]string{clusterModel: "", stayRecipe: fmt.Sprintf("# node %d\n", node)} {
		recipe := fmt.Appendf(nil, text, name, clusterModel, reportAt, comment)
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name+".yaml"), recipe, 0o600))
	}
	return err
}

func (s *suite) startNodes(
	ctx context.Context,
	database *pgserver.Server,
	naps []time.Duration,
) (nodes []*child, err error) {
	dir := filepath.Join(s.Dir, s.id)
	join := ""
	for i, nap := range naps {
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
		c := childConfig{
			program: s.Unrecorded,
			dir:     filepath.Join(dir, fmt.Sprint(i)),
			recipes: recipes,
			models:  s.Models,
			env:     []string{"ASSAY_FAILPOINT=sleep:" + nap.String()},
			more: []string{
				fmt.Sprintf("node.name=node-%d", i+1),
				"listen.cluster=" + gossip,
				"cluster.join=" + join,
				fmt.Sprint("inference.threads=", nodeThreads),
				"inference.measure=0",
			},
		}
		c.more = append(c.more, "cluster.local_ca_file="+filepath.Join(dir, "local-ca.pem"),
			"record.url="+database.URL("postgres"), "record.password_file="+database.PasswordFile())
		if err := os.MkdirAll(c.dir, 0o750); err != nil {
			return nodes, err
		}
		n, err := start(ctx, c)
		if err != nil {
			return nodes, err
		}
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		for {
			others, err := n.metric(ctx, "assay_cluster_members")
			if err == nil && int(others) == len(naps)-1 {
				break
			}
			if !syncutil.Sleep(ctx, 100*time.Millisecond) {
				return nodes, errors.Join(ctx.Err(), err)
			}
		}
	}
	return nodes, nil
}

func napOptions() loadgen.Options {
	return loadgen.Options{Frames: paintedFrames(128, 3), Margin: time.Millisecond}
}

// oneDoor measures the frames/s of four nodes whose frames all enter at one, over four times those of one.
func oneDoor(ctx context.Context, s *suite) error {
	nodes, stopAll, err := s.clusterOf(ctx, nap, nap, nap, nap)
	defer stopAll()
	if err != nil {
		return err
	}
	busy := func(recipe string, nodesBusy int) (served, error) {
		c, err := nodes[0].dialTCP(ctx, recipe, 8)
		if err != nil {
			return served{}, err
		}
		defer c.Close()
		o := napOptions()
		o.Window = 3 * nodeThreads * nodesBusy
		return measure(ctx, nodes[0], s.Unit, func() ([]loadgen.Outcome, error) {
			return c.RunClosedLoop(ctx, s.Unit, o)
		})
	}
	rate := func(r served) float64 { return r.rate }
	var pairs []pair
	before, err := busy(stayRecipe, 1)
	for range s.Pairs {
		if err != nil {
			return err
		}
		all, err := busy(clusterModel, len(nodes))
		if err != nil {
			return err
		}
		after, err := busy(stayRecipe, 1)
		if err != nil {
			return err
		}
		pairs = append(pairs, all.against(before, after, rate))
		before = after
	}
	j := judge(pairs, func(figure, raw float64) float64 {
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

// theWay measures the latency that forwarding adds, over that of a bare gRPC call with the same bytes.
func theWay(ctx context.Context, s *suite) error {
	nodes, stopAll, err := s.clusterOf(ctx, 10*nap, nap) // whatever enters at the first is judged by the second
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
	p50 := func() (there, here served, err error) {
		var hereErr error
		var work sync.WaitGroup
		work.Go(func() {
			here, hereErr = measure(
				ctx,
				nodes[1],
				length,
				func() ([]loadgen.Outcome, error) {
					return cameras[1].RunOpenLoop(ctx, tables[1], napOptions())
				},
			)
		})
		there, err = measure(
			ctx,
			nodes[0],
			length,
			func() ([]loadgen.Outcome, error) {
				return cameras[0].RunOpenLoop(ctx, tables[0], napOptions())
			},
		)
		work.Wait()
		return there, here, errors.Join(err, hereErr)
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
	peer *child,
	p50 func() (there, here served, err error),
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
		there, here, err := p50()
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
			figure: ms(there.report.P50 - here.report.P50),
			before: ms(before),
			after:  ms(after),
		}
		p.fault = cmp.Or(there.flaws(), here.flaws(), late(there.report), late(here.report))
		if sent := int(now - judged); p.fault == "" && sent < there.report.Frames*9/10 {
			p.fault = fmt.Sprintf("the other node judged %d of %d frames", sent, there.report.Frames)
		}
		pairs = append(pairs, p)
		added = append(added, p.figure)
		before = after
	}
	j := judge(pairs, ratio)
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

// unequal measures the goodput of three nodes of different speeds with routing, over that with round robin.
func unequal(ctx context.Context, s *suite) error {
	naps := []time.Duration{nap, 2 * nap, 4 * nap}
	nodes, stopAll, err := s.clusterOf(ctx, naps...)
	defer stopAll()
	if err != nil {
		return err
	}
	capacity := 0.0
	for _, nap := range naps {
		capacity += napRate(nap)
	}
	table, err := loadgen.Poisson(0.9*capacity, 2*s.Unit, 1)
	if err != nil {
		return err
	}
	run := func(recipe string) (good float64, fault string, err error) {
		return sendInTurn(ctx, nodes, table, recipe)
	}
	var pairs []pair
	var routed, turns []float64
	before, fault, err := run(stayRecipe)
	for range s.Pairs {
		if err != nil {
			return err
		}
		good, why, err := run(clusterModel)
		if err != nil {
			return err
		}
		after, later, err := run(stayRecipe)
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
		judge(pairs, ratio),
	)
	row.Raw = fmt.Sprintf("%.3f in time", spreadOf(turns).Median)
	row.note("%.3f in time, within %v", spreadOf(routed).Median, 10*nap)
	s.add(row)
	return nil
}

// sendInTurn deals a timetable to the nodes round robin, and returns the share that was judged in time.
func sendInTurn(
	ctx context.Context,
	nodes []*child,
	table loadgen.Schedule,
	recipe string,
) (good float64, fault string, err error) {
	var mu sync.Mutex
	var all []loadgen.Outcome
	var work sync.WaitGroup
	for i, n := range nodes {
		var turn loadgen.Schedule
		for k := i; k < len(table); k += len(nodes) {
			turn = append(turn, table[k])
		}
		c, dialErr := n.dialTCP(ctx, recipe, 8)
		if dialErr != nil {
			return 0, "", dialErr
		}
		work.Go(func() {
			defer c.Close()
			o := napOptions()
			o.Budget = 10 * nap
			out, runErr := c.RunOpenLoop(ctx, turn, o)
			mu.Lock()
			defer mu.Unlock()
			all = append(all, out...)
			err = errors.Join(err, runErr)
		})
	}
	work.Wait()
	r := loadgen.NewReport(all)
	return r.Goodput(), late(r), err
}

// slower measures how many frames a node still gets after it became four times slower.
func slower(ctx context.Context, s *suite) error {
	nodes, stopAll, err := s.clusterOf(ctx, nap, nap, nap, nap)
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
	can := napRate(4 * nap)
	var pairs []pair
	for i := range s.Pairs {
		table, err := loadgen.Poisson(0.6*float64(len(nodes))*napRate(nap), changed+settled+s.Unit, uint64(i+1))
		if err != nil {
			return err
		}
		got := make(chan pair, 1)
		go func() { got <- slow.slowDown(ctx, changed, settled, s.Unit-settled, can) }()
		out, err := c.RunOpenLoop(ctx, table, napOptions())
		p := <-got
		if err != nil {
			return err
		}
		p.fault = cmp.Or(p.fault, late(loadgen.NewReport(out)))
		pairs = append(pairs, p)
	}
	row := newRow(
		idSlowNode,
		"one of 4 nodes 4x slower in mid-run, load 0.6: frames that it gets from 500 ms on / what it can do",
		Bar{Limit: 1.2, AtMost: true},
		"",
		judge(pairs, ratio),
	)
	row.Raw = fmt.Sprintf("%.1f frames/s", can)
	s.add(row)
	return nil
}

// slowDown makes a node slower after a while, and counts the frames that other nodes send it for so long once that has
// settled.
func (n *child) slowDown(ctx context.Context, after, settled, length time.Duration, can float64) pair {
	p := pair{before: can, after: can}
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
