package text

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
	"github.com/assay-vision/assay/inspection"
)

// template is the expected line of text, with fields such as {lot} and {date}.
type template struct {
	line        string
	dates       printed.Dates
	verifySigns bool
	alike       alike
}

// normalise maps a character that was read to the form in which the template compares it.
func (t template) normalise(r rune) rune { return t.alike.of(foldWithSigns(r)) }

var field = regexp.MustCompile(`\{(lot|serial|date2?|time|digits:[1-9][0-9]?)\}`)

var _ inspection.DateChecker = checker{}

// DayBegins implements inspection.DateChecker.
func (t template) DayBegins() time.Duration { return t.dates.DayBegins }

// VerifiesExpiry implements inspection.DateChecker.
func (t template) VerifiesExpiry() bool { return t.dates.CountFromOrder() }

// fixedText returns the characters that every part shows, with an arbitrary day in place of each date.
func (t template) fixedText() string {
	return field.ReplaceAllString(
		t.line,
		"",
	) + t.dates.Fields[0].Text(
		time.Time{},
	) + t.dates.Fields[1].Text(
		time.Time{},
	)
}

// rightLine is one acceptable text for the printed line. It is made by filling in placeholders such as {lot} and
// {date}.
type rightLine struct {
	text    string // text is shown to the user. Placeholders without a known value are left in it.
	pattern pattern
}

// lines fills in the template's placeholders, such as {lot}, and returns the acceptable texts. There is normally one,
// but both dates are acceptable while the date changes. If m has no value for a placeholder, any text matches there,
// and `missing` names the placeholder.
func (t template) lines(m inspection.Marking) (right []rightLine, missing string) {
	fixed := field.Split(t.line, -1)
	for _, dates := range t.dates.At(m) {
		values := map[string]string{"lot": m.Lot, "serial": m.Serial, "date": dates[0], "date2": dates[1]}
		line := rightLine{fixed[0], t.fixedPattern(fixed, 0)}
		for i, text := range field.FindAllString(t.line, -1) {
			switch name := strings.Trim(text, "{}"); {
			case freeDigits(name) > 0:
				line.pattern += pattern(strings.Repeat(anyDigit, freeDigits(name)))
			// Treat a value without letters or digits, such as "-", as missing. Otherwise a part with nothing printed
			// on it would match.
			case foldAll(values[name]) == "":
				missing = name
				line.pattern += anyText
			default:
				text = values[name]
				line.pattern += literal(text)
			}
			line.text += text + fixed[i+1]
			line.pattern += t.fixedPattern(fixed, i+1)
		}
		line.pattern = pattern(strings.Map(t.alike.of, string(line.pattern)))
		right = append(right, line)
	}
	return slices.CompactFunc(right, func(a, b rightLine) bool { return a.pattern == b.pattern }), missing
}

// freeDigits returns how many arbitrary digits the named placeholder stands for, for example 3 for "digits:3". It
// returns 0 for "lot", "serial" and "date".
func freeDigits(name string) int {
	if name == "time" {
		return len("hhmm")
	}
	n, _ := strconv.Atoi(strings.TrimPrefix(name, "digits:"))
	return n
}

// allows reports whether text matches the template. Fields with unknown values match any non-empty text.
func (t template) allows(m inspection.Marking, text string) bool {
	return t.resolve(m, text) != ""
}

// resolve returns the pattern that text matches, with the text's characters in the fields whose values are unknown. The
// pattern is empty if the text does not match.
func (t template) resolve(m inspection.Marking, text string) pattern {
	right, _ := t.lines(m)
	for _, line := range right {
		if p, matches := line.pattern.resolve(strings.Map(t.normalise, text)); matches {
			return p
		}
	}
	return ""
}
