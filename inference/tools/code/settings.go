package code

import (
	"regexp"
	"slices"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "code", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool reads one code in each of its regions. Required.
	Code codeKeys `yaml:"code"`
	// Whether to take the part's serial number or lot from the code. If the PLC or another source has already supplied
	// that value, the code must match it. Values: `serial`, `lot`, or a list of both.
	Sets any `yaml:"sets"`
	// Whether to check the code against the part's known serial number or lot. The value must already have been
	// supplied, for example by the PLC. Values: `serial`, `lot`, or a list of both.
	Matches any `yaml:"matches"`
}

type codeKeys struct {
	// The symbology. A UPC-A is read as 12 digits. An EAN or UPC cannot set a serial. Values: `datamatrix`, `qr`,
	// `code128`, `code39`, `itf`, `ean13`, `ean8`, `upca`. Required.
	Format string `yaml:"format"`
	// A pattern that the code's whole text must match. Groups named `serial` and `lot` extract those values. A code can
	// declare its character set, by Kanji mode or an ECI number. The supported sets are UTF-8, ASCII, ISO 8859, Shift
	// JIS, GB 2312, GB 18030 and Big5. A code that declares any other set is reported as wrong. Values: RE2 regular
	// expression. Default: any text.
	Pattern string `yaml:"pattern"`
	// Set this if the code consists of separate dots, as made by a laser or a dot peen marker.
	Dotted bool `yaml:"dotted"`
	// The distance from one dot to the next. An error of up to 25 % is tolerated. Values: px of the frame, 3 to 200.
	// Required with `dotted`.
	ModulePx float64 `yaml:"module_px"`
	// Set this if a `code39` ends in a check character modulo 43, or an `itf` in a check digit modulo 10. The character
	// is verified, and is then no part of the serial, the lot, or the text that `pattern` must match. These two formats
	// need this key and `length` to set a serial or lot.
	CheckCharacter bool `yaml:"check_character"`
	// The number of characters in a `code39` or an `itf`, without a verified check character. Values: 1 to 200.
	// Default: any, but an `itf` has at least 6 digits.
	Length float64 `yaml:"length"`
	// How the code's date is written. The date is the group `date` of `pattern`, or else the GS1 field 17, 15 or 16. It
	// is verified if that group exists, or if this key or any of the following keys is set. A wrong date is the defect
	// `wrong_lot_or_date`. Write `YYMM00` for a GS1 date without a day. Values: as for the text tool. Default:
	// `YYMMDD`.
	DateFormat string `yaml:"date_format"`
	// Months to add to the day of capture, as for the text tool. Values: whole months, -1200 to 1200. Default: 0.
	OffsetMonths float64 `yaml:"offset_months"`
	// Days to add to the day of capture, as for the text tool. Values: whole days, -10000 to 10000. Default: 0.
	OffsetDays float64 `yaml:"offset_days"`
	// Rounds the date, as for the text tool. Values: `month_start`, `month_end`. Default: no rounding.
	RoundTo string `yaml:"round_to"`
	// The day from which the date counts, as for the text tool. Values: `capture`, `job_order`. Default: `capture`.
	DateFrom string `yaml:"date_from"`
	// The names that `MMM` stands for. Values: as for the text tool. Default: JAN to DEC.
	MonthNames []string `yaml:"month_names"`
	// A second date to verify, which is the group `date2` of `pattern`, or else the GS1 field 11 or 13.
	Date2 printed.DateKeys `yaml:"date2"`
	// The time at which the coder changes its date. Values: as for the text tool. Default: midnight.
	DayBegins string `yaml:"day_begins"`
	// What the coder prints if a month is too short. Values: as for the text tool. Default: `last_day`.
	ShortMonth string `yaml:"short_month"`
	// The time before and after `day_begins` during which both dates pass. Values: minutes, 0 to 720. Default: 10.
	MidnightMinutes float64 `yaml:"midnight_minutes"`
}

