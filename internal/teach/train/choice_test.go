package train

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/teach/graph"
)

// fakePlan is a planner whose run time grows with the input's side. At 256 px, a "fine" model takes 256 ms and a
// "standard" model 25.6 ms.
func fakePlan(grade graph.Grade, side int) (*Model, time.Duration, error) {
	took := time.Duration(side) * time.Millisecond
	if grade == graph.Standard {
		took /= 10
	}
	return &Model{Grade: grade, Size: graph.Size{Width: side}}, took, nil
}

func TestChoiceOfGradeAndSize(t *testing.T) {
	fine := []byte("backbone")
	// A key has the grade, the size, the budget, the cycle time that "fine" would need, and the fallback.
	for want, req := range map[string]Request{
		"fine 256 2s 0s":                    {Backbone: fine},
		"fine 256 512ms 0s":                 {Options: Options{CycleTime: 512 * time.Millisecond}, Backbone: fine},
		"fine 256 1m0s 0s":                  {Options: Options{CycleTime: time.Minute}, Backbone: fine, Defects: make([]DefectImage, 30)},
		"fine 128 2s 0s":                    {Backbone: fine, MaxSide: 128},
		"standard 384 2s 0s no_backbone":    {},
		"standard 384 2s 1.024s too_slow":   {Backbone: fine, RunsPerPart: 2},
		"standard 384 100ms 512ms too_slow": {Options: Options{CycleTime: time.Millisecond}, Backbone: fine},
		"fine 256 2.6s 0s":                  {Options: Options{Grade: graph.Fine}, RunsPerPart: 5},
		"fine 512 2s 0s":                    {Options: Options{Grade: graph.Fine, Side: 512}, MaxSide: 128},
		"standard 200 2s 0s":                {Options: Options{Side: 200}, Backbone: fine},
	} {
		m := must(req.choose(fakePlan))
		c := m.Choice
		got := strings.TrimSpace(fmt.Sprintln(c.Grade, c.Size.Width, c.Budget, c.FineCycleTime, c.Fallback))
		if got != want || m.Grade != c.Grade {
			t.Errorf("got %q for a model of grade %s, want %q", got, m.Grade, want)
		}
	}
}

func TestBudgetAllowsForTheFloatGraphIfThereIsNoOther(t *testing.T) {
	req := Request{Options: Options{Grade: graph.Fine, Side: 200, CycleTime: time.Second}, RunsPerPart: 2}
	c := req.timed(must(req.choose(fakePlan)).Choice, 350*time.Millisecond)
	if c.PartTime != 700*time.Millisecond || c.Budget != 2*c.PartTime {
		t.Errorf("got %v for a part and a budget of %v, want 700ms and 1.4s", c.PartTime, c.Budget)
	}
}
