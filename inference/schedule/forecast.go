package schedule

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Reservation tells the queue about samples that will be added later, such as the remaining tiles of an image. Forecast
// treats these samples as already queued. The caller must decrement Remaining each time it adds one of them.
type Reservation[K comparable] struct {
	Session   K
	Priority  inspection.Priority
	Line      string
	Deadline  time.Time // Deadline is zero if the samples have no deadline. They then run in order of arrival.
	Source    Source    // Source and Bytes are used to predict the decoding time of one sample.
	Bytes     int
	Remaining int // samples not yet added
	// Arrived is true if the reserved samples are already being decoded. If neither they nor a new sample of the same
	// priority have a deadline, Forecast then assumes that the reserved samples run first.
	Arrived bool
}

// Reserve includes a reservation in forecasts until Release is called.
func (q *Queue[K, V]) Reserve(p *Reservation[K]) {
	q.reservations = append(q.reservations, p)
}

// Release removes a reservation.
func (q *Queue[K, V]) Release(p *Reservation[K]) {
	q.reservations = slices.DeleteFunc(q.reservations, func(o *Reservation[K]) bool {
		return o == p
	})
}

// Forecast estimates when sample s would finish if it were added now. It takes the running and queued work into
// account, and the share of the sample's line. The argument `following` describes the other samples of the same frame.
// The result is zero if the model's run time has not been measured yet. Its GuestRoom includes the guests that are
// already in flight.
func (q *Queue[K, V]) Forecast(s *Sample[K, V], following Reservation[K], now time.Time) inspection.Forecast {
	t := q.clock(now)
	e := q.estimates[s.Session]
	if e == nil || e.priorOnly {
		return inspection.Forecast{}
	}
	q.initSample(s, t)
	q.arbiter.Advance(now)
	f := q.forecast(s, e, q.policy(), t)
	if s.due != noDeadline && f.Done() > time.Duration(slackFraction*float64(s.due-t)) {
		m := q.policy()
		m.forThroughput = true
		f = q.forecast(s, e, m, t)
		if f.Done() > s.due-t {
			m.byShares = true
			f = q.forecast(s, e, m, t)
		}
	}
	if s.Origin != inspection.OriginLocal {
		f.GuestRoom, f.LimitsGuests = q.guestLimit(s, e, 1+following.Remaining, now)
	}
	if following.Remaining > 0 {
		var tail backlog
		tail.add(e, following.Remaining, q.predictFill(&following, t), q.policy())
		each := tail.work / time.Duration(len(q.busyUntil))
		f.Takes += max(each, tail.work/time.Duration(tail.runs))
		f.Each += each
	}
	return f
}

// batchPolicy predicts the batch sizes that chooseBatch will pick. Batches are normally sized for low latency, but
// under load they are sized for throughput.
type batchPolicy struct {
	executors     int
	forThroughput bool
	byShares      bool // byShares is true if not all samples can be in time, so that the lines' debts decide the order.
}

// policy returns the queue's batchPolicy for low latency.
func (q *Queue[K, V]) policy() batchPolicy {
	return batchPolicy{executors: len(q.busyUntil)}
}

// sizeIndex predicts the batch size that will be used for n queued samples. It returns an index into e.current.
func (m batchPolicy) sizeIndex(e *runEstimate, n int) int {
	if m.forThroughput {
		return e.efficient[len(e.efficient)-1]
	}
	perExecutor := (n + m.executors - 1) / m.executors
	best := 0
	for _, i := range e.efficient {
		if e.lowersMeanLatency(i, perExecutor) {
			best = i
		}
	}
	return best
}

