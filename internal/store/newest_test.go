package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestNewestResultGoesByCaptureTime(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	if _, err := s.NewestResult(t.Context(), "L1", "S1", nil); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("without a result: got %v, want ErrNotFound", err)
	}
	for i, step := range []struct {
		name     string
		change   func(*inspection.Entry)
		isNewest bool
	}{
		{"the first frame", func(*inspection.Entry) {}, true},
		{"the clock was set back", func(e *inspection.Entry) { e.Received = time.Unix(1, 0) }, true},
		{"an old image", func(e *inspection.Entry) { e.Frame.Capture.Age = time.Hour }, false},
		{"a copy of the first image", func(e *inspection.Entry) { e.Image.XXH128 = fmt.Sprintf("%032x", 1) }, true},
		{"a simulated frame", func(e *inspection.Entry) {
			e.Simulated = true
			e.Frame.Simulated = true
		}, false},
		{"a lost frame that has no part", func(e *inspection.Entry) {
			*e = inspection.Entry{Key: e.Key, Gap: &inspection.Gap{Key: e.Key, First: e.Key.Seq, Last: e.Key.Seq}}
		}, true},
	} {
		e := storetest.RunEntry(uint64(i+1), "A", "", inspection.Pass)
		step.change(&e)
		noError(t, s.Commit(t.Context(), []inspection.Entry{e}))
		got, err := s.NewestResult(t.Context(), "L1", "S1", nil)
		if err != nil || (got.ID == e.Key.ID()) != step.isNewest {
			t.Errorf(
				"%s: got frame %d, %v; want it to be the newest: %v",
				step.name,
				got.Frame.Key.Seq,
				err,
				step.isNewest,
			)
		}
	}
}

func TestNewestResultIsFoundAfterTheClockWasSetFarBack(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	var entries []inspection.Entry
	for seq := range uint64(100) {
		entries = append(entries, storetest.RunEntry(seq+1, "", "", inspection.Pass))
	}
	last := storetest.RunEntry(101, "", "", inspection.Fail)
	last.Received = time.Unix(1, 0)
	noError(t, s.Commit(t.Context(), append(entries, last)))
	got, err := s.NewestResult(t.Context(), "L1", "S1", []inspection.CameraConn{{Key: storetest.Key(0)}})
	if err != nil || got.ID != last.Key.ID() {
		t.Errorf("got frame %d, %v; want frame 101", got.Frame.Key.Seq, err)
	}
}

func TestOldGoodImageIsNotTheNewestResultAfterARestart(t *testing.T) {
	dir := t.TempDir()
	s := storetest.Open(t, dir)
	failed := storetest.RunEntry(2, "B", "", inspection.Fail)
	noError(t, errors.Join(s.Commit(t.Context(), []inspection.Entry{failed}), s.Close()))

	s = storetest.Open(t, dir)
	spooled := storetest.RunEntry(1, "A", "", inspection.Pass)
	spooled.Frame.Capture.Age = time.Hour
	noError(t, s.Commit(t.Context(), []inspection.Entry{spooled}))
	if got, err := s.NewestResult(t.Context(), "L1", "S1", nil); err != nil || got.ID != failed.Key.ID() {
		t.Errorf("got part %q, %v; want B", got.Frame.Serial, err)
	}
}
