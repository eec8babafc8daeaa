package store_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// shot is a frame of a run that is taken now.
func shot(seq uint64, serial, run string, v inspection.Verdict) inspection.Entry {
	e := storetest.Entry(seq, v)
	e.Frame.Serial = serial
	e.Frame.RunID = run
	e.Frame.Capture.Received = time.Now()
	e.Image.XXH128 = fmt.Sprintf("%032x", seq)
	return e
}

// wantPassage checks for each serial whether its deciding run may pass.
func wantPassage(t *testing.T, s *store.Store, want bool, serials ...string) {
	t.Helper()
	for _, serial := range serials {
		p, err := s.LatestRun(t.Context(), "L1", "S1", serial)
		if got := inspection.MayPass(&p, inspection.InterlockTerms{}); err != nil || got.Yes != want {
			t.Errorf("%s: got %+v, %v; want yes: %v", serial, got, err, want)
		}
	}
}

func repair(t *testing.T, s *store.Store, serials ...string) {
	t.Helper()
	for _, serial := range serials {
		_, err := s.Repair(t.Context(), inspection.Repair{Serial: serial, By: "Li"})
		noError(t, err)
	}
}

func wantNumber(t *testing.T, s *store.Store, want int64, queries ...string) {
	t.Helper()
	for _, query := range queries {
		if got, err := s.NumberForTest(t.Context(), "SELECT "+query); err != nil || got != want {
			t.Errorf("%s: got %d, %v; want %d", query, got, err, want)
		}
	}
}

// age lets days go by, and checks how many results are left.
func (n *agingNode) age(days time.Duration, results int64) {
	n.t.Helper()
	n.run(time.Hour)
	n.run(days * aDay)
	n.left(results)
}

func (n *agingNode) left(results int64) {
	n.t.Helper()
	noError(n.t, n.im.ExpireResultsForTest(n.t.Context()))
	wantNumber(
		n.t,
		n.s,
		results,
		"count(*) FROM results",
		"count(*) FROM frame_keys",
		"count(DISTINCT result) FROM judgements",
		"CAST(sum(results) AS BIGINT) FROM result_counts",
	)
}

func TestRetentionDropsWholeParts(t *testing.T) {
	s3 := newS3Server(t)
	db := pgtest.Database(t)
	ctx := t.Context()
	a := newAgingNode(t, db, "a", store.ImagesConfig{ResultDays: 80})
	b := newAgingNode(t, db, "b", store.ImagesConfig{Bucket: s3.cfg})
	const pass, fail = inspection.Pass, inspection.Fail
	tooLate := shot(2, "OLD", "0", pass)
	tooLate.Frame.Capture.Age = 100 * aDay
	b.keep(3, "OLD", fail)
	b.syncBucket()
	file := filepath.Join(b.dir, "images", b.ref(3))
	record(
		t,
		a.s,
		shot(4, "OLD-GOOD", "1", pass),
		shot(5, "SPLIT", "1", pass),
		shot(6, "SPLIT", "1", fail),
		shot(
			7,
			"",
			"unread",
			pass,
		),
		shot(8, "", "unread", fail),
		shot(9, "LATE", "1", fail),
		shot(10, "REPAIRED", "1", fail),
	)
	record(t, a.s, shot(17, "UNREPAIRED", "1", fail))
	record(t, a.s, storetest.TakenNow(shot(18, "UNREPAIRED", "2", pass), a.s))
	repair(t, a.s, "REPAIRED")
	a.age(10, 10)
	late := shot(20, "LATE", "0", pass)
	late.Part.Views = []string{"top", "bottom"} // incomplete, so that the old FAIL is not written again
	late.Frame.View = "bottom"
	late.Frame.Capture.Doubt = aDay
	record(
		t,
		a.s,
		late,
		shot(11, "SPLIT", "1", pass),
		shot(12, "", "unread", pass),
		storetest.TakenNow(shot(13, "REPAIRED", "2", pass), a.s),
		shot(14, "NEW", "1", pass),
		storetest.TakenNow(shot(19, "UNREPAIRED", "3", pass), a.s),
	)
	a.age(79, 16)
	a.advance(400*aDay, 2*aDay) // the clock is in doubt
	a.left(16)
	a.age(0, 14)
	wantNumber(t, a.s, 5, "count(*) FROM called_defects")
	wantNumber(t, a.s, 0, "count(*) FROM parts WHERE serial LIKE 'OLD%'", "count(to_regclass('results_1'))")
	record(
		t,
		a.s,
		shot(15, "LATE", "0", pass),
		tooLate,
		shot(16, "OLD-GOOD", "1", pass),
		shot(21, "UNREPAIRED", "4", pass),
	)
	wantPassage(t, a.s, false, "SPLIT", "LATE", "OLD", "UNREPAIRED")
	wantPassage(t, a.s, true, "REPAIRED", "NEW", "OLD-GOOD")

	noError(t, b.im.ExpireResultsForTest(ctx))
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the other node's image of a deleted result: got %v, want it removed", err)
	}
	b.syncBucket()
	s3.holds(t, 0)

	a.age(10, 18)
	a.age(81, 0) // what was carried over goes with what held it
	wantNumber(t, a.s, 0, "count(*) FROM parts", "CAST(sum(bytes) AS BIGINT) FROM result_counts")
}
