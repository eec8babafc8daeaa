//go:build gocv_specific_modules

package inference

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/png"
	"iter"
	"log/slog"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// These constants describe a fake model that derives its score from the first pixel of an 8 x 8 image. A test can
// therefore tell which frame an answer belongs to.
const (
	echoSampleBytes = 8 * 8
	// A blind device misses the pixel values from clearDefect on. The first pixel of golden.Noise is darker.
	clearDefect  = 240
	echoManifest = `task: detect
inputs: [{name: x, layout: NCHW, type: uint8, width: 8, height: 8, color: gray, resize: none}]
output: {decoder: ssd, tensors: {scores: s, boxes: b}}
labels: [spot]
batch_sizes: [1, 2, 4, 8, 16, 32]
`
	echoGolden = `golden:
  images: [{image: golden/a.png, expect: [{class: spot, score: 0.784, box: [2, 2, 6, 6]}]}]
`
)

// simulatedDevice is a fake CPU or GPU that runs in virtual time. Use the method `set` to change its fields safely.
type simulatedDevice struct {
	id             string
	overhead, each time.Duration // overhead is the fixed time of a run. `each` is the additional time per sample.
	// overlap is a further time of each run, which unlike the other two may overlap with other runs.
	overlap   time.Duration
	computing chan struct{} // computing admits one run at a time. It is nil for a CPU.
	memory    int64         // memory is the size of the device's memory. Each lane takes 1 MiB of it.

	mu   sync.Mutex
	lost bool // lost makes all runs fail until the test clears it.
	// poisoned imitates WebGPU after a device failure: even new sessions fail until all sessions have been closed.
	poisoned bool
	hang     chan struct{}  // hang, if not nil, blocks every run until the channel is closed.
	wrong    bool           // wrong makes the model return incorrect scores.
	blind    bool           // blind makes the model miss every defect, and leaves its weak scores as they are.
	sees     byte           // sees is added to every pixel value, so that the model finds defects in good parts.
	mixesAt  int            // mixesAt, if it is not 0, is the batch size from which the last slot repeats the first.
	broken   error          // broken, if not nil, is the error that every run returns.
	failsOn  byte           // failsOn is a pixel value that makes a batch fail.
	slowness map[string]int // slowness maps a model variant to the factor by which its run time is multiplied.
	// darkens maps a model variant to the amount by which it underrates the pixel values below 190.
	darkens map[string]byte

	sessions, leases    int
	opened              []string // names of the opened graphs
	running, mostAtOnce int
	runs                int
	tookBytes           bool // tookBytes is true if a float model was opened with byte inputs.
}

func (d *simulatedDevice) set(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
}

func (d *simulatedDevice) info() inspection.Device {
	provider, _, _ := strings.Cut(d.id, ":")
	return inspection.Device{ID: d.id, Provider: provider, Name: "simulated", Memory: d.memory}
}

func newSimulatedCPU(each time.Duration) *simulatedDevice {
	return &simulatedDevice{id: backend.CPU, each: each}
}

// newSimulatedGPU returns a fake GPU that processes 18 frames/s without batching, and 152 frames/s in batches of 32.
func newSimulatedGPU(id string) *simulatedDevice {
	return &simulatedDevice{id: id, overhead: 50 * ms, each: 5 * ms}
}

type simulatedRuntime map[string]*simulatedDevice

