package inference

import (
	"errors"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// fairness wraps schedule.Fairness to make it safe for concurrent use.
type fairness struct {
	mu       sync.Mutex
	accounts schedule.Fairness
}

// judge calls inspect and records whether the frame was late, so that an overloaded node can spread late frames evenly
// over the cameras. It passes inspect the camera's Standing, which summarises recent late frames.
func (f *fairness) judge(
	job *inspection.Job,
	inspect func(schedule.Standing) (inspection.Judgement, error),
) (j inspection.Judgement, err error) {
	if job.Priority != inspection.PriorityLine || job.Deadline.IsZero() {
		return inspect(schedule.Standing{})
	}
	f.mu.Lock()
	ticket := f.accounts.Arrive(job.Frame.Key.CameraName(), job.Deadline, time.Now())
	f.mu.Unlock()
	defer func() {
		now := time.Now()
		f.mu.Lock()
		defer f.mu.Unlock()
		f.accounts.Finish(ticket, wasRefused(&j, err) || now.After(job.Deadline), now)
	}()
	time.Sleep(ticket.Hold)
	return inspect(ticket.Standing)
}

// wasRefused reports whether a frame, or one of its regions, was refused for lack of time.
func wasRefused(j *inspection.Judgement, err error) bool {
	return errors.Is(err, inspection.ErrDeadline) || j.Reason == inspection.ReasonDeadline
}
