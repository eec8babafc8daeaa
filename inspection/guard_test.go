package inspection

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestTheGuardIsADetailOfTheCause(t *testing.T) {
	r := boardRecipe()
	r.Reference.Align = AlignRigid
	flipped := fmt.Errorf("%w: %w", ErrNotLocated, GuardErrorf(GuardFlipped, "it lies flipped"))
	for want, o := range map[string]Observation{
		"NOT_LOCATED map[]":                     {},
		"NOT_LOCATED map[guard:LOCATE_FLIPPED]": {NotLocated: flipped},
		"WRONG_SHAPE map[guard:SHAPE_TOO_LONG]": {Misshapen: GuardErrorf(GuardTooLong, "the part is too long")},
	} {
		o.Completed = true
		o.Compared = true
		o.Facts = observationOf().Facts
		if o.Misshapen != nil {
			o.Facts.Pose = &Pose{}
		}
		cause := r.Judge(o).Cause
		if got := fmt.Sprintf("%s %v", cause.Code, cause.Params); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAPartIsMisshapenWhateverTheCauseAndTheWords(t *testing.T) {
	r := boardRecipe()
	r.Image = LimitsFor([]ImageFacts{*observationOf().Facts}, r.ImageNeeds())
	o := observationOf()
	o.Facts.Mean = 12
	for _, o.Misshapen = range []error{errors.New("other words"), nil} {
		j := r.Judge(o).Judgement(Job{Recipe: r}, "", o.Facts, Timings{}, time.Time{})
		if j.Cause.Code != CauseTooDark || j.Misshapen() != (o.Misshapen != nil) {
			t.Errorf("error %v: got the cause %s, and misshapen is %v", o.Misshapen, j.Cause.Code, j.Misshapen())
		}
	}
}
