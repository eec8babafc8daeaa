package delivery

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
)

var errEmptyBatch = errors.New("all parts of the batch have changed again")

// batch collects the parts of one lot or one hour that have not been written to a file yet.
type batch struct {
	// events contains the event number of each part in the batch, in ascending order. The parts' data is not loaded
	// until the batch's file is written.
	events      []uint64
	opened, due time.Time
}

// batchFeed writes the parts' results to a folder, with one file (batch) per production lot or per hour. After a
// restart, it resumes from the oldest unwritten batch. Batches can finish out of order, so its checkpoint also lists
// the newer batches that are already written and must be skipped.
type batchFeed struct {
	*consumer
	files *fileSink
	read  uint64            // the last event that has been read
	open  map[string]*batch // open contains the unwritten batches, keyed by base file name.
	// written maps each base file name to the last event number written under it, so that no part is written twice
	// after a restart. An entry is no longer needed once the consumer's cursor has passed that event, and is then
	// removed.
	written  map[string]uint64
	failures int // consecutive failed writes
}

func (s *fileSink) newFeed(c *consumer) feed {
	at := c.state()
	f := &batchFeed{
		consumer: c,
		files:    s,
		read:     at.Cursor,
		open:     map[string]*batch{},
		written:  map[string]uint64{},
	}
	// Ignore the error. Without a checkpoint, some parts may merely be written twice.
	_ = json.Unmarshal([]byte(at.Checkpoint), &f.written)
	return f
}

func (f *batchFeed) step(ctx context.Context, wait time.Duration) error {
	if _, b := f.nextDue(); b != nil {
		wait = min(wait, max(0, time.Until(b.due)))
	}
	runs, next, err := f.nextParts(ctx, f.read, wait)
	if err != nil {
		return err
	}
	for _, run := range runs {
		f.add(run)
	}
	f.read = next
	f.checkpoint()
	stem, b := f.nextDue()
	// A full page means that more parts may be waiting. Read them before writing a file, because they may belong in it.
	if b == nil || time.Now().Before(b.due) || len(runs) == pageSize {
		return nil
	}
	if err := f.write(ctx, stem, b.events); err != nil {
		f.failures++
		b.due = time.Now() // let other batches go first, in case only this file name fails
		return f.waitToRetry(ctx, f.failures, err)
	}
	f.failures = 0
	f.written[stem] = b.events[len(b.events)-1]
	delete(f.open, stem)
	f.checkpoint()
	return f.save(ctx)
}

func (f *batchFeed) add(run trace.Run) {
	hour := run.First.UTC().Truncate(time.Hour)
	stem := hour.Format("2006-01-02T15Z")
	byLot := f.files.Per == destination.PerLot && run.Lot != ""
	if byLot {
		stem = fileStem(run.Lot)
	} else if f.files.Per == destination.PerLot {
		stem = "no-lot@" + stem // This name cannot collide with a real lot's file, because fileStem escapes "@".
	}
	if run.Event <= f.written[stem] {
		return
	}
	b, now := f.open[stem], time.Now()
	if b == nil {
		// An hourly file stays open until its hour ends. Clamp the remaining time to at most one hour, in case the
		// clock has jumped.
		rest := min(max(0, hour.Add(time.Hour).Sub(now)), time.Hour)
		b = &batch{opened: now, due: now.Add(rest + f.files.Quiet)}
		f.open[stem] = b
	}
	if byLot {
		b.due = now.Add(min(f.files.Quiet, destination.MaxBatchAge-now.Sub(b.opened)))
	}
	b.events = append(b.events, run.Event)
}

func (f *batchFeed) nextDue() (stem string, first *batch) {
	for s, b := range f.open {
		if first == nil || b.due.Before(first.due) {
			stem = s
			first = b
		}
	}
	return stem, first
}

func (f *batchFeed) checkpoint() {
	cursor := f.read
	for _, b := range f.open {
		cursor = min(cursor, b.events[0]-1)
	}
	maps.DeleteFunc(f.written, func(_ string, event uint64) bool {
		return event <= cursor
	})
	text, _ := json.Marshal(f.written) // Marshalling strings and numbers cannot fail.
	f.advance(cursor, string(text))
}

// write writes a batch of parts to a new file with the base name `stem`. Further files with the same base name are
// numbered.
func (f *batchFeed) write(ctx context.Context, stem string, events []uint64) error {
	var rows int
	err := f.files.dir.withWatchdog(ctx, func(ctx context.Context) error {
		return f.files.dir.write(func(w io.Writer) (err error) {
			rows, err = f.writeRows(ctx, w, events)
			return err
		}, func(digest string, atLeast int) (int, error) {
			return f.store.ReserveFile(ctx, f.Name, stem, digest, atLeast)
		}, stem, f.files.Format)
	})
	if err == nil {
		f.recordSuccess(rows)
	} else if !errors.Is(err, errEmptyBatch) {
		return err
	}
	return nil
}

// writeRows writes the parts that the given event numbers refer to, and returns how many it wrote. It skips any part
// that has changed since its event, because that part will appear in a later file.
func (f *batchFeed) writeRows(ctx context.Context, w io.Writer, events []uint64) (rows int, err error) {
	for len(events) > 0 {
		runs, next, err := f.store.Events(ctx, events[0]-1, 0, f.pageQuery())
		if err != nil {
			return 0, err
		}
		if next < events[0] {
			// The database has lost events, for example in a restore. This node's lease is then about to end, and the
			// next lease holder will read the events again.
			return 0, errors.New("the database went back in time")
		}
		runs = slices.DeleteFunc(runs, func(run trace.Run) bool {
			_, found := slices.BinarySearch(events, run.Event)
			return !found
		})
		messages, err := f.files.details.Messages(ctx, runs...)
		if err != nil {
			return 0, err
		}
		for i, run := range runs {
			if err := writePart(w, f.files.Format, run, messages[i], rows == 0); err != nil {
				return 0, err
			}
			rows++
		}
		done, _ := slices.BinarySearch(events, next+1)
		events = events[done:]
	}
	if rows == 0 {
		return 0, errEmptyBatch
	}
	return rows, nil
}
