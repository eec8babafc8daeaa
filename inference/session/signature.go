package session

import (
	"cmp"
	"maps"
	"slices"

	"github.com/assay-vision/assay/models"
)

// Signature describes the tensors that a session exchanges with a graph. Unlike a Graph, it holds no weights.
type Signature struct {
	Manifest models.Manifest
	// Outputs lists the outputs that the manifest names, in the order in which a run returns them.
	Outputs []Output

	images []string       // images[i] is the graph's name for image input i of the manifest.
	ranks  map[string]int // ranks has the number of axes of each input, by its name in the manifest.
}

// Output is an output of a graph.
type Output struct {
	Name string // Name is the output's name in the manifest.
	// NameInGraph is the name of the output's float32 version, which differs from Name if the output had to be cast.
	NameInGraph string

	declared []int64 // declared is the shape that the graph declares.
	// dynamic is true if the declared shape is unknown, or has a dynamic axis other than the batch axis.
	dynamic bool
}

// Tensor is an input of a graph.
type Tensor struct {
	Name  string // Name is the input's name in the graph.
	Type  models.TensorType
	Shape []int64
	// Data lies outside the Go heap, so a library may keep its address until the Binding is closed.
	Data []byte
}

func newSignature(m models.Manifest, info models.GraphInfo, images []string) Signature {
	s := Signature{Manifest: m, images: images, ranks: map[string]int{}}
	for _, t := range info.Inputs {
		s.ranks[t.Name] = len(t.Shape)
	}
	axes := m.OutputAxes()
	for _, role := range slices.Sorted(maps.Keys(m.Output.Tensors)) {
		o := Output{Name: m.Output.Tensors[role], NameInGraph: m.Output.Tensors[role]}
		if i := slices.IndexFunc(info.Outputs, func(t models.TensorInfo) bool { return t.Name == o.Name }); i >= 0 {
			o.declared = info.Outputs[i].Shape
			o.dynamic = isDynamic(axes[role], o.declared)
			if info.Outputs[i].Type != string(models.Float32) {
				o.NameInGraph = "assay/float32/" + o.Name
			}
		}
		s.Outputs = append(s.Outputs, o)
	}
	slices.SortStableFunc(s.Outputs, func(a, b Output) int { return cmp.Compare(a.Name, b.Name) })
	return s
}

// isDynamic reports whether an output's declared shape is unknown, or has a dynamic axis other than the batch axis.
func isDynamic(axes []models.Axis, shape []int64) bool {
	if len(shape) == 0 {
		return true
	}
	if models.Batched(axes, len(shape)) {
		shape = shape[1:]
	}
	return slices.ContainsFunc(shape, func(n int64) bool { return n <= 0 })
}

// Inputs describes the inputs for a batch of the given size, without their Data. The images come first and the
// constants follow, both in the manifest's order.
func (s Signature) Inputs(size int) (inputs []Tensor) {
	for i, in := range s.Manifest.Inputs {
		t := Tensor{Name: s.images[i], Type: models.Float32, Shape: imageShape(in, int64(size), s.ranks[in.Name])}
		if in.Type == models.Uint8 {
			t.Type = models.Uint8
		}
		inputs = append(inputs, t)
	}
	for _, k := range s.Manifest.Constants {
		shape := []int64{int64(len(k.Values))}
		if s.ranks[k.Name] == 2 {
			shape = []int64{int64(size), int64(len(k.Values))}
		}
		inputs = append(inputs, Tensor{Name: k.Name, Type: k.Type, Shape: shape})
	}
	return inputs
}

// imageShape returns the shape of an image input. An input with a rank of 3 has no batch axis.
func imageShape(in models.Input, batch int64, rank int) []int64 {
	shape := []int64{batch, int64(in.Channels()), int64(in.Height), int64(in.Width)}
	if in.Layout == models.NHWC {
		shape = []int64{batch, int64(in.Height), int64(in.Width), int64(in.Channels())}
	}
	if rank == 3 {
		return shape[1:]
	}
	return shape
}

// InputNames returns the graph's names for the inputs, in the order of Inputs.
func (s Signature) InputNames() (names []string) {
	for _, t := range s.Inputs(1) {
		names = append(names, t.Name)
	}
	return names
}

// OutputNames returns the graph's names for the outputs, in the order of Outputs.
func (s Signature) OutputNames() (names []string) {
	for _, o := range s.Outputs {
		names = append(names, o.NameInGraph)
	}
	return names
}

// CastsOutputs reports whether an output had to be cast to float32.
func (s Signature) CastsOutputs() bool {
	return slices.ContainsFunc(s.Outputs, func(o Output) bool { return o.NameInGraph != o.Name })
}

// Elements returns the number of values in a tensor of the given shape.
func Elements(shape []int64) int {
	n := 1
	for _, side := range shape {
		n *= int(side)
	}
	return n
}
