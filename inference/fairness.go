package inference

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// maxLines limits how many production lines are tracked, because clients can send arbitrary names.
const maxLines = 1024

// fairness tracks the recent frames of each production line. It is safe for concurrent use.
type fairness struct {
	mu    sync.Mutex
	lines map[string]*lineFrames
}

// lineFrames describes the recent frames of one production line.
type lineFrames struct {
	cameras schedule.Fairness
	// sent measures the line's frames a second, and inTime measures those that were judged in time.
	sent, inTime schedule.Rate
	inFlight     int
	lastMiss     time.Time
}

// judge calls inspect and records whether the frame was late, so that an overloaded node can spread a line's late frames
// evenly over that line's cameras. It passes inspect the camera's Standing, which summarises recent late frames.
func (f *fairness) judge(
	job *inspection.Job,
	inspect func(schedule.Standing) (inspection.Judgement, error),
) (j inspection.Judgement, err error) {
	if job.Priority != inspection.PriorityLine || job.Deadline.IsZero() {
		return inspect(schedule.Standing{})
	}
	now := time.Now()
	f.mu.Lock()
	line := f.lineNamed(job.Frame.Key.Line)
	line.inFlight++
	line.sent.Add(1, now)
	ticket := line.cameras.Arrive(job.Frame.Key.CameraName(), job.Deadline, now)
	f.mu.Unlock()
	defer func() {
		now := time.Now()
		missed := wasRefused(&j, err) || now.After(job.Deadline)
		f.mu.Lock()
		defer f.mu.Unlock()
		line.inFlight--
		line.cameras.Finish(ticket, missed, now)
		if missed || errors.Is(err, inspection.ErrOverloaded) {
			line.lastMiss = now
		} else {
			line.inTime.Add(1, now)
		}
	}()
	time.Sleep(ticket.Hold)
	return inspect(ticket.Standing)
}

// lineNamed returns the record of a line, and creates it if the line is new. The caller must hold f.mu.
func (f *fairness) lineNamed(name string) *lineFrames {
	if f.lines[name] == nil {
		if f.lines == nil {
			f.lines = map[string]*lineFrames{}
		}
		if len(f.lines) >= maxLines {
			maps.DeleteFunc(f.lines, func(_ string, l *lineFrames) bool { return l.inFlight == 0 })
		}
		f.lines[name] = &lineFrames{}
	}
	return f.lines[name]
}

// rates returns how many frames a second a line sends, and how many of them are judged in time. It also returns when
// the line last missed a deadline.
func (f *fairness) rates(name string, now time.Time) (sent, inTime float64, lastMiss time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	line := f.lines[name]
	if line == nil {
		return 0, 0, time.Time{}
	}
	return line.sent.PerSecond(now), line.inTime.PerSecond(now), line.lastMiss
}

// wasRefused reports whether a frame, or one of its regions, was refused for lack of time.
func wasRefused(j *inspection.Judgement, err error) bool {
	return errors.Is(err, inspection.ErrDeadline) || j.Reason == inspection.ReasonDeadline
}
