package stats_test

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

func ExampleQuantile() {
	sorted := []time.Duration{time.Millisecond, 2 * time.Millisecond, 3 * time.Millisecond, time.Second}
	for _, q := range []float64{0, 0.5, 0.51, 0.99, 1} {
		fmt.Println(q, stats.Quantile(sorted, q))
	}
	fmt.Println(stats.Quantile([]int{}, 0.5))
	// Output:
	// 0 1ms
	// 0.5 2ms
	// 0.51 3ms
	// 0.99 1s
	// 1 1s
	// 0
}
