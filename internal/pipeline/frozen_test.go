package pipeline

import (
	"errors"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// A frame whose predecessor the node has not seen, as after a restart, is compared with the last recorded image.
func TestCameraFrozenBeforeTheStartIsDetected(t *testing.T) {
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
				job.Sighting.FollowsUnseen = seq < 5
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

func TestFallbackReportsAnImageThatOnlyTheStoreKnows(t *testing.T) {
	engine := &fakeEngine{judge: func(inspection.Job) (time.Duration, inspection.Judgement, error) {
		return 0, inspection.Judgement{}, inspection.ErrOverloaded
	}}
	recorded := func(_ *Config, s *memStore) {
		s.last = func() (string, error) { return xxh128Of(inspection.NewBuffer(nil, []byte("a"))), nil }
	}
	withFixture(t, engine, recorded, func(t *testing.T, b *fixture) {
		job := newJob(1, "a")
		job.Sighting.FollowsUnseen = true
		if a := b.inspect(t, job); a.Effective.Reason != inspection.ReasonRepeatedImage {
			t.Errorf("got %s %s, want %s", a.Verdict, a.Effective.Reason, inspection.ReasonRepeatedImage)
		}
	})
}

// A PLC's request gives the frame its serial after the camera has sent it.
func TestOnlyTheSendersSerialMayRepeatItsImage(t *testing.T) {
	var repeated bool
	engine := &fakeEngine{judge: func(job inspection.Job) (time.Duration, inspection.Judgement, error) {
		repeated = job.Repeated
		return 0, modelReturns(job, inspection.Pass), nil
	}}
	withFixture(t, engine, func(*Config, *memStore) {}, func(t *testing.T, b *fixture) {
		for i, stated := range []string{"SN1", "", "latest"} {
			job := newJob(uint64(i+1), "a")
			job.Frame.Serial = "SN1"
			job.Repeated = true
			job.Sighting = inspection.Sighting{Serial: stated, SameAsFirst: true}
			if b.inspect(t, job); repeated != (stated != "SN1") {
				t.Errorf("the sender stated %q for SN1: got repeated %v", stated, repeated)
			}
		}
	})
}
