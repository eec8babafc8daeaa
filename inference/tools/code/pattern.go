package code

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
	"github.com/assay-vision/assay/inspection"
)

// maxRepeat is RE2's limit on repetition counts.
const maxRepeat = 1000

var (
	digitRun         = regexp.MustCompile(`\d+`)
	letterRun        = regexp.MustCompile(`\pL+`)
	controlCharacter = regexp.MustCompile(`\pC`)
	oneWord          = regexp.MustCompile(`^[\w-]+$`)
	// prefixedNumber matches a serial such as SN-4711, whose letters are the same on every part.
	prefixedNumber = regexp.MustCompile(`^([A-Za-z]{2,}-?)?\d+$`)
	// elementForm splits one of a code's elements into its identifier and its value.
	elementForm = regexp.MustCompile(`^(\(\d+\)|\[\w+\]|[A-Z]{3} )(.+)$`)
)

// proposal returns the settings for the code on a good part. The pattern is the code's own text, except for its dates
// and the numbers that the user has freed.
func (s *Spec) proposal(good inspection.GoodPart, spec Spec, found []Symbol) (inspection.Proposal, error) {
	if r := spec.reading(found); r.Fault != "" {
		return nil, fmt.Errorf("%s: draw the region around one valid code", r.Detail)
	}
	p := inspection.Proposal{"dotted": nil, "module_px": nil, "check_character": nil, "length": nil}
	p["format"] = spec.Format
	if spec.Dotted {
		p["dotted"] = true
		p["module_px"] = spec.ModulePx
	}
	// The last character can also be right by chance, in one ITF of ten.
	spec.CheckCharacter = spec.Format.endsInCheckCharacter(found[0].Text()) && good.Interview.Ask(inspection.Question{
		ID:      "check",
		Kind:    inspection.QuestionCheckCharacter,
		Subject: found[0].Text(),
		Options: []inspection.QuestionOption{{ID: "yes"}, {ID: "no"}},
	}) == 0
	c, _ := spec.payload(found[0])
	if spec.CheckCharacter {
		p["check_character"] = true
	}
	if spec.Format.hasOptionalCheck() {
		p["length"] = len(c.Data)
	}
	numbers := s.numbersOf(c, good.Time)
	if spec.Format.isRetail() || spec.Format.hasOptionalCheck() && !spec.CheckCharacter {
		for i := range numbers {
			numbers[i].Meanings = []string{printed.Fixed, printed.Digits}
			numbers[i].IsDate = false
		}
	}
	dates := s.dates
	p["pattern"] = dates.Ask(good, c.Text(), numbers, expressionFor)
	dates.AddTo(p)
	return p, nil
}

// numbersOf returns the pieces of a code's text that the user is asked about. In a structured code, these are the
// values of its fields, except those that identify the product.
func (s *Spec) numbersOf(c Symbol, today time.Time) (numbers []printed.Number) {
	text := c.Text()
	fields, _ := c.elements()
	if fields == nil {
		numbers = s.dates.FindNumbers(text, today)
		if len(numbers) > 1 || len(numbers) == 1 && (numbers[0].IsDate || !oneWord.MatchString(text)) {
			return numbers
		}
		whole := printed.Number{To: len(text), Meanings: meanings(s.HasSerial, s.HasLot)}
		if len(numbers) == 1 && numbers[0].To-numbers[0].From == len(text) {
			whole.Readings = numbers[0].Readings
		}
		return []printed.Number{whole}
	}
	end := 0
	for _, element := range fields {
		identifier, from, to := locateElement(text[end:], element)
		is := func(f codeField) bool { return slices.Contains(f.identifiers, identifier) }
		n := printed.Number{From: end + from, To: end + to}
		end = n.To
		if from == to || slices.ContainsFunc(productFields, is) {
			continue
		}
		n.Meanings = meanings(s.HasSerial && is(serialField), s.HasLot && is(lotField))
		value := text[n.From:n.To]
		if slices.Contains(slices.Concat(gs1Dates[:]...), identifier) {
			n.Readings = readGS1Date(value, today)
			n.IsDate = true
		} else if in := s.dates.FindNumbers(value, today); len(in) == 1 && in[0].To-in[0].From == len(value) {
			n.Readings = in[0].Readings
		}
		numbers = append(numbers, n)
	}
	return numbers
}

// locateElement returns an element's identifier, and the byte offsets of its value in a code's text. The offsets are 0
// if the text spells the value differently, as a URL may.
func locateElement(text, element string) (identifier string, from, to int) {
	parts := elementForm.FindStringSubmatch(element)
	if parts == nil {
		return "", 0, 0
	}
	form := regexp.MustCompile(strings.Trim(parts[1], "()[] ") + `[)\] /=]?(` + literal(parts[2]) + `)`)
	if at := form.FindStringSubmatchIndex(text); at != nil {
		return parts[1], at[2], at[3]
	}
	return "", 0, 0
}

// meanings lists what a number may mean. If the tool already takes the number as the serial or the lot, then a person
// has freed the number, and that meaning comes first.
func meanings(isSerial, isLot bool) []string {
	switch {
	case isSerial:
		return []string{printed.Serial, printed.Fixed, printed.Lot, printed.Digits}
	case isLot:
		return []string{printed.Lot, printed.Fixed, printed.Serial, printed.Digits}
	}
	return []string{printed.Fixed, printed.Lot, printed.Serial, printed.Digits}
}

func readGS1Date(value string, today time.Time) []printed.Reading {
	const longestOffset = 9999 * 24 * time.Hour
	format := gs1DateFormat
	if month, isWhole := strings.CutSuffix(value, "00"); isWhole {
		format = "YYMM00"
		value = month + "01"
	}
	day, err := time.Parse("060102", value)
	if err != nil || day.Sub(today).Abs() > longestOffset {
		return nil
	}
	return []printed.Reading{{Format: format, Day: day}}
}

// expressionFor is a printed.Writer for regular expressions.
func expressionFor(piece, meaning string) string {
	length := utf8.RuneCountInString(piece)
	switch {
	case meaning == printed.Fixed || length > maxRepeat:
		return literal(piece)
	case meaning == printed.Digits:
		others := digitRun.Split(piece, -1)
		expression := literal(others[0])
		for i, run := range digitRun.FindAllString(piece, -1) {
			expression += fmt.Sprintf(`\d{%d}`, len(run)) + literal(others[i+1])
		}
		return expression
	case meaning == printed.Serial && prefixedNumber.MatchString(piece):
		return "(?P<serial>" + expressionFor(piece, printed.Digits) + ")"
	// The names of the months can differ in length, as MAI and JUIN do.
	case slices.Contains(printed.DateNames[:], meaning) && letterRun.MatchString(piece):
		return "(?P<" + meaning + ">" + namedDateExpression(piece) + ")"
	}
	return fmt.Sprintf("(?P<%s>.{%d})", meaning, length)
}

// namedDateExpression returns a regular expression for the dates that have the same form as the given date.
func namedDateExpression(date string) string {
	pieces := letterRun.Split(date, -1)
	for i, piece := range pieces {
		pieces[i] = expressionFor(piece, printed.Digits)
	}
	return strings.Join(pieces, `\pL+`)
}

// literal returns a regular expression that matches only the given text. It spells out control characters, so that a
// person can see and edit them.
func literal(text string) string {
	quoted := regexp.QuoteMeta(strings.ToValidUTF8(text, string(utf8.RuneError)))
	return controlCharacter.ReplaceAllStringFunc(quoted, func(character string) string {
		return fmt.Sprintf(`\x{%x}`, []rune(character)[0])
	})
}
