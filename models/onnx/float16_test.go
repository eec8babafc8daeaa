package onnx_test

import (
	"errors"
	"math"
	"os"
	"reflect"
	"sync"
	"testing"

	runtime "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models/onnx"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

func TestFloat16GraphGivesTheResultsOfTheFloatGraph(t *testing.T) {
	for name, c := range map[string]struct {
		build func(g *onnxtest.Graph, x string) string
		casts int // casts is the number of Cast nodes in the float16 graph, of which two are at its ends.
	}{
		"a convolution": {func(g *onnxtest.Graph, x string) string {
			kernel := g.Op("Reshape", nil, g.Floats(0.1, -0.7, 0.3, 0.9), g.Ints(1, 1, 2, 2))
			return g.Op("Sigmoid", nil, g.Op("Conv", nil, x, kernel))
		}, 2},
		"scales that are also a factor": {func(g *onnxtest.Graph, x string) string {
			scales := g.Floats(1, 1, 2, 1)
			return g.Op("Mul", nil, g.Op("Resize", nil, x, "", scales), scales)
		}, 2},
		"computed scales": {func(g *onnxtest.Graph, x string) string {
			return g.Op("Resize", nil, x, "", g.Op("Add", nil, g.Floats(1, 1, 1, 1), g.Floats(0, 0, 1, 1)))
		}, 3},
		"a cast to float32": {func(g *onnxtest.Graph, x string) string {
			isBright := g.Op("Greater", nil, x, g.Floats(0.52))
			return g.Op("Add", nil, x, g.Op("Cast", onnxtest.Attributes{"to": 1}, isBright))
		}, 3},
		"operators that write float32": {func(g *onnxtest.Graph, x string) string {
			zeros := g.Op("ConstantOfShape", nil, g.Op("Shape", nil, x))
			return g.Op("Sum", nil, x, zeros, g.Op("Constant", onnxtest.Attributes{"value_float": float32(0.3)}))
		}, 4},
		"weights beyond the range": {func(g *onnxtest.Graph, x string) string {
			zeros := g.Op("Sub", nil, x, x)
			masked := g.Op("Mul", nil, zeros, g.Floats(-1e9))
			return g.Op("Sum", nil, x, masked, g.Op("Div", nil, zeros, g.Floats(1e-12)))
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			var g onnxtest.Graph
			g.Output("y", c.build(&g, g.Input("x", "float32", 1, 1, 4, 4)), -1, -1, -1, -1)
			float := g.Read(t)
			halved, err := onnx.ToFloat16(g.File(t), float)
			if err != nil {
				t.Fatal(err)
			}
			m, err := onnx.Read(halved)
			if err != nil || !reflect.DeepEqual(m.Inputs, float.Inputs) ||
				!reflect.DeepEqual(m.Outputs, float.Outputs) {
				t.Fatalf("got %+v, %v; want the inputs and outputs of %+v", m, err, float)
			}
			if got := onnx.CountOperator(halved, "Cast"); got != c.casts {
				t.Errorf("got %d Cast nodes, want %d", got, c.casts)
			}
			got := runOnRamp(t, halved)
			want := runOnRamp(t, g.File(t))
			if len(got) != len(want) {
				t.Fatalf("got %d values, want %d", len(got), len(want))
			}
			for i := range want {
				if !(math.Abs(float64(got[i]-want[i])) <= 0.002) {
					t.Fatalf("got %v, want %v", got, want)
				}
			}
		})
	}
}

func TestFloat16HalvesTheWeights(t *testing.T) {
	var g onnxtest.Graph
	g.Output("y", g.Op("Add", nil, g.Input("x", "float32", 1, 1000), g.Floats(make([]float32, 1000)...)), 1, 1000)
	halved, err := onnx.ToFloat16(g.File(t), g.Read(t))
	if err != nil {
		t.Fatal(err)
	}
	if m, err := onnx.Read(halved); err != nil || m.WeightBytes != 2000 {
		t.Errorf("got %+v, %v; want 2,000 bytes of weights", m, err)
	}
}

func TestFloat16RefusesAQuantisedGraph(t *testing.T) {
	g := onnxtest.YOLO(0.1)
	if _, err := onnx.ToFloat16(g.File(t), g.Read(t)); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("got %v, want ErrInvalid", err)
	}
}

var loadRuntime = sync.OnceValue(func() error {
	runtime.SetSharedLibraryPath(os.Getenv("ASSAY_ONNXRUNTIME_LIB"))
	return runtime.InitializeEnvironment()
})

// runOnRamp runs a graph on the CPU, with an input x of 4x4 values that rise from 0 to 1, and returns its output y.
func runOnRamp(t *testing.T, file []byte) []float32 {
	t.Helper()
	if os.Getenv("ASSAY_ONNXRUNTIME_LIB") == "" {
		t.Skip("this test needs ONNX Runtime: load scripts/env.sh")
	}
	if err := loadRuntime(); err != nil {
		t.Fatal(err)
	}
	ramp := make([]float32, 16)
	for i := range ramp {
		ramp[i] = float32(i) / 15
	}
	x, errInput := runtime.NewTensor(runtime.NewShape(1, 1, 4, 4), ramp)
	session, errSession := runtime.NewDynamicAdvancedSessionWithONNXData(file, []string{"x"}, []string{"y"}, nil)
	if err := errors.Join(errInput, errSession); err != nil {
		t.Fatal(err)
	}
	y := []runtime.Value{nil}
	if err := session.Run([]runtime.Value{x}, y); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(x.Destroy(), y[0].Destroy(), session.Destroy()); err != nil {
			t.Error(err)
		}
	})
	return y[0].(*runtime.Tensor[float32]).GetData()
}
