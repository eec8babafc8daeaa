package ort

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Config configures a Runtime.
type Config struct {
	// Library is the path of libonnxruntime. The default is $ASSAY_ONNXRUNTIME_LIB or, if that is unset, a search of
	// the executable's directory and then the system's library path.
	Library string
	// OpenVINO is the path of libopenvino_c. The default is $ASSAY_OPENVINO_LIB or, if that is unset, what
	// `assayd runtime install openvino` has put beside ONNX Runtime.
	OpenVINO string
	// AllowSoftware lets WebGPU use an adapter that emulates a GPU on the processor.
	AllowSoftware bool
	// ProviderOptions contains the options for each execution provider, keyed by provider and then by option name.
	// provider.Options lists the allowed options.
	ProviderOptions map[string]map[string]string
}

// Runtime provides access to ONNX Runtime, and is safe for concurrent use. A process may have several Runtimes, but all
// share the library that was loaded first.
type Runtime struct {
	config  Config
	log     *slog.Logger
	path    string
	version string
	host    host
	options map[string]map[string]string // options for each provider, including the defaults
	// discover maps each execution provider to a function that lists the provider's devices. Each list is cached, and
	// is never empty.
	discover map[string]func() []device
	// openVINO loads OpenVINO when it is first called.
	openVINO func() (*openvino.Core, error)
	closed   atomic.Bool
}

var _ backend.Runtime = (*Runtime)(nil)

// environment is ONNX Runtime's process-wide state. It is never unloaded: unloading a library that owns threads and
// devices can crash.
var environment struct {
	mu      sync.Mutex
	path    string
	version string
}

// New finds, checks and loads the ONNX Runtime shared library. It loads no GPU driver. A bad provider option gives an
// error that wraps inspection.ErrInvalid. Other errors wrap inspection.ErrUnavailable, and include a remedy.
func New(config Config, log *slog.Logger) (*Runtime, error) {
	options := map[string]map[string]string{}
	for name := range config.ProviderOptions {
		if !slices.Contains(gpuProviders(), name) {
			return nil, fmt.Errorf("%w: %q takes no options: use cuda, webgpu or openvino", inspection.ErrInvalid, name)
		}
	}
	for _, name := range gpuProviders() {
		resolved, err := provider.ResolveOptions(name, config.ProviderOptions[name])
		if err != nil {
			return nil, fmt.Errorf("%w: provider %s %w", inspection.ErrInvalid, name, err)
		}
		options[name] = resolved
	}
	path, version, err := loadEnvironment(config.Library)
	if err != nil {
		return nil, err
	}
	r := &Runtime{
		config:  config,
		log:     log,
		path:    path,
		version: version,
		host:    thisHost(),
		options: options,
	}
	r.openVINO = sync.OnceValues(r.loadOpenVINO)
	r.discover = map[string]func() []device{
		provider.CPU:      sync.OnceValue(r.cpuDevices),
		provider.CUDA:     sync.OnceValue(r.cudaDevices),
		provider.WebGPU:   sync.OnceValue(r.webGPUDevices),
		provider.OpenVINO: sync.OnceValue(r.openVINODevices),
	}
	log.Info("ONNX Runtime is loaded", "version", version, "library", path)
	return r, nil
}

func loadEnvironment(configured string) (path, version string, err error) {
	environment.mu.Lock()
	defer environment.mu.Unlock()
	if environment.path != "" {
		if configured != "" && configured != environment.path {
			return "", "", fmt.Errorf(
				"%w: ONNX Runtime %s is loaded from %s in this process already, %s cannot be loaded too: name one library",
				inspection.ErrUnavailable,
				environment.version,
				environment.path,
				configured,
			)
		}
		return environment.path, environment.version, nil
	}
	// Disable telemetry, because official builds upload usage events to Microsoft and store a device ID. Use the
	// environment variable, because the equivalent API call takes effect only after the first event.
	if err := os.Setenv("ORT_DISABLE_TELEMETRY", "1"); err != nil {
		return "", "", fmt.Errorf("%w: disable the telemetry of ONNX Runtime: %w", inspection.ErrUnavailable, err)
	}
	if path, version, err = findLibrary(configured); err != nil {
		return "", "", err
	}
	onnx.SetSharedLibraryPath(path)
	if err = onnx.InitializeEnvironment(onnx.WithLogLevelError()); err == nil {
		err = registerArena()
	}
	if err != nil {
		return "", "", fmt.Errorf("%w: ONNX Runtime %s in %s does not start: %w: %s",
			inspection.ErrUnavailable, version, path, err, installRemedy)
	}
	environment.path = path
	environment.version = version
	return path, version, nil
}

// Version returns the library's version.
func (r *Runtime) Version() string { return r.version }

// Library returns the path under which the library was found.
func (r *Runtime) Library() string { return r.path }

// Close makes further calls to Open fail. Existing sessions keep working until they are closed. Close may be called
// more than once.
func (r *Runtime) Close() error {
	r.closed.Store(true)
	return nil
}

