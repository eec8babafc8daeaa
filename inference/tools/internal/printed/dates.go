// Package printed contains what the text tool and the code tool share. It works out the dates that a coder (an
// industrial printer) puts on a part, and asks the user what the numbers on a good part mean. It sees no pixels.
package printed

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// DateNames are the names by which a line or a pattern refers to Dates.Fields.
var DateNames = [2]string{"date", "date2"}

// The values of the recipe keys round_to and date_from.
const (
	monthStart = "month_start"
	monthEnd   = "month_end"
	jobOrder   = "job_order"
)

// Date describes one date on a part, such as its expiry. The zero value means that there is no such date.
type Date struct {
	Format       string // for example "DD.MM.YY"
	Months, Days int    // the offset from the day of production, or from the lot's expiry
	RoundTo      string // RoundTo is the recipe's round_to, or empty.
	FromOrder    bool   // FromOrder is true if the offset counts from the expiry in the job order.
}

// Dates describes the dates in one line or code, and the settings of the coder that prints them.
type Dates struct {
	Fields     [2]Date
	DayBegins  time.Duration // DayBegins is how long after midnight the date changes.
	Grace      time.Duration // Grace is the time on each side of that change during which both dates are right.
	ShortMonth string        // ShortMonth is the recipe's short_month. Empty means "last_day".

	monthNames monthList // The zero value means English.
}

// DateKeys declares the recipe keys of a second date.
type DateKeys struct {
	// How the second date is written. Values: as for the first date. Default: the format of the first date.
	DateFormat string `yaml:"date_format"`
	// Months to add to the day of capture. Values: whole months, -1200 to 1200. Default: 0.
	OffsetMonths float64 `yaml:"offset_months"`
	// Days to add to the day of capture. Values: whole days, -10000 to 10000. Default: 0.
	OffsetDays float64 `yaml:"offset_days"`
	// Rounds the second date to the first or last day of its month. Values: `month_start`, `month_end`. Default: no
	// rounding.
	RoundTo string `yaml:"round_to"`
	// The day from which the second date counts. Values: as for the first date. Default: `capture`.
	DateFrom string `yaml:"date_from"`
}

// Keys lists the recipe keys that ParseDates reads.
var Keys = []string{
	"date_format", "offset_months", "offset_days", "date2", "midnight_minutes", "day_begins", "short_month",
	"round_to", "date_from", "month_names",
}

var (
	dateToken = regexp.MustCompile(`YYYY|YY|Y|MMM|MM|DDD|DD|WW`)
	// notInFormat matches what a format may not have besides its tokens. Zeros are allowed, because GS1 writes the day
	// 00 for a whole month.
	notInFormat = regexp.MustCompile(`[A-Za-z1-9]`)
)

// ParseDates reads the settings of a tool that expects a date. If defaultFormat is empty, date_format is required.
func ParseDates(s recipe.Settings, defaultFormat string) Dates {
	d := Dates{Grace: 10 * time.Minute, ShortMonth: s.Choice("short_month", "last_day", "overflow", "first_day")}
	d.Fields[0] = parseDate(s, defaultFormat)
	if s.Has("date2") {
		d.Fields[1] = parseDate(s.Mapping("date2", DateKeys{}), d.Fields[0].Format)
	}
	if s.Has("month_names") {
		d.parseMonthNames(s)
	}
	if s.Has("midnight_minutes") {
		d.Grace = time.Duration(s.Number("midnight_minutes", 0, 720) * float64(time.Minute))
	}
	if s.Has("day_begins") {
		const remedy = `write hours and minutes in quotes, as in "06:00"`
		text, isEarly := strings.CutPrefix(s.Text("day_begins", remedy), "-")
		at, err := time.Parse("15:04", text)
		if err != nil {
			s.Fail("day_begins", remedy, "%.40q is not a time of day", text)
		}
		d.DayBegins = time.Duration(60*at.Hour()+at.Minute()) * time.Minute
		if isEarly {
			d.DayBegins = -d.DayBegins
		}
	}
	return d
}