// These are the limits of module_px, in pixels. Dots that are closer than minModulePx cannot be told apart.
const minModulePx, maxModulePx = 3, 200

func parse(tool recipe.Settings) inspection.Tool {
	s := tool.Mapping("code", codeKeys{})
	s.Require("format", "write datamatrix, qr, code128, code39, itf, ean13, ean8 or upca")
	rule := tool.Identity()
	spec := &Spec{
		Format:    Format(s.Choice("format", "datamatrix", "qr", "code128", "code39", "itf", "ean13", "ean8", "upca")),
		Dotted:    s.Flag("dotted"),
		ModulePx:  s.Number("module_px", minModulePx, maxModulePx),
		Pattern:   parsePattern(s),
		HasSerial: rule.Serial != inspection.IdentityUnused,
		HasLot:    rule.Lot != inspection.IdentityUnused,
	}
	switch {
	case spec.Dotted && spec.Format.isLinear():
		s.Fail("dotted", "remove it", "only datamatrix and qr can be dotted")
	case spec.Dotted:
		s.Require("module_px", "give the distance from one dot to the next, in pixels")
	case s.Has("module_px"):
		s.Fail("module_px", "add dotted: true, or remove it", "only a dotted code needs it")
	}
	spec.parseSafeguards(s, rule)
	spec.parseDates(s)
	if spec.Format.isRetail() && rule.Serial == inspection.IdentitySets {
		tool.Fail("sets", "remove serial, and state the number in pattern",
			"an EAN or UPC is an article number, so all parts would get the same serial")
	}
	return inspection.Tool{Checker: spec, Identity: rule}
}

// parseSafeguards reads the keys that protect a Code 39 or an ITF against being misread. See ADR 0071.
func (s *Spec) parseSafeguards(keys recipe.Settings, rule inspection.IdentityRule) {
	length := keys.Number("length", 1, 200)
	s.Length = int(length)
	s.CheckCharacter = keys.Flag("check_character")
	namesPart := rule.Serial == inspection.IdentitySets || rule.Lot == inspection.IdentitySets
	switch {
	case float64(s.Length) != length:
		keys.Fail("length", "write a whole number", "it is %g", length)
	case !s.Format.hasOptionalCheck():
		for _, key := range []string{"check_character", "length"} {
			if keys.Has(key) {
				keys.Fail(key, "remove it", "only code39 and itf have this key")
			}
		}
	case s.Format == ITF && s.Length > 0 && s.CheckCharacter != (s.Length%2 == 1):
		keys.Fail("length", "count the digits without a verified check digit, such as 13 for an ITF-14",
			"an ITF has an even number of digits, so no code would pass")
	case namesPart && (!s.CheckCharacter || s.Length == 0):
		keys.Fail("format", "add check_character: true and length, or use matches in place of sets",
			"a damaged %s can read as another serial or lot", s.Format)
	}
}

// parsePattern compiles the pattern and anchors it at both ends, so that a pattern for eight digits does not accept
// nine.
func parsePattern(s recipe.Settings) *regexp.Regexp {
	const remedy = `write a regular expression in single quotes, as in 'PC\d{8}'`
	if !s.Has("pattern") {
		return nil
	}
	// Compile the bare pattern first, so that an unbalanced parenthesis cannot pair up with the group added below.
	pattern, err := regexp.Compile(s.Text("pattern", remedy))
	if err == nil {
		pattern, err = regexp.Compile(`^(?s:` + pattern.String() + `)$`)
	}
	if err != nil {
		s.Fail("pattern", remedy, "%v", err)
		return nil
	}
	for _, group := range pattern.SubexpNames() {
		if !slices.Contains([]string{"", "serial", "lot", "date", "date2"}, group) {
			s.Fail("pattern", "name it serial, lot, date or date2", "group %.60q has no meaning", group)
		}
	}
	return pattern
}
