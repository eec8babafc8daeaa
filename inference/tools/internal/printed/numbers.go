package printed

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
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

	monthName string // monthName is the text that MMM stands for, in upper case, or empty.
}

var (
	// numberForms matches a time of day, a lot or serial after its caption, or any word with a digit. In each case, one
	// group contains the number.
	numberForms = regexp.MustCompile(`(?i)(\d\d:\d\d(?::\d\d)?)\b|` +
		`\b(?:LOT|BATCH|SERIAL|S/?N)(?:(?:\W*N[OR]\b)?[ .:#]+([A-Z\d-]+)|(\d[A-Z\d-]*))|([A-Z\d]*\d[A-Z\d]*)`)
	dateCaption = regexp.MustCompile(
		`(?i)(\b(EXP\w*|MF[GD]|PROD|PKD|DATE|BB[DE]?|BY|BEFORE|END|MHD|BB/MA)|日期|期至)[ .:：]*$`,
	)
	endOfWord    = regexp.MustCompile(`[A-Za-z]{2}$`)
	otherCaption = regexp.MustCompile(`(?i)(\b(LOT|BATCH|SERIAL|[SP]/?N|REF|ART|N[OR])|批号)[ .:：#]*$`)

	// dateOrders lists the recognised date layouts in groups, from the most to the least complete.
	dateOrders = [][]string{
		{"YYYY MM DD", "DD MM YYYY", "MM DD YYYY", "DD MMM YYYY", "MMM DD YYYY", "YYYY MMM DD"},
		{"DD MM YY", "YY MM DD", "MM DD YY", "DD MMM YY", "MMM DD YY", "YY MMM DD"},
		{"MM YYYY", "YYYY MM", "MMM YYYY", "MM YY", "MMM YY", "YYYY MMM"},
	}
	datePatterns = strings.NewReplacer(
		"YYYY",
		`(20\d\d)`,
		"YY",
		`(\d\d)`,
		"MMM",
		"(MMM)",
		"MM",
		`(\d\d)`,
		"DD",
		`(\d\d)`,
	)
	dateLayouts = strings.NewReplacer("YYYY", "2006", "YY", "06", "MMM", "1", "MM", "01", "DD", "02")
	// clearFormat matches the date formats that a price or an article number hardly has.
	clearFormat = regexp.MustCompile(`MMM|YYYY\W|\WYYYY|^YYYYMMDD$|\w\W+\w+\W+\w`)
)

// FindNumbers returns the numbers in a text, in their order. `today` decides which of them are plausible dates.
func (d Dates) FindNumbers(text string, today time.Time) []Number {
	numbers := findDates(text, today, d.monthLists())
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

func findDates(text string, today time.Time, months []monthList) (dates []Number) {
	// A date is offered within maxDays of today. It is the default only if it is at most maxAge days old.
	const maxDays, maxAge, pastWeight = 5000, 366, 2
	daysTo := func(r Reading) float64 { return r.Day.Sub(today).Hours() / 24 }
	uses := map[string]int{}
	for _, orders := range dateOrders {
		for _, found := range matchDates(text, orders, months) {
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
			return cmp.Or(a.rarity()-b.rarity(), uses[b.Format]-uses[a.Format], cmp.Compare(distance(a), distance(b)))
		})
		before := text[:n.From]
		hasForm := clearFormat.MatchString(n.Readings[0].Format) && !otherCaption.MatchString(before)
		dates[i].IsDate = daysTo(n.Readings[0]) >= -maxAge && (hasForm || dateCaption.MatchString(before))
	}
	return dates
}

// rarity is 1 for an unusual order, and otherwise 0. In "28 JAN 27" the day usually comes first, whereas in Canada's
// "28 JA 27" the year does.
func (r Reading) rarity() int {
	if r.monthName != "" && strings.HasPrefix(r.Format, "YY") != (len(r.monthName) == 2) {
		return 1
	}
	return 0
}

// matchDates returns each valid date that has one of the given orders, such as "YYYY MM DD". The dates are sorted by
// their position, have one reading each, and may overlap.
func matchDates(text string, orders []string, months []monthList) (all []Number) {
	for _, order := range orders {
		parts := strings.ReplaceAll(datePatterns.Replace(order), " ", `([-./年月] ?| |)`)
		parts = strings.Replace(parts, "MMM", monthPattern(months), 1)
		form := regexp.MustCompile(`(?i)^` + parts + `(?:$|[^\d:])`)
		for from := range text {
			at := form.FindStringSubmatchIndex(text[from:])
			if at == nil || from > 0 && '0' <= text[from-1] && text[from-1] <= '9' {
				continue
			}
			if r, ok := readDate(
				order,
				form.FindStringSubmatch(text[from:])[1:],
				months,
			); ok &&
				!r.isChance(text[:from]) {
				all = append(all, Number{From: from, To: from + at[len(at)-1], Readings: []Reading{r}})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Number) int { return a.From - b.From })
	return all
}

// readDate reads a date from pieces, which has the values of its fields with the separators between them.
func readDate(order string, pieces []string, months []monthList) (r Reading, ok bool) {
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
		if name == "MMM" {
			var month int
			month, r.monthName = monthOf(values[i], months)
			values[i] = strconv.Itoa(month)
		}
		pieces[2*i] = name
	}
	day, err := time.Parse(dateLayouts.Replace(order), strings.Join(values, " "))
	r.Format = strings.Join(pieces, "")
	r.Day = day
	return r, err == nil
}

