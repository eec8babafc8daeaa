package train

import (
	"cmp"
	"time"

	"github.com/assay-vision/assay/internal/teach/graph"
)

const (
	// DefaultCycleTime is the assumed time between parts if the user does not specify it.
	DefaultCycleTime = time.Second
	// defaultBudget is the time limit per frame if the user specifies no cycle time. DefaultCycleTime is only a guess,
	// so this limit is longer, to avoid needless timeouts.
	defaultBudget = 2 * time.Second
	// minMultiscalePixels is the smallest inspected area for which the grade multiscale is suggested. A smaller area
	// has too few details that the grade fine does not see already.
	minMultiscalePixels = 150_000
)

// Fallback is the reason why training used the simpler kind of model (grade "standard") instead of the more accurate
// one (grade "fine").
type Fallback string

// NoBackbone means that the pretrained network for grade "fine" is not installed. TooSlow means that a model of that
// grade could not keep up with the line.
const (
	NoBackbone Fallback = "no_backbone"
	TooSlow    Fallback = "too_slow"
)

// Choice records which model type (grade) and input size training chose, and how fast the resulting model is.
type Choice struct {
	Grade graph.Grade
	Size  graph.Size
	// Fallback says why training had to use grade "standard" instead of the more accurate grade "fine". It is empty if
	// "fine" was available, or if the request determined the grade.
	Fallback Fallback
	// FineCycleTime is the cycle time that grade "fine" would need. It is set only if Fallback is TooSlow.
	FineCycleTime time.Duration
	// PartTime is how long the model takes to inspect one whole part, on one core of this machine. It excludes decoding
	// the images and locating the part. It is the time for all patches, so a model that selects patches is faster.
	PartTime    time.Duration
	Budget      time.Duration // the time budget to write into the recipe
	ReviewShare float64       // ReviewShare is the requested fraction of good parts that may be sent to review.
	// Multiscale is set if the model has the grade multiscale, or if teaching suggests that grade instead of "fine".
	Multiscale *MultiscaleCost
}

// MultiscaleCost says what the grade multiscale costs, compared with the grade fine.
type MultiscaleCost struct {
	// The time of the model's own grade is its Choice.PartTime. The other time is estimated from that.
	PartTime, FinePartTime time.Duration
	// ImageFactor is the ratio of the two inputs' pixels, and thus about that of the reduced images' sizes.
	ImageFactor float64
	// TooSlowFor is the time that the line allows for a part, if the grade needs more than half of it. Otherwise it is 0.
	TooSlowFor time.Duration
}

// PartsPerSecond returns how many parts the model can inspect per second on one core, or 0 if its speed was not
// measured.
func (c Choice) PartsPerSecond() float64 {
	if c.PartTime == 0 {
		return 0
	}
	return 1 / c.PartTime.Seconds()
}

func (r Request) chooses() bool { return r.Grade == "" && r.Side == 0 }

// planner returns an untrained model with the given grade and about the given input side in px, and the model's
// expected run time per image. It is a function, so that tests can fake the timings.
type planner func(grade graph.Grade, side int) (*Model, time.Duration, error)

// choose returns the untrained model that the request gets, with its Choice (ADR 0100). Unless the request states a
// grade or a size, the model has grade "fine" if that needs at most half of the cycle time, and otherwise "standard".
func (r Request) choose(plan planner) (*Model, error) {
	c := Choice{Grade: cmp.Or(r.Grade, graph.Standard), ReviewShare: r.ReviewShare}
	if r.chooses() && r.Backbone == nil {
		c.Fallback = NoBackbone
	} else if r.chooses() {
		c.Grade = graph.Fine
	}
	m, runTime, err := plan(c.Grade, r.sideFor(c.Grade))
	needed := 2 * runTime * time.Duration(r.runs())
	if err == nil && r.chooses() && c.Grade == graph.Fine && needed > cmp.Or(r.CycleTime, DefaultCycleTime) {
		c.Grade = graph.Standard
		c.Fallback = TooSlow
		c.FineCycleTime = needed
		m, runTime, err = plan(c.Grade, r.sideFor(c.Grade))
	}
	if err != nil {
		return nil, err
	}
	c.Size = m.Size
	m.Choice = r.timed(c, runTime)
	return m, nil
}

// multiscaleCost returns Choice.Multiscale for the model m that choose has returned. The grade multiscale is never
// chosen by default. It is suggested if the stated cycle time and the images' size allow it (ADR 0100).
//
// The two grades' times are taken to be in the ratio of their `work`, because timing the other grade as well would
// prolong a teaching from 20 images by a seventh.
func (r Request) multiscaleCost(
	m *Model, untrained func(grade graph.Grade, side int) *Model, work func(*Model) float64,
) *MultiscaleCost {
	isLarge := len(m.Frames) > 0 && m.Frames[0].Width*m.Frames[0].Height >= minMultiscalePixels
	// With memory banks for each cell, a model of that grade could exceed the size limit of a version.
	maySuggest := m.Grade == graph.Fine && isLarge && r.CycleTime > 0 && len(r.Cells) == 0
	if m.Choice.PartTime == 0 || m.Grade != graph.Multiscale && !maySuggest {
		return nil
	}
	r.Side = 0
	otherGrade := map[graph.Grade]graph.Grade{graph.Fine: graph.Multiscale, graph.Multiscale: graph.Fine}[m.Grade]
	other := untrained(otherGrade, r.sideFor(otherGrade))
	other.Choice.PartTime = time.Duration(float64(m.Choice.PartTime) * work(other) / work(m))
	fine, multiscale := m, other
	if !maySuggest {
		fine, multiscale = other, m
	}
	cost := &MultiscaleCost{
		FinePartTime: fine.Choice.PartTime,
		ImageFactor:  float64(multiscale.Size.Width*multiscale.Size.Height) / float64(fine.Size.Width*fine.Size.Height),
	}
	r.setMultiscaleTime(cost, multiscale.Choice.PartTime)
	if maySuggest && cost.TooSlowFor > 0 {
		return nil
	}
	return cost
}

// setMultiscaleTime sets cost.PartTime, and notes whether that is too slow for the line.
func (r Request) setMultiscaleTime(cost *MultiscaleCost, partTime time.Duration) {
	cost.PartTime = partTime
	if allowed := cmp.Or(r.CycleTime, r.Budget, DefaultCycleTime); 2*partTime > allowed {
		cost.TooSlowFor = allowed
	}
}

// sideFor returns the side of the input, in px, that the request gives a model of a grade.
func (r Request) sideFor(grade graph.Grade) int {
	if r.Side == 0 && r.MaxSide > 0 {
		return min(grade.DefaultSide(), grade.SideLike(r.MaxSide))
	}
	return cmp.Or(r.Side, grade.DefaultSide())
}

// timed returns c with the part time and the budget of a model that needs runTime for each image.
func (r Request) timed(c Choice, runTime time.Duration) Choice {
	c.PartTime = runTime * time.Duration(r.runs())
	c.Budget = budgetFor(c.PartTime, r.CycleTime)
	return c
}

// budgetFor returns the budget for a recipe whose models need partTime. The cycle time may be 0.
func budgetFor(partTime, cycleTime time.Duration) time.Duration {
	const step = 100 * time.Millisecond
	if budget := cmp.Or(cycleTime, defaultBudget); 2*partTime <= budget {
		return budget
	}
	return (2*partTime + step - 1).Truncate(step)
}
