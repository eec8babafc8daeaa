package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic"
)

// Config says what to run and for how long.
type Config struct {
	Program string // path of assayd
	Before  string // Before is the path of an assayd built from an earlier commit, for comparison. It may be empty.
	// FailpointProgram is an assayd built with -tags assay_failpoint, which can simulate inference by sleeping. The
	// cluster and GPU benchmarks need it.
	FailpointProgram string
	BeforeFailpoints string   // BeforeFailpoints is like FailpointProgram, but built from the earlier commit.
	Variants         []string // more builds of assayd to compare, for experiments
	// OpenVINO is the path of libopenvino_c. If it is set, the nodes under test run their models in OpenVINO.
	OpenVINO string
	// Python is the path of an interpreter with the rival server mosec installed. If the path is empty, mosec is
	// skipped.
	Python string
	// Helper is the path of a program that runs the benchmarks' helper processes. With the flag -receive ADDRESS it
	// must call Receive, and with -compete it must call Compete.
	Helper string
	Models string // directory of the benchmark models
	Dir    string // data directory, which should be on a local disk
	// Only lists the benchmarks to run, such as deadline-goodput/load-2. If it is empty, the standard single-node
	// benchmarks run.
	Only   []string
	Pairs  int           // Pairs is how many times each comparison with a baseline is repeated.
	Unit   time.Duration // Unit is the basic duration of a run. Some runs last a multiple of Unit.
	Rounds int           // Rounds is how many times each server is measured when several servers are compared.
	Turn   time.Duration // Turn is how long each server is measured in one round.
	// Profiles is an optional folder for CPU profiles of the node. Profiling slows the node down somewhat.
	Profiles string
	Progress io.Writer // receives progress messages

	// Out is the directory for the result files, which are updated after each benchmark. If Out is empty, no files are
	// written.
	Out                  string
	Name                 string // suffix of the result files' names
	Commit, BeforeCommit string // the commits that Program and Before were built from
}

// Validate returns an error if a field is missing or invalid.
func (c Config) Validate() error {
	switch {
	case c.Program == "" || c.Models == "" || c.Dir == "":
		return fmt.Errorf("%w: benchmarks need a program, a folder of models and one for data", inspection.ErrInvalid)
	case c.Pairs < 1 || c.Unit <= 0:
		return fmt.Errorf("%w: %d pairs of %v: give at least one, and a length above 0",
			inspection.ErrInvalid, c.Pairs, c.Unit)
	}
	for _, id := range c.Only {
		hasID := func(b benchmark) bool { return b.isNamed(id) }
		if !slices.ContainsFunc(benchmarks(), hasID) {
			return fmt.Errorf("%w: there is no benchmark %q", inspection.ErrInvalid, id)
		}
	}
	return nil
}

// benchmark is one entry in the suite. Running it adds one or more related rows to the report.
type benchmark struct {
	id       string
	scenario string // scenario distinguishes benchmarks that share an id. It is empty otherwise.
	run      func(context.Context, *suite) error
	// cluster is true if the benchmark needs several nodes. Such a benchmark runs only if Config.Only lists it.
	cluster bool
	apart   bool // apart makes the benchmark opt-in: it must be listed in Config.Only.
	// repeated is true if the benchmark also runs on a build of an earlier commit, to detect regressions. Cluster
	// benchmarks do so even without this flag.
	repeated bool
}

func (b benchmark) name() string { return path.Join(b.id, b.scenario) }

func (b benchmark) isNamed(name string) bool {
	return strings.EqualFold(b.id, name) || strings.EqualFold(b.name(), name)
}

// The IDs of the benchmarks, as used in Config.Only and Row.ID.
const (
	idThroughput = "throughput"
	// idThroughputCPU labels extra rows that the throughput benchmark reports.
	idThroughputCPU  = "throughput-cpu"
	idGoodput        = "deadline-goodput"
	idMixedDeadlines = "mixed-deadlines"
	idCameraCount    = "camera-count"
	idGPUDeadlines   = "gpu-deadlines"
	idGPULanes       = "gpu-lanes"
	idGPUHostCPU     = "gpu-host-cpu"
	idOneCamera      = "one-camera"
	idSteadyLine     = "steady-line"
	idObjectsCPU     = "objects-cpu"
	idObjectsGPU     = "objects-gpu"
	idOverload       = "lasting-overload"
	idCapacity       = "stated-capacity"
	idReplayLine     = "replay-beside-line"
	// idReplayRate labels extra rows that the replay-beside-line benchmark reports.
	idReplayRate        = "replay-rate-beside-line"
	idReplayIdle        = "replay-idle"
	idClusterScaling    = "cluster-scaling"
	idForwardingLatency = "forwarding-latency"
	idUnequalNodes      = "unequal-nodes"
	idFastNode          = "fast-node"
	idSlowNode          = "slow-node"
	idSlowLink          = "slow-link"
	idIdleStatements    = "idle-statements"
	idOpenReader        = "open-reader"
	idFarNode           = "far-node"
)