// isChance reports whether the month's name is more likely to be ordinary text, as in "CHICAGO 28" or "LINE NO 27". The
// argument is the text before the reading.
func (r Reading) isChance(before string) bool {
	if r.monthName == "" || dateCaption.MatchString(before) {
		return false
	}
	// Canada's names have only two letters, but its dates begin with the year.
	if len(r.monthName) <= 2 {
		return !strings.HasPrefix(r.Format, "YY") ||
			!strings.Contains(r.Format, "YYYY") && !strings.Contains(r.Format, " ")
	}
	return strings.HasPrefix(r.Format, "MMM") && !strings.Contains(r.Format, "DD") && endOfWord.MatchString(before)
}

// Ask asks what each number in the text of a good part means, and replaces d.Fields by the dates among the numbers. It
// returns the text as rewritten by `write`, which gets each number with its meaning, and the rest as Fixed.
func (d *Dates) Ask(good inspection.GoodPart, text string, numbers []Number, write Writer) string {
	var out strings.Builder
	var dates []Reading
	var asked []inspection.Question
	var end int
	for i, n := range numbers {
		piece := text[n.From:n.To]
		if len(dates) == len(d.Fields) {
			n.Readings = nil
		}
		// The ID contains the number, so that an answer never frees another number after the region has moved.
		q := inspection.Question{ID: fmt.Sprintf("%d:%s", i, piece), Kind: inspection.QuestionNumber, Subject: piece}
		q.Options = n.options()
		meaning := q.Options[good.Interview.Ask(q)].ID
		if at := slices.IndexFunc(n.Readings, func(r Reading) bool { return r.Format == meaning }); at >= 0 {
			meaning = DateNames[len(dates)]
			dates = append(dates, n.Readings[at])
			asked = append(asked, q)
		}
		out.WriteString(write(text[end:n.From], Fixed) + write(piece, meaning))
		end = n.To
	}
	if len(dates) == len(d.Fields) {
		// The tool may number its dates against their order in the text, but the lot's expiry is the later date.
		earlier := max(dates[0].Day.Compare(dates[1].Day), 0)
		if f := d.Fields[earlier]; f.FromOrder && f.Months == 0 && f.Days == 0 {
			slices.Reverse(d.Fields[:])
		}
	}
	for i, r := range dates {
		d.Fields[i] = d.askRule(good, asked[i], r, d.Fields[i])
	}
	clear(d.Fields[len(dates):])
	d.askMonthNames(good.Interview, dates)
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

// daily is the rule of a date that moves on with the day of production.
const daily = "daily"

// rulesFor lists the plausible rules for the date r, starting with the most likely. `current` is the tool's rule now.
func (d Dates) rulesFor(r Reading, today time.Time, current Date) []string {
	// A day of production, or a shelf life of a few days, more likely meets the turn of the month by chance.
	isDaily := r.Day.Sub(today).Abs() < 28*24*time.Hour
	if current.Format != "" && d.addOffset(today, current).Equal(r.Day) {
		isDaily = current.RoundTo == ""
	}
	hasDay := strings.Contains(r.Format, "DD")
	rules := []string{daily}
	for _, to := range []string{monthStart, monthEnd} {
		if hasDay && round(r.Day, to).Equal(r.Day) {
			rules = append(rules, to)
		}
	}
	if !isDaily {
		slices.Reverse(rules)
	}
	switch {
	case current.FromOrder:
		return slices.Insert(rules, 0, jobOrder)
	case len(rules) > 1 || !hasDay && r.Day.After(today):
		return append(rules, jobOrder)
	}
	return rules
}

// askRule returns the rule that gives the date r on a good part. It asks the user if there are several plausible
// rules. `number` is the question that has led to r.
func (d Dates) askRule(good inspection.GoodPart, number inspection.Question, r Reading, current Date) Date {
	today := d.productionDay(good.Time)
	rules := d.rulesFor(r, today, current)
	q := inspection.Question{ID: "rule:" + number.ID, Kind: inspection.QuestionDateRule, Subject: number.Subject}
	for _, rule := range rules {
		q.Options = append(q.Options, inspection.QuestionOption{ID: rule})
	}

	inMonths := Date{Format: r.Format, Months: 12*(r.Day.Year()-today.Year()) + int(r.Day.Month()-today.Month())}
	switch rule := rules[good.Interview.Ask(q)]; {
	case rule == jobOrder && current.FromOrder:
		current.Format = r.Format
		return current
	case rule == jobOrder:
		return Date{Format: r.Format, FromOrder: true}
	case rule != daily:
		inMonths.RoundTo = rule
	case inMonths.Text(d.addOffset(today, inMonths)) != inMonths.Text(r.Day):
		return Date{Format: r.Format, Days: int(r.Day.Sub(today).Hours() / 24)}
	}
	return inMonths
}
