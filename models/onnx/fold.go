package onnx

import (
	"math"
	"slices"
)

// maxTrace is how many operators in a row an analysis follows. It bounds the depth of recursion.
const maxTrace = 256

// folder does constant folding on scalars and short lists: shapes, bounds of slices, scales and conditions. Exporters
// leave them as constants or as a few operators, depending on their version and options.
type folder struct {
	model  *Model
	shapes map[string][]float64 // of the tensors whose rank is known; NaN for an open axis
	folded map[string][]float64
	depth  int
}

func newFolder(m *Model) *folder {
	return &folder{
		model:  m,
		shapes: map[string][]float64{},
		folded: map[string][]float64{},
	}
}

// value returns the elements of a tensor, or nil where they depend on the image. An element that follows from an open
// axis is NaN.
func (f *folder) value(name string) []float64 {
	if v, ok := f.model.constants[name]; ok {
		return v
	}
	n := f.model.nodes[name]
	if v, ok := f.folded[name]; ok || n == nil || f.depth >= maxTrace {
		return v
	}
	f.folded[name] = nil // ends a circle
	f.depth++
	v := f.fold(n)
	f.depth--
	if len(v) <= maxConstant {
		f.folded[name] = v
	}
	return f.folded[name]
}

func (f *folder) fold(n *node) []float64 {
	switch n.op {
	case "Constant":
		for _, v := range n.numbers { // it has one attribute
			return v
		}
		return nil
	case "Shape":
		return part(f.shapes[n.input(0)], first(n.numbers["start"], 0), first(n.numbers["end"], math.Inf(1)))
	case "Identity", "Reshape", "Squeeze", "Unsqueeze":
		return f.value(n.input(0))
	case "Cast":
		if to := elementType(uint64(first(n.numbers["to"], 0))); to == "int32" || to == "int64" {
			return apply(f.value(n.input(0)), []float64{0}, func(a, _ float64) float64 {
				return math.Trunc(a)
			})
		}
		return f.value(n.input(0))
	case "Concat":
		return f.concat(n.inputs)
	case "Slice":
		starts, ends, _ := f.bounds(n)
		if len(starts) != 1 {
			return nil
		}
		return part(f.value(n.input(0)), starts[0], ends[0])
	case "Gather":
		return element(f.value(n.input(0)), f.value(n.input(1)))
	}
	op := elementwise[n.op]
	if op == nil || len(n.inputs) == 0 {
		return nil
	}
	return apply(f.value(n.inputs[0]), f.value(n.inputs[len(n.inputs)-1]), op)
}

// concat takes a piece that does not fold for one open axis: exporters build a shape from a piece for each.
func (f *folder) concat(names []string) (all []float64) {
	if len(names) > maxConstant {
		return nil
	}
	for _, name := range names {
		v := f.value(name)
		if v == nil {
			v = []float64{math.NaN()}
		}
		all = append(all, v...)
	}
	if !slices.ContainsFunc(all, func(v float64) bool { return !math.IsNaN(v) }) {
		return nil
	}
	return all
}

// bounds returns the lists of a Slice, which are as long as each other. They are nil unless they are known and all
// steps are 1. Before opset 10 they are attributes.
func (f *folder) bounds(n *node) (starts, ends, axes []float64) {
	starts = n.numbers["starts"]
	ends = n.numbers["ends"]
	axes = n.numbers["axes"]
	if len(n.inputs) > 1 {
		starts = f.value(n.input(1))
		ends = f.value(n.input(2))
		axes = f.value(n.input(3))
	}
	if axes == nil && n.input(3) == "" {
		for i := range starts {
			axes = append(axes, float64(i))
		}
	}
	steps := f.value(n.input(4))
	strided := n.input(4) != "" && (steps == nil || slices.Min(steps) != 1 || slices.Max(steps) != 1)
	if strided || len(ends) != len(starts) || len(axes) != len(starts) {
		return nil, nil, nil
	}
	return starts, ends, axes
}

// elementwise are the operators that fold. Those with one input ignore b.
var elementwise = map[string]func(a, b float64) float64{
	"Add":   func(a, b float64) float64 { return a + b },
	"Sub":   func(a, b float64) float64 { return a - b },
	"Mul":   func(a, b float64) float64 { return a * b },
	"Round": func(a, _ float64) float64 { return math.RoundToEven(a) },
	"IsNaN": func(a, _ float64) float64 { return truth(math.IsNaN(a)) },
	"Not":   func(a, _ float64) float64 { return truth(a == 0) },
	"And":   func(a, b float64) float64 { return truth(a != 0 && b != 0) },
	"Or":    func(a, b float64) float64 { return truth(a != 0 || b != 0) },
	"Equal": func(a, b float64) float64 { return truth(a == b) },
}

func truth(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// apply combines two lists, of which one may be a scalar.
func apply(a, b []float64, op func(a, b float64) float64) (out []float64) {
	if len(a) == 0 || len(b) == 0 || len(a) != len(b) && min(len(a), len(b)) > 1 {
		return nil
	}
	for i := range max(len(a), len(b)) {
		out = append(out, op(a[i%len(a)], b[i%len(b)]))
	}
	return out
}

// part returns list[start:end] as Slice does, or nil where that is unknown or empty.
func part(list []float64, start, end float64) []float64 {
	from := clampIndex(start, float64(len(list)))
	to := clampIndex(end, float64(len(list)))
	if !(from < to) {
		return nil
	}
	return list[int(from):int(to)]
}

// element returns the element of a list at one index, or nil.
func element(list, index []float64) []float64 {
	rest := part(list, first(index, math.NaN()), math.Inf(1))
	if len(index) != 1 || len(rest) == 0 {
		return nil
	}
	return rest[:1]
}

// clampIndex brings a bound of a Slice into 0..length. A negative one counts from the end.
func clampIndex(i, length float64) float64 {
	if i < 0 {
		i += length
	}
	return min(max(i, 0), length)
}

func first(list []float64, otherwise float64) float64 {
	if len(list) == 0 {
		return otherwise
	}
	return list[0]
}
