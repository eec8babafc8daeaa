package storetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
)

// longGap returns an entry that reports the maximum number of lost frames, all belonging to one part.
func longGap() inspection.Entry {
	return inspection.Entry{
		Received: epoch,
		Gap: &inspection.Gap{
			Key:    Key(0),
			First:  1,
			Last:   inspection.MaxGapFrames,
			Reason: "QUEUE_FULL",
			Serial: "LOST",
			RunID:  "run-1",
			At:     epoch,
		},
	}
}

// lateFrame returns a passing frame that arrives after longGap has reported it as lost.
func lateFrame(seq uint64) inspection.Entry {
	e := Entry(seq, inspection.Pass)
	e.Frame.Serial = "LOST"
	e.Image.XXH128 = fmt.Sprintf("%032x", seq)
	return e
}

func wantLostPart(t *testing.T, s Store, when string) {
	t.Helper()
	run, err := interlocktest.DecidingRun(t.Context(), s, Key(1).Line, Key(1).Station, "LOST")
	if err != nil || run.Verdict != inspection.Undetermined || run.Ordinal != 1 {
		t.Errorf("%s: got run %d with %s, %v; want run 1 with UNDETERMINED", when, run.Ordinal, run.Verdict, err)
	}
}

func gapIsOneResult(t *testing.T, s Store) {
	commit(t, s, longGap())
	commit(t, s, longGap())
	open := all(t, s, inspection.Query{Open: true})
	if len(open) != 1 || len(all(t, s, inspection.Query{})) != 1 {
		t.Fatalf("got %d queue entries, want one result for the whole gap", len(open))
	}
	if detail := open[0].Primary().Detail; !strings.Contains(detail, "10000 frames are lost: 1 to 10000") {
		t.Errorf("the detail %q does not name the range", detail)
	}
	wantLostPart(t, s, "after the gap")
	r, err := s.Lookup(t.Context(), Key(5000))
	if !errors.Is(err, inspection.ErrNotFound) || r.Primary().Reason != inspection.ReasonSourceGap {
		t.Errorf("look up a lost frame: got %+v, %v; want the gap and ErrNotFound", r.Judgements, err)
	}
	if _, err := s.Get(t.Context(), Key(inspection.MaxGapFrames+1).ID()); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("get the frame after the gap: got %v, want ErrNotFound", err)
	}
	commit(t, s, lateFrame(5000))
	if r := get(t, s, Key(5000)); r.Effective.Reason != inspection.ReasonSourceGap || len(r.Judgements) != 2 {
		t.Errorf("a late frame: got %+v of %d judgements, want the gap beside its own", r.Effective, len(r.Judgements))
	}
	wantLostPart(t, s, "after a late frame")
}

// gapOutlastsItsLastFrame checks that a gap (a range of lost frames) survives when its last frame arrives late and is
// judged good. The last frame is a special case because the gap is stored under that frame's ID.
func gapOutlastsItsLastFrame(t *testing.T, s Store) {
	commit(t, s, longGap(), lateFrame(inspection.MaxGapFrames))
	good := inspection.Disposition{
		ID:       "good",
		Kind:     inspection.JudgedGood,
		Operator: "op",
	}
	if _, err := s.Dispose(t.Context(), Key(inspection.MaxGapFrames).ID(), good); err != nil {
		t.Fatal(err)
	}
	wantLostPart(t, s, "after one of its frames was judged good")
	if got := seqs(all(t, s, inspection.Query{Open: true})); !slices.Equal(got, []uint64{inspection.MaxGapFrames - 1}) {
		t.Errorf("the queue has frames %v, want the last one that is still lost", got)
	}
}

func dispositionsAreBounded(t *testing.T, s Store) {
	second := Entry(2, inspection.Pass)
	second.Frame.Serial = Entry(1, inspection.Pass).Frame.Serial
	second.Frame.View = "bottom"
	commit(t, s, Entry(1, inspection.Pass), second)
	sent := 0
	next := func(n int, kind inspection.DispositionKind) (ds []inspection.Disposition) {
		for range n {
			sent++
			ds = append(ds, inspection.Disposition{
				ID:       fmt.Sprint(sent),
				Kind:     kind,
				Operator: "op",
			})
		}
		return ds
	}
	id := Key(1).ID()
	_, ofFrame := s.Dispose(t.Context(), id, next(inspection.MaxDispositions+1, inspection.JudgedGood)...)
	_, ofPart := s.DisposePart(t.Context(), id, next(inspection.MaxDispositions/2+1, inspection.JudgedGood)...)
	if !errors.Is(ofFrame, inspection.ErrInvalid) || !errors.Is(ofPart, inspection.ErrInvalid) {
		t.Fatalf("too many in one call: got %v and %v, want ErrInvalid", ofFrame, ofPart)
	}
	var last []inspection.Disposition
	for range 8 { // Reach the limit of 2,000 dispositions per part: 8 calls, with 125 dispositions for each of 2 frames.
		last = next(125, inspection.JudgedGood)
		if _, err := s.DisposePart(t.Context(), id, last...); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		name         string
		dispositions []inspection.Disposition
		want         error
	}{
		{"one more", next(1, inspection.JudgedGood), inspection.ErrRefused},
		{"a retry", last, nil},
		{"bad, which must stay possible", next(1, inspection.JudgedBad), nil},
		{"bad again", next(1, inspection.JudgedBad), inspection.ErrRefused},
	} {
		if _, err := s.Dispose(t.Context(), id, step.dispositions...); !errors.Is(err, step.want) {
			t.Errorf("%s: got %v, want %v", step.name, err, step.want)
		}
	}
}

// evidenceIsBounded checks that a result stops growing when a camera keeps repeating one frame number. Otherwise each
// write would be slower than the last.
func evidenceIsBounded(t *testing.T, s Store) {
	announce := func(v inspection.Verdict, at time.Time) inspection.Entry {
		a := inspection.Announcement{
			Verdict: v,
			Source:  inspection.SourceCamera,
			At:      at,
		}
		return inspection.Entry{Key: Key(1), Announcement: &a}
	}
	const repeats = 50
	var entries []inspection.Entry
	for i := range repeats {
		at := epoch.Add(time.Duration(i) * time.Second)
		drop := inspection.Entry{Gap: &inspection.Gap{Key: Key(0), First: 1, Last: 1, At: at}}
		entries = append(entries, announce(inspection.Review, at), drop)
	}
	commit(t, s, append(entries, announce(inspection.Fail, epoch))...)
	r := get(t, s, Key(1))
	if len(r.Judgements) >= repeats || len(r.Announced) >= repeats || r.Effective.Verdict != inspection.Fail {
		t.Errorf("got %s of %d judgements and %d announcements, want FAIL of fewer than %d each",
			r.Effective.Verdict, len(r.Judgements), len(r.Announced), repeats)
	}
}
