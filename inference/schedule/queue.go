package schedule

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Config configures a Queue.
type Config struct {
	Executors int // how many batches may run at the same time; at least 1
	// Depth is the number of queued samples at which a priority is full. It must be at least 1. A full queue still
	// accepts a production line that has less than its share of the places; see inspection.HasRoom.
	Depth    int
	MaxDelay time.Duration // how long a partial batch may wait for more samples; 0 disables waiting
}

// Sample is a queued model input, such as a frame or a tile. K identifies a model session, and V is the caller's
// payload. Times are monotonic. After Queue.Add, the queue owns the Sample until Queue.Next returns it or Queue.Remove
// is called.
type Sample[K comparable, V any] struct {
	Value    V
	Session  K
	Priority inspection.Priority
	// Line names the production line whose share the sample uses. It and Origin matter only for PriorityLine.
	Line     string
	Origin   inspection.Origin
	Deadline time.Time // Deadline is zero if the sample has no deadline.
	Arrival  time.Time
	Source   Source // Source and Bytes are used to predict the decoding time.
	Bytes    int    // Bytes is the size of the encoded image, or 0 if there is nothing to decode.
	// Following is the number of further samples, such as tiles, that will be added for the same frame.
	Following int
	// Continues is true if the frame's next step is queued as soon as this sample has run.
	Continues bool
	// SavesCPU is true if CPU time matters more than latency. A run on all threads is quicker but takes more CPU time,
	// so such a sample gets one only if it would otherwise be late.
	SavesCPU bool
	// Standing says how often the line, and this sample's camera, have recently missed deadlines. It is set only if the
	// sample is a whole frame that runs on a CPU.
	Standing Standing

	// due and arrived are Deadline and Arrival, measured from the creation of the queue. Without a deadline, due is
	// noDeadline.
	due, arrived time.Duration
	// rate tracks how fast this kind of image is decoded. It is nil if there is nothing to decode.
	rate *fillRate
	fill time.Duration // predicted decoding time
	// executors is how many executors could have been kept busy when this sample was added. It counts the production
	// samples then queued or running, plus the remaining samples of this frame.
	executors int
	queued    bool
	account   *Account // account is nil unless the sample has PriorityLine.
}

// budget returns the time from a sample's arrival to its deadline.
func (s *Sample[K, V]) budget() time.Duration {
	if s.due == noDeadline {
		return noDeadline
	}
	return s.due - s.arrived
}

// noDeadline is the due time of a sample without a deadline.
const noDeadline = time.Duration(math.MaxInt64)

const numPriorities = int(inspection.PriorityBackground) + 1

// Decision tells an idle executor what to do. The executor should run the samples in Batch, padded to Size. If Batch is
// empty, the executor should call Next again after Wait. A Wait of 0 means to wait until a sample is added.
//
// The samples in Dropped were removed because they can no longer meet their deadlines. Their callers should be told
// immediately.
type Decision[K comparable, V any] struct {
	Batch   []*Sample[K, V]
	Size    int
	Wait    time.Duration
	Dropped []*Sample[K, V]
	// Parallelism says whether the batch should use all threads. It is always Serial for low-priority work (see Yields)
	// while a production line is running.
	Parallelism Parallelism
}

// Queue stores waiting samples and decides which of them run next. It is not safe for concurrent use.
type Queue[K comparable, V any] struct {
	config Config
	epoch  time.Time
	// busyUntil contains the expected end time of each executor's batch. An executor without a batch has the value
	// `idle`.
	busyUntil []time.Duration
	batches   []runningBatch // each executor's current batch
	onLanes   []*LaneBatch   // an accelerator's batches in progress, the oldest first
	hasLanes  bool           // hasLanes is true if the queue feeds an accelerator.
	estimates map[K]*runEstimate
	fills     fillRates
	classes   strideScheduler
	arbiter   arbiter
	guests    int // guests counts the queued samples with inspection.OriginGuest.
	lanes     [numPriorities][]*lane[K, V]
	depth     [numPriorities]int
	// parallelUntil is when the running multi-threaded batch is expected to finish. All executors are busy until then.
	parallelUntil time.Duration
	closed        bool
	history       lineHistory
	// lastYielding is when the most recent batch of throttled, low-priority work started.
	lastYielding time.Duration

	reservations []*Reservation[K]
}

// idle is the value of busyUntil for an executor without a batch.
const idle = time.Duration(math.MinInt64)

