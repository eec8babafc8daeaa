package device

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// editorThreads keep the recipe editor's trials out of the way of production. An inference worker cannot be preempted,
// and nobody knows how long an unfinished recipe takes. A trial is therefore decoded, located and checked on threads
// of its own, and only the runs of its models go to the inference workers. See ADR 0175.
type editorThreads struct {
	batcher *batch.CPU
	// runs is a semaphore that admits one model run for each inference worker.
	runs chan struct{}
	// newest is the production frame that has arrived last, or nil.
	newest atomic.Pointer[lineFrame]
}

type lineFrame struct {
	arrived time.Time
	judged  chan struct{}
}

// EditorThreads returns the number of threads for trials, given the number of inference threads.
func EditorThreads(threads int) int { return max(threads/2, 1) }

// NoteFrame records the arrival of a production frame. The caller closes the channel when the frame has been judged.
func (p *Pool) NoteFrame() chan struct{} {
	f := &lineFrame{arrived: time.Now(), judged: make(chan struct{})}
	p.editor.newest.Store(f)
	return f.judged
}

// lineIsRunning reports whether a production frame has arrived in the last ten minutes.
func (l *editorThreads) lineIsRunning() bool {
	const longestCycle = 10 * time.Minute
	f := l.newest.Load()
	return f != nil && time.Since(f.arrived) < longestCycle
}

// run is Dispatcher.Do for a trial's sample whose model runs on the CPU.
func (l *editorThreads) run(
	ctx context.Context,
	t *Dispatcher,
	r *cpuReplica,
	opts batch.Options,
	task batch.Task,
) error {
	defer task.Release()
	select {
	case l.runs <- struct{}{}:
		defer func() { <-l.runs }()
	case <-ctx.Done():
		return ctx.Err()
	}
	slots := newSlots(t.Specs())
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
	_, err := t.runStaged(ctx, r, opts, task, slots)
	return err
}

// RunBesideLine calls work on a new thread with a low priority, and waits for it. A panic is returned as an error.
//
// While a line is running, the thread gets a quarter of a core that it shares with an inference worker. With a much
// smaller share, Go's garbage collector and locks would make the line wait for the starved thread. At other times the
// thread has the workers' priority, so that other programs do not slow the editor down needlessly.
func (p *Pool) RunBesideLine(work func() error) error {
	nice := imaging.NiceIncrement
	if p.editor.lineIsRunning() {
		nice *= 2
	}
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // A thread that stays locked ends with its goroutine, so nobody inherits its priority.
		batch.RaiseNice(nice)
		done <- inspection.CatchPanic(work)
	}()
	return <-done
}
