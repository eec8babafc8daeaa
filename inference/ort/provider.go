package ort

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/ort/capi"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inspection"
)

// Target is a device together with the settings for creating sessions on it. The library must have been loaded.
type Target struct {
	hardware.Device
	Options map[string]string // validated provider options
}

var _ session.Target = Target{}

// processor is the target for graphs that always run on the CPU.
var processor = Target{Device: hardware.Device{Device: inspection.Device{ID: provider.CPU, Provider: provider.CPU}}}

// runSettings contains the threading and kernel settings of an ONNX Runtime session.
type runSettings struct {
	threads  int
	affinity *cpuAffinity // affinity pins the session's threads to CPU cores. It may be nil.
	fastInt8 bool
}

// loadStage creates an ONNX Runtime session for a stage, which is all or part of a model's graph. Each session has its
// own threads and its own optimised copy of the weights.
func (t Target) loadStage(s stage, how runSettings) (*onnx.DynamicAdvancedSession, error) {
	options, err := t.sessionOptions(how.threads, how.affinity, how.fastInt8)
	if err != nil {
		return nil, t.markLost(err)
	}
	defer func() { _ = options.Destroy() }()
	network, err := onnx.NewDynamicAdvancedSessionWithONNXData(s.bytes, s.inputs, s.outputs, options)
	return network, t.markLost(err)
}

// sessionOptions returns the options for a session on this device, with the given number of threads per run. The
// argument affinity may be nil. The caller must destroy the options.
//
// With several threads, the threads busy-wait during a run, and sleep between runs. Waking them for each operator
// instead made a 5 ms run take 9 ms on 2 virtual cores.
//
// Set fastInt8 only for a model with 7-bit weights. It omits the setting x64quantprecision, which selects exact int8
// kernels. On a CPU without VNNI instructions, the default kernels are 1.4 times faster, but their sums saturate with
// 8-bit weights. Omitting the setting also speeds up depthwise convolutions, and saves 4 of 30 ms for a model that
// Assay trained.
func (t Target) sessionOptions(threads int, affinity *cpuAffinity, fastInt8 bool) (*onnx.SessionOptions, error) {
	o, err := onnx.NewSessionOptions()
	if err != nil {
		return nil, err
	}
	spin := "0"
	if threads > 1 {
		spin = "1"
	}
	err = errors.Join(
		o.SetIntraOpNumThreads(threads),
		o.SetInterOpNumThreads(1),
		o.AddSessionConfigEntry("session.intra_op.allow_spinning", spin),
		o.AddSessionConfigEntry("session.inter_op.allow_spinning", "0"),
		o.AddSessionConfigEntry("session.force_spinning_stop", spin),
		o.SetGraphOptimizationLevel(onnx.GraphOptimizationLevelEnableAll),
	)
	if t.Provider == provider.CPU {
		err = errors.Join(err,
			o.AddSessionConfigEntry("session.use_env_allocators", "1"),
			// Allocate the weights outside ONNX Runtime's memory arena, because the arena does not shrink when a model
			// is unloaded.
			o.AddSessionConfigEntry("session.use_device_allocator_for_initializers", "1"),
		)
	} else {
		err = errors.Join(err, o.AddSessionConfigEntry(capi.RecordAssignment, "1"))
	}
	if !fastInt8 {
		err = errors.Join(err, o.AddSessionConfigEntry("session.x64quantprecision", "1"))
	}
	if affinity != nil {
		err = errors.Join(err, o.AddSessionConfigEntry("session.intra_op_thread_affinities", affinity.workerCPUs()))
	}
	if err == nil {
		err = t.appendProvider(o)
	}
	if err != nil {
		return nil, errors.Join(err, o.Destroy())
	}
	return o, nil
}

// appendProvider adds the device's execution provider to the session options.
func (t Target) appendProvider(o *onnx.SessionOptions) error {
	options := maps.Clone(t.Options)
	switch t.Provider {
	case provider.CUDA:
		return appendCUDA(o, t.Selector, options)
	case provider.WebGPU:
		return appendWebGPU(o, t.Selector, options)
	}
	return nil
}

// lossMessages returns the error texts with which the named provider reports that its device has stopped working.
func lossMessages(name string) []string {
	switch name {
	case provider.WebGPU:
		return []string{"is lost", "device lost", "VK_ERROR_DEVICE_LOST"}
	// These errors corrupt the CUDA context. The list includes the messages that cuDNN and cuBLAS use for the same
	// errors.
	case provider.CUDA:
		return []string{
			"illegal memory access", "illegal instruction", "misaligned address", "invalid program counter",
			"hardware stack error", "not supported on global/shared address space", "device-side assert",
			"unspecified launch failure", "launch timed out", "uncorrectable", "context is destroyed",
			"busy or unavailable", "CUDA failure 999", "cudaErrorUnknown", "_STATUS_EXECUTION_FAILED",
		}
	}
	return nil
}

// markLost wraps err in inspection.ErrDeviceLost if its message indicates a lost device.
func (t Target) markLost(err error) error {
	if err != nil && mentions(err, lossMessages(t.Provider)...) {
		return fmt.Errorf("%w: %w", inspection.ErrDeviceLost, briefError{err})
	}
	return err
}

// failedCheck matches the prefix that ONNX Runtime puts before the message of a failed check: the graph node, the C++
// source location, the function's signature and the condition.
var failedCheck = regexp.MustCompile(`(?s)^.*\.cc:\d+ .* was false\. `)

// briefError strips the C++ details (see failedCheck) from an ONNX Runtime error, to make it readable for operators.
type briefError struct{ error }

func (e briefError) Error() string {
	return strings.TrimRight(failedCheck.ReplaceAllString(e.error.Error(), ""), ".\n")
}

func (e briefError) Unwrap() error { return e.error }

// mentions reports whether an error contains one of the texts. The drivers' errors reach us only as text.
func mentions(err error, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool {
		return strings.Contains(err.Error(), text)
	})
}

func firstLine(err error) string {
	line, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	return line
}
