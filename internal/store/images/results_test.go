package images_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// wantNumber checks that each SQL query returns the integer want. Write the queries without the leading SELECT.
func (n *agingNode) wantNumber(want int64, queries ...string) {
	n.t.Helper()
	for _, query := range queries {
		if got := n.queryNumber(query); got != want {
			n.t.Errorf("%s: got %d, want %d", query, got, want)
		}
	}
}

func (n *agingNode) queryNumber(query string) (number int64) {
	n.t.Helper()
	noError(n.t, n.db.QueryRowContext(n.t.Context(), "SELECT "+query).Scan(&number))
	return number
}

// age advances the clocks by the given number of days, and checks how many results remain after retention.
func (n *agingNode) age(days time.Duration, results int64) {
	n.t.Helper()
	n.run(time.Hour)
	n.run(days * aDay)
	n.left(results)
}

func (n *agingNode) left(results int64) {
	n.t.Helper()
	noError(n.t, n.im.ExpireResultsForTest(n.t.Context()))
	n.wantNumber(results, "count(*) FROM results", "count(*) FROM frame_keys",
		"count(DISTINCT result) FROM judgements", "CAST(sum(results) AS BIGINT) FROM result_counts")
}

func TestIntegrationRetentionDropsWholeParts(t *testing.T) {
	s3 := newS3Server(t)
	db := pgtest.Database(t)
	ctx := t.Context()
	a := newAgingNode(t, db, "a", images.Config{Retention: images.Retention{ResultDays: 80}.Fixed})
	b := newAgingNode(t, db, "b", images.Config{Bucket: s3.cfg})
	const pass, fail = inspection.Pass, inspection.Fail
	tooLate := storetest.RunEntry(2, "OLD", "0", pass)
	tooLate.Frame.Capture.Age = 100 * aDay
	b.keep(3, "OLD", fail)
	b.syncBucket()
	file := filepath.Join(b.dir, "images", b.ref(3))
	record(t, a.s, storetest.RunEntry(4, "OLD-GOOD", "1", pass), storetest.RunEntry(5, "SPLIT", "1", pass),
		storetest.RunEntry(6, "SPLIT", "1", fail), storetest.RunEntry(7, "", "unread", pass),
		storetest.RunEntry(8, "", "unread", fail), storetest.RunEntry(9, "LATE", "1", fail),
		storetest.RunEntry(10, "REPAIRED", "1", fail))
	record(t, a.s, storetest.RunEntry(17, "UNREPAIRED", "1", fail))
	record(t, a.s, storetest.TakenNow(storetest.RunEntry(18, "UNREPAIRED", "2", pass), a.s))
	storetest.Repair(t, a.s, "REPAIRED")
	a.age(10, 10)
	late := storetest.RunEntry(20, "LATE", "0", pass)
	// Leave this run incomplete, with one of two views. If it were complete, the store would rewrite the row of LATE's
	// old FAIL.
	late.Part.Views = []string{"top", "bottom"}
	late.Frame.View = "bottom"
	late.Frame.Capture.Uncertainty = aDay
	record(t, a.s, late, storetest.RunEntry(11, "SPLIT", "1", pass), storetest.RunEntry(12, "", "unread", pass),
		storetest.TakenNow(storetest.RunEntry(13, "REPAIRED", "2", pass), a.s),
		storetest.RunEntry(14, "NEW", "1", pass),
		storetest.TakenNow(storetest.RunEntry(19, "UNREPAIRED", "3", pass), a.s))
	a.age(79, 16)
	// Make the wall clock jump 400 days while only 2 days pass. The node must distrust the clock and delete nothing
	// yet.
	a.advance(400*aDay, 2*aDay)
	a.left(16)
	a.age(0, 14)
	a.wantNumber(5, "count(*) FROM called_defects")
	a.wantNumber(0, "count(*) FROM parts WHERE serial LIKE 'OLD%'", "count(to_regclass('results_1'))")
	record(t, a.s, storetest.RunEntry(15, "LATE", "0", pass), tooLate, storetest.RunEntry(16, "OLD-GOOD", "1", pass),
		storetest.RunEntry(21, "UNREPAIRED", "4", pass))
	storetest.WantPassage(t, a.s, false, "SPLIT", "LATE", "OLD", "UNREPAIRED")
	storetest.WantPassage(t, a.s, true, "REPAIRED", "NEW", "OLD-GOOD")

	noError(t, b.im.ExpireResultsForTest(ctx))
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the other node's image of a deleted result: got %v, want it removed", err)
	}
	b.syncBucket()
	s3.holds(t, 0)

	a.age(10, 18)
	// Age the newer results until they expire. The old results that were kept only for their sake must go too, leaving
	// nothing.
	a.age(81, 0)
	a.wantNumber(0, "count(*) FROM parts", "CAST(sum(bytes) AS BIGINT) FROM result_counts")
}

func TestIntegrationNothingIsDeletedByAReplacedRetention(t *testing.T) {
	var days atomic.Int64
	var away atomic.Bool
	n := newAgingNode(t, pgtest.Database(t), "a", images.Config{
		Retention: func(context.Context) (images.Retention, error) {
			if away.Load() {
				return images.Retention{ResultDays: int(days.Load())}, inspection.ErrNotReady
			}
			return images.Retention{ResultDays: int(days.Load())}, nil
		},
	})
	days.Store(8)
	record(t, n.s, storetest.RunEntry(1, "OLD", "1", inspection.Pass))
	n.age(2, 1)
	n.run(time.Hour)
	n.run(10 * aDay) // Let enough time pass for the result to expire.

	days.Store(80)
	n.left(1)
	days.Store(8)
	away.Store(true)
	n.left(1)
	away.Store(false)
	n.left(0)
}
