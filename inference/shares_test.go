package inference

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sort"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/schedule"
	st "github.com/assay-vision/assay/inference/schedule/scheduletest"
	"github.com/assay-vision/assay/inspection"
)

// simulatedLine is a production line that sends frames to a simulated device.
type simulatedLine struct {
	name   string
	load   float64 // load is the line's rate of frames, as a fraction of the device's capacity.
	budget time.Duration
	phase  float64       // phase delays the first frame by a fraction of the time between two frames.
	start  time.Duration // start is when the line begins to send.
	burst  int           // burst is the number of frames that arrive together. 0 means 1.
	random bool          // random is true if the frames arrive at random times, and not evenly.
	// credits, if it is set, makes the line send its next frame as soon as fewer frames than that are unanswered.
	credits int
	model   int // model selects one of several models of equal speed.
	regions int // regions, if it is set, makes each frame wait for a slot, be located, and then run that many samples.
}

// sharedDevice is a real batcher with a simulated device.
type sharedDevice struct {
	batcher  *batch.CPU
	sessions [2]*simulatedSession
	slots    *batch.Semaphore
	fair     *fairness
}

func newSharedDevice(t *testing.T, d st.Device) *sharedDevice {
	t.Helper()
	b, err := startBatcher(batch.CPUConfig{Workers: d.Executors, Config: batch.Config{Queue: 1024}})
	mustSucceed(t, err)
	shared := &sharedDevice{batcher: b, slots: batch.NewSemaphore(2, 1024, ""), fair: &fairness{}}
	for i := range shared.sessions {
		shared.sessions[i] = &simulatedSession{device: d, kind: d.Name}
		mustSucceed(t, b.SetCurve(shared.sessions[i], curveOf(d)))
	}
	return shared
}

// judge takes one frame through the same steps as the engine does, and reports whether the frame was in time.
func (d *sharedDevice) judge(l *simulatedLine, account string) bool {
	ctx := context.Background()
	job := inspection.Job{Deadline: time.Now().Add(l.budget)}
	job.Frame.Key = inspection.FrameKey{Line: account, Camera: l.name}
	session := d.sessions[l.model]
	_, err := d.fair.judge(&job, func(s schedule.Standing) (j inspection.Judgement, err error) {
		opts := batch.Options{Line: account, Deadline: job.Deadline}
		if session.device.Executors > 1 || l.regions > 0 { // As in dispatcher.do, a GPU's queue ignores the Standing.
			opts.Standing = s
		}
		if l.regions == 0 {
			return j, d.batcher.Do(ctx, session, opts, noTask{})
		}
		return j, d.judgeRegions(ctx, session, opts, l.regions)
	})
	return err == nil && !time.Now().After(job.Deadline)
}

func (d *sharedDevice) judgeRegions(
	ctx context.Context,
	session backend.Session,
	opts batch.Options,
	regions int,
) error {
	first := opts.OfFrame()
	first.Following = regions - 1
	if err := d.slots.Acquire(
		ctx,
		opts,
		func() (time.Time, bool) { return d.batcher.LatestAdmission(session, first) },
	); err != nil {
		return err
	}
	defer d.slots.Release(opts)
	admitted := time.Now()
	locate := opts
	locate.Continues = true
	locate.Deadline, _ = d.batcher.LatestAdmission(session, first)
	if err := d.batcher.Do(ctx, batch.NoModel, locate, noTask{}); err != nil {
		return err
	}
	time.Sleep(time.Microsecond) // A real worker is ready for its next batch before this goroutine runs again.
	tasks := make([]batch.Queued, regions)
	for i := range tasks {
		tasks[i] = batch.Queued{Task: noTask{}, Options: first}
		tasks[i].Options.Following -= i
	}
	d.batcher.DoAll(ctx, session, tasks)
	for _, q := range tasks {
		if q.Err != nil {
			return q.Err
		}
	}
	d.slots.Observe(opts, time.Since(admitted))
	return nil
}

// playLines runs the lines in virtual time, and returns each line's result. Frames that are answered after the end do
// not count. If `separate` is false, all frames belong to one line, which gives the scheduling of a node without shares.
func playLines(t *testing.T, d st.Device, lasts time.Duration, separate bool, lines ...simulatedLine) []st.Result {
	t.Helper()
	results := make([]st.Result, len(lines))
	synctest.Test(t, func(t *testing.T) {
		device := newSharedDevice(t, d)
		defer device.batcher.Close()
		end := time.Now().Add(lasts)
		var mu sync.Mutex
		var wg sync.WaitGroup
		for i, l := range lines {
			account := "all"
			if separate {
				account = l.name
			}
			send := func() {
				inTime := device.judge(&l, account)
				mu.Lock()
				defer mu.Unlock()
				if time.Now().Before(end) {
					results[i].Add(st.Arrival{}, inTime)
				}
			}
			wg.Go(func() { l.run(d, end, &wg, send) })
		}
		wg.Wait()
	})
	return results
}

