package session_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

const columnsOutput = "output: {decoder: yolov8, tensors: {output: output}}"

func TestALaneHasOneSizeThatTheManifestNeedNotList(t *testing.T) {
	for _, graph := range []string{"columns", "columns-declared-one"} {
		m := sessiontest.Export(t, graph, "x", 2, 6, columnsOutput, "batch_sizes: [1]")
		s := sessiontest.Open(t, newRuntime(t), m, backend.OpenOptions{LaneSize: 3, IntraOpThreads: 2})
		if _, err := s.Lease(1); !errors.Is(err, inspection.ErrInvalid) || !slices.Equal(s.BatchSizes(), []int{3}) {
			t.Errorf("%s: got the sizes %v, and %v for a batch of 1", graph, s.BatchSizes(), err)
		}
		b := sessiontest.Lease(t, s, 3)
		sample := []float32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}
		if got := sessiontest.Run(t, b, make([]float32, 24), sample)[0]; !slices.Equal(
			sessiontest.Part(got, 2),
			sample,
		) {
			t.Errorf("%s: got %v, want the image in the last slot", graph, got)
		}
		b.Release()
		if lane := s.(backend.Offloaded); lane.DeviceMemory() < 3*12*4 || lane.CPUOperators() != nil {
			t.Errorf("%s: got %d bytes and the operators %v", graph, lane.DeviceMemory(), lane.CPUOperators())
		}
	}
}

func TestALaneSaysWhyAGraphTakesNoBatch(t *testing.T) {
	for _, c := range []struct {
		graph, want string
		runs        int
	}{
		{"columns-one", `the graph's input "x" has a fixed batch of 1: export the graph with a dynamic batch size`, 0},
		{"columns-of-one-scale", "depends on the others: use quantize_static", 0},
		{"columns-merged", `output "output" of a batch of 2 has shape [1 6 4]: export the graph`, 1},
		{"columns-stuck", "a batch of 2 does not run (", 1},
	} {
		m := sessiontest.Export(t, c.graph, "x", 2, 6, columnsOutput)
		runs := 0
		o := backend.OpenOptions{LaneSize: 2, Warm: func(_ context.Context, _ int, run func() error) error {
			runs++
			return run()
		}}
		_, err := newRuntime(t).Open(t.Context(), m, o)
		if !errors.Is(err, inspection.ErrUnavailable) || errors.Is(err, inspection.ErrInvalid) ||
			!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") || runs != c.runs {
			t.Errorf("%s: got %v after %d runs, want one line with %q after %d", c.graph, err, runs, c.want, c.runs)
		}
		sessiontest.Open(t, newRuntime(t), m, backend.OpenOptions{LaneSize: 1})
	}
}

// Ultralytics' export with nms=True accepts a larger batch, and silently finds nothing in the further images.
func TestALaneIsNoLargerThanTheBatchOfTheSuppression(t *testing.T) {
	g := &onnxtest.Graph{}
	g.Metadata = map[string]string{"args": "{'nms': True}", "batch": "2"}
	g.Output("y", g.Op("Flatten", nil, g.Input("x", "float32", -1, 1, 1, 2)), -1, 2)
	m := sessiontest.Classifier(t, g, 2, "{name: x, layout: NCHW, width: 2, height: 1, color: gray, resize: stretch}")
	sessiontest.Open(t, newRuntime(t), m, backend.OpenOptions{LaneSize: 2})
	_, err := newRuntime(t).Open(t.Context(), m, backend.OpenOptions{LaneSize: 4})
	if !errors.Is(err, inspection.ErrUnavailable) || !strings.Contains(err.Error(), "export with batch=4") {
		t.Errorf("got %v, want the size refused", err)
	}
}

func TestALaneFollowsAListOfDetections(t *testing.T) {
	m := sessiontest.Export(t, "found", "image", 4, 4, sessiontest.FoundOutput)
	b := sessiontest.Lease(t, sessiontest.Open(t, newRuntime(t), m, backend.OpenOptions{LaneSize: 1}), 1)
	defer b.Release()
	for _, dark := range []int{3, 0, 16} {
		outs := sessiontest.Run(t, b, make([]float32, dark), slices.Repeat([]float32{1}, 16-dark))
		if got := outs[0].Shape[0]; got != int64(dark) {
			t.Errorf("got %d rows for %d dark pixels", got, dark)
		}
	}
}

func TestLanesReadTheirGraphOnce(t *testing.T) {
	r := newRuntime(t)
	m := sessiontest.Export(t, "columns", "x", 2, 6, columnsOutput)
	o := backend.OpenOptions{LaneSize: 1, Graphs: &backend.GraphCache{}}
	sessiontest.Open(t, r, m, o)
	// The graph disagrees with this manifest, which only a second reading would notice.
	other := sessiontest.WithManifest(m, func(m *models.Manifest) { m.Labels = nil })
	sessiontest.Open(t, r, other, o)
	o.Bytes = true
	if _, err := r.Open(t.Context(), other, o); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("got %v, want the graph with byte inputs read anew", err)
	}
}
