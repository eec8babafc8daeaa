package schedule

import (
	"iter"
	"math"
	"slices"
	"testing"
	"time"
)

var arbiterEpoch = time.Unix(1000, 0)

// fixedOutlook gives the arbiter fixed answers. Each waiting line has one sample.
type fixedOutlook struct {
	waiting  []*Account
	hopeless string // hopeless names a line whose sample is not likely to be in time.
	room     int    // room is how many lines can be in time together.
	urgent   string // urgent names a line that cannot wait for a batch of another line.
}

func (o fixedOutlook) samples() iter.Seq2[*Account, bool] {
	return func(yield func(*Account, bool) bool) {
		for _, a := range o.waiting {
			if !yield(a, a.Line != o.hopeless) {
				return
			}
		}
	}
}

func (o fixedOutlook) fits(lines ranks) bool { return lines.to-lines.from <= o.room }

func (o fixedOutlook) canWait(waiting, _ ranks, _ bool) bool {
	return !slices.ContainsFunc(o.waiting, func(a *Account) bool { return waiting.contains(a) && a.Line == o.urgent })
}

// threeLines returns an arbiter at which three lines wait. In the last two seconds, "heavy" has used 80 % of the
// executor, which is above its share, "light" has used 20 % at the very end, and "idle" has used nothing.
func threeLines() (_ *arbiter, now time.Time) {
	r := &arbiter{Shares: NewShares(1)}
	now = arbiterEpoch
	run := func(line string, takes time.Duration) {
		a := r.Account(line, now)
		r.enqueue(a, takes.Seconds(), now)
		batch := []hold{{account: a, samples: 1, units: 1, charged: 1}}
		r.start(batch, now)
		now = now.Add(takes)
		r.finish(batch, now)
	}
	r.Account("idle", now)
	r.Account("light", now)
	run("heavy", 1600*time.Millisecond)
	run("light", 400*time.Millisecond)
	for _, line := range []string{"heavy", "idle", "light"} {
		r.enqueue(r.Account(line, now), 0.01, now)
	}
	return r, now
}

func TestArbiterProtectsTheLinesWithTheLowestDebts(t *testing.T) {
	for _, c := range []struct {
		name    string
		outlook fixedOutlook
		prepare func(r *arbiter, now time.Time)
		want    []string // want is empty if the shares do not matter.
		unsafe  bool
	}{
		{name: "all can be in time", outlook: fixedOutlook{room: 3}},
		{name: "two can be in time", outlook: fixedOutlook{room: 2}, want: []string{"idle", "light"}},
		{name: "one can be in time", outlook: fixedOutlook{room: 1}, want: []string{"idle"}},
		{name: "none can be in time", want: []string{"idle"}, unsafe: true},
		{name: "a hopeless line above its share does not count", outlook: fixedOutlook{room: 2, hopeless: "heavy"}},
		{
			name:    "a hopeless line within its share keeps its place",
			outlook: fixedOutlook{room: 1, hopeless: "idle"},
			want:    []string{"idle"},
		},
		{
			name:    "a line above its share does not go before an urgent one",
			outlook: fixedOutlook{room: 3, urgent: "light"},
			want:    []string{"idle", "light"},
		},
		{
			name:    "a guest comes after a line that needs this node",
			outlook: fixedOutlook{room: 1},
			prepare: func(r *arbiter, now time.Time) { r.Account("idle", now).guests = 1 },
			want:    []string{"light"},
		},
		{
			name:    "a flood that loses frames goes last",
			outlook: fixedOutlook{room: 3},
			prepare: func(r *arbiter, now time.Time) {
				r.enqueue(r.Account("heavy", now), 10, now)
				r.lose(r.Account("heavy", now))
			},
			want: []string{"idle", "light"},
		},
		{
			name:    "under a lasting backlog, a line above its share goes last",
			outlook: fixedOutlook{room: 3},
			prepare: func(r *arbiter, now time.Time) { r.backlogSince = now.Add(-2 * burstAllowance) },
			want:    []string{"idle", "light"},
		},
		{
			name:    "under a lasting backlog, an urgent line above its share keeps its place",
			outlook: fixedOutlook{room: 3, urgent: "heavy"},
			prepare: func(r *arbiter, now time.Time) { r.backlogSince = now.Add(-2 * burstAllowance) },
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, now := threeLines()
			if c.prepare != nil {
				c.prepare(r, now)
			}
			c.outlook.waiting = r.waiting
			var got []string
			if g, sharesMatter := r.decide(c.outlook, now); sharesMatter {
				if g.safe == c.unsafe {
					t.Errorf("got safe = %v, want the opposite", g.safe)
				}
				got = make([]string, g.protected.to)
				for _, a := range r.waiting {
					if g.protected.contains(a) {
						got[a.rank] = a.Line
					}
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got the protected lines %q, want %q", got, c.want)
			}
		})
	}
}

func TestArbiterWaitsOnlyForALineWithPrecedence(t *testing.T) {
	for _, c := range []struct {
		name, continuing, next string
		canWait, want          bool
	}{
		{name: "a line above its share always waits", continuing: "light", next: "heavy", want: true},
		{name: "a higher debt waits if it can", continuing: "idle", next: "light", canWait: true, want: true},
		{name: "a higher debt is not made late", continuing: "idle", next: "light"},
		{name: "a lower debt does not wait", continuing: "light", next: "idle", canWait: true},
		{name: "nobody waits for a line above its share", continuing: "heavy", next: "heavy", canWait: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, now := threeLines()
			continuing := r.Account(c.continuing, now)
			r.cancel(continuing)
			if got := r.waitsFor(continuing, r.Account(c.next, now), c.canWait); got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

// Only one line can be in time at once, so the arbiter chooses every batch. The lines get their max-min fair shares.
func TestArbiterDividesAnExecutorFairly(t *testing.T) {
	const step, steps = 10 * time.Millisecond, 6000
	for _, c := range []struct {
		name         string
		demand, want []float64 // These are fractions of the executor, for each line.
	}{
		{name: "floods get equal shares", demand: []float64{1, 3}, want: []float64{0.5, 0.5}},
		{name: "a modest line gets all that it asks for", demand: []float64{0.4, 2}, want: []float64{0.4, 0.6}},
		{name: "floods share the rest", demand: []float64{0.2, 1, 5}, want: []float64{0.2, 0.4, 0.4}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &arbiter{Shares: NewShares(1)}
			asked, served := make([]float64, len(c.demand)), map[string]float64{}
			for n := range steps {
				now := arbiterEpoch.Add(time.Duration(n) * step)
				for i, demand := range c.demand {
					for asked[i] += demand; asked[i] >= 1; asked[i]-- {
						r.enqueue(r.Account(string(rune('a'+i)), now), step.Seconds(), now)
					}
				}
				r.decide(fixedOutlook{waiting: r.waiting, room: 1}, now)
				first := r.waiting[slices.IndexFunc(r.waiting, ranks{0, 1}.contains)]
				batch := []hold{{account: first, samples: 1, units: 1, charged: 1}}
				r.start(batch, now)
				r.finish(batch, now.Add(step))
				served[first.Line] += 1.0 / steps
			}
			for i, want := range c.want {
				if got := served[string(rune('a'+i))]; math.Abs(got-want) > 0.01 {
					t.Errorf("line %d got %.3f of the executor, want %.3f", i, got, want)
				}
			}
		})
	}
}
