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
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
)

const (
	// maxPending limits the backlog of inspection requests and faults that have yet to be stored. When the backlog is
	// full, Arm refuses new requests.
	maxPending = 4096
	// recordBatch is the maximum number of entries in one commit. It is small, because a long commit would delay the
	// recording of frames.
	recordBatch = 64

	// recheckInterval is how often a Station retries a failed store operation, and rechecks whether a part may pass. It
	// has to poll because it is not notified of every change, such as a lost lease.
	recheckInterval = 500 * time.Millisecond
)

// Station handles the inspection requests of one station. It adds a real clock and storage to the sequencer, the state
// machine that matches images to requests. It is safe for concurrent use.
type Station struct {
	name     Name
	store    Store
	recipes  Recipes
	recorder Recorder
	check    interlock.CheckFunc
	hasLease func() bool
	log      *slog.Logger
	faults   prometheus.Counter

	resetTimer, wakeRecorder chan struct{} // resetTimer wakes timerLoop, and wakeRecorder wakes recordLoop.
	termBegan                chan struct{} // termBegan wakes watchTerms when this node starts serving the station.
	// recording is a semaphore that lets only one call of recordPending run at a time.
	recording chan struct{}

	mu sync.Mutex
	// term is the current period in which this node serves the station. It is nil while the node does not serve the
	// station.
	term      *LeaseTerm
	seq       sequencer
	requests  []*request // recent requests, oldest first
	seen      map[inspection.FrameKey]*assignment
	seenOrder []inspection.FrameKey
	inFlight  map[*request]int // number of unanswered frames per request
	// pending lists the requests and faults that are waiting to be stored, oldest first.
	pending  []inspection.Entry
	watchers map[chan struct{}]*request
	recipe   string   // the recipe of the latest frame
	views    []string // the views that the latest frame's recipe requires
	// lastFailedRunID is the ID of the last run that failStoredRun invalidated. It prevents invalidating the same run
	// twice.
	lastFailedRunID string
	changeovers     int // number of product changes in progress; see BeginChangeover
	warning         inspection.Problem
	warnedAt        time.Time
}

// Name returns the station's name.
func (s *Station) Name() Name { return s.name }

// Arm requests the run of a part, and returns immediately. The station starts accepting the part's images only after
// the request has been stored. A new request may displace an earlier request that is still queued. req.Line and
// req.Station are ignored.
//
// Arm returns ErrInvalid for an invalid request, ErrNotReady if this node does not have the station's lease, and
// ErrOverloaded if too many entries are waiting to be stored.
func (s *Station) Arm(req inspection.ArmRequest) (_ *Request, err error) {
	req = s.normalize(req)
	if err := inspection.ValidName("serial", req.Serial); err != nil {
		return nil, err
	}
	if req.Timeout < 0 || req.Timeout > MaxTimeout {
		return nil, fmt.Errorf("%w: timeout is %v: give at most %v", inspection.ErrInvalid, req.Timeout, MaxTimeout)
	}
	r := &request{runID: inspection.ArmedRunPrefix + rand.Text(), serial: req.Serial, number: req.Number}
	r.setup = s.InSetup()
	r.recorded = r.setup
	s.step(func(now time.Time) {
		if s.term == nil {
			err = fmt.Errorf("%w: this node does not run station %s: connect its camera, and try again",
				inspection.ErrNotReady, s.name)
			return
		}
		r.timeout = cmp.Or(req.Timeout, s.seq.timeout)
		if len(s.pending) >= maxPending {
			err = fmt.Errorf("%w: %d requests and faults of %s cannot be recorded: see assay status",
				inspection.ErrOverloaded, len(s.pending), s.name)
			return
		}
		if !r.setup {
			record := s.recordOf(r)
			record.Number = req.Number
			at := s.store.CaptureTime(inspection.Capture{Received: now})
			s.pending = append(s.pending, inspection.Entry{Key: record.Key(), Request: &record, At: at})
			signal(s.wakeRecorder)
		}
		s.requests = append(s.requests[max(0, len(s.requests)+1-maxHistory):], r)
		s.seq.submit(r, now)
		if s.changeovers > 0 {
			s.seq.fail(r, changeoverReason, now)
		}
	})
	if err != nil {
		return nil, err
	}
	return &Request{station: s, request: r}, nil
}

func (s *Station) normalize(req inspection.ArmRequest) inspection.ArmRequest {
	req.Line = s.name.Line
	req.Station = s.name.Station
	req.Serial = inspection.CleanName(req.Serial)
	return req
}

