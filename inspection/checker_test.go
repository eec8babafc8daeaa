package inspection_test

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// answering is a Checker that always returns the same result.
type answering inspection.ToolResult

func (answering) Load(inspection.NetworkRuntime) error { return nil }
func (answering) Run(inspection.Crop) (any, error)     { return nil, nil }
func (a answering) Judge(inspection.Observation) inspection.ToolResult {
	return inspection.ToolResult(a)
}

func width(mm float64) []inspection.Value {
	return []inspection.Value{{Name: "width", Number: &mm, Unit: "mm", Min: new(3.9), Max: new(4.1)}}
}

func TestJudgeAppliesTheResultOfAnyKind(t *testing.T) {
	const noResult = "UNDETERMINED MODEL_OUTPUT"
	for name, c := range map[string]struct {
		checker inspection.Checker
		serial  inspection.IdentityUse
		want    string
	}{
		"no kind":         {want: noResult},
		"an empty result": {checker: answering{}, want: noResult},
		"at min":          {checker: answering{Values: width(3.9)}, want: "PASS"},
		"at max":          {checker: answering{Values: width(4.1)}, want: "PASS"},
		"below":           {checker: answering{Values: width(3.89)}, want: "FAIL DEFECT serial/below_limit@mark"},
		"above":           {checker: answering{Values: width(4.11)}, want: "FAIL DEFECT serial/above_limit@mark"},
		"NaN":             {checker: answering{Values: width(math.NaN())}, want: noResult},
		"only a limit":    {checker: answering{Values: []inspection.Value{{Min: new(1.0)}}}, want: noResult},
		"partly measured": {
			checker: answering{Values: width(4), Undetermined: "no edge"},
			want:    "UNDETERMINED IMAGE_LIMITS",
		},
		"a defect": {
			checker: answering{Defects: []inspection.RegionDefect{{Class: "burr"}}},
			want:    "FAIL DEFECT serial/burr@mark",
		},
		"doubt": {
			checker: answering{Defects: []inspection.RegionDefect{{Class: "smear", Review: true}}},
			want:    "REVIEW DEFECT serial/smear@mark",
		},
		"no reading": {answering{Values: width(4)}, inspection.IdentityMatches, noResult},
		"no serial":  {answering{Reading: &inspection.CodeReading{}}, inspection.IdentitySets, noResult},
		"a serial that was not announced": {
			answering{Reading: &inspection.CodeReading{Serial: "A"}},
			inspection.IdentityMatches,
			"FAIL DEFECT serial/code_mismatch@mark",
		},
	} {
		r := parseTools(t)
		r.Tools["serial"] = inspection.Tool{Checker: c.checker, Identity: inspection.IdentityRule{Serial: c.serial}}
		ruling := r.Judge(goodPump("bottom", nil))
		if got := summary(ruling); got != c.want || ruling.Regions[0].Verdict != ruling.Verdict {
			t.Errorf("%s: got %s with %+v, want %s", name, got, ruling.Regions, c.want)
		}
		if _, err := json.Marshal(ruling.Regions); err != nil {
			t.Errorf("%s cannot be recorded: %v", name, err)
		}
	}
}

func TestImageOfAnotherSizeGivesNoValue(t *testing.T) {
	r := parseTools(t)
	r.Tools["serial"] = inspection.Tool{Checker: answering{Values: width(9)}}
	o := goodPump("bottom", nil)
	o.Facts.Width *= 2
	if got := r.Judge(o); got.Verdict != inspection.Undetermined || got.Regions[0].Values != nil {
		t.Errorf("got %s with %v, want UNDETERMINED without values", summary(got), got.Regions[0].Values)
	}
}

// echoing is a fake Checker that returns Observation.Marking as text, so that a test can see what the Checker received.
type echoing struct{ answering }

func (echoing) Judge(o inspection.Observation) inspection.ToolResult {
	text := fmt.Sprint(o.Marking.Identity, !o.Marking.Time.IsZero(), o.Marking.AnyIfUnknown)
	return inspection.ToolResult{Values: []inspection.Value{{Text: text}}}
}

func TestOnlyAChallengePartMayHaveAnyLotAndDate(t *testing.T) {
	r := parseTools(t)
	r.Tools["serial"] = inspection.Tool{Checker: echoing{}}
	r.Challenge = &inspection.Challenge{
		Parts: []inspection.ChallengePart{{Serial: "G"}, {Serial: "B", Bad: true, Region: "mark"}},
	}
	for serial, want := range map[string]string{"P": "{P L7} true false", "G": "{G } false true", "B": "{B L7} true false"} {
		o := goodPump("bottom", nil)
		o.Stated = inspection.Identity{Serial: serial, Lot: "L7"}
		o.Marking.Time = time.Now()
		if got := r.Judge(o).Regions[0].Values[0].Text; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