func (q *Queue[K, V]) forecast(
	s *Sample[K, V],
	e *runEstimate,
	m batchPolicy,
	t time.Duration,
) (f inspection.Forecast) {
	ahead, batchMates := q.backlogAhead(s, m, q.precedenceOver(s, e, m), t)
	all := weightedBacklog(ahead, priorityOf(s))
	free := q.timeUntilFree(t)
	f.Wait = startDelay(free, all)
	if a := q.arbiter.accounts[s.Line]; priorityOf(s) == production && s.Line != "" && a != nil && q.arbiter.Above(a) {
		// The other lines' future frames will overtake this sample.
		f.Wait = time.Duration(float64(f.Wait) / q.arbiter.leftFor(a, q.epoch.Add(t)))
	}
	largest := e.current[e.efficient[len(e.efficient)-1]].Size
	if f.Wait > 0 && e.lowersMeanLatency(e.efficient[len(e.efficient)-1], largest) {
		batchMates = max(batchMates, q.meanRunningBatch(e)-1)
	}
	p := e.pointFor(batchMates + 1)
	f.Takes = p.alone(p.Expected) + time.Duration(batchMates+1)*s.fill
	alone := q.idleExecutors() == len(q.busyUntil) && f.Wait == 0 && batchMates == 0
	if alone && e.parallelism(s.due-t-s.fill, t) != Serial {
		f.Takes = p.alone(e.minRunTime()) + s.fill
	}
	f.Each = time.Duration(e.minTimePerSample(m.executors)) + s.fill/time.Duration(m.executors)
	return f
}

// backlog is the queued work ahead of a sample.
type backlog struct {
	runs int           // runs is the number of batches.
	work time.Duration // work is the total time that one executor would need for the batches.
}

// add adds the work of n samples to the backlog. The argument fill is the time to decode one sample.
func (b *backlog) add(e *runEstimate, n int, fill time.Duration, m batchPolicy) {
	if n <= 0 {
		return
	}
	p := e.current[m.sizeIndex(e, n)]
	runs := (n + p.Size - 1) / p.Size
	b.runs += runs
	b.work += time.Duration(runs)*p.Expected + time.Duration(n)*fill
}

// backlogAhead returns the work that is queued ahead of s, separately for each priority. It also returns the number of
// queued samples that would share a batch with s. The argument `lines` may be nil.
func (q *Queue[K, V]) backlogAhead(
	s *Sample[K, V],
	m batchPolicy,
	lines *precedence,
	t time.Duration,
) (ahead [numPriorities]backlog, batchMates int) {
	priority := priorityOf(s)
	for c, lanes := range q.lanes {
		for _, l := range lanes {
			n := len(l.samples)
			switch c {
			case priority:
				n, _ = slices.BinarySearchFunc(l.samples, s, compareDeadlines)
				if lines != nil {
					n = l.countAhead(n, lines, m)
				}
			case bulk:
				n = l.withDeadline() // bulk samples without a deadline do not delay other work
			}
			if c == priority && l.session == s.Session {
				batchMates = n % l.estimate.current[m.sizeIndex(l.estimate, n+1)].Size
				n -= batchMates
			}
			ahead[c].add(l.estimate, n, l.samples[0].fill, m)
		}
	}
	for _, p := range q.reservations {
		c := min(int(p.Priority), numPriorities-1)
		e := q.estimates[p.Session]
		before := p.Arrived && s.due == noDeadline
		if !p.Deadline.IsZero() {
			before = q.clock(p.Deadline) <= s.due
		}
		if e == nil || c != priority && Yields(p.Priority, p.Deadline) {
			continue
		}
		n := p.Remaining
		fill := q.predictFill(p, t)
		switch {
		case c == priority && lines != nil:
			n = lines.ahead(q.arbiter.accounts[p.Line], n, m.cost(e, fill), before)
		case c == priority && !before:
			n = 0
		}
		ahead[c].add(e, n, fill, m)
	}
	return ahead, batchMates
}

// cost returns the time of all executors that one sample needs in full batches, in seconds.
func (m batchPolicy) cost(e *runEstimate, fill time.Duration) float64 {
	return (time.Duration(e.minTimePerSample(m.executors)) + fill/time.Duration(m.executors)).Seconds()
}

// precedence predicts how much work of each other line runs before a new sample.
type precedence struct {
	shares *Shares
	own    *Account // own is the account of the new sample's line.
	// debt is the debt that the sample's line will have when the sample has run.
	debt     float64
	byShares bool
	// counted is the work of each other line that has been found to run first.
	counted map[*Account]float64
}

