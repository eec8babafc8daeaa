package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These constants set the size and pace of the cluster demo. The camera sends boardsPerTrigger images at once, every
// triggerInterval.
const (
	clusterNodes     = 3
	clusterBoards    = 270
	boardsPerTrigger = 6
	triggerInterval  = time.Second
)

// runCluster runs the cluster demo, in which one fast node and two slow nodes share one camera's frames. Partway
// through, the demo kills the camera's node to show that no frame is lost.
func runCluster(ctx context.Context, a *cli.App, opts demo.Options) error {
	source, err := synthetic.NewSource(synthetic.DefaultSource(synthetic.SetDemo, opts.Boards))
	if err != nil {
		return fmt.Errorf("--boards: %w", err)
	}
	defer source.Close()
	recipes := filepath.Join(opts.Dir, "recipes")
	if err := demo.WriteRecipe(recipes, source.Series()); err != nil {
		return err
	}
	database, err := pgserver.Start(ctx)
	if err != nil {
		return err
	}
	defer database.Close()
	// Use fixed addresses, so that the other nodes can find a node again after it was killed and restarted.
	gossip, err := childnode.FreeAddrs(clusterNodes)
	if err != nil {
		return err
	}
	plant := clusterPlant{dir: opts.Dir, database: database, gossip: gossip}
	nodes, err := plant.start(ctx)
	defer func() {
		for _, n := range nodes {
			n.Stop()
		}
	}()
	if err != nil {
		return err
	}
	a.UseLocalNode(nodes[0].GRPC)
	fmt.Fprintf(
		a.Out,
		"%d nodes are up and share one PostgreSQL. One camera triggers %d boards at once, %d in all.\n"+
			"The camera is connected to a slow node. Each slow node runs the float model on one thread.\n"+
			"The fast node has %d threads, and runs the variant of the model that it has measured as the fastest.\n\n",
		clusterNodes,
		boardsPerTrigger,
		opts.Boards,
		fastThreads(),
	)
	page := "http://" + nodes[fastNode].HTTP + "/#system/nodes"
	fmt.Fprintf(a.Out, "Watch the load move on this page, which first asks for any name:\n  %s\n\n", page)
	if opts.Stay != 0 {
		openBrowser(page)
	}
	frames, err := sendBoards(ctx, a, source, nodes)
	if err != nil {
		return err
	}
	sum, err := nodes.waitForResults(ctx, frames)
	if err != nil {
		return err
	}
	if err := printClusterSummary(a, sum, nodes); err != nil {
		return err
	}
	if err := sum.check(); err != nil {
		return err
	}
	if opts.Stay == 0 {
		return nil
	}
	demo.PrintHints(a, "The camera goes on sending. Where to look next, while the nodes are up:", demo.Hints{
		{page, "the charts of each node's work"},
		{assayPath() + " --addr " + nodes[fastNode].GRPC + " status", "how much the fast node has judged for others"},
		{
			assayPath() + " --addr " + nodes[fastNode].GRPC + " results",
			"the results of all nodes; 'results ID' names who recorded and who judged",
		},
	})
	stayBusy(ctx, a, opts, nodes)
	return nil
}

// childNodes are the nodes of the demo's cluster. The node at index i is named nodeName(i).
type childNodes []*childnode.Node

// pollUntil calls condition repeatedly until it returns true or a timeout expires. The argument `what` describes the
// condition in the timeout error.
func pollUntil(ctx context.Context, what string, condition func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, demo.FrameTimeout)
	defer cancel()
	for {
		one, done := cli.CallContext(ctx)
		ok, err := condition(one)
		done()
		if ok && err == nil {
			return nil
		}
		if !syncutil.Sleep(ctx, 100*time.Millisecond) {
			return errors.Join(fmt.Errorf("timed out waiting until %s: %w", what, ctx.Err()), err)
		}
	}
}

