package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/synthetic"
)

// Config says what to run and for how long.
type Config struct {
	Program string // assayd
	// assayd built with -tags assay_failpoint, whose models can sleep. The cluster benchmarks need it.
	FailpointProgram string
	// a program that calls Receive when it is given -receive and an address; forwarding-latency needs it
	Receiver string
	Models   string        // folder of the benchmarks' networks
	Dir      string        // for data; a local disk like that of a node
	Only     []string      // ids to run, such as throughput; empty: all of one node
	Pairs    int           // A B pairs of one figure
	Unit     time.Duration // length of one run; some take several
	// folder for a CPU profile of the node in each benchmark, which costs it some speed; empty: none
	Profiles string
	Progress io.Writer // what is being done, line by line
}

// Validate names the field that cannot work.
func (c Config) Validate() error {
	switch {
	case c.Program == "" || c.Models == "" || c.Dir == "":
		return fmt.Errorf("%w: benchmarks need a program, a folder of models and one for data", inspection.ErrInvalid)
	case c.Pairs < 1 || c.Unit <= 0:
		return fmt.Errorf(
			"%w: %d pairs of %v: give at least one, and a length above 0",
			inspection.ErrInvalid,
			c.Pairs,
			c.Unit,
		)
	}
	for _, id := range c.Only {
		if !slices.ContainsFunc(benchmarks(), func(b benchmark) bool {
			return strings.EqualFold(b.id, id)
		}) {
			return fmt.Errorf("%w: there is no benchmark %q", inspection.ErrInvalid, id)
		}
	}
	return nil
}

// benchmark measures one row or a few that belong together.
type benchmark struct {
	id      string
	run     func(context.Context, *suite) error
	cluster bool // of several nodes: runs only where it is asked for
}

// The names of the benchmarks, as Config.Only and the rows have them.
const (
	idThroughput        = "throughput"
	idThroughputCPU     = "throughput-cpu" // further rows of throughput
	idGoodput           = "deadline-goodput"
	idMixedDeadlines    = "mixed-deadlines"
	idCameraCount       = "camera-count"
	idClusterScaling    = "cluster-scaling"
	idForwardingLatency = "forwarding-latency"
	idUnequalNodes      = "unequal-nodes"
	idSlowNode          = "slow-node"
)

func benchmarks() []benchmark {
	return []benchmark{
		{id: idThroughput, run: throughput},
		{id: idGoodput, run: deadlineGoodput},
		{id: idMixedDeadlines, run: mixedDeadlines},
		{id: idCameraCount, run: cameraCount},
		{id: idClusterScaling, run: clusterScaling, cluster: true},
		{
			id:      idForwardingLatency,
			run:     forwardingLatency,
			cluster: true,
		},
		{id: idUnequalNodes, run: unequalNodes, cluster: true},
		{id: idSlowNode, run: slowNode, cluster: true},
	}
}

// selected reports whether a benchmark is to run.
func (c Config) selected(b benchmark) bool {
	if len(c.Only) == 0 {
		return !b.cluster
	}
	return slices.ContainsFunc(c.Only, func(id string) bool {
		return strings.EqualFold(b.id, id)
	})
}

// isClusterBenchmark reports whether id names a benchmark of several nodes.
func isClusterBenchmark(id string) bool {
	return slices.ContainsFunc(benchmarks(), func(b benchmark) bool {
		return b.cluster && b.id == id
	})
}

// suite is one run of benchmarks, with the node and the workloads that they share.
type suite struct {
	Config
	series  *synthetic.Series
	running *nodeProcess // nil until node starts it
	loads   map[string]*workload
	rows    []Row
	id      string // of the running benchmark
}

// workload is a model with its images and right answers.
type workload struct {
	name      string
	network   string // the model, and the recipe that names it
	model     *raw.Model
	frames    []inspection.Frame
	samples   [][]byte
	check     checker
	sweep     []raw.Figures
	frameTime time.Duration // a frame by one thread
	rangeNote string        // how that is outside of what the network should take, or ""
}