// Open implements backend.Runtime.
func (r *Runtime) Open(ctx context.Context, m *models.Model, o backend.OpenOptions) (backend.Session, error) {
	if o.Variant == "" {
		o.Variant = models.DefaultVariant
	}
	o.MaxLeases = max(o.MaxLeases, 1)
	s, err := r.open(ctx, m, r.target(r.lookUp(cmp.Or(o.Device, provider.CPU))), o)
	if err != nil {
		return nil, fmt.Errorf("load model %s@%s, graph %s: %w", m.Ref.Name, m.Ref.Version, o.Variant, err)
	}
	return s, nil
}

func (r *Runtime) open(ctx context.Context, m *models.Model, t target, o backend.OpenOptions) (*Session, error) {
	if r.closed.Load() {
		return nil, fmt.Errorf("ONNX Runtime: %w", inspection.ErrClosed)
	}
	if t.Problem != "" {
		return nil, fmt.Errorf("%w: %s: %s", inspection.ErrUnavailable, t.ID, t.Problem)
	}
	graph, err := m.VariantGraph(o.Variant)
	if err != nil {
		return nil, err
	}
	variant, _ := m.Manifest.Variant(o.Variant)
	if t, err = r.forVariant(t, variant); err != nil {
		return nil, err
	}
	loaded, err := readGraph(graph, m.Manifest)
	if err != nil {
		return nil, err
	}
	s, err := newSession(ctx, m, loaded, t, o)
	switch {
	case err == nil:
		for _, reason := range s.fallbacks {
			r.log.Warn("model takes no batches",
				"model", m.Ref.Name, "version", m.Ref.Version, "device", t.ID, "reason", reason)
		}
		return s, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, inspection.ErrDeviceLost):
		return nil, err
	case t.isOpenVINOOnCPU():
		return nil, fmt.Errorf("%w: OpenVINO cannot run it: %w", inspection.ErrUnavailable, err)
	case t.Provider == provider.CPU: // the CPU can run any valid graph, so the graph must be invalid
		return nil, fmt.Errorf("%w: ONNX Runtime cannot run the graph: %w", inspection.ErrInvalid, err)
	}
	return nil, fmt.Errorf("%w: %s cannot run the graph: %w", inspection.ErrUnavailable, t.ID, err)
}

// readGraph checks a graph against its manifest, and adapts it.
func readGraph(graph []byte, m models.Manifest) (loadedGraph, error) {
	file, err := models.ReadSelfContained(graph)
	if err != nil {
		return loadedGraph{}, err
	}
	declared := models.InfoOf(file)
	// The file may not declare all tensor shapes, so ask ONNX Runtime. That loads the weights a second time, so skip it
	// for models trained by Assay, which always declare them.
	if _, isTaught := file.Backbone(); !isTaught {
		info, err := readGraphInfo(graph)
		if err != nil {
			return loadedGraph{}, err
		}
		fillUnknownShapes(info.Outputs, declared.Outputs)
		declared.Inputs = info.Inputs
		declared.Outputs = info.Outputs
	}
	if err := m.Check(declared); err != nil {
		return loadedGraph{}, err
	}
	return adapt(graph, declared, m)
}

// readGraphInfo asks the runtime for the graph's inputs and outputs.
func readGraphInfo(graph []byte) (models.GraphInfo, error) {
	inputs, outputs, err := onnx.GetInputOutputInfoWithONNXData(graph)
	if err != nil {
		return models.GraphInfo{}, fmt.Errorf(
			"%w: ONNX Runtime cannot read the graph: %w: it is damaged, or needs a newer library",
			inspection.ErrInvalid, err,
		)
	}
	return models.GraphInfo{Inputs: tensorInfos(inputs), Outputs: tensorInfos(outputs)}, nil
}

func tensorInfos(all []onnx.InputOutputInfo) []models.TensorInfo {
	out := make([]models.TensorInfo, len(all))
	for i, t := range all {
		out[i] = models.TensorInfo{
			Name:  t.Name,
			Type:  typeName(t),
			Shape: t.Dimensions,
		}
	}
	return out
}

// fillUnknownShapes replaces each empty shape in outputs with the shape declared in the model file. This is needed
// because ONNX Runtime reports an empty shape both for a scalar and for an unknown number of axes.
func fillUnknownShapes(outputs, declared []models.TensorInfo) {
	for i, o := range outputs {
		if len(o.Shape) > 0 {
			continue
		}
		outputs[i].Shape = nil
		sameName := func(t models.TensorInfo) bool { return t.Name == o.Name }
		if at := slices.IndexFunc(declared, sameName); at >= 0 {
			outputs[i].Shape = declared[at].Shape
		}
	}
}

func typeName(t onnx.InputOutputInfo) string {
	if t.OrtValueType != onnx.ONNXTypeTensor {
		return t.OrtValueType.String()
	}
	switch t.DataType {
	case onnx.TensorElementDataTypeFloat:
		return "float32"
	case onnx.TensorElementDataTypeUint8:
		return "uint8"
	case onnx.TensorElementDataTypeInt8:
		return "int8"
	case onnx.TensorElementDataTypeInt32:
		return "int32"
	case onnx.TensorElementDataTypeInt64:
		return "int64"
	case onnx.TensorElementDataTypeFloat16:
		return "float16"
	case onnx.TensorElementDataTypeDouble:
		return "float64"
	case onnx.TensorElementDataTypeBool:
		return "bool"
	}
	return t.DataType.String()
}