func parseDate(s recipe.Settings, defaultFormat string) Date {
	const remedy = "write it with YYYY, YY, Y, MM, MMM, DD, DDD or WW, as in DD.MM.YYYY"
	format := cmp.Or(s.Text("date_format", remedy), defaultFormat)
	rest := dateToken.ReplaceAllString(format, "")
	yearTwice := strings.Contains(strings.Replace(format, "YYYY", "YY", 1), "YYY")
	if (yearTwice || rest == format || notInFormat.MatchString(rest)) && s.Require("date_format", remedy) {
		s.Fail("date_format", remedy, "%q is not a date format", format)
	}
	return Date{
		Format:    format,
		Months:    parseOffset(s, "months", 1200),
		Days:      parseOffset(s, "days", 10_000),
		RoundTo:   s.Choice("round_to", monthStart, monthEnd),
		FromOrder: s.Choice("date_from", "capture", jobOrder) == jobOrder,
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

// AddTo writes the keys of each date into a proposal. It leaves the coder's settings alone, unless there is no date.
func (d Dates) AddTo(p inspection.Proposal) {
	first, second := d.Fields[0], d.Fields[1]
	if first.Format == "" {
		for _, key := range Keys {
			p[key] = nil
		}
		return
	}
	first.addTo(p)
	p["month_names"] = nil
	if names := d.MonthNames(); names != nil && monthList(names) != english {
		p["month_names"] = names
	}
	p["date2"] = nil
	if second.Format != "" {
		p["date2"] = second.addTo(inspection.Proposal{})
	}
}

func (d Date) addTo(p inspection.Proposal) inspection.Proposal {
	p["date_format"] = d.Format
	p["offset_months"] = d.Months
	p["offset_days"] = d.Days
	p["round_to"] = nil
	if d.RoundTo != "" {
		p["round_to"] = d.RoundTo
	}
	p["date_from"] = nil
	if d.FromOrder {
		p["date_from"] = jobOrder
	}
	return p
}

// CountFromOrder reports whether one of the dates counts from the expiry in the job order.
func (d Dates) CountFromOrder() bool {
	return slices.ContainsFunc(d.Fields[:], func(f Date) bool { return f.Format != "" && f.FromOrder })
}

// Unknown returns the reason why a part's dates cannot be worked out, or the zero Problem if they can.
func (d Dates) Unknown(m inspection.Marking) inspection.Problem {
	for _, field := range d.Fields {
		switch _, known := d.origin(field, m, 0); {
		case known || field.Format == "":
		case field.FromOrder:
			return inspection.Problemf("EXPIRY_UNKNOWN", "the job order states no expiry for the frame's lot: "+
				"set a job order with this lot and its expiry, and inspect the part again")
		default:
			return inspection.Problemf("DAY_UNKNOWN",
				"the day of capture is in doubt: check the camera's clock, and inspect the part again")
		}
	}
	return inspection.Problem{}
}

// origin returns the day from which a field's offset counts. The shift is added to the time of capture.
func (d Dates) origin(field Date, m inspection.Marking, shift time.Duration) (_ time.Time, known bool) {
	if field.FromOrder {
		expiry, err := time.Parse(time.DateOnly, m.Expiry)
		return expiry, err == nil
	}
	return d.productionDay(m.Time.Add(shift)), !m.Time.IsZero()
}

// At returns the texts of both Fields for a part. There is one such pair, or two around the time at which the date
// changes. The text of a date that cannot be worked out is empty, and Unknown then gives the reason.
func (d Dates) At(m inspection.Marking) (right [][2]string) {
	for _, shift := range []time.Duration{-d.Grace, d.Grace} {
		var texts [2]string
		for i, field := range d.Fields {
			if day, known := d.origin(field, m, shift); known {
				texts[i] = field.text(d.addOffset(day, field), cmp.Or(d.monthNames, english))
			}
		}
		if len(right) == 0 || right[0] != texts {
			right = append(right, texts)
		}
	}
	return right
}

func (d Dates) productionDay(captured time.Time) time.Time {
	return captured.UTC().Add(-d.DayBegins).Truncate(24 * time.Hour)
}

// addOffset adds the months of a field to a day, then adds its days, and then rounds the result.
func (d Dates) addOffset(produced time.Time, field Date) time.Time {
	year, month, day := produced.Date()
	last := time.Date(year, month+time.Month(field.Months)+1, 0, 0, 0, 0, 0, time.UTC)
	excess := day - last.Day()
	// A rounded date ignores ShortMonth, because an overflow of one day would move the date by a whole month.
	switch isRounded := field.RoundTo != ""; {
	case d.ShortMonth == "overflow" && !isRounded:
	case d.ShortMonth == "first_day" && !isRounded:
		excess = min(excess, 1)
	default:
		excess = min(excess, 0)
	}
	return round(last.AddDate(0, 0, excess+field.Days), field.RoundTo)
}

func round(day time.Time, to string) time.Time {
	switch to {
	case monthStart:
		return day.AddDate(0, 0, 1-day.Day())
	case monthEnd:
		return day.AddDate(0, 1, -day.Day())
	}
	return day
}

// Text writes a day in the date's format, with English month names.
func (d Date) Text(day time.Time) string { return d.text(day, english) }

func (d Date) text(day time.Time, months monthList) string {
	year, week := day.ISOWeek()
	if !strings.Contains(d.Format, "WW") {
		year = day.Year()
	}
	values := map[string]string{
		"YYYY": fmt.Sprintf("%04d", year),
		"YY":   fmt.Sprintf("%02d", year%100),
		"Y":    strconv.Itoa(year % 10),
		"MMM":  months[day.Month()-1],
		"MM":   day.Format("01"),
		"DDD":  day.Format("002"),
		"DD":   day.Format("02"),
		"WW":   fmt.Sprintf("%02d", week),
	}
	return dateToken.ReplaceAllStringFunc(d.Format, func(token string) string { return values[token] })
}