// run calls send for each of the line's frames, until the time `end`.
func (l *simulatedLine) run(d st.Device, end time.Time, wg *sync.WaitGroup, send func()) {
	time.Sleep(l.start)
	for range l.credits {
		wg.Go(func() {
			for ; time.Now().Before(end); time.Sleep(ms) {
				send()
			}
		})
	}
	if l.credits > 0 {
		return
	}
	burst := max(l.burst, 1)
	period := float64(burst*max(l.regions, 1)) / (l.load * d.Capacity()) * float64(time.Second)
	rng := rand.New(rand.NewPCG(uint64(l.phase*1000), 1))
	for time.Sleep(time.Duration(l.phase * period)); time.Now().Before(end); {
		for range burst {
			wg.Go(send)
		}
		if l.random {
			time.Sleep(time.Duration(period * rng.ExpFloat64()))
		} else {
			time.Sleep(time.Duration(period))
		}
	}
}

func sumOf(results []st.Result) (sum st.Result) {
	for _, r := range results {
		sum.Total += r.Total
		sum.OnTime += r.OnTime
	}
	return sum
}

// steadyLines returns n lines that together have the given load, and whose phases are staggered.
func steadyLines(n int, load float64, budget time.Duration) (lines []simulatedLine) {
	for i := range n {
		lines = append(lines, simulatedLine{
			name:   fmt.Sprint("steady-", i),
			load:   load / float64(n),
			budget: budget,
			phase:  float64(i) / float64(n),
		})
	}
	return lines
}

// varying returns a copy of d whose run times vary randomly by up to a fifth.
func varying(d st.Device) st.Device {
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(1, 2))
	takes := d.Takes
	d.Takes = func(size int) time.Duration {
		mu.Lock()
		defer mu.Unlock()
		return time.Duration((0.8 + 0.4*rng.Float64()) * float64(takes(size)))
	}
	return d
}

func longestBatch(d st.Device) time.Duration { return d.Takes(d.Sizes[len(d.Sizes)-1]) }

// One line asks for twice the device, and each other line for half of its share. The other lines' budget is the
// shortest that gives 99.9 % without the flood, plus the run of the longest batch.
func TestAFloodMakesNoOtherLineLate(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates an hour of load")
	}
	for _, d := range []st.Device{st.CPU().Slowed(timeScale), st.GPU().Slowed(timeScale)} {
		lasts := time.Duration(5000 / d.Capacity() * float64(time.Second))
		for _, n := range []int{2, 5, 20} {
			load := float64(n-1) / float64(2*n)
			const step = timeScale * ms / 2
			alone := step * time.Duration(sort.Search(128, func(i int) bool {
				lines := steadyLines(n-1, load, step*time.Duration(i))
				return sumOf(playLines(t, d, lasts/4, true, lines...)).Goodput() >= 0.999
			}))
			budget := alone + longestBatch(d)
			for _, floodBudget := range []time.Duration{budget / 2, budget, 4 * budget} {
				flood := simulatedLine{name: "flood", load: 2, budget: floodBudget, start: lasts / 10}
				lines := append(steadyLines(n-1, load, budget), flood)
				after := playLines(t, d, lasts, true, lines...)
				before := playLines(t, d, lasts, false, lines...)
				steady := sumOf(after[:n-1]).Goodput()
				ratio := float64(sumOf(after).OnTime) / float64(sumOf(before).OnTime)
				t.Logf(
					"%s, %2d lines, budgets %v and %v: steady lines %.4f (without shares %.4f); all lines %d, %.3f times",
					d.Name,
					n,
					budget,
					floodBudget,
					steady,
					sumOf(before[:n-1]).Goodput(),
					sumOf(after).OnTime,
					ratio,
				)
				if steady < 0.99 || ratio < 0.85 {
					t.Errorf("want 0.99 of the steady lines' frames in time, and 0.85 times as many of all frames")
				}
			}
		}
	}
}

