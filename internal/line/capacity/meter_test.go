package capacity

import (
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const ms = time.Millisecond

// line simulates a production line. Each frame occupies a two-core node for 10 ms, so the node's limit is 6,000 frames
// a minute.
type line struct {
	job       inspection.Job
	answer    inspection.Answer
	supply    Supply
	perMinute int
	length    time.Duration
	budget    time.Duration
	lateEvery int // If lateEvery is n, every nth frame is refused as late. 0 means that none is.
	beside    int // beside is the load from a second station on the same node, in parts per minute.
	// besideLine is the second station's line, if that is another line.
	besideLine string
}

func newLine() *line {
	l := &line{
		supply:    Supply{Each: 9 * ms, Nodes: 1, Speed: 1},
		perMinute: 600,
		length:    70 * time.Second,
		budget:    time.Second,
	}
	l.job.Frame.Key = inspection.FrameKey{Line: "l", Station: "a"}
	l.job.Recipe = &inspection.Recipe{Digest: "1", Views: []string{"top"}}
	l.answer.Judgement.Source = inspection.SourceModel
	return l
}

func (l *line) newMeter() *Meter { return NewMeter(2, func(inspection.Job) Supply { return l.supply }) }

// run feeds simulated frames to m, each answered after 20 ms. It returns m's report for the first station. It must run
// in a synctest bubble.
func (l *line) run(m *Meter) (s Station) {
	var other sync.WaitGroup
	if l.beside > 0 {
		b := newLine()
		b.job.Frame.Key.Station = "b"
		b.job.Frame.Key.Line += l.besideLine
		b.perMinute = l.beside
		other.Go(func() { b.run(m) })
	}
	period := time.Minute / time.Duration(l.perMinute)
	for part := range int(l.length / period) {
		time.Sleep(period)
		answer := l.answer
		if l.lateEvery > 0 && part%l.lateEvery == 0 {
			answer.Judgement = inspection.Judgement{
				Source: inspection.SourceFallback,
				Reason: inspection.ReasonDeadline,
			}
		}
		for _, l.job.Frame.View = range l.job.Recipe.Views {
			l.job.Frame.Key.Camera = l.job.Frame.View
			l.job.Received = time.Now().Add(-20 * ms)
			l.job.Deadline = l.job.Received.Add(l.budget)
			m.Observe(l.job, answer)
		}
	}
	other.Wait()
	if all := m.Stations(); len(all) > 0 {
		return all[0]
	}
	return s
}

func TestEstimate(t *testing.T) {
	// full is the capacity that the meter should report, in parts per minute, when deadlines do not limit it.
	const full = 6000 * headroom
	overload := func(l *line) { l.perMinute = 7500 }
	for _, c := range []struct {
		name    string
		change  func(*line)
		most    float64 // `most` is the expected capacity in parts per minute, with a tolerance of 5 %.
		state   State
		warning string
	}{
		{name: "a long budget", change: func(*line) {}, most: full, state: OK},
		{name: "a short budget", change: func(l *line) { l.budget = 35 * ms }, most: 0.72 * full, state: OK},
		{
			name: "no time to queue", change: func(l *line) { l.budget = 21 * ms },
			most: full / 2, state: NearLimit, warning: "95 % of their budget",
		},
		{name: "three views of a slow line", change: func(l *line) {
			l.job.Recipe.Views = []string{"a", "b", "c"}
			l.perMinute = 12
		}, most: full / 3, state: OK},
		{name: "one credit", change: func(l *line) { l.supply.Credits = 1 }, most: full / 2, state: OK},
		{name: "one credit for each of two cameras", change: func(l *line) {
			l.job.Recipe.Views = []string{"a", "b"}
			l.supply.Credits = 1
		}, most: full / 2, state: OK},
		{name: "another station", change: func(l *line) { l.beside = 1500 }, most: full - 1500, state: OK},
		{
			name: "another station fills the node", change: func(l *line) { l.beside = 6000 },
			state: NearLimit, warning: "another node",
		},
		{name: "another line gets only its share", change: func(l *line) {
			l.beside = 12000
			l.besideLine = "2"
		}, most: full / 2, state: OK},
		{name: "a small line leaves more than half", change: func(l *line) {
			l.beside = 600
			l.besideLine = "2"
		}, most: full - 600, state: OK},
		{name: "two idle peers", change: func(l *line) { l.supply.Speed = 3 }, most: 3 * full, state: OK},
		{name: "one of them is busy", change: func(l *line) {
			l.supply.Speed = 3
			l.supply.Busy = 1.1
		}, most: 3*full - 6000, state: OK},
		{name: "peers do not record", change: func(l *line) { l.supply.Speed = 50 }, most: 10 * full, state: OK},
		{name: "two batches must fit the budget", change: func(l *line) {
			l.answer.Judgement.Device = "cuda:0"
			l.budget = 100 * ms
		}, most: 0.6 * full, state: OK},
		{
			name: "near the limit", change: func(l *line) { l.perMinute = 0.85 * full },
			most: full, state: NearLimit, warning: "a smaller model",
		},
		{name: "overloaded", change: func(l *line) {
			overload(l)
			l.lateEvery = 5
		}, most: full, state: Late, warning: "200 of its last 1000"},
		{name: "late on an idle node", change: func(l *line) { l.lateEvery = 10 }, state: Late, warning: "is late"},
		{name: "all late", change: func(l *line) { l.lateEvery = 1 }, state: Late, warning: "a longer budget"},
		{name: "a slow first frame", change: func(l *line) {
			l.lateEvery = 1000
			l.length = 3 * time.Second
		}, most: full, state: OK},
		{name: "few frames", change: func(l *line) { l.length = 2 * time.Second }, state: Measuring},
		{name: "no forecast", change: func(l *line) { l.supply.Each = 0 }, state: Measuring},
		{name: "a burst gives no warning", change: func(l *line) {
			overload(l)
			l.length = 30 * time.Second
		}, most: full, state: NearLimit},
		{name: "a load test gives no warning", change: func(l *line) {
			overload(l)
			l.job.Frame.Simulated = true
		}, most: full, state: NearLimit},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLine()
				c.change(l)
				got := l.run(l.newMeter())
				near := func(got, want float64) bool { return math.Abs(got-want) <= 0.05*want }
				if !near(got.MaxPartsPerMinute, c.most) || !near(got.PartsPerMinute, float64(l.perMinute)) ||
					got.State != c.state {
					t.Errorf("got %+v, want %d of %.0f parts a minute in state %d", got, l.perMinute, c.most, c.state)
				}
				if w := got.Warning().Text; (w == "") != (c.warning == "") || !strings.Contains(w, c.warning) {
					t.Errorf("got the warning %q, want %q", w, c.warning)
				}
			})
		})
	}
}

