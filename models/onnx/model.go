package onnx

import (
	"cmp"
	"maps"
	"slices"
)

// Model is a parsed ONNX file, without its weights.
type Model struct {
	IR       int64  // version of the file format
	Producer string // the program that wrote the file, such as pytorch
	// Opsets maps each operator domain to its operator set version. The standard operators have the domain "".
	Opsets   map[string]int64
	Metadata map[string]string // the file's metadata_props entries
	Inputs   []Tensor          // excludes inputs that have an initialiser
	Outputs  []Tensor

	Weights     int   // number of initialisers of the main graph
	WeightBytes int64 // total size of the tensor data stored in the file
	// External lists up to 8 of the tensors whose data is stored in other files.
	External []string
	// ExternalFile names the file that contains the first external tensor's data. The name comes from the model, so it
	// is untrusted and may be any path.
	ExternalFile string
	// Operators lists the distinct operator types used anywhere in the file, sorted by domain and name.
	Operators []Operator
	// Functions are the operators that the file itself defines.
	Functions []Operator

	nodes     map[string]*node     // the main graph's nodes, by output name
	constants map[string][]float64 // the main graph's small initialisers

	suppressions []*node // the NonMaxSuppression nodes of all graphs
	// nestedConstants has the constants with one element in the graphs inside the main graph, by name. A name has
	// several values if several of those graphs use the name.
	nestedConstants map[string][]float64
}

// Tensor is an input or output of the main graph.
type Tensor struct {
	Name string `json:"Name"`
	// Type is the element type as written in a manifest, such as float32 or uint8. For a value that is not a tensor, it
	// is a kind such as sequence, map or optional.
	Type string `json:"Type"`
	// Shape has -1 for a dynamic axis. It is nil if the file declares no shape, and empty for a scalar.
	Shape []int64 `json:"Shape"`
}

// Operator identifies an ONNX operator type, such as Conv.
type Operator struct{ Domain, Name string }

// String returns the name with its domain, as in com.microsoft.Gelu.
func (o Operator) String() string {
	if o.Domain == "" {
		return o.Name
	}
	return o.Domain + "." + o.Name
}

// Uses reports whether any graph of the file has a standard operator of that name.
func (m *Model) Uses(op string) bool {
	return slices.Contains(m.Operators, Operator{Name: op})
}

func sortedOperators(set map[Operator]bool) []Operator {
	return slices.SortedFunc(maps.Keys(set), func(a, b Operator) int {
		return cmp.Or(cmp.Compare(a.Domain, b.Domain), cmp.Compare(a.Name, b.Name))
	})
}
