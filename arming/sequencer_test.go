package arming

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var epoch = time.Unix(1e9, 0)

func newSequencer() *sequencer {
	return &sequencer{timeout: 5 * time.Second, settle: time.Second, started: epoch}
}

// wait lets time pass as the station's timer does.
func (s *sequencer) wait(until time.Time) {
	for s.open != nil && !s.deadline().After(until) {
		s.advance(s.deadline())
	}
}

// A script's steps are 1 ms apart: +SERIAL requests, VIEW[@AGE][=SERIAL] is an image, and a duration waits.
func TestSequences(t *testing.T) {
	for _, c := range []struct{ name, views, script, want string }{
		{"healthy", "t", "+A t +B t", "good good"},
		{"armed waits for every view", "t b", "+A +B t", "armed waiting"},
		{"and then goes on", "t b", "+A +B b t", "good armed"},
		{"extra image", "t", "+Z t +A t t +B t +C 1s t", "good fault fault good"},
		{"extra image long after", "t", "+A t 1h t 1h +B t", "fault good"},
		{"view twice", "t b", "+A t b +B t t b +C 1s t b", "fault fault good"},
		{"taken before arming", "t", "+A t 1s +B t@500ms t +C 1s t", "fault fault good"},
		{"spooled", "t", "+A t 1s +B t +C t +D t@500ms t", "fault fault good good"},
		{"spooled before the start", "t", "+A t@1h t", "good"},
		{"no image", "t", "+A +B 5s t +C 6s t", "fault fault good"},
		{"late image without an age", "t", "+A +B 5s t +C 500ms t 6s t", "fault fault good"},
		{"every image is late", "t", "+A +B 5500ms t +C 5s t", "fault fault waiting"},
		{"retry of one serial", "t", "+A 5s +A t", "fault good"},
		{"retry gets both images", "t", "+A 5s +A t +B t", "fault fault waiting"},
		{"lost image", "t", "+A lost +B 1s t", "fault good"},
		{"other serial", "t", "+A t=A +B t=A", "fault fault"},
		{"controller does not wait", "t", "+A +B +C t 1s t", "fault fault good"},
		{"free-running camera", "t", "t +A +B" + strings.Repeat(" t 500ms", 14), "fault fault"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := play(strings.Fields(c.views), c.script); got != c.want {
				t.Errorf("%s: got %s, want %s", c.script, got, c.want)
			}
		})
	}
}

func play(views []string, script string) string {
	s, now := newSequencer(), epoch
	var all []*request
	for step := range strings.FieldsSeq(script) {
		pause, notPause := time.ParseDuration(step)
		now = now.Add(pause + time.Millisecond)
		s.wait(now)
		switch {
		case step[0] == '+':
			all = append(all, &request{serial: step[1:], timeout: s.timeout})
			s.submit(all[len(all)-1], now)
		case step == "lost":
			s.lose(1, views, now)
		case notPause != nil:
			rest, serial, _ := strings.Cut(step, "=")
			view, ago, _ := strings.Cut(rest, "@")
			age, _ := time.ParseDuration(ago)
			s.assign(image{view: view, serial: serial, asked: views, earliest: now.Add(-age), latest: now.Add(-age)}, now)
		}
	}
	var got []string
	for _, r := range all {
		got = append(got, r.outcome())
	}
	return strings.Join(got, " ")
}

func (r *request) outcome() string {
	switch {
	case r.fault != "":
		return "fault"
	case r.complete():
		return "good"
	case r.armed.IsZero():
		return "waiting"
	}
	return "armed"
}

// simulation is a line that knows which part each image really shows.
type simulation struct {
	*sequencer
	now     time.Time
	transit []shot
	wrong   map[*request]bool
}

type shot struct {
	image
	shows   *request // nil: a false trigger
	arrives time.Time
	lost    bool
}