// recordOf converts a request to the form in which it is stored. The caller must hold s.mu.
func (s *Station) recordOf(r *request) inspection.OpenRequest {
	return inspection.OpenRequest{
		ArmRequest: inspection.ArmRequest{
			Line:    s.name.Line,
			Station: s.name.Station,
			Serial:  r.serial,
		},
		RunID:  r.runID,
		Recipe: s.recipe,
		// The request must live long enough to wait in the queue, wait for its images, and have the images judged.
		Lifetime: s.seq.maxWait(r) + r.timeout + inspection.DefaultPartTimeout,
	}
}

// IsRepeat reports whether req has the same number and serial as the station's last stored request with a number. A PLC
// resends its last request in this way after a restart or failover.
func (s *Station) IsRepeat(ctx context.Context, req inspection.ArmRequest) (bool, error) {
	return s.store.IsLastRequest(ctx, s.normalize(req))
}

// Withdraw cancels an inspection request, so that the part's verdict becomes UNDETERMINED. It returns ErrNotFound if
// the request is unknown, for example because it was made before this node took over the station.
func (s *Station) Withdraw(runID string) error {
	if s.withdraw(func(r *request) bool { return r.runID == runID }) != nil {
		return nil
	}
	return fmt.Errorf("request %q of %s: %w: it is from before a restart or a takeover, so eject the part",
		runID, s.name, inspection.ErrNotFound)
}

// WithdrawSerial withdraws the newest request for a serial and returns that request. It returns ErrNotFound if the
// serial has not been requested since this node last took over the station.
func (s *Station) WithdrawSerial(serial string) (*Request, error) {
	if r := s.withdraw(func(r *request) bool { return r.serial == serial }); r != nil {
		return &Request{station: s, request: r}, nil
	}
	return nil, fmt.Errorf("request for %q at %s: %w", serial, s.name, inspection.ErrNotFound)
}

func (s *Station) withdraw(match func(*request) bool) (found *request) {
	s.step(func(now time.Time) {
		if found = s.find(match); found != nil {
			s.seq.withdraw(found, now)
		}
	})
	return found
}

// Follow returns a handle on an earlier request. If the request is not in memory, its state is read from the store.
func (s *Station) Follow(runID string) *Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.find(func(r *request) bool { return r.runID == runID }); r != nil {
		return &Request{station: s, request: r}
	}
	return &Request{station: s, request: &request{runID: runID, closed: s.seq.started}}
}

// find returns the newest request for which match returns true, or nil. The caller must hold s.mu.
func (s *Station) find(match func(*request) bool) *request {
	for _, r := range slices.Backward(s.requests) {
		if match(r) {
			return r
		}
	}
	return nil
}

// pendingFor returns an interlock check that refuses a part while the database lags behind this station. The database
// lags if it does not yet have a fault of the part, or the newest request for its serial. The check uses the station's
// state at the time of the pendingFor call.
func (s *Station) pendingFor(serial string) interlock.Pending {
	s.mu.Lock()
	defer s.mu.Unlock()
	pending := slices.Clone(s.pending)
	var newest *request
	if r := s.find(func(r *request) bool { return r.serial == serial && !r.setup }); r != nil {
		newest = new(*r)
	}
	return func(run *trace.Run) interlock.Fact {
		faulted := slices.ContainsFunc(pending, func(e inspection.Entry) bool {
			// A Gap may have been created before the part's serial was known, so match by run ID too.
			return e.Gap != nil && (e.Gap.Serial == serial || e.Gap.RunID == run.RunID)
		})
		return interlock.RefuseIf(faulted || newest != nil && !s.covers(run, newest))
	}
}

// covers reports whether the stored run contains all of request r's images, or began after r ended. A matching run ID
// is not enough, because an image can go missing, for example if the node refuses it or the camera disconnects.
func (s *Station) covers(run *trace.Run, r *request) bool {
	if run.RunID == r.runID {
		return run.Frames() >= r.frames
	}
	taken, _ := run.Order.StartTimes()
	return !r.closed.IsZero() && taken > s.store.CaptureTime(inspection.Capture{Received: r.closed}).Taken
}

// step calls transition with s.mu held, to update the sequencer. It then queues any new faults for storage, and wakes
// the goroutines that watch the changed requests.
func (s *Station) step(transition func(now time.Time)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	transition(time.Now())
	for _, r := range s.seq.faulted {
		if r.setup {
			continue
		}
		s.pending = append(s.pending, s.gapEntry(r))
		s.warning = inspection.Problemf("REQUEST_FAULT",
			"part %q: %s", r.serial, r.fault).
			With("serial", r.serial)
		s.warnedAt = r.faultAt
		s.faults.Inc()
		signal(s.wakeRecorder)
	}
	for _, r := range s.seq.changed {
		s.wake(r.runID)
		signal(s.resetTimer)
	}
	s.seq.changed = nil
	s.seq.faulted = nil
}

