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

// batch is the events of a lot or hour that are in no file yet.
type batch struct {
	events      []uint64 // ascending; the parts are read again when the file is written
	opened, due time.Time
}

// batchFeed is the feed of a folder. The cursor stays before the oldest open batch, so a restart finds its parts again.
// Files of other lots may be written meanwhile. The checkpoint lists their last events, so that they are not repeated.
type batchFeed struct {
	*consumer
	files    *fileSink
	read     uint64            // all events up to this one were read
	open     map[string]*batch // by file stem
	written  map[string]uint64 // by file stem, the last event in a file, if it is after the cursor
	failures int               // in a row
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
	_ = json.Unmarshal([]byte(at.Checkpoint), &f.written) // without one, parts are repeated and none is skipped
	return f
}

func (f *batchFeed) step(ctx context.Context, wait time.Duration) error {
	if _, b := f.nextDue(); b != nil {
		wait = min(wait, max(0, time.Until(b.due)))
	}
	parts, next, err := f.nextParts(ctx, f.read, wait)
	if err != nil {
		return err
	}
	for _, p := range parts {
		f.add(p)
	}
	f.read = next
	f.checkpoint()
	stem, b := f.nextDue()
	if b == nil || time.Now().Before(b.due) || len(parts) == pageSize { // a backlog may hold more of the lot
		return nil
	}
	if err := f.write(ctx, stem, b.events); err != nil {
		f.failures++
		b.due = time.Now() // other batches go first, in case the fault is in this name
		return f.waitToRetry(ctx, f.failures, err)
	}
	f.failures = 0
	f.written[stem] = b.events[len(b.events)-1]
	delete(f.open, stem)
	f.checkpoint()
	return f.save(ctx)
}

func (f *batchFeed) add(p trace.Run) {
	hour := p.First.UTC().Truncate(time.Hour)
	stem := hour.Format("2006-01-02T15Z")
	byLot := f.files.Per == destination.PerLot && p.Lot != ""
	if byLot {
		stem = fileStem(p.Lot)
	} else if f.files.Per == destination.PerLot {
		stem = "no-lot@" + stem // no lot's stem has an @
	}
	if p.Event <= f.written[stem] {
		return
	}
	b, now := f.open[stem], time.Now()
	if b == nil {
		rest := min(max(0, hour.Add(time.Hour).Sub(now)), time.Hour) // bounded, because the clock may have been set
		b = &batch{opened: now, due: now.Add(rest + f.files.Quiet)}
		f.open[stem] = b
	}
	if byLot {
		b.due = now.Add(min(f.files.Quiet, destination.MaxBatchAge-now.Sub(b.opened)))
	}
	b.events = append(b.events, p.Event)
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
	text, _ := json.Marshal(f.written) // strings and numbers cannot fail
	f.advance(cursor, string(text))
}

// write makes the next file of a stem.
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

// writeRows writes the parts whose last event is one of events. A part that has changed since is in a later file.
func (f *batchFeed) writeRows(ctx context.Context, w io.Writer, events []uint64) (rows int, err error) {
	for len(events) > 0 {
		parts, next, err := f.store.Events(ctx, events[0]-1, 0, f.pageQuery())
		if err != nil {
			return 0, err
		}
		if next < events[0] {
			return 0, errors.New("the database went back in time") // the lease ends, and the next one reads again
		}
		parts = slices.DeleteFunc(parts, func(p trace.Run) bool {
			_, found := slices.BinarySearch(events, p.Event)
			return !found
		})
		messages, err := f.files.details.Messages(ctx, parts...)
		if err != nil {
			return 0, err
		}
		for i, p := range parts {
			if err := writePart(w, f.files.Format, p, messages[i], rows == 0); err != nil {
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
