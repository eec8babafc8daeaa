package benchmarks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// In the mixed-deadlines benchmark, 30% of frames have the tight deadline and the rest have the loose deadline.
const (
	tightShare = 0.3
	tight      = 25 * time.Millisecond
	loose      = 150 * time.Millisecond
)

// cameraRate is how many frames per second each camera sends in the camera-count benchmark.
const cameraRate = 10

// arrivalsFunc generates the times at which frames are sent during one run. The rate is in frames per second.
type arrivalsFunc func(rate float64, length time.Duration, seed uint64) (loadgen.Schedule, error)

// scenario describes one benchmark case: how many frames arrive, in what pattern, and what is measured.
type scenario struct {
	id, name string
	load     float64 // frame rate, relative to ONNX Runtime's maximum
	arrivals arrivalsFunc
	// figures are the metrics to report. The benchmark fails if a metric has become worse since the baseline commit.
	figures []figure
	// mosecGoal is the target for Assay's on-time answers divided by those of mosec, a competing server. For example,
	// 0.97 allows 3% fewer.
	mosecGoal  float64
	competitor bool // competitor adds a background program that uses a third of the machine's CPU time.
	brief      bool // brief halves the duration of each run.
}

func scenarios() []scenario {
	poisson := func(name string, load float64, figures ...figure) scenario {
		return scenario{id: idGoodput, name: name, load: load, arrivals: loadgen.Poisson, figures: figures}
	}
	brief := func(id, name string, load float64, arrivals arrivalsFunc, figures ...figure) scenario {
		figures = append([]figure{inTime()}, figures...)
		return scenario{id: id, name: name, load: load, arrivals: arrivals, figures: figures, brief: true}
	}
	nearLimit := poisson("load-0.8", 0.8, inTime(), late(), overhead())
	nearLimit.mosecGoal = 0.97
	contended := poisson("competitor", 0.6, inTime())
	contended.competitor = true
	return []scenario{
		poisson("load-0.5", 0.5, inTime(), late()),
		nearLimit,
		brief(idGoodput, "periodic-0.8", 0.8, loadgen.Periodic),
		brief(idGoodput, "load-1.25", 1.25, loadgen.Poisson),
		poisson("load-2", 2, inTime(), unanswered(0.025)),
		contended,
		brief(idMixedDeadlines, "poisson-0.9", 0.9, mixedBursts(1), tightInTime()),
		brief(idMixedDeadlines, "poisson-1.1", 1.1, mixedBursts(1), tightInTime()),
		brief(idMixedDeadlines, "bursts-0.9", 0.9, mixedBursts(6), tightInTime()),
		brief(idMixedDeadlines, "bursts-1.1", 1.1, mixedBursts(6), tightInTime()),
		brief(idCameraCount, "random-phase", 0.8, cameraArrivals(false), worstCamera()),
		// When all cameras send at once, every frame must be processed in the first 50 ms of each 100 ms cycle. So use
		// a load of only 0.5.
		brief(idCameraCount, "together", 0.5, cameraArrivals(true), worstCamera()),
	}
}

func mixedBursts(size int) arrivalsFunc {
	return func(rate float64, length time.Duration, seed uint64) (loadgen.Schedule, error) {
		s, err := loadgen.Bursts(rate, size, length, seed)
		s.AssignBudgets(tightShare, tight, loose, seed+1)
		return s, err
	}
}

func cameraArrivals(together bool) arrivalsFunc {
	return func(rate float64, length time.Duration, seed uint64) (loadgen.Schedule, error) {
		return loadgen.Cameras(max(1, int(rate/cameraRate)), cameraRate, together, length, seed)
	}
}

// run measures the scenario on each server, and adds the results to the report.
func (c scenario) run(ctx context.Context, s *suite) error {
	a, err := s.openArena(ctx)
	if err != nil {
		return err
	}
	full, err := a.fullRate(ctx, s.Turn/2)
	if err != nil {
		return err
	}
	from, err := a.servers[0].tallyImages(ctx)
	if err != nil {
		return err
	}
	var other competitor
	defer other.stop()
	if c.competitor {
		if err := other.start(ctx, s.Helper); err != nil {
			return err
		}
	}
	turns, err := c.playRounds(ctx, s.Config, a.servers, c.load*full)
	if err != nil {
		return err
	}
	rows := c.rows(a.servers, turns)
	rows[0].note("load 1 is %.0f frames/s", full)
	if c.competitor {
		rows[0].note("the other program took %.2f of the machine", other.share())
	}
	to, err := a.servers[0].tallyImages(ctx)
	if err != nil {
		return err
	}
	s.add(append(rows, imagesRow(c.id, c.name, from, to))...)
	return nil
}

// playRounds sends the scenario's frames to each server once per round, and returns the results by server name. For
// fairness, the order of the servers is reversed after each round and rotated after every second round.
func (c scenario) playRounds(
	ctx context.Context,
	config Config,
	servers []*server,
	rate float64,
) (map[string][]turn, error) {
	length := config.Turn
	if c.brief {
		length /= 2
	}
	turns := map[string][]turn{}
	order := slices.Clone(servers)
	for round := range config.Rounds {
		arrivals, err := c.arrivals(rate, length, uint64(700+2*round))
		if err != nil {
			return nil, err
		}
		for _, s := range order {
			t, err := s.play(ctx, arrivals)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", s.name, err)
			}
			if wrong := loadgen.NewReport(t.outcomes).Wrong; wrong > 0 {
				return nil, fmt.Errorf("%s judged %d of %d frames wrong", s.name, wrong, len(arrivals))
			}
			turns[s.name] = append(turns[s.name], t)
		}
		slices.Reverse(order)
		if round%2 == 1 {
			order = append(order[1:], order[0])
		}
	}
	return turns, nil
}

// rows returns the scenario's report rows. Each metric has one row with our result, followed by rows that divide our
// result by each other server's result.
func (c scenario) rows(servers []*server, turns map[string][]turn) (rows []Row) {
	for i, f := range c.figures {
		name := c.name + ": " + f.name
		ours := f.values(turns[ourColumn])
		rows = append(rows, rowOf(c.id, name, Bar{Goal: f.goal, AtMost: f.atMost}, f.unit, ours...))
		for _, other := range servers[1:] {
			var bar Bar
			switch {
			case other.name == beforeColumn:
				bar = Bar{Guard: 1, AtMost: f.atMost}
			case other.name == mosecColumn && f.nodesOnly:
				continue
			case other.name == mosecColumn && i == 0:
				bar.Goal = c.mosecGoal
			}
			theirs := f.values(turns[other.name])
			rows = append(rows, ratioRow(c.id, name+", over "+other.name, bar, ours, theirs, shareFloor))
		}
	}
	for _, s := range servers {
		var all []loadgen.Outcome
		for _, t := range turns[s.name] {
			all = append(all, t.outcomes...)
		}
		r := loadgen.NewReport(all)
		rows[0].Frames = r.Frames
		rows[0].note("%s had %d of %d in time and judged %d too late, with the generator's p99 lag at %.1f ms",
			s.name, r.Good, r.Frames, r.Judged-r.Good, ms(r.LagP99))
	}
	return rows
}
