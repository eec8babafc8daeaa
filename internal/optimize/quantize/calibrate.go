package quantize

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing/fstest"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// Calibration collects the ranges of a float graph's tensors, and then builds the int8 graph. That graph clips every
// value beyond these ranges. A Calibration is not safe for concurrent use.
type Calibration struct {
	network *network
	session backend.Session
	batch   backend.Batch
	spans   []span
	batches int
}

// Calibrate starts the calibration of a model's main graph. The error wraps ErrNoConvolution, or is one of
// backend.Runtime.Open. The caller must close the Calibration.
func Calibrate(ctx context.Context, rt backend.Runtime, m *models.Model) (*Calibration, error) {
	file, err := m.Graph()
	if err != nil {
		return nil, err
	}
	n, err := readNetwork(file)
	if err != nil {
		return nil, err
	}
	probe, err := n.probeModel(m)
	if err != nil {
		return nil, err
	}
	c := &Calibration{network: n, spans: make([]span, len(n.inputs))}
	if c.session, err = rt.Open(ctx, probe, backend.OpenOptions{}); err != nil {
		return nil, err
	}
	if c.batch, err = c.session.Lease(c.session.BatchSizes()[0]); err != nil {
		return nil, errors.Join(err, c.session.Close())
	}
	return c, nil
}

// Add widens the ranges by one batch of the model's smallest size. The inputs are those of backend.Batch.
func (c *Calibration) Add(inputs [][]byte) error {
	for i, tensor := range c.batch.Inputs() {
		copy(tensor, inputs[i])
	}
	outputs, err := c.batch.Run()
	if err != nil {
		return err
	}
	for i, s := range c.spans {
		low, high := outputs[0].Data[2*i], outputs[0].Data[2*i+1]
		if low > high { // The tensor is empty, as in a second stage for which the first has found nothing.
			continue
		}
		if !isFinite(low) || !isFinite(high) {
			return fmt.Errorf("the float graph's tensor %.80q is not finite", c.network.inputs[i])
		}
		c.spans[i] = span{min(s.low, low), max(s.high, high)}
	}
	c.batches++
	return nil
}

// Graph returns the int8 graph as an ONNX file, with the inputs and outputs of the float graph.
func (c *Calibration) Graph() ([]byte, error) {
	if c.batches == 0 {
		return nil, errors.New("no image has calibrated the graph")
	}
	return c.network.quantized(c.spans)
}

// Close frees the float graph.
func (c *Calibration) Close() error {
	c.batch.Release()
	return c.session.Close()
}

const rangesOutput = prefix + "ranges"

// probeModel returns a model with the inputs of m, whose only output has the least and the greatest value of each of
// n.inputs. The model poses as a classifier, so that a runtime feeds it exactly as it feeds m.
func (n *network) probeModel(m *models.Model) (*models.Model, error) {
	batch := m.Manifest.BatchSizes[0]
	graph, err := n.probeGraph(batch)
	if err != nil {
		return nil, err
	}
	files, err := m.Contents()
	if err != nil {
		return nil, err
	}
	files[models.GraphFile] = graph
	folder := fstest.MapFS{}
	for name, data := range files {
		folder["probe/1/"+name] = &fstest.MapFile{Data: data}
	}
	repo, err := models.Open(models.Root{Name: "calibration", FS: folder})
	if err != nil {
		return nil, err
	}
	probe, err := repo.Get("probe", "1")
	if err != nil {
		return nil, err
	}
	probe.Manifest.Task = models.TaskClassify
	probe.Manifest.BatchSizes = []int{batch}
	probe.Manifest.Labels = make([]string, 2*len(n.inputs))
	probe.Manifest.Output = models.Output{
		Decoder: models.DecoderClassifier,
		Tensors: map[string]string{models.RoleScores: rangesOutput},
	}
	return probe, nil
}

// probeGraph repeats the ranges of the whole batch for each of its samples.
func (n *network) probeGraph(batch int) ([]byte, error) {
	x := onnx.Extension{
		Inputs: n.model.Inputs,
		Outputs: []onnx.Tensor{
			{Name: rangesOutput, Type: "float32", Shape: []int64{int64(batch), int64(2 * len(n.inputs))}},
		},
		Weights: []onnx.Weight{{Name: prefix + "cell", Shape: []int{2}, Ints: []int64{1, 1}}},
	}
	add := func(op string, attributes map[string]any, inputs ...string) string {
		output := fmt.Sprint(prefix, len(x.Nodes))
		x.Nodes = append(x.Nodes, onnx.Node{Op: op, Inputs: inputs, Outputs: []string{output}, Attributes: attributes})
		return output
	}
	var cells []string
	for _, tensor := range n.inputs {
		for _, op := range []string{"ReduceMin", "ReduceMax"} {
			cells = append(cells, add("Reshape", nil, add(op, nil, tensor), x.Weights[0].Name))
		}
	}
	row := add("Concat", map[string]any{"axis": 1}, cells...)
	add("Concat", map[string]any{"axis": 0}, slices.Repeat([]string{row}, batch)...)
	x.Nodes[len(x.Nodes)-1].Outputs = []string{rangesOutput}
	file, err := onnx.Rewire(n.file, n.model, nil, nil) // An old file format allows no further weights until then.
	if err != nil {
		return nil, err
	}
	return onnx.Extend(file, x)
}
