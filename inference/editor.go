package inference

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// editorLane keeps the recipe editor's trials out of the way of production. An inference worker cannot be preempted,
// and nobody knows how long an unfinished recipe takes. A trial is therefore decoded, located and checked on threads
// of its own, and only the runs of its models go to the inference workers. See ADR 0175.
type editorLane struct {
	batcher *Batcher
	// runs is a semaphore that admits one model run for each inference worker.
	runs chan struct{}
	// newest is the production frame that has arrived last, or nil.
	newest atomic.Pointer[lineFrame]
}

type lineFrame struct {
	arrived time.Time
	judged  chan struct{}
}

// editorThreads returns the number of threads for trials, given the number of inference threads.
func editorThreads(threads int) int { return max(threads/2, 1) }

func (e *Engine) startEditorLane(config Config) (err error) {
	e.editor.runs = make(chan struct{}, config.Threads)
	e.editor.batcher, err = newBatcher(BatcherConfig{
		Workers:     editorThreads(config.Threads),
		Queue:       config.Queue,
		FirstWorker: config.Threads,
		WrapFill:    e.RunBesideLine,
	}, e.log, e.metrics)
	return err
}

// stagingBatcher returns the batcher for the steps of a frame that run no model.
func (o TaskOptions) stagingBatcher(cpu *Batcher) *Batcher {
	if o.editor != nil {
		return o.editor.batcher
	}
	return cpu
}

// noteFrame records the arrival of a production frame. The caller closes the channel when the frame has been judged.
func (l *editorLane) noteFrame() chan struct{} {
	f := &lineFrame{arrived: time.Now(), judged: make(chan struct{})}
	l.newest.Store(f)
	return f.judged
}

// lineIsRunning reports whether a production frame has arrived in the last ten minutes.
func (l *editorLane) lineIsRunning() bool {
	const longestCycle = 10 * time.Minute
	f := l.newest.Load()
	return f != nil && time.Since(f.arrived) < longestCycle
}

// run is dispatcher.do for a trial's sample whose model runs on the CPU.
func (l *editorLane) run(ctx context.Context, t *dispatcher, opts TaskOptions, task Task) error {
	defer task.Release()
	select {
	case l.runs <- struct{}{}:
		defer func() { <-l.runs }()
	case <-ctx.Done():
		return ctx.Err()
	}
	var slots [][]byte
	for _, spec := range t.model.specs {
		slots = append(slots, make([]byte, spec.SampleBytes()))
	}
	if err := t.stage(ctx, opts, task, slots); err != nil {
		return err
	}
	// A frame has several steps, and the scheduler could start one of our runs before each of them. Frames that arrive
	// during this wait do not prolong it, so a trial finishes even beside a line that never pauses.
	if f := l.newest.Load(); f != nil {
		select {
		case <-f.judged:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	opts.Bytes = 0 // Nothing is left to decode.
	_, err := runStaged(ctx, t.replica, opts, task, slots)
	return err
}

// RunBesideLine calls work on a new thread with a low priority, and waits for it. A panic is returned as an error.
//
// While a line is running, the thread gets a quarter of a core that it shares with an inference worker. With a much
// smaller share, Go's garbage collector and locks would make the line wait for the starved thread. At other times the
// thread has the workers' priority, so that other programs do not slow the editor down needlessly.
func (e *Engine) RunBesideLine(work func() error) error {
	nice := workerNice
	if e.editor.lineIsRunning() {
		nice *= 2
	}
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // A thread that stays locked ends with its goroutine, so nobody inherits its priority.
		raiseNice(nice)
		done <- inspection.CatchPanic(work)
	}()
	return <-done
}
