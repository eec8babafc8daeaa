package inference

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

const (
	// firstAudits is how many frames the CPU checks without a pause, so that a wrong device is caught early.
	firstAudits = 8
	// auditPause is the pause before the next passed frame is checked, as a multiple of the time that the last check
	// took. It limits the checks to a twentieth of one core.
	auditPause = 19
	// auditSourceIdle is how long a source without frames keeps its share of the checks.
	auditSourceIdle = time.Minute
	// maxPendingAudits limits the checks that wait for their turn, because each has a copy of its image.
	maxPendingAudits = 16
)

// auditor chooses the frames on which the CPU checks an accelerator that has not yet reproduced a defect. The checks
// run one at a time and after the frame has been answered, because the CPU may be too slow for the line's deadlines.
type auditor struct {
	running sync.WaitGroup
	turn    chan struct{} // turn is full while a check runs.

	mu      sync.Mutex
	pending int // pending counts the checks that wait or run.
	// A frame that did not pass may end the checks, so it does not wait for the pause after a passed one.
	passed, stopped auditRecord
}

type auditRecord struct {
	count   int
	sources map[auditSource]auditState
}

// auditSource is a series of frames that gets its own share of the checks. With a common pause, the first of several
// cameras on one trigger would get all of them.
type auditSource struct {
	camera       inspection.CameraName
	recipe, view string
}

type auditState struct {
	pending bool      // pending is true while a check waits or runs.
	next    time.Time // next is when the pause after the last check ends.
}

// admit reports whether a frame is to be checked. If so, the caller must pass the check to `run`.
func (a *auditor) admit(source auditSource, passed bool) (run func(check func()), ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	record := &a.stopped
	if passed {
		record = &a.passed
	}
	s := record.sources[source]
	if s.pending || a.pending == maxPendingAudits || record.count >= firstAudits && time.Now().Before(s.next) {
		return nil, false
	}
	a.pending++
	if record.sources == nil {
		record.sources = map[auditSource]auditState{}
	}
	record.sources[source] = auditState{pending: true}
	return func(check func()) {
		a.turn <- struct{}{}
		defer func() { <-a.turn }()
		start := time.Now()
		check()
		a.mu.Lock()
		defer a.mu.Unlock()
		a.pending--
		record.finish(source, time.Since(start))
	}, true
}

// finish starts the pause of a source. The pause grows with the number of sources, because they share one budget.
func (r *auditRecord) finish(source auditSource, took time.Duration) {
	now := time.Now()
	maps.DeleteFunc(r.sources, func(_ auditSource, s auditState) bool {
		return !s.pending && now.Sub(s.next) > auditSourceIdle
	})
	r.count++
	r.sources[source] = auditState{next: now.Add(auditPause * took * time.Duration(len(r.sources)))}
}

// restart makes the next frames count as the first ones again.
func (a *auditor) restart() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.passed.count = 0
	a.stopped.count = 0
}

// checkedModels returns the models that judge a frame, which leaves out a belt's detector.
func (in *instance) checkedModels() []*loadedModel { return in.models[:len(in.recipe.CheckModels())] }

// sampleForAudit may check a frame that an accelerator has just judged, in the background.
func (e *Engine) sampleForAudit(job inspection.Job, j *inspection.Judgement) {
	if j.Device == "" || j.Device == backend.CPU || job.Trial != nil {
		return
	}
	in, err := e.acquireInstance(job.Recipe, job.Model)
	if err != nil {
		return
	}
	var run func(check func())
	ok := slices.ContainsFunc(in.checkedModels(), (*loadedModel).IsUnproven)
	if ok {
		source := auditSource{camera: job.Frame.Key.CameraName(), recipe: job.Recipe.Name, view: job.Frame.View}
		run, ok = e.auditor.admit(source, j.Verdict == inspection.Pass)
	}
	if !ok {
		e.releaseInstance(in)
		return
	}
	// Copy the image, because its buffer may be a camera's shared memory, which must not wait for the check.
	job.Frame.Image.Data = inspection.NewBuffer(nil, bytes.Clone(job.Frame.Image.Data.Bytes()))
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return // Close frees the instance.
	}
	e.auditor.running.Go(func() {
		defer e.releaseInstance(in)
		run(func() { _, _ = e.audit(e.running, in, job.Frame, inspection.PriorityBulk) }) // Other frames will follow.
	})
}

// audit inspects a frame on the CPU, and compares the accelerators on the samples that this yields. The caller must
// keep the instance loaded. The error says that the frame could not be inspected, so it has proven nothing.
func (e *Engine) audit(
	ctx context.Context,
	in *instance,
	frame inspection.Frame,
	priority inspection.Priority,
) (showsDefect bool, _ error) {
	view := e.auditView(in)
	frame.Simulated = true // This keeps the frame out of the statistics for production.
	job := inspection.Job{Frame: frame, Recipe: in.recipe, Model: in.ref, Priority: priority}
	var j inspection.Judgement
	if err := inspection.CatchPanic(func() (err error) {
		j, err = e.inspectWith(ctx, job, view, schedule.Standing{})
		return err
	}); err != nil {
		e.log.Debug("a frame cannot be used to check the devices", "recipe", in.recipe.Name, "error", err)
		return false, err
	}
	var called []float64
	for _, d := range j.Defects {
		if d.Called {
			called = append(called, d.Score)
		}
	}
	for _, l := range view.checkedModels() {
		showsDefect = l.audit.Compare(ctx, called) || showsDefect
	}
	return showsDefect, nil
}

// auditView returns a view of the instance whose models run on the CPU, and keep their samples. The view counts as one
// job of the instance.
func (e *Engine) auditView(in *instance) *instance {
	e.mu.Lock()
	in.jobs++
	view := *in
	e.mu.Unlock()
	view.viewOf = in
	view.secondLook = nil
	view.objectLoads = &objectLoads{}
	view.models = nil
	for _, l := range in.models {
		audited := wrapModel(l.Model)
		audited.aliasing = l.aliasing
		audited.audit = l.NewAudit()
		view.models = append(view.models, audited)
	}
	view.assignModels()
	return &view
}
