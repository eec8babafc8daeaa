package session_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// fillImages gives each sample its own image, in the layout and with the normalisation that the manifest asks for.
func fillImages(b backend.Batch, m models.Manifest, size int) {
	for i, in := range m.Inputs {
		channels := in.Channels()
		area := in.Width * in.Height
		for k := range size * area * channels {
			pixel := k / channels
			channel := k % channels
			at := k
			if in.Layout == models.NCHW {
				at = (pixel/area*channels+channel)*area + pixel%area
			}
			v := byte(37*k + 101*i + k/256)
			if c := channel % in.Color.Components(); in.Type == models.Uint8 {
				b.Inputs()[i][at] = v
			} else {
				session.Floats(b.Inputs()[i])[at] = float32(
					in.Scale/in.Std[c],
				)*float32(
					v,
				) + float32(
					-in.Mean[c]/in.Std[c],
				)
			}
		}
	}
}

// compareBytesWithFloats checks that a model gives the same outputs for bytes as for floats, and returns the size of
// the batch of bytes.
func compareBytesWithFloats(t *testing.T, m *models.Model, size int) (batchBytes int) {
	t.Helper()
	r := newRuntime(t)
	floats := sessiontest.Lease(t, sessiontest.Open(t, r, m, backend.OpenOptions{LaneSize: size}), size)
	defer floats.Release()
	pixels := sessiontest.Lease(t, sessiontest.Open(t, r, m, backend.OpenOptions{LaneSize: size, Bytes: true}), size)
	defer pixels.Release()
	fillImages(floats, m.Manifest, size)
	fillImages(pixels, m.Manifest.WithByteInputs(), size)
	want := sessiontest.Run(t, floats)
	for i, got := range sessiontest.Run(t, pixels) {
		if d := sessiontest.LargestDifference(got.Data, want[i].Data); !(d <= 1e-4) {
			t.Errorf("output %s differs by %g", got.Name, d)
		}
	}
	return len(slices.Concat(pixels.Inputs()...))
}

// Each graph returns its inputs, so that the test sees every value that a network would get.
func TestByteInputsGiveTheGraphTheSameValues(t *testing.T) {
	const (
		imageNet = ", color: rgb, scale: 0.00392156862, mean: [0.485, 0.456, 0.406], std: [0.229, 0.224, 0.225]"
		nchw     = "layout: NCHW"
	)
	type input struct {
		keys, kind string
		shape      []int64
	}
	colour := input{nchw + imageNet, "float32", []int64{-1, 3, 2, 4}}
	for name, c := range map[string]struct {
		inputs       []input
		size, values int
		wantBytes    int
		isOld        bool
	}{
		"NCHW":          {[]input{colour}, 2, 24, 48, false},
		"IR 3, opset 7": {[]input{colour}, 2, 24, 48, true},
		"NHWC":          {[]input{{"layout: NHWC" + imageNet, "float32", []int64{-1, 2, 4, 3}}}, 2, 24, 48, false},
		"only a cast":   {[]input{{nchw + ", color: gray, scale: 1", "float32", []int64{1, 1, 2, 4}}}, 1, 8, 8, false},
		"float16":       {[]input{{colour.keys, "float16", colour.shape}}, 2, 24, 48, false},
		"no batch axis": {[]input{{colour.keys, "float32", []int64{3, 2, 4}}}, 1, 24, 24, false},
		"two sources": {
			[]input{{colour.keys + ", sources: [frame, reference]", "float32", []int64{-1, 6, 2, 4}}}, 2, 48, 96, false,
		},
		"two inputs": {[]input{colour, colour}, 2, 48, 96, false},
		"a difference stays float": {
			[]input{colour, {nchw + ", color: rgb, sources: [difference]", "float32", colour.shape}}, 1, 48, 24 + 96, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var g onnxtest.Graph
			var entries, rows []string
			for i, in := range c.inputs {
				x := g.Input(fmt.Sprint("x", i), in.kind, in.shape...)
				entries = append(
					entries,
					fmt.Sprintf("{name: %s, width: 4, height: 2, resize: stretch, %s}", x, in.keys),
				)
				x = g.Op("Cast", onnxtest.Attributes{"to": 1}, x)
				rows = append(rows, g.Op("Flatten", onnxtest.Attributes{"axis": len(in.shape) - 3}, x))
			}
			g.Output("y", g.Op("Concat", onnxtest.Attributes{"axis": 1}, rows...), -1, int64(c.values))
			file := g.File(t)
			if c.isOld {
				file = withVersions(t, file, 3, 7)
			}
			m := sessiontest.ModelOfFile(t, file, sessiontest.ClassifierManifest(c.values, entries...))
			if got := compareBytesWithFloats(t, m, c.size); got != c.wantBytes {
				t.Errorf("the batch has %d bytes, want %d", got, c.wantBytes)
			}
		})
	}
}

// withVersions changes the IR version and the opset of a file that onnxtest has written.
func withVersions(t *testing.T, file []byte, ir, opset uint64) []byte {
	t.Helper()
	imports := func(v uint64) []byte { return field(modelOpsetImportField, number(opsetVersionField, v)) }
	file = bytes.Replace(file, number(1, 8), number(1, ir), 1)
	file = bytes.Replace(file, imports(17), imports(opset), 1)
	if m, err := onnx.Read(file); err != nil || m.IR != int64(ir) || m.Opsets[""] != int64(opset) {
		t.Fatalf("got %+v, %v; want IR %d and opset %d", m, err, ir, opset)
	}
	return file
}

func TestByteInputsKeepTheScoresOfTheShippedModel(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	compareBytesWithFloats(t, sessiontest.Shipped(t), 1)
}
