package modelimport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

func TestGraphFromTensorFlowIsResizedWithoutAntialiasing(t *testing.T) {
	var g onnxtest.Graph
	top := g.Max(g.Input("input", "float32", 1, 128, 128, 1), 1, 2)
	g.Output("dense", g.Op("Sigmoid", nil, g.Op("Flatten", nil, top)), 1, 1)
	for producer, want := range map[string]string{"tf2onnx": "linear", "keras2onnx": "linear", "pytorch": "antialias"} {
		for _, decoder := range []string{"", "classifier"} {
			m := g.Read(t)
			m.Producer = producer
			p, err := Propose(m, Options{Decoder: decoder})
			if err != nil {
				t.Fatal(err)
			}
			got := p.Fields[p.inputField(0, "interpolation")]
			if got.Value != want || got.Confidence != Assumed ||
				want == "linear" && !strings.Contains(got.Why, "nearest") {
				t.Errorf("%s, decoder %q: got %+v, want %s", producer, decoder, got, want)
			}
		}
	}
}

func TestImportWarnsOfInt8AveragePoolThatHalvesItsLastRow(t *testing.T) {
	for _, c := range []struct {
		form           string
		ceil, countPad int
		want           bool
	}{
		{"QDQ", 1, 1, true},
		{"QOperator", 1, 1, true},
		{"QDQ", 0, 1, false},
		{"QOperator", 1, 0, false},
		{"float", 1, 1, false},
	} {
		var g onnxtest.Graph
		x := g.Input("input", "float32", 1, 1, 65, 65)
		pool := onnxtest.Attributes{"ceil_mode": c.ceil, "count_include_pad": c.countPad}
		switch c.form {
		case "QDQ":
			x = g.Quantise(g.Op("AveragePool", pool, g.Quantise(x, 0.004)), 0.004)
		case "QOperator":
			x = g.Op("QLinearAveragePool", pool, x)
			g.Nodes[len(g.Nodes)-1].Domain = "com.microsoft"
		default:
			x = g.Op("AveragePool", pool, x)
		}
		g.Output("score", g.Op("Flatten", nil, g.Max(x, 2, 3)), 1, 1)
		p, err := Propose(g.Read(t), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(fmt.Sprint(p.Warnings), "8-bit AveragePool") != c.want {
			t.Errorf("%+v: got the warnings %q", c, p.Warnings)
		}
	}
}
