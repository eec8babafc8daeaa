package store

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// listReaders fills a store with one page (watchPage) of parts. It returns a named function for each store method that
// reads many rows. Each function calls its method and returns the number of rows.
func listReaders(t *testing.T) (*Store, map[string]func(context.Context) (int, error)) {
	t.Helper()
	s := openReaders(t, Config{QueryTime: time.Hour})
	var entries []inspection.Entry
	for i := range uint64(watchPage) {
		e := passEntry(sessionKey(1, i+1))
		e.Frame.Serial = fmt.Sprint("SN", i)
		entries = append(entries, e)
	}
	if err := s.Commit(t.Context(), entries); err != nil {
		t.Fatal(err)
	}
	return s, map[string]func(context.Context) (int, error){
		"PartsAfter": func(ctx context.Context) (int, error) {
			page, err := s.RunsAfter(ctx, trace.RunChanges{After: "0"}, trace.RunQuery{Limit: watchPage})
			return len(page.Runs), err
		},
		"ListParts": func(ctx context.Context) (int, error) {
			page, err := s.ListRuns(ctx, trace.RunQuery{Limit: watchPage})
			return len(page.Runs), err
		},
		"List": func(ctx context.Context) (int, error) {
			page, err := s.List(ctx, inspection.Query{Limit: watchPage})
			return len(page.Results), err
		},
		"Watch": func(ctx context.Context) (n int, err error) {
			enough := errors.New("enough")
			err = s.Watch(ctx, "0", inspection.Query{}, func(inspection.Result, string) error {
				if n++; n == watchPage {
					return enough
				}
				return nil
			})
			if errors.Is(err, enough) {
				err = nil
			}
			return n, err
		},
	}
}

func TestAReaderCancelledInTheMiddleReturnsAllOrNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	_, readers := listReaders(t)
	for name, read := range readers {
		began := time.Now()
		if n, err := read(t.Context()); n != watchPage || err != nil {
			t.Fatalf("%s: got %d rows, %v", name, n, err)
		}
		// Cancel the read at 60 different moments, spread over the time that a complete read takes.
		const steps = 60
		step := time.Since(began) / steps
		for i := range time.Duration(steps) {
			ctx, cancel := context.WithTimeout(t.Context(), i*step)
			n, err := read(ctx)
			cancel()
			if err == nil && n != watchPage || err != nil && (n != 0 || !errors.Is(err, context.DeadlineExceeded)) {
				t.Fatalf("%s: got %d rows, %v; want all, or none with the context's error", name, n, err)
			}
		}
		if n, err := read(t.Context()); n != watchPage || err != nil {
			t.Errorf("%s after the cancelled reads: got %d rows, %v", name, n, err)
		}
	}
}

func TestARowThatCannotBeScannedIsAnError(t *testing.T) {
	s, readers := listReaders(t)
	corrupt := func(t *Tx) error {
		_, parts := t.Exec("UPDATE parts SET views = '{}' WHERE n = (SELECT max(n) FROM parts)")
		_, results := t.Exec("UPDATE results SET image_format = 'no format' WHERE n = (SELECT max(n) FROM results)")
		return errors.Join(parts, results)
	}
	if err := s.w.transact(t.Context(), corrupt); err != nil {
		t.Fatal(err)
	}
	for name, read := range readers {
		if n, err := read(t.Context()); n != 0 || err == nil {
			t.Errorf("%s: got %d rows, %v; want none and an error", name, n, err)
		}
	}
}
