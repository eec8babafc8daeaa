package printed

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// The meanings of a number, besides those in DateNames.
const (
	Fixed  = "fixed"
	Lot    = "lot"
	Serial = "serial"
	Digits = "digits"
)

// Number is a piece of a text that may differ from part to part, such as "200", "A4711" or "31 JAN 27".
type Number struct {
	From, To int // the byte offsets in the text
	// Meanings lists what the number may mean, other than a date. The first meaning is the default.
	Meanings []string
	// Readings lists the ways to read the number as a date, with the most likely reading first.
	Readings []Reading
	// IsDate is true if its form or its caption shows that the number is a date, which is then the default.
	IsDate bool
}

// Reading is one way to read a number as a date.
type Reading struct {
	Format string
	Day    time.Time // Day is the first of the month if the format has no day.
}

const monthNames = `JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC`

var (
	// numberForms matches a time of day, a lot or serial after its caption, or any word with a digit. In each case, one
	// group contains the number.
	numberForms = regexp.MustCompile(`(?i)(\d\d:\d\d(?::\d\d)?)\b|` +
		`\b(?:LOT|BATCH|SERIAL|S/?N)(?:(?:\W*N[OR]\b)?[ .:#]+([A-Z\d-]+)|(\d[A-Z\d-]*))|([A-Z\d]*\d[A-Z\d]*)`)
	dateCaption = regexp.MustCompile(
		`(?i)(\b(EXP\w*|MF[GD]|PROD|PKD|DATE|BB[DE]?|BY|BEFORE|END|MHD)|日期|期至)[ .:：]*$`,
	)
	otherCaption = regexp.MustCompile(`(?i)(\b(LOT|BATCH|SERIAL|[SP]/?N|REF|ART|N[OR])|批号)[ .:：#]*$`)

	// dateOrders lists the recognised date layouts in groups, from the most to the least complete.
	dateOrders = [][]string{
		{"YYYY MM DD", "DD MM YYYY", "MM DD YYYY", "DD MMM YYYY", "MMM DD YYYY", "YYYY MMM DD"},
		{"DD MM YY", "YY MM DD", "MM DD YY", "DD MMM YY", "MMM DD YY"},
		{"MM YYYY", "YYYY MM", "MMM YYYY", "MM YY", "MMM YY"},
	}
	datePatterns = strings.NewReplacer("YYYY", `(20\d\d)`, "YY", `(\d\d)`, "MMM", "("+monthNames+")", "MM", `(\d\d)`,
		"DD", `(\d\d)`)
	dateLayouts = strings.NewReplacer("YYYY", "2006", "YY", "06", "MMM", "Jan", "MM", "01", "DD", "02")
	// clearFormat matches the date formats that a price or an article number hardly has.
	clearFormat = regexp.MustCompile(`MMM|YYYY\W|\WYYYY|^YYYYMMDD$|\w\W+\w+\W+\w`)
)

// FindNumbers returns the numbers in a text, in their order. `today` decides which of them are plausible dates.
func FindNumbers(text string, today time.Time) []Number {
	numbers := findDates(text, today)
	rest := []byte(text)
	for _, n := range numbers {
		copy(rest[n.From:], strings.Repeat("|", n.To-n.From))
	}
	for _, at := range numberForms.FindAllSubmatchIndex(rest, -1) {
		at = slices.DeleteFunc(at, func(offset int) bool { return offset < 0 })
		numbers = append(numbers, Number{From: at[2], To: at[3]})
	}
	for i, n := range numbers {
		numbers[i].Meanings = []string{Fixed, Lot, Serial}
		if strings.ContainsAny(text[n.From:n.To], "0123456789") {
			numbers[i].Meanings = append(numbers[i].Meanings, Digits)
		}
	}
	slices.SortFunc(numbers, func(a, b Number) int { return a.From - b.From })
	return numbers
}

func findDates(text string, today time.Time) (dates []Number) {
	// A date is offered within maxDays of today. It is the default only if it is at most maxAge days old.
	const maxDays, maxAge, pastWeight = 5000, 366, 2
	daysTo := func(r Reading) float64 { return r.Day.Sub(today).Hours() / 24 }
	uses := map[string]int{}
	for _, orders := range dateOrders {
		for _, found := range matchDates(text, orders) {
			i := slices.IndexFunc(dates, func(n Number) bool { return n.From < found.To && found.From < n.To })
			switch {
			case math.Abs(daysTo(found.Readings[0])) > maxDays:
				continue
			case i < 0:
				dates = append(dates, found)
			case dates[i].From == found.From && dates[i].To == found.To:
				dates[i].Readings = append(dates[i].Readings, found.Readings...)
			}
			if daysTo(found.Readings[0]) >= -maxAge {
				uses[found.Readings[0].Format]++
			}
		}
	}
	distance := func(r Reading) float64 { return max(daysTo(r), -pastWeight*daysTo(r)) }
	for i, n := range dates {
		// The dates of one line usually share their format. Otherwise, the nearest date is the most likely.
		slices.SortStableFunc(n.Readings, func(a, b Reading) int {
			return cmp.Or(uses[b.Format]-uses[a.Format], cmp.Compare(distance(a), distance(b)))
		})
		before := text[:n.From]
		hasForm := clearFormat.MatchString(n.Readings[0].Format) && !otherCaption.MatchString(before)
		dates[i].IsDate = daysTo(n.Readings[0]) >= -maxAge && (hasForm || dateCaption.MatchString(before))
	}
	return dates
}

