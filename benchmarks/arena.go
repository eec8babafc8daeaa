package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
)

// deadline is the time within which a frame must be answered. A scenario may set a different limit.
const deadline = 50 * time.Millisecond

// arena is a set of servers whose performance is compared. The servers take turns to process the same frames, so that
// noise on the host affects each server equally.
type arena struct {
	work    *workload
	dir     string
	servers []*server // the node under test comes first
}

// server is one of the servers that a benchmark compares: an Assay node, or mosec (a Python inference server).
type server struct {
	target
	name string
	node *nodeTarget // nil for mosec
	// owedImages counts the frames that the node recorded but did not inspect. The node is required to save their
	// images.
	owedImages int
}

// tunedMosec returns the environment variables for mosec: one worker per core, and a short queue. The short queue makes
// mosec refuse most frames that would be late. With the default queue of 1,024, every frame is late under overload.
func tunedMosec() string { return fmt.Sprintf("WORKERS=%d MOSEC_CAPACITY=%d", cores(), 2*cores()) }

// openArena returns the set of servers to compare. The first call starts the servers, and later calls reuse them.
func (s *suite) openArena(ctx context.Context) (*arena, error) {
	if s.arena != nil {
		return s.arena, nil
	}
	a, err := s.newArena(ctx)
	if err != nil {
		return nil, err
	}
	if err := a.startServers(ctx, s.Config); err != nil {
		a.stop()
		return nil, err
	}
	s.arena = a
	return a, nil
}

// newArena prepares the workload and the recipe for an arena. It does not start any servers.
func (s *suite) newArena(ctx context.Context) (a *arena, err error) {
	if s.Rounds < 1 || s.Turn <= 0 {
		return nil, fmt.Errorf("%w: %d rounds of %v: give at least one, and a length above 0",
			inspection.ErrInvalid, s.Rounds, s.Turn)
	}
	a = &arena{}
	if a.work, err = s.load(ctx, "conv9"); err != nil {
		return nil, err
	}
	if a.dir, err = os.MkdirTemp(s.Dir, ""); err != nil {
		return nil, err
	}
	return a, writeRecipe(filepath.Join(a.dir, "recipes"), a.work.network)
}

// startServers starts the servers and warms them up. They start one at a time, because a node times its model at
// start-up and needs an idle machine to do so.
func (a *arena) startServers(ctx context.Context, c Config) error {
	err := a.startNode(ctx, c, ourColumn, c.Program)
	if c.Before != "" {
		err = errors.Join(err, a.startNode(ctx, c, beforeColumn, c.Before))
	}
	for _, program := range c.Variants {
		err = errors.Join(err, a.startNode(ctx, c, program, program))
	}
	if c.Python != "" {
		err = errors.Join(err, a.startMosec(ctx, c))
	}
	if err != nil {
		return err
	}
	warmUp, err := loadgen.Poisson(0.5*float64(cores())/a.work.frameTime.Seconds(), c.Turn/2, 1)
	for _, s := range a.servers {
		if err == nil {
			_, err = s.play(ctx, warmUp)
		}
	}
	return err
}