// lane is the queue for one combination of priority and model session. Its samples are sorted by deadline, and then by
// arrival.
type lane[K comparable, V any] struct {
	session  K
	estimate *runEstimate
	samples  []*Sample[K, V]
}

// New returns an empty queue whose clock starts at now. The error wraps inspection.ErrInvalid.
func New[K comparable, V any](config Config, now time.Time) (*Queue[K, V], error) {
	switch {
	case config.Executors < 1:
		return nil, fmt.Errorf("%w: %d executors: give at least 1", inspection.ErrInvalid, config.Executors)
	case config.Depth < 1:
		return nil, fmt.Errorf("%w: queue of %d: give at least 1", inspection.ErrInvalid, config.Depth)
	case config.MaxDelay < 0:
		return nil, fmt.Errorf("%w: max delay %v is negative", inspection.ErrInvalid, config.MaxDelay)
	}
	return &Queue[K, V]{
		config:    config,
		epoch:     now,
		estimates: map[K]*runEstimate{},
		fills:     fillRates{},
		arbiter:   arbiter{Shares: NewShares(config.Executors)},
		busyUntil: slices.Repeat([]time.Duration{idle}, config.Executors),
		batches:   make([]runningBatch, config.Executors),
	}, nil
}

func (q *Queue[K, V]) clock(t time.Time) time.Duration { return t.Sub(q.epoch) }

// SetCurve sets a session's expected run time for each batch size. The queue adjusts these times as it measures real
// runs. The error wraps inspection.ErrInvalid.
func (q *Queue[K, V]) SetCurve(session K, c Curve, now time.Time) error {
	if err := c.Validate(); err != nil {
		return err
	}
	q.setEstimate(session, newRunEstimate(c, false, q.clock(now)))
	return nil
}

// Registered reports whether the session has been added with Register or SetCurve.
func (q *Queue[K, V]) Registered(session K) bool { return q.estimates[session] != nil }

// Register adds a session that has not been profiled. `shape` is a guess at its latency curve, and is rescaled to fit
// the first measured run. No sample is rejected because of the guess alone.
func (q *Queue[K, V]) Register(session K, shape Curve) {
	if !q.Registered(session) {
		q.setEstimate(session, newRunEstimate(shape, true, 0))
	}
}

func (q *Queue[K, V]) setEstimate(session K, e *runEstimate) {
	q.estimates[session] = e
	for _, lanes := range q.lanes {
		for _, l := range lanes {
			if l.session == session {
				l.estimate = e
			}
		}
	}
}

// Curve returns a session's latency curve, corrected by the measured runs. It returns false if no curve has been set or
// measured.
func (q *Queue[K, V]) Curve(session K) (Curve, bool) {
	e := q.estimates[session]
	if e == nil || e.priorOnly {
		return nil, false
	}
	return slices.Clone(e.current), true
}

// Unregister forgets the run times of a closed session. The session's samples stay in the queue.
func (q *Queue[K, V]) Unregister(session K) { delete(q.estimates, session) }

// Observe records how long a batch took to run. The time must not include image decoding.
func (q *Queue[K, V]) Observe(session K, size int, took time.Duration, now time.Time) {
	if e := q.estimates[session]; e != nil {
		e.observe(size, took, q.clock(now))
	}
}

// ObserveParallel records how long one sample took to run on all threads. Knowing this time lets an idle device accept
// a sample that would be late on a single thread.
func (q *Queue[K, V]) ObserveParallel(session K, took time.Duration, now time.Time) {
	if e := q.estimates[session]; e != nil {
		e.observeParallel(took, q.config.Executors, q.clock(now))
		q.parallelUntil = 0
	}
}

// BeginParallel records that one sample has started to run on all threads. Such a run occupies every executor until it
// ends.
func (q *Queue[K, V]) BeginParallel(session K, now time.Time) {
	if e := q.estimates[session]; e != nil && !e.priorOnly {
		q.parallelUntil = q.clock(now) + e.minRunTime()
	}
}

// ObserveFill records the time to decode a sample and fill its tensor.
func (q *Queue[K, V]) ObserveFill(source Source, bytes int, took time.Duration, now time.Time) {
	if bytes > 0 {
		t := q.clock(now)
		q.fills.get(source, t).observe(bytes, took, t)
	}
}

