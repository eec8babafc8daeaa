package pipeline

import (
	"errors"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// A camera that keeps sending the same image must be detected across a node restart. Images that equal the last stored
// image are marked as repeated, until a different image arrives.
func TestCameraFrozenBeforeTheStartIsDetected(t *testing.T) {
	refusing := board
	refusing.Image.RefuseRepeated = true
	repeated := map[uint64]bool{}
	engine := &fakeEngine{judge: func(job inspection.Job) (time.Duration, inspection.Judgement, error) {
		repeated[job.Frame.Key.Seq] = job.Repeated
		return 0, modelReturns(job, inspection.Pass), nil
	}}
	before := xxh128Of(inspection.NewBuffer(nil, []byte("a")))
	last := func() (string, error) { return "", errors.New("the disk is gone") }
	withFixture(
		t,
		engine,
		func(_ *Config, s *memStore) { s.last = func() (string, error) { return last() } },
		func(t *testing.T, b *fixture) {
			send := func(seq uint64, image string) inspection.Answer {
				job := newJob(seq, image)
				job.Recipe = &refusing
				return b.inspect(t, job)
			}
			if a := send(1, "a"); a.Verdict == inspection.Pass || len(repeated) != 0 {
				t.Errorf("nobody knows whether the camera is frozen: got %v", a.Verdict)
			}
			last = func() (string, error) { return before, nil }
			for i, image := range []string{"a", "a", "b", "a"} {
				send(uint64(i+2), image)
			}
			if !repeated[2] || !repeated[3] || repeated[4] || repeated[5] {
				t.Errorf("got %v, want frames 2 and 3 to be repeated", repeated)
			}
		},
	)
}

func TestFallbackReportsRepeatedImage(t *testing.T) {
	engine := &fakeEngine{judge: func(inspection.Job) (time.Duration, inspection.Judgement, error) {
		return 0, inspection.Judgement{}, inspection.ErrOverloaded
	}}
	withFixture(t, engine, func(*Config, *memStore) {}, func(t *testing.T, b *fixture) {
		reviewing := board
		reviewing.Fallback = inspection.Review
		job := newJob(1, "a")
		job.Recipe = &reviewing
		job.Repeated = true
		a := b.inspect(t, job)
		if a.Verdict != inspection.Undetermined || a.Effective.Reason != inspection.ReasonRepeatedImage {
			t.Errorf("got %s %s, want UNDETERMINED %s", a.Verdict, a.Effective.Reason, inspection.ReasonRepeatedImage)
		}
	})
}
