package inference

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Config configures an Engine.
type Config struct {
	// Calibration looks up a camera's calibration, and is passed to tools as inspection.Crop.Calibration. It must not
	// block. If it is nil, no camera is calibrated.
	Calibration func(inspection.Optics) (*inspection.Calibration, error)
	// Addons provides the installed pretrained models that tools can use. It may be nil.
	Addons inspection.AddonSource
	// KnownDefects yields frames that people have found defective under a recipe's name, the most telling first. The
	// engine tests accelerators on the first few in which its model finds a defect, and does not release their images.
	// It may be nil.
	KnownDefects func(context.Context, *inspection.Recipe) iter.Seq[inspection.Frame]
	// OnDisagreement is told when a device that has judged frames turns out to compute a model wrongly. It is told
	// again whenever that model is loaded, in case the node was stopped before it had acted. It must not block, and may
	// be nil.
	OnDisagreement func(inspection.Disagreement)
	// Threads is the number of native threads that decode or infer at the same time. 0 means GOMAXPROCS.
	Threads int
	// Queue is the number of frames in each priority that may wait for a thread. The default is 1024.
	Queue int
	// MaxBatchDelay is how long a partial batch may wait for more samples. 0 disables waiting.
	MaxBatchDelay time.Duration
	Image         imaging.Limits   // image size limits; zero fields use imaging.DefaultLimits
	Planning      device.Planning  // model profiling; the zero value disables it
	Devices       device.Selection // the zero value runs every model on the CPU
}

func (c Config) orDefault() Config {
	if c.Threads == 0 {
		c.Threads = runtime.GOMAXPROCS(0)
	}
	if c.Queue == 0 {
		c.Queue = 1024
	}
	return c
}

// Engine inspects frames on the local node. Call Prepare to load a recipe and its model, and Release when they are no
// longer needed. They are unloaded only after the last Release and the last frame in flight, so switching versions
// never interrupts a frame.
type Engine struct {
	node         string
	runtime      backend.Runtime
	addons       inspection.AddonSource
	calibration  func(inspection.Optics) (*inspection.Calibration, error)
	models       *models.Repository
	log          *slog.Logger
	metrics      *metrics
	threads      int
	devices      *device.Pool
	workerStates []*workerState
	limits       imaging.Limits
	tileSlots    *batch.Semaphore // limits how many decoded frames are being cut into tiles or regions
	fairness     fairness
	guests       guests
	frameImages  imagePool

	knownDefects func(context.Context, *inspection.Recipe) iter.Seq[inspection.Frame]
	following    sync.WaitGroup // following waits for followKnownDefects.
	auditor      auditor
	running      context.Context // cancelled by Close
	stop         context.CancelFunc

	// loadMu serialises model loading. It is held during slow I/O, so the code that inspects frames never takes it.
	loadMu sync.Mutex

	mu        sync.Mutex
	instances map[instanceKey]*instance
	loaded    map[string]*loadedModel // keyed by model digest
	// resident is the set of all models in memory, including models opened for clients that send raw tensors.
	resident map[*loadedModel]bool
	states   map[string]*Status // keyed by model digest
	closed   bool
}

var _ inspection.Inspector = (*Engine)(nil)

// workerState holds one worker's reusable image buffers.
type workerState struct {
	imaging *imaging.Worker
	// image is the buffer for the model's input picture, which is either the whole frame or the part rotated upright.
	// Individual regions go into `crop` instead.
	image *imaging.Image
	// crop is a scratch buffer for the region being inspected, or for the whole frame while the part is being located.
	// converted is a scratch buffer for the same pixels after colour conversion.
	crop, converted *imaging.Image
	sample          []byte // sample is a scratch buffer for the input tensor of a frame that is only being reduced.
}