// In each case the first line is within its share, and the other lines ask for more than the device can do.
func TestALineWithinItsShareIsInTime(t *testing.T) {
	cpu := st.CPU().Slowed(timeScale)
	cpu.Sizes = cpu.Sizes[:1]
	gpu := st.GPU().Slowed(timeScale)
	run := cpu.Takes(1)
	flood := simulatedLine{name: "flood", load: 2, budget: 8 * run, start: 3 * time.Second}
	with := func(l simulatedLine, change func(*simulatedLine)) simulatedLine {
		change(&l)
		return l
	}
	for name, c := range map[string]struct {
		device st.Device
		lines  []simulatedLine
	}{
		"nearly its whole share":        {cpu, []simulatedLine{{load: 0.45, budget: 3 * run}, flood}},
		"twelve cameras on one trigger": {cpu, []simulatedLine{{load: 0.2, burst: 12, budget: 8 * run}, flood}},
		"two floods": {cpu, []simulatedLine{
			{load: 0.25, budget: 3 * run},
			flood,
			{name: "second", load: 3, budget: 2 * run, start: 20 * time.Second},
		}},
		"floods that begin one after another": {cpu, []simulatedLine{
			{load: 0.18, budget: 2*run + run/10},
			{name: "first", load: 2, budget: 4 * run},
			{name: "second", load: 2, budget: 4 * run, start: 5 * time.Second},
			{name: "third", load: 2, budget: 4 * run, start: 12 * time.Second},
		}},
		"a queue that is full": {cpu, []simulatedLine{
			{load: 0.2, budget: 3 * run},
			with(flood, func(l *simulatedLine) { l.budget, l.load = time.Minute, 4 }),
		}},
		"40 calls at once": {cpu, []simulatedLine{{load: 0.2, budget: 8 * run}, {name: "calls", credits: 40, budget: 6 * run}}},
		"regions": {cpu, []simulatedLine{
			{load: 0.2, regions: 4, budget: 3*run + run/4},
			with(flood, func(l *simulatedLine) { l.regions = 4 }),
		}},
		"a flood that its credits keep in time": {varying(cpu), []simulatedLine{
			{load: 0.2, budget: 7 * run},
			{name: "flood", credits: 4, budget: 3*run + run/2},
		}},
		"regions and varying run times": {varying(cpu), []simulatedLine{
			{load: 0.25, regions: 4, budget: 6 * run},
			with(flood, func(l *simulatedLine) { l.regions, l.budget = 4, 6*run }),
		}},
		"a slight flood and varying run times": {varying(cpu), []simulatedLine{
			{load: 0.3, budget: 5 * run},
			with(flood, func(l *simulatedLine) { l.load, l.budget = 0.75, 5*run }),
		}},
		"varying run times on a GPU": {varying(gpu), []simulatedLine{
			{load: 0.25, budget: 500 * ms},
			with(flood, func(l *simulatedLine) { l.budget = 500 * ms }),
		}},
		"a whole frame beside regions": {cpu, []simulatedLine{
			{load: 0.2, budget: 2*run + run/4},
			with(flood, func(l *simulatedLine) { l.regions = 6 }),
		}},
		"regions on a GPU": {gpu, []simulatedLine{
			{load: 0.05, regions: 8, budget: 400 * ms},
			with(flood, func(l *simulatedLine) { l.regions, l.budget = 16, time.Second }),
		}},
		"an eighth of a GPU with equal budgets": {
			st.Device{Name: "gpu", Executors: 1, Sizes: []int{1, 2, 4, 8}, Takes: func(size int) time.Duration {
				return time.Duration(200+50*size) * ms
			}},
			[]simulatedLine{{load: 0.1, budget: 1500 * ms}, {name: "flood", load: 2, budget: 1500 * ms}},
		},
		"an eighth of a CPU beside a shorter budget": {
			st.Device{Name: backend.CPU, Executors: 4, Sizes: []int{1}, Takes: func(int) time.Duration { return 400 * ms }},
			[]simulatedLine{{load: 0.13, budget: 3 * time.Second}, {name: "flood", load: 2, budget: 700 * ms}},
		},
		"a flood whose budget is too short for its share": {gpu, []simulatedLine{
			{load: 0.2, budget: 390 * ms},
			{name: "long", load: 2.4, budget: 8 * time.Second},
			{name: "short", load: 2.5, budget: 150 * ms, start: 2 * time.Second},
		}},
		"another model on a GPU": {gpu, []simulatedLine{{load: 0.2, budget: 450 * ms, model: 1}, flood}},
	} {
		c.lines[0].name = "steady"
		after := playLines(t, c.device, 45*time.Second, true, c.lines...)
		before := playLines(t, c.device, 45*time.Second, false, c.lines...)
		ratio := float64(sumOf(after).OnTime) / float64(sumOf(before).OnTime)
		t.Logf(
			"%s: %.3f in time (without shares %.3f); all lines %.3f times",
			name,
			after[0].Goodput(),
			before[0].Goodput(),
			ratio,
		)
		if after[0].Goodput() < 0.99 || ratio < 0.8 {
			t.Errorf("%s: want 0.99 of the steady line's frames in time, and 0.8 times as many of all frames", name)
		}
	}
}

