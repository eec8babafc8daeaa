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
	Program string // assayd
	Before  string // the assayd of an earlier commit; empty: no row is compared with one
	// assayd built with -tags assay_failpoint, whose models can sleep. The cluster and GPU benchmarks need it.
	FailpointProgram string
	BeforeFailpoints string   // the same of the earlier commit
	Variants         []string // further assayd that take turns in the rounds, for experiments
	Python           string   // of an environment that has mosec; empty: the rounds leave mosec out
	// a program that calls Receive when it is given -receive and an address, and Compete when it is given -compete
	Helper string
	Models string        // folder of the benchmarks' networks
	Dir    string        // for data; a local disk like that of a node
	Only   []string      // ids to run, such as throughput or deadline-goodput/load-2; empty: all of one node
	Pairs  int           // A B pairs of one figure
	Unit   time.Duration // length of one run; some take several
	Rounds int           // in each of which every server has a turn
	Turn   time.Duration // length of one turn
	// folder for a CPU profile of the node in each benchmark, which costs it some speed; empty: none
	Profiles string
	Progress io.Writer // what is being done, line by line

	Out                  string // folder of the results, which are written after each scenario; empty: none
	Name                 string // ends the names of their files
	Commit, BeforeCommit string // what is measured
}

// Validate names the field that cannot work.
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

// benchmark measures one row or a few that belong together.
type benchmark struct {
	id       string
	scenario string // empty if the id has only one
	run      func(context.Context, *suite) error
	cluster  bool // of several nodes: runs only where it is asked for
	apart    bool // runs only where it is asked for
	repeated bool // is run again with the earlier commit, as all of the cluster are
}

func (b benchmark) name() string { return path.Join(b.id, b.scenario) }

func (b benchmark) isNamed(name string) bool {
	return strings.EqualFold(b.id, name) || strings.EqualFold(b.name(), name)
}

// The names of the benchmarks, as Config.Only and the rows have them.
const (
	idThroughput        = "throughput"
	idThroughputCPU     = "throughput-cpu" // further rows of throughput
	idGoodput           = "deadline-goodput"
	idMixedDeadlines    = "mixed-deadlines"
	idCameraCount       = "camera-count"
	idGPUDeadlines      = "gpu-deadlines"
	idOverload          = "lasting-overload"
	idCapacity          = "stated-capacity"
	idReplayLine        = "replay-beside-line"
	idReplayRate        = "replay-rate-beside-line" // further rows of replay-beside-line
	idReplayIdle        = "replay-idle"
	idClusterScaling    = "cluster-scaling"
	idForwardingLatency = "forwarding-latency"
	idUnequalNodes      = "unequal-nodes"
	idSlowNode          = "slow-node"
	idIdleStatements    = "idle-statements"
	idOpenReader        = "open-reader"
	idFarNode           = "far-node"
)

func benchmarks() []benchmark {
	all := []benchmark{{id: idThroughput, run: throughput, repeated: true}}
	for _, c := range scenarios() {
		all = append(all, benchmark{id: c.id, scenario: c.name, run: c.run})
	}
	return append(all, []benchmark{
		{id: idOverload, run: lastingOverload},
		{id: idCapacity, run: statedCapacity},
		{id: idGPUDeadlines, run: gpuDeadlines},
		{id: idReplayLine, run: replayBesideLine, apart: true},
		{id: idClusterScaling, run: clusterScaling, cluster: true},
		{
			id:      idForwardingLatency,
			run:     forwardingLatency,
			cluster: true,
		},
		{id: idUnequalNodes, run: unequalNodes, cluster: true},
		{id: idSlowNode, run: slowNode, cluster: true},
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
	series  *synthetic.Series
	running *nodeProcess // nil until node starts it
	arena   *arena       // nil until openArena starts it
	loads   map[string]*workload
	rows    []Row
	id      string // of the running benchmark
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

// run adds the rows of one benchmark, or a row with its error.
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

// node returns the node of the single-node benchmarks, and starts it at the first call.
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
	return startNodeProcess(ctx, c)
}

// cores are those that the node, the client and the raw loop share.
func cores() int { return runtime.NumCPU() }