// sendBoards sends the boards and returns their frame keys. It kills the camera's node after a third of the boards, and
// restarts the node after two thirds.
func sendBoards(
	ctx context.Context,
	a *cli.App,
	source *synthetic.Source,
	nodes childNodes,
) (frames []inspection.FrameKey, err error) {
	s, err := nodes.openCamera(ctx, a)
	if err != nil {
		return nil, err
	}
	defer func() {
		err = errors.Join(err, cli.CloseStream(ctx, s, demo.FrameTimeout))
	}()
	rows := a.NewGrid(
		cli.Column{Name: "BOARDS", Width: 8},
		cli.Column{Name: "SLOWEST MS", Width: 10},
		cli.Column{Name: "JUDGED BY", Width: cli.LastColumnWidth},
	)
	if err := rows.PrintHeader(); err != nil {
		return nil, err
	}
	crash := outage{
		out:    a.Out,
		nodes:  nodes,
		killAt: source.Len() / boardsPerTrigger / 3,
	}
	for trigger := 0; ; trigger++ {
		next := time.After(triggerInterval)
		tickets, err := sendTrigger(ctx, s, source)
		if err != nil || len(tickets) == 0 {
			return frames, err
		}
		if err := crash.onTrigger(ctx, trigger); err != nil {
			return nil, err
		}
		keys, err := printTrigger(ctx, rows, len(frames)+1, tickets)
		if err != nil {
			return nil, err
		}
		frames = append(frames, keys...)

		select {
		case <-next:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// printTrigger waits for the results of one burst of frames, prints a table row for the burst, and returns the frames'
// keys. The argument `first` is the number of the burst's first board.
func printTrigger(
	ctx context.Context,
	rows *cli.Grid,
	first int,
	tickets []*camera.Ticket,
) ([]inspection.FrameKey, error) {
	var keys []inspection.FrameKey
	var slowest time.Duration
	judgedBy := map[string]int{}
	for _, t := range tickets {
		o, err := t.Settled(ctx)
		if err != nil {
			return nil, err
		}
		keys = append(keys, o.Frame.Key)
		slowest = max(slowest, o.Latency)
		node := "nobody"
		if cli.JudgedByModel(o) {
			node = o.Answer.Judgement.Node
		}
		judgedBy[node]++
	}

	boards := fmt.Sprintf("%d-%d", first, first+len(tickets)-1)
	return keys, rows.PrintRow(boards, cli.FormatMillis(slowest), cli.FormatCounts(judgedBy))
}

// findStreamHolder returns the index of the node that the camera is connected to.
func (nodes childNodes) findStreamHolder(ctx context.Context) (int, error) {
	for i, n := range nodes {
		conn, err := n.Dial()
		if err != nil {
			return 0, err
		}
		one, done := cli.CallContext(ctx)
		status, err := assayv1.NewNodeServiceClient(conn).GetStatus(one, &assayv1.GetStatusRequest{})
		done()
		_ = conn.Close()
		if err != nil {
			return 0, fmt.Errorf("ask %s whether it has the camera: %w", nodeName(i), err)
		}
		if status.GetStreams() > 0 {
			return i, nil
		}
	}
	return 0, errors.New("no node has the camera's stream")
}

// waitForResults waits for the killed node to rejoin, and then for every node to list each frame exactly once. It
// returns a summary of the results. If the lists are still wrong after a minute, it returns the latest summary.
func (nodes childNodes) waitForResults(
	ctx context.Context,
	frames []inspection.FrameKey,
) (sum clusterSummary, err error) {
	for _, n := range nodes {
		if err := waitJoined(ctx, n); err != nil {
			return sum, err
		}
	}
	waiting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_ = pollUntil(waiting, "each frame is listed once, and shown by all", func(ctx context.Context) (bool, error) {
		sum, err = nodes.summarize(ctx, frames)
		return sum.duplicated == 0 && sum.lost == 0 && sum.consistent, err
	})
	return sum, err
}

// summarize fetches the camera's results from every node. It counts lost and duplicated frames, and checks that all
// nodes list the same results.
func (nodes childNodes) summarize(ctx context.Context, frames []inspection.FrameKey) (clusterSummary, error) {
	sum := newClusterSummary()
	var shown [][]string
	for i, n := range nodes {
		all, err := listResults(ctx, n, frames[0].Session)
		if err != nil {
			return sum, fmt.Errorf("ask %s for the results of all: %w", nodeName(i), err)
		}
		var ids []string
		for _, r := range all {
			if ids = append(ids, r.GetId()); i == 0 {
				sum.add(r.GetNode(), proto.ToResult(r))
			}
		}
		shown = append(shown, ids)
	}
	sum.finish(frames)
	sum.consistent = len(shown[0]) == len(frames) &&
		!slices.ContainsFunc(shown, func(ids []string) bool {
			return !slices.Equal(ids, shown[0])
		})
	return sum, nil
}

// listResults fetches all results of one camera session from node n.
func listResults(ctx context.Context, n *childnode.Node, session string) (all []*assayv1.Result, err error) {
	conn, err := n.Dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	req := &assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{Session: session}, PageSize: 1000}
	for {
		resp, err := assayv1.NewResultServiceClient(conn).ListResults(ctx, req)
		if err != nil {
			return nil, err
		}
		all = append(all, resp.GetResults()...)
		if req.PageToken = resp.GetNextPageToken(); req.GetPageToken() == "" {
			return all, nil
		}
	}
}

// clusterSummary summarises the results of one camera's frames.
type clusterSummary struct {
	listed map[inspection.FrameKey]int // how many times each frame is listed
	// recorded and judged count the frames that each node recorded and inspected, by node name.
	recorded, judged map[string]int
	frames           int
	lost, duplicated int
	unjudgedPasses   int
	consistent       bool // every node lists all frames in the same order
}

func newClusterSummary() clusterSummary {
	return clusterSummary{
		listed:   map[inspection.FrameKey]int{},
		recorded: map[string]int{},
		judged:   map[string]int{},
	}
}

// add counts a result that a node recorded.
func (s *clusterSummary) add(node string, r inspection.Result) {
	s.listed[r.Frame.Key]++
	s.recorded[node]++
	first := slices.IndexFunc(r.Judgements,
		func(j inspection.Judgement) bool { return j.Source == inspection.SourceModel })
	switch {
	case first >= 0:
		s.judged[r.Judgements[first].Node]++
	case r.Effective.Verdict == inspection.Pass:
		s.unjudgedPasses++
	}
}

// finish counts how many of the sent frames have no result, and how many have more than one.
func (s *clusterSummary) finish(frames []inspection.FrameKey) {
	s.frames = len(frames)
	for _, key := range frames {
		switch n := s.listed[key]; {
		case n == 0:
			s.lost++
		case n > 1:
			s.duplicated++
		}
	}
}

// check returns an error if the demo failed. Every frame must have been inspected by a model and recorded exactly once.
// All nodes must also list the same results.
func (s *clusterSummary) check() error {
	judged := 0
	for _, n := range s.judged {
		judged += n
	}
	if s.lost+s.duplicated+s.unjudgedPasses > 0 || judged < s.frames {
		return &cli.CheckError{
			Reason: fmt.Sprintf(
				"of %d frames %d are lost, %d are listed twice, %d were judged by a model, and %d passed without one",
				s.frames, s.lost, s.duplicated, judged, s.unjudgedPasses,
			),
		}
	}
	if !s.consistent {
		return &cli.CheckError{Reason: "the nodes do not show the same results"}
	}
	return nil
}

func printClusterSummary(a *cli.App, sum clusterSummary, nodes childNodes) error {
	var cells [][]string
	for i := range nodes {
		name := nodeName(i)
		cells = append(cells, []string{name, fmt.Sprint(sum.recorded[name]), fmt.Sprint(sum.judged[name])})
	}
	fmt.Fprintf(a.Out, "\nOf %d frames:\n", sum.frames)
	err := a.PrintGrid([]cli.Column{{Name: "NODE"}, {Name: "RECORDED"}, {Name: "JUDGED"}}, cells)
	if err != nil {
		return err
	}
	if sum.consistent {
		fmt.Fprintf(a.Out, "\n'assay results' shows the same %d results on each node.\n", sum.frames)
	}
	_, err = fmt.Fprintf(a.Out, "\nlost %d  twice %d  PASS without a model %d\n",
		sum.lost, sum.duplicated, sum.unjudgedPasses)
	return err
}

// outage simulates a crash of the node that the camera is connected to. The camera sends its frames in numbered bursts.
// The node is killed at burst killAt, and restarted at burst 2*killAt.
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
		fmt.Fprintf(o.out, "%s has the camera's stream and has not answered yet: SIGKILL.\n", nodeName(o.killed))
	}
	if trigger != 2*o.killAt {
		return nil
	}
	fmt.Fprintf(o.out, "%s is started again.\n", nodeName(o.killed))
	return o.nodes[o.killed].Restart()
}
