package device

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// warmUpWaitTimeout is how long a model's warm-up waits for a free worker. After the timeout, the warm-up runs outside
// the worker pool, so that a permanently busy node can still activate a model.
const warmUpWaitTimeout = 2 * time.Second

// cpuReplica is a model's variant on the CPU. All workers share its session.
type cpuReplica struct {
	replicaState
	pool    *Pool
	session backend.Session
	memory  func() inspection.MemoryCost // memory returns what the session uses now.
	// standby runs the model in ONNX Runtime if this replica, which OpenVINO runs, fails. Other replicas have none.
	standby *cpuReplica
}

var _ replica = (*cpuReplica)(nil)

// openGraph opens a variant on the CPU. If parallel is true, the session supports intra-op parallelism.
func (p *Pool) openGraph(ctx context.Context, m *Model, variant string, parallel bool) (*cpuReplica, error) {
	o := backend.OpenOptions{Device: p.cpu.ID, Variant: variant, MaxLeases: p.config.Threads, Warm: p.runWarmUp}
	if name, forced := strings.CutSuffix(variant, inOpenVINO); forced {
		o.Device = openVINOCPU
		o.Variant = name
	}
	if parallel {
		o.IntraOpThreads = p.config.Threads
	}
	s, err := p.runtime.Open(ctx, m.Source, o)
	if err != nil {
		return nil, err
	}
	r := &cpuReplica{
		replicaState: replicaState{device: &p.cpu.device, graph: variant, specs: m.Specs, fallbacks: s.Fallbacks()},
		pool:         p,
		session:      s,
		memory:       func() inspection.MemoryCost { return inspection.MemoryCost{} },
	}
	if sized, ok := s.(interface{ Memory() inspection.MemoryCost }); ok {
		r.memory = sized.Memory
	}
	r.live, r.cancel = context.WithCancelCause(context.Background())
	return r, nil
}

// runWarmUp runs a warm-up as a background task. It runs outside the worker pool if a line is running or no worker
// becomes free in time.
func (p *Pool) runWarmUp(ctx context.Context, threads int, run func() error) error {
	if threads == 1 && ctx.Err() == nil && p.editor.lineIsRunning() {
		return p.RunBesideLine(run) // The largest batch would hold up a frame for several run times.
	}
	waitCtx, cancel := context.WithTimeout(ctx, warmUpWaitTimeout)
	defer cancel()
	begun := false
	err := p.cpu.workers.RunBackground(waitCtx, threads > 1, func() error {
		begun = true
		return run()
	})
	noFreeWorker := errors.Is(err, plan.ErrBusy) || errors.Is(err, context.DeadlineExceeded)
	if begun || ctx.Err() != nil || !noFreeWorker {
		return err
	}
	return run()
}

// follow makes the replica report its run times to a drift monitor. It also gives the batcher the profiled times,
// because it would otherwise have to learn them from real frames, and would miss deadlines meanwhile.
func (r *cpuReplica) follow(m *Model, p plan.Plan) {
	r.profile = m.newProfile(r.device, p)
	r.session = &monitoredSession{Session: r.session, monitor: r.profile.monitor}
	if err := r.seedScheduler(p); err != nil {
		m.logOn(r.device).Warn("the scheduler cannot use the profile and learns run times from frames", "error", err)
	}
}

func (r *cpuReplica) seedScheduler(p plan.Plan) error {
	c := toCurve(p.Curve())
	if smallest := r.session.BatchSizes()[0]; len(c) == 0 || c[0].Size != smallest {
		return fmt.Errorf("%w: no time was measured for the smallest batch, %d", inspection.ErrInvalid, smallest)
	}
	workers := r.pool.cpu.workers
	if err := workers.SetCurve(r.session, c); err != nil {
		return err
	}
	if idle := p.Choice.Idle; idle != nil {
		workers.SetParallelTime(r.session, idle.Median)
	}
	return nil
}

// toCurve converts the profiler's run time for each batch size to the format that the scheduler uses.
func toCurve(points []plan.Point) (c schedule.Curve) {
	for _, q := range points {
		c = append(c, schedule.Point{Size: q.Batch, Expected: q.Median, P99: max(q.P99, q.Median)})
	}
	slices.SortFunc(c, func(a, b schedule.Point) int { return a.Size - b.Size })
	return c
}

func (r *cpuReplica) queued() batch.Model { return r.session }

func (*cpuReplica) decodeBytes(image int) int { return image }

func (r *cpuReplica) samplesInFlight() int { return 2 * r.pool.config.Threads }

func (r *cpuReplica) forecast(opts batch.Options, following batch.Reservation) (_ inspection.Forecast, idle bool) {
	following.Session = r.session
	f := r.device.batcher.Forecast(r.session, opts, following)
	return f, f.Wait == 0
}

// withStandby adds the replica's standby, if it has one, to the options of a task.
func (r *cpuReplica) withStandby(t *Dispatcher, opts batch.Options) batch.Options {
	if r.standby != nil {
		opts.Standby = &batch.Standby{Session: r.standby.session, OnTakeOver: func(cause error) {
			t.failedOver.Store(true)
			r.noteTakeOver(t.model, cause)
		}}
	}
	return opts
}

func (r *cpuReplica) do(ctx context.Context, t *Dispatcher, opts batch.Options, task batch.Task) error {
	opts = r.withStandby(t, opts)
	if opts.Trial {
		return r.pool.editor.run(ctx, t, r, opts, task)
	}
	return t.run(ctx, r, opts, task)
}

func (r *cpuReplica) doAll(ctx context.Context, t *Dispatcher, tasks []batch.Queued) {
	if tasks[0].Options.Trial {
		t.doEach(ctx, tasks)
		return
	}
	for i := range tasks {
		tasks[i].Options = r.withStandby(t, tasks[i].Options)
	}
	r.device.batcher.DoAll(ctx, r.session, tasks)
	for _, q := range tasks {
		if q.Err == nil {
			r.device.samples.Inc()
		}
	}
}

// close frees the session, and is idempotent.
func (r *cpuReplica) close() {
	r.closeOnce.Do(func() {
		r.markClosed()
		if r.standby != nil {
			r.standby.close()
		}
		r.device.batcher.Unregister(r.session)
		if err := r.session.Close(); err != nil {
			r.device.log.Error("close a session", "graph", r.graph, "error", err)
		}
	})
}

// cpuReplicaFor returns a copy of the named variant that runs on the CPU. It returns nil if the variant cannot be
// opened or gives wrong outputs for its golden set.
func (p *Pool) cpuReplicaFor(ctx context.Context, m *Model, graph string) *cpuReplica {
	if r := m.cpu.dependable(); r.graph == graph {
		return r
	}
	if r, tried := m.otherCPUGraphs[graph]; tried {
		return r
	}
	r, err := p.openVerified(ctx, m, graph, false, true)
	if ctx.Err() == nil || err == nil {
		m.otherCPUGraphs[graph] = r
	}
	if err != nil {
		m.logOn(&p.cpu.device).Warn("the CPU cannot run an accelerator's graph", "graph", graph, "error", err)
		return nil
	}
	if measured := m.cpu.profile; measured != nil {
		// An error is harmless, because the scheduler then learns the run time from the first frame.
		_ = p.cpu.batcher.SetCurve(r.session, toCurve(measured.plan.CurveOf(graph)))
	}
	return r
}
