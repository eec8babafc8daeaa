// Package text is the kind of tool that verifies a printed line (OCV). It scores the expected text with PP-OCR's
// recogniser, and does not compare the best guess. See ADR 0099.
package text

import (
	"cmp"
	"fmt"
	"image"
	"path"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "text", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool verifies one line in each region. It gives the `text` that it read, the `expected` one, and the
	// `probability` of that. Case, spaces, punctuation, O against 0, I against 1 and print quality are not verified.
	// Ink in the line that no character explains is the defect `unexplained_ink`, with REVIEW. Required.
	Text textKeys `yaml:"text"`
}

type textKeys struct {
	// The whole line, in quotes. `{lot}` and `{serial}` are those of the frame, its job order, or a code in it. `{date}`
	// is the day of capture in `stats.time_zone`. Without such a value the frame is UNDETERMINED. A master part may have
	// any lot and date, except in a bad master's `region`. A test file may have any serial too. `{digits:3}`
	// stands for any three digits, and `{time}` for any four, as in 14:05. A line with a character that the model does not
	// know is refused, and such a lot or serial is UNDETERMINED. Required.
	Expect string `yaml:"expect"`
	// The installed text model. The page fills it in, and `assay models install text` prints it. Values: an ID such as
	// `text-3fa4c1d29b7e`. Required without `model_dir`.
	Model string `yaml:"model"`
	// In place of `model`, a folder on each node with PP-OCR's recogniser: `inference.onnx` and `inference.yml`. It is
	// read once, so give another model another folder. Values: a full path.
	ModelDir string `yaml:"model_dir"`
	// How `{date}` is printed. With a week, the year is that of the week. Values: `YYYY`, `YY`, `Y` (last digit), `MM`,
	// `MMM` (JAN), `DD`, `DDD` (day of the year), `WW` (ISO week), and punctuation. Required with `{date}`.
	DateFormat string `yaml:"date_format"`
	// Added to the day of capture before `offset_days`, as for an expiry date. A day that the month lacks becomes its last
	// day. Values: whole months, -1200 to 1200. Default: 0.
	OffsetMonths float64 `yaml:"offset_months"`
	// Added to the day of capture, as for a best-before date. Values: whole days, -10000 to 10000. Default: 0.
	OffsetDays float64 `yaml:"offset_days"`
	// So long before and after midnight, both dates pass. Values: minutes, 0 to 720. Default: 10.
	MidnightMinutes float64 `yaml:"midnight_minutes"`
	// In which the line is read: 0 is to the right, and 90 is down. Values: 0, 90, 180, 270. Default: 0.
	DirectionDeg float64 `yaml:"direction_deg"`
	// The probability from which the line passes. Below it the defect is `text_doubtful`, with REVIEW. Below 0.5, if
	// another text is read, it is `wrong_lot_or_date` or `text_wrong`, with FAIL. Values: 0.5 to 1. Default: 0.9.
	PassAt float64 `yaml:"pass_at"`
}

// The defects, besides inspection.ClassLotOrDate.
const (
	ClassDoubtful       = "text_doubtful"
	ClassWrong          = "text_wrong"
	ClassUnexplainedInk = "unexplained_ink"
)

const reviewAt = 0.5

type checker struct {
	template
	model        string // the ID of an add-on, or the full path of a folder
	quarterTurns int
	passAt       float64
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
		s.Fail("expect", "use {lot}, {serial}, {date}, {time} or {digits:N}", "%q has an unknown field", c.line)
	case foldAll(c.line) == "":
		s.Fail("expect", example, "it has no letter or digit, so an empty label would pass")
	}
	direction := s.Number("direction_deg", 0, 270)
	if c.quarterTurns = int(direction / 90); float64(90*c.quarterTurns) != direction {
		s.Fail("direction_deg", "write 0, 90, 180 or 270", "%g is no right angle", direction)
	}
	c.parseDate(s)
	return inspection.Tool{Checker: c}
}

// dateKeys have a meaning only in a line with {date}.
var dateKeys = []string{"date_format", "offset_months", "offset_days", "midnight_minutes"}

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
	const remedy = "write it with YYYY, YY, Y, MM, MMM, DD, DDD or WW, as in DD.MM.YYYY"
	if !strings.Contains(t.line, "{date}") {
		for _, key := range dateKeys {
			if s.Has(key) {
				s.Fail(key, "add {date} to expect, or remove it", "no date is expected")
			}
		}
		return
	}
	t.dateFormat = s.Text("date_format", remedy)
	rest := dateToken.ReplaceAllString(t.dateFormat, "")
	isLatin := func(r rune) bool { return r < 128 && fold(r) != blank }
	yearTwice := strings.Contains(strings.Replace(t.dateFormat, "YYYY", "YY", 1), "YYY")
	if s.Require("date_format", remedy) && (yearTwice || rest == t.dateFormat || strings.ContainsFunc(rest, isLatin)) {
		s.Fail("date_format", remedy, "%q is no format", t.dateFormat)
	}
	t.offsetMonths = parseOffset(s, "months", 1200)
	t.offsetDays = parseOffset(s, "days", 10_000)
	t.midnight = 10 * time.Minute
	if s.Has("midnight_minutes") {
		t.midnight = time.Duration(s.Number("midnight_minutes", 0, 720) * float64(time.Minute))
	}
}

