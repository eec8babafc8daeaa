package plan_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/plan"
)

// simulatedModel takes 10 ms per sample, or 6 ms with two threads. Its int8 variant takes half as long.
type simulatedModel struct{}

func (simulatedModel) Run(_ context.Context, s plan.Setting) ([]time.Duration, error) {
	perSample := 10 * time.Millisecond
	if s.Threads > 1 {
		perSample = 6 * time.Millisecond
	}
	if s.Variant == "int8" {
		perSample /= 2
	}
	return slices.Repeat([]time.Duration{time.Duration(s.Batch) * perSample}, s.Callers), nil
}

// The planner picks the fastest variant, and uses a larger batch only if that improves throughput.
func Example() {
	planner, err := plan.New(plan.Config{Budget: 2 * time.Minute}, slog.New(slog.DiscardHandler))
	if err != nil {
		log.Fatal(err)
	}
	space := plan.SearchSpace{Variants: []string{"default", "int8"}, Cores: 2, Batches: []int{1, 2, 4}}
	p, err := planner.Measure(context.Background(), plan.Key{}, space, simulatedModel{})
	if err != nil {
		log.Fatal(err)
	}
	busy := p.Choice.Throughput
	idle := p.Choice.Idle
	fmt.Printf("under load: %s, batch %d, %.0f frames/s\n", busy.Variant, busy.Batch, busy.Rate())
	fmt.Printf("when idle: %d threads, %v\n", idle.Threads, idle.Median)
	// Output:
	// under load: int8, batch 1, 400 frames/s
	// when idle: 2 threads, 3ms
}
