package benchmarks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/loadgen"
)

// neighbour is a benchmark of a steady line beside a line that asks for too much. The models sleep in place of computing.
type neighbour struct {
	name      string
	what      string
	failpoint string // failpoint is empty if each line has a node of its own in a cluster.
	threads   int
	regions   bool // regions makes each frame have four regions, each with a run of the model.

	rate   float64 // rate is the steady line's frames per second.
	budget time.Duration

	// floodRate is the other line's frames per second. If it is 0, that line sends as fast as it gets answers.
	floodRate   float64
	floodBudget time.Duration
	calls       int // calls, if it is set, makes the other line send that many single calls at once.
}

func neighbours() []neighbour {
	const ms = time.Millisecond
	return []neighbour{
		{
			name: "cpu", what: "a flood with a shorter budget", failpoint: "sleep:100ms", threads: 4,
			rate: 5, budget: 750 * ms, floodRate: 80, floodBudget: 200 * ms,
		},
		{
			name: "gpu", what: "a flood on the simulated GPU", failpoint: "gpu:50ms+12ms", threads: 2,
			rate: 6, budget: 400 * ms, floodRate: 110, floodBudget: 400 * ms,
		},
		{
			name: "regions", what: "a flood with four regions", failpoint: "sleep:50ms", threads: 2, regions: true,
			rate: 2.5, budget: 300 * ms, floodRate: 20, floodBudget: 400 * ms,
		},
		{
			name: "calls", what: "40 concurrent calls", failpoint: "sleep:100ms", threads: 4,
			rate: 5, budget: 750 * ms, calls: 40, floodBudget: 500 * ms,
		},
		{name: "backlog", what: "a peer's backlog", rate: 2.5, budget: 340 * ms, floodBudget: 30 * time.Second},
	}
}

// backlogRun is how long a frame takes in the benchmark with two nodes. The steady line cannot wait for such a run.
const backlogRun = 200 * time.Millisecond

// lineResults are the outcomes of the steady line and of its neighbour.
type lineResults struct{ steady, flood loadgen.Report }

// run measures our node and that of the earlier commit at the same time, because both mostly sleep.
func (c neighbour) run(ctx context.Context, s *suite) error {
	if s.FailpointProgram == "" {
		return errNoFailpoints
	}
	var before lineResults
	var beforeErr error
	var work sync.WaitGroup
	if s.BeforeFailpoints != "" {
		earlier := &suite{Config: s.Config}
		earlier.FailpointProgram = s.BeforeFailpoints
		work.Go(func() { before, beforeErr = c.measure(ctx, earlier) })
	}
	ours, err := c.measure(ctx, s)
	work.Wait()
	if err := errors.Join(err, beforeErr); err != nil {
		return err
	}
	row := rowOf(idSteadyLine, "in time beside "+c.what, Bar{Guard: 0.97}, "", ours.steady.Goodput())
	row.Frames = ours.steady.Frames
	row.note("the other line had %d frames in time", ours.flood.Good)
	if s.BeforeFailpoints != "" {
		row.Raw = fmt.Sprintf("before %.3f", before.steady.Goodput())
		row.note("before, the other line had %d", before.flood.Good)
	}
	s.add(row)
	return nil
}

// measure runs both lines. The steady line starts first, so the result includes the moment at which the flood begins.
func (c neighbour) measure(ctx context.Context, s *suite) (r lineResults, _ error) {
	nodes, stop, err := c.startNodes(ctx, s)
	defer stop()
	if err != nil {
		return r, err
	}
	length := 6 * s.Unit
	lead := s.Unit / 2
	var flood []loadgen.Outcome
	var floodErr error
	var work sync.WaitGroup
	work.Go(func() {
		if !syncutil.Sleep(ctx, lead) {
			return
		}
		if n := nodes[len(nodes)-1]; c.calls > 0 {
			flood, floodErr = c.sendCalls(ctx, n, length-lead)
		} else {
			flood, floodErr = sendLine(ctx, n, "flood", defaultStreams, c.floodRate, c.floodBudget, length-lead)
		}
	})
	steady, err := sendLine(ctx, nodes[0], "steady", 1, c.rate, c.budget, length)
	work.Wait()
	return lineResults{loadgen.NewReport(steady), loadgen.NewReport(flood)}, errors.Join(err, floodErr)
}

