package text

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// template is the expected line, with fields.
type template struct {
	line, dateFormat string
	offsetMonths     int
	offsetDays       int
	midnight         time.Duration
}

var (
	field     = regexp.MustCompile(`\{(lot|serial|date|time|digits:[1-9][0-9]?)\}`)
	dateToken = regexp.MustCompile(`YYYY|YY|Y|MMM|MM|DDD|DD|WW`)
)

// rightLine is a template whose known fields are filled in.
type rightLine struct {
	text    string // for people; the other fields stay as they are
	pattern pattern
}

// lines returns the right line, or two around midnight. An unknown field may be any text, and missing names one.
func (t template) lines(m inspection.Marking) (right []rightLine, missing string) {
	fixed := field.Split(t.line, -1)
	for _, shift := range []time.Duration{-t.midnight, t.midnight} {
		values := map[string]string{"lot": m.Lot, "serial": m.Serial}
		if !m.Time.IsZero() {
			values["date"] = t.date(t.printedDay(m.Time.UTC().Add(shift)))
		}
		line := rightLine{fixed[0], literal(fixed[0])}
		for i, text := range field.FindAllString(t.line, -1) {
			switch name := strings.Trim(text, "{}"); {
			case freeDigits(name) > 0:
				line.pattern += pattern(strings.Repeat(anyDigit, freeDigits(name)))
			case foldAll(values[name]) == "": // a lot of "-" would let an empty label pass
				missing = name
				line.pattern += anyText
			default:
				text = values[name]
				line.pattern += literal(text)
			}
			line.text += text + fixed[i+1]
			line.pattern += literal(fixed[i+1])
		}
		right = append(right, line)
	}
	return slices.CompactFunc(right, func(a, b rightLine) bool { return a.pattern == b.pattern }), missing
}

// freeDigits returns for how many digits of any value a field stands. That is 0 for a lot, a serial and a date.
func freeDigits(name string) int {
	if name == "time" {
		return len("hhmm")
	}
	n, _ := strconv.Atoi(strings.TrimPrefix(name, "digits:"))
	return n
}

// allows reports whether a text is right, if each unknown field may be any text but an empty one.
func (t template) allows(m inspection.Marking, text string) bool {
	right, _ := t.lines(m)
	return slices.ContainsFunc(right, func(line rightLine) bool { return line.pattern.matches(text) })
}

// printedDay adds the months, and then the days. A day that the month lacks becomes its last day, whereas time.AddDate
// would make 3 March of 31 August and six months.
func (t template) printedDay(captured time.Time) time.Time {
	year, month, day := captured.Date()
	last := time.Date(year, month+time.Month(t.offsetMonths)+1, 0, 0, 0, 0, 0, time.UTC)
	return last.AddDate(0, 0, min(day-last.Day(), 0)+t.offsetDays)
}

func (t template) date(day time.Time) string {
	year, week := day.ISOWeek()
	if !strings.Contains(t.dateFormat, "WW") {
		year = day.Year()
	}
	values := map[string]string{
		"YYYY": fmt.Sprintf("%04d", year),
		"YY":   fmt.Sprintf("%02d", year%100),
		"Y":    strconv.Itoa(year % 10),
		"MMM":  strings.ToUpper(day.Format("Jan")),
		"MM":   day.Format("01"),
		"DDD":  day.Format("002"),
		"DD":   day.Format("02"),
		"WW":   fmt.Sprintf("%02d", week),
	}
	return dateToken.ReplaceAllStringFunc(t.dateFormat, func(token string) string { return values[token] })
}