func benchmarks() []benchmark {
	all := []benchmark{{id: idThroughput, run: throughput, repeated: true}}
	for _, c := range scenarios() {
		all = append(all, benchmark{id: c.id, scenario: c.name, run: c.run})
	}
	for _, c := range neighbours() {
		all = append(all, benchmark{id: idSteadyLine, scenario: c.name, run: c.run})
	}
	return append(all, []benchmark{
		{id: idOverload, run: lastingOverload},
		{id: idCapacity, run: statedCapacity},
		{id: idGPUDeadlines, run: gpuDeadlines},
		{id: idGPULanes, run: gpuLanes().run},
		{id: idGPUHostCPU, run: gpuHostCPU},
		{id: idOneCamera, run: oneCamera().run},
		{id: idObjectsCPU, run: objectsCPU},
		{id: idObjectsGPU, run: objectsGPU},
		{id: idReplayLine, run: replayBesideLine, apart: true},
		{id: idClusterScaling, run: clusterScaling, cluster: true},
		{
			id:      idForwardingLatency,
			run:     forwardingLatency,
			cluster: true,
		},
		{id: idUnequalNodes, run: unequalNodes, cluster: true},
		{id: idFastNode, run: fastNode, cluster: true},
		{id: idSlowNode, run: slowNode, cluster: true},
		{id: idSlowLink, run: slowLink, cluster: true},
		{id: idIdleStatements, run: idleStatements, cluster: true},
		{id: idOpenReader, run: openReader, cluster: true},
		{id: idFarNode, run: farNode, cluster: true},
	}...)
}

// selected reports whether a benchmark is to run.
func (c Config) selected(b benchmark) bool {
	if len(c.Only) == 0 {
		return !b.cluster && !b.apart
	}
	return slices.ContainsFunc(c.Only, func(id string) bool {
		return b.isNamed(id)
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
	series *synthetic.Series
	// running is the node that the benchmarks share. It is nil until suite.node is first called.
	running *nodeProcess
	arena   *arena // nil until openArena starts it
	loads   map[string]*workload
	rows    []Row
	id      string // ID of the running benchmark
}

// Run runs the selected benchmarks. The failure of one benchmark is reported as a row. Run returns an error only if the
// whole suite cannot continue.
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
		s.run(ctx, b)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		results.Took = time.Since(began).Round(time.Second).String()
		results.finish(ctx, s)
		if cfg.Out == "" {
			continue
		}
		if _, err := results.Write(cfg.Out); err != nil {
			return nil, err
		}
	}
	return results, nil
}

// run runs one benchmark and adds its results to the report. If the benchmark fails, run adds a row with the error.
func (s *suite) run(ctx context.Context, b benchmark) {
	s.logf("%s ...", b.name())
	s.id = b.id
	began := time.Now()
	first := len(s.rows)
	err := b.run(ctx, s)
	canRepeat := b.repeated && s.Before != "" || b.cluster && s.BeforeFailpoints != ""
	if err == nil && canRepeat {
		err = s.repeatBefore(ctx, b, s.rows[first:])
	}
	if err != nil {
		s.rows = append(s.rows, Row{ID: b.id, Case: b.scenario, State: Failed, Note: err.Error()})
		s.logf("%s failed: %v", b.name(), err)
	}
	s.logf("%s took %v", b.name(), time.Since(began).Round(time.Second))
}

func (s *suite) logf(format string, args ...any) {
	if s.Progress != nil {
		fmt.Fprintf(s.Progress, format+"\n", args...)
	}
}

func (s *suite) add(rows ...Row) {
	s.rows = append(s.rows, rows...)
	for _, r := range rows {
		s.logf("  %s", r)
	}
}

func (s *suite) close() {
	if s.running != nil {
		s.running.Stop()
	}
	if s.arena != nil {
		s.arena.stop()
	}
}

var errNoFailpoints = errors.New("there is no assayd with failpoints: build one with -tags assay_failpoint")

// node returns the node that the single-node benchmarks share. The first call starts the node.
func (s *suite) node(ctx context.Context) (*nodeProcess, error) {
	if s.running != nil {
		return s.running, nil
	}
	n, err := s.startNode(ctx, s.Program, filepath.Join(s.Dir, "node"))
	s.running = n
	return n, err
}

// startNode starts a single node with its data in dir.
func (s *suite) startNode(ctx context.Context, program, dir string) (*nodeProcess, error) {
	c := nodeConfig{
		program:     program,
		dir:         dir,
		recipes:     filepath.Join(s.Dir, "recipes"),
		models:      s.Models,
		profiles:    s.Profiles,
		benchmarkID: func() string { return s.id },
	}
	if err := os.MkdirAll(c.dir, 0o750); err != nil {
		return nil, err
	}
	return s.start(ctx, c)
}

// cores returns the number of CPU cores, which the node, the client and the baseline share.
func cores() int { return runtime.NumCPU() }
