package teach

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/teach/taught"
)

const (
	// DefaultCycleTime is the assumed time between parts if the user does not specify it.
	DefaultCycleTime = time.Second
	// defaultBudget is the time limit per frame if the user specifies no cycle time. DefaultCycleTime is only a guess,
	// so this limit is longer, to avoid needless timeouts.
	defaultBudget = 2 * time.Second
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

// Candidate is a combination of model type (grade) and input size that training has considered.
type Candidate struct {
	Grade taught.Grade
	Size  taught.Size
	// PartTime is how long the model takes to inspect one whole part, on one core of this machine. It excludes decoding
	// the images and locating the part. It is the time for all patches, so a model that selects patches is faster.
	PartTime time.Duration
	// TooSlow means that the candidate was not trained, because PartTime exceeds half of the time between parts.
	TooSlow bool
	// AUROC is the cross-validated area under the ROC curve, from 0 to 1. It is 0 if there were no bad parts to test.
	AUROC  float64
	Chosen bool
}

// Choice records which model type (grade) and input size training chose, and how fast the resulting model is.
type Choice struct {
	// Candidates lists the models that training considered, in the order in which they were tried.
	Candidates []Candidate
	// Fallback says why training had to use grade "standard" instead of the more accurate grade "fine". It is empty if
	// "fine" was available, or if the request determined the grade.
	Fallback    Fallback
	CycleTime   time.Duration
	PartTime    time.Duration // PartTime is how long the chosen model takes per part, on one core.
	Budget      time.Duration // the time budget to write into the recipe
	ReviewShare float64       // ReviewShare is the requested fraction of good parts that may be sent to review.
}

// PartsPerSecond returns how many parts the model can inspect per second on one core, or 0 if its speed was not
// measured.
func (c Choice) PartsPerSecond() float64 {
	if c.PartTime == 0 {
		return 0
	}
	return 1 / c.PartTime.Seconds()
}

// setting is a model type (grade) together with the side length of the model's input, in pixels.
type setting struct {
	grade taught.Grade
	side  int
}

// settings returns the combinations of model type and input size to try, in order of preference.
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

func (r Request) chooses() bool { return r.Grade == "" && r.Side == 0 }

// search finds the best model type and input size for a request. Its steps are function fields, so that tests can fake
// the timings.
type search struct {
	Request
	// plan returns an untrained model with its input size set, and the expected run time per image.
	plan  func(context.Context, setting) (*Model, time.Duration, error)
	train func(context.Context, *Model) error
}

// run returns the most accurate candidate model that is fast enough, or the smallest "standard" model if none is.
//
// It prefers earlier candidates: a later one must improve the cross-validated AUROC by more than aurocNoise. If there
// are too few bad parts to compare accuracy, only the first fast candidate is trained.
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

// retimed returns c with another time per image for the chosen model, and with a budget that allows for that time. It
// is for a model that got no int8 graph, because a node will then run the slower float graph.
func (s search) retimed(c Choice, runTime time.Duration) Choice {
	chosen := slices.IndexFunc(c.Candidates, func(c Candidate) bool { return c.Chosen })
	c.Candidates[chosen].PartTime = runTime * time.Duration(s.runs())
	return s.conclude(c, chosen)
}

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
