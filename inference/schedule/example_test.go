package schedule_test

import (
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// The queue rejects a frame that cannot be in time, and batches the others in deadline order.
func Example() {
	const ms = time.Millisecond
	now := time.Now()
	queue, err := schedule.New[string, string](schedule.Config{Executors: 1, Depth: 16}, now)
	if err != nil {
		log.Fatal(err)
	}
	latency := schedule.Curve{{Size: 1, Expected: 10 * ms, P99: 11 * ms}, {Size: 2, Expected: 12 * ms, P99: 13 * ms}}
	if err := queue.SetCurve("detector", latency, now); err != nil {
		log.Fatal(err)
	}
	for _, budget := range []time.Duration{500 * ms, 2 * ms, 40 * ms, 100 * ms} {
		sample := &schedule.Sample[string, string]{
			Value:    "the frame due in " + budget.String(),
			Session:  "detector",
			Arrival:  now,
			Deadline: now.Add(budget),
		}
		if err := queue.Add(sample, now); errors.Is(err, inspection.ErrDeadline) {
			fmt.Println("reject", sample.Value)
		}
	}
	for _, sample := range queue.Next(0, now).Batch {
		fmt.Println("run", sample.Value)
	}
	// Output:
	// reject the frame due in 2ms
	// run the frame due in 40ms
	// run the frame due in 100ms
}