func (a *arena) startNode(ctx context.Context, c Config, name, program string) error {
	config := nodeConfig{
		program: program,
		dir:     filepath.Join(a.dir, fmt.Sprint(len(a.servers))),
		recipes: filepath.Join(a.dir, "recipes"),
		models:  c.Models,
		// Set the budget so high that the node never evicts an image. Any missing image then counts as lost.
		overrides:   []string{"images.budget=100GiB"},
		benchmarkID: func() string { return "turn" },
	}
	if name == ourColumn {
		config.profiles = c.Profiles
	}
	var child *nodeProcess
	var err error
	options := a.work.options()
	if name == ourColumn && c.OpenVINO != "" {
		child, err = c.startOptimised(ctx, config, a.work)
		options.Check = a.work.check.isCorrectInInt8
	} else {
		child, err = startNodeProcess(ctx, config)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	cameras, err := child.dialTCP(ctx, a.work.network, 8*cores())
	if err != nil {
		child.Stop()
		return err
	}
	node := &nodeTarget{child, cameras, options}
	a.servers = append(a.servers, &server{target: node, name: name, node: node})
	return nil
}

func (a *arena) startMosec(ctx context.Context, c Config) error {
	prepare := func(w *peerWorkload, _ context.Context) error {
		w.model = a.work.network
		w.frames = a.work.frames
		w.colour = true
		return os.CopyFS(filepath.Join(w.models(), w.model), os.DirFS(filepath.Join(c.Models, w.model)))
	}
	config := PeersConfig{Python: c.Python, Dir: a.dir, Source: filepath.Join(c.Models, "..", "..")}
	w, err := newPeerWorkload(ctx, config, peerCase{name: mosecColumn, prepare: prepare, format: inspection.FormatRaw})
	if err != nil {
		return err
	}
	// Open enough connections to fill the mosec server's queue, so that frames never have to wait in the client.
	mosec, err := startMosec(ctx, w, "", tunedMosec(), 16*cores())
	if err == nil {
		a.servers = append(a.servers, &server{target: mosec, name: mosecColumn})
	}
	return err
}

func (a *arena) stop() {
	for _, s := range a.servers {
		s.stop()
	}
}

func (a *arena) describe() string {
	text := fmt.Sprintf("the network %s takes %.1f ms on one core", a.work.network, ms(a.work.frameTime))
	if len(a.nodes()) < len(a.servers) {
		text += "; mosec runs with " + tunedMosec()
	}
	return text
}

// nodes returns the servers that are Assay nodes.
func (a *arena) nodes() []*server {
	return slices.DeleteFunc(slices.Clone(a.servers), func(s *server) bool { return s.node == nil })
}

// fullRate measures how many frames per second ONNX Runtime can process on its own, with one frame on each core. The
// benchmarks express load as a multiple of this rate.
func (a *arena) fullRate(ctx context.Context, length time.Duration) (float64, error) {
	f, err := a.work.raw(ctx, raw.Setting{Callers: cores(), Threads: 1, Batch: 1}, length)
	return f.Rate, err
}

// turn is the result of sending one schedule of frames to one server.
type turn struct {
	outcomes []loadgen.Outcome
	// overhead is the CPU time that a node spent on anything but inference. It includes saving images after the last
	// frame.
	overhead time.Duration
}

// threadUse records how much CPU time one thread of a node has used, and whether the thread runs inference.
type threadUse struct {
	cpu         time.Duration
	runsNetwork bool
}

// play sends frames to the server at the given arrival times. It then waits until the server is idle, so that the next
// run starts with an empty queue.
func (s *server) play(ctx context.Context, arrivals loadgen.Schedule) (t turn, err error) {
	if s.node == nil {
		s.resume()
		defer s.suspend(ctx)
		t.outcomes, err = s.runOpenLoop(ctx, arrivals, deadline)
		return t, err
	}
	profiled := s.node.startProfile(ctx, arrivals.Length())
	threads := threadsOf(s.node.PID())
	used := cpuOf(s.pids())
	t.outcomes, err = s.runOpenLoop(ctx, arrivals, deadline)
	s.suspend(ctx)
	t.overhead = cpuOf(s.pids()) - used
	for id, now := range threadsOf(s.node.PID()) {
		if now.runsNetwork {
			t.overhead -= now.cpu - threads[id].cpu
		}
	}
	for _, o := range t.outcomes {
		if o.Recorded && !o.Judged {
			s.owedImages++
		}
	}
	return t, errors.Join(err, profiled())
}

// imageTally counts a node's images, to detect lost ones:
//   - owed: images that the node had to save
//   - kept: images that it saved
//   - givenUp: images that it dropped
//   - pending: images that it has yet to write
type imageTally struct{ owed, kept, givenUp, pending float64 }

func (s *server) tallyImages(ctx context.Context) (t imageTally, err error) {
	text, err := s.node.getQuickly(ctx, "/metrics")
	if err != nil {
		return t, err
	}
	t.owed = float64(s.owedImages)
	// Ignore the errors, because a metric with labels is absent until it is first updated.
	t.givenUp, _ = metricOf(text, "assay_images_given_up_total")
	t.pending, _ = metricOf(text, `assay_images{state="pending"}`)
	t.kept, err = metricOf(text, "assay_images_kept_total")
	return t, err
}

// imagesRow returns the report's "images lost" row for the period between two snapshots of the node's counters. Any
// loss fails the row. The node might not notice a loss itself, so the number of images saved is also compared with the
// number expected.
func imagesRow(id, name string, from, to imageTally) Row {
	kept := to.kept - from.kept
	owed := to.owed - from.owed
	lost := max(to.givenUp-from.givenUp+to.pending, owed-kept)
	row := rowOf(id, name+": images lost", Bar{}, "images", lost)
	row.Raw = fmt.Sprintf("%.0f written; %.0f frames were refused", kept, owed)
	row.Guard = "0"
	row.State = Pass
	if lost > 0 {
		row.State = Worse
	}
	return row
}
