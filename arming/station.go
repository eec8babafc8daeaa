package arming

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
)

const (
	runPrefix = "arm-"   // begins the run id of every request
	gapCamera = "arming" // the camera name under which faults are recorded
	maxGaps   = 4096     // unrecorded faults, beyond which requests are refused

	// recheckEvery is the interval for retries, and for asking the interlock again: a hold or a lost lease changes its
	// answer without changing the part.
	recheckEvery = 500 * time.Millisecond
)

// Station connects one station's handshake to the clock and the store. It is safe for concurrent use.
type Station struct {
	name     Name
	store    Store
	recorder Recorder
	log      *slog.Logger
	faults   prometheus.Counter

	retime, record chan struct{} // wake keepTime and keepRecording
	recording      chan struct{} // held by recordFaults

	mu        sync.Mutex
	seq       sequencer
	seen      map[inspection.FrameKey]*assignment
	seenOrder []inspection.FrameKey
	inFlight  map[*request]int         // deliveries without an answer
	gaps      []inspection.Entry       // faults that are not recorded yet
	watchers  map[chan struct{}]string // to the run id
	recipe    string                   // of the last frame
	views     []string                 // of that recipe
	voided    string                   // the run id that failStoredPart failed last
	warning   string
	warnedAt  time.Time
}

// Name returns the station's name.
func (s *Station) Name() Name { return s.name }

// Arm submits a request and returns at once. It displaces a request that still waits. serial may be empty, and a
// timeout of 0 means Config.Timeout. ErrInvalid, or ErrOverloaded while faults cannot be recorded.
func (s *Station) Arm(serial string, timeout time.Duration) (_ *Request, err error) {
	serial = inspection.CleanName(serial)
	if err := inspection.ValidName("serial", serial); err != nil {
		return nil, err
	}
	if timeout < 0 || timeout > MaxTimeout {
		return nil, fmt.Errorf("%w: timeout is %v: give at most %v", inspection.ErrInvalid, timeout, MaxTimeout)
	}
	r := &request{runID: runPrefix + rand.Text(), serial: serial, timeout: cmp.Or(timeout, s.seq.timeout)}
	s.step(func(now time.Time) {
		if len(s.gaps) >= maxGaps {
			err = fmt.Errorf("%w: %d faults of %s cannot be recorded: see assay status", inspection.ErrOverloaded, len(s.gaps), s.name)
			return
		}
		s.seq.submit(r, now)
	})
	if err != nil {
		return nil, err
	}
	return &Request{station: s, request: r}, nil
}

// Follow returns an earlier request. One that this process does not know is answered from the store alone.
func (s *Station) Follow(runID string) *Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.find(func(r *request) bool { return r.runID == runID }); r != nil {
		return &Request{station: s, request: r}
	}
	return &Request{station: s, request: &request{runID: runID, closed: s.seq.started}}
}

// find returns the newest request that matches, or nil. It is called under mu.
func (s *Station) find(match func(*request) bool) *request {
	if r := s.seq.waiting; r != nil && match(r) {
		return r
	}
	for _, r := range slices.Backward(s.seq.history) {
		if match(r) {
			return r
		}
	}
	return nil
}

// LatestRun is Store.LatestRun, but the run is in doubt while the store lacks a newer request or a fault of its serial.
// So a part that comes again does not pass on its old verdict.
func (s *Station) LatestRun(ctx context.Context, serial string) (inspection.Part, error) {
	s.mu.Lock()
	gaps := slices.Clone(s.gaps)
	var newest *request
	if r := s.find(func(r *request) bool { return r.serial == serial }); r != nil {
		newest = new(*r)
	}
	s.mu.Unlock()
	p, err := s.store.LatestRun(ctx, s.name.Line, s.name.Station, serial)
	faulted := slices.ContainsFunc(gaps, func(e inspection.Entry) bool {
		return e.Drop.Serial == serial || e.Drop.RunID == p.RunID // the serial may have been bound later
	})
	if faulted || newest != nil && !s.covers(&p, newest) {
		p.InDoubt = cmp.Or(p.InDoubt, "the outcome of a request for this part is not recorded yet: ask again, or inspect the part again")
	}
	return p, err
}

// covers reports whether a run has all images of a request, or was taken after it. An image may be unrecorded although
// it is not in flight: the node may have refused it, or its stream may have ended.
func (s *Station) covers(p *inspection.Part, r *request) bool {
	if p.RunID == r.runID {
		return p.Frames() >= r.frames
	}
	taken, _ := p.Order.Began()
	return !r.closed.IsZero() && taken > s.store.CaptureTime(inspection.Capture{Received: r.closed}).Taken
}

