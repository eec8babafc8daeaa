package code

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

const (
	groupSeparator    = "\x1d"
	recordSeparator   = "\x1e"
	endOfTransmission = "\x04"
)

// elements lists the fields of a structured code. Each field starts with an identifier, whose form depends on the
// standard. For example, a serial number starts with "(21)" in GS1, "[S]" in ANSI MH10.8.2, and "SER " in ATA Spec
// 2000.
type elements []string

var (
	// gs1Mark matches the non-standard prefixes with which some printers mark GS1 data. Instead of the FNC1 control
	// character, they write the byte 0x1D or a text such as "]d2".
	gs1Mark = regexp.MustCompile(`^(\x1d|\](d2|Q3|C1))+`)
	// gs1Unmarked matches GS1 data that lacks the gs1Mark prefix: a product number (GTIN) followed by a common field,
	// such as a date or lot number. It requires at least one non-digit, because digits alone could be a plain serial
	// number.
	gs1Unmarked  = regexp.MustCompile(`^01\d{14}\x1d?(1[01357]|2[01]|24[01])\d*[^\d\s]`)
	gs1Bracketed = regexp.MustCompile(`^(\(\d{2,4}\)|\[\d{2,4}\])`)
	gs1Bracket   = regexp.MustCompile(`[(\[](\d{2,4})[)\]]`)
	digitalLink  = regexp.MustCompile(
		`^(?i:https?)://[^?#]*?/((01/(\d{8}|\d{12,14})|(00|8006)/\d{18})([/?#].*)?)\s*$`,
	)
	messageHeader  = regexp.MustCompile(`^.{0,3}\[\)>`)
	dataIdentifier = regexp.MustCompile(`^\d{0,3}[A-Z]`)
	spec2000       = regexp.MustCompile(`^(MFR|CAG|SPL|SER|PN[OR]) [^/]+(/[A-Z]{3} [^/]+)+$`)
)

// elements parses a structured barcode, such as GS1, into its fields. It returns nil for plain text. An error's message
// has no subject, because the caller prefixes it with the barcode, as in `code "ABC"`.
func (c Symbol) elements() (elements, error) {
	switch text := c.Text(); {
	case messageHeader.MatchString(text):
		return messageElements(messageHeader.ReplaceAllString(text, ""))
	case c.GS1, gs1Mark.MatchString(text), gs1Unmarked.MatchString(text) && hasCheckDigit(text[2:16]):
		return gs1Elements(gs1Mark.ReplaceAllString(text, ""))
	case gs1Bracketed.MatchString(text):
		return gs1Elements(gs1Bracket.ReplaceAllString(text, groupSeparator+"$1")[1:])
	case digitalLink.MatchString(text):
		return linkElements(digitalLink.FindStringSubmatch(text)[1])
	case spec2000.MatchString(text):
		return strings.Split(text, "/"), nil
	}
	return nil, nil
}

// field returns the value of a field, trying each of the given identifiers in order. It returns "" if none is present.
func (e elements) field(identifiers ...string) (value string, err error) {
	for _, identifier := range identifiers {
		for _, element := range e {
			data, ok := strings.CutPrefix(element, identifier)
			if !ok {
				continue
			}
			if value != "" && value != data {
				return "", fmt.Errorf("has two different fields %s", strings.Trim(identifier, "[] "))
			}
			value = data
		}
		if value != "" {
			break
		}
	}
	return value, nil
}

// messageElements returns the fields of an ISO/IEC 15434 message. The caller must already have removed the "[)>"
// header. The closing control characters are optional, because some printers omit them.
func messageElements(message string) (elements, error) {
	message, _, _ = strings.Cut(message, endOfTransmission)
	var all elements
	for envelope := range strings.SplitSeq(message, recordSeparator) {
		format, data, _ := strings.Cut(envelope, groupSeparator)
		switch format {
		case "05":
			gs1, err := gs1Elements(data)
			if err != nil {
				return nil, err
			}
			all = append(all, gs1...)
		case "06":
			for element := range strings.SplitSeq(data, groupSeparator) {
				all = append(all, dataIdentifier.ReplaceAllString(element, "[$0]"))
			}
		case "12", "DD": // Older MIL-STD-130 labels write "DD" instead of "12".
			all = append(all, strings.Split(data, groupSeparator)...)
		}
	}
	if all == nil {
		return nil, errors.New("is an ISO/IEC 15434 message without format 05, 06 or 12: use a group in pattern")
	}
	return all, nil
}

// linkElements returns the fields in the path and query of a GS1 Digital Link URL. The argument link must start at the
// first field, for example at "01/".
func linkElements(link string) (all elements, err error) {
	const gtinDigits = 14
	link, _, _ = strings.Cut(link, "#")
	path, query, _ := strings.Cut(link, "?")
	segments := strings.Split(strings.TrimSuffix(path, "/"), "/")
	if len(segments)%2 != 0 {
		return nil, errors.New("is a GS1 Digital Link with a stray slash: write it as %2F")
	}
	segments[1] = strings.Repeat("0", max(gtinDigits-len(segments[1]), 0)) + segments[1]
	for pair := range strings.SplitSeq(query, "&") {
		if identifier, data, _ := strings.Cut(pair, "="); isDigits(identifier) {
			segments = append(segments, identifier, data)
		}
	}
	for i := 0; i < len(segments); i += 2 {
		data, err := url.PathUnescape(segments[i+1])
		if err != nil {
			return nil, fmt.Errorf("is not a valid GS1 Digital Link: %w", err)
		}
		all = append(all, "("+segments[i]+")"+data)
	}
	return all, nil
}

// gs1Elements splits GS1 data into fields. It treats the first two digits of each field as the field's identifier. Some
// identifiers have more digits, but this package never looks those up.
func gs1Elements(text string) (elements, error) {
	all := elements{}
	for text != "" {
		element, _, _ := strings.Cut(text, groupSeparator)
		if len(element) < 3 || !isDigits(element[:2]) {
			return nil, errors.New("is not a valid GS1 element string")
		}
		if n := gs1Length(element[:2]); n > 0 {
			if len(element) < n || !isDigits(element[:n]) {
				return nil, fmt.Errorf("has an invalid GS1 field (%s)", element[:2])
			}
			element = element[:n]
		}
		all = append(all, "("+element[:2]+")"+element[2:])
		text = strings.TrimPrefix(text[len(element):], groupSeparator)
	}
	return all, nil
}

func isDigits(s string) bool { return strings.Trim(s, "0123456789") == "" }

// hasCheckDigit reports whether an even number of digits ends in a valid GTIN check digit.
func hasCheckDigit(digits string) bool {
	sum := 0
	for i, digit := range digits {
		sum += int(digit-'0') * (3 - i%2*2)
	}
	return sum%10 == 0
}

// gs1Length returns the length of the GS1 field that starts with prefix, including the prefix. It returns 0 for a field
// of variable length, which ends at a separator. The table is from figure 7.8.5-2 of the GS1 General Specifications,
// and is guaranteed not to change.
func gs1Length(prefix string) int {
	switch prefix {
	case "00":
		return 20
	case "01", "02", "03", "41":
		return 16
	case "04":
		return 18
	case "11", "12", "13", "14", "15", "16", "17", "18", "19":
		return 8
	case "20":
		return 4
	case "31", "32", "33", "34", "35", "36":
		return 10
	}
	return 0
}
