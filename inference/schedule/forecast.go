package schedule

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Pledge stands for samples that will be added later, such as the other tiles of an image that was taken in. Forecast
// counts them as waiting. The owner lowers Left with each sample that is added.
type Pledge[K comparable] struct {
	Session  K
	Class    inspection.Class
	Deadline time.Time // zero: never, and who comes before they are added goes first
	Source   Source    // with Bytes: what it takes to decode one of them
	Bytes    int
	Left     int // samples that are still to come
}

// Pledge makes Forecast count what p stands for, until Redeem.
func (q *Queue[K, V]) Pledge(p *Pledge[K]) { q.pledges = append(q.pledges, p) }

// Redeem forgets a pledge.
func (q *Queue[K, V]) Redeem(p *Pledge[K]) {
	q.pledges = slices.DeleteFunc(q.pledges, func(o *Pledge[K]) bool { return o == p })
}

// Forecast says when a sample would be done if it were added now, from what still runs and what waits before it. rest
// are the samples that follow it and belong to the same answer. It is the zero value as long as no run of the session
// was measured.
func (q *Queue[K, V]) Forecast(s *Sample[K, V], rest Pledge[K], now time.Time) inspection.Forecast {
	t := q.clock(now)
	e := q.curves[s.Session]
	if e == nil || e.guess {
		return inspection.Forecast{}
	}
	q.place(s, t)
	f := q.forecast(s, e, mood{executors: len(q.ends)}, t)
	if s.due != never && f.Done() > time.Duration(calm*float64(s.due-t)) {
		f = q.forecast(s, e, mood{executors: len(q.ends), pressed: true}, t)
	}
	if rest.Left > 0 {
		var tail backlog
		tail.add(e, rest.Left, q.fillOf(&rest, t), mood{executors: len(q.ends)})
		each := tail.work / time.Duration(len(q.ends))
		f.Takes += max(each, tail.work/time.Duration(tail.runs))
		f.Each += each
	}
	return f
}

// mood is how batches are sized, see choose: for latency, or under pressure for throughput.
type mood struct {
	executors int
	pressed   bool
}

// size returns the position of the batch size in which n waiting samples run.
func (m mood) size(e *estimate, n int) int {
	if m.pressed {
		return e.useful[len(e.useful)-1]
	}
	mine := (n + m.executors - 1) / m.executors
	best := 0
	for _, i := range e.useful {
		if e.quickens(i, mine) {
			best = i
		}
	}
	return best
}

func (q *Queue[K, V]) forecast(s *Sample[K, V], e *estimate, m mood, t time.Duration) (f inspection.Forecast) {
	ahead, beside := q.ahead(s, m, t)
	all := shared(ahead, classOf(s))
	free := q.free(t)
	f.Wait = begin(free, all)
	largest := e.now[e.useful[len(e.useful)-1]].Size
	if f.Wait > 0 && e.quickens(e.useful[len(e.useful)-1], largest) {
		beside = max(beside, q.usual(e)-1)
	}
	f.Takes = e.takes(beside+1) + time.Duration(beside+1)*s.fill
	if q.idlers() == len(q.ends) && f.Wait == 0 && beside == 0 {
		f.Takes = e.least() + s.fill
	}
	f.Each = time.Duration(e.fastest(len(q.ends))) + s.fill/time.Duration(len(q.ends))
	return f
}

// backlog is what waits before a sample.
type backlog struct {
	runs int           // batches
	work time.Duration // that one executor would need for them
}

// add counts n samples of a session.
func (b *backlog) add(e *estimate, n int, fill time.Duration, m mood) {
	if n <= 0 {
		return
	}
	p := e.now[m.size(e, n)]
	runs := (n + p.Size - 1) / p.Size
	b.runs += runs
	b.work += time.Duration(runs)*p.Expected + time.Duration(n)*fill
}

// ahead returns by class what waits before a sample, and how many samples would run beside it in its batch.
func (q *Queue[K, V]) ahead(s *Sample[K, V], m mood, t time.Duration) (ahead [classes]backlog, beside int) {
	class := classOf(s)
	for c, lanes := range q.lanes {
		for _, l := range lanes {
			n := len(l.samples)
			if c == class {
				n, _ = slices.BinarySearchFunc(l.samples, s, later)
			}
			if c == class && l.session == s.Session {
				beside = n % l.curve.now[m.size(l.curve, n+1)].Size
				n -= beside
			}
			ahead[c].add(l.curve, n, l.samples[0].fill, m)
		}
	}
	for _, p := range q.pledges {
		c := min(int(p.Class), classes-1)
		e := q.curves[p.Session]
		before := c != class || !p.Deadline.IsZero() && q.clock(p.Deadline) <= s.due
		if e != nil && before {
			ahead[c].add(e, p.Left, q.fillOf(p, t), m)
		}
	}
	return ahead, beside
}

// usual returns how many samples a session's running batches hold on average. Where batches pay, one that must wait
// will be about as full: others come meanwhile.
func (q *Queue[K, V]) usual(e *estimate) int {
	runs, samples := 0, 0
	for i, end := range q.ends {
		if end != idle && q.runs[i].curve == e {
			runs = runs + 1
			samples = samples + q.runs[i].count
		}
	}
	return samples / max(runs, 1)
}

// fillOf predicts the time to decode one sample of a pledge.
func (q *Queue[K, V]) fillOf(p *Pledge[K], t time.Duration) time.Duration {
	if p.Bytes == 0 {
		return 0
	}
	return q.fills.of(p.Source, t).predict(p.Bytes)
}

// free returns after how long each executor is free.
func (q *Queue[K, V]) free(t time.Duration) []time.Duration {
	after := make([]time.Duration, len(q.ends))
	for i, end := range q.ends {
		after[i] = max(end, q.wide, t) - t
	}
	return after
}

// takes returns how long a batch of n samples runs.
func (e *estimate) takes(n int) time.Duration {
	for _, p := range e.now {
		if p.Size >= n {
			return p.Expected
		}
	}
	return e.now[len(e.now)-1].Expected
}

// shared returns what runs before a sample of a class: all that waits of its own, and of every other class what its
// weight gives it meanwhile.
func shared(ahead [classes]backlog, class int) backlog {
	all := ahead[class]
	for c, b := range ahead {
		if c == class || b.runs == 0 {
			continue
		}
		each := b.work / time.Duration(b.runs)
		meanwhile := ahead[class].work
		if c < class {
			meanwhile += each // a heavier class goes first
		}
		runs := min(b.runs, int(float64(meanwhile)*weights[c]/weights[class]/float64(max(each, 1))))
		all.runs += runs
		all.work += time.Duration(runs) * each
	}
	return all
}

// begin returns after how long an executor is free for the next batch, when those before it are done in turn.
func begin(free []time.Duration, before backlog) time.Duration {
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
	return free[n%len(free)] + time.Duration(n/len(free))*each // from here on they take turns
}
