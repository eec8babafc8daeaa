package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// RefusalReader is a Store whose results and runs say whether their part is stopped, and whose queries can filter by
// that. The API, the exports and the messages read through it. The node's own work reads from the Store, which is
// quicker.
type RefusalReader struct{ *Store }

// WithRefusals returns the RefusalReader of s.
func (s *Store) WithRefusals() RefusalReader { return RefusalReader{s} }

var errNoStoppedFilter = fmt.Errorf("%w: the filter stopped is only for lists, feeds and exports: leave it out",
	inspection.ErrInvalid)

// answersFor returns the interlock's answers for the given items, by the row number that `number` gives each.
func answersFor[T any](
	ctx context.Context,
	s *Store,
	table screenedTable,
	items []T,
	number func(*T) int64,
) (answers map[int64]partAnswer, err error) {
	if len(items) == 0 {
		return answers, nil
	}
	numbers := make([]int64, len(items))
	for i := range items {
		numbers[i] = number(&items[i])
	}
	err = s.readRefusals(ctx, func(ctx context.Context, r *refusalReading) (err error) {
		answers, err = r.answers(ctx, table, numbers)
		return err
	})
	return answers, err
}

// AddRefusals sets the Refusal of each result.
func (s RefusalReader) AddRefusals(ctx context.Context, results []inspection.Result) error {
	answers, err := answersFor(ctx, s.Store, ofFrames, results, func(r *inspection.Result) int64 { return r.Number })
	for i := range results {
		results[i].Refusal = answers[results[i].Number].refusal
	}
	return err
}

func (s RefusalReader) addRunRefusals(ctx context.Context, runs []trace.Run) error {
	answers, err := answersFor(ctx, s.Store, ofRuns, runs, func(run *trace.Run) int64 { return run.Number })
	for i := range runs {
		runs[i].Refusal = answers[runs[i].Number].refusal
	}
	return err
}

// withRefusal completes the item that a method of Store has returned together with err.
func withRefusal[T any](ctx context.Context, add func(context.Context, []T) error, item T, err error) (T, error) {
	if err != nil {
		return item, err
	}
	items := []T{item}
	err = add(ctx, items)
	return items[0], err
}

// matchesStopped reports whether a refusal, which may be nil, matches the filter Stopped of a query.
func matchesStopped(stopped *bool, refusal *inspection.Refusal) bool {
	return stopped == nil || *stopped == (refusal != nil)
}

// selectRuns sets the Refusal of each run, and returns the runs that match the filter `stopped`.
func (s RefusalReader) selectRuns(ctx context.Context, runs []trace.Run, stopped *bool) ([]trace.Run, error) {
	if err := s.addRunRefusals(ctx, runs); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(runs, func(run trace.Run) bool { return !matchesStopped(stopped, run.Refusal) }), nil
}

// Get is like Store.Get.
func (s RefusalReader) Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error) {
	r, err := s.Store.Get(ctx, id)
	return withRefusal(ctx, s.AddRefusals, r, err)
}

// Dispose is like Store.Dispose.
func (s RefusalReader) Dispose(
	ctx context.Context,
	id inspection.ResultID,
	dispositions ...inspection.Disposition,
) (inspection.Result, error) {
	r, err := s.Store.Dispose(ctx, id, dispositions...)
	return withRefusal(ctx, s.AddRefusals, r, err)
}

// Claim is like Store.Claim.
func (s RefusalReader) Claim(ctx context.Context, c inspection.Claim) (inspection.Claim, inspection.Result, error) {
	holder, r, err := s.Store.Claim(ctx, c)
	r, err = withRefusal(ctx, s.AddRefusals, r, err)
	return holder, r, err
}

// Watch is like Store.Watch. A result is not sent again if only its Refusal changes.
func (s RefusalReader) Watch(
	ctx context.Context,
	cursor string,
	q inspection.Query,
	send func(r inspection.Result, cursor string) error,
) error {
	return s.watch(ctx, cursor, func(cursor string) (string, bool, error) { return s.Changes(ctx, cursor, q, send) })
}

// Changes is like Store.Changes.
func (s RefusalReader) Changes(
	ctx context.Context,
	cursor string,
	q inspection.Query,
	send func(r inspection.Result, cursor string) error,
) (next string, more bool, err error) {
	stopped := q.Stopped
	q.Stopped = nil
	var results []inspection.Result
	var cursors []string
	next, more, err = s.Store.Changes(ctx, cursor, q, func(r inspection.Result, cursor string) error {
		results = append(results, r)
		cursors = append(cursors, cursor)
		return nil
	})
	if err == nil {
		err = s.AddRefusals(ctx, results)
	}
	for i := 0; i < len(results) && err == nil; i++ {
		if matchesStopped(stopped, results[i].Refusal) {
			err = send(results[i], cursors[i])
		}
	}
	if err != nil {
		return "", false, err
	}
	return next, more, nil
}

// GetRun is like Store.GetRun.
func (s RefusalReader) GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error) {
	run, err := s.Store.GetRun(ctx, id)
	return withRefusal(ctx, s.addRunRefusals, run, err)
}

// SetSerial is like Store.SetSerial.
func (s RefusalReader) SetSerial(ctx context.Context, id inspection.ResultID, serial string) (trace.Run, error) {
	run, err := s.Store.SetSerial(ctx, id, serial)
	return withRefusal(ctx, s.addRunRefusals, run, err)
}

// DisposePart is like Store.DisposePart.
func (s RefusalReader) DisposePart(
	ctx context.Context,
	id inspection.ResultID,
	dispositions ...inspection.Disposition,
) (trace.Run, error) {
	run, err := s.Store.DisposePart(ctx, id, dispositions...)
	return withRefusal(ctx, s.addRunRefusals, run, err)
}

// Repair is like Store.Repair.
func (s RefusalReader) Repair(ctx context.Context, r trace.Repair) (trace.RepairOutcome, error) {
	outcome, err := s.Store.Repair(ctx, r)
	if err == nil {
		err = s.addRunRefusals(ctx, outcome.Runs)
	}
	return outcome, err
}

// RunsAfter is like Store.RunsAfter. With the filter q.Stopped, it may return no run before c.Wait is over.
func (s RefusalReader) RunsAfter(ctx context.Context, c trace.RunChanges, q trace.RunQuery) (trace.RunPage, error) {
	stopped := q.Stopped
	q.Stopped = nil
	page, err := s.Store.RunsAfter(ctx, c, q)
	if err == nil {
		page.Runs, err = s.selectRuns(ctx, page.Runs, stopped)
	}
	return page, err
}

// Events is like Store.Events.
func (s RefusalReader) Events(
	ctx context.Context,
	cursor uint64,
	wait time.Duration,
	q trace.RunQuery,
) ([]trace.Run, uint64, error) {
	runs, next, err := s.Store.Events(ctx, cursor, wait, q)
	if err == nil {
		err = s.addRunRefusals(ctx, runs)
	}
	if err != nil {
		return nil, 0, err
	}
	return runs, next, nil
}