func (l *simulation) pass(d time.Duration) {
	l.now = l.now.Add(d)
	slices.SortStableFunc(l.transit, func(a, b shot) int { return a.arrives.Compare(b.arrives) })
	for ; len(l.transit) > 0 && !l.transit[0].arrives.After(l.now); l.transit = l.transit[1:] {
		s := l.transit[0]
		l.wait(s.arrives)
		if s.lost {
			l.lose(1, s.asked, s.arrives)
		} else if r := l.assign(s.image, s.arrives); r != s.shows {
			l.wrong[r] = true
		}
	}
	l.wait(l.now)
}

// part runs one part with at most one mishap past a PLC that follows the guide.
func (l *simulation) part(t *rapid.T, views []string, mishap string) *request {
	upTo := func(ms int) time.Duration {
		return time.Duration(rapid.IntRange(1, ms).Draw(t, "ms")) * time.Millisecond
	}
	r := &request{serial: fmt.Sprint(len(l.history)), timeout: l.timeout}
	l.submit(r, l.now)
	for asked := l.now; r.armed.IsZero(); l.pass(10 * time.Millisecond) {
		if l.now.Sub(asked) > 2*(l.timeout+l.settle)+10*time.Millisecond {
			t.Fatal("the station is never armed")
		}
	}
	take := func(view string, shows *request) shot {
		l.pass(upTo(100))
		return shot{image: image{view: view, asked: views, earliest: l.now, latest: l.now}, shows: shows, arrives: l.now.Add(upTo(300))}
	}
	for i, view := range rapid.Permutation(views).Draw(t, "order") {
		s := take(view, r)
		switch {
		case i > 0:
		case mishap == "missed":
			continue
		case mishap == "lost":
			s.lost = true
		case mishap == "spooled":
			s.arrives = s.arrives.Add(upTo(20_000))
		case mishap == "false trigger":
			s.shows = nil
			l.transit = append(l.transit, s)
			s = take(view, r)
		case mishap == "late without age":
			s.arrives = r.armed.Add(l.timeout + upTo(900))
			s.earliest, s.latest = s.arrives, s.arrives
		}
		l.transit = append(l.transit, s)
	}
	if mishap == "cancelled" {
		l.cancel(r, mishap, l.now)
	}
	l.pass(upTo(2000))
	return r
}

func TestNoShiftGoesUnnoticedAndTheLineRecovers(t *testing.T) {
	// An overdue image without an age looks like a false trigger, and one of those in place of a missed trigger cannot
	// be detected (ADR 0048). So such a camera has no other mishap that could hide its timeout.
	cameras := [][]string{{"", "", "missed", "lost", "spooled", "false trigger", "cancelled"}, {"", "missed", "late without age"}}
	rapid.Check(t, func(t *rapid.T) {
		l := &simulation{sequencer: newSequencer(), now: epoch, wrong: map[*request]bool{}}
		views := []string{"top", "bottom", "side"}[:rapid.IntRange(1, 3).Draw(t, "views")]
		healthy := func(parts int) (all []*request) {
			for range parts {
				all = append(all, l.part(t, views, ""))
			}
			return all
		}
		mishaps := rapid.SampledFrom(cameras).Draw(t, "camera")
		good := healthy(4)[:3]
		for _, mishap := range rapid.SliceOfN(rapid.SampledFrom(mishaps), 1, 20).Draw(t, "mishaps") {
			l.part(t, views, mishap)
		}
		for slices.ContainsFunc(l.transit, func(s shot) bool { return s.arrives.Sub(l.now) > 300*time.Millisecond }) {
			healthy(1)
		}
		good = append(good, healthy(8)[3:]...)
		l.pass(time.Minute)
		for _, r := range l.history {
			if r.fault == "" && (l.wrong[r] || r.frames != len(views)) {
				t.Fatalf("part %s has no fault, %d images, and a wrong one: %t", r.serial, r.frames, l.wrong[r])
			}
			if r.fault != "" && slices.Contains(good, r) {
				t.Fatalf("healthy part %s: %s", r.serial, r.fault)
			}
		}
	})
}
