package teach

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
)

const (
	// keptJobs limits the number of cached job results, because each can contain a few MB of heatmaps.
	keptJobs = 8
	// maxUnfinishedJobs limits the number of running and waiting jobs, because a job goes on after its client has
	// disconnected.
	maxUnfinishedJobs = 8
)

// jobs lets clients repeat a training request without training twice. A request with the same job ID and
// content as an earlier one waits for the earlier result. Failed jobs are forgotten, so that they can be retried. The
// zero value is ready to use.
type jobs struct {
	mu  sync.Mutex
	all []*job // the oldest first
}

// jobKey identifies a training job. It includes a hash of the request, so two different requests with the same ID are
// separate jobs.
type jobKey struct {
	model, id string
	content   [sha256.Size]byte
}

// newJobKey hashes the request's images and options, which must already include those inherited from a base version.
// Pass any other input that affects the result in `settings`, which is hashed as JSON.
func newJobKey(req Request, settings any) (jobKey, error) {
	if err := inspection.ValidName("job", req.Job); err != nil {
		return jobKey{}, err
	}
	content := []any{settings, req.Options}
	for _, it := range req.items {
		content = append(content, it.ID, it.Kind, it.Class, it.Boxes, it.Classes, it.PartLabels, it.Serial)
	}
	text, err := json.Marshal(content)
	if err != nil {
		return jobKey{}, fmt.Errorf("%w: %w: give only finite numbers", inspection.ErrInvalid, err)
	}
	return jobKey{model: req.Name, id: req.Job, content: sha256.Sum256(text)}, nil
}

// recipeSettings returns what training takes from recipe r. The time budget is missing on purpose: the console may
// repeat a request after changing only the budget, and should then get the same job instead of a new training run.
func recipeSettings(r *inspection.Recipe, isNew bool, req Request) []any {
	settings := []any{
		isNew, r.Name, r.Reference, r.Regions, r.Image.Size, r.PxPerMM, r.ReviewShare, train.RunsPerPart(r),
		classesOf(r, req.Name), detectorUseOf(r, req.Name),
	}
	if slices.ContainsFunc(r.Regions, func(g inspection.Region) bool { return g.Each != nil }) {
		settings = append(settings, r.Digest, req.Versions) // The finder's settings decide what is taught.
	}
	for _, it := range req.items {
		settings = append(settings, req.choice.regions(it, r, req.Name), it.Frame.View, it.Frame.Reference)
	}
	return settings
}

type job struct {
	key    jobKey
	cancel context.CancelCauseFunc
	done   chan struct{} // closed after the fields below are set

	finished bool
	answer   Taught
	err      error
}

// Context returns the context to use for teaching. If the request has a job ID, teaching continues when the client
// disconnects.
func (p Request) Context(request context.Context) context.Context {
	if p.Job == "" {
		return request
	}
	return context.WithoutCancel(request)
}

// do calls work, unless an identical job is running or has finished. In that case it returns the earlier job's result.
// Jobs are identical if both req and settings match. The work runs on the calling goroutine.
func (js *jobs) do(
	ctx context.Context,
	req Request,
	settings any,
	work func(context.Context) (Taught, error),
) (none Taught, _ error) {
	if req.Job == "" {
		return work(ctx)
	}
	key, err := newJobKey(req, settings)
	if err != nil {
		return none, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	own := &job{key: key, cancel: cancel, done: make(chan struct{})}
	j, err := js.join(own)
	if err != nil {
		return none, err
	}
	if j == own {
		j.err = inspection.CatchPanic(func() (err error) {
			j.answer, err = work(ctx)
			return err
		})
		if j.err != nil && ctx.Err() != nil {
			j.err = context.Cause(ctx)
		}
		js.finish(j)
	}
	<-j.done // This wait needs no timeout, because a shutdown cancels the job.
	answer := j.answer
	answer.Notes = slices.Clone(answer.Notes) // Copy the notes, because callers append to the slice.
	return answer, j.err
}

// join returns the existing job that has the same key as `own`. If there is none, it adds `own` to the list and returns
// it.
func (js *jobs) join(own *job) (*job, error) {
	js.mu.Lock()
	defer js.mu.Unlock()
	unfinished := 0
	for _, j := range js.all {
		if j.key == own.key {
			return j, nil
		}
		if !j.finished {
			unfinished++
		}
	}
	if unfinished >= maxUnfinishedJobs {
		return nil, fmt.Errorf("%w: %d teachings are not finished yet: try again later",
			inspection.ErrOverloaded, unfinished)
	}
	js.all = append(js.all, own)
	return own, nil
}

func (js *jobs) finish(j *job) {
	js.mu.Lock()
	defer js.mu.Unlock()
	j.finished = true
	close(j.done)
	js.all = slices.DeleteFunc(js.all, func(other *job) bool { return other == j })
	if j.err != nil {
		return
	}
	oldest := slices.IndexFunc(js.all, func(other *job) bool { return other.finished })
	if oldest >= 0 && len(js.all) >= keptJobs {
		js.all = slices.Delete(js.all, oldest, oldest+1)
	}
	js.all = append(js.all, j)
}

func (js *jobs) cancel(model, id string) {
	js.mu.Lock()
	defer js.mu.Unlock()
	for _, j := range js.all {
		if j.key.model == model && j.key.id == id {
			j.cancel(refusal("somebody has stopped this teaching: teach again"))
		}
	}
}
