package schedule_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

var epoch = time.Unix(1000, 0)

// event is one generated sample and its outcome.
type event struct {
	// `at` is the sample's arrival time, and budget is the time from then until its deadline. A budget of 0 means no
	// deadline.
	at, budget time.Duration
	priority   inspection.Priority
	session    int
	bytes      int

	refused   error
	dropped   bool
	ends      []time.Duration // the end time of each run that included the sample
	began     time.Duration
	droppedAt time.Duration // when it was dropped
}

type (
	queue  = schedule.Queue[int, *event]
	sample = schedule.Sample[int, *event]
)

// simulator drives a queue in simulated time. Each simulated run takes the time that the field `curve` gives for its
// batch size.
type simulator struct {
	queue *queue
	curve schedule.Curve
	// slow makes the batches of a priority take this much longer than the queue expects.
	slow map[inspection.Priority]time.Duration
	ends []time.Duration // when each executor finishes, or 0 if it is idle
	ran  []run
}

type run struct {
	at, until time.Duration
	priority  inspection.Priority
	events    []*event
}

func newSimulator(config schedule.Config, curve schedule.Curve, sessions int) (*simulator, error) {
	q, err := schedule.New[int, *event](config, epoch)
	if err != nil {
		return nil, err
	}
	for i := range sessions {
		if err := q.SetCurve(i, curve, epoch); err != nil {
			return nil, err
		}
	}
	return &simulator{queue: q, curve: curve, ends: make([]time.Duration, config.Executors)}, nil
}

func (m *simulator) takes(size int) time.Duration {
	return m.curve[slices.IndexFunc(m.curve, func(p schedule.Point) bool { return p.Size == size })].Expected
}

// play submits the events to the queue, and runs the simulation until the queue is empty. The events must be sorted by
// time.
func (m *simulator) play(events []*event) error {
	var again time.Duration
	for next := 0; ; {
		t := time.Duration(-1)
		sooner := func(at time.Duration) {
			if at > 0 && (t < 0 || at < t) {
				t = at
			}
		}
		if next < len(events) {
			sooner(events[next].at)
		}
		for _, end := range m.ends {
			sooner(end)
		}
		sooner(again)
		if t < 0 {
			if n := m.queue.Len(); n > 0 {
				return fmt.Errorf("%d samples wait and nobody will come for them", n)
			}
			return nil
		}
		for i, end := range m.ends {
			if end == t {
				m.ends[i] = 0
			}
		}
		for ; next < len(events) && events[next].at == t; next++ {
			e := events[next]
			// Keep the estimates fresh. Stale estimates have their own tests.
			source := schedule.Source{Format: inspection.FormatJPEG}
			m.queue.Observe(e.session, m.curve[0].Size, m.curve[0].Expected, epoch.Add(t))
			m.queue.ObserveFill(source, e.bytes, time.Duration(e.bytes)*10, epoch.Add(t))
			s := &sample{
				Value:    e,
				Session:  e.session,
				Priority: e.priority,
				Arrival:  epoch.Add(t),
				Bytes:    e.bytes,
				Source:   source,
			}
			if e.budget > 0 {
				s.Deadline = epoch.Add(t + e.budget)
			}
			e.refused = m.queue.Add(s, epoch.Add(t))
		}
		again = m.serve(t)
	}
}

// serve assigns work to every idle executor, and returns when it should be called again.
func (m *simulator) serve(t time.Duration) (again time.Duration) {
	for i := range m.ends {
		if m.ends[i] != 0 {
			continue
		}
		d := m.queue.Next(i, epoch.Add(t))
		for _, s := range d.Dropped {
			s.Value.dropped = true
			s.Value.droppedAt = t
		}
		if d.Wait > 0 {
			again = t + d.Wait
		}
		if len(d.Batch) == 0 {
			continue
		}
		m.ends[i] = t + m.takes(d.Size) + m.slow[d.Batch[0].Priority]
		r := run{at: t, priority: d.Batch[0].Priority}
		for _, s := range d.Batch {
			m.ends[i] += time.Duration(s.Bytes) * 10
			r.events = append(r.events, s.Value)
		}
		r.until = m.ends[i]
		for _, e := range r.events {
			e.began = t
			e.ends = append(e.ends, r.until)
		}
		m.ran = append(m.ran, r)
	}
	return again
}