func TestFiguresFollowTheStation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLine()
		m := l.newMeter()
		l.lateEvery = 2
		l.run(m)
		time.Sleep(pause)
		if s := m.Stations()[0]; s.PartsPerMinute != 0 || s.Warning().Text != "" || s.State != Late {
			t.Errorf("after a stop: got %+v, want its figures without a rate or a warning", s)
		}
		l.lateEvery = 0
		l.job.Recipe.Digest = "2"
		if s := l.run(m); s.State != OK || s.Frames != 700 || s.BudgetUsed != 0.02 {
			t.Errorf("after an edit: got %+v, want only the new recipe's frames", s)
		}
		time.Sleep(forgetAfter + time.Second)
		if all := m.Stations(); len(all) > 0 {
			t.Errorf("after an hour: got %+v, want nothing", all)
		}
	})
}

func TestSomeAnswersSayNothingAboutSpeed(t *testing.T) {
	for name, change := range map[string]func(*line){
		"a backlog":    func(l *line) { l.budget = 1 },
		"a folder":     func(l *line) { l.budget = time.Hour - 5*ms },
		"a redelivery": func(l *line) { l.answer.Repeated = true },
		"a bad image":  func(l *line) { l.answer.Judgement = inspection.Judgement{Reason: inspection.ReasonImage} },
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLine()
			change(l)
			if s := l.run(l.newMeter()); s.Frames > 0 {
				t.Errorf("%s: got %+v, want no frame counted", name, s)
			}
		})
	}
}

func BenchmarkObserve(b *testing.B) {
	l := newLine()
	m := l.newMeter()
	l.job.Received = time.Now()
	l.job.Deadline = l.job.Received.Add(10 * time.Minute)
	b.ReportAllocs()
	for b.Loop() {
		m.Observe(l.job, l.answer)
	}
}

func TestStationSaysWhenItDependsOnAPeer(t *testing.T) {
	for _, c := range []struct {
		name      string
		nodes     int
		perMinute int
		want      string
	}{
		{"this node could keep up alone", 2, 600, ""},
		{"this node is too slow for the budget", 1, 600, "gpu"},
		{"this node is too slow for the rate", 2, 7500, "gpu"},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLine()
			l.supply.Nodes = c.nodes
			l.supply.Speed = 10
			l.supply.Peers = []string{"gpu"}
			l.supply.LimitingLinks = []inspection.NetworkLink{{Node: "gpu", MegabitsPerSecond: 100}}
			l.perMinute = c.perMinute
			s := l.run(l.newMeter())
			if got := strings.Join(s.DependsOn, ","); got != c.want {
				t.Errorf("%s: the station depends on %q, want %q", c.name, got, c.want)
			}
			if len(s.LimitingLinks) != len(s.DependsOn) {
				t.Errorf(
					"%s: got the links %v, want a link only if the station needs the peer",
					c.name,
					s.LimitingLinks,
				)
			}
		})
	}
}