// Run measures what is asked for. A benchmark that fails becomes a row that says so; the error is of what stops all.
func Run(ctx context.Context, cfg Config) (*Results, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	series, err := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetTest))
	if err != nil {
		return nil, err
	}
	s := &suite{
		Config: cfg,
		series: series,
		loads:  map[string]*workload{},
	}
	defer s.close()
	if err := writeRecipes(filepath.Join(cfg.Dir, "recipes"), series); err != nil {
		return nil, err
	}
	began := time.Now()
	results := newResults(cfg)
	for _, b := range benchmarks() {
		if !cfg.selected(b) {
			continue
		}
		s.logf("%s ...", b.id)
		s.id = b.id
		from := time.Now()
		if err := b.run(ctx, s); err != nil {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			s.rows = append(s.rows, Row{ID: b.id, State: Failed, Note: err.Error()})
			s.logf("%s failed: %v", b.id, err)
		}
		s.logf("%s took %v", b.id, time.Since(from).Round(time.Second))
	}
	results.Rows = s.rows
	results.Took = time.Since(began).Round(time.Second).String()
	for _, w := range s.loads {
		results.Sweeps = append(results.Sweeps, Sweep{w.network, w.sweep})
	}
	slices.SortFunc(results.Sweeps, func(a, b Sweep) int {
		return strings.Compare(a.Model, b.Model)
	})
	results.finish(ctx, s)
	return results, nil
}

func (s *suite) logf(format string, args ...any) {
	if s.Progress != nil {
		fmt.Fprintf(s.Progress, format+"\n", args...)
	}
}

func (s *suite) add(r Row) {
	s.rows = append(s.rows, r)
	s.logf("  %s", r)
}

func (s *suite) close() {
	if s.running != nil {
		s.running.stop()
	}
}

var errNoFailpoints = errors.New("there is no assayd with failpoints: build one with -tags assay_failpoint")

// node returns the node of the single-node benchmarks, and starts it at the first call.
func (s *suite) node(ctx context.Context) (*nodeProcess, error) {
	if s.running != nil {
		return s.running, nil
	}
	c := nodeConfig{
		program:     s.Program,
		dir:         filepath.Join(s.Dir, "node"),
		recipes:     filepath.Join(s.Dir, "recipes"),
		models:      s.Models,
		profiles:    s.Profiles,
		benchmarkID: func() string { return s.id },
	}
	if err := os.MkdirAll(c.dir, 0o750); err != nil {
		return nil, err
	}
	n, err := startNodeProcess(ctx, c)
	if err == nil {
		s.running = n
	}
	return n, err
}

// networkFamily is networks of one architecture, small to large. A machine gets the one whose time per frame
// is nearest to the middle of a range. Without a range there is one network.
type networkFamily struct {
	networks    []string
	least, most time.Duration // of one frame by one thread
}

// distance is how far a time is from the middle of the range.
func (k networkFamily) distance(one time.Duration) time.Duration {
	return (one - (k.least+k.most)/2).Abs()
}

// rangeNote says how a time is outside of the range, or "".
func (k networkFamily) rangeNote(one time.Duration) string {
	if k.most == 0 || k.least <= one && one <= k.most {
		return ""
	}
	return fmt.Sprintf("no network takes %v to %v here: a frame takes %.2f ms by one thread", k.least, k.most, ms(one))
}

// networkFamilies are the networks that were made for benchmarks, by workload. A bar is for networks that take 8 to 11
// ms, or about 1 ms, a frame on one core of the machine at hand.
func networkFamilies() map[string]networkFamily {
	return map[string]networkFamily{
		"conv9": {
			[]string{"conv9", "conv9-large", "conv9-xlarge", "conv9-xxlarge"},
			8 * time.Millisecond,
			11 * time.Millisecond,
		},
		"conv1": {[]string{"conv1", "conv1-large", "conv1-xlarge"}, 850 * time.Microsecond, 1200 * time.Microsecond},
		"tiny":  {networks: []string{"tiny"}},
	}
}

