package replay

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// startLive starts a live replay, which tries an edited recipe on the given share of incoming frames. Call it before
// starting s.Work.
func (p *plant) startLive(s *Service, share float64) string {
	s.limits.storeLive = 5 * time.Millisecond
	req := request()
	req.LiveShare = share
	return p.start(s, req)
}

func (p *plant) awaitTap(s *Service, want bool) {
	p.t.Helper()
	storetest.WaitUntil(p.t, "the tap", func() bool { return (s.deps.Tap.shadows.Load() != nil) == want })
}

// liveFrame returns a production frame that got PASS from the active recipe. Its image is not stored.
func liveFrame(seq int) inspection.Entry {
	e := storetest.Entry(uint64(seq), inspection.Pass)
	e.Frame.Recipe = draftSide.Recipe.Name
	e.Frame.Image.Format = inspection.FormatPNG
	e.Judgement.Recipe = activeSide.Recipe
	e.Judgement.Model = activeSide.Model
	e.Image.State = inspection.ImageEvicted
	// A live replay ignores frames from before its start. Date the frame a minute ahead, in case the database's clock
	// is ahead of ours.
	e.Received = time.Now().Add(time.Minute)
	return e
}

// offer passes a production frame to the service, as the pipeline would. It then overwrites the image buffer, to check
// that the service has made its own copy.
func offer(s *Service, e inspection.Entry, draftSays string) {
	data := fmt.Appendf(nil, "%d %s PASS", e.Key.Seq, draftSays)
	image := inspection.NewBuffer(nil, data)
	s.deps.Tap.Recorded(&inspection.Job{Recipe: &inspection.Recipe{Name: e.Frame.Recipe}}, inspection.Result{
		Frame:      *e.Frame,
		Image:      e.Image,
		Judgements: []inspection.Judgement{*e.Judgement},
		Received:   e.Received,
	}, image)
	clear(data)
}

func (p *plant) awaitCounts(s *Service, id string, want int) (r Replay) {
	p.t.Helper()
	storetest.WaitUntil(p.t, fmt.Sprint(want, " frames to be judged or skipped"), func() bool {
		r, _ = s.Get(p.t.Context(), id)
		return r.Total+r.Skipped >= want
	})
	return r
}

func TestLiveReplaySurvivesRestartAndTakesLaterTruth(t *testing.T) {
	for name, open := range map[string]func(*testing.T) *plant{"sqlite": onSQLite, "postgres": onPostgres} {
		t.Run(name, func(t *testing.T) {
			p := open(t)
			s := p.service("a")
			id := p.startLive(s, 1)
			stop := p.work(s)
			p.awaitTap(s, true)
			escaped := liveFrame(1)
			must(t, s.deps.Store.Commit(t.Context(), []inspection.Entry{escaped}))
			offer(s, escaped, "FAIL")
			other := liveFrame(2)
			other.Frame.Recipe = "other"
			offer(s, other, "FAIL")
			p.awaitCounts(s, id, 1)
			stop()

			p.work(s)
			p.awaitTap(s, true)
			offer(s, escaped, "FAIL") // Offer the same frame again, as if a second node had stored it too.
			offer(s, liveFrame(3), "PASS")
			p.awaitCounts(s, id, 2)
			r, err := s.Cancel(t.Context(), id, "eve")
			must(t, err)
			p.awaitTap(s, false)
			if r.State != Done || r.Report.Images != 2 || r.Report.Changed != 1 || r.Skipped != 0 {
				t.Fatalf("got %+v with %+v, want 2 frames, 1 changed", r, r.Report)
			}
			changed := p.images(s, id, ImageChanged)[0]
			data, err := s.deps.Store.testImages().TestImage(t.Context(), changed.Image.SHA256)
			if string(data) != "1 FAIL PASS" {
				t.Errorf("the changed verdict has the image %q, %v", data, err)
			}
			if p.timesJudged("active 1 FAIL PASS") != 0 {
				t.Error("the active revision judged a frame again")
			}

			recorded, err := s.deps.Store.Get(t.Context(), changed.Result)
			must(t, err)
			bad := inspection.Disposition{
				ID:       "d",
				Kind:     inspection.JudgedBad,
				Operator: "li",
				Revision: recorded.Revision,
			}
			_, err = s.deps.Store.Dispose(t.Context(), recorded.ID, bad)
			must(t, err)
			r, err = s.WithLiveReport(t.Context(), r)
			must(t, err)
			if all := r.Report.All; all.Baseline.Missed != 1 || all.Draft.Missed != 0 || all.Draft.Escapes.Of != 0 ||
				all.Defective != 1 {
				t.Errorf("after a later decision: got %+v, want one escape of the active revision alone", all)
			}
		})
	}
}

func TestLiveReplayCountsWhatItSkips(t *testing.T) {
	p := onSQLite(t)
	p.judging = func(ctx context.Context, _, _ string) error { // simulate an engine that is busy with production
		<-ctx.Done()
		return ctx.Err()
	}
	s := p.service("a")
	id := p.startLive(s, 1)
	stop := p.work(s)
	p.awaitTap(s, true)
	const frames = 2 * maxShadowFrames
	for seq := range frames {
		offer(s, liveFrame(seq+1), "PASS")
	}
	p.awaitCounts(s, id, frames/4)
	stop()
	if r := p.awaitCounts(s, id, frames); r.Skipped != frames || s.deps.Tap.bytes.Load() != 0 || p.loaded.Load() != 0 {
		t.Errorf("got %d skipped of %d, and %d bytes are still held", r.Skipped, frames, s.deps.Tap.bytes.Load())
	}
}

func TestLiveReplayEndsAtItsLimits(t *testing.T) {
	p := onSQLite(t)
	s := p.service("a")
	s.limits.liveImages = 1
	id := p.startLive(s, 1)
	p.work(s)
	p.awaitTap(s, true)
	offer(s, liveFrame(1), "PASS")
	if r := p.wait(s, id, Done); r.Detail == "" {
		t.Error("it does not say why it ended early")
	}
	req := request()
	req.LiveShare = 1
	req.LiveFor = time.Millisecond
	p.wait(s, p.start(s, req), Done)
	for _, req.LiveShare = range []float64{-1, 1.5, math.NaN()} {
		if _, err := s.Start(t.Context(), req); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("a share of %v: got %v, want ErrInvalid", req.LiveShare, err)
		}
	}
}

func TestLiveShareChoosesWholeParts(t *testing.T) {
	s := &shadow{}
	s.LiveShare = 0.1
	s.Filter = &inspection.Query{To: time.Now().Add(time.Hour)}
	chosen := 0
	for seq := range 2000 {
		top := inspection.Result{Frame: *liveFrame(seq + 1).Frame, Received: time.Now()}
		bottom := top
		bottom.Frame.Key.Camera = "bottom"
		if s.selects(&top) != s.selects(&bottom) {
			t.Fatalf("only one view of part %s is chosen", top.Frame.Serial)
		}
		if s.selects(&top) {
			chosen++
		}
	}
	if chosen < 150 || chosen > 250 {
		t.Errorf("a share of 10 %% chose %d of 2000 parts", chosen)
	}
}

func TestIdleTapAllocatesNothing(t *testing.T) {
	var tap Tap
	job := &inspection.Job{}
	if n := testing.AllocsPerRun(10, func() { tap.Recorded(job, inspection.Result{}, nil) }); n != 0 {
		t.Errorf("got %v allocations for a frame, want none", n)
	}
}
