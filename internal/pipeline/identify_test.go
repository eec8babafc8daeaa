package pipeline

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

var marked = inspection.Recipe{
	Name:     "board",
	Fallback: inspection.Review,
	Budget:   budget,
	Tools: map[string]inspection.Tool{
		"serial": {Identity: inspection.IdentityRule{Serial: inspection.IdentitySets}},
	},
	Regions: []inspection.Region{{Name: "mark", Tool: "serial"}},
}

// reading returns a fake engine that finds a defect and reads a barcode after the given delay. If `drops` is true, it
// refuses a frame that would miss its deadline, as the real engine does.
func reading(takes time.Duration, drops bool) *fakeEngine {
	return &fakeEngine{judge: func(job inspection.Job) (time.Duration, inspection.Judgement, error) {
		if drops && time.Until(job.Deadline) < takes {
			return 0, inspection.Judgement{}, inspection.ErrDeadline
		}
		j := modelReturns(job, inspection.Fail)
		j.Codes = []inspection.CodeReading{{Serial: "READ", Lot: "LOT"}}
		return takes, j, nil
	}}
}

func TestFrameIsRecordedUnderItsCode(t *testing.T) {
	for name, c := range map[string]struct {
		engine       *fakeEngine
		stated, want string
		inTime       bool // inTime is the expected value of Answer.Recorded.
		judged       bool
	}{
		"in time":               {reading(0, false), "", "READ", true, true},
		"instead of a no-read":  {reading(0, false), "NOREAD", "READ", true, true},
		"announced":             {reading(0, false), "PLC", "PLC", true, true},
		"late":                  {reading(3*budget, false), "", "READ", false, true},
		"dropped by the engine": {reading(3*budget, true), "", "READ", false, true},
		"late, but announced":   {reading(3*budget, false), "PLC", "PLC", true, true},
		"never judged":          {reading(time.Hour, true), "", "", true, false},
		"the engine hangs":      {reading(2*IdentifyTimeout, false), "", "", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, c.engine, nil, func(t *testing.T, b *fixture) {
				job := newJob(1, "a")
				job.Recipe = &marked
				job.Frame.Serial = c.stated
				if a := b.inspect(t, job); a.Recorded != c.inTime || a.Verdict == inspection.Pass {
					t.Errorf("answer %s, recorded %v; want recorded %v", a.Verdict, a.Recorded, c.inTime)
				}
				time.Sleep(time.Minute) // Advance virtual time until all background work has finished.
				r := b.store.result(t, job.Frame.Key)
				if r.Frame.Serial != c.want || c.want == "READ" && r.Frame.Lot != "LOT" {
					t.Errorf("recorded under serial %q and lot %q, want %q", r.Frame.Serial, r.Frame.Lot, c.want)
				}
				if last := r.Judgements[len(r.Judgements)-1]; last.CallsDefect() != c.judged {
					t.Errorf("last judgement %+v, want a defect: %v", last, c.judged)
				}
			})
		})
	}
}

// A serial that was read from the image must be kept even if the inspection timed out. Here the result is ready and
// IdentifyTimeout has also expired, so a select could pick either. The test uses real time to provoke that race.
func TestFallbackKeepsItsCode(t *testing.T) {
	answered := make(chan struct{})
	close(answered)
	f := &inFlightFrame{identified: make(chan struct{}), inspectorDone: answered}
	f.job.Received = time.Now().Add(-2 * IdentifyTimeout)
	j := inspection.ErrorJudgement(f.job, inspection.ErrDeadline, "n", time.Now())
	j.Codes = []inspection.CodeReading{{Serial: "READ"}}
	f.inspectorResult.judgement = j
	for range 32 {
		if read, _ := new(Coordinator).identify(f, &j, nil); read.Serial != "READ" {
			t.Fatalf("got serial %q, want READ", read.Serial)
		}
	}
}

// Until a new frame's barcode has been read, the frame could show any part. So meanwhile, the interlock must not pass a
// part at that station on the strength of an earlier result.
func TestInterlockSeesAFrameBeforeItsCodeIsRead(t *testing.T) {
	diskFull := func(_ *Config, s *memStore) {
		s.commit = func([]inspection.Entry) (time.Duration, error) { return 0, inspection.ErrDiskFull }
	}
	withFixture(t, reading(3*budget, true), diskFull, func(t *testing.T, b *fixture) {
		job := newJob(1, "a")
		job.Recipe = &marked
		b.inspect(t, job)
		for _, c := range []struct {
			station, serial string
			want            bool
			after           time.Duration
		}{{"other", "READ", false, budget}, {"s", "READ", true, 3 * budget}, {"s", "OTHER", false, 3 * budget}} {
			at, err := b.Unrecorded(t.Context(), "l", c.station, c.serial)
			if took := time.Since(job.Received); err != nil || at.IsZero() == c.want || took > c.after {
				t.Errorf("%+v: got %v, %v after %v", c, at, err, took)
			}
		}
	})
}