// load returns a model with its images, made and swept when it is first asked for.
func (s *suite) load(ctx context.Context, name string) (*workload, error) {
	if w := s.loads[name]; w != nil {
		return w, nil
	}
	w := &workload{name: name}
	var templates []inspection.Template
	var err error
	of, made := networkFamilies()[name]
	switch {
	case !made:
		of.networks = []string{name}
		w.frames, templates, err = boardFrames(s.series)
	case name == "conv9":
		w.frames = paintedFrames(224, 3)
	case name == "conv1":
		w.frames = paintedFrames(128, 3)
	default:
		w.frames = paintedFrames(64, 1)
	}
	if err != nil {
		return nil, err
	}
	if w, err = s.selectNetwork(ctx, *w, of, templates); err != nil {
		return nil, err
	}
	if w.sweep, err = w.model.Sweep(ctx, w.samples, min(s.Unit/4, time.Second)); err != nil {
		return nil, err
	}
	s.logf(
		"  %s is network %s (%.2f ms): best %s, one at a time %s",
		name,
		w.network,
		ms(w.frameTime),
		raw.HighestThroughput(w.sweep),
		raw.LowestLatency(w.sweep),
	)
	s.loads[name] = w
	return w, nil
}

// selectNetwork gives a workload the family's network that is nearest to the target time.
func (s *suite) selectNetwork(
	ctx context.Context,
	w workload,
	of networkFamily,
	templates []inspection.Template,
) (best *workload, err error) {
	for _, network := range of.networks {
		c := w
		c.network = network
		if c.model, err = raw.Open(s.Models, network); err != nil {
			return nil, err
		}
		if c.frameTime, err = c.selectFastestGraph(ctx, templates, min(s.Unit, time.Second)); err != nil {
			return nil, err
		}
		if best == nil || of.distance(c.frameTime) < of.distance(best.frameTime) {
			best = &c
		}
		if c.frameTime > of.most {
			break // the others take longer still
		}
	}
	best.rangeNote = of.rangeNote(best.frameTime)
	return best, nil
}

// selectFastestGraph selects the model's fastest graph, and records what each graph finds. It returns the time
// of one frame on one thread.
func (w *workload) selectFastestGraph(
	ctx context.Context,
	templates []inspection.Template,
	length time.Duration,
) (least time.Duration, err error) {
	w.check = nil
	best := 0
	for g := range w.model.Graphs() {
		w.model.Use(g)
		var found [][]inspection.Candidate
		if w.samples, found, err = w.model.Expected(w.frames, templates); err != nil {
			return 0, err
		}
		w.check = append(w.check, found)
		one, err := w.raw(ctx, raw.Setting{Callers: 1, Threads: 1, Batch: 1}, length)
		if err != nil {
			return 0, err
		}
		if g == 0 || one.P50 < least {
			best, least = g, one.P50
		}
	}
	w.model.Use(best)
	return least, nil
}

// options are what a run of the workload sends.
func (w *workload) options() loadgen.Options {
	return loadgen.Options{
		Frames: w.frames,
		Check:  w.check.isCorrect,
		Margin: time.Millisecond,
	}
}

