package benchmarks

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

func TestGuardBreaksOnlyBeyondTheInterval(t *testing.T) {
	atLeast := Bar{Guard: 1, Goal: 1.4}
	atMost := Bar{Guard: 1, Goal: 0.5, AtMost: true}
	for name, c := range map[string]struct {
		bar  Bar
		ours []float64 // ours contains Assay's result in each round. The competing server's result is always 1.
		want string
	}{
		"the median meets the goal": {atLeast, []float64{0.5, 1, 1.4, 2, 2}, Pass},
		"fewer, within the noise":   {atLeast, []float64{0.8, 0.8, 0.8, 0.8, 1}, GoalMissed},
		"always fewer":              {atLeast, []float64{0.8, 0.8, 0.8, 0.8, 0.99}, Worse},
		"later, within the noise":   {atMost, []float64{1, 2, 2, 2, 2}, GoalMissed},
		"always later":              {atMost, []float64{1.01, 2, 2, 2, 2}, Worse},
		"no interval":               {atLeast, []float64{0, 0, 0, 0}, NotJudged},
	} {
		if got := ratioRow("", "", c.bar, c.ours, []float64{1, 1, 1, 1, 1}, shareFloor); got.State != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestRatioRowPairsTheRounds(t *testing.T) {
	row := ratioRow("", "", Bar{}, []float64{0.25, 1, 0, 0.5}, []float64{0.5, 0.5, 0, 0}, 0.125)
	if want := []float64{0.5, 2, 1, 4}; !slices.Equal(row.Values, want) {
		t.Errorf("got %v, want %v", row.Values, want)
	}
}

func TestRowMayFallByFivePercent(t *testing.T) {
	for _, c := range []struct {
		atMost bool
		ours   float64
		want   string
	}{{false, 96, Pass}, {false, 94, Worse}, {true, 104, Pass}, {true, 106, Worse}} {
		row := func(v float64) Row { return rowOf("", "", Bar{AtMost: c.atMost}, "", v, v, v, v, v) }
		if got := overBefore(row(c.ours), row(100)); got.State != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestFiguresCountFromWhenAFrameWasDue(t *testing.T) {
	played := turn{outcomes: []loadgen.Outcome{
		{Budget: tight, At: tight, Answered: true, Correct: true},
		// This frame was answered at once, but misses its deadline because it was sent late.
		{Budget: tight, At: tight + 1, Lag: tight, Answered: true, Correct: true},
		// The server refused this frame before its deadline.
		{Budget: loose, At: tight, Answered: true, Stream: 1},
		{Budget: loose, Unsent: true},
	}}
	want := []float64{0.25, 0.75, 0.5, 0.5, 0}
	for i, f := range []figure{inTime(), late(), unanswered(0), tightInTime(), worstCamera()} {
		if got := f.of(played); got != want[i] {
			t.Errorf("%s: got %v, want %v", f.name, got, want[i])
		}
	}
}

// listener is a fake benchmark target. Instead of running a load schedule, it passes the schedule to the callback
// `sent`.
type listener struct {
	target
	sent func(loadgen.Schedule)
}

func (listener) resume()                 {}
func (listener) suspend(context.Context) {}

func (l listener) runOpenLoop(_ context.Context, s loadgen.Schedule, _ time.Duration) ([]loadgen.Outcome, error) {
	l.sent(s)
	return nil, nil
}

func TestServersAlternateOnTheSameArrivals(t *testing.T) {
	order := ""
	sent := map[string][]loadgen.Schedule{}
	var servers []*server
	for _, name := range []string{"a", "b", "c"} {
		servers = append(servers, &server{name: name, target: listener{sent: func(s loadgen.Schedule) {
			order += name
			sent[name] = append(sent[name], s)
		}}})
	}
	_, err := scenarios()[0].playRounds(t.Context(), Config{Rounds: 4, Turn: time.Second}, servers, 100)
	if want := "abc" + "cba" + "bca" + "acb"; err != nil || order != want {
		t.Errorf("got the order %s, %v; want %s", order, err, want)
	}
	if !reflect.DeepEqual(sent["a"], sent["c"]) || slices.Equal(sent["a"][0], sent["a"][1]) {
		t.Error("want the same arrivals for all servers, and others in each round")
	}
}

func TestLostImagesBreakTheGuard(t *testing.T) {
	for tally, want := range map[imageTally]string{
		{owed: 5, kept: 6}:             Pass,
		{owed: 5, kept: 4}:             Worse,
		{owed: 5, kept: 6, givenUp: 1}: Worse,
		{owed: 5, kept: 6, pending: 1}: Worse,
	} {
		if got := imagesRow("", "", imageTally{}, tally); got.State != want {
			t.Errorf("%+v: got %s, want %s", tally, got, want)
		}
	}
}

func TestStatedCapacityMustHoldAndBeNearTheLimit(t *testing.T) {
	for limit, want := range map[float64]string{0: GoalMissed, 99: GoalMissed, 100: Pass, 142: Pass, 143: GoalMissed} {
		held, failed, _ := searchRate(100, func(rate float64) (bool, error) { return rate <= limit, nil })
		if got := capacityRow(100, held, failed); got.State != want {
			t.Errorf("100 are stated, and %v hold: got %s, want %s", limit, got, want)
		}
	}
}
