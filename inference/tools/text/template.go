package text

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// template is the expected line, with fields.
type template struct {
	line, dateFormat string
	offsetDays       int
	midnight         time.Duration
}

var (
	field     = regexp.MustCompile(`\{(lot|serial|date)\}`)
	dateToken = regexp.MustCompile(`YYYY|YY|MMM|MM|DDD|DD|WW`)
)

// lines returns the right line, or two around midnight. An unknown field stays as it is, and missing names one.
func (t template) lines(m inspection.Marking) (right []string, missing string) {
	for _, shift := range []time.Duration{-t.midnight, t.midnight} {
		values := map[string]string{"{lot}": m.Lot, "{serial}": m.Serial}
		if !m.Time.IsZero() {
			values["{date}"] = t.date(m.Time.UTC().Add(shift).AddDate(0, 0, t.offsetDays))
		}
		right = append(right, field.ReplaceAllStringFunc(t.line, func(name string) string {
			if foldAll(values[name]) == "" { // a lot of "-" would let an empty label pass
				missing = strings.Trim(name, "{}")
				return name
			}
			return values[name]
		}))
	}
	return slices.CompactFunc(right, func(a, b string) bool { return foldAll(a) == foldAll(b) }), missing
}

// allows reports whether a text is right, if each unknown field may be any text but an empty one.
func (t template) allows(m inspection.Marking, text string) bool {
	right, _ := t.lines(m)
	return slices.ContainsFunc(right, func(line string) bool {
		fixed := field.Split(line, -1)
		for i := range fixed {
			fixed[i] = foldAll(fixed[i]) // only letters and digits, so nothing needs quoting
		}
		matches, _ := regexp.MatchString("^"+strings.Join(fixed, ".+")+"$", foldAll(text))
		return matches
	})
}

func (t template) date(day time.Time) string {
	year, week := day.ISOWeek()
	if !strings.Contains(t.dateFormat, "WW") {
		year = day.Year()
	}
	values := map[string]string{
		"YYYY": fmt.Sprintf("%04d", year),
		"YY":   fmt.Sprintf("%02d", year%100),
		"MMM":  strings.ToUpper(day.Format("Jan")),
		"MM":   day.Format("01"),
		"DDD":  day.Format("002"),
		"DD":   day.Format("02"),
		"WW":   fmt.Sprintf("%02d", week),
	}
	return dateToken.ReplaceAllStringFunc(t.dateFormat, func(token string) string { return values[token] })
}
