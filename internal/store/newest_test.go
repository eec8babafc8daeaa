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

// burst returns two frames of one camera. The first has spent longer in transit, so it seems to be newer by `lag`.
func burst(serial string, lag time.Duration, verdicts ...inspection.Verdict) []inspection.Entry {
	first := storetest.RunEntry(1, serial, "first", verdicts[0])
	second := storetest.RunEntry(2, serial, "second", verdicts[1])
	second.Frame.Capture.Received = first.Frame.Capture.Received
	second.Frame.Capture.Age = lag
	return []inspection.Entry{first, second}
}

func TestNewestResultOfABurstGoesBySequenceNumber(t *testing.T) {
	stamp := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name       string
		second     inspection.Verdict
		lag        time.Duration
		capturedAt time.Time
		want       uint64
	}{
		{"a bad part", inspection.Fail, time.Millisecond, stamp.Add(time.Millisecond), 2},
		{"a bad part after a stall", inspection.Fail, 5 * time.Second, time.Time{}, 2},
		{"a good part", inspection.Pass, time.Millisecond, time.Time{}, 2},
		{"a good file with the same time after a stall", inspection.Pass, 5 * time.Second, stamp, 2},
		{"a good image that is old by its age", inspection.Pass, 5 * time.Second, time.Time{}, 1},
		{"a good image that is older by both clocks", inspection.Pass, time.Millisecond, stamp.Add(-time.Second), 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := storetest.Open(t, t.TempDir())
			entries := burst("", c.lag, inspection.Pass, c.second)
			entries[0].Frame.CapturedAt = stamp
			entries[1].Frame.CapturedAt = c.capturedAt
			noError(t, s.Commit(t.Context(), entries))
			if got, err := s.NewestResult(t.Context(), "L1", "S1", nil); err != nil || got.Frame.Key.Seq != c.want {
				t.Errorf("got frame %d, %v; want frame %d", got.Frame.Key.Seq, err, c.want)
			}
		})
	}
}

func TestJitterDoesNotReorderTheRunsOfAPart(t *testing.T) {
	for _, c := range []struct {
		name          string
		first, second inspection.Verdict
		deciding      int
	}{
		{"good, then bad", inspection.Pass, inspection.Fail, 2},
		{"bad, then good", inspection.Fail, inspection.Pass, 1},
		{"good twice", inspection.Pass, inspection.Pass, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := storetest.Open(t, t.TempDir())
			entries := burst("A", time.Millisecond, c.first, c.second)
			noError(t, s.Commit(t.Context(), entries))
			for i, e := range entries {
				run, err := s.GetRun(t.Context(), e.Key.ID())
				if err != nil || run.Ordinal != i+1 || run.Replaced == (c.deciding == i+1) {
					t.Errorf("frame %d: got run %d, replaced: %t, %v", i+1, run.Ordinal, run.Replaced, err)
				}
			}
			storetest.WantPassage(t, s, c.first == c.second, "A")
		})
	}
}
