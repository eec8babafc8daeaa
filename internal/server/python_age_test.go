package server_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
)

func TestIntegrationPythonClientReportsImageAge(t *testing.T) {
	ts := startServer(t, nil)
	var refused atomic.Bool
	ts.pipeline.setHook(func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		if job.Frame.Serial == "kept" && !refused.Swap(true) {
			return inspection.Answer{}, inspection.ErrOverloaded
		}
		return newAnswer(job, inspection.Pass, inspection.ReasonNone), nil
	})
	const script = `
import sys, time, assay_camera
assay_camera._client.HELLO_TIMEOUT = assay_camera._client.MAX_QUIET = 300  # a slow node is no dead one
camera = assay_camera.connect(sys.argv[1], line="l", station="s", camera="c", recipe="pcb", timeout=300)
say = lambda serial, **about: camera.inspect(b"\xff\xd8\xff", serial=serial, budget=300, **about)
say("fresh")
say("file", captured_at=time.time() - 7200)
say("kept", age=3600)
camera.close(300)
`
	if out, err := pythontest.Command(t.Context(), t, "-c", script, ts.GRPCAddr()).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	ts.pipeline.mu.Lock()
	defer ts.pipeline.mu.Unlock()
	jobs := ts.pipeline.jobs
	wants := []inspection.Capture{{}, {Uncertainty: 2 * time.Hour}, {Age: time.Hour}, {Age: time.Hour}}
	if len(jobs) != len(wants) {
		t.Fatalf("got %d frames, want three and one repeat", len(jobs))
	}
	for i, want := range wants {
		got := jobs[i].Frame.Capture
		if got.Age <= 0 || got.Age.Round(time.Hour) != want.Age ||
			got.Uncertainty.Round(time.Hour) != want.Uncertainty {
			t.Errorf("%s: got age %v and doubt %v, want about %v and %v",
				jobs[i].Frame.Serial, got.Age, got.Uncertainty, want.Age, want.Uncertainty)
		}
	}
	if first, again := jobs[2].Frame.Age, jobs[3].Frame.Age; again <= first {
		t.Errorf("sent again with age %v, want more than %v", again, first)
	}
}