// startNodes starts the node that the lines share, or a node for each. The caller must call stop, even after an error.
func (c neighbour) startNodes(ctx context.Context, s *suite) (nodes []*nodeProcess, stop func(), err error) {
	if c.failpoint == "" {
		nodes, stop, err = s.startCluster(ctx, backlogRun, backlogRun)
	} else {
		var n *nodeProcess
		if n, err = c.startNode(ctx, s); err != nil {
			return nil, func() {}, err
		}
		nodes, stop = []*nodeProcess{n}, n.Stop
	}
	for _, n := range nodes {
		if err == nil { // A node measures its speed on its first frames.
			_, err = sendLine(ctx, n, "warm-up", 1, 2, time.Minute, 2*time.Second)
		}
	}
	return nodes, stop, err
}

func (c neighbour) startNode(ctx context.Context, s *suite) (*nodeProcess, error) {
	dir, err := os.MkdirTemp(s.Dir, "")
	if err != nil {
		return nil, err
	}
	const rules = "classes: {'*': {reject_at: 0.6}}"
	checks := fmt.Sprintf("image: {refuse_repeated: false}\nmodel: %s\n%s\n", clusterModel, rules)
	if c.regions {
		checks = fmt.Sprintf("image: {size: [%[1]d, %[1]d], refuse_repeated: false}\n"+
			"tools: {check: {model: %s, %s}}\nregions:\n",
			darkSide, clusterModel, rules)
		for i := range 4 {
			b := image.Rect(0, 0, darkSide/2, darkSide/2).Add(image.Pt(i%2, i/2).Mul(darkSide / 2))
			checks += fmt.Sprintf("  - {name: part-%d, tool: check, box: [%d, %d, %d, %d]}\n",
				i, b.Min.X, b.Min.Y, b.Max.X, b.Max.Y)
		}
	}
	recipe := fmt.Sprintf("name: %s\nbudget: %v\nkeep: {pass: none}\n%s", clusterModel, c.floodBudget, checks)
	recipes := filepath.Join(dir, "recipes")
	if err := os.Mkdir(recipes, 0o750); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(recipes, clusterModel+".yaml"), []byte(recipe), 0o600); err != nil {
		return nil, err
	}
	return s.start(ctx, nodeConfig{
		program:   s.FailpointProgram,
		dir:       dir,
		recipes:   recipes,
		models:    s.Models,
		env:       []string{"ASSAY_FAILPOINT=" + c.failpoint},
		overrides: []string{fmt.Sprint("inference.threads=", c.threads), "inference.measure=0"},
	})
}

// darkSide is the width and the height of the images of darkImages, in pixels.
const darkSide = 128

// darkImages returns images that differ only in their noise, and are too dark for the model to flag.
func darkImages() (images []*image.Gray) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 4 {
		im := image.NewGray(image.Rect(0, 0, darkSide, darkSide))
		for i := range im.Pix {
			im.Pix[i] = byte(60 + random.IntN(5))
		}
		images = append(images, im)
	}
	return images
}

// sendLine streams the frames of one line, evenly spaced. With a rate of 0, it sends as fast as its credits allow.
func sendLine(
	ctx context.Context,
	n *nodeProcess,
	line string,
	cameras int,
	rate float64,
	budget, length time.Duration,
) ([]loadgen.Outcome, error) {
	config := cameraConfig(n.GRPC, clusterModel, cameras)
	config.Line = line
	if line == "warm-up" {
		config.Station = fmt.Sprint("pid-", n.PID()) // A camera cannot be connected to two nodes.
	}
	client, err := loadgen.Dial(ctx, config)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var frames []inspection.Frame
	for _, im := range darkImages() {
		frames = append(frames, rawFrame(im.Pix, darkSide, darkSide, 1))
	}
	options := loadgen.Options{Frames: frames, Budget: budget, Margin: time.Millisecond}
	if rate == 0 {
		return client.RunClosedLoop(ctx, length, options)
	}
	schedule, err := loadgen.Periodic(rate, length, 1)
	if err != nil {
		return nil, err
	}
	return client.RunOpenLoop(ctx, schedule, options)
}

// sendCalls keeps c.calls single calls in flight. They name no line, and have the recipe's budget.
func (c neighbour) sendCalls(ctx context.Context, n *nodeProcess, length time.Duration) ([]loadgen.Outcome, error) {
	caller := &httpLoadClient{
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: c.calls}},
		url:    "http://" + n.HTTP + "/v1/inspect?recipe=" + clusterModel,
		window: c.calls,
		check:  func(_ int, answer []byte) (bool, error) { return bytes.Contains(answer, []byte("VERDICT_PASS")), nil },
	}
	defer caller.client.CloseIdleConnections()
	for _, im := range darkImages() {
		var body bytes.Buffer
		if err := png.Encode(&body, im); err != nil {
			return nil, err
		}
		caller.bodies = append(caller.bodies, body.Bytes())
	}
	return caller.runClosedLoop(ctx, length)
}
