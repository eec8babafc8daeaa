package inspection

import (
	"strings"
	"testing"
)

func TestJudgeNeverSuppressesCalledDefects(t *testing.T) {
	logo := Candidate{Class: "logo", Score: 0.9, Box: Box{10, 10, 50, 50}}
	scratch := Candidate{Class: "scratch", Score: 0.85, Box: Box{10, 10, 50, 48}}
	for _, c := range []struct {
		name   string
		logo   ClassRule
		called string
		want   Verdict
	}{
		{"ignored", ClassRule{Ignore: true}, "scratch", Fail},
		{"below its threshold", ClassRule{ReviewAt: 0.95, RejectAt: 0.95}, "scratch", Fail},
		{"too small", ClassRule{ReviewAt: 0.5, RejectAt: 0.5, MinSizePx: 100}, "scratch", Fail},
		{"asks for less", ClassRule{ReviewAt: 0.5, RejectAt: 0.95}, "scratch", Fail},
		{"asks for as much", ClassRule{ReviewAt: 0.5, RejectAt: 0.5}, "logo", Fail},
	} {
		r := Recipe{
			Classes:       map[string]ClassRule{"logo": c.logo, "scratch": {ReviewAt: 0.5, RejectAt: 0.5}},
			MaxCandidates: 9,
			MaxDefects:    1,
			Image:         ImageLimits{Size: map[string]Size{"*": {}}},
		}
		got := r.Judge(Observation{
			Completed:     true,
			Facts:         &ImageFacts{},
			Candidates:    []Candidate{logo, scratch},
			CrossClassIoU: 0.45,
		})
		if got.Verdict != c.want || got.Reason != ReasonDefect || len(got.Defects) != 1 ||
			got.Defects[0].Class != c.called || !got.Defects[0].Called {
			t.Errorf("%s: got %v %s %+v, want %v for one %s",
				c.name, got.Verdict, got.Reason, got.Defects, c.want, c.called)
		}
	}
}

func TestJudgeDoesNotPassATruncatedCandidateList(t *testing.T) {
	r := Recipe{Classes: map[string]ClassRule{"logo": {Ignore: true}, "scratch": {ReviewAt: 0.5, RejectAt: 0.7}}}
	for _, c := range []struct {
		unlisted float64
		want     Verdict
	}{{0, Pass}, {0.4, Pass}, {0.5, Undetermined}, {0.8, Undetermined}} {
		got := r.Judge(Observation{
			Completed:       true,
			Facts:           &ImageFacts{},
			Candidates:      []Candidate{{Class: "logo", Score: 0.9, Box: Box{0, 0, 9, 9}}},
			TruncationScore: c.unlisted,
		})
		if got.Verdict != c.want || c.want != Pass &&
			(got.Reason != ReasonModelOutput || !strings.Contains(got.Detail, "scratch may be missing")) {
			t.Errorf("full down to %v: got %v %s %q, want %v", c.unlisted, got.Verdict, got.Reason, got.Detail, c.want)
		}
	}
}
