package images_test

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/storetest"
)

const aDay = 24 * time.Hour

var trueDate = time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)

// agingPC is an image store with fake clocks, for testing retention. It contains three images. The FAIL image is
// decided, and is retained for 90 days, and the PASS and simulated images for 7 days.
type agingPC struct {
	t               *testing.T
	s               *store.Store
	im              *images.Store
	wall, monotonic atomic.Int64
}

func newAgingPC(t *testing.T, wall time.Time) *agingPC {
	pc := &agingPC{t: t}
	var err error
	pc.s, err = store.Open(
		t.Context(),
		store.Config{Dir: t.TempDir(), Now: pc.now},
		slog.New(slog.DiscardHandler),
		prometheus.NewRegistry(),
	)
	noError(t, err)
	t.Cleanup(func() { _ = pc.s.Close() })
	pc.boot(wall)
	for seq, v := range map[uint64]inspection.Verdict{1: inspection.Fail, 2: inspection.Pass, 3: inspection.Fail} {
		pc.im.Keep(storetest.CommitWithImage(t, pc.s, seq, v, 100, func(e *inspection.Entry) {
			e.Received = wall
			e.Frame.Simulated = seq == 3
		}))
		storetest.WaitUntil(t, "the image is kept",
			func() bool { return storetest.ImageState(t, pc.s, seq) == inspection.ImageKept })
	}
	pc.decide(1, inspection.JudgedBad)
	pc.run(time.Hour)
	return pc
}

func (pc *agingPC) decide(seq uint64, kind inspection.DispositionKind) {
	pc.t.Helper()
	id := storetest.Key(seq).ID()
	seen, err := pc.s.Get(pc.t.Context(), id)
	noError(pc.t, err)
	d := inspection.Disposition{ID: fmt.Sprint(seen.Revision), Kind: kind, Operator: "ann", Revision: seen.Revision}
	_, err = pc.s.Dispose(pc.t.Context(), id, d)
	noError(pc.t, err)
}

func (pc *agingPC) now() time.Time { return time.Unix(0, pc.wall.Load()) }

func (pc *agingPC) boot(wall time.Time) {
	if pc.im != nil {
		noError(pc.t, pc.im.Close())
	}
	pc.wall.Store(wall.UnixNano())
	pc.monotonic.Store(0)
	pc.im = storetest.OpenImages(pc.t, pc.s, images.Config{
		SyncEvery:   time.Millisecond,
		Retention:   images.Retention{PassDays: 7, Days: 90}.Fixed,
		RetainEvery: time.Hour,
		Monotonic:   func() time.Duration { return time.Duration(pc.monotonic.Load()) },
	})
	pc.run(0)
}

func (pc *agingPC) advance(wall, monotonic time.Duration) {
	pc.im.BetweenRetentionsForTest(func() {
		pc.wall.Add(int64(wall))
		pc.monotonic.Add(int64(monotonic))
	})
	noError(pc.t, pc.im.Retain(pc.t.Context()))
}

func (pc *agingPC) run(d time.Duration) { pc.advance(d, d) }

// has checks that images 1 to `kept` are stored and the rest are gone. It expects a warning about an unreliable clock
// if and only if doubt is true.
func (pc *agingPC) has(kept uint64, doubt bool) {
	pc.t.Helper()
	for seq := uint64(1); seq <= 3; seq++ {
		if got := storetest.ImageState(pc.t, pc.s, seq); (got == inspection.ImageKept) != (seq <= kept) {
			pc.t.Errorf("image %d is %s, want the first %d kept", seq, got, kept)
		}
	}
	if w := pc.im.Warnings(); (len(w) > 0) != doubt {
		pc.t.Errorf("got warnings %q, want one: %v", w, doubt)
	}
}

func TestImagesRetentionByAge(t *testing.T) {
	pc := newAgingPC(t, trueDate)
	pc.run(5 * aDay)
	pc.has(3, false)
	pc.boot(pc.now().Add(3 * aDay)) // Simulate a PC that was switched off for three days.
	pc.has(1, false)
	pc.run(81 * aDay)
	pc.has(1, false)
	storetest.CheckKeptImages(t, pc.s, pc.im)
	pc.run(2 * aDay)
	pc.has(0, false)
}

func TestAWrongClockMakesNoImageOlder(t *testing.T) {
	for name, c := range map[string]struct {
		first, then time.Time
		reboot      bool
	}{
		"1970, set while running":    {time.Unix(60, 0), trueDate, false},
		"1970, right after a reboot": {time.Unix(60, 0), trueDate, true},
		"a year behind, then right":  {trueDate.AddDate(-1, 0, 0), trueDate, true},
		"steps years ahead":          {trueDate, trueDate.AddDate(10, 0, 0), false},
		"boots years ahead":          {trueDate, trueDate.AddDate(10, 0, 0), true},
	} {
		t.Run(name, func(t *testing.T) {
			pc := newAgingPC(t, c.first)
			if c.reboot {
				pc.boot(c.then)
			} else {
				pc.advance(c.then.Sub(pc.now()), 0)
			}
			pc.has(3, true)
			pc.run(2 * time.Hour)
			pc.boot(pc.now())
			pc.has(3, false)
			pc.run(8 * aDay) // Images must still expire according to their real age.
			pc.has(1, false)
		})
	}
}

func TestNoImageExpiresWhileTheClockWasNeverSet(t *testing.T) {
	pc := newAgingPC(t, time.Unix(60, 0))
	pc.run(100 * aDay)
	pc.has(3, true)
}
