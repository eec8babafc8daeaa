package teach

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/teach/taught"
)

const (
	// DefaultCycleTime is assumed where nobody states the time from one part to the next.
	DefaultCycleTime = time.Second
	// defaultBudget applies without a stated cycle time. A mere assumption must not make frames late.
	defaultBudget = 2 * time.Second
)

// Fallback says why teaching could not take grade fine.
type Fallback string

// The reasons.
const (
	NoBackbone Fallback = "no_backbone"
	TooSlow    Fallback = "too_slow"
)

// Candidate is a grade and an input size that teaching has considered.
type Candidate struct {
	Grade taught.Grade
	Size  taught.Size
	// PartTime is what the model takes for all views and regions of a part, on one core of this machine. Decoding and
	// locating are not included.
	PartTime time.Duration
	TooSlow  bool    // it needs more than half of the cycle time, and was not trained
	AUROC    float64 // 0..1, by cross-validation; 0 without bad parts
	Chosen   bool
}

// Choice says which grade and size a first version has got, and how fast it is.
type Choice struct {
	Candidates  []Candidate // in the order in which they were tried
	Fallback    Fallback    // empty: grade fine was possible, or the choice was off
	CycleTime   time.Duration
	PartTime    time.Duration // see Candidate
	Budget      time.Duration // for the recipe
	ReviewShare float64       // as in the request
}

// PartsPerSecond is the rate that the model allows on one core, or 0 if it was not measured.
func (c Choice) PartsPerSecond() float64 {
	if c.PartTime == 0 {
		return 0
	}
	return 1 / c.PartTime.Seconds()
}

// Note says what a fallback to grade standard costs, and how to get fine. It is empty without a fallback.
func (c Choice) Note() string {
	const cost = "On some products, standard misses twice as many defects or more."
	switch c.Fallback {
	case NoBackbone:
		return "The model has grade standard, because the backbone of grade fine is missing.\n" + cost + "\n" + FineHint
	case TooSlow:
		need := c.Candidates[0].PartTime.Round(time.Millisecond)
		return fmt.Sprintf("The model has grade standard, because fine takes %s for a part: over half of the cycle.\n"+
			"%s\nTo get fine, state a cycle time above %s. If the node is faster than this machine, state the grade.",
			need, cost, 2*need)
	}
	return ""
}

// setting is a grade with the side of its input, px.
type setting struct {
	grade taught.Grade
	side  int
}

// settings lists what teaching may try, in the order of preference.
func (r Request) settings() (all []setting) {
	add := func(grade taught.Grade, side int) {
		if r.MaxSide > 0 && r.Side == 0 {
			side = min(side, r.MaxSide)
		}
		if s := (setting{grade, side}); !slices.Contains(all, s) {
			all = append(all, s)
		}
	}
	if !r.chooses() {
		grade := cmp.Or(r.Grade, taught.Standard)
		add(grade, cmp.Or(r.Side, grade.DefaultSide()))
		return all
	}
	if r.Backbone != nil {
		for _, side := range taught.Fine.Sides() {
			add(taught.Fine, side)
		}
	}
	for _, side := range taught.Standard.Sides() {
		add(taught.Standard, side)
	}
	return all
}

func (r Request) chooses() bool { return r.Grade == "" && r.Side == 0 && r.BaseDecode == "" }

// search tries settings. Its steps are functions, so that a test needs no clock.
type search struct {
	Request
	// plan returns an untrained model with its input, and the time that one image will take.
	plan  func(context.Context, setting) (*Model, time.Duration, error)
	train func(context.Context, *Model) error
}

// run returns the first model that fits the cycle time. With enough bad parts it goes on, and returns the one with the
// best held-out AUROC. A later one must win by more than noise. The smallest of grade standard is taken in any case.
func (s search) run(ctx context.Context) (best *Model, _ error) {
	choice := Choice{CycleTime: cmp.Or(s.CycleTime, DefaultCycleTime), ReviewShare: s.ReviewShare}
	tooSlow := map[taught.Grade]bool{}
	chosen := 0
	for _, next := range s.settings() {
		if tooSlow[next.grade] || best != nil && !best.Validation.canBeBeaten() {
			continue
		}
		m, runTime, err := s.plan(ctx, next)
		if err != nil {
			return nil, err
		}
		c := Candidate{Grade: m.Grade, Size: m.Size, PartTime: runTime * time.Duration(s.runs())}
		isLastResort := best == nil && (next.grade == taught.Standard || !s.chooses())
		tooSlow[next.grade] = 2*c.PartTime > choice.CycleTime
		if c.TooSlow = tooSlow[next.grade] && !isLastResort; !c.TooSlow {
			if err := s.train(ctx, m); err != nil {
				return nil, err
			}
			if c.AUROC = m.Validation.AUROC; best == nil || c.AUROC > best.Validation.AUROC+aurocNoise {
				best = m
				chosen = len(choice.Candidates)
			}
		}
		choice.Candidates = append(choice.Candidates, c)
		if s.OnCandidate != nil {
			s.OnCandidate(c)
		}
	}
	best.Choice = s.conclude(choice, chosen)
	return best, nil
}

func (v Validation) canBeBeaten() bool { return v.Labelled && v.AUROC+aurocNoise < 1 }

func (s search) conclude(c Choice, chosen int) Choice {
	const step = 100 * time.Millisecond
	c.Candidates[chosen].Chosen = true
	c.PartTime = c.Candidates[chosen].PartTime
	c.Budget = cmp.Or(s.CycleTime, defaultBudget)
	if 2*c.PartTime > c.Budget {
		c.Budget = (2*c.PartTime + step - 1).Truncate(step)
	}
	switch {
	case s.chooses() && s.Backbone == nil:
		c.Fallback = NoBackbone
	case c.Candidates[0].TooSlow:
		c.Fallback = TooSlow
	}
	return c
}