// matchDates returns each valid date that has one of the given orders, such as "YYYY MM DD". The dates are sorted by
// their position, have one reading each, and may overlap.
func matchDates(text string, orders []string) (all []Number) {
	for _, order := range orders {
		parts := strings.ReplaceAll(datePatterns.Replace(order), " ", `([-./年月] ?| |)`)
		form := regexp.MustCompile(`(?i)^` + parts + `(?:$|[^\d:])`)
		for from := range text {
			at := form.FindStringSubmatchIndex(text[from:])
			if at == nil || from > 0 && '0' <= text[from-1] && text[from-1] <= '9' {
				continue
			}
			if r, ok := readDate(order, form.FindStringSubmatch(text[from:])[1:]); ok {
				all = append(all, Number{From: from, To: from + at[len(at)-1], Readings: []Reading{r}})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Number) int { return a.From - b.From })
	return all
}

// readDate reads a date from pieces, which has the values of its fields with the separators between them.
func readDate(order string, pieces []string) (_ Reading, ok bool) {
	// Unequal separators, as in "12 03.04", show that the digits belong to different numbers.
	if len(pieces) > 3 && !strings.Contains(order, "MMM") && !strings.Contains(pieces[1], "年") {
		first := cmp.Or(strings.TrimSpace(pieces[1]), pieces[1])
		if first != cmp.Or(strings.TrimSpace(pieces[3]), pieces[3]) {
			return Reading{}, false
		}
	}
	var values []string
	for i, name := range strings.Fields(order) {
		values = append(values, pieces[2*i])
		pieces[2*i] = name
	}
	day, err := time.Parse(dateLayouts.Replace(order), strings.Join(values, " "))
	return Reading{Format: strings.Join(pieces, ""), Day: day}, err == nil
}

// Ask asks what each number in the text of a good part means, and replaces d.Fields by the dates among the numbers. It
// returns the text as rewritten by `write`, which gets each number with its meaning, and the rest as Fixed.
func (d *Dates) Ask(good inspection.GoodPart, text string, numbers []Number, write Writer) string {
	d.Fields = [2]Date{}
	var out strings.Builder
	var dates, end int
	for i, n := range numbers {
		piece := text[n.From:n.To]
		if dates == len(d.Fields) {
			n.Readings = nil
		}
		// The ID contains the number, so that an answer never frees another number after the region has moved.
		q := inspection.Question{ID: fmt.Sprintf("%d:%s", i, piece), Kind: inspection.QuestionNumber, Subject: piece}
		q.Options = n.options()
		meaning := q.Options[good.Interview.Ask(q)].ID
		if at := slices.IndexFunc(n.Readings, func(r Reading) bool { return r.Format == meaning }); at >= 0 {
			d.Fields[dates] = d.fieldFor(n.Readings[at], good.Time)
			meaning = DateNames[dates]
			dates++
		}
		out.WriteString(write(text[end:n.From], Fixed) + write(piece, meaning))
		end = n.To
	}
	return out.String() + write(text[end:], Fixed)
}

// Writer turns a piece of a text into a tool's notation for what it expects there, such as "{lot}".
type Writer func(piece, meaning string) string

func (n Number) options() []inspection.QuestionOption {
	var dates, others []inspection.QuestionOption
	for _, r := range n.Readings {
		layout := "2006-01"
		if strings.Contains(r.Format, "DD") {
			layout = time.DateOnly
		}
		dates = append(dates, inspection.QuestionOption{ID: r.Format, Date: r.Day.Format(layout)})
	}
	for _, meaning := range n.Meanings {
		others = append(others, inspection.QuestionOption{ID: meaning})
	}
	if n.IsDate {
		return append(dates, others...)
	}
	return append(others, dates...)
}

// fieldFor returns the offset that leads from the day of capture to a date. It prefers whole months to days.
func (d Dates) fieldFor(r Reading, captured time.Time) Date {
	today := d.productionDay(captured)
	field := Date{Format: r.Format, Months: 12*(r.Day.Year()-today.Year()) + int(r.Day.Month()-today.Month())}
	if field.Text(d.addOffset(today, field)) == field.Text(r.Day) {
		return field
	}
	return Date{Format: r.Format, Days: int(r.Day.Sub(today).Hours() / 24)}
}