// gapEntry returns the database entry for a failed request. The entry records a missing frame, so that the part cannot
// pass.
func (s *Station) gapEntry(r *request) inspection.Entry {
	gap := s.recordOf(r).Gap(r.fault, r.faultAt)
	// If the request closed without any frames, there is nothing to wait for. A 1 ms timeout closes the part and
	// reports it to the MES at once.
	if r.frames == 0 && !r.closed.IsZero() {
		gap.Gap.Part = &inspection.PartSpec{Views: s.views, Timeout: time.Millisecond}
	}
	// Backdate the entry to when the request was armed. With the commit time, this fault could appear newer than a
	// later run of the same part.
	gap.At = s.store.CaptureTime(
		inspection.Capture{Received: r.faultAt, Age: r.faultAt.Sub(cmp.Or(r.armed, r.faultAt))},
	)
	return gap
}

// wake notifies the goroutines that are watching the request with the given run ID. The caller must hold s.mu.
func (s *Station) wake(runID string) {
	for c, watched := range s.watchers {
		if watched.runID == runID {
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

// recordPending commits the pending requests and faults. It returns nil when all of them are durable.
func (s *Station) recordPending(ctx context.Context) error {
	select {
	case s.recording <- struct{}{}:
		defer func() { <-s.recording }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	s.mu.Lock()
	pending := slices.Clone(s.pending)
	s.mu.Unlock()
	for batch := range slices.Chunk(pending, recordBatch) {
		if err := s.recorder.Commit(ctx, batch); err != nil {
			s.step(func(time.Time) {
				unrecorded := func(r *request) bool { return !r.recorded }
				if slices.ContainsFunc(s.seq.waiting, unrecorded) {
					s.seq.delayWaiting("the node cannot record: " + err.Error())
				}
			})
			return fmt.Errorf("record %d requests and faults of %s: %w", len(pending), s.name, err)
		}
		s.step(func(now time.Time) {
			s.pending = s.pending[len(batch):]
			for _, e := range batch {
				s.markCommitted(e)
			}
			s.seq.advance(now)
			signal(s.resetTimer)
		})
		for _, e := range batch {
			if g := e.Gap; g != nil {
				s.log.Warn("arming fault: the part may not pass",
					"serial", g.Serial, "run_id", g.RunID, "why", g.Detail)
			}
		}
	}
	return nil
}

// markCommitted tells the station that e has been stored. If e is for a waiting request, the request is marked as
// recorded. Watchers of the affected part are woken. The caller must hold s.mu.
func (s *Station) markCommitted(e inspection.Entry) {
	if e.Gap != nil {
		s.wake(e.Gap.RunID)
		return
	}
	for _, r := range s.seq.waiting {
		r.recorded = r.recorded || r.runID == e.Request.RunID
	}
	// Wake the watchers of all requests for this serial, because a new request invalidates an earlier OK.
	for c, watched := range s.watchers {
		if watched.serial != "" && watched.serial == e.Request.Serial {
			signal(c)
		}
	}
}

func (s *Station) recordLoop(ctx context.Context) {
	var retry <-chan time.Time
	for {
		select {
		case <-s.wakeRecorder:
		case <-retry:
		case <-ctx.Done():
			return
		}
		err := inspection.CatchPanic(func() error { return s.recordPending(ctx) })
		if err != nil && retry == nil && ctx.Err() == nil {
			s.log.Error("requests cannot be recorded, so the station is not armed; retrying", "error", err)
		}
		if retry = nil; err != nil {
			retry = time.After(recheckInterval)
		}
	}
}

func (s *Station) timerLoop(ctx context.Context) {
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
		case <-s.resetTimer:
		case <-ctx.Done():
		}
	}
}

// watchRuns follows the store's changes to this station's parts, and wakes the goroutines that are waiting for those
// parts. It ignores store errors, because the waiters also poll the store and will report them.
func (s *Station) watchRuns(ctx context.Context) {
	q := trace.RunQuery{Line: s.name.Line, Station: s.name.Station}
	for after := ""; ctx.Err() == nil; {
		page, err := s.store.RunsAfter(ctx, trace.RunChanges{After: after, Wait: time.Minute}, q)
		s.step(func(time.Time) {
			for _, run := range page.Runs {
				s.wake(run.RunID)
			}
		})
		if after = page.Next; err != nil {
			syncutil.Sleep(ctx, recheckInterval)
		}
	}
}