// New returns an engine with no recipes loaded; see Prepare. node is the node name to record in judgements. The error
// wraps inspection.ErrUnavailable if the program was built without OpenCV, or inspection.ErrInvalid if config is
// invalid.
func New(
	config Config,
	rt backend.Runtime,
	repo *models.Repository,
	node string,
	log *slog.Logger,
	reg prometheus.Registerer,
) (*Engine, error) {
	config = config.orDefault()
	e := &Engine{
		addons:      config.Addons,
		node:        node,
		runtime:     rt,
		calibration: config.Calibration,
		models:      repo,
		log:         log,
		metrics:     newMetrics(reg),
		threads:     config.Threads,
		limits:      config.Image,
		tileSlots:   batch.NewSemaphore(config.Threads, config.Queue, "to be cut into tiles or regions"),
		frameImages: imagePool{limit: config.Threads},
		auditor:     auditor{turn: make(chan struct{}, 1)},
		instances:   map[instanceKey]*instance{},
		loaded:      map[string]*loadedModel{},
		resident:    map[*loadedModel]bool{},
		states:      map[string]*Status{},

		knownDefects: config.KnownDefects,
	}
	for range config.Threads + device.EditorThreads(config.Threads) {
		w, err := imaging.NewWorker(config.Image)
		if err != nil {
			e.closeWorkerStates()
			return nil, err
		}
		e.workerStates = append(e.workerStates, &workerState{
			imaging:   w,
			image:     imaging.NewImage(),
			crop:      imaging.NewImage(),
			converted: imaging.NewImage(),
		})
	}
	var err error
	if e.devices, err = device.New(device.Config{
		Threads:        config.Threads,
		Batching:       batch.Config{Queue: config.Queue, MaxDelay: config.MaxBatchDelay},
		Metrics:        e.metrics.batches,
		Image:          config.Image,
		Planning:       config.Planning,
		Devices:        config.Devices,
		OnDisagreement: config.OnDisagreement,
	}, rt, log, reg); err != nil {
		e.closeWorkerStates()
		return nil, err
	}
	e.running, e.stop = context.WithCancel(context.Background())
	if e.knownDefects != nil && e.devices.HasAccelerator() {
		e.following.Go(e.followKnownDefects)
	}
	return e, nil
}

// Inspect implements inspection.Inspector. The frame waits for a worker until job.Deadline, but once started it runs to
// completion. Errors wrap inspection.ErrImage, ErrModelOutput, ErrNotReady (see Prepare), ErrOverloaded, ErrDeadline,
// ErrReduced, ErrClosed or ctx's error. A missing template is not an error: it results in a judgement with
// inspection.ReasonReference.
func (e *Engine) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	if job.Origin == inspection.OriginGuest {
		leave, err := e.guests.admit(e.forecast(&job), job.Deadline)
		if err != nil {
			return inspection.Judgement{}, err
		}
		defer leave()
	}
	if job.Priority == inspection.PriorityLine || !job.Deadline.IsZero() {
		defer close(e.devices.NoteFrame())
	}
	j, err := e.fairness.judge(&job, func(standing schedule.Standing) (inspection.Judgement, error) {
		return e.inspect(ctx, job, standing)
	})
	if err != nil {
		// There is no need to add the frame's key to the error, because the error is stored with the frame's result.
		return inspection.Judgement{}, err
	}
	e.metrics.totals.addFrame(&job, j.Timings.Queue)
	e.sampleForAudit(job, &j)
	return j, nil
}

func (e *Engine) inspect(
	ctx context.Context,
	job inspection.Job,
	standing schedule.Standing,
) (inspection.Judgement, error) {
	if job.Recipe == nil {
		return inspection.Judgement{}, fmt.Errorf("%w: %q", inspection.ErrUnknownRecipe, job.Frame.Recipe)
	}
	in, err := e.acquireInstance(job.Recipe, job.Model)
	if err != nil {
		return inspection.Judgement{}, err
	}
	if in.secondLook != nil {
		return e.inspectTwice(ctx, job, in, standing)
	}
	return e.inspectWith(ctx, job, in, standing)
}

