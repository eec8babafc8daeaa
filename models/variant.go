package models

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// DefaultVariant is the variant name of a version's main graph, GraphFile.
const DefaultVariant = "default"

// Variant is an alternative way to run a model version, such as an int8 graph, with the same inputs and outputs. A node
// measures the speed of the variants to choose between them.
type Variant struct {
	// The variant's name, made of a-z, 0-9, _ and -. The graph in `model.onnx` is named `default`. Required.
	Name string `yaml:"name"`
	// The graph's file, beside `model.onnx`, such as `model.int8.onnx`. It may be `model.onnx` itself if the runtime is
	// openvino. Required.
	File string `yaml:"file"`
	// The library that runs the graph. A variant for openvino runs only on the CPU, and a node without OpenVINO skips
	// it. Values: onnxruntime, openvino. Default: onnxruntime.
	Runtime Runtime `yaml:"runtime"`
	// The numbers in which the graph is computed. With bfloat16, OpenVINO rounds a float graph, and a node whose
	// processor lacks bfloat16 skips the variant. With int8, the graph itself is quantised, and its other operators
	// stay in float32. Values: float32, bfloat16, int8. Default: the graph is computed as it is written.
	Precision Precision `yaml:"precision"`
	// When `model.onnx` judges an image in place of this variant. `assay models optimize` writes this section.
	// A variant with a second look runs only on the CPU. Default: never, except that a variant which `optimize` made in
	// version 0.7.0 has a band of 0.1.
	SecondLook SecondLook `yaml:"second_look"`
	// The variant's own test images and results, with the same keys as `golden`. `assay models optimize` writes this
	// section. Default: the variant must reproduce the version's golden set.
	Golden Golden `yaml:"golden"`
}

// Runtime names a library that runs graphs. The empty name means ONNXRuntime.
type Runtime string

// The runtimes.
const (
	ONNXRuntime Runtime = "onnxruntime"
	OpenVINO    Runtime = "openvino"
)

// Precision names the numbers in which a graph is computed.
type Precision string

// The precisions.
const (
	PrecisionFloat32  Precision = "float32"
	PrecisionBFloat16 Precision = "bfloat16"
	PrecisionInt8     Precision = "int8"
)

// RunsOn returns nil if the device has the variant's runtime and precision. Otherwise the error says what is missing,
// and wraps inspection.ErrUnavailable. It also works for the devices of another node.
func (v Variant) RunsOn(d inspection.Device) error {
	switch {
	case v.Runtime != OpenVINO:
		return nil
	case !d.OpenVINO:
		return fmt.Errorf("%w: variant %s needs OpenVINO on the CPU: run `assayd runtime install openvino`, and "+
			"restart the node", inspection.ErrUnavailable, v.Name)
	case v.Precision == PrecisionBFloat16 && !d.BFloat16:
		return fmt.Errorf("%w: variant %s needs a processor with bfloat16", inspection.ErrUnavailable, v.Name)
	}
	return nil
}

// VariantNames returns the names of all graphs of the version, the default first.
func (m Manifest) VariantNames() []string {
	names := []string{DefaultVariant}
	for _, v := range m.Variants {
		names = append(names, v.Name)
	}
	return names
}

// Variant returns the variant with the given name. DefaultVariant and the empty name give the main graph.
func (m Manifest) Variant(name string) (_ Variant, found bool) {
	if cmp.Or(name, DefaultVariant) == DefaultVariant {
		return Variant{Name: DefaultVariant, File: GraphFile}, true
	}
	i := slices.IndexFunc(m.Variants, func(v Variant) bool { return v.Name == name })
	if i < 0 {
		return Variant{}, false
	}
	return m.Variants[i], true
}

// GoldenOf returns the golden set that the named variant must reproduce.
func (m Manifest) GoldenOf(variant string) Golden {
	if v, _ := m.Variant(variant); len(v.Golden.Images) > 0 {
		return v.Golden
	}
	return m.Golden
}

// VariantsText returns the variants as YAML, for the "variants" section of a manifest. It is empty if there are none.
func VariantsText(variants []Variant) string {
	if len(variants) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("variants:\n")
	for _, v := range variants {
		fmt.Fprintf(&b, "  - name: %s\n    file: %s\n", quoted(v.Name), quoted(v.File))
		if v.Runtime != "" {
			fmt.Fprintf(&b, "    runtime: %s\n", v.Runtime)
		}
		if v.Precision != "" {
			fmt.Fprintf(&b, "    precision: %s\n", v.Precision)
		}
		if !v.SecondLook.IsZero() || v.looksOptimizedBy070() {
			fmt.Fprintf(&b, "    second_look: %s\n", v.SecondLook.text())
		}
		if len(v.Golden.Images) > 0 {
			for line := range strings.Lines(v.Golden.Text()) {
				b.WriteString("    " + line)
			}
		}
	}
	return b.String()
}

func (d *manifestParser) validateVariants(m *Manifest) {
	vs := m.Variants
	if d.isSet("variants") && len(vs) == 0 {
		d.errorf("variants", "empty: list the other graphs, or leave it out for none")
	}
	all := []Variant{{Name: DefaultVariant, File: GraphFile}}
	for i, v := range vs {
		field := fmt.Sprintf("variants[%d]", i)
		switch {
		case !validName(v.Name):
			d.errorf(field+".name", "%.40q: use a-z, 0-9, _ and -, and begin with a letter or digit", v.Name)
		case slices.ContainsFunc(all, func(other Variant) bool { return other.Name == v.Name }):
			d.errorf(field+".name", "%q is taken: %s is %q, and each other graph needs a name of its own",
				v.Name, GraphFile, DefaultVariant)
		}
		switch {
		case !strings.HasSuffix(v.File, ".onnx") || strings.ContainsAny(v.File, `/\`) || strings.HasPrefix(v.File, "."):
			d.errorf(field+".file", "%.40q: want the name of a graph beside %s, such as model.int8.onnx",
				v.File, GraphFile)
		case slices.ContainsFunc(all, v.runsLike):
			d.errorf(field+".file", "%s is listed already: name another graph, or remove this", v.File)
		}
		d.validateArithmetic(field, v)
		d.validateSecondLook(field+".second_look", m, &vs[i])
		d.validateGolden(field+".golden", m, &vs[i].Golden)
		all = append(all, v)
	}
}

// runsLike reports whether two variants compute the same graph in the same way.
func (v Variant) runsLike(other Variant) bool {
	return v.File == other.File && (v.Runtime == OpenVINO) == (other.Runtime == OpenVINO) &&
		(v.Precision == PrecisionBFloat16) == (other.Precision == PrecisionBFloat16)
}

func (d *manifestParser) validateArithmetic(field string, v Variant) {
	if d.isSet(field + ".runtime") {
		oneOf(d, field+".runtime", v.Runtime, ONNXRuntime, OpenVINO)
	}
	if d.isSet(field + ".precision") {
		oneOf(d, field+".precision", v.Precision, PrecisionFloat32, PrecisionBFloat16, PrecisionInt8)
	}
	if v.Precision == PrecisionBFloat16 && v.Runtime != OpenVINO {
		d.errorf(field+".precision", "only OpenVINO computes in bfloat16: add runtime: openvino")
	}
}
