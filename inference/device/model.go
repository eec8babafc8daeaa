package device

import (
	"context"
	"fmt"
	"image"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Model is a model version on the devices of a pool. It always stays loaded on the CPU, so that failover is immediate.
type Model struct {
	Source  *models.Model
	Decoder decode.Decoder
	// Specs describes the graph's own inputs. An accelerator may take others; see Dispatcher.Specs.
	Specs []imaging.Spec

	// GoldenSizes lists the sizes of the golden set's images, once the model is open.
	GoldenSizes []image.Point
	// SecondLooks has an entry for each graph that may run here and needs the float graph beside it. Open sets it.
	SecondLooks map[string]models.SecondLook

	pool    *Pool
	setStep func(what string)
	// byteSpecs describes the inputs of an accelerator.
	byteSpecs []imaging.Spec
	// variants names the graphs that the pool may choose from, such as an int8 graph.
	variants []string
	// unproven names the variants that the pool must not choose. See models.Manifest.CanProveVariants.
	unproven []string
	// forTensors is true if the model was opened for clients that send raw tensors, rather than for a recipe.
	forTensors bool
	refs       int // guarded by Pool.mu

	cpu *cpuReplica // cpu runs the variant that is fastest on the CPU.
	// floatOnCPU is nil if SecondLooks is empty. Otherwise it is `cpu`, its standby, or one of otherCPUGraphs.
	floatOnCPU *cpuReplica
	placement  atomic.Pointer[placement]
	// hasDefect is true once the golden set or `defects` has a sample on which an accelerator can show that it sees
	// defects.
	hasDefect atomic.Bool
	// hasGoldenDefect is true if the golden set has such a sample.
	hasGoldenDefect bool

	// Pool.loading guards the remaining fields.
	traits   map[string]graphTraits
	rates    map[*device]float64    // rates has the measured samples per second on each device.
	refusals map[*accelerator]error // refusals says why an accelerator cannot run the model.
	trusts   sync.Map               // trusts has the record of each *accelerator, if it was written since the model was opened.
	// otherCPUGraphs contains further variants on the CPU, by name. The CPU needs an accelerator's own variant to share
	// its frames, or to check its outputs. A nil entry means that loading failed.
	otherCPUGraphs map[string]*cpuReplica
	// defects are samples of real frames in which the CPU has found a defect. They have the form of byteSpecs.
	defects []golden.Sample
}

// NewModel returns a model that is not open on any device. The function onStep is told which slow step of loading is
// under way, and may be nil.
func (p *Pool) NewModel(source *models.Model, onStep func(what string)) (*Model, error) {
	m := &Model{
		Source:         source,
		pool:           p,
		setStep:        onStep,
		refs:           1,
		traits:         map[string]graphTraits{},
		rates:          map[*device]float64{},
		refusals:       map[*accelerator]error{},
		otherCPUGraphs: map[string]*cpuReplica{},
	}
	if onStep == nil {
		m.setStep = func(string) {}
	}
	manifest := &source.Manifest
	for _, name := range manifest.VariantNames() {
		if name == models.DefaultVariant || manifest.CanProveVariant(name) {
			m.variants = append(m.variants, name)
		} else {
			m.unproven = append(m.unproven, name)
		}
	}
	m.hasGoldenDefect = slices.ContainsFunc(manifest.Golden.Images, func(image models.GoldenImage) bool {
		return manifest.ShowsDefect(models.DefaultVariant, image)
	})
	m.hasDefect.Store(m.hasGoldenDefect)
	m.placement.Store(&placement{})
	var err error
	if m.Specs, err = SpecsOf(*manifest); err == nil {
		m.byteSpecs, err = SpecsOf(manifest.WithByteInputs())
	}
	if err == nil {
		m.Decoder, err = decode.New(*manifest)
	}
	if err != nil {
		return nil, fmt.Errorf("model %s@%s: %w", source.Ref.Name, source.Ref.Version, err)
	}
	return m, nil
}

// Open opens the model on the CPU with its fastest settings, and checks its golden set. After a success, the caller
// must call Close. Errors wrap inspection.ErrInvalid, ErrGolden, ErrUnavailable or ErrClosed.
func (m *Model) Open(ctx context.Context) (err error) {
	m.pool.loading.Lock()
	defer m.pool.loading.Unlock()
	if m.cpu, err = m.pool.openPlanned(ctx, m); err != nil {
		return err
	}
	if m.cpu.profile != nil {
		m.rates[m.cpu.device] = m.cpu.profile.plan.Choice.Throughput.Rate()
	}
	if err = m.pool.addFloatOnCPU(ctx, m); err != nil {
		m.Close()
	}
	return err
}

// OpenVariant is like Open for one graph. Nothing is profiled, and no other graph takes over after a failure.
func (m *Model) OpenVariant(ctx context.Context, variant string) (err error) {
	m.cpu, err = m.pool.openVerified(ctx, m, variant, false, false)
	return err
}

// OpenForTensors is like Open for clients that send raw tensors. They get the main graph with its own inputs on every
// device. The result is true if the first axis of each output is the batch axis.
func (m *Model) OpenForTensors(ctx context.Context) (batched bool, _ error) {
	m.forTensors = true
	m.byteSpecs = m.Specs
	m.variants = []string{models.DefaultVariant}
	m.unproven = nil
	if err := m.OpenVariant(ctx, models.DefaultVariant); err != nil {
		return false, err
	}
	batched = slices.Max(m.cpu.session.BatchSizes()) > 1
	m.cpu.session = smallestBatch{m.cpu.session}
	return batched, nil
}

// smallestBatch restricts a session to its smallest batch size. Batching gains nothing on a CPU, and a large batch
// would delay production frames.
type smallestBatch struct{ backend.Session }

func (s smallestBatch) BatchSizes() []int { return s.Session.BatchSizes()[:1] }

// Close frees the model on all devices. It does not wait for an accelerator. Call it once.
func (m *Model) Close() {
	p := m.pool
	p.mu.Lock()
	m.refs--
	last := m.refs == 0
	if last {
		delete(p.placed, m)
	}
	p.mu.Unlock()
	if !last {
		return
	}
	for _, r := range m.placement.Load().onLanes {
		r.close()
	}
	for _, r := range m.otherCPUGraphs {
		if r != nil {
			r.close()
		}
	}
	m.cpu.close()
	if ref := m.Source.Ref; !m.forTensors {
		p.metrics.drift.DeletePartialMatch(prometheus.Labels{"model": ref.Name, "version": ref.Version})
	}
}

// retainPlaced returns all placed models, which stay open until release is called.
func (p *Pool) retainPlaced() (retained []*Model, release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for m := range p.placed {
		m.refs++
		retained = append(retained, m)
	}
	return retained, func() {
		for _, m := range retained {
			m.Close()
		}
	}
}

func (m *Model) logOn(d *device) *slog.Logger {
	return d.log.With("model", m.Source.Ref.Name, "version", m.Source.Ref.Version)
}

// Memory estimates the main memory of the model's weights and tensors on the CPU.
func (m *Model) Memory() inspection.MemoryCost {
	cost := m.cpu.memory()
	if standby := m.cpu.standby; standby != nil {
		cost.Own += standby.memory().Own
		cost.Shared = standby.memory().Shared
	}
	if float := m.floatOnCPU; float != nil && float != m.cpu.dependable() {
		cost.Own += float.memory().Own
	}
	return cost
}

// Concurrency returns how many samples must be in flight to keep the model's devices busy. A CPU's batch sizes do not
// count, because a single sample keeps a worker busy.
func (m *Model) Concurrency() int {
	samples := m.pool.config.Threads
	for _, r := range m.placement.Load().live() {
		samples += r.samplesOnDevice()
	}
	return samples
}

// Description says where and how a model runs now.
type Description struct {
	Devices      []string // Devices lists all devices that share the model's load, the preferred one first.
	Graph        string   // Graph names the variant that they run.
	GraphReason  string   // GraphReason says why Graph runs. It is empty if the version has no variants.
	BatchSizes   []int
	CPUOperators []string // CPUOperators lists the operators that the first device's provider leaves to the CPU.
	// Fallbacks lists the configured devices and batch sizes that the model cannot use, with reasons.
	Fallbacks []string
	Rejected  []plan.RejectedVariant // Rejected lists the variants that must not run on the first device.
	Drift     string                 // Drift is a warning if the run times differ from the profiled ones.
}

// Graph returns the name of the variant that the model's preferred device runs now.
func (m *Model) Graph() string { return m.activeReplicas()[0].state().graph }

// Describe returns the model's current devices, batch sizes and warnings.
func (m *Model) Describe() (d Description) {
	active := m.activeReplicas()
	for _, r := range active {
		d.Devices = append(d.Devices, r.state().device.ID)
	}
	for _, missing := range m.fallbacks() {
		d.Fallbacks = append(d.Fallbacks, missing.device.ID+": "+missing.reason)
	}
	if warning := m.cpu.takeOverWarning(); warning != "" {
		d.Fallbacks = append(d.Fallbacks, warning)
	}
	running := active[0].state()
	d.Fallbacks = append(d.Fallbacks, running.fallbacks...)
	d.Graph = running.graph
	d.GraphReason = m.graphReason(running)
	d.BatchSizes = active[0].queued().BatchSizes()
	d.CPUOperators = running.cpuOperators
	d.Rejected = running.rejected
	if running.profile != nil {
		d.Drift = running.profile.monitor.Report().Warning()
	}
	return d
}
