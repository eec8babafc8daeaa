package inspection

import (
	"fmt"
	"testing"
	"time"
)

func TestCauseNamesTheFirstFaultOfAnImage(t *testing.T) {
	r := boardRecipe()
	r.Image = LimitsFor([]ImageFacts{*observationOf().Facts}, r.ImageNeeds())
	for _, c := range []struct {
		width                     int
		mean, contrast, sharpness float64
		want                      string
	}{
		{640, 120, 50, 300, " map[]"},
		{640, 120, 50, 7, "BLURRED map[limit:90 value:7]"},
		{640, 120, 5, 7, "LOW_CONTRAST map[limit:25 value:5]"},
		{640, 12.3456, 5, 7, "TOO_DARK map[limit:78 value:12.35]"},
		{640, 250, 5, 7, "TOO_BRIGHT map[limit:180 value:250]"},
		{320, 12, 5, 7, "IMAGE_SIZE map[expected:640 x 640 px size:320 x 640 px]"},
	} {
		// A defect must not hide the cause.
		for _, o := range []Observation{observationOf(), observationOf(at("short", 0.9))} {
			o.Facts = &ImageFacts{Width: c.width, Height: 640, Mean: c.mean}
			o.Facts.Contrast = c.contrast
			o.Facts.Sharpness = c.sharpness
			cause := r.Judge(o).Judgement(Job{Recipe: r}, "", o.Facts, Timings{}, time.Time{}).Cause
			if got := fmt.Sprintf("%s %v", cause.Code, cause.Params); got != c.want {
				t.Errorf("%+v: got %s, want %s", o.Facts, got, c.want)
			}
		}
	}
}

func TestSummaryHasTheThresholdAndTheCause(t *testing.T) {
	r := boardRecipe()
	job := Job{Recipe: r}
	for score, want := range map[float64]float64{0.9: 0.6, 0.4: 0.3} {
		called := r.Judge(observationOf(at("short", score))).Judgement(job, "", nil, Timings{}, time.Time{})
		late := FallbackJudgement(job, ReasonDeadline, "", "", time.Time{})
		frames := []Result{{Judgements: []Judgement{called}}, {Judgements: []Judgement{late}}}
		s := SummarizePart(frames, r, func(RecipeRef) *Recipe { return r })
		if s.Worst.Score != score || s.Threshold != want || s.Cause.Code != "DEADLINE" {
			t.Errorf("got %+v, want the score %v, the threshold %v and DEADLINE", s, score, want)
		}
	}
}
