package runtimes

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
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

// Runtime provides access to the libraries, and is safe for concurrent use. A process may have several Runtimes, but
// all share the ONNX Runtime that was loaded first.
type Runtime struct {
	config  Config
	log     *slog.Logger
	library ort.Library
	host    hardware.Host
	options map[string]map[string]string // options for each provider, including the defaults
	// discover maps each execution provider to a function that lists the provider's devices. Each list is cached, and
	// is never empty.
	discover map[string]func() []hardware.Device
	// openVINO loads OpenVINO when it is first called.
	openVINO func() (*openvino.Core, error)
	closed   atomic.Bool
}

var (
	_ backend.Runtime           = (*Runtime)(nil)
	_ inspection.NetworkRuntime = (*Runtime)(nil)
)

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
	library, err := ort.Load(config.Library)
	if err != nil {
		return nil, err
	}
	r := &Runtime{
		config:  config,
		log:     log,
		library: library,
		host:    hardware.ThisHost(),
		options: options,
	}
	r.openVINO = sync.OnceValues(r.loadOpenVINO)
	r.discover = map[string]func() []hardware.Device{
		provider.CPU: sync.OnceValue(r.cpuDevices),
		provider.CUDA: sync.OnceValue(func() []hardware.Device {
			return library.CUDADevices(r.host, options[provider.CUDA], log)
		}),
		provider.WebGPU: sync.OnceValue(func() []hardware.Device {
			return library.WebGPUDevices(r.host, config.AllowSoftware)
		}),
		provider.OpenVINO: sync.OnceValue(r.openVINODevices),
	}
	log.Info("ONNX Runtime is loaded", "version", library.Version, "library", library.Path)
	return r, nil
}

// Version returns ONNX Runtime's version.
func (r *Runtime) Version() string { return r.library.Version }

// Library returns the path under which ONNX Runtime was found.
func (r *Runtime) Library() string { return r.library.Path }

// Close makes further calls to Open fail. Existing sessions keep working until they are closed. Close may be called
// more than once.
func (r *Runtime) Close() error {
	r.closed.Store(true)
	return nil
}

// LoadGraph loads a graph that this process has built, on the CPU. See ort.Library.LoadGraph.
func (r *Runtime) LoadGraph(file []byte) (*ort.Graph, error) { return r.library.LoadGraph(file) }

// OpenNetwork implements inspection.NetworkRuntime, on the CPU.
func (r *Runtime) OpenNetwork(graph []byte) (inspection.Network, map[string]string, error) {
	return r.library.OpenNetwork(graph)
}
