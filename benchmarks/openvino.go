package benchmarks

import (
	"bytes"
	"context"
	"errors"
	"image/jpeg"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/internal/capture/imagefile"
	"github.com/assay-vision/assay/internal/optimize/proof"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// start starts a node. If c.OpenVINO is set, the node runs its models in OpenVINO, unless it is the earlier commit's.
func (c Config) start(ctx context.Context, node nodeConfig) (*nodeProcess, error) {
	if c.OpenVINO == "" || node.program == c.Before || node.program == c.BeforeFailpoints {
		return startNodeProcess(ctx, node)
	}
	node.env = append(slices.Clone(node.env), runtimes.OpenVINOEnv+"="+c.OpenVINO)
	node.overrides = append(slices.Clone(node.overrides), "models.providers=[openvino:CPU]")
	if slices.ContainsFunc(node.env, func(v string) bool { return strings.Contains(v, "=gpu:") }) {
		return startNodeProcess(ctx, node)
	}
	return startWithGraph(ctx, node, "@openvino")
}

// startOptimised starts a node with OpenVINO and its default providers, as in a plant that has run `assay models
// optimize`. The node gets a copy of the workload's model with the int8 variant, and must choose that variant by itself.
func (c Config) startOptimised(ctx context.Context, node nodeConfig, w *workload) (*nodeProcess, error) {
	rt, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	variant := proof.Int8
	graph, golden, err := quantizeModel(ctx, rt, c.Models, w.network, w.frames)
	if err != nil {
		return nil, err
	}
	variant.Golden = golden
	view, err := imagefile.View(w.frames[0].Image)
	if err != nil {
		return nil, err
	}
	var picture bytes.Buffer
	manifest, err := os.ReadFile(filepath.Join(c.Models, w.network, "1", models.ManifestFile))
	if err := errors.Join(err, jpeg.Encode(&picture, view, &jpeg.Options{Quality: 100})); err != nil {
		return nil, err
	}
	node.models = node.dir + "-models"
	if err := train.WriteFiles(filepath.Join(node.models, w.network, "1"), map[string][]byte{
		models.GraphFile:       w.model.Graph(),
		models.ManifestFile:    append(manifest, models.VariantsText([]models.Variant{variant})...),
		variant.File:           graph,
		golden.Images[0].Image: picture.Bytes(),
	}); err != nil {
		return nil, err
	}
	node.env = append(slices.Clone(node.env), runtimes.OpenVINOEnv+"="+c.OpenVINO)
	return startWithGraph(ctx, node, `"graph":"`+variant.Name)
}

// startWithGraph starts a node whose log must name a graph for OpenVINO. A node can fall back to ONNX Runtime, and its
// figures would then be mistaken for OpenVINO's.
func startWithGraph(ctx context.Context, node nodeConfig, graph string) (*nodeProcess, error) {
	n, err := startNodeProcess(ctx, node)
	if err != nil {
		return nil, err
	}
	if !strings.Contains(n.Log.String(), graph) {
		n.Stop()
		return nil, errors.New("the node does not run its model in OpenVINO; the end of its log:\n" + n.logTail())
	}
	return n, nil
}
