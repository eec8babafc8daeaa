package raw

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Model is a neural network that has been loaded for a speed measurement. It must have exactly one image input.
type Model struct {
	Name     string
	manifest models.Manifest
	graphs   [][]byte // graphs contains the ONNX file of each variant of the model.
	graph    []byte   // the graph selected by Use
	decoder  decode.Decoder
	outputs  []string
}

// Open finds a model in dir or among the built-in models. It also loads ONNX Runtime, as a node does.
func Open(dir, name string) (*Model, error) {
	repo, err := models.Open(models.Dir(dir), models.Shipped())
	if err != nil {
		return nil, err
	}
	found, err := repo.Get(name, "")
	if err != nil {
		return nil, err
	}
	m := &Model{Name: name, manifest: found.Manifest}
	if len(m.manifest.Inputs) != 1 {
		return nil, fmt.Errorf("%w: %s has %d inputs: the raw loop feeds one",
			inspection.ErrInvalid, name, len(m.manifest.Inputs))
	}
	for _, v := range found.Manifest.VariantNames() {
		graph, err := found.VariantGraph(v)
		if err != nil {
			return nil, err
		}
		m.graphs = append(m.graphs, graph)
	}
	m.graph = m.graphs[0]
	if m.decoder, err = decode.New(m.manifest); err != nil {
		return nil, err
	}
	m.outputs = slices.Compact(slices.Sorted(maps.Values(m.manifest.Output.Tensors)))
	_, err = runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	return m, err
}

// Version returns ONNX Runtime's version. Call Open first, because Open loads the library.
func Version() string { return onnx.GetVersion() }

// Graphs returns the number of graph variants. Graph 0 is the default.
func (m *Model) Graphs() int { return len(m.graphs) }

// Use selects the graph variant to run, by its index.
func (m *Model) Use(graph int) { m.graph = m.graphs[graph] }

// Graph returns the ONNX file of the selected graph variant.
func (m *Model) Graph() []byte { return m.graph }

// Manifest returns the model's manifest.
func (m *Model) Manifest() models.Manifest { return m.manifest }

// SampleBytes returns the size of one preprocessed input image, in bytes.
func (m *Model) SampleBytes() int { return m.spec().SampleBytes() }

// session opens the selected graph with the given number of intra-op threads.
func (m *Model) session(threads int, spin bool) (*onnx.DynamicAdvancedSession, error) {
	o, err := onnx.NewSessionOptions()
	if err != nil {
		return nil, err
	}
	defer func() { _ = o.Destroy() }()
	spinning := "0"
	if spin {
		spinning = "1"
	}
	for _, err := range []error{
		o.SetIntraOpNumThreads(threads), o.SetInterOpNumThreads(1),
		o.AddSessionConfigEntry("session.intra_op.allow_spinning", spinning),
		o.SetGraphOptimizationLevel(onnx.GraphOptimizationLevelEnableAll),
	} {
		if err != nil {
			return nil, err
		}
	}
	return onnx.NewDynamicAdvancedSessionWithONNXData(m.graph, []string{m.manifest.Inputs[0].Name}, m.outputs, o)
}

// binding contains the input and output tensors with which one goroutine runs the model.
type binding struct {
	session    *onnx.DynamicAdvancedSession
	inputBytes []byte // the memory behind the input tensor
	floats     []float32
	input      onnx.Value
	outputs    []onnx.Value
}

func (m *Model) newBinding(s *onnx.DynamicAdvancedSession, batch int) (*binding, error) {
	in := m.manifest.Inputs[0]
	shape := onnx.NewShape(int64(batch), int64(in.Channels()), int64(in.Height), int64(in.Width))
	if in.Layout == models.NHWC {
		shape = onnx.NewShape(int64(batch), int64(in.Height), int64(in.Width), int64(in.Channels()))
	}
	l := &binding{session: s, outputs: make([]onnx.Value, len(m.outputs))}
	var err error
	if in.Type == models.Uint8 {
		l.inputBytes = make([]byte, shape.FlattenedSize())
		l.input, err = onnx.NewTensor(shape, l.inputBytes)
	} else {
		l.floats = make([]float32, shape.FlattenedSize())
		l.inputBytes = bytesOf(l.floats)
		l.input, err = onnx.NewTensor(shape, l.floats)
	}
	if err != nil {
		return nil, err
	}
	// Run once to allocate the output tensors, which later runs reuse.
	return l, l.run()
}

func (l *binding) run() error { return l.session.Run([]onnx.Value{l.input}, l.outputs) }

func (l *binding) close() {
	for _, v := range append(l.outputs, l.input) {
		if v != nil {
			_ = v.Destroy()
		}
	}
}

// Outputs runs the selected graph on one preprocessed input, and returns the outputs that the manifest lists.
func (m *Model) Outputs(sample []byte) (outs []decode.Output, err error) {
	session, err := m.session(1, false)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, session.Destroy()) }()
	l, err := m.newBinding(session, 1)
	if err != nil {
		return nil, err
	}
	defer l.close()
	copy(l.inputBytes, sample)
	if err := l.run(); err != nil {
		return nil, err
	}
	outs, err = m.read(l)
	for i := range outs {
		outs[i].Data = slices.Clone(outs[i].Data)
	}
	return outs, err
}

// read converts the output tensors of l to the form that package decode expects.
func (m *Model) read(l *binding) ([]decode.Output, error) {
	outs := make([]decode.Output, len(m.outputs))
	for i, v := range l.outputs {
		t, ok := v.(*onnx.Tensor[float32])
		if !ok {
			return nil, fmt.Errorf("%w: output %q is no float32 tensor", inspection.ErrModelOutput, m.outputs[i])
		}
		outs[i] = decode.Output{
			Name:  m.outputs[i],
			Shape: t.GetShape(),
			Data:  t.GetData(),
		}
	}
	return outs, nil
}
