package text

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

func checkerWith(t *testing.T, keys string) checker {
	t.Helper()
	return tooltest.Recipe(t, "text: {model_dir: /m, "+keys+"}").Tools["t"].Checker.(checker)
}

func TestSignsOfFixedNumbers(t *testing.T) {
	for _, k := range []struct{ expect, right, wrong string }{
		{"1.5 MG", "1.5 MG|1,5MG.|1·5. M-G", "15 MG|1-5 MG|1:5 MG|-1.5 MG|.15 MG"},
		{"15 MG", "15 MG|1 5 MG", "1.5 MG|1,5 MG|.15 MG|+15 MG"},
		{"AT -18 C", "AT −18 C", "AT 18 C|AT +18 C|AT ±18 C"},
		{"AGE 3+", "AGE 3+", "AGE 3|AGE 3-"},
		{"TAB .5", "TAB ,5", "TAB 5"},
		{"NO. 5", "NO 5|NO.5", "NO. .5"},
		{"DOSE: 5", "DOSE 5|DOSE. 5|DOSE:5", "DOSE: .5"},
		{"2.5-10 ML", "2,5-10 ML", "25-10 ML|2.510 ML"},
		{"10/25 MG", "10/25 MG|10 25 MG", "10/2.5 MG|10.25 MG"},
		{"CALAMAR -18", "CALAMAR -18", "CALAMAR 18"},
		{"12-OKT-2029", "12 OKT 2029", "1.2 OKT 2029"},
		{"{date} 12", "10.03.26. 12|100326 12", "10.03.26. -12"},
		{"10.25 G", "10.25 G", "1025 G|102.5 G"},
		{"1.{digits:2} KG", "1.25 KG", "125 KG"},
		{"{lot} 0.5 L", "A-7 0.5 L|A7 0,5 L", "A7 05 L|A7 -0.5 L"},
		{"2.5 G {date}", "2.5 G 100326|2.5 G 10-03-26", "25 G 10.03.26"},
		{"2.5 G 23.06.2029 2030-01", "2.5 G 2306-2029 2030.01", "25 G 23.06.2029 2030-01"},
		{"DEC-28-2021 5 G", "DEC 28 2021 5 G", "DEC-28-2021 .5 G"},
	} {
		keys := fmt.Sprintf("expect: %q", k.expect)
		if strings.Contains(keys, "{date}") {
			keys += ", date_format: DD.MM.YY."
		}
		strict, lax := checkerWith(t, keys+", verify_signs: true"), checkerWith(t, keys+", verify_signs: false")
		known := inspection.Marking{Identity: inspection.Identity{Lot: "A.7"}, Time: tenthOfMarch}
		for _, marking := range []inspection.Marking{known, {AnyIfUnknown: true}} {
			for lines, want := range map[string]bool{k.right: true, k.wrong: false} {
				for line := range strings.SplitSeq(lines, "|") {
					o := inspection.Observation{Output: latticeOf(line, 1), Marking: marking}
					if r := strict.Judge(o); r.Undetermined != "" || (r.Defects == nil) != want {
						t.Errorf("%s as %s: got %+v, want it to pass: %v", line, k.expect, r, want)
					}
					if lax.Judge(o).Defects != nil {
						t.Errorf("%s no longer passes as %s with the key switched off", line, k.expect)
					}
				}
			}
		}
	}
}

func TestSignsAreVerifiedByDefaultIfANumberHasOne(t *testing.T) {
	for lines, want := range map[string]bool{
		"1.5 MG|1,5 MG|TAB .5|-18|AT −18 C|AT - 18|TEMP-18 C|温度-18|T:-18|AGE 3+|5 ±1|1.{digits:2} KG|" +
			"23.06.2029 2.5 G": true,
		"15 MG|LOT-4725|NO.5|NO. 5|5-10|15 MG.|12:30|{lot}-12|23.06.2029|2029-06-23|EXP 06.2029|12-OKT-2029|" +
			"DEC.28.2021|{digits:2}.{digits:2}.26": false,
	} {
		for line := range strings.SplitSeq(lines, "|") {
			if got := checkerWith(t, fmt.Sprintf("expect: %q", line)).verifySigns; got != want {
				t.Errorf("%s: got %v, want %v", line, got, want)
			}
		}
	}
	o := inspection.Observation{Output: latticeOf("15 MG", 1)}
	if checkerWith(t, `expect: "1.5 MG"`).Judge(o).Defects == nil {
		t.Error("15 MG passes for 1.5 MG")
	}
}

func TestAlikeMustKeepDigitsAndMonthsApart(t *testing.T) {
	const canadian = `expect: "{date}", date_format: YY MMM, ` +
		`month_names: [JA, FE, MR, AL, MA, JN, JL, AU, SE, OC, "NO", DE]`
	for keys, want := range map[string]string{
		`expect: A, alike: "38"`:       "3 and 8",
		`expect: A, alike: "B8 S5 sb"`: "5 and 8",
		`expect: A, alike: "O8"`:       "0 and 8",
		`expect: A, alike: "T7 TI"`:    "1 and 7",
		`expect: A, alike: "L7"`:       "1 and 7",
		`expect: A, alike: "UV VA"`:    "JAN and JUN",
		`expect: A, alike: "RO Y0"`:    "MAR and MAY",
		`expect: A, alike: "U."`:       "not a pair",
		canadian + ", alike: FS":       "FE and SE",
	} {
		tooltest.WantRefused(t, "text: {model_dir: /m, "+keys+"}", want)
	}
	c := checkerWith(t, `expect: "V{digits:1}Q", alike: "UV B8 QO"`)
	if !c.allows(inspection.Marking{}, "UB0") || c.allows(inspection.Marking{}, "WB0") {
		t.Error("want UB0 to pass, but not WB0")
	}
}
