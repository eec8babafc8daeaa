package schedule

import (
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// A larger batch size is used only if it improves throughput by at least the factor minBatchGain.
const minBatchGain = 1.03

// Point says how long one batch occupies an executor.
//
// An accelerator is one executor, whose lanes share its time. Suppose that a run needs 8 ms for copies that can overlap
// and 4 ms of computing that cannot. With three lanes a batch then ends every 4 ms, so Expected is 4 ms, and Speedup
// is 3.
type Point struct {
	Size     int           // Size is the number of samples in the batch, including any padding.
	Expected time.Duration // mean run time
	P99      time.Duration // 99th percentile; at least Expected
	// Speedup is the throughput of all lanes over that of one. 0 means 1.
	Speedup float64
}

// alone converts a time of the executor to the latency of a batch that has the executor to itself.
func (p Point) alone(d time.Duration) time.Duration {
	return time.Duration(float64(d) * max(p.Speedup, 1))
}

// Curve describes how a model's run time depends on the batch size. It has one Point for each supported size, in
// ascending order. The times assume that all executors are busy, and exclude image decoding.
type Curve []Point

// Validate reports every invalid point. The error wraps inspection.ErrInvalid.
func (c Curve) Validate() error {
	if len(c) == 0 {
		return fmt.Errorf("%w: a curve without points: give one for each warmed batch size", inspection.ErrInvalid)
	}
	var errs []error
	last := 0
	for _, p := range c {
		switch {
		case p.Size <= last:
			errs = append(
				errs,
				fmt.Errorf("%w: curve has size %d after %d: give sizes of at least 1, ascending",
					inspection.ErrInvalid, p.Size, last),
			)
		case p.Expected <= 0:
			errs = append(
				errs,
				fmt.Errorf("%w: curve's expected time of size %d is %v: give more than 0",
					inspection.ErrInvalid, p.Size, p.Expected),
			)
		case p.P99 < p.Expected:
			errs = append(
				errs,
				fmt.Errorf("%w: curve's p99 of size %d is %v, less than the expected %v",
					inspection.ErrInvalid, p.Size, p.P99, p.Expected),
			)
		}
		last = p.Size
	}
	return errors.Join(errs...)
}

// BatchFriendly reports whether some larger batch gives at least 3 % more samples per second than the smallest one.
func (c Curve) BatchFriendly() bool { return len(c.efficientSizes()) > 1 }

// efficientSizes returns the indices of the batch sizes that are worth using. The smallest size always qualifies. A
// larger size qualifies if it raises throughput by the factor minBatchGain.
func (c Curve) efficientSizes() []int {
	var at []int
	best := 0.0
	for i, p := range c {
		if rate := float64(p.Size) / float64(p.Expected); i == 0 || rate >= best*minBatchGain {
			at = append(at, i)
			best = rate
		}
	}
	return at
}

// ProportionalCurve returns an initial guess for a device such as a CPU, where run time is proportional to batch size.
// Only the curve's shape matters, because the first measured run rescales the curve.
func ProportionalCurve(sizes []int) Curve {
	return priorCurve(sizes, func(size int) float64 { return float64(size) })
}

// OverheadCurve returns an initial guess for a device such as a GPU, where a fixed overhead dominates small batches.
// Only the curve's shape matters, because the first measured run rescales the curve.
func OverheadCurve(sizes []int) Curve {
	return priorCurve(sizes, func(size int) float64 { return 1 + 0.1*float64(size) })
}

func priorCurve(sizes []int, of func(size int) float64) Curve {
	c := make(Curve, len(sizes))
	for i, size := range sizes {
		d := time.Duration(of(size) * float64(time.Millisecond))
		c[i] = Point{Size: size, Expected: d, P99: d}
	}
	return c
}