// raw runs the model alone at a setting.
func (w *workload) raw(ctx context.Context, setting raw.Setting, length time.Duration) (f raw.Figures, err error) {
	l, err := w.model.Loop(setting, w.samples)
	if err != nil {
		return raw.Figures{}, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if _, err := l.Run(ctx, min(length/5, 200*time.Millisecond)); err != nil {
		return raw.Figures{}, err
	}
	return l.Run(ctx, length)
}

// runResult is what one run against a node measured.
type runResult struct {
	report          loadgen.Report
	fallbackReasons string // why answers were not the model's, and how many
	// frames had a budget of their own: what is refused for it, or wrong, is a miss of the figure
	dropsLate bool
	rate      float64       // right answers a second
	cpu       time.Duration // of the node, for each answered frame
	wakeUps   float64       // how often a thread of the node went to sleep and was woken, for each answered frame
}

// voidReason says why the run says nothing, or "": the generator was late, or answers that a figure is divided by were
// not the model's right ones. A run that drops counts those in its figure.
func (r runResult) voidReason() string {
	if why := r.answerFaults(); why != "" && !r.dropsLate {
		return why
	}
	return r.report.InvalidReason()
}

// answerFaults says how many frames did not get the model's right answer, or "".
func (r runResult) answerFaults() string {
	var parts []string
	for _, c := range []struct {
		n    int
		what string
	}{
		{r.report.Wrong, "answered wrong"},
		{r.report.Missing, "not answered"},
		{r.report.Unsent, "not sent"},
		{r.report.Answered - r.report.Judged, "answered by a fallback (" + r.fallbackReasons + ")"},
	} {
		if c.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", c.n, c.what))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("of %d frames %s", r.report.Frames, strings.Join(parts, ", "))
}

// pair sets a figure of the run beside what was measured for comparison.
func (r runResult) pair(figure, before, after float64) pair {
	return pair{
		figure: figure,
		before: before,
		after:  after,
		fault:  r.voidReason(),
	}
}

// pairWith pairs a run with two baseline runs. A fault of any of the three voids the pair.
func (r runResult) pairWith(before, after runResult, of func(runResult) float64) pair {
	p := r.pair(of(r), of(before), of(after))
	for _, c := range [...]runResult{before, after} {
		if why := c.voidReason(); p.fault == "" && why != "" {
			p.fault = "the comparison: " + why
		}
	}
	return p
}

// measure runs f between two readings of the node's CPU clock.
func measure(
	ctx context.Context,
	n *nodeProcess,
	length time.Duration,
	f func() ([]loadgen.Outcome, error),
) (runResult, error) {
	profiled := n.startProfile(ctx, length)
	before, err := n.cpu()
	if err != nil {
		return runResult{}, err
	}
	woken := n.wakeUps()
	out, err := f()
	if err != nil {
		return runResult{}, err
	}
	after, err := n.cpu()
	if err != nil {
		return runResult{}, err
	}
	woken = n.wakeUps() - woken
	if err := profiled(); err != nil {
		return runResult{}, err
	}
	r := runResult{report: loadgen.NewReport(out), fallbackReasons: reasons(out)}
	edge := length / 10
	r.rate = loadgen.Throughput(out, edge, length)
	if r.report.Answered > 0 {
		r.cpu = (after - before) / time.Duration(r.report.Answered)
		r.wakeUps = float64(woken) / float64(r.report.Answered)
	}
	return r, nil
}

// reasons counts why answers were not the model's: "DEADLINE 12, OVERLOADED 3".
func reasons(out []loadgen.Outcome) string {
	counts := map[string]int{}
	for _, o := range out {
		if o.Answered && !o.Judged {
			counts[o.Reason]++
		}
	}
	var parts []string
	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s %d", reason, counts[reason]))
	}
	return strings.Join(parts, ", ")
}

// saturate keeps a node's credits in use.
func (w *workload) saturate(
	ctx context.Context,
	n *nodeProcess,
	c *loadgen.Client,
	length time.Duration,
	window int,
) (runResult, error) {
	o := w.options()
	o.Window = window
	return measure(ctx, n, length, func() ([]loadgen.Outcome, error) {
		return c.RunClosedLoop(ctx, length, o)
	})
}

// runSchedule sends by a schedule. A budget of 0 is the recipe's, which is so long that nothing may be refused for it.
func (w *workload) runSchedule(
	ctx context.Context,
	n *nodeProcess,
	c *loadgen.Client,
	s loadgen.Schedule,
	budget time.Duration,
) (runResult, error) {
	o := w.options()
	o.Budget = budget
	r, err := measure(ctx, n, s.Length(), func() ([]loadgen.Outcome, error) {
		return c.RunOpenLoop(ctx, s, o)
	})
	r.dropsLate = budget > 0
	return r, err
}

// cores are those that the node, the client and the raw loop share.
func cores() int { return runtime.NumCPU() }