// precedenceOver returns the precedence for a new sample, or nil if the order of the deadlines decides alone.
func (q *Queue[K, V]) precedenceOver(s *Sample[K, V], e *runEstimate, m batchPolicy) *precedence {
	own := q.arbiter.accounts[s.Line]
	if own == nil {
		own = &Account{}
	}
	isOther := func(a *Account) bool { return a != own }
	if priorityOf(s) != production || s.Line == "" || !slices.ContainsFunc(q.arbiter.waiting, isOther) &&
		!slices.ContainsFunc(q.reservations, func(r *Reservation[K]) bool { return r.Line != s.Line }) {
		return nil
	}
	samples := own.waiting + 1 + s.Following
	return &precedence{
		shares:   q.arbiter.Shares,
		own:      own,
		debt:     own.debt + float64(samples)*m.cost(e, s.fill),
		byShares: m.byShares || q.arbiter.Above(own),
		counted:  map[*Account]float64{},
	}
}

// ahead returns how many of n samples of line a run before the new sample. Each of them has the given cost, and
// `earlier` says whether their deadline comes first. Where the shares decide, another line runs first only until its
// debt has reached that of the new sample's line.
func (p *precedence) ahead(a *Account, n int, cost float64, earlier bool) int {
	if a == nil || a == p.own || !p.byShares && !p.shares.Above(a) {
		if earlier {
			return n
		}
		return 0
	}
	n = min(n, int(max(p.debt-a.debt-p.counted[a], 0)/cost))
	p.counted[a] += float64(n) * cost
	return n
}

// countAhead returns how many of the lane's samples run before a new sample. The lane's first `earlier` samples have an
// earlier deadline than the new sample.
func (l *lane[K, V]) countAhead(earlier int, p *precedence, m batchPolicy) (n int) {
	cost := m.cost(l.estimate, l.samples[0].fill)
	for i, s := range l.samples {
		n += p.ahead(s.account, 1, cost, i < earlier)
	}
	return n
}

// meanRunningBatch returns the mean number of samples in a model's running batches. The estimate e identifies the
// model. Forecasts assume that a waiting batch will grow to the same size.
func (q *Queue[K, V]) meanRunningBatch(e *runEstimate) int {
	runs, samples := 0, 0
	for i, end := range q.busyUntil {
		if end != idle && q.batches[i].estimate == e {
			runs++
			samples += q.batches[i].count
		}
	}
	return samples / max(runs, 1)
}

// predictFill predicts the decoding time of one reserved sample.
func (q *Queue[K, V]) predictFill(p *Reservation[K], t time.Duration) time.Duration {
	if p.Bytes == 0 {
		return 0
	}
	return q.fills.get(p.Source, t).predict(p.Bytes)
}

// timeUntilFree returns the expected time until each executor becomes free.
func (q *Queue[K, V]) timeUntilFree(t time.Duration) []time.Duration {
	after := make([]time.Duration, len(q.busyUntil))
	for i, end := range q.busyUntil {
		after[i] = max(end, q.parallelUntil, t) - t
	}
	return after
}

// pointFor returns the expected times of the smallest batch that holds n samples, or else of the largest batch.
func (e *runEstimate) pointFor(n int) Point {
	for _, p := range e.current {
		if p.Size >= n {
			return p
		}
	}
	return e.current[len(e.current)-1]
}

// weightedBacklog returns the total work that will run before a new sample of the given priority. The sample waits for
// everything ahead of it in its own priority. Meanwhile the other priorities also get some time, in proportion to
// priorityWeights.
func weightedBacklog(ahead [numPriorities]backlog, priority int) backlog {
	all := ahead[priority]
	for c, b := range ahead {
		if c == priority || b.runs == 0 {
			continue
		}
		each := b.work / time.Duration(b.runs)
		elapsed := ahead[priority].work
		if c < priority {
			elapsed += each // a higher priority goes first
		}
		runs := min(b.runs, int(float64(elapsed)*priorityWeights[c]/priorityWeights[priority]/float64(max(each, 1))))
		all.runs += runs
		all.work += time.Duration(runs) * each
	}
	return all
}

// startDelay returns the time until an executor is free to start new work, assuming that each batch in the backlog goes
// to the first free executor.
func startDelay(free []time.Duration, before backlog) time.Duration {
	slices.Sort(free)
	if before.runs == 0 {
		return free[0]
	}
	n := before.runs
	each := max(before.work/time.Duration(before.runs), time.Microsecond)
	for ; n > 0 && free[len(free)-1]-free[0] > each; n-- {
		free[0] += each
		slices.Sort(free)
	}
	// Assign the remaining batches to the executors in turn.
	return free[n%len(free)] + time.Duration(n/len(free))*each
}
