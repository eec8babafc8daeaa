package pipeline_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/pipeline"
	"github.com/assay-vision/assay/internal/store"
)

var _ pipeline.Store = (*store.Store)(nil)

// engine is a fake that passes frames with even sequence numbers and fails the others. Frames of the lot "slow" block
// until the channel `proceed` is closed.
type engine struct{ proceed chan struct{} }

func (e engine) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	if job.Frame.Lot == "slow" {
		select {
		case <-e.proceed:
		case <-ctx.Done():
			return inspection.Judgement{}, ctx.Err()
		}
	}
	j := inspection.Judgement{
		Verdict: inspection.Pass,
		Source:  inspection.SourceModel,
		Model:   job.Model,
		Recipe:  job.Recipe.Ref(),
		At:      time.Now(),
	}
	if job.Frame.Key.Seq%2 == 1 {
		j.Verdict = inspection.Fail
		j.Reason = inspection.ReasonDefect
		j.Defects = []inspection.Defect{{ID: 1, Class: "open", Score: 0.9, Called: true, Verdict: inspection.Fail}}
	}
	return j, nil
}

type noImages struct{}

func (noImages) Keep(pipeline.PendingImage) {}

func onStore(t *testing.T, e engine) (*pipeline.Coordinator, *store.Store) {
	t.Helper()
	st, err := store.Open(
		t.Context(),
		store.Config{Dir: t.TempDir()},
		slog.New(slog.DiscardHandler),
		prometheus.NewRegistry(),
	)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = st.Close() })
	d, err := pipeline.New(pipeline.Default(), e, st, noImages{}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close(context.Background()) })
	return d, st
}

func job(seq uint64, image string, budget time.Duration) inspection.Job {
	now := time.Now()
	return inspection.Job{
		Frame: inspection.Frame{
			Key:     inspection.FrameKey{Line: "l", Station: "s", Camera: "c", Session: "01J", Seq: seq},
			Attempt: 1,
			Recipe:  "board",
			Image:   inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte(image))},
		},
		Recipe:   &inspection.Recipe{Name: "board", Revision: 1, Fallback: inspection.Review},
		Model:    inspection.ModelRef{Name: "m", Version: "1", Digest: "d"},
		Received: now,
		Deadline: now.Add(budget),
	}
}

// With the real store, many concurrent frames are each delivered three times and recorded once.
func TestCoordinatorWithRealStore(t *testing.T) {
	d, st := onStore(t, engine{})
	const frames = 100
	var work sync.WaitGroup
	for seq := uint64(1); seq <= frames; seq++ {
		for range 3 {
			work.Go(func() {
				a, err := d.Inspect(t.Context(), job(seq, "a", time.Minute))
				if want := []inspection.Verdict{inspection.Pass, inspection.Fail}[seq%2]; err != nil ||
					a.Verdict != want || !a.Recorded {
					t.Errorf("frame %d: %s, recorded %v, %v; want a recorded %s", seq, a.Verdict, a.Recorded, err, want)
				}
			})
		}
	}
	work.Wait()
	a, err := d.Inspect(t.Context(), job(2, "other", time.Minute))
	if err != nil || a.Verdict != inspection.Undetermined || a.Effective.Reason != inspection.ReasonConflict ||
		!a.Recorded {
		t.Errorf("another image under key 2: %+v, %v; want a recorded conflict", a.Effective, err)
	}
	err = d.Announce(t.Context(), job(4, "", 0).Frame.Key,
		inspection.Announcement{Verdict: inspection.Review, Source: inspection.SourceCamera, At: time.Now()}, false)
	if err != nil {
		t.Error(err)
	}
	gap := inspection.Gap{
		Key:    job(1, "", 0).Frame.Key,
		First:  99,
		Last:   103,
		Reason: "DROP_OLDEST",
		At:     time.Now(),
	}
	if err := d.RecordGap(t.Context(), gap); err != nil {
		t.Error(err)
	}
	page, err := st.List(t.Context(), inspection.Query{Limit: 1000, Ascending: true})
	if err != nil {
		t.Fatal(err)
	}
	if len(page.Results) != frames+1 {
		t.Errorf("%d results, want %d frames and one gap", len(page.Results), frames)
	}
	for _, r := range page.Results {
		want := []inspection.Verdict{inspection.Pass, inspection.Fail}[r.Frame.Key.Seq%2]
		judgements := 1
		switch seq := r.Frame.Key.Seq; {
		case seq == 2:
			want = inspection.Undetermined
			judgements = 2
		case seq == 4:
			want = inspection.Review
		case seq > frames:
			want = inspection.Undetermined
		}
		if r.Effective.Verdict != want || len(r.Judgements) != judgements {
			t.Errorf("frame %d: %s by %d judgements, want %s by %d",
				r.Frame.Key.Seq, r.Effective.Verdict, len(r.Judgements), want, judgements)
		}
	}
}

// The real store must keep every verdict about a frame. The test covers a fallback verdict, the model's late verdict,
// and a verdict that the camera reports before the frame arrives.
func TestEvidenceWithRealStore(t *testing.T) {
	e := engine{proceed: make(chan struct{})}
	d, st := onStore(t, e)
	late := job(1, "a", 200*time.Millisecond)
	late.Frame.Lot = "slow"
	a, err := d.Inspect(t.Context(), late)
	// Also accept ReasonNotRecorded, because the commit may be late on a busy machine.
	reason := a.Effective.Reason == inspection.ReasonDeadline ||
		a.Effective.Reason == inspection.ReasonNotRecorded && !a.Recorded
	if err != nil || a.Verdict != inspection.Review || !reason {
		t.Errorf("slow frame: %+v, recorded %v, %v; want the fallback", a.Effective, a.Recorded, err)
	}
	close(e.proceed)
	early := job(2, "a", time.Minute)
	err = d.Announce(t.Context(), early.Frame.Key,
		inspection.Announcement{Verdict: inspection.Review, Source: inspection.SourceCamera, At: time.Now()}, false)
	if err != nil {
		t.Fatal(err)
	}
	if a, err := d.Inspect(t.Context(), early); err != nil || a.Verdict != inspection.Review || !a.Recorded ||
		a.Repeated {
		t.Errorf("announced frame: %s, recorded %v, repeated %v, %v; want it judged, and REVIEW",
			a.Verdict, a.Recorded, a.Repeated, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	if err := d.Close(ctx); err != nil { // Close waits until the model's late verdict is stored.
		t.Fatal(err)
	}
	for seq, want := range map[uint64]string{1: "FAIL: primary REVIEW fallback, late FAIL model", 2: "REVIEW: primary PASS model"} {
		r, err := st.Lookup(t.Context(), job(seq, "", 0).Frame.Key)
		if err != nil {
			t.Fatal(err)
		}
		got := r.Effective.Verdict.String() + ":"
		for i, j := range r.Judgements {
			if i > 0 {
				got += ","
			}
			got += fmt.Sprintf(" %s %s %s", j.Kind, j.Verdict, j.Source)
		}
		if got != want {
			t.Errorf("frame %d: %s, want %s", seq, got, want)
		}
	}
}