func drawCurve(t *rapid.T) schedule.Curve {
	sizes := rapid.SampledFrom([][]int{{1}, {1, 2, 4, 8}, {4}, {2, 3}, {1, 8, 32}}).Draw(t, "sizes")
	overhead := rapid.IntRange(0, 10).Draw(t, "overhead")
	each := rapid.IntRange(1, 5).Draw(t, "each")
	var c schedule.Curve
	for _, s := range sizes {
		d := time.Duration(overhead+each*s) * time.Millisecond
		c = append(c, schedule.Point{Size: s, Expected: d, P99: d})
	}
	return c
}

func drawEvents(t *rapid.T) []*event {
	var out []*event
	at := time.Duration(0)
	for range rapid.IntRange(1, 120).Draw(t, "samples") {
		at += time.Duration(rapid.IntRange(0, 8).Draw(t, "gap")) * time.Millisecond
		e := &event{
			at:       at + 1,
			priority: inspection.Priority(rapid.IntRange(0, 2).Draw(t, "class")),
			session:  rapid.IntRange(0, 1).Draw(t, "session"),
			bytes:    rapid.SampledFrom([]int{0, 0, 0, 100_000}).Draw(t, "bytes"),
		}
		if rapid.IntRange(0, 4).Draw(t, "hurries") > 0 {
			e.budget = time.Duration(rapid.IntRange(1, 80).Draw(t, "budget")) * time.Millisecond
		}
		out = append(out, e)
	}
	return out
}

// Every sample must be refused, dropped or run exactly once. A sample may run only if it can still meet its deadline,
// and may get a deadline error only if it cannot.
func TestQueueDropsOnlyInfeasibleSamples(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		config := schedule.Config{
			Executors: rapid.IntRange(1, 3).Draw(rt, "executors"),
			Depth:     rapid.IntRange(1, 60).Draw(rt, "depth"),
			MaxDelay:  rapid.SampledFrom([]time.Duration{0, 3 * time.Millisecond}).Draw(rt, "delay"),
		}
		m, err := newSimulator(config, drawCurve(rt), 2)
		if err != nil {
			rt.Fatal(err)
		}
		events := drawEvents(rt)
		if err := m.play(events); err != nil {
			rt.Fatal(err)
		}
		for i, e := range events {
			if err := m.check(e); err != nil {
				rt.Fatalf("sample %d: %v", i, err)
			}
		}
		for _, r := range m.ran {
			for _, e := range r.events {
				if e.session != r.events[0].session || e.priority != r.priority {
					rt.Fatal("a batch of two sessions or two classes")
				}
			}
		}
	})
}

func (m *simulator) check(e *event) error {
	alone := m.curve[0].Expected + time.Duration(e.bytes)*10
	outcomes := len(e.ends)
	if e.dropped {
		outcomes++
	}
	if e.refused != nil {
		outcomes++
	}
	switch {
	case outcomes != 1:
		return fmt.Errorf("refused %t, dropped %t, run %d times: want one of them",
			e.refused != nil, e.dropped, len(e.ends))
	case errors.Is(e.refused, inspection.ErrDeadline) && (e.budget == 0 || alone <= e.budget):
		return fmt.Errorf("refused with %v to go, and alone it takes %v", e.budget, alone)
	case e.dropped && (e.budget == 0 || e.droppedAt+alone <= e.at+e.budget):
		return fmt.Errorf("dropped at %v, due at %v, and alone it takes %v", e.droppedAt, e.at+e.budget, alone)
	case len(e.ends) == 1 && e.budget > 0 && e.began+alone > e.at+e.budget:
		return fmt.Errorf("begun at %v, due at %v, and alone it takes %v", e.began, e.at+e.budget, alone)
	}
	return nil
}

