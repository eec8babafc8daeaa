package text

import (
	"errors"
	"fmt"
	"image"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

func TestProbabilitySumsAllPaths(t *testing.T) {
	step := map[rune]float64{blank: 0.5, 'A': 0.3, 'B': 0.2}
	l := lattice{steps: []map[rune]float64{step, step, step}}
	for text, want := range map[string]float64{
		"A":    3*0.3*0.25 + 2*0.09*0.5 + 0.027,
		"AA":   0.3 * 0.5 * 0.3,
		"a.b":  3*0.06*0.5 + 0.06*0.3 + 0.06*0.2,
		"ABAB": 0,
		"-":    0,
	} {
		if got := l.probability(literal(text)); math.Abs(got-want) > 1e-12 {
			t.Errorf("%s: got %g, want %g", text, got, want)
		}
	}
}

// latticeOf returns fake character probabilities, as the recogniser would output for text. Every character is certain
// except the final one, whose probability is `last`. The remaining probability goes to the letter Z.
func latticeOf(text string, last float64) lattice {
	l := lattice{best: text, alphabet: alphabet{}}
	for r := range rune(128) {
		l.alphabet[r] = true
	}
	for _, r := range text {
		l.steps = append(l.steps, map[rune]float64{blank: 1}, map[rune]float64{foldWithSigns(r): 1})
	}
	l.steps[len(l.steps)-1] = map[rune]float64{foldWithSigns(rune(text[len(text)-1])): last, 'Z': 1 - last}
	return l
}

func TestVerdicts(t *testing.T) {
	dates := printed.Dates{Fields: [2]printed.Date{{Format: "DD.MM.YY", Days: 30}}, Grace: 10 * time.Minute}
	c := checker{template: template{line: "{serial} LOT {lot} {date}", dates: dates}, passAt: 0.9}
	at := func(minutes int) inspection.Marking {
		taken := time.Date(2026, 12, 31, 0, minutes, 0, 0, time.UTC)
		return inspection.Marking{Identity: inspection.Identity{Serial: "S7", Lot: "A0"}, Time: taken}
	}
	noLot := at(600)
	noLot.Lot = "-"
	cyrillic := at(600)
	cyrillic.Lot = "ДA0"
	challengePart := inspection.Marking{Identity: inspection.Identity{Serial: "S7"}, AnyIfUnknown: true}
	for i, k := range []struct {
		marking inspection.Marking
		seen    lattice
		want    string
	}{
		{at(600), latticeOf("S7 lot AO 30/01/27", 1), ""},
		{at(600), latticeOf("S7 LOT A0 30.01.27", 0.8), ClassDoubtful + "?"},
		{at(600), latticeOf("S7 LOT A0 30.01.277", 1), inspection.ClassLotOrDate},
		{at(600), latticeOf("S7 LOT A2 30.01.27", 1), inspection.ClassLotOrDate},
		{at(600), latticeOf("S8 LOT A0 30.01.27", 1), ClassWrong},
		{at(9), latticeOf("S7 LOT A0 29.01.27", 1), ""},
		{at(10), latticeOf("S7 LOT A0 29.01.27", 1), inspection.ClassLotOrDate},
		{at(-10), latticeOf("S7 LOT A0 30.01.27", 1), ""},
		{at(-11), latticeOf("S7 LOT A0 30.01.27", 1), inspection.ClassLotOrDate},
		{noLot, latticeOf("S7 LOT 30.01.27", 1), "the frame has no lot to verify"},
		{cyrillic, latticeOf("S7 LOT A0 30.01.27", 1), `the text model cannot read "Д" in "S7 LOT ДA0 30.01.27"`},
		{challengePart, latticeOf("S7 LOT B4 01.01.20", 1), ""},
		{challengePart, latticeOf("S7 LOT", 1), ClassWrong},
		{challengePart, latticeOf("S8 LOT B4 01.01.20", 1), ClassWrong},
	} {
		r := c.Judge(inspection.Observation{Output: k.seen, Marking: k.marking})
		got, _, _ := strings.Cut(r.Undetermined, ":")
		for _, d := range r.Defects {
			got += d.Class + map[bool]string{true: "?"}[d.Review]
		}
		if got != k.want {
			t.Errorf("%d, %s: got %q, want %q", i, k.seen.best, got, k.want)
		}
	}
}

func TestDateFormats(t *testing.T) {
	day := time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)
	for format, want := range map[string]string{
		"YYYY年MM月DD日": "2027年01月02日",
		"MMM YY DDD":  "JAN 27 002",
		"YYWW":        "2653",
		"YDDD":        "7002",
	} {
		if got := (printed.Date{Format: format}).Text(day); got != want {
			t.Errorf("%s: got %s, want %s", format, got, want)
		}
	}
}