// Add queues a sample of a registered session. It returns inspection.ErrDeadline if the sample would be late even if it
// ran now, and inspection.ErrOverloaded if its priority is full.
func (q *Queue[K, V]) Add(s *Sample[K, V], now time.Time) error {
	t := q.clock(now)
	e := q.estimates[s.Session]
	if e == nil {
		return fmt.Errorf("%w: a sample of a session that is not registered", inspection.ErrInvalid)
	}
	q.initSample(s, t)
	priority := priorityOf(s)
	if priority == production && s.Following == 0 {
		e.calm.noteArrival(q.config.Executors, t)
	}
	s.account = nil
	if priority == production {
		s.account = q.arbiter.Account(s.Line, now)
	}
	switch {
	case q.infeasible(s, e, t):
		q.noteDropped(s, t)
		return fmt.Errorf("%w: %v are left, decoding and running take %v",
			inspection.ErrDeadline, s.due-t, q.minLatency(s, e, t))
	case !q.hasRoom(s):
		return fmt.Errorf(
			"%w: %d samples of class %s wait already",
			inspection.ErrOverloaded,
			q.config.Depth,
			s.Priority,
		)
	}
	if q.depth[priority] == 0 {
		q.classes.join(priority)
	}
	if a := s.account; a != nil {
		q.noteLocal(s, e, now)
		q.arbiter.enqueue(a, q.policy().cost(e, s.fill), now)
		q.countGuest(s, 1)
	}
	q.depth[priority]++
	s.executors = q.depth[production] + q.running(production) + s.Following
	s.queued = true
	l := q.ensureLane(priority, s.Session, e)
	at, _ := slices.BinarySearchFunc(l.samples, s, compareDeadlines)
	l.samples = slices.Insert(l.samples, at, s)
	return nil
}

// hasRoom reports whether the queue has a place for s.
func (q *Queue[K, V]) hasRoom(s *Sample[K, V]) bool {
	depth := q.depth[priorityOf(s)]
	if a := s.account; a != nil {
		return inspection.HasRoom(q.config.Depth, depth, a.waiting, len(q.arbiter.waiting))
	}
	return depth < q.config.Depth || q.overtakesYielding(s)
}

// countGuest adds n to the counts of queued guests, if s is a guest.
func (q *Queue[K, V]) countGuest(s *Sample[K, V], n int) {
	if s.account != nil && s.Origin == inspection.OriginGuest {
		s.account.guests += n
		q.guests += n
	}
}

// compareDeadlines orders samples by deadline, and then by arrival time.
func compareDeadlines[K comparable, V any](a, b *Sample[K, V]) int {
	if a.due < b.due || a.due == b.due && a.arrived <= b.arrived {
		return -1
	}
	return 1
}

// initSample converts a sample's times to the queue's clock and predicts its decoding time.
func (q *Queue[K, V]) initSample(s *Sample[K, V], t time.Duration) {
	s.due = noDeadline
	s.arrived = q.clock(s.Arrival)
	s.rate = nil
	s.fill = 0
	if s.Bytes > 0 {
		s.rate = q.fills.get(s.Source, t)
		s.fill = s.rate.predict(s.Bytes)
	}
	if !s.Deadline.IsZero() {
		s.due = q.clock(s.Deadline)
	}
}

func priorityOf[K comparable, V any](s *Sample[K, V]) int {
	return min(int(s.Priority), numPriorities-1)
}

func (q *Queue[K, V]) ensureLane(priority int, session K, e *runEstimate) *lane[K, V] {
	for _, l := range q.lanes[priority] {
		if l.session == session {
			return l
		}
	}
	l := &lane[K, V]{session: session, estimate: e}
	q.lanes[priority] = append(q.lanes[priority], l)
	return l
}

// minLatency returns the shortest time needed to decode and run a sample. The decoding time and the run time each count
// only if they have been measured recently.
func (q *Queue[K, V]) minLatency(s *Sample[K, V], e *runEstimate, t time.Duration) (need time.Duration) {
	if s.rate != nil && s.rate.isFresh(t) {
		need = s.fill
	}
	if e.isTrusted(t) {
		need += q.runTime(s, e)
	}
	return need
}

