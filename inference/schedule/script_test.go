package schedule

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

var updateScripts = flag.Bool("update", false, "store the scheduler's decisions in testdata/*.txt")

const scriptDivider = "----\n"

// TestScripts plays each file of testdata, and compares the queue's decisions with those below the file's divider.
// A script has comments and these lines:
//
//	device executors=2 max_delay=5ms lanes=3 speedup=3
//	model NAME 1=20ms 4=70ms
//	at 10ms NAME model=NAME count=3 every=5ms budget=100ms line=a priority=bulk
//
// A device with lanes has one executor, whose runs may also have a part that overlaps: with a speedup of 3, that part
// takes twice the time on the curve.
// A model lists the run time of each batch size. The last line sends the samples NAME1 to
// NAME3.
func TestScripts(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	if len(files) == 0 {
		t.Fatal("there are no scripts")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			text, want, _ := strings.Cut(string(data), scriptDivider)
			got := parseScript(t, text).play()
			if *updateScripts {
				err = os.WriteFile(file, []byte(text+scriptDivider+got), 0o600)
			} else if got != want {
				err = fmt.Errorf("got these decisions:\n%s\nwant:\n%s", got, want)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}

type scriptSample = Sample[string, string]

// script is a device in virtual time, whose runs take exactly as long as their curves say.
type script struct {
	t        *testing.T
	queue    *Queue[string, string]
	curves   map[string]Curve
	lanes    int
	speedup  int
	arrivals []*scriptSample
	start    time.Time
	now      time.Time
	running  []scriptRun
	retry    time.Time // retry is when the queue has asked to be called again.
	log      strings.Builder
}

type scriptRun struct {
	executor   int
	batch      []*scriptSample
	size       int
	onLane     *LaneBatch
	start, end time.Time
}

func parseScript(t *testing.T, text string) *script {
	s := &script{t: t, curves: map[string]Curve{}, start: time.Unix(0, 0)}
	s.now = s.start
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		args := map[string]string{}
		for _, word := range words {
			key, value, _ := strings.Cut(word, "=")
			args[key] = value
		}
		var err error
		switch words[0] {
		case "device":
			config := Config{Executors: s.number(args["executors"]), Depth: 64, MaxDelay: s.duration(args["max_delay"])}
			s.lanes = s.number(args["lanes"])
			s.speedup = s.number(args["speedup"])
			s.queue, err = New[string, string](config, s.start)
		case "model":
			err = s.addModel(words[1], words[2:])
		case "at":
			s.addArrivals(s.duration(words[1]), words[2], args)
		default:
			t.Fatalf("unknown line %q", line)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	slices.SortStableFunc(s.arrivals, func(a, b *scriptSample) int { return a.Arrival.Compare(b.Arrival) })
	return s
}

func (s *script) number(text string) int {
	n, err := strconv.Atoi(cmp.Or(text, "1"))
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

func (s *script) duration(text string) time.Duration {
	d, err := time.ParseDuration(cmp.Or(text, "0"))
	if err != nil {
		s.t.Fatal(err)
	}
	return d
}

func (s *script) addModel(name string, points []string) error {
	for _, point := range points {
		size, took, _ := strings.Cut(point, "=")
		p := Point{Size: s.number(size), Expected: s.duration(took), P99: s.duration(took)}
		p.Speedup = float64(s.speedup)
		s.curves[name] = append(s.curves[name], p)
	}
	return s.queue.SetCurve(name, s.curves[name], s.start)
}

func (s *script) addArrivals(first time.Duration, name string, args map[string]string) {
	for i := range s.number(args["count"]) {
		sample := &scriptSample{
			Value:   fmt.Sprint(name, i+1),
			Session: args["model"],
			Line:    args["line"],
			Arrival: s.start.Add(first + time.Duration(i)*s.duration(args["every"])),
		}
		if budget := s.duration(args["budget"]); budget > 0 {
			sample.Deadline = sample.Arrival.Add(budget)
		}
		if args["priority"] == "bulk" {
			sample.Priority = inspection.PriorityBulk
		}
		s.arrivals = append(s.arrivals, sample)
	}
}

func (s *script) logf(format string, args ...any) {
	fmt.Fprintf(&s.log, "%4d ms  %s\n", s.now.Sub(s.start).Milliseconds(), fmt.Sprintf(format, args...))
}

// play runs the script until nothing is left to do, and returns the decisions.
func (s *script) play() string {
	for {
		s.finishRuns()
		for len(s.arrivals) > 0 && !s.arrivals[0].Arrival.After(s.now) {
			if err := s.queue.Add(s.arrivals[0], s.now); err != nil {
				s.logf("%s is refused", s.arrivals[0].Value)
			}
			s.arrivals = s.arrivals[1:]
		}
		s.retry = time.Time{}
		s.startRuns()
		events := []time.Time{s.retry}
		for _, r := range s.running {
			events = append(events, r.end)
		}
		if len(s.arrivals) > 0 {
			events = append(events, s.arrivals[0].Arrival)
		}
		if events = slices.DeleteFunc(events, time.Time.IsZero); len(events) == 0 {
			return s.log.String()
		}
		s.now = slices.MinFunc(events, time.Time.Compare)
	}
}

func (s *script) finishRuns() {
	s.running = slices.DeleteFunc(s.running, func(r scriptRun) bool {
		if r.end.After(s.now) {
			return false
		}
		if r.onLane != nil {
			s.queue.FinishLane(r.onLane, true, s.now)
		} else {
			s.queue.Observe(r.batch[0].Session, r.size, r.end.Sub(r.start), s.now)
		}
		for _, sample := range r.batch {
			if !sample.Deadline.IsZero() && s.now.After(sample.Deadline) {
				s.logf("%s is late", sample.Value)
			}
		}
		return true
	})
}

func (s *script) startRuns() {
	for executor := range max(s.queue.config.Executors, s.lanes) {
		if !slices.ContainsFunc(s.running, func(r scriptRun) bool { return r.executor == executor }) {
			s.decide(executor)
		}
	}
}

// decide asks the queue for an executor's next batch, and starts that batch.
func (s *script) decide(executor int) {
	var d Decision[string, string]
	var onLane *LaneBatch
	if s.lanes > 1 {
		d, onLane = s.queue.NextOnLane(s.now)
	} else {
		d = s.queue.Next(executor, s.now)
	}
	if len(d.Dropped) > 0 {
		s.logf("dropped: %s", scriptNames(d.Dropped))
	}
	if d.Wait > 0 {
		s.retry = s.now.Add(d.Wait)
	}
	if len(d.Batch) == 0 {
		return
	}
	curve := s.curves[d.Batch[0].Session]
	p := curve[slices.IndexFunc(curve, func(p Point) bool { return p.Size == d.Size })]
	r := scriptRun{executor: executor, batch: d.Batch, size: d.Size, start: s.now, end: s.now.Add(p.Expected)}
	unit := "executor"
	if s.lanes > 1 {
		unit = "lane"
		r.onLane = onLane
		r.end = s.now.Add(p.alone(p.Expected))
		for _, other := range s.running {
			if behind := other.end.Add(p.Expected); behind.After(r.end) {
				r.end = behind
			}
		}
	}
	s.running = append(s.running, r)
	s.logf("%s %d runs a batch of %d: %s", unit, executor, d.Size, scriptNames(d.Batch))
}

func scriptNames(samples []*scriptSample) string {
	var names []string
	for _, sample := range samples {
		names = append(names, sample.Value)
	}
	return strings.Join(names, " ")
}
