package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// instantGPU is the environment that gives a node a simulated GPU that takes no time. It needs a constantNetwork.
const instantGPU = "ASSAY_FAILPOINT=gpu:instant"

// gpuHostCPU measures the CPU time that a node spends on a JPEG of 640 px for a float model, if the GPU costs nothing.
// On a fast card, this time limits the node's rate.
func gpuHostCPU(ctx context.Context, s *suite) error {
	if s.FailpointProgram == "" {
		return errNoFailpoints
	}
	dir, err := os.MkdirTemp(s.Dir, "")
	if err != nil {
		return err
	}
	config := PeersConfig{Dir: dir, Source: filepath.Join(s.Models, "..", "..")}
	w, err := newPeerWorkload(ctx, config, peerCase{prepare: (*peerWorkload).prepareCostless})
	if err != nil {
		return err
	}
	configs := []nodeConfig{{program: s.FailpointProgram, env: []string{instantGPU}, profiles: s.Profiles}}
	if s.BeforeFailpoints != "" {
		// An earlier commit may lack gpu:instant. It then really runs the network, which costs next to nothing.
		configs = append(configs, nodeConfig{program: s.BeforeFailpoints, env: []string{"ASSAY_FAILPOINT=gpu:0s+0s"}})
	}
	var nodes []*nodeTarget
	defer func() {
		for _, n := range nodes {
			n.stop()
		}
	}()
	for _, c := range configs {
		c.benchmarkID = func() string { return s.id }
		n, err := w.startNode(ctx, c)
		if err != nil {
			return err
		}
		nodes = append(nodes, n)
	}
	times, err := s.cpuPerFrame(ctx, nodes)
	if err != nil {
		return err
	}
	const what = "CPU time for a JPEG of 640 px"
	s.add(rowOf(s.id, what, Bar{}, "ms", times[0]...))
	if len(nodes) > 1 {
		bar := Bar{Guard: 1 + tolerance, Goal: 0.75, AtMost: true}
		s.add(ratioRow(s.id, what+", over before", bar, times[0], times[1], shareFloor))
	}
	return nil
}

// cpuPerFrame lets nodes with a simulated GPU take turns. It returns each node's CPU time per frame in each round, in
// ms. One more round at the start warms the nodes up.
func (s *suite) cpuPerFrame(ctx context.Context, nodes []*nodeTarget) ([][]float64, error) {
	times := make([][]float64, len(nodes))
	for round := range s.Rounds + 1 {
		for i, n := range nodes {
			r, err := measure(ctx, n.nodeProcess, s.Turn, func() ([]loadgen.Outcome, error) {
				return n.runClosedLoop(ctx, s.Turn)
			})
			if err := errors.Join(err, checkRanOnGPU(ctx, n.nodeProcess)); err != nil {
				return nil, err
			}
			if why := r.voidReason(); why != "" {
				return nil, fmt.Errorf("%s: %s", filepath.Base(n.config.program), why)
			}
			if round > 0 {
				times[i] = append(times[i], ms(r.cpu))
			}
			n.suspend(ctx)
		}
	}
	return times, nil
}

// prepareCostless writes a classifier with a float input of 640 px, whose network costs next to nothing.
func (w *peerWorkload) prepareCostless(context.Context) error {
	const manifest = networkLabels + `task: classify
inputs:
  - {name: images, layout: NCHW, width: 640, height: 640, color: rgb, scale: 0.003921569,
     resize: stretch, interpolation: linear}
output: {decoder: classifier, tensors: {scores: output}, activation: none}
` + importedBatchSizes
	w.model = "costless"
	graph, err := constantNetwork(
		onnx.Tensor{Name: networkInput, Type: "float32", Shape: []int64{-1, 3, yoloSide, yoloSide}},
		[]decode.Output{{Name: networkOutput, Shape: []int64{1, 6}, Data: []float32{0.9, 0.1, 0, 0, 0, 0}}},
	)
	if err := errors.Join(err, w.drawOwnFrames(largeFrames), w.writeRecipe(passEverything)); err != nil {
		return err
	}
	files := map[string][]byte{models.GraphFile: graph, models.ManifestFile: []byte(manifest)}
	found := []inspection.Candidate{{Class: "a", Score: 0.9, Box: inspection.Box{X2: yoloSide, Y2: yoloSide}}}
	addGoldenSet(files, w.frames[:1], [][]inspection.Candidate{found})
	return train.WriteFiles(filepath.Join(w.models(), w.model, "1"), files)
}

// constantNetwork returns a graph that gives the same outputs for every image. The outputs are those of a batch of one.
func constantNetwork(input onnx.Tensor, outputs []decode.Output) ([]byte, error) {
	n := &network{}
	n.Inputs = []onnx.Tensor{input}
	// One pixel of each image, multiplied by zero, gives the outputs their batch axis. A node would take a Slice of the
	// input itself for a crop of the image, so Gather comes first.
	row := n.op("Gather", attributes{"axis": 2}, input.Name, n.ints(0))
	pixel := n.op("Slice", nil, row, n.ints(0, 0, 0), n.ints(1, 1, 1), n.ints(1, 2, 3))
	zeros := n.op("Mul", nil, n.op("Cast", attributes{"to": 1}, pixel), n.floats([]float32{0}))
	for _, o := range outputs {
		shape := []int{1}
		column := []int64{-1}
		for _, length := range o.Shape[1:] {
			shape = append(shape, int(length))
			column = append(column, 1)
		}
		n.op("Add", nil, n.op("Reshape", nil, zeros, n.ints(column...)), n.floats(o.Data, shape...))
		n.Nodes[len(n.Nodes)-1].Outputs = []string{o.Name}
		declared := append([]int64{input.Shape[0]}, o.Shape[1:]...)
		n.Outputs = append(n.Outputs, onnx.Tensor{Name: o.Name, Type: "float32", Shape: declared})
	}
	return onnx.Extend(onnx.Empty("constant"), n.Extension)
}
