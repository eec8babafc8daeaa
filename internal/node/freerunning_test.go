package node

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestOnlyAFreeRunningCameraThatFillsTheDiskIsWarnedOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cameras freeRunningCameras
		for range 50 {
			for name, state := range map[string]inspection.ImageState{
				"free": inspection.ImagePending, "triggered": inspection.ImagePending, "unkept": inspection.ImageEvicted,
			} {
				job := inspection.Job{FreeRunning: name != "triggered"}
				job.Frame.Key = inspection.FrameKey{Line: "l", Station: "s", Camera: name}
				cameras.note(&job, inspection.ImageInfo{Size: 1 << 20, State: state})
			}
			time.Sleep(100 * time.Millisecond)
		}
		// 10 MiB a second are 845 GiB a day.
		got := cameras.warnings(800 << 30)
		if len(got) != 1 ||
			!strings.Contains(got[0].Text, "l/s/free has no trigger, so each of its frames counts as a part") ||
			!strings.Contains(got[0].Text, "At 10 frames/s it stores 35 GiB an hour") {
			t.Errorf("got %v, want one warning about the camera free", got)
		}
		if got := cameras.warnings(900 << 30); len(got) > 0 {
			t.Errorf("with room for a day: got %v", got)
		}
		time.Sleep(rateTTL)
		if got := cameras.warnings(0); len(got) > 0 {
			t.Errorf("long after the last frame: got %v", got)
		}
	})
}