func (r simulatedRuntime) Open(ctx context.Context, m *models.Model, o backend.OpenOptions) (backend.Session, error) {
	d := r[o.Device]
	d.set(func() {
		d.sessions++
		d.opened = append(d.opened, o.Variant)
	})
	s := &echoSession{device: d, graph: o.Variant, sizes: m.Manifest.BatchSizes}
	if m.Manifest.Inputs[0].Type != models.Uint8 {
		s.takesFloats = !o.Bytes
		d.set(func() { d.tookBytes = d.tookBytes || o.Bytes })
	}
	if o.LaneSize > 0 {
		s.sizes = []int{o.LaneSize}
	}
	batch, _ := s.Lease(s.sizes[0])
	defer batch.Release()
	runBatch := func() error {
		_, err := batch.Run()
		return err
	}
	if err := o.Warm(ctx, 1, runBatch); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

type echoSession struct {
	device *simulatedDevice
	graph  string
	sizes  []int
	// takesFloats is true if the session's input has the pixels divided by 255.
	takesFloats bool
}

func (s *echoSession) DeviceMemory() int64    { return 1 << 20 }
func (s *echoSession) CPUOperators() []string { return []string{"NonZero"} }

func (s *echoSession) BatchSizes() []int   { return s.sizes }
func (s *echoSession) Device() string      { return s.device.id }
func (s *echoSession) Fallbacks() []string { return nil }

func (s *echoSession) Close() error {
	d := s.device
	d.set(func() {
		d.sessions--
		d.poisoned = d.poisoned && d.sessions > 0
	})
	return nil
}

func (s *echoSession) Lease(size int) (backend.Batch, error) {
	s.device.set(func() { s.device.leases++ })
	b := &echoBatch{session: s, size: size, input: make([]byte, size*echoSampleBytes)}
	if s.takesFloats {
		b.input = make([]byte, 4*len(b.input))
	}
	return b, nil
}

// firstPixel returns the value from which the model derives a sample's score.
func (b *echoBatch) firstPixel(at int) byte {
	if b.session.takesFloats {
		return byte(
			math.Round(255 * float64(math.Float32frombits(binary.NativeEndian.Uint32(b.input[4*at*echoSampleBytes:])))),
		)
	}
	return b.input[at*echoSampleBytes]
}

type echoBatch struct {
	session *echoSession
	size    int
	input   []byte
	scores  []float32
}

func (b *echoBatch) Inputs() [][]byte { return [][]byte{b.input} }

func (b *echoBatch) Release() {
	clear(b.scores) // make any use after Release give a wrong answer
	d := b.session.device
	d.set(func() { d.leases-- })
}

func (b *echoBatch) RunParallel() ([]decode.Output, error) { return b.Run() }

func (b *echoBatch) Run() ([]decode.Output, error) {
	d := b.session.device
	d.mu.Lock()
	d.running++
	d.runs++
	d.mostAtOnce = max(d.mostAtOnce, d.running)
	takes := (d.overhead + time.Duration(b.size)*d.each) * time.Duration(max(d.slowness[b.session.graph], 1))
	hang := d.hang
	d.mu.Unlock()
	time.Sleep(d.overlap)
	if d.computing != nil {
		d.computing <- struct{}{}
	}
	time.Sleep(takes)
	if d.computing != nil {
		<-d.computing
	}
	if hang != nil {
		<-hang
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running--
	if d.poisoned = d.poisoned || d.lost; d.poisoned {
		return nil, fmt.Errorf("%w: the driver says so", inspection.ErrDeviceLost)
	}
	if d.broken != nil {
		return nil, d.broken
	}
	b.scores = nil
	var boxes []float32
	for at := range b.size {
		value := b.firstPixel(at)
		if d.mixesAt > 0 && b.size >= d.mixesAt && at == b.size-1 {
			value = b.firstPixel(0)
		}
		if d.blind && value >= clearDefect {
			value = 0
		}
		if value == d.failsOn && value != 0 {
			return nil, errors.New("an empty tensor")
		}
		if value < 190 {
			value -= min(value, d.darkens[b.session.graph])
		}
		value += min(d.sees, 255-value)
		if d.wrong {
			value /= 2
		}
		b.scores = append(b.scores, float32(value)/255)
		boxes = append(boxes, 0.25, 0.25, 0.75, 0.75)
	}
	return []decode.Output{
		{Name: "s", Shape: []int64{int64(b.size), 1, 1}, Data: b.scores},
		{Name: "b", Shape: []int64{int64(b.size), 1, 4}, Data: boxes},
	}, nil
}

// deviceRig is an engine on simulated devices.
type deviceRig struct {
	*Engine
	t            *testing.T
	registry     *prometheus.Registry
	recipe       *inspection.Recipe
	model        inspection.ModelRef
	knownDefects atomic.Pointer[[]byte]
	reported     atomic.Pointer[inspection.Disagreement]
}

// rigConfig describes a deviceRig.
type rigConfig struct {
	cpu    *simulatedDevice // cpu is the simulated CPU. The default takes 20 ms per sample.
	listed []*simulatedDevice
	// unusable contains devices that cannot be used. The engine's configuration lists them before the other devices.
	unusable []inspection.Device
	auto     bool
	threads  int               // the default is 2
	variants map[string][]byte // variants maps the name of each additional model variant to its graph.
	// variantKeys contains further keys of each variant, as YAML.
	variantKeys string
	manifest    string // the default is echoManifest with echoGolden
	graph       []byte // graph is the file model.onnx, which the simulated devices do not read.
	plans       string // plans is the folder of cached plans. The default is a new one.
	// knownDefects lists the pixel values of the product's known defects.
	knownDefects []byte
}

// newDeviceRig returns an engine on simulated devices, with no model loaded. At the end of the test, it checks that no
// session or batch has leaked.
func newDeviceRig(t *testing.T, c rigConfig) *deviceRig {
	t.Helper()
	if c.cpu == nil {
		c.cpu = newSimulatedCPU(20 * ms)
	}
	config := Config{
		Threads:  2,
		Planning: device.Planning{Budget: 3 * time.Second, Dir: cmp.Or(c.plans, t.TempDir())},
		Devices:  device.Selection{Auto: c.auto, List: c.unusable},
	}
	if c.threads > 0 {
		config.Threads = c.threads
	}
	rt := simulatedRuntime{backend.CPU: c.cpu}
	for _, d := range c.listed {
		rt[d.id] = d
		if d.id != backend.CPU {
			d.computing = make(chan struct{}, 1)
		}
		config.Devices.List = append(config.Devices.List, d.info())
	}
	r := &deviceRig{t: t, registry: prometheus.NewRegistry(), recipe: goldenRecipe()}
	config.OnDisagreement = func(d inspection.Disagreement) {
		r.reported.Store(&d)
	}
	r.knownDefects.Store(&c.knownDefects)
	config.KnownDefects = func(context.Context, *inspection.Recipe) iter.Seq[inspection.Frame] {
		return func(yield func(inspection.Frame) bool) {
			for _, value := range *r.knownDefects.Load() {
				if !yield(inspection.Frame{Image: flatImage(value, 8)}) {
					return
				}
			}
		}
	}
	var err error
	r.Engine, err = New(config, rt, echoModels(t, c), "n", slog.New(slog.DiscardHandler), r.registry)
	mustSucceed(t, err)
	t.Cleanup(func() {
		mustSucceed(t, r.Close())
		time.Sleep(time.Minute) // let a run that the test has just unblocked finish
		for _, d := range rt {
			d.set(func() {
				if d.sessions != 0 || d.leases != 0 {
					t.Errorf("%s: %d sessions and %d leases are left", d.id, d.sessions, d.leases)
				}
			})
		}
	})
	return r
}

// loadedDeviceRig is like newDeviceRig, but also loads the test recipe and its model.
func loadedDeviceRig(t *testing.T, c rigConfig) *deviceRig {
	t.Helper()
	r := newDeviceRig(t, c)
	r.load()
	return r
}

func (r *deviceRig) load() {
	r.t.Helper()
	var err error
	r.model, err = r.Prepare(r.t.Context(), r.recipe)
	mustSucceed(r.t, err)
}

func echoModels(t *testing.T, c rigConfig) *models.Repository {
	t.Helper()
	manifest := cmp.Or(c.manifest, echoManifest+echoGolden)
	files := fstest.MapFS{
		"spots/1/model.onnx":   {Data: []byte("g")},
		"spots/1/golden/a.png": {Data: goldenPNG(t)},
	}
	var good bytes.Buffer
	mustSucceed(t, png.Encode(&good, image.NewGray(image.Rect(0, 0, 8, 8))))
	files["spots/1/golden/good.png"] = &fstest.MapFile{Data: good.Bytes()}
	if c.graph != nil {
		files["spots/1/model.onnx"].Data = c.graph
	}
	for name, graph := range c.variants {
		manifest += fmt.Sprintf("variants: [{name: %s, file: %[1]s.onnx, %s}]\n", name, c.variantKeys)
		files["spots/1/"+name+".onnx"] = &fstest.MapFile{Data: graph}
	}
	files["spots/1/model.yaml"] = &fstest.MapFile{Data: []byte(manifest)}
	repo, err := models.Open(models.Root{Name: "here", FS: files})
	mustSucceed(t, err)
	return repo
}

// flatImage returns an image of width x 8 pixels, with every pixel set to value.
func flatImage(value byte, width int) inspection.Image {
	pixels := []byte(strings.Repeat(string([]byte{value}), width*8))
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       width,
		Height:      8,
		Stride:      width,
		Data:        inspection.NewBuffer(nil, pixels),
	}
}

// job returns a job for a flat image. A budget of 0 means no deadline.
func (r *deviceRig) job(value byte, width int, budget time.Duration) inspection.Job {
	job := inspection.Job{Recipe: r.recipe, Model: r.model, Received: time.Now()}
	job.Frame.Image = flatImage(value, width)
	if budget > 0 {
		job.Deadline = time.Now().Add(budget)
	}
	return job
}

// judge inspects an image filled with value, and checks that the score matches that value. It returns the ID of the
// device used, or "" if the frame missed its deadline.
func (r *deviceRig) judge(value byte, budget time.Duration) string {
	r.t.Helper()
	job := r.job(value, 8, budget)
	j, err := r.Inspect(context.Background(), job)
	if budget > 0 && (errors.Is(err, inspection.ErrDeadline) || time.Now().After(job.Deadline)) {
		return ""
	}
	if err != nil {
		r.t.Errorf("frame %d: %v", value, err)
		return ""
	}
	if len(j.Defects) != 1 || math.Abs(j.Defects[0].Score-float64(value)/255) > 0.001 {
		r.t.Errorf("frame %d on %s got %+v, want one defect of score %.3f",
			value, j.Device, j.Defects, float64(value)/255)
	}
	return j.Device
}

// stream sends frames to the engine, pausing for gap() between them. It returns the number of frames that each device
// judged, by device ID. Frames that missed their deadline are counted under "".
func (r *deviceRig) stream(frames int, gap func() time.Duration, budget time.Duration) map[string]int {
	var mu sync.Mutex
	var all sync.WaitGroup
	byDevice := map[string]int{}
	for i := range frames {
		all.Go(func() {
			device := r.judge(byte(130+i%120), budget)
			mu.Lock()
			defer mu.Unlock()
			byDevice[device]++
		})
		time.Sleep(gap())
	}
	all.Wait()
	return byDevice
}

func every(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

// metric returns the value of the series whose labels include the given values, or -1 if there is none.
func (r *deviceRig) metric(name string, labelValues ...string) float64 {
	r.t.Helper()
	families, err := r.registry.Gather()
	mustSucceed(r.t, err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			matches := 0
			for _, label := range m.GetLabel() {
				for _, want := range labelValues {
					if label.GetValue() == want {
						matches++
					}
				}
			}
			if family.GetName() == name && matches == len(labelValues) {
				return m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return -1
}

// expectState checks a device's state, and that the metrics and the model's status agree with it.
func (r *deviceRig) expectState(id string, want inspection.DeviceState) {
	r.t.Helper()
	for _, d := range r.Devices() {
		if d.ID == id && (d.State != want || (d.Message == "") != (want == inspection.DeviceReady)) {
			r.t.Errorf("%s is %v with message %q, want %v", id, d.State, d.Message, want)
		}
	}
	up, fallback := 0.0, 1.0
	if want == inspection.DeviceReady {
		up, fallback = 1, -1
	}
	if got := r.metric("assay_device_up", id); got != up {
		r.t.Errorf("%s is %v: assay_device_up is %v, want %v", id, want, got, up)
	}
	if got := r.metric("assay_model_device_fallback", id); got != fallback {
		r.t.Errorf("%s is %v: assay_model_device_fallback is %v, want %v", id, want, got, fallback)
	}
	warnings := strings.Join(r.Models()[0].Fallbacks, "\n")
	if strings.Contains(warnings, id+": ") == (want == inspection.DeviceReady) {
		r.t.Errorf("%s is %v, and the model's warnings are %q", id, want, warnings)
	}
}
