package openvino

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Target is one of OpenVINO's devices, together with the settings for compiling graphs for it.
type Target struct {
	Core *Core
	// Selector is OpenVINO's name for the device, such as CPU or GPU.1.
	Selector string
	// OnCaller is true if the graph runs on the caller's thread, as it does on the processor.
	OnCaller bool
	Options  map[string]string // validated provider options
	// Precision is the variant's, if the variant asks for OpenVINO.
	Precision models.Precision
}

var _ session.Target = Target{}

// Load implements session.Target. It only checks the graph, which is compiled once a batch size is known.
func (t Target) Load(g *session.Graph, o backend.OpenOptions) (session.Network, error) {
	if err := checkOperators(g.Info); err != nil {
		return nil, err
	}
	n := &network{target: t, graph: g, requests: 1, bySize: map[int]*compiledGraph{}}
	if t.OnCaller {
		if err := checkForSaturation(g); err != nil {
			return nil, err
		}
	}
	if t.OnCaller && o.LaneSize == 0 { // A lane has only one thread, and so needs only one request.
		n.requests = o.MaxLeases
		n.threads = o.IntraOpThreads
	}
	return n, nil
}

// properties returns the properties with which a graph is compiled for this device.
func (t Target) properties(threads int) map[string]string {
	switch t.Selector[:3] {
	case "NPU": // An NPU has only float16.
		return nil
	case "GPU":
		return map[string]map[string]string{
			"ACCURACY": {"EXECUTION_MODE_HINT": "ACCURACY"},
			"FP32":     {"INFERENCE_PRECISION_HINT": "f32"},
			"FP16":     {"INFERENCE_PRECISION_HINT": "f16"},
		}[t.Options["precision"]]
	}
	properties := map[string]string{
		// By default, OpenVINO takes bfloat16 on x86 and float16 on Arm wherever it can, and rounds the inputs of some
		// matrix products to int8.
		"INFERENCE_PRECISION_HINT":        "f32",
		"DYNAMIC_QUANTIZATION_GROUP_SIZE": "0",
		// Without a stream, OpenVINO starts no threads, and the engine's worker does the work.
		"NUM_STREAMS":           "0",
		"INFERENCE_NUM_THREADS": "1",
		"ENABLE_CPU_PINNING":    "NO",
	}
	if t.Precision == models.PrecisionBFloat16 {
		properties["INFERENCE_PRECISION_HINT"] = "bf16"
	}
	if limit, err := strconv.Atoi(t.Options["num_of_threads"]); err == nil {
		threads = min(threads, limit)
	}
	if threads > 1 {
		properties["NUM_STREAMS"] = "1"
		properties["INFERENCE_NUM_THREADS"] = strconv.Itoa(threads)
		properties["ENABLE_HYPER_THREADING"] = "YES" // The engine counts logical processors.
	}
	return properties
}

// markLost wraps err in inspection.ErrDeviceLost if its message indicates a lost device. After a GPU has been reset,
// OpenCL returns CL_OUT_OF_RESOURCES.
func markLost(err error) error {
	for _, text := range []string{"CL_OUT_OF_RESOURCES", "CL_DEVICE_NOT_AVAILABLE", "ZE_RESULT_ERROR_DEVICE_LOST"} {
		if strings.Contains(err.Error(), text) {
			return fmt.Errorf("%w: %w", inspection.ErrDeviceLost, err)
		}
	}
	return err
}