// runTime returns a best-case estimate of the time to run s and the s.Following samples that remain in its frame. It
// allows for a faster, multi-threaded run only if all executors are idle.
func (q *Queue[K, V]) runTime(s *Sample[K, V], e *runEstimate) time.Duration {
	least := e.typicalTime()
	if q.idleExecutors() == len(q.busyUntil) {
		least = min(least, e.minRunTime())
	}
	least = e.current[0].alone(least)
	if s.Following == 0 {
		return least
	}
	return max(least, time.Duration(float64(s.Following+1)*e.minTimePerSample(q.config.Executors)))
}

// infeasible reports whether a sample would miss its deadline even if it ran alone right now. It ignores stale
// estimates of the run time, because only running a sample can refresh them.
func (q *Queue[K, V]) infeasible(s *Sample[K, V], e *runEstimate, t time.Duration) bool {
	left := s.due - t
	switch {
	case s.due == noDeadline:
		return false
	case left <= 0, left < q.minLatency(s, e, t):
		return true
	case left < s.fill+q.runTime(s, e):
		e.probing = e.probing || !e.isTrusted(t)
		if s.rate != nil {
			s.rate.probing = s.rate.probing || !s.rate.isFresh(t)
		}
	}
	return false
}

// LatestAdmission returns the time at which it becomes too late to add sample s to the queue. It returns false if s has
// no deadline.
func (q *Queue[K, V]) LatestAdmission(s *Sample[K, V], now time.Time) (time.Time, bool) {
	q.initSample(s, q.clock(now))
	return q.LastStart(s, now)
}

// LastStart returns the time from which a queued sample can no longer meet its deadline, and Expire will remove it.
// This is based on estimates that change, so check again when the time comes. The boolean is false if the sample has no
// deadline.
func (q *Queue[K, V]) LastStart(s *Sample[K, V], now time.Time) (time.Time, bool) {
	e := q.estimates[s.Session]
	if s.due == noDeadline {
		return time.Time{}, false
	}
	if e != nil {
		if need := q.minLatency(s, e, q.clock(now)); need > 0 {
			return s.Deadline.Add(1 - need), true
		}
	}
	return s.Deadline, true
}

// Expire removes s from the queue if s can no longer meet its deadline. It reports whether s was removed.
func (q *Queue[K, V]) Expire(s *Sample[K, V], now time.Time) bool {
	l := q.laneOf(s)
	if l == nil || !q.infeasible(s, l.estimate, q.clock(now)) {
		return false
	}
	q.drop(s, q.clock(now))
	return true
}

// drop removes a queued sample that can no longer meet its deadline.
func (q *Queue[K, V]) drop(s *Sample[K, V], t time.Duration) {
	q.noteDropped(s, t)
	q.take(s)
	if s.account != nil {
		q.arbiter.lose(s.account)
	}
}

// Contains reports whether a sample is in the queue.
func (q *Queue[K, V]) Contains(s *Sample[K, V]) bool { return s.queued }

// Remove takes a sample out of the queue, and reports whether it was queued.
func (q *Queue[K, V]) Remove(s *Sample[K, V]) bool {
	if !s.queued {
		return false
	}
	q.take(s)
	if s.account != nil {
		q.arbiter.cancel(s.account)
	}
	return true
}

func (q *Queue[K, V]) laneOf(s *Sample[K, V]) *lane[K, V] {
	if !s.queued {
		return nil
	}
	for _, l := range q.lanes[priorityOf(s)] {
		if l.session == s.Session {
			return l
		}
	}
	return nil
}

// take removes queued samples of one lane. It deletes the lane if it becomes empty. The caller must tell the samples'
// accounts why they no longer wait.
func (q *Queue[K, V]) take(samples ...*Sample[K, V]) {
	l := q.laneOf(samples[0])
	priority := priorityOf(samples[0])
	for _, s := range samples {
		s.queued = false
		q.countGuest(s, -1)
	}
	l.samples = slices.DeleteFunc(l.samples, func(s *Sample[K, V]) bool { return !s.queued })
	q.depth[priority] -= len(samples)
	if len(l.samples) == 0 {
		q.lanes[priority] = slices.DeleteFunc(q.lanes[priority], func(o *lane[K, V]) bool {
			return o == l
		})
	}
}

// Len returns how many samples wait.
func (q *Queue[K, V]) Len() int {
	n := 0
	for _, d := range q.depth {
		n += d
	}
	return n
}

// Close makes the remaining samples run without delay. The queue stops throttling low-priority work, and stops waiting
// for batches to fill.
func (q *Queue[K, V]) Close() { q.closed = true }
