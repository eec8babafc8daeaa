// Package text implements the tool that verifies a printed line, such as a lot number or date (optical character
// verification, OCV). It uses the PP-OCR text recognition model. Instead of reading the line and comparing strings, it
// computes the probability that the line shows the expected text. See ADR 0071.
package text

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "text", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool verifies one line of text in each region. It reports the `text` that it read, the `expected` text, and
	// the `probability` that the expected text is printed. It ignores case, spaces and print quality, and does not
	// distinguish O from 0 or I from 1. It ignores punctuation, except as `verify_signs` says. Ink that belongs to no
	// character gives REVIEW with the defect `unexplained_ink`. Required.
	Text textKeys `yaml:"text"`
}

type textKeys struct {
	// The whole expected line, in quotes. `{lot}` and `{serial}` are taken from the frame, its job order, or a code in
	// the image. `{date}` is the day of capture in `stats.time_zone`. If one of these values is needed but unknown, the
	// frame is UNDETERMINED. `{digits:3}` matches any three digits, and `{time}` any four, as in 14:05. A challenge
	// part may show any lot and date, except in the `region` where it must fail. A test file may show any lot, date and
	// serial. The recipe is refused if the model cannot read a character of the line. If such a character is in the lot
	// or serial, the frame is UNDETERMINED. Required.
	Expect string `yaml:"expect"`
	// The ID of the installed text model. The console fills it in, and `assay models install text` prints it. Values:
	// an ID such as `text-3fa4c1d29b7e`. Required without `model_dir`.
	Model string `yaml:"model"`
	// An alternative to `model`: a folder on each node that contains PP-OCR's recogniser as `inference.onnx` and
	// `inference.yml`. The folder is read only once, so put a new model in a new folder. Values: a full path.
	ModelDir string `yaml:"model_dir"`
	// How `{date}` is printed. If the format contains `WW`, the year is the ISO week's year. Values: `YYYY`, `YY`, `Y`
	// (last digit), `MM`, `MMM` (JAN), `DD`, `DDD` (day of the year), `WW` (ISO week), and punctuation. Required with
	// `{date}`.
	DateFormat string `yaml:"date_format"`
	// Months to add to the day of capture, for example for an expiry date. They are added before `offset_days`.
	// Values: whole months, -1200 to 1200. Default: 0.
	OffsetMonths float64 `yaml:"offset_months"`
	// Days to add to the day of capture, for example for a best-before date. Values: whole days, -10000 to 10000.
	// Default: 0.
	OffsetDays float64 `yaml:"offset_days"`
	// Rounds the date to the first or last day of its month, after the offsets have been added. A rounded date ignores
	// `short_month`. Values: `month_start`, `month_end`. Default: no rounding.
	RoundTo string `yaml:"round_to"`
	// The day from which the date counts. With `job_order`, the expiry in the station's job order takes the place of
	// the day of capture, so you usually need no offset. A frame is then UNDETERMINED unless the order states an expiry
	// for the frame's lot. Values: `capture`, `job_order`. Default: `capture`.
	DateFrom string `yaml:"date_from"`
	// The names that `MMM` stands for in both dates. Values: a list of twelve different names, starting with January.
	// Default: JAN to DEC.
	MonthNames []string `yaml:"month_names"`
	// The format and the offset of `{date2}`, a second date in the line. Required with `{date2}`.
	Date2 printed.DateKeys `yaml:"date2"`
	// The time at which the coder changes its date. With `"06:00"`, a part made at 03:00 must show the day before. With
	// `"-02:00"`, the next day's date is printed from 22:00 on. Values: `"-23:59"` to `"23:59"`. Default: midnight.
	DayBegins string `yaml:"day_begins"`
	// What the coder prints if `offset_months` leads into a month that is too short. Six months after 31 August 2026 is
	// 28 February with `last_day`, 1 March with `first_day`, and 3 March with `overflow`. Values: `last_day`,
	// `first_day`, `overflow`. Default: `last_day`.
	ShortMonth string `yaml:"short_month"`
	// The time before and after `day_begins` during which both the old and the new date pass. Values: minutes, 0 to
	// 720. Default: 10.
	MidnightMinutes float64 `yaml:"midnight_minutes"`
	// The reading direction: 0 is to the right, and 90 is down. Values: 0, 90, 180, 270. Default: 0.
	DirectionDeg float64 `yaml:"direction_deg"`
	// The minimum probability at which the line passes. A lower probability gives REVIEW with the defect
	// `text_doubtful`. If the probability is below 0.5 and a different text was read, the verdict is FAIL with
	// `wrong_lot_or_date` or `text_wrong`. Values: 0.5 to 1. Default: 0.9.
	PassAt float64 `yaml:"pass_at"`
	// How far the print may wander from the region in each direction, up to five times the region's height. With this
	// key or `search_deg`, the tool [finds the line](../how-to/print.md#print-that-wanders-or-slants) by its order
	// among the lines. A missing or further line gives FAIL with `text_lines`. Values: px, 0 to 2000. Default: 0.
	SearchPx float64 `yaml:"search_px"`
	// How far the print may slant to either side. The line is straightened before it is read. Values: degrees, 0 to 30.
	// Default: 0.
	SearchDeg float64 `yaml:"search_deg"`
	// The number of lines that the search must find above this line, as seen by a reader. Values: 0 to 8. Default: the
	// number of text regions that are stacked above this region.
	LinesAbove float64 `yaml:"lines_above"`
	// The number of lines that the search must find below this line. Values: 0 to 8. Default: the number of text
	// regions that are stacked below this region.
	LinesBelow float64 `yaml:"lines_below"`
	// Verifies the decimal signs, plus and minus of the numbers that are written out in `expect`, so that 1.5 and 15 do
	// not pass for each other. A point and a comma are alike. The signs within a date, lot or serial stay free.
	// Default: true if `expect` has a number with a sign or a decimal point, such as -18 or 1.5, and otherwise false.
	VerifySigns bool `yaml:"verify_signs"`
	// Blurs the dots of a [dot font](../how-to/print.md#dot-fonts) into strokes before the line is read.
	// Default: false.
	JoinDots bool `yaml:"join_dots"`
	// Pairs of characters that are not told apart, for a font in which the model confuses them. The recipe is refused
	// if the pairs join two digits or two month names. Values: pairs with spaces between them, such as `"UV B8"`.
	// Default: none.
	Alike string `yaml:"alike"`
}

