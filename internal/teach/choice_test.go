package teach

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/teach/taught"
)

// searchWith runs the model search without real training, and returns a list of the candidates tried. "*" marks the
// winner, and "!" a candidate that is too slow.
//
// The i-th candidate to be trained has the accuracy aurocs[i]. Its run time grows with its input width: at 256 px, a
// "fine" model takes 256 ms and a "standard" model 25.6 ms.
func searchWith(t *testing.T, req Request, aurocs []float64) string {
	t.Helper()
	s := search{Request: req}
	s.plan = func(_ context.Context, s setting) (*Model, time.Duration, error) {
		took := time.Duration(s.side) * time.Millisecond
		if s.grade == taught.Standard {
			took /= 10
		}
		return &Model{Grade: s.grade, Size: taught.Size{Width: s.side}}, took, nil
	}
	s.train = func(_ context.Context, m *Model) error {
		if len(aurocs) > 0 {
			m.Validation = Validation{Labelled: true, AUROC: aurocs[0]}
			aurocs = aurocs[1:]
		}
		return nil
	}
	m := must(s.run(t.Context()))
	text := ""
	for _, c := range m.Choice.Candidates {
		text += fmt.Sprint(c.Grade, c.Size.Width)
		if c.Chosen && c.Grade == m.Grade && c.Size == m.Size {
			text += "*"
		} else if c.TooSlow {
			text += "!"
		}
		text += " "
	}
	return strings.TrimSpace(fmt.Sprintf("%s%s %s", text, m.Choice.Budget, m.Choice.Fallback))
}

func TestChoiceOfGradeAndSize(t *testing.T) {
	fine := []byte("backbone")
	for want, c := range map[string]struct {
		req    Request
		aurocs []float64
	}{
		"fine256* 2s":                          {Request{Backbone: fine}, nil},
		"standard384* 2s no_backbone":          {Request{}, nil},
		"fine256! standard384* 2s too_slow":    {Request{Backbone: fine, RunsPerPart: 2}, nil},
		"fine256! standard384* 100ms too_slow": {Request{Backbone: fine, CycleTime: time.Millisecond}, nil},
		"fine256* 2.6s":                        {Request{Grade: taught.Fine, RunsPerPart: 5}, []float64{0.7}},
		"standard200* 2s":                      {Request{Backbone: fine, Side: 200}, []float64{0.7}},
		"fine128 standard128* 2s":              {Request{Backbone: fine, MaxSide: 128}, []float64{0.7, 0.8}},
		"fine256* 5s":                          {Request{Backbone: fine, CycleTime: 5 * time.Second}, []float64{1}},

		"fine256 fine384* fine512! standard384 standard512 2s": {
			Request{Backbone: fine}, []float64{0.8, 0.9, 0.7, 0.905},
		},
	} {
		if got := searchWith(t, c.req, c.aurocs); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestBudgetAllowsForTheFloatGraphIfThereIsNoOther(t *testing.T) {
	s := search{Request: Request{CycleTime: time.Second, RunsPerPart: 2}}
	c := s.conclude(Choice{Candidates: []Candidate{{}, {PartTime: 400 * time.Millisecond}}}, 1)
	if c = s.retimed(c, 350*time.Millisecond); c.PartTime != 700*time.Millisecond || c.Budget != 2*c.PartTime {
		t.Errorf("got %v for a part and a budget of %v, want 700ms and 1.4s", c.PartTime, c.Budget)
	}
}
