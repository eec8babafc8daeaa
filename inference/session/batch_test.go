package session

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/models"
)

func TestFixedBatch(t *testing.T) {
	m := models.Manifest{Constants: []models.Constant{{Name: "size"}}}
	pixels := func(shape ...int64) models.TensorInfo { return models.TensorInfo{Name: "x", Shape: shape} }
	size := func(shape ...int64) models.TensorInfo { return models.TensorInfo{Name: "size", Shape: shape} }
	for _, c := range []struct {
		inputs []models.TensorInfo
		name   string
		want   int64
	}{
		{[]models.TensorInfo{pixels(-1, 3, 8, 8)}, "", 0},
		{[]models.TensorInfo{pixels(1, 3, 8, 8)}, "x", 1},
		{[]models.TensorInfo{pixels(4, 3, 8, 8)}, "x", 4},
		{[]models.TensorInfo{pixels(3, 8, 8)}, "x", 1},
		{[]models.TensorInfo{pixels(-1, 3, 8, 8), size(2)}, "", 0},
		{[]models.TensorInfo{pixels(-1, 3, 8, 8), size(-1, 2)}, "", 0},
		{[]models.TensorInfo{pixels(-1, 3, 8, 8), size(1, 2)}, "size", 1},
	} {
		if name, got := fixedBatch(m, models.GraphInfo{Inputs: c.inputs}); name != c.name || got != c.want {
			t.Errorf("%v: got %q, %d, want %q, %d", c.inputs, name, got, c.name, c.want)
		}
	}
}

// An output of shape [2] can mean two detections in one image, if the model has no batch axis. It must not be mistaken
// for the results of a batch of two images.
func TestBatchShapeProblem(t *testing.T) {
	s := &Session{
		signature: Signature{Manifest: sessiontest.Export(t, "found", "image", 4, 4, sessiontest.FoundOutput).Manifest},
	}
	outs := func(batch ...int64) []decode.Output {
		return []decode.Output{
			{Name: "scores", Shape: batch},
			{Name: "labels", Shape: batch},
			{Name: "boxes", Shape: append(slices.Clone(batch), 4)},
		}
	}
	if got := s.batchShapeProblem(outs(2, 7), 2); got != "" {
		t.Errorf("two samples of seven: got %q, want no fault", got)
	}
	for _, shape := range [][]int64{{2}, {3, 2}, {1, 2}} {
		if got := s.batchShapeProblem(outs(shape...), 2); got == "" {
			t.Errorf("scores of %v: got no fault", shape)
		}
	}
}
