package benchmarks

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// shareFloor avoids division by zero in ratios: smaller values are rounded up to it. It corresponds to about half a
// frame per benchmark run.
const shareFloor = 0.002

// figure defines a metric and how to compute it from the result of one run.
type figure struct {
	name, unit string
	of         func(turn) float64
	atMost     bool    // smaller is better
	goal       float64 // goal is an absolute target for the metric. Zero means no target.
	nodesOnly  bool    // nodesOnly skips the comparison with the rival server mosec.
}

func (f figure) values(turns []turn) (values []float64) {
	for _, t := range turns {
		values = append(values, f.of(t))
	}
	return values
}

// shareOf returns the share of outcomes for which counts is true, or 0 if there are no outcomes.
func shareOf(outcomes []loadgen.Outcome, counts func(loadgen.Outcome) bool) float64 {
	n := 0
	for _, o := range outcomes {
		if counts(o) {
			n++
		}
	}
	return float64(n) / float64(max(1, len(outcomes)))
}

func (t turn) inTime() float64 { return shareOf(t.outcomes, loadgen.Outcome.Good) }

// inTime is the share of frames that got the model's right verdict by their deadline.
func inTime() figure { return figure{name: "in time", of: turn.inTime} }

// late is the share of frames that did not get the right verdict by their deadline, including refused frames.
func late() figure {
	of := func(t turn) float64 { return 1 - t.inTime() }
	return figure{name: "late", of: of, atMost: true, nodesOnly: true}
}

// unanswered is the share of frames that got no answer of any kind by their deadline. A fallback verdict, given without
// inspection, counts as an answer.
func unanswered(goal float64) figure {
	of := func(t turn) float64 {
		return shareOf(t.outcomes, func(o loadgen.Outcome) bool { return !o.Answered || o.Latency() > o.Budget })
	}
	return figure{name: "no answer by the deadline", of: of, atMost: true, goal: goal}
}

// overhead is the CPU time that a node spends on anything but inference, in milliseconds per scheduled frame.
func overhead() figure {
	of := func(t turn) float64 { return ms(t.overhead) / float64(max(1, len(t.outcomes))) }
	return figure{name: "CPU outside the network", unit: "ms", of: of, atMost: true, nodesOnly: true}
}

// tightInTime is like inTime, but counts only the frames that have the tight deadline.
func tightInTime() figure {
	return figure{name: "in time within " + tight.String(), of: func(t turn) float64 {
		isLoose := func(o loadgen.Outcome) bool { return o.Budget != tight }
		return shareOf(slices.DeleteFunc(slices.Clone(t.outcomes), isLoose), loadgen.Outcome.Good)
	}}
}

// worstCamera is the lowest share of on-time frames of any one camera. It shows whether an overloaded server treats all
// cameras fairly.
func worstCamera() figure {
	return figure{name: "in time at the worst camera", of: func(t turn) float64 {
		cameras := map[int][]loadgen.Outcome{}
		for _, o := range t.outcomes {
			cameras[o.Stream] = append(cameras[o.Stream], o)
		}
		worst := 1.0
		for _, outcomes := range cameras {
			worst = min(worst, shareOf(outcomes, loadgen.Outcome.Good))
		}
		return worst
	}}
}

// split divides the outcomes of one long run into n periods of equal length, by each frame's scheduled time. Treating
// the periods as separate runs gives a confidence interval (the method of batch means).
func split(outcomes []loadgen.Outcome, length time.Duration, n int) []turn {
	turns := make([]turn, n)
	for _, o := range outcomes {
		t := &turns[min(int(o.Due*time.Duration(n)/length), n-1)]
		t.outcomes = append(t.outcomes, o)
	}
	return turns
}
