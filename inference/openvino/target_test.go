package openvino

import (
	"maps"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	"github.com/assay-vision/assay/models"
)

func TestOpenVINOIsToldThePrecisionAndTheThreads(t *testing.T) {
	for _, c := range []struct {
		device    string
		precision models.Precision
		options   map[string]string
		key, want string
	}{
		{"CPU", "", map[string]string{"precision": "FP16"}, "INFERENCE_PRECISION_HINT", "f32"},
		{"CPU", models.PrecisionInt8, nil, "INFERENCE_PRECISION_HINT", "f32"},
		{"CPU", models.PrecisionBFloat16, nil, "INFERENCE_PRECISION_HINT", "bf16"},
		{"CPU", "", nil, "INFERENCE_NUM_THREADS", "8"},
		{"CPU", "", map[string]string{"num_of_threads": "3"}, "INFERENCE_NUM_THREADS", "3"},
		{"GPU.1", "", map[string]string{"precision": "ACCURACY"}, "EXECUTION_MODE_HINT", "ACCURACY"},
		{"GPU", "", map[string]string{"precision": "FP16"}, "INFERENCE_PRECISION_HINT", "f16"},
	} {
		on := Target{Selector: c.device, Precision: c.precision, Options: c.options}
		if got := on.properties(8)[c.key]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// A request gets its memory only in its first run, so the warm-up must reach each worker's request.
func TestEachWorkerHasARequestThatTheWarmUpReaches(t *testing.T) {
	testenv.Need(t, testenv.LacksOpenVINO())
	core, err := Load(testenv.OpenVINO())
	if err != nil {
		t.Fatal(err)
	}
	m := sessiontest.Steel(t, 1, 3)
	file, _ := m.Graph()
	graph, err := session.ReadGraph(file, m.Manifest, func(file []byte) (models.GraphInfo, error) {
		parsed, err := models.ReadSelfContained(file)
		return models.InfoOf(parsed), err
	})
	if err != nil {
		t.Fatal(err)
	}
	for onCaller, want := range map[bool]map[int]int{true: {1: 2}, false: {1: 1, 3: 1}} {
		target := &recordingTarget{Target: Target{Core: core, Selector: CPU, OnCaller: onCaller}}
		s, err := session.Open(t.Context(), target, graph, backend.OpenOptions{MaxLeases: 2})
		if err != nil {
			t.Fatal(err)
		}
		warmed := map[int]int{}
		for size, g := range target.loaded.(*network).bySize {
			warmed[size] = len(g.idle)
		}
		if err := s.Close(); err != nil || !maps.Equal(warmed, want) {
			t.Errorf("on the caller's thread %v: got the warm requests %v and %v, want %v", onCaller, warmed, err, want)
		}
	}
}

// recordingTarget remembers the network that it has loaded.
type recordingTarget struct {
	Target
	loaded session.Network
}

func (t *recordingTarget) Load(g *session.Graph, o backend.OpenOptions) (_ session.Network, err error) {
	t.loaded, err = t.Target.Load(g, o)
	return t.loaded, err
}