// The defect classes that this tool reports, in addition to inspection.ClassLotOrDate.
const (
	ClassDoubtful       = "text_doubtful"
	ClassWrong          = "text_wrong"
	ClassUnexplainedInk = "unexplained_ink"
	ClassLines          = "text_lines"
)

const reviewAt = 0.5

type checker struct {
	template
	// model is the ID of an installed text model, or the absolute path of a folder that contains one.
	model        string
	quarterTurns int
	passAt       float64
	search       search
	joinDots     bool
	statesSigns  bool // statesSigns is true if the recipe has the key verify_signs, even with the value false.
}

func parse(tool recipe.Settings) inspection.Tool {
	const example = `write the line in quotes, as in "LOT {lot}"`
	s := tool.Mapping("text", textKeys{})
	c := checker{
		model:  parseModel(s),
		passAt: cmp.Or(s.Number("pass_at", reviewAt, 1), 0.9),
	}
	c.line = s.Text("expect", example)
	switch {
	case !s.Require("expect", example):
	case strings.ContainsAny(field.ReplaceAllString(c.line, ""), "{}"):
		s.Fail(
			"expect",
			"use {lot}, {serial}, {date}, {date2}, {time} or {digits:N}",
			"%q has an unknown field",
			c.line,
		)
	case foldAll(c.line) == "":
		s.Fail("expect", example, "it has no letter or digit, so an empty label would pass")
	}
	direction := s.Number("direction_deg", 0, 270)
	if c.quarterTurns = int(direction / 90); float64(90*c.quarterTurns) != direction {
		s.Fail("direction_deg", "write 0, 90, 180 or 270", "%g is not a multiple of 90", direction)
	}
	c.parseDate(s)
	c.search = parseSearch(s)
	c.joinDots = s.Flag("join_dots")
	c.statesSigns = s.Has("verify_signs")
	c.verifySigns = s.Flag("verify_signs") || !c.statesSigns && hasSignedNumber(c.line)
	c.alike = parseAlike(s, c.dates.MonthNames())
	return inspection.Tool{Checker: c}
}

func parseModel(s recipe.Settings) string {
	if !s.Has("model_dir") {
		id := s.Text("model", modelRemedy)
		if s.Require("model", modelRemedy) && !strings.HasPrefix(id, "text-") {
			s.Fail("model", modelRemedy, "%q is not the ID of a text model", id)
		}
		return id
	}
	if s.Has("model") {
		s.Fail("model_dir", "remove one of the two", "the tool also names an installed model")
	}
	dir := s.Text("model_dir", "write a full path")
	if !path.IsAbs(dir) {
		s.Fail("model_dir", "write a full path", "%q is relative", dir)
	}
	return path.Clean(dir)
}

func (t *template) parseDate(s recipe.Settings) {
	switch hasSecond := strings.Contains(t.line, "{date2}"); {
	case hasSecond && !strings.Contains(t.line, "{date}"):
		s.Fail("expect", "write {date} instead", "it has {date2}, but no first date")
	case !strings.Contains(t.line, "{date}"):
		for _, key := range printed.Keys {
			if s.Has(key) {
				s.Fail(key, "add {date} to expect, or remove it", "no date is expected")
			}
		}
		return
	case hasSecond:
		s.Require("date2", "give the second date its offset, as in {offset_months: 24}")
	case s.Has("date2"):
		s.Fail("date2", "add {date2} to expect, or remove it", "no second date is expected")
	}
	t.dates = printed.ParseDates(s, "")
}

