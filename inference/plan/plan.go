package plan

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Config configures a Planner.
type Config struct {
	// Dir is the directory in which plans are cached. It is created on first use. If it is empty, plans are not cached.
	Dir string
	// Budget is the time allowed for profiling a model. The default is 3 s.
	Budget time.Duration
	// LongestRun limits how long a single batch may take during profiling. The smallest batch size is exempt. The
	// default is 100 ms.
	LongestRun time.Duration
	// CPUTime returns the CPU time that this process has used, and is normally ProcessCPUTime. The planner uses it to
	// detect that other programs competed for the CPU during profiling. If CPUTime is nil, that check is skipped.
	CPUTime func() time.Duration
}

func (c Config) orDefault() Config {
	if c.Budget == 0 {
		c.Budget = 3 * time.Second
	}
	if c.LongestRun == 0 {
		c.LongestRun = 100 * time.Millisecond
	}
	return c
}

// Key identifies the model and machine that a plan is valid for.
type Key struct {
	Model   string `json:"model"`             // digest of the model version, or of its structure
	Device  string `json:"device"`            // device ID, such as cpu or cuda:0
	Adapter string `json:"adapter,omitempty"` // a GPU's name and driver
	CPU     string `json:"cpu"`               // CPU is the processor's name, as returned by CPUName.
	Cores   int    `json:"cores"`             // number of cores in the machine
	// Threads is the maximum number of threads that may run models at the same time.
	Threads int    `json:"threads"`
	Library string `json:"library"` // runtime library and version
}

// Plan contains a model's measured latencies and the settings chosen from them.
type Plan struct {
	Key      Key           `json:"key"`
	Surface  Surface       `json:"surface"`
	Choice   Choice        `json:"choice"`
	Measured time.Time     `json:"measured"` // when profiling started
	Took     time.Duration `json:"took_ns"`
	// Refused lists the variants that were not profiled because they give wrong results on this device.
	Refused []RejectedVariant `json:"refused,omitempty"`
	// Inherited is true if the plan was measured on another model version with the same structure.
	Inherited bool `json:"inherited,omitempty"`
	// Contended is true if other programs competed for the CPU during profiling. Such a plan expires after a day.
	Contended bool `json:"contended,omitempty"`
	Complete  bool `json:"-"` // Complete is true if no measurement is missing. Only complete plans are cached.
	Cached    bool `json:"-"` // the plan was read from disk
}

// RejectedVariant names a variant of the model's graph that must not run on this device, and says why.
type RejectedVariant struct {
	Variant string `json:"variant"`
	Reason  string `json:"reason"`
}

// Unproven is the Reason of a variant that was not tried, because the golden set cannot show that it finds defects.
const Unproven = "the golden set has no clear defect on which to check it"

// Remedy tells the user what to do about the rejection.
func (r RejectedVariant) Remedy() string {
	if r.Reason == Unproven {
		return "record a good part, and a bad part that scores well above 0.5, for a new version (assayd golden)"
	}
	return "correct " + r.Variant + ", or take it out of the manifest"
}

// Curve returns the measured run time for each batch size, in the configuration that was chosen for throughput.
func (p Plan) Curve() []Point { return p.CurveOf(p.Choice.Throughput.Variant) }

// CurveOf is like Curve, but for the given graph variant.
func (p Plan) CurveOf(variant string) []Point {
	var out []Point
	for _, q := range p.Surface {
		if t := p.Choice.Throughput; q.Variant == variant && q.Threads == t.Threads && q.Callers == t.Callers {
			out = append(out, q)
		}
	}
	return out
}

// Planner profiles models and caches their plans. It is safe for concurrent use, but concurrent measurements distort
// each other.
type Planner struct {
	config Config
	log    *slog.Logger

	mu sync.Mutex
	// incomplete holds the newest incomplete plan of each structure. These plans are never written to disk.
	incomplete map[Key]Plan
}

// New returns a planner. If c is invalid, the error wraps inspection.ErrInvalid and names the field.
func New(c Config, log *slog.Logger) (*Planner, error) {
	if c.Budget < 0 || c.LongestRun < 0 {
		return nil, fmt.Errorf("%w: plan: budget %v and longest run %v must not be negative",
			inspection.ErrInvalid, c.Budget, c.LongestRun)
	}
	return &Planner{config: c.orDefault(), log: log, incomplete: map[Key]Plan{}}, nil
}

// Measure profiles a model on the CPU, chooses its settings, and caches the plan if it is complete. The error wraps
// inspection.ErrOverloaded if too little could be measured within the budget.
func (p *Planner) Measure(ctx context.Context, key Key, space SearchSpace, b Runner) (Plan, error) {
	if space.Cores < 1 || len(space.Variants) == 0 || len(space.Batches) == 0 {
		return Plan{}, fmt.Errorf("%w: plan: nothing to measure in %+v", inspection.ErrInvalid, space)
	}
	start := time.Now()
	t := &timingRunner{Runner: b, cpuTime: p.cpuTime}
	surface, complete, err := measure(ctx, p.config, space, t)
	if err != nil {
		return Plan{}, fmt.Errorf("measure model: %w", err)
	}
	choice, ok := Choose(surface, space)
	if !ok {
		return Plan{}, fmt.Errorf(
			"%w: too little of the model could be measured in %v: measure it again when the node has less to do",
			inspection.ErrOverloaded, p.config.Budget,
		)
	}
	out := Plan{
		Key:      key,
		Surface:  surface,
		Choice:   choice,
		Refused:  space.Refused,
		Measured: start.UTC(),
		Took:     time.Since(start),
		Complete: complete,
	}
	if p.config.CPUTime != nil && float64(t.cpu) < minCPUShare*float64(t.wall) {
		out.Contended = true
		p.log.Warn(
			"model was measured while other programs were using the CPU; "+
				"it is measured again when it is loaded after a day, or by assay models profile NAME --measure",
			"processor_time",
			t.cpu,
			"runs_took",
			t.wall,
		)
	}
	p.keep(out)
	return out, nil
}

// minCPUShare is the lowest ratio of CPU time to wall time that is expected during profiling. A lower ratio means that
// other programs competed for the CPU.
const minCPUShare = 0.85

func (p *Planner) cpuTime() time.Duration {
	if p.config.CPUTime == nil {
		return 0
	}
	return p.config.CPUTime()
}

// timingRunner is a Runner that detects competition for the CPU. It totals the wall time and the CPU time of
// single-threaded runs. If the wall time is greater, other programs were using the CPU.
type timingRunner struct {
	Runner
	cpuTime   func() time.Duration
	wall, cpu time.Duration
}

// Run implements Runner.
func (t *timingRunner) Run(ctx context.Context, s Setting) ([]time.Duration, error) {
	before := t.cpuTime()
	all, err := t.Runner.Run(ctx, s)
	if s.Threads > 1 {
		return all, err
	}
	t.cpu += t.cpuTime() - before
	for _, took := range all {
		t.wall += took
	}
	return all, err
}
