package teach

import (
	"testing"

	"github.com/assay-vision/assay/internal/teach/worker"
)

func TestAGoodTrayIsLearnedOnlyWithAllItsCrops(t *testing.T) {
	crops := []worker.ScreenedImage{
		{Image: 0, Learned: true},
		{Image: 0, Learned: true},
		{Image: 1, Learned: true},
		{Image: 1},
		{Image: 2, Defective: true, Learned: true},
		{Image: 2, Defective: true},
		{Image: 3, Defective: true},
	}
	for index, want := range []bool{true, false, true, false, false} {
		if got := isLearned(crops, index); got != want {
			t.Errorf("image %d: got %t, want %t", index, got, want)
		}
	}
}