func parseOffset(s recipe.Settings, unit string, limit float64) int {
	key := "offset_" + unit
	offset := s.Number(key, -limit, limit)
	if float64(int(offset)) != offset {
		s.Fail(key, "write whole "+unit, "it is %g", offset)
	}
	return int(offset)
}

// Load also refuses a line that the model cannot read, because no good print would ever pass.
func (c checker) Load(runtime inspection.NetworkRuntime) error {
	model, err := loadRecogniser(c.model, runtime)
	if err != nil {
		return err
	}
	if unknown := model.alphabet.lacks(field.ReplaceAllString(c.line, "") + c.date(time.Time{})); unknown != "" {
		return fmt.Errorf("%w: the text model cannot read %q: leave these characters out of the line and its region, "+
			"or choose a text model for this script", inspection.ErrInvalid, unknown)
	}
	return nil
}

// Run returns the region's lattice.
func (c checker) Run(crop inspection.Crop) (any, error) {
	model, err := loadRecogniser(c.model, nil)
	if err != nil {
		return nil, err
	}
	grey, err := crop.Grey()
	if err != nil {
		return nil, err
	}
	for range c.quarterTurns {
		grey = turnLeft(grey)
	}
	seen, err := model.read(grey, field.ReplaceAllString(c.line, "")+c.dateFormat)
	if seen.strayInk != (inspection.Box{}) {
		_, pose := crop.Frame()
		seen.strayInk = pose.BoxToFrame(c.toRegion(seen.strayInk, crop.Region().Rect()))
	}
	return seen, err
}

// toRegion maps a box from shares of the upright line to the coordinates of its region.
func (c checker) toRegion(b inspection.Box, region image.Rectangle) inspection.Box {
	return b.Polygon().Map(func(p inspection.Point) inspection.Point {
		for range c.quarterTurns {
			p = inspection.Point{X: 1 - p.Y, Y: p.X}
		}
		return inspection.Point{
			X: float64(region.Min.X) + p.X*float64(region.Dx()),
			Y: float64(region.Min.Y) + p.Y*float64(region.Dy()),
		}
	}).Bounds()
}

// Judge adds up the probabilities of the lines that are right.
func (c checker) Judge(o inspection.Observation) (r inspection.ToolResult) {
	seen, ran := o.Output.(lattice)
	if !ran {
		return r
	}
	r.Values = []inspection.Value{{Name: "text", Text: seen.best}}
	right, missing := c.lines(o.Marking)
	if missing != "" && !o.Marking.AnyIfUnknown {
		r.Undetermined = fmt.Sprintf("the frame has no %s to verify: send it with the frame or the job order", missing)
		if missing == "date" {
			r.Undetermined = "the day of capture is in doubt: check the camera's clock, and inspect the part again"
		}
		return r
	}
	if unknown := seen.alphabet.lacks(right[0].text); unknown != "" {
		r.Undetermined = fmt.Sprintf("the text model cannot read %q in %q: "+
			"correct the lot or serial, or choose a text model for this script", unknown, right[0].text)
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
	} else if c.allows(o.Marking, seen.best) {
		p = seen.probability(literal(seen.best))
	}
	shown := inspection.Rounded(min(p, 1), 3)
	r.Values = append(r.Values, inspection.Value{Name: "expected", Text: expected},
		inspection.Value{Name: "probability", Number: shown})
	d := inspection.RegionDefect{Class: ClassWrong, Detail: fmt.Sprintf("read %q, expected %q", seen.best, expected)}
	anyLotOrDate := inspection.Marking{Identity: inspection.Identity{Serial: o.Marking.Serial}}
	switch {
	case *shown >= c.passAt && seen.strayInk == inspection.Box{}:
		return r
	case *shown >= c.passAt:
		d.Class = ClassUnexplainedInk
		d.Detail = fmt.Sprintf("read %q, but the line has further ink that no character explains", seen.best)
		d.Review = true
		d.Place = seen.strayInk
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
		return nil // an add-on is in the data directory
	}
	return []string{path.Join(c.model, "inference.onnx"), path.Join(c.model, "inference.yml")}
}
