//go:build gocv_specific_modules

package inference

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// holdGoldenModel creates an engine and loads the test model with Engine.Retain. It returns the engine, the engine's
// log and the error from Retain.
func holdGoldenModel(
	t *testing.T,
	o *goldenRuntime,
	p device.Planning,
	variants ...string,
) (*Engine, *strings.Builder, error) {
	t.Helper()
	log := &strings.Builder{}
	e, err := New(Config{Threads: 1, Planning: p}, o, goldenModels(t, variants...), "n",
		slog.New(slog.NewTextHandler(log, nil)), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	_, release, err := e.Retain(t.Context(), goldenModel, "")
	t.Cleanup(func() {
		if err == nil {
			release()
		}
		if err := e.Close(); err != nil {
			t.Error(err)
		}
		if o.open != 0 || o.leased != 0 {
			t.Errorf("%d sessions are open, %d batches leased; want none", o.open, o.leased)
		}
	})
	return e, log, err
}

// If a model variant fails the self-test (the golden set), the engine must use another variant and report the failure
// in the model's status. This applies with and without profiling.
func TestVariantFailingGoldenSetIsSkipped(t *testing.T) {
	for _, c := range []struct {
		wrong []string
		// runs names the model variant that the engine must choose. It is empty if either variant is acceptable.
		runs string
	}{
		{nil, ""},
		{[]string{"int8"}, "default"},
		{[]string{models.DefaultVariant}, "int8"},
	} {
		for _, measure := range []time.Duration{0, time.Minute} {
			t.Run(fmt.Sprintf("wrong %v, measured for %v", c.wrong, measure), func(t *testing.T) {
				o := &goldenRuntime{wrong: c.wrong, ran: map[string]int{}}
				e, log, err := holdGoldenModel(t, o, device.Planning{Budget: measure}, "int8")
				if err != nil {
					t.Fatal(err)
				}
				runs := o.opened[len(o.opened)-1]
				if c.runs != "" && runs != c.runs {
					t.Errorf("%s runs, want %s", runs, c.runs)
				}
				s := e.Models()[0]
				if s.State != StateReady || s.Message != "" {
					t.Errorf("the model is %s, %q; want it ready", s.State, s.Message)
				}
				// Without profiling, int8 is tried only if the default graph fails.
				tried := measure > 0 || slices.Contains(c.wrong, models.DefaultVariant)
				if len(c.wrong) == 0 || !tried {
					if len(s.RejectedVariants) != 0 {
						t.Errorf("refused are %q, want none", s.RejectedVariants)
					}
					return
				}
				why := "score 0.700, want 0.900 +- 0.02 (and 1 more); " + runs + " runs instead"
				if len(s.RejectedVariants) != 1 ||
					!strings.Contains(s.RejectedVariants[0], "graph "+c.wrong[0]+" is not used") ||
					!strings.Contains(s.RejectedVariants[0], why) {
					t.Errorf("refused are %q, want %s with the reason", s.RejectedVariants, c.wrong)
				}
				if !strings.Contains(log.String(), "level=WARN msg=\"graph is not used") ||
					!strings.Contains(log.String(), "graph="+c.wrong[0]) {
					t.Errorf("the log does not warn of it:\n%s", log)
				}
			})
		}
	}
}

// The engine must also skip a model variant that gives wrong results only at the largest batch size. That size is
// checked after profiling.
func TestVariantFailingInLargestBatchIsSkipped(t *testing.T) {
	o := &goldenRuntime{wrong: []string{"default 4"}, ran: map[string]int{}}
	_, _, err := holdGoldenModel(t, o, device.Planning{Budget: time.Minute}, "int8")
	if err != nil || o.opened[len(o.opened)-1] != "int8" {
		t.Errorf("got %v after %v, want int8 to run", err, o.opened)
	}
}

func TestModelFailsWhenAllVariantsFail(t *testing.T) {
	for _, measure := range []time.Duration{0, time.Minute} {
		o := &goldenRuntime{wrong: []string{"default", "int8", "half"}, ran: map[string]int{}}
		e, _, err := holdGoldenModel(t, o, device.Planning{Budget: measure}, "int8", "half")
		if !errors.Is(err, inspection.ErrGolden) {
			t.Fatalf("got %v, want ErrGolden", err)
		}
		for _, graph := range o.wrong {
			if !strings.Contains(err.Error(), "graph "+graph+" on cpu") {
				t.Errorf("the error does not name graph %s: %v", graph, err)
			}
		}
		if s := e.Models()[0]; s.State != StateFailed {
			t.Errorf("the model is %s, want failed", s.State)
		}
	}
}

// The cached profiling result must remember which model variants failed their self-test. If the chosen variant fails
// later, the cached result must be discarded.
func TestCachedPlanRecordsRejectedVariants(t *testing.T) {
	kept := device.Planning{Budget: time.Minute, Dir: filepath.Join(t.TempDir(), "plans")}
	o := &goldenRuntime{wrong: []string{"int8"}, ran: map[string]int{}}
	if _, _, err := holdGoldenModel(t, o, kept, "int8", "half"); err != nil {
		t.Fatal(err)
	}
	runs := o.opened[len(o.opened)-1]

	second := &goldenRuntime{wrong: []string{"int8"}, ran: map[string]int{}}
	e, _, err := holdGoldenModel(t, second, kept, "int8", "half")
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(second.opened, []string{runs}) {
		t.Errorf("the second start opened %v, want %s alone", second.opened, runs)
	}
	if s := e.Models()[0]; len(s.RejectedVariants) != 1 ||
		!strings.Contains(s.RejectedVariants[0], "graph int8 is not used") {
		t.Errorf("the second start says %q of its graphs, want that int8 is not used", s.RejectedVariants)
	}
	p, err := e.Profile(t.Context(), goldenModel, "", true)
	if err != nil || len(p.Plan.Refused) != 1 || p.Plan.Choice.Throughput.Variant == "int8" {
		t.Errorf("measured again: got %+v, %v; want int8 left out", p.Plan, err)
	}

	other := &goldenRuntime{wrong: []string{"default", "half"}, ran: map[string]int{}}
	_, log, err := holdGoldenModel(t, other, kept, "int8", "half")
	if err != nil || other.opened[len(other.opened)-1] != "int8" || !strings.Contains(log.String(), "profiled again") {
		t.Errorf("the kept graph became wrong: got %v after %v; want int8, and the log to say so:\n%s",
			err, other.opened, log)
	}
}
