package code

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

const gs1Expiry = "\x1d010401234567890117"

func TestProposedDatesAreRightLater(t *testing.T) {
	testenv.Need(t, Load())
	for _, c := range []struct {
		first, right, wrong string
		daysLater           int
	}{
		{gs1Expiry + "280331", gs1Expiry + "280331", gs1Expiry + "280401", 1},
		{"BB/MA 2027 AL 14", "BB/MA 2027 AL 15", "BB/MA 2027 AL 14", 1},
		{"EXP 10 MARS 2027", "EXP 10 AVR 2027", "EXP 10 APR 2027", 31},
	} {
		tool, err := label(t, codetest.Mark{Text: c.first}).Propose(t, wholeLabel, "code: {format: datamatrix}")
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]inspection.Verdict{c.right: inspection.Pass, c.wrong: inspection.Fail} {
			f := label(t, codetest.Mark{Text: text})
			f.Time = f.Time.AddDate(0, 0, c.daysLater)
			f.Judge(t, wholeLabel, tool).Want(t, want, "")
		}
	}
}

func TestExpiryOfTheLot(t *testing.T) {
	testenv.Need(t, Load())
	const tool = "code: {format: datamatrix, date_from: job_order}"
	f := label(t, codetest.Mark{Text: gs1Expiry + "300517" + "11260309"})
	f.Judge(t, wholeLabel, tool).Want(t, inspection.Undetermined, "no expiry")

	file := f
	file.IsFile = true
	file.Judge(t, wholeLabel, tool).Want(t, inspection.Pass, "")
	file.Judge(t, wholeLabel, "code: {format: datamatrix, date_from: job_order, date2: {offset_days: 0}}").
		Want(t, inspection.Fail, "260310")

	f.Time = time.Time{} // The lot's expiry needs no clock.
	f.Expiry = "2030-05-17"
	f.Judge(t, wholeLabel, tool).Want(t, inspection.Pass, "")
	f.Expiry = "2030-05-18"
	f.Judge(t, wholeLabel, tool).Want(t, inspection.Fail, `expected "300518"`)
}

func TestWrongMonthNamesAreRefused(t *testing.T) {
	const eleven = "code: {format: qr, month_names: [1, 2, 3, 4, 5, 6, 7, 8, 9, OC, NO"
	for rest, want := range map[string]string{
		"], date_format: YYMMM}":       "it has 11 names",
		", oc], date_format: YYMMM}":   "names two months",
		", '-'], date_format: YYMMM}":  "is not a name",
		", [DE]], date_format: YYMMM}": "is not text",
		", DE]}":                       "write MMM",
	} {
		tooltest.WantRefused(t, eleven+rest, want)
	}
}
