package printed

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func noon(day string) time.Time {
	at, _ := time.Parse(time.DateTime, day+" 12:00:00")
	return at
}

// learn proposes the dates for a line. It returns the kinds of the questions that follow those about the numbers.
func (d *Dates) learn(line, today string, answers map[string]string) (asked string) {
	good := inspection.GoodPart{Time: noon(today), Interview: &inspection.Interview{Answers: answers}}
	d.Ask(good, line, d.FindNumbers(line, good.Time), func(piece, _ string) string { return piece })
	for _, q := range good.Interview.Questions {
		if q.Kind != inspection.QuestionNumber {
			asked += string(q.Kind)
		}
	}
	return asked
}

func TestProposedDateIsRightOnALaterDay(t *testing.T) {
	const german = "JAN FEB MRZ APR MAI JUN JUL AUG SEP OKT NOV DEZ"
	for _, c := range []struct{ line, today, answer, asked, later, want string }{
		{"2029-01-31", "2027-01-01", "", "date_rule", "2027-01-02", "2029-01-31"},
		{"2028-01-31", "2027-01-31", "", "date_rule", "2027-02-01", "2028-02-29"},
		{"2027-07-01", "2027-01-20", "", "date_rule", "2027-08-31", "2028-02-01"},
		{"2029-01-31", "2027-01-01", "daily", "date_rule", "2027-01-02", "2029-02-01"},
		{"2029-01-31", "2027-01-01", "job_order", "date_rule", "2027-01-02", "2030-05-17"},
		{"2027-01-31", "2027-01-31", "", "date_rule", "2027-02-01", "2027-02-01"},
		{"2027-01-01", "2027-01-02", "", "date_rule", "2027-01-09", "2027-01-08"},
		{"EXP 01/2029", "2027-01-01", "", "date_rule", "2027-02-02", "02/2029"},
		{"BB/MA 2027 AL 14", "2027-01-14", "", "", "2027-02-15", "2027 MA 15"},
		{"28 AL 27", "2027-01-27", "", "", "2027-02-15", "28 MA 15"},
		{"EXP 2028 AL", "2027-01-27", "", "date_rule", "2027-02-15", "2028 MA"},
		{"27 APR 28", "2027-01-27", "", "month_names", "2027-02-15", "15 MAY 28"},
		{"14 NOV 2027", "2027-01-14", german, "month_names", "2027-02-15", "15 DEZ 2027"},
		{"14. Mär 2027", "2027-01-14", "", "", "2027-08-15", "15. OKT 2027"},
		{"14 JUIL 2027", "2027-01-14", "", "", "2027-02-15", "15 AOÛT 2027"},
		{"14 NOV 2027 14 DIC 2027", "2027-11-14", "", "", "2028-01-15", "15 ENE 2028"},
		{"LINE NO 27, CASE 28, CHICAGO 29, DE 2027, 27AL12", "2027-01-14", "", "", "2027-01-14", ""},
	} {
		d := Dates{ShortMonth: "overflow"}
		asked := d.learn(c.line, c.today, map[string]string{"rule:0:" + c.line: c.answer, "months:NOV": c.answer})
		got := d.At(inspection.Marking{Time: noon(c.later), Expiry: "2030-05-17"})[0][0]
		if got != c.want || asked != c.asked {
			t.Errorf("%+v: got %q after the questions %q", c, got, asked)
		}
	}
}

func TestProposingAgainKeepsTheUsersChoices(t *testing.T) {
	want := Dates{
		Fields:     [2]Date{{Format: "DD MMM YYYY", FromOrder: true}},
		monthNames: listOf("GEN FEB MAR APR MAG GIU LUG AGO SET OTT NOV DIC"),
	}
	for _, line := range []string{"14 GIU 2028", "30 NOV 2028"} {
		got := want
		if got.learn(line, "2027-01-02", nil); got != want {
			t.Errorf("%s: got %+v, want %+v", line, got, want)
		}
	}
}

func TestProposingAgainGivesEachDateItsOwnRule(t *testing.T) {
	expiry, sellBy := Date{Format: "YYYY-MM-DD", FromOrder: true}, Date{Format: "YYYY-MM-DD", Days: 88}
	d := Dates{Fields: [2]Date{expiry, sellBy}}
	if d.learn("2027-03-31 EXP 2029-05-17", "2027-01-02", nil); d.Fields != [2]Date{sellBy, expiry} {
		t.Errorf("got %+v, want the same rules in the order of the line", d.Fields)
	}
}

func TestOnlyTheDateOfTheDayChangesAtMidnight(t *testing.T) {
	d := Dates{Grace: time.Minute}
	d.Fields = [2]Date{{Format: "YYMMDD", RoundTo: monthEnd}, {Format: "YYMMDD", FromOrder: true}}
	m := inspection.Marking{Time: noon("2027-01-31").Add(12 * time.Hour), Expiry: "2030-05-17"}
	if got := fmt.Sprint(d.At(m)); got != "[[270131 300517] [270228 300517]]" {
		t.Errorf("got %s", got)
	}
	m.Expiry = ""
	if got := d.Unknown(m).Text; !strings.Contains(got, "no expiry") {
		t.Errorf("got %q, want the missing expiry as the reason", got)
	}
}
