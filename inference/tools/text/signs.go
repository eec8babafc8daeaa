package text

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
)

// signs lists the punctuation that a lattice keeps. A colon is never demanded. It is kept because the recogniser often
// reads a colon as a point, which must not count as a surplus decimal sign.
const signs = ".+-±:"

// foldWithSigns is like fold, but maps each form of a sign to its entry in `signs`.
func foldWithSigns(r rune) rune {
	switch r {
	case '.', ',', '·', '•', '．', '，', '。', '、':
		return '.'
	case '-', '‐', '‑', '−', '–', '—', '－':
		return '-'
	case '+', '＋':
		return '+'
	case ':', ';', '：', '；':
		return ':'
	case '±':
		return r
	}
	return fold(r)
}

// fixedDate matches a date that is written out in the expected line, as its first group. It does not match 10.25, which
// is more likely a number than a month and a year.
var fixedDate = func() *regexp.Regexp {
	const (
		day   = `(?:0?[1-9]|[12]\d|3[01])`
		month = `(?:0?[1-9]|1[0-2])`
		name  = `(?:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)[-./ ]*`
		year  = `(?:20)?\d\d`
	)
	forms := []string{
		"(?:" + day + `[-./ ]*|\b)` + name + "(?:" + day + "[-.,/ ]+)?" + year,
		day + `[-./]\pL{2,4}[-./]20\d\d`,
		`(?:0[1-9]|1[0-2])(?:[-./ ]20|/)\d\d`,
		`20\d\d[-./ ](?:0[1-9]|1[0-2])`,
	}
	for _, s := range []string{`\. ?`, "-", "/", " "} {
		forms = append(forms, day+s+month+s+year, month+s+day+s+year, year+s+month+s+day)
	}
	r := regexp.MustCompile(`(?i)(?:^|\D)(` + strings.Join(forms, "|") + `)(?:$|[^\d.,]|[.,](?:\D|$))`)
	r.Longest()
	return r
}()

var unit = regexp.MustCompile(`(?i)^ ?(?:[%°]|(?:MCG|[MKµ]?G|ML|MM|IU|C)\b)`)

// findDates marks the bytes of a text that belong to a date. Numbers before a unit, as in 10/20 MG, are no date.
func findDates(text string) []bool {
	inDate := make([]bool, len(text))
	for from := 0; ; {
		match := fixedDate.FindStringSubmatchIndex(text[from:])
		if match == nil {
			return inDate
		}
		const longestAmount = len("10-20-30")
		isAmount := match[3]-match[2] <= longestAmount && unit.MatchString(text[from+match[3]:])
		for k := match[2]; k < match[3]; k++ {
			inDate[from+k] = !isAmount
		}
		from += match[3]
	}
}

// signBeforeDigit matches a sign or a decimal point, and ends with the digit that follows. A mark directly after a Latin
// letter, as in LOT-47 or NO.5, is punctuation, and so is the hyphen in 5-10. But TEMP-18 C has a sign, as its unit shows.
var signBeforeDigit = regexp.MustCompile(`(?:[+±] ?|(?:^|[^\p{Latin}])\.|(?:^|[^\p{Latin}\d])- ?)\d`)

var (
	plusAfterDigit = regexp.MustCompile(`\d\+`)
	wordAndMinus   = regexp.MustCompile(`\p{Latin}-\d+`)
)

// hasSignedNumber reports whether an expected line has a number with a sign or a decimal point. A date is no number.
func hasSignedNumber(line string) bool {
	line = field.ReplaceAllStringFunc(line, func(name string) string {
		if strings.HasPrefix(name, "{digits") {
			return strings.Repeat("1", freeDigits(strings.Trim(name, "{}")))
		}
		return "X"
	})
	line = strings.Map(func(r rune) rune {
		if sign := foldWithSigns(r); strings.ContainsRune(signs, sign) {
			return sign
		}
		return r
	}, line)
	inDate := findDates(line)
	isNumber := func(match []int) bool { return !inDate[match[1]-1] }
	isAmount := func(match []int) bool { return unit.MatchString(line[match[1]:]) }
	return slices.ContainsFunc(signBeforeDigit.FindAllStringIndex(line, -1), isNumber) ||
		slices.ContainsFunc(wordAndMinus.FindAllStringIndex(line, -1), isAmount) ||
		plusAfterDigit.MatchString(line)
}

// fixedPattern returns the pattern for the text between two fields of the line, which is pieces[i].
func (t template) fixedPattern(pieces []string, i int) (p pattern) {
	text := pieces[i]
	if !t.verifySigns || text == "" {
		return literal(text)
	}
	fields := field.FindAllString(t.line, -1)
	for k, name := range printed.DateNames {
		if i > 0 && fields[i-1] == "{"+name+"}" && strings.HasSuffix(t.dates.Fields[k].Format, ".") {
			text = ":" + text // Like a colon, the last point of a date such as 10.03. may be read or missed.
		}
	}
	inDate := findDates(text)
	// Free digits continue a fixed number, as in 1.{digits:2}.
	sideOfField := func(k int) side {
		return side{isDigit: 0 <= k && k < len(fields) && strings.HasPrefix(fields[k], "{digits")}
	}
	before, start := sideOfField(i-1), 0
	for at, r := range text {
		if fold(r) == blank {
			continue
		}
		after := side{isDigit: unicode.IsDigit(r), isFixedNumber: unicode.IsDigit(r) && !inDate[at]}
		p += gapPattern(before, text[start:at], after) + pattern(fold(r))
		before, start = after, at+len(string(r))
	}
	return p + gapPattern(before, text[start:], sideOfField(i))
}

// side describes the character on one side of a gap, which is the punctuation between two letters or digits.
type side struct{ isDigit, isFixedNumber bool }

// gapPattern returns the rule for the signs in a gap, or nothing if the gap does not touch a fixed number.
func gapPattern(before side, gap string, after side) pattern {
	// Only the separators of a date are free, because 10/25 may also be a strength, for which 1.0/25 must not pass.
	isWithinDigits := gap == "" && before.isDigit && after.isDigit
	if !before.isFixedNumber && !after.isFixedNumber && !isWithinDigits {
		return ""
	}
	free := ":*"
	if !after.isDigit { // A point after a number changes nothing.
		free = "[.:]*"
	}
	rule := free
	for at, r := range gap {
		// The point of an abbreviation, as in "NO. 5", is no decimal sign.
		isDecimal := after.isDigit && (before.isDigit || gap[at:] == string(r))
		switch sign := foldWithSigns(r); {
		case sign == ':', sign == '.' && !isDecimal:
			// The recogniser may read a point instead of this mark, but not in addition to it.
			rule = strings.TrimSuffix(rule, ":*") + `(?:\.|` + free + ")"
		case sign != blank:
			rule += regexp.QuoteMeta(string(sign)) + free
		}
	}
	return pattern("<" + rule + ">")
}
