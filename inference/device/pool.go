// Package device runs models on the CPU and on accelerators. A [Pool] owns the devices of a node. It opens a [Model] on
// them, measures and verifies it there, and brings a failed device back. A [Dispatcher] sends the samples of one frame
// to the best copy of a model, and to the CPU if that copy fails.
//
// The package knows samples and tensors, but neither frames nor recipes. See docs/adr/0057.
package device

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

// Selection says which devices a pool may use. The CPU always takes over from a device that fails.
type Selection struct {
	// List contains the devices in order of preference. A device whose Problem is set is reported as unusable. If the
	// CPU is not listed, it is used only as a fallback when no listed device can run a model.
	List []inspection.Device
	// CPU describes the processor, whether or not List contains it. The default is a processor without OpenVINO.
	CPU inspection.Device
	// Auto benchmarks each model on each device and prefers the fastest device, regardless of the order of List.
	Auto bool
	// RunTimeout is how long a model may run on a GPU before the GPU counts as hung. Slow models get longer; see
	// runTimeoutFactor. The default is 5 s.
	RunTimeout time.Duration
}

// Planning configures model profiling; see package plan.
type Planning struct {
	// Budget is the time allowed for profiling a model to find its fastest settings, unless they are cached. If Budget
	// is 0, the pool skips profiling, and uses the first model variant that works, with one thread per frame.
	Budget time.Duration
	// Dir is the directory in which each model's fastest settings are cached, and in which the pool remembers
	// which devices have disagreed with the CPU. An empty Dir keeps nothing.
	Dir string
	// Library is the runtime's name and version, part of the cache key.
	Library string
}

// Config configures a Pool.
type Config struct {
	Threads  int // Threads is the number of the CPU's workers.
	Batching batch.Config
	Metrics  *batch.Metrics
	Image    imaging.Limits // Image limits the images of golden sets.
	Planning Planning
	Devices  Selection
	// OnDisagreement is told when a device that has judged frames turns out to compute a model wrongly. It may be nil.
	OnDisagreement func(inspection.Disagreement)
}

// Pool is the CPU and the accelerators of a node. It is safe for concurrent use.
type Pool struct {
	config  Config
	runtime backend.Runtime
	planner *plan.Planner
	log     *slog.Logger
	metrics metrics
	editor  editorThreads

	cpu          *processor
	accelerators []*accelerator // accelerators are in the configured order, and include the unusable ones.
	beforeCPU    int            // beforeCPU is the number of accelerators that the settings prefer to the CPU.
	// shareCPU is true if the settings list the CPU. It then shares the load with the accelerators, instead of being
	// only a fallback.
	shareCPU bool

	running     context.Context // cancelled by Stop
	stop        context.CancelFunc
	supervisors sync.WaitGroup

	// loading serialises placing, profiling and verifying. It is held during slow calls, so frames never take it.
	loading sync.Mutex

	mu     sync.Mutex
	placed map[*Model]bool // placed is the set of open models that a returning accelerator should take.
}

// device is what the CPU and an accelerator have in common.
type device struct {
	inspection.Device
	batcher *batch.Batcher // batcher is nil if the device is unusable.
	log     *slog.Logger
	samples prometheus.Counter
}

// processor is the CPU.
type processor struct {
	device
	workers *batch.CPU
	started time.Time
	// prefersOpenVINO is true if the settings list openVINOCPU.
	prefersOpenVINO bool
}

// New starts the batchers of the selected devices. The caller must call Stop and AwaitDrivers. The error wraps
// inspection.ErrInvalid.
func New(config Config, rt backend.Runtime, log *slog.Logger, reg prometheus.Registerer) (_ *Pool, err error) {
	p := &Pool{config: config, runtime: rt, log: log, metrics: newMetrics(reg), placed: map[*Model]bool{}}
	planning := plan.Config{Dir: config.Planning.Dir, Budget: config.Planning.Budget, CPUTime: plan.ProcessCPUTime}
	if p.planner, err = plan.New(planning, log); err != nil {
		return nil, err
	}
	if err := p.startCPU(); err != nil {
		return nil, err
	}
	p.running, p.stop = context.WithCancel(context.Background())
	for _, info := range config.Devices.List {
		isOpenVINO := info.ID == openVINOCPU && info.Problem == "" // These are the same cores, and no further device.
		if isOpenVINO || info.ID == backend.CPU {
			p.cpu.prefersOpenVINO = p.cpu.prefersOpenVINO || isOpenVINO
			p.shareCPU = true
			continue
		}
		d, err := p.newAccelerator(info)
		if err != nil {
			p.Stop()
			return nil, err
		}
		p.accelerators = append(p.accelerators, d)
		if !p.shareCPU {
			p.beforeCPU++
		}
	}
	for _, d := range p.usable() {
		p.supervisors.Go(func() { p.supervise(d) })
	}
	if reg != nil {
		reg.MustRegister(collector{p})
	}
	return p, nil
}