// A busy executor divides its time between production, bulk and background work in the ratio 64 : 8 : 1. A production
// frame waits for at most one bulk batch.
func TestQueueSharesTimeByClassWeight(t *testing.T) {
	curve := schedule.ProportionalCurve([]int{1})
	m, err := newSimulator(schedule.Config{Executors: 1, Depth: 10_000}, curve, 3)
	if err != nil {
		t.Fatal(err)
	}
	var events []*event
	for i := range 9000 {
		events = append(events, &event{at: 1, budget: time.Hour, priority: inspection.Priority(i % 3), session: i % 3})
	}
	if err := m.play(events); err != nil {
		t.Fatal(err)
	}
	var got [3]int
	lighter := 0
	for _, r := range m.ran {
		got[r.priority]++
		if r.priority == inspection.PriorityLine {
			lighter = 0
			if got[r.priority] == 2500 {
				break
			}
			continue
		}
		if lighter++; lighter > 1 {
			t.Fatalf("two lighter batches in a row while a line waits, after %v", got)
		}
	}
	for priority, want := range []int{2500, 2500 / 8, 2500 / 64} {
		if got[priority] < want-5 || got[priority] > want+5 {
			t.Errorf("class %s had %d batches, want about %d", inspection.Priority(priority), got[priority], want)
		}
	}
}

// A priority's share of the executor must be based on measured run times, because background tasks have no run-time
// estimate.
func TestQueueChargesActualRunTime(t *testing.T) {
	m, err := newSimulator(schedule.Config{Executors: 1, Depth: 10_000}, schedule.ProportionalCurve([]int{1}), 3)
	if err != nil {
		t.Fatal(err)
	}
	m.slow = map[inspection.Priority]time.Duration{inspection.PriorityBackground: 99 * ms}
	var events []*event
	for i := range 9000 {
		events = append(events, &event{at: 1, priority: inspection.Priority(i % 3), session: i % 3})
	}
	if err := m.play(events); err != nil {
		t.Fatal(err)
	}
	var took [3]time.Duration
	for _, r := range m.ran {
		if took[r.priority] += r.until - r.at; took[inspection.PriorityLine] == 2900*ms {
			break
		}
	}
	if got := took[inspection.PriorityBackground]; got > 2900*ms/64+100*ms {
		t.Errorf("background had %v while the line had %v: want a sixty-fourth, and one batch at most beyond",
			got, took[inspection.PriorityLine])
	}
}

// The queue delays a batch to collect more samples only if a larger batch is faster per sample. The delay must not
// endanger the earliest deadline.
func TestQueueDelaysBatchOnlyWhenItPays(t *testing.T) {
	friendly := schedule.Curve{{Size: 1, Expected: 10 * ms, P99: 10 * ms}, {Size: 4, Expected: 13 * ms, P99: 13 * ms}}
	for _, c := range []struct {
		name  string
		curve schedule.Curve
		left  time.Duration // left is the time until the sample's deadline, or 0 for no deadline.
		wait  time.Duration
	}{
		{"no deadline", friendly, 0, 5 * ms},
		{"enough time", friendly, 100 * ms, 5 * ms},
		{"time for a part of it", friendly, 20 * ms, 2 * ms},
		{"no time", friendly, 15 * ms, 0},
		{"a batch gains nothing", schedule.ProportionalCurve([]int{1, 4}), 0, 0},
	} {
		q, err := schedule.New[int, *event](schedule.Config{Executors: 1, Depth: 10, MaxDelay: 5 * ms}, epoch)
		if err != nil {
			t.Fatal(err)
		}
		if err := q.SetCurve(0, c.curve, epoch); err != nil {
			t.Fatal(err)
		}
		s := &sample{Arrival: epoch}
		if c.left > 0 {
			s.Deadline = epoch.Add(c.left)
		}
		if err := q.Add(s, epoch); err != nil {
			t.Fatal(err)
		}
		d := q.Next(0, epoch)
		if d.Wait != c.wait || (len(d.Batch) == 0) != (c.wait > 0) {
			t.Errorf("%s: got a batch of %d after %v, want it after %v", c.name, len(d.Batch), d.Wait, c.wait)
		}
		q.Close()
		if d := q.Next(0, epoch); c.wait > 0 && len(d.Batch) != 1 {
			t.Errorf("%s: after Close it still waits", c.name)
		}
	}
}
