package text

import (
	"fmt"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

var tenthOfMarch = time.Date(2026, time.March, 10, 14, 0, 0, 0, time.UTC)

func TestProposedLineIsLiteralUntilItIsFreed(t *testing.T) {
	type answers = map[string]string
	for _, c := range []struct {
		line        string
		answers     answers
		want, wrong string
	}{
		{"MADE IN CANADA", nil, "MADE IN CANADA", "MADE IN CHINA"},
		{"IBUPROFEN 200 MG", nil, "IBUPROFEN 200 MG", "IBUPROFEN 800 MG"},
		{"IBUPROFEN 200 MG", answers{"0:651": "digits"}, "IBUPROFEN 200 MG", "IBUPROFEN 800 MG"},
		{"EUR 10.30 260401", nil, "EUR 10.30 260401", "EUR 10.30 260402"},
		{"LOT 20260310", nil, "LOT 20260310", "LOT 20260311"},
		{"ISO 05/2016", nil, "ISO 05/2016", "ISO 06/2016"},
		{"EXP 20.03.2026", nil, "EXP {date} {DD.MM.YYYY 0 10}", "EXP 21.03.2026"},
		{"EXP 260331", nil, "EXP {date} {YYMMDD 0 21}", "EXP 250514"},
		{"EXP20260311", nil, "EXP{date} {YYYYMMDD 0 1}", "EXP20260312"},
		{"BEST BY MAR 10 2027", nil, "BEST BY {date} {MMM DD YYYY 12 0}", "BEST BY MAY 10 2027"},
		{"M 10.03.26 E 10.03.28", nil, "M {date} E {date2} {DD.MM.YY 0 0} {DD.MM.YY 24 0}", "M 10.03.26 E 10.03.36"},
		{"04/03/26 LOT 651", nil, "{date} LOT 651 {DD/MM/YY 0 -6}", "04/03/26 LOT 652"},
		{"04/03/26 LOT 651", answers{"0:04/03/26": "MM/DD/YY", "1:651": "lot"}, "{date} LOT {lot} {MM/DD/YY 0 24}", "04/03/26 LOT"},
		{"P112104 09/27", answers{"0:P112104": "lot", "1:09/27": "MM/YY"}, "{lot} {date} {MM/YY 18 0}", "P112104 09/28"},
		{"M012 19:12", answers{"0:M012": "digits", "1:19:12": "digits"}, "M{digits:3} {time}", "N012 19:12"},
		{"S/N: ABCD", answers{"0:ABCD": "serial"}, "S/N: {serial}", "S/N:"},
		{"LOT4711 A7", answers{"0:4711": "lot"}, "LOT{lot} A7", "LOT4711 A8"},
	} {
		var learned template
		learned.learn(
			c.line,
			inspection.GoodPart{Time: tenthOfMarch, Interview: &inspection.Interview{Answers: c.answers}},
		)
		got := learned.line
		for _, date := range learned.dates.Fields {
			if date.Format != "" {
				got += fmt.Sprintf(" {%s %d %d}", date.Format, date.Months, date.Days)
			}
		}
		marking := inspection.Marking{Time: tenthOfMarch}
		if got != c.want || !learned.allows(marking, c.line) || learned.allows(marking, c.wrong) {
			t.Errorf("%s: got %s, want %s, which allows the line but not %s", c.line, got, c.want, c.wrong)
		}
	}
}

func TestUserIsAskedIfDayAndMonthCouldBeSwapped(t *testing.T) {
	var interview inspection.Interview
	new(template).learn("200 MG 05.04.2026", inspection.GoodPart{Time: tenthOfMarch, Interview: &interview})
	got := ""
	for _, q := range interview.Questions {
		got += q.Subject + "? "
		for _, option := range q.Options {
			got += option.ID + option.Date + " "
		}
	}
	want := "200? fixed lot serial digits 05.04.2026? DD.MM.YYYY2026-04-05 MM.DD.YYYY2026-05-04 fixed lot serial digits "
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