// inspectWith judges a frame with an instance that the caller has acquired, and releases that instance. The error
// may be errCloseCall if the instance has a secondLook.
func (e *Engine) inspectWith(
	ctx context.Context,
	job inspection.Job,
	in *instance,
	standing schedule.Standing,
) (inspection.Judgement, error) {
	ref := in.referenceFor(&job.Frame)
	if ref == nil {
		e.releaseInstance(in)
		return inspection.RuleJudgement(job, inspection.ReasonReference, missingTemplate(job), e.node, time.Now()), nil
	}
	reduction, err := newReduction(in, &job.Frame)
	if err != nil {
		e.releaseInstance(in)
		return inspection.Judgement{}, err
	}
	opts := taskOptionsOf(&job)
	opts.Standing = standing
	opts.Trial = job.Trial != nil
	if in.model == nil {
		return e.inspectTools(ctx, &job, opts, in, ref, reduction)
	}
	grid, err := e.tileGrid(in, ref, job.Frame.Image)
	if err != nil {
		e.releaseInstance(in)
		return inspection.Judgement{}, err
	}
	s := newFrameTask(e, in, in.dispatch(in.model, opts, followingTiles(opts, in, grid)), &job.Frame, ref)
	s.reduction = reduction
	if len(grid.Tiles) > 1 {
		err = e.inspectTiled(ctx, opts, s, grid)
	} else {
		err = s.dispatcher.Do(ctx, opts, s)
	}
	if errors.Is(err, inspection.ErrNotLocated) {
		return s.judgeNotLocated(&job, err), nil
	}
	if err != nil {
		return inspection.Judgement{}, err
	}
	return s.judge(&job)
}

// taskOptionsOf returns the scheduling options of a frame.
func taskOptionsOf(job *inspection.Job) batch.Options {
	source := schedule.Source{
		Recipe: job.Recipe.Name,
		View:   job.Frame.View,
		Format: job.Frame.Image.Format,
	}
	opts := batch.Options{
		Priority: job.Priority,
		Origin:   job.Origin,
		Deadline: job.Deadline,
		Source:   source,
		Bytes:    job.Frame.Image.Data.Len(),
		SavesCPU: job.Recipe.Belt != nil, // No ejector waits for a belt's verdicts.
	}
	if job.Priority == inspection.PriorityLine {
		opts.Line = job.Frame.Key.Line
	}
	return opts
}

// encodeHeatmap converts an anomaly map to the heatmap format that is stored with results. It returns nil if m is nil.
func encodeHeatmap(m *decode.Map) (*inspection.Heatmap, error) {
	if m == nil {
		return nil, nil //nolint:nilnil // no map is no fault
	}
	return inspection.NewHeatmap(m.Width, m.Height, m.Values, m.Area, imaging.GreyPNG)
}

func missingTemplate(job inspection.Job) string {
	return fmt.Sprintf(
		"recipe %s has no template for reference %q: add its image to the recipe's reference folder, "+
			"or correct the frame's reference or view",
		job.Recipe.Name,
		job.Frame.ReferenceKey(),
	)
}

// observe records a frame's timings in the metrics. It skips low-priority work, such as inspecting stored images again,
// so that the metrics reflect production.
func (e *Engine) observe(job *inspection.Job, t inspection.Timings) {
	if schedule.Yields(job.Priority, job.Deadline) {
		return
	}
	e.metrics.step("queue", t.Queue)
	e.metrics.step("decode", t.Decode)
	e.metrics.step("compute_input", t.ComputeInput)
	e.metrics.step("compute_infer", t.ComputeInfer)
	e.metrics.step("compute_output", t.ComputeOutput)
}

// Close stops accepting frames, finishes or fails the queued frames, and frees every model. It does not wait for a hung
// device. It is safe to call more than once.
func (e *Engine) Close() error {
	e.stop()
	e.loadMu.Lock()
	defer e.loadMu.Unlock()
	e.mu.Lock()
	e.closed = true
	e.mu.Unlock()
	e.devices.Stop()
	e.auditor.running.Wait()
	e.following.Wait()
	e.mu.Lock()
	instances := e.instances
	e.instances = map[instanceKey]*instance{}
	e.mu.Unlock()
	for _, in := range instances {
		e.freeInstance(in)
	}
	e.devices.AwaitDrivers()
	e.closeWorkerStates()
	return nil
}

func (e *Engine) closeWorkerStates() {
	for _, t := range e.workerStates {
		t.imaging.Close()
		t.image.Close()
		t.crop.Close()
		t.converted.Close()
	}
	e.frameImages.close()
	e.workerStates = nil
}