// A flood counts as above its share only after about a second. Even before that, a part must not wait for one batch
// before it is located, and for another one before its regions run.
func TestALocatedPartWaitsForOneBatchWhenAFloodBegins(t *testing.T) {
	gpu := st.GPU().Slowed(timeScale)
	steady := simulatedLine{name: "steady", load: 0.05, regions: 8, budget: longestBatch(gpu) + gpu.Takes(8) + 10*ms}
	for start := time.Second; start < 2*time.Second; start += 37 * ms {
		flood := simulatedLine{name: "flood", load: 2, regions: 16, budget: time.Second, start: start}
		if r := playLines(t, gpu, 5*time.Second, true, steady, flood)[0]; r.OnTime < r.Total {
			t.Errorf("a flood from %v on: got %d of %d frames in time, want all", start, r.OnTime, r.Total)
		}
	}
}

func TestNeitherBudgetNorCamerasNorCreditsBuyALargerShare(t *testing.T) {
	for _, d := range []st.Device{st.CPU().Slowed(timeScale), st.GPU().Slowed(timeScale)} {
		budget := 3 * longestBatch(d)
		for name, lines := range map[string][]simulatedLine{
			"a shorter budget":        {{load: 1.5, budget: budget}, {load: 1.5, budget: 8 * budget}},
			"both below the capacity": {{load: 0.7, budget: budget}, {load: 0.7, budget: 2 * budget}},
			"more cameras":            {{load: 4, burst: 8, budget: budget}, {load: 0.8, budget: budget}},
			"another model":           {{load: 3, budget: budget, model: 1}, {load: 1, budget: 2 * budget}},
			"a budget that is just long enough": {
				{credits: 64, budget: time.Duration(200 / d.Capacity() * float64(time.Second))},
				{credits: 64, budget: time.Minute},
			},
			"more credits": {{credits: 200, budget: time.Minute}, {credits: 40, budget: time.Minute}},
		} {
			lines[0].name, lines[1].name = "a", "b"
			r := playLines(t, d, 30*time.Second, true, lines...)
			part := float64(r[0].OnTime) / float64(sumOf(r).OnTime)
			t.Logf("%s, %s: the first line has %.2f of the frames in time", d.Name, name, part)
			if part < 0.45 || part > 0.55 {
				t.Errorf("%s, %s: want about half", d.Name, name)
			}
		}
	}
}

// Shares must cost nothing while the device can keep up. Near and beyond its capacity, the floors pin the price that
// ADR 0009 states.
func TestSharesKeepTheGoodputOfEqualLines(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates an hour of load")
	}
	for _, d := range []st.Device{st.CPU().Slowed(timeScale), st.GPU().Slowed(timeScale)} {
		for _, c := range []struct {
			lines       int
			load, floor float64
		}{{2, 0.8, 0.995}, {2, 0.95, 0.95}, {20, 0.8, 0.995}, {20, 0.95, 0.93}, {2, 2, 0.85}, {20, 2, 0.85}} {
			lines := steadyLines(c.lines, c.load, deadline)
			for i := range lines {
				lines[i].random = true
			}
			lasts := time.Duration(5000 / d.Capacity() * float64(time.Second))
			after, before := sumOf(
				playLines(t, d, lasts, true, lines...),
			), sumOf(
				playLines(t, d, lasts, false, lines...),
			)
			t.Logf(
				"%s, %d lines at load %.2f: %.3f in time, without shares %.3f",
				d.Name,
				c.lines,
				c.load,
				after.Goodput(),
				before.Goodput(),
			)
			if after.Goodput() < c.floor*before.Goodput() {
				t.Errorf("want %.3f times as many", c.floor)
			}
		}
	}
}

// A line that uses more than an equal share is no fault while the device can finish everything in time.
func TestABusyLineGoesBeforeAPatientOne(t *testing.T) {
	d := st.CPU().Slowed(timeScale)
	for _, random := range []bool{false, true} {
		lines := []simulatedLine{
			{name: "busy", load: 0.6, budget: 4 * d.Takes(1), random: random},
			{name: "patient", load: 0.2, burst: 60, budget: 8 * time.Second},
		}
		after := sumOf(playLines(t, d, time.Minute, true, lines...)).Goodput()
		before := sumOf(playLines(t, d, time.Minute, false, lines...)).Goodput()
		t.Logf("random arrivals %v: %.3f in time, without shares %.3f", random, after, before)
		if after < 0.97*before {
			t.Errorf("want 0.97 times as many")
		}
	}
}
