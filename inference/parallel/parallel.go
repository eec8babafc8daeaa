// Package parallel spreads independent steps of teaching over all cores. Results keep the order of their inputs, so
// they do not depend on the number of cores. The package is not for the path of a frame, which has its own scheduler.
package parallel

import (
	"cmp"
	"context"
	"iter"
	"runtime"
	"sync"
	"sync/atomic"
)

// ReadAhead is the number of inputs that MapSeq works on at a time. It bounds the memory for decoded camera frames.
const ReadAhead = 8

// For calls step concurrently for each index from 0 to count-1.
func For(count int, step func(i int)) {
	each(count, func(_ *struct{}, i int) { step(i) })
}

// Try is like For, but starts no further step once a step has failed or ctx has ended, and then returns that error.
// Each goroutine passes its own `state` to its steps, for example to reuse a buffer. A state starts as the zero value.
func Try[State any](ctx context.Context, count int, step func(state *State, i int) error) error {
	errs := make([]error, count)
	var failed atomic.Bool
	each(count, func(state *State, i int) {
		if failed.Load() || ctx.Err() != nil {
			return
		}
		if errs[i] = step(state, i); errs[i] != nil {
			failed.Store(true)
		}
	})
	return cmp.Or(ctx.Err(), cmp.Or(errs...))
}

func each[State any](count int, step func(state *State, i int)) {
	var next atomic.Int64
	work := func() {
		var state State
		for i := next.Add(1); i <= int64(count); i = next.Add(1) {
			step(&state, int(i-1))
		}
	}
	var others sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), count) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
}

// Map calls f concurrently for all inputs, and returns the results.
func Map[In, Out any](inputs []In, f func(In) Out) []Out {
	results := make([]Out, len(inputs))
	For(len(inputs), func(i int) { results[i] = f(inputs[i]) })
	return results
}

// MapSeq is like Map for a sequence of pairs that may be too long to keep in memory. Only f runs concurrently. The
// inputs are read, and the results are yielded, on the caller's goroutine while no call of f is running.
func MapSeq[A, B, C, D any](inputs iter.Seq2[A, B], f func(A, B) (C, D)) iter.Seq2[C, D] {
	type call struct {
		a A
		b B
		c C
		d D
	}
	return func(yield func(C, D) bool) {
		var batch []call
		flush := func() bool {
			For(len(batch), func(i int) { batch[i].c, batch[i].d = f(batch[i].a, batch[i].b) })
			for _, done := range batch {
				if !yield(done.c, done.d) {
					return false
				}
			}
			batch = nil
			return true
		}
		for a, b := range inputs {
			if batch = append(batch, call{a: a, b: b}); len(batch) == ReadAhead && !flush() {
				return
			}
		}
		flush()
	}
}