func TestDatesFollowTheCodersSettings(t *testing.T) {
	for _, c := range []struct{ keys, clock, want string }{
		{"offset_months: 6", "23:00", "2027-02-28"},
		{"offset_months: 18", "23:00", "2028-02-29"},
		{"offset_months: 12, offset_days: -1", "23:00", "2027-08-30"},
		{"offset_months: -9", "23:00", "2025-11-30"},
		{"offset_days: 1", "23:00", "2026-09-01"},
		{"offset_months: 6, short_month: overflow", "23:00", "2027-03-03"},
		{"offset_months: 6, short_month: first_day", "23:00", "2027-03-01"},
		{"offset_months: 2, short_month: first_day", "23:00", "2026-10-31"},
		{`day_begins: "06:00"`, "00:05", "2026-08-30"},
		{`day_begins: "06:00"`, "03:00", "2026-08-30"},
		{`day_begins: "06:00"`, "05:55", "2026-08-30 or 2026-08-31"},
		{`day_begins: "06:00"`, "06:10", "2026-08-31"},
		{`day_begins: "-02:00"`, "23:00", "2026-09-01"},
	} {
		r := tooltest.Recipe(t, `text: {model_dir: /m, expect: "{date}", date_format: YYYY-MM-DD, `+c.keys+"}")
		captured, _ := time.Parse(time.DateTime, "2026-08-31 "+c.clock+":00")
		seen := inspection.Observation{Output: latticeOf("A", 1), Marking: inspection.Marking{Time: captured}}
		if got := r.Tools["t"].Checker.Judge(seen).Values[1].Text; got != c.want {
			t.Errorf("%s at %s: got %s, want %s", c.keys, c.clock, got, c.want)
		}
	}
}

// A node doubts the day of capture if the camera's clock is less certain than this time.
func TestRecipeKnowsWhenItsDateChanged(t *testing.T) {
	r := tooltest.Recipe(t, `text: {model_dir: /m, expect: "{date}", date_format: DDD, day_begins: "06:00"}`)
	if got := r.SinceDateChange(time.Date(2026, 8, 31, 7, 0, 0, 0, time.UTC)); got != time.Hour {
		t.Errorf("got %v, want an hour", got)
	}
}

func TestFreeDigitsMustAllBeThere(t *testing.T) {
	c := checker{template: template{line: "{lot} {time} M{digits:2}"}, passAt: 0.9}
	marking := inspection.Marking{Identity: inspection.Identity{Lot: "A#7"}}
	for line, passes := range map[string]bool{
		"A7 14:05 M33":  true,
		"A7 00:00 M08":  true,
		"A7 14:5 M33":   false,
		"A7 14:05 M333": false,
		"A7 14:X5 M33":  false,
		"A57 14:05 M33": false,
	} {
		r := c.Judge(inspection.Observation{Output: latticeOf(line, 1), Marking: marking})
		if r.Undetermined != "" || (len(r.Defects) == 0) != passes {
			t.Errorf("%s: got %+v, want it to pass: %v", line, r, passes)
		}
	}
}

func TestProbabilityOfFreeDigitsIsTheSumOverAllDigits(t *testing.T) {
	l := lattice{steps: slices.Repeat([]map[rune]float64{{blank: 0.4, '2': 0.3, '3': 0.2, 'A': 0.1}}, 5)}
	want := l.probability("222") + l.probability("223") + l.probability("232") + l.probability("233")
	if got := l.probability("2" + anyDigit + anyDigit); math.Abs(got-want) > 1e-12 {
		t.Errorf("got %g, want %g", got, want)
	}
}

