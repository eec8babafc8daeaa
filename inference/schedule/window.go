package schedule

import (
	"slices"
	"time"
)

// window is a possible batch: count samples of a lane, beginning at from, in a batch of size.
type window struct {
	from, count, size int
	takes             time.Duration // decoding and running, as expected
	rate              float64       // samples per nanosecond
}

// horizon is the number of samples that a plan looks at.
const horizon = 256

// care is how certain a plan must be that the first sample of each batch is in time.
type care int

const (
	gently  care = iota // 90 % of runs would end within the calm share of the remaining time
	likely              // 90 % of runs would meet the deadline
	hopeful             // a run of average length meets the deadline
)

// calm is the share of the remaining time within which all waiting samples must end for latency to decide the batch
// size. Otherwise throughput decides. In simulation 1 switches too late, and loses 3 % of the frames at full load.
const calm = 0.5

// choose returns the batch of a lane for an executor that is free at t. The lane is not empty.
func (q *Queue[K, V]) choose(l *lane[K, V], t time.Duration) window {
	n := len(l.samples)
	mine := (n + q.idlers() - 1) / q.idlers() // leave some for the idle executors
	for _, c := range []care{gently, likely, hopeful} {
		if w, ok := q.plan(l, c, mine, t); ok {
			return w
		}
	}
	if w, ok := fastest(l, t); ok {
		return w
	}
	// No sample is likely to be in time. The one with the latest deadline has the best chance.
	return l.window(n-1, 1, 0)
}

// window returns the batch of count samples beginning at from. size is an index into the curve.
func (l *lane[K, V]) window(from, count, size int) window {
	p := l.curve.now[size]
	w := window{
		from:  from,
		count: count,
		size:  p.Size,
		takes: p.Expected,
	}
	for _, s := range l.samples[from : from+count] {
		w.takes += s.fill
	}
	w.rate = float64(count) / float64(w.takes)
	return w
}

// safe reports whether the first sample of a window, which has its earliest deadline, is in time if the run begins at
// begin. The 90th percentile counts: by the 99th, samples with short deadlines would never be safe, and always passed
// over.
func (l *lane[K, V]) safe(w window, size int, t, begin time.Duration, c care) bool {
	due := l.samples[w.from].due
	if due == never {
		return true
	}
	ends := begin + w.takes
	if c != hopeful {
		ends += time.Duration(float64(l.curve.now[size].Expected) * (l.curve.likely - 1))
	}
	if c == gently {
		due = t + time.Duration(calm*float64(due-t))
	}
	return ends <= due
}

// fastest returns the batch with the most samples per second, wherever in the lane it begins; false if none is safe.
func fastest[K comparable, V any](l *lane[K, V], t time.Duration) (best window, ok bool) {
	n := min(len(l.samples), horizon)
	for _, i := range l.curve.useful {
		w, found := l.hurried(i, n, t)
		if found && (!ok || w.rate > best.rate) {
			best, ok = w, true
		}
	}
	return best, ok
}

// hurried returns the first safe batch of a size among the first n samples. A later one of equal length goes before it
// if its first sample came with at most half of the time: one of the two is probably lost, and the other has had more
// chances.
func (l *lane[K, V]) hurried(size, n int, t time.Duration) (best window, ok bool) {
	for from := range n {
		if ok && l.samples[from].budget() > l.samples[best.from].budget()/2 {
			continue
		}
		w := l.window(from, min(l.curve.now[size].Size, n-from), size)
		if ok && w.count < best.count {
			break
		}
		if l.safe(w, size, t, t, likely) {
			best, ok = w, true
		}
	}
	return best, ok
}

// plan runs all waiting samples in order of their deadlines on all executors, in the fastest batches that are safe. ok
// is false if some cannot be in time. start is the first batch, of at most first samples.
func (q *Queue[K, V]) plan(l *lane[K, V], c care, first int, t time.Duration) (start window, ok bool) {
	ends := make([]time.Duration, len(q.ends))
	for i, end := range q.ends {
		ends[i] = max(end, t)
	}
	n := min(len(l.samples), horizon)
	for from := 0; from < n; {
		if from > 0 && l.samples[from].due == never {
			return start, true
		}
		at := 0
		for i, end := range ends {
			if end < ends[at] {
				at = i
			}
		}
		begin, limit := ends[at], n-from
		if from == 0 {
			begin, limit = t, min(first, n)
		}
		w, ok := l.step(c, (n-from+len(ends)-1)/len(ends), from, limit, t, begin)
		if !ok {
			return start, false
		}
		if from == 0 {
			start = w
			at = slices.IndexFunc(q.ends, func(end time.Duration) bool {
				return end == idle
			})
		}
		ends[at] = begin + w.takes
		from += w.count
	}
	return start, true
}

// step returns the fastest safe batch of at most limit samples that begins with sample from. With care gently only
// sizes count that quicken the mine samples which this executor will run.
func (l *lane[K, V]) step(c care, mine, from, limit int, t, begin time.Duration) (best window, ok bool) {
	for _, i := range l.curve.useful {
		if c == gently && !l.curve.quickens(i, mine) {
			continue
		}
		w := l.window(from, min(l.curve.now[i].Size, limit), i)
		if l.safe(w, i, t, begin, c) && (!ok || w.rate > best.rate) {
			best, ok = w, true
		}
	}
	return best, ok
}