// Load loads the model. It fails if the expected line contains characters that the model cannot read, because no print
// could then pass.
func (c checker) Load(runtime inspection.NetworkRuntime) error {
	model, err := loadRecogniser(c.model, runtime)
	if err != nil {
		return err
	}
	if unknown := model.alphabet.lacks(c.fixedText() + strings.Join(c.dates.MonthNames(), "")); unknown != "" {
		return fmt.Errorf("%w: the text model cannot read %q: leave these characters out of the line and its region, "+
			"or choose a text model for this script", inspection.ErrInvalid, unknown)
	}
	return nil
}

// Run runs text recognition on the crop. The result has the type lattice.
func (c checker) Run(crop inspection.Crop) (any, error) {
	model, err := loadRecogniser(c.model, nil)
	if err != nil {
		return nil, err
	}
	var line cutLine
	if c.search.isOn() {
		var fault string
		if line, fault = c.search.find(crop, c.quarterTurns); fault != "" {
			return lattice{alphabet: model.alphabet, notFound: fault}, nil
		}
	} else {
		if line.grey, err = crop.Grey(); err != nil {
			return nil, err
		}
		for range c.quarterTurns {
			line.grey = turnLeft(line.grey)
		}
		_, pose := crop.Frame()
		line.place = placeRegion(crop.Region().Rect(), pose, c.quarterTurns)
	}
	seen, err := model.read(line.grey, c)
	seen.place = line.place
	for i, patch := range seen.strayInk {
		seen.strayInk[i] = patch.Polygon().Map(line.place.toFrame).Bounds()
	}
	return seen, err
}

// NumberNames implements inspection.Measurer.
func (checker) NumberNames() []string { return []string{"probability"} }

// Judge decides whether the expected text is printed on the part. If several texts are acceptable, their probabilities
// are added up.
func (c checker) Judge(o inspection.Observation) (r inspection.ToolResult) {
	seen, ran := o.Output.(lattice)
	if !ran {
		return r
	}
	r.Values = []inspection.Value{{Name: "text", Text: seen.best}}
	right, missing := c.lines(o.Marking)
	if missing != "" && !o.Marking.AnyIfUnknown {
		r.Refuse(inspection.Problemf("NOTHING_TO_VERIFY",
			"the frame has no %s to verify: send it with the frame or the job order", missing))
		if strings.HasPrefix(missing, "date") {
			r.Refuse(c.dates.Unknown(o.Marking))
		}
		return r
	}
	if unknown := seen.alphabet.lacks(right[0].text); unknown != "" {
		r.Refuse(inspection.Problemf("UNKNOWN_CHARACTER", "the text model cannot read %q in %q: "+
			"correct the lot or serial, or choose a text model for this script", unknown, right[0].text))
		return r
	}
	expected := right[0].text
	for _, line := range right[1:] {
		expected += " or " + line.text
	}
	var p float64
	if missing == "" {
		for _, line := range right {
			p += seen.probability(line.pattern)
		}
	} else {
		p = seen.probability(c.resolve(o.Marking, seen.best))
	}
	shown := inspection.Rounded(min(p, 1), 3)
	r.Values = append(r.Values, inspection.Value{Name: "expected", Text: expected},
		inspection.Value{Name: "probability", Number: shown})
	d := inspection.RegionDefect{Class: ClassWrong, Detail: fmt.Sprintf("read %q, expected %q", seen.best, expected)}
	anyLotOrDate := inspection.Marking{Identity: inspection.Identity{Serial: o.Marking.Serial}}
	switch {
	case seen.notFound != "":
		d = inspection.RegionDefect{Class: ClassLines, Detail: seen.notFound}
	case *shown >= c.passAt && len(seen.strayInk) == 0:
		return r
	case *shown >= c.passAt:
		d.Class = ClassUnexplainedInk
		d.Detail = fmt.Sprintf("read %q, but the line has further ink that no character explains", seen.best)
		d.Review = true
		for _, d.Place = range seen.strayInk {
			r.Defects = append(r.Defects, d)
		}
		return r
	case *shown >= reviewAt || c.allows(o.Marking, seen.best):
		d.Class = ClassDoubtful
		d.Review = true
	case c.allows(anyLotOrDate, seen.best):
		d.Class = inspection.ClassLotOrDate
	}
	r.Defects = []inspection.RegionDefect{d}
	return r
}

var _ inspection.FileUser = checker{}

// Files implements inspection.FileUser.
func (c checker) Files() []string {
	if !path.IsAbs(c.model) {
		// An installed model is stored in Assay's data directory, so there are no external files to list.
		return nil
	}
	return []string{path.Join(c.model, "inference.onnx"), path.Join(c.model, "inference.yml")}
}
