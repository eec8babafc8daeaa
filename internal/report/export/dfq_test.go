package export

import (
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
)

func TestDFQHasTheOldestFirstAndMarksGaps(t *testing.T) {
	part := func(serial string, values ...inspection.Value) inspection.Result {
		return inspection.Result{
			Frame: inspection.Frame{
				Key:       inspection.FrameKey{Line: "L", Station: "S", Camera: "top"},
				Serial:    serial,
				LocalTime: time.Date(2027, 2, 1, 8, 0, 0, 0, time.UTC),
			},
			Judgements: []inspection.Judgement{{
				Recipe:  inspection.RecipeRef{Name: "pump", Revision: 3},
				Regions: []inspection.RegionResult{{Name: "bore", Values: values}},
			}},
		}
	}
	v := inspection.Value{Name: "diameter", Number: new(5.612), Unit: "mm", Min: new(5.55), Max: new(5.65)}
	var out strings.Builder
	records := onePage(part("B"), part("A", v, inspection.Value{Name: "text", Text: "x"}))
	must(New(records, nil).Export(t.Context(), inspection.ExportRequest{Table: "values", Format: "dfq"}, &out))
	const want = "K0100 1|K1001/1 pump|K1002/1 L/S/top|K1004/1 3|K2001/1 bore.diameter|K2002/1 bore diameter|" +
		"K2022/1 3|K2101/1 5.6|K2110/1 5.55|K2111/1 5.65|K2142/1 mm|" +
		"K0001/1 5.612|K0002/1 0|K0004/1 01.02.2027/08:00:00|K0014/1 A|" +
		"K0001/1 0|K0002/1 255|K0004/1 01.02.2027/08:00:00|K0014/1 B|"
	if got := strings.ReplaceAll(out.String(), "\r\n", "|"); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestDFQFieldsFitAndStayDistinct(t *testing.T) {
	var results []inspection.Result
	for _, ending := range []string{"1", "2"} {
		long := strings.Repeat("孔", 81) + ending
		g := inspection.RegionResult{Name: long, Values: []inspection.Value{{Name: "width", Number: new(1.0)}}}
		j := inspection.Judgement{Recipe: inspection.RecipeRef{Name: long}, Regions: []inspection.RegionResult{g}}
		frame := inspection.Frame{Serial: long, Lot: long, View: long}
		results = append(results, inspection.Result{Frame: frame, Judgements: []inspection.Judgement{j}})
	}
	var out strings.Builder
	req := inspection.ExportRequest{Table: "values", Format: "dfq"}
	must(New(onePage(results...), nil).Export(t.Context(), req, &out))
	file := out.String()
	lengths := map[string]int{"K1001": 30, "K1002": 80, "K2001": 20, "K2002": 80, "K0006": 14, "K0014": 40}
	for key, length := range lengths {
		got := regexp.MustCompile(key+`/\d (.*)\r`).FindAllStringSubmatch(file, -1)
		if len(got) != 2 || got[0][1] == got[1][1] || utf8.RuneCountInString(got[0][1]) != length {
			t.Errorf("%s: got %q, want two different texts of %d characters", key, got, length)
		}
	}
	if strings.Index(file, "K0001/1") > strings.Index(file, "K1001/2") {
		t.Error("the values of the first product follow the description of the second")
	}

	text := dfqText{owners: map[dfqField]string{}}
	if short := text.fit(6, "a lot with a long name"); text.fit(6, short) == short {
		t.Errorf("%q stands for two lots", short)
	}
}