func (p *Pool) newDevice(info inspection.Device) device {
	return device{Device: info, log: p.log.With("device", info.ID), samples: p.metrics.samples.WithLabelValues(info.ID)}
}

// startCPU starts the inference workers, and the threads for the editor's trials.
func (p *Pool) startCPU() (err error) {
	c := &p.config
	info := cmp.Or(c.Devices.CPU, inspection.Device{ID: backend.CPU, Provider: backend.CPU, Name: plan.CPUName()})
	p.cpu = &processor{device: p.newDevice(info), started: time.Now()}
	workers := batch.CPUConfig{Config: c.Batching, Workers: c.Threads, Yield: true}
	if p.cpu.workers, err = batch.NewCPU(workers, p.cpu.log, c.Metrics); err != nil {
		return err
	}
	p.cpu.batcher = p.cpu.workers.Batcher
	p.editor.runs = make(chan struct{}, c.Threads)
	trials := batch.CPUConfig{
		Config:      batch.Config{Queue: c.Batching.Queue},
		Workers:     EditorThreads(c.Threads),
		FirstWorker: c.Threads,
		WrapFill:    p.RunBesideLine,
	}
	if p.editor.batcher, err = batch.NewCPU(trials, p.log, c.Metrics); err != nil {
		p.cpu.workers.Close()
	}
	return err
}

// usable returns the accelerators, without those that were unusable from the start.
func (p *Pool) usable() []*accelerator {
	return slices.DeleteFunc(slices.Clone(p.accelerators), func(d *accelerator) bool { return d.queue == nil })
}

// HasAccelerator reports whether any accelerator was usable at the start.
func (p *Pool) HasAccelerator() bool { return len(p.usable()) > 0 }

// CPU returns the batcher of the inference workers.
func (p *Pool) CPU() *batch.CPU { return p.cpu.workers }

// CPUFor returns the batcher for those steps of a frame that run no model.
func (p *Pool) CPUFor(opts batch.Options) *batch.CPU {
	if opts.Trial {
		return p.editor.batcher
	}
	return p.cpu.workers
}

// Batchers yields the batcher of each usable device, with the device's ID.
func (p *Pool) Batchers() iter.Seq2[string, *batch.Batcher] {
	return func(yield func(string, *batch.Batcher) bool) {
		for _, d := range p.usable() {
			if !yield(d.ID, d.batcher) {
				return
			}
		}
		yield(p.cpu.ID, p.cpu.batcher)
	}
}

// Statuses returns the state of each configured device and of the CPU, in the configured order.
func (p *Pool) Statuses() (all []inspection.DeviceStatus) {
	for _, d := range p.accelerators {
		all = append(all, d.status())
	}
	cpu := inspection.DeviceStatus{Device: p.cpu.Device, State: inspection.DeviceReady, Since: p.cpu.started}
	return slices.Insert(all, p.beforeCPU, cpu)
}

// Stop ends the recovery of devices, and finishes or fails the queued samples. It does not wait for a hung device. It
// is safe to call more than once.
func (p *Pool) Stop() {
	p.stop()
	p.supervisors.Wait()
	p.editor.batcher.Close()
	for _, d := range p.usable() { // Close the accelerators first, because their samples may fail over to the CPU.
		d.goCall(d.queue.Close)
		d.awaitIdleOrHung()
	}
	p.cpu.workers.Close()
}

// AwaitDrivers waits until the accelerators have freed the models that were closed, unless they hang.
func (p *Pool) AwaitDrivers() {
	for _, d := range p.usable() {
		d.awaitIdleOrHung()
	}
}
