package text

import (
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

func TestPrintedExpiryOfTheLot(t *testing.T) {
	tool := tooltest.Recipe(t, `text: {expect: "EXP {date}", date_format: YYYY MMM DD, date_from: job_order, `+
		`month_names: [JA, FE, MR, AL, MA, JN, JL, AU, SE, OC, NO, DE], model: text-0}`).Tools["t"].Checker
	for marking, want := range map[inspection.Marking]string{
		{Expiry: "2027-04-12"}: "",
		{Expiry: "2027-08-12"}: inspection.ClassLotOrDate,
		{Time: tenthOfMarch}:   "EXPIRY_UNKNOWN",
		{AnyIfUnknown: true}:   "",
	} {
		r := tool.Judge(inspection.Observation{Output: latticeOf("EXP 2027 AL 12", 1), Marking: marking})
		got := string(r.Cause)
		for _, d := range r.Defects {
			got += d.Class
		}
		if got != want {
			t.Errorf("%+v: got %q, want %q", marking, got, want)
		}
	}
}

func TestAMonthNameIsKnownDespiteItsAccentOrAZero(t *testing.T) {
	var learned template
	learned.learn("EXP 14 A0ÛT 2028", inspection.GoodPart{Time: tenthOfMarch})
	nextDay := inspection.Marking{Time: tenthOfMarch.AddDate(0, 0, 1)}
	for line, want := range map[string]bool{"EXP 15 AOÚT 2028": true, "EXP 15 AOUT 2028": true, "EXP 15 OCT 2028": false} {
		if got := learned.allows(nextDay, line); got != want {
			t.Errorf("%s: got %v, want %v", line, got, want)
		}
	}
}