func TestRefusals(t *testing.T) {
	for keys, want := range map[string]string{
		`expect: "{batch}"`:                                "unknown field",
		`expect: "{digits:0}"`:                             "unknown field",
		`expect: "{date}", date_format: YYY`:               "is not a date format",
		`expect: A, offset_months: 3`:                      "no date is expected",
		`expect: "{date2}"`:                                "no first date",
		`expect: "{date} {date2}", date_format: YY`:        "give the second date",
		`expect: "{date}", date_format: YY, date2: {}`:     "no second date",
		`expect: "{date}", date_format: YY, day_begins: 6`: "not a time of day",
		`expect: "--"`:                                     "an empty label would pass",
		`expect: "{date}"`:                                 "date_format",
		`expect: "{date}", date_format: ddYY`:              "is not a date format",
		`expect: A, offset_days: 3`:                        "no date is expected",
		`expect: A, direction_deg: 45`:                     "not a multiple of 90",
	} {
		tooltest.WantRefused(t, fmt.Sprintf("text: {model_dir: /m, %s}", keys), want)
	}
	err := checker{model: t.TempDir()}.Load(constant{})
	if !errors.Is(err, inspection.ErrUnavailable) || !strings.Contains(err.Error(), "huggingface.co/PaddlePaddle") {
		t.Errorf("without a model: got %v", err)
	}
}

// constant is a fake text recognition network that ignores its input. It always reads a single character, and the slice
// gives the probability of each possible character.
type constant []float32

func (c constant) OpenNetwork([]byte) (inspection.Network, map[string]string, error) {
	return func([]float32, ...int64) ([]float32, []int64, error) { return c, []int64{1, 1, int64(len(c))}, nil }, nil, nil
}

func TestDictionaryOfTheMakersFiles(t *testing.T) {
	dir := fstest.MapFS{
		"inference.onnx": {},
		"inference.yml": {
			Data: []byte("PostProcess:\n  name: CTCLabelDecode\n  character_dict:\n  - '0'\n  - ~\n  - 批\n"),
		},
	}
	r, err := openRecogniser(dir, constant{0, 0, 0, 1, 0})
	if err != nil || string(r.characters[1:]) != "0~批 " {
		t.Errorf("got %+v, %v", r, err)
	}
	for _, other := range []constant{{0, 0, 0, 1}, {0, 0, 3, 1, 0}} {
		if _, err := openRecogniser(dir, other); err == nil {
			t.Errorf("a model that gives %v is taken", other)
		}
	}
}

func TestRareSignExplainsInkOnlyIfItIsExpected(t *testing.T) {
	line := image.NewRGBA(image.Rect(0, 0, 120, inputHeight))
	for i := range 120 * inputHeight { // Draw four bright rectangles in place of characters.
		if image.Pt(i%30, i/120).In(image.Rect(8, 12, 22, 36)) {
			line.Pix[4*i] = 200
		}
	}
	for _, c := range []struct {
		first    rune
		expected string
		isStray  bool
	}{{'「', "471", true}, {'☑', "471", true}, {'▲', "▲ 471", false}, {'（', "471", false}, {'《', "«471", false}} {
		glyphs := []glyph{{c.first, 15}, {'4', 45}, {'7', 75}, {'1', 105}}
		got := findStrayInk(line, glyphs, c.expected)
		if glyphs[0].character != c.first {
			t.Errorf("%c was removed from the caller's glyphs, so the editor would draw no box around it", c.first)
		}
		if (len(got) > 0) != c.isStray {
			t.Errorf("%c471 for %q: got the stray ink %v, want some: %v", c.first, c.expected, got, c.isStray)
		}
	}
	if got := findStrayInk(line, []glyph{{'■', 15}, {'4', 45}, {'7', 75}, {'■', 105}}, "47"); len(got) != 2 {
		t.Errorf("got the stray ink %v, want a place at each end of the line", got)
	}
}

func TestInkIsPlacedInATurnedRegion(t *testing.T) {
	// This box covers the upper half of the first letter. Its coordinates run from 0 to 1 across the line of text.
	firstLetter := inspection.Box{X2: 0.25, Y2: 0.5}
	got := firstLetter.Polygon().Map(placeRegion(image.Rect(100, 10, 140, 210), inspection.Pose{}, 1).toFrame).Bounds()
	if want := (inspection.Box{X1: 120, Y1: 10, X2: 140, Y2: 60}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLineThatReadsDownIsTurnedUpright(t *testing.T) {
	got := turnLeft(&image.Gray{Pix: []byte{4, 1, 0, 5, 2, 0, 6, 3}, Stride: 3, Rect: image.Rect(0, 0, 2, 3)})
	if !slices.Equal(got.Pix, []byte{1, 2, 3, 4, 5, 6}) {
		t.Errorf("got %v", got.Pix)
	}
}