// step runs one transition of the sequencer under mu, and acts on its outcome.
func (s *Station) step(transition func(now time.Time)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	transition(time.Now())
	for _, r := range s.seq.faulted {
		s.gaps = append(s.gaps, s.gap(r))
		s.warning, s.warnedAt = fmt.Sprintf("part %q: %s", r.serial, r.fault), r.faultAt
		s.faults.Inc()
		signal(s.record)
	}
	for _, r := range s.seq.changed {
		s.wake(r.runID)
		signal(s.retime)
	}
	s.seq.changed, s.seq.faulted = nil, nil
}

// gap returns the record of a fault. It joins the part by its run id, before or after the frames, and is idempotent.
func (s *Station) gap(r *request) inspection.Entry {
	key := inspection.FrameKey{Line: s.name.Line, Station: s.name.Station, Camera: gapCamera, Session: r.runID, Seq: 1}
	d := &inspection.Drop{
		Key: key, First: 1, Last: 1, At: r.faultAt, Serial: r.serial, RunID: r.runID, Recipe: s.recipe,
		Reason: string(inspection.ReasonArming), Detail: inspection.TruncateDetail(r.fault),
	}
	if r.frames == 0 && !r.closed.IsZero() { // no image will come: close the part, so that the MES hears of it now
		d.Part = &inspection.PartSpec{Views: s.views, Timeout: time.Millisecond}
	}
	// Dated by the fault and not by the commit, or it could outrank the part's next inspection.
	at := inspection.Capture{Received: r.faultAt, Age: r.faultAt.Sub(cmp.Or(r.armed, r.faultAt))}
	return inspection.Entry{Key: key, Drop: d, At: s.store.CaptureTime(at)}
}

// wake is called under mu.
func (s *Station) wake(runID string) {
	for c, watched := range s.watchers {
		if watched == runID {
			signal(c)
		}
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// recordFaults returns nil when all faults so far are durable.
func (s *Station) recordFaults(ctx context.Context) error {
	select {
	case s.recording <- struct{}{}:
		defer func() { <-s.recording }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	s.mu.Lock()
	gaps := slices.Clone(s.gaps)
	s.mu.Unlock()
	if len(gaps) == 0 {
		return nil
	}
	if err := s.recorder.Commit(ctx, gaps); err != nil {
		return fmt.Errorf("record %d arming faults of %s: %w", len(gaps), s.name, err)
	}
	s.step(func(time.Time) {
		s.gaps = s.gaps[len(gaps):]
		for _, e := range gaps {
			s.wake(e.Drop.RunID)
		}
	})
	for _, e := range gaps {
		s.log.Warn("arming fault: the part may not pass", "serial", e.Drop.Serial, "run_id", e.Drop.RunID, "why", e.Drop.Detail)
	}
	return nil
}

func (s *Station) keepRecording(ctx context.Context) {
	var retry <-chan time.Time
	for {
		select {
		case <-s.record:
		case <-retry:
		case <-ctx.Done():
			return
		}
		err := inspection.Guard(func() error { return s.recordFaults(ctx) })
		if err != nil && retry == nil && ctx.Err() == nil {
			s.log.Error("arming faults cannot be recorded; retrying", "error", err)
		}
		if retry = nil; err != nil {
			retry = time.After(recheckEvery)
		}
	}
}

func (s *Station) keepTime(ctx context.Context) {
	for ctx.Err() == nil {
		var due <-chan time.Time
		s.step(func(now time.Time) {
			s.seq.advance(now)
			if at := s.seq.deadline(); !at.IsZero() {
				due = time.After(at.Sub(now))
			}
		})
		select {
		case <-due:
		case <-s.retime:
		case <-ctx.Done():
		}
	}
}

// followParts wakes the watchers of parts that change. After an error they rely on their own rechecks, and report it.
func (s *Station) followParts(ctx context.Context) {
	q := inspection.PartQuery{Line: s.name.Line, Station: s.name.Station}
	for after := ""; ctx.Err() == nil; {
		page, err := s.store.PartsAfter(ctx, inspection.PartChanges{After: after, Wait: time.Minute}, q)
		s.step(func(time.Time) {
			for _, p := range page.Parts {
				s.wake(p.RunID)
			}
		})
		if after = page.Next; err != nil {
			select {
			case <-time.After(recheckEvery):
			case <-ctx.Done():
			}
		}
	}
}
