//go:build gocv_specific_modules

package inference

import (
	"image"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// stuckTool is a tool that runs until its channel is closed.
type stuckTool struct {
	inspection.Checker
	until chan struct{}
}

func (s stuckTool) Run(crop inspection.Crop) (any, error) {
	<-s.until
	return s.Checker.Run(crop)
}

// spotJob returns a job whose frame has a spot in the first of its four regions, which all use the given tool.
func spotJob(t *testing.T, e *Engine, tool string) inspection.Job {
	t.Helper()
	regions, _, _ := strings.Cut(
		strings.NewReplacer("second", "first", "third", "first").Replace(fourRegions),
		"tools:",
	)
	job, err := prepareTools(t, e, regions+"tools: {first: {"+tool+"}}")
	mustSucceed(t, err)
	job.Frame.Image = fourRegionsWith(new(int), spot)
	return job
}

const (
	lineModel   = "model: spots, classes: {spot: {reject_at: 0.5}}"
	editorModel = "model: dots, classes: {spot: {reject_at: 0.5}}"
)

func asTrial(job inspection.Job) inspection.Job {
	job.Priority = inspection.PriorityBulk
	job.Trial = &inspection.Trial{}
	return job
}

func wantFail(t *testing.T, e *Engine, job inspection.Job) {
	t.Helper()
	if job.Trial == nil {
		job.Deadline = time.Now().Add(time.Second)
	}
	if j, err := e.Inspect(t.Context(), job); err != nil || j.Verdict != inspection.Fail {
		t.Errorf("%v job: got %v, %v; want FAIL", job.Priority, j.Verdict, err)
	}
}

func TestFrameDoesNotWaitForTheToolsOfATrial(t *testing.T) {
	for _, settings := range []string{"brightness: {min: 100}", editorModel} {
		synctest.Test(t, func(t *testing.T) {
			e := toolsEngine(t, &spotRuntime{}, &spotRuntime{})
			trial := asTrial(spotJob(t, e, settings))
			tool := trial.Recipe.Tools["first"]
			stuck := stuckTool{tool.Checker, make(chan struct{})}
			tool.Checker = stuck
			trial.Recipe.Tools["first"] = tool
			var editor sync.WaitGroup
			editor.Go(func() { wantFail(t, e, trial) })
			synctest.Wait()
			wantFail(t, e, spotJob(t, e, lineModel))
			close(stuck.until)
			editor.Wait()
		})
	}
}

// The line never pauses, and each of its frames has five steps.
func TestFrameWaitsForAtMostOneModelRunOfATrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := make(chan struct{}, 100)
		dots := &spotRuntime{takes: ms, onRun: func() { started <- struct{}{} }}
		beforeLastStep := 0
		e := toolsEngine(t, &spotRuntime{takes: 20 * ms, onRun: func() { beforeLastStep = len(started) }}, dots)
		frame := spotJob(t, e, lineModel)
		trial := asTrial(spotJob(t, e, editorModel))
		var editor sync.WaitGroup
		editor.Go(func() { wantFail(t, e, trial) })
		synctest.Wait()
		for range 20 {
			synctest.Wait() // The trial reaches the queue first, which is the worst case for the frame.
			before := len(started)
			wantFail(t, e, frame)
			if runs := beforeLastStep - before; runs > 1 {
				t.Errorf("%d runs of the trial started within one frame, want at most 1", runs)
			}
		}
		if len(started) != 4 {
			t.Errorf("the trial had %d runs beside the line, want one for each of its 4 regions", len(started))
		}
		editor.Wait()
	})
}

func TestTrialOfAWholeOrTiledFrameIsJudged(t *testing.T) {
	e, jobOf := tiledEngine(t, &spotRuntime{}, 2)
	defer func() { mustSucceed(t, e.Close()) }()
	for _, side := range []int{32, 100} {
		wantFail(t, e, asTrial(jobOf(grey(side, side, image.Rect(4, 4, 9, 9), spot, nil))))
	}
}

func TestDiscardedTrialSavesNoCrops(t *testing.T) {
	e := toolsEngine(t, &spotRuntime{}, &spotRuntime{})
	job := asTrial(spotJob(t, e, "brightness: {min: 100}"))
	job.Trial = DiscardTrial
	wantFail(t, e, job)
	if saved := len(job.Trial.Regions); saved != 0 {
		t.Errorf("got %d crops, want none", saved)
	}
}
