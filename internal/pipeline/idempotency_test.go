package pipeline

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func newCall(image string) inspection.Job {
	job := newJob(1, image)
	job.Frame.Key = job.Frame.Key.CameraName().CallKey("key")
	job.Frame.Serial = "SN1"
	job.HasIdempotencyKey = true
	return job
}

func TestReusedIdempotencyKeyIsRefusedAndChangesNothing(t *testing.T) {
	for name, change := range map[string]func(first, second *inspection.Frame){
		"another image":  func(_, f *inspection.Frame) { f.Image = newCall("b").Frame.Image },
		"another serial": func(_, f *inspection.Frame) { f.Serial = "SN2" },
		"another recipe": func(_, f *inspection.Frame) { f.Recipe = "other" },
		"not simulated":  func(f, _ *inspection.Frame) { f.Simulated = true },
	} {
		withFixture(t, after(budget/4, inspection.Pass), nil, func(t *testing.T, b *fixture) {
			first, second := newCall("a"), newCall("a")
			change(&first.Frame, &second.Frame)
			go func() { _, _ = b.Inspect(t.Context(), first) }()
			synctest.Wait()
			// The first try gives up while the key is in flight, the second outlasts it, and the third finds the
			// record.
			for _, patience := range []time.Duration{budget / 10, budget, budget} {
				second.Deadline = time.Now().Add(patience)
				if got, err := b.Inspect(t.Context(), second); !errors.Is(err, inspection.ErrExists) {
					t.Errorf("%s: got %v and %v, want ErrExists", name, got.Verdict, err)
				}
			}
			check(t, "a true repeat after "+name, b.inspect(t, first),
				answer{inspection.Pass, inspection.SourceModel, inspection.ReasonNone, true, true})
		})
	}
}

func TestCallThatLosesTheRaceForItsKeyIsRefused(t *testing.T) {
	shared := func(c *Config, _ *memStore) { c.SharedStore = true }
	withFixture(t, after(budget/4, inspection.Pass), shared, func(t *testing.T, b *fixture) {
		rival := newCall("a").Frame
		rival.Serial = "SN2"
		time.AfterFunc(budget/8, func() { // Another node commits while this node is judging.
			entry := inspection.Entry{Key: rival.Key, Frame: &rival, Judgement: &inspection.Judgement{}}
			_ = b.store.Commit(t.Context(), []inspection.Entry{entry})
		})
		if got, err := b.Inspect(t.Context(), newCall("a")); !errors.Is(err, inspection.ErrExists) {
			t.Errorf("got %v and %v, want ErrExists", got.Verdict, err)
		}
		b.store.doubles-- // The fixture expects no second commit of a key, but two nodes do make one.
	})
}
