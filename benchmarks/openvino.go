package benchmarks

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/ort"
)

// start starts a node. If c.OpenVINO is set, the node runs its models in OpenVINO, unless it is the earlier commit's.
func (c Config) start(ctx context.Context, node nodeConfig) (*nodeProcess, error) {
	if c.OpenVINO == "" || node.program == c.Before || node.program == c.BeforeFailpoints {
		return startNodeProcess(ctx, node)
	}
	node.env = append(slices.Clone(node.env), ort.OpenVINOEnv+"="+c.OpenVINO)
	node.overrides = append(slices.Clone(node.overrides), "models.providers=[openvino:CPU]")
	n, err := startNodeProcess(ctx, node)
	if err != nil {
		return nil, err
	}
	// A node falls back to ONNX Runtime, and its figures would then be mistaken for OpenVINO's.
	hasSimulatedGPU := slices.ContainsFunc(node.env, func(v string) bool { return strings.Contains(v, "=gpu:") })
	if !hasSimulatedGPU && !strings.Contains(n.Log.String(), "@openvino") {
		n.Stop()
		return nil, errors.New("the node does not run its model in OpenVINO; the end of its log:\n" + n.logTail())
	}
	return n, nil
}
