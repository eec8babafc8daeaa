package code

import (
	"errors"
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

const (
	groupSeparator = "\x1d"
	format06Header = "[)>\x1e06" + groupSeparator
	gtinAI         = "01"
)

// codeField says where a value of an inspection.Identity stands in each kind of structured code.
type codeField struct {
	name        string   // of the pattern's group
	ai          string   // GS1 application identifier
	identifiers []string // ANSI MH10.8.2 data identifiers, by preference
}

var (
	serialField = codeField{name: "serial", ai: "21", identifiers: []string{"S", "25S"}}
	lotField    = codeField{name: "lot", ai: "10", identifiers: []string{"1T"}}
)

// identity checks a code against the pattern, and returns the values that the tool uses. An error continues a sentence
// that begins with the code.
func (s *Spec) identity(c Symbol) (id inspection.Identity, err error) {
	if s.Pattern != nil && !s.Pattern.MatchString(c.Text()) {
		return id, errors.New("does not match the recipe's pattern")
	}
	if s.HasSerial {
		if id.Serial, err = s.value(c, serialField); err != nil {
			return id, err
		}
		if inspection.IsNoRead(id.Serial, nil) {
			return id, errors.New("holds a placeholder, not a serial")
		}
	}
	if s.HasLot {
		id.Lot, err = s.value(c, lotField)
	}
	return id, err
}

// value returns the pattern's group of that name, else the field of a structured code, else the whole text.
func (s *Spec) value(c Symbol, f codeField) (value string, err error) {
	text := c.Text()
	records, isFormat06 := strings.CutPrefix(text, format06Header)
	switch {
	case s.Pattern != nil && s.Pattern.SubexpIndex(f.name) >= 0:
		value = s.Pattern.FindStringSubmatch(text)[s.Pattern.SubexpIndex(f.name)]
	case c.GS1:
		value, err = gs1Field(text, f.ai)
	case isFormat06:
		value, err = format06Field(records, f.identifiers)
	case f.name == serialField.name || !s.HasSerial: // the whole text cannot be both
		value = text
	}
	if err != nil {
		return "", err
	}
	if value = inspection.CleanName(value); value == "" {
		return "", fmt.Errorf("has no %s", f.name)
	}
	if err := inspection.ValidName(f.name, value); err != nil {
		return "", fmt.Errorf("cannot be a %s: %w", f.name, err)
	}
	return value, nil
}

// product returns the code's inspection.ProductID. A malformed field is left out.
func (c Symbol) product() (id inspection.ProductID) {
	add := func(field, value string) {
		if value == "" {
			return
		}
		if id == nil {
			id = inspection.ProductID{}
		}
		id[field] = inspection.TruncateDetail(inspection.CleanName(value))
	}
	if c.GS1 {
		gtin, _ := gs1Field(c.Text(), gtinAI)
		add("GTIN", gtin)
	} else if records, ok := strings.CutPrefix(c.Text(), format06Header); ok {
		for _, identifier := range [...]string{"17V", "1P", "P"} {
			value, _ := format06Field(records, []string{identifier})
			add(identifier, value)
		}
	}
	return id
}

// gs1Length returns the length of an element with its application identifier, if the first two digits predefine it.
// All other elements end at a separator. The table is closed: GS1 General Specifications, figure 7.8.5-2.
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

// gs1Field returns the data of a two-digit application identifier in an element string, or "".
func gs1Field(text, ai string) (value string, err error) {
	for text != "" {
		element, _, _ := strings.Cut(text, groupSeparator)
		if len(element) < 3 || !isDigits(element[:2]) {
			return "", errors.New("is not a valid GS1 element string")
		}
		if n := gs1Length(element[:2]); n > 0 {
			if len(element) < n || !isDigits(element[:n]) {
				return "", fmt.Errorf("has an invalid GS1 field (%s)", element[:2])
			}
			element = element[:n]
		}
		if data, ok := strings.CutPrefix(element, ai); ok {
			if value != "" && value != data {
				return "", fmt.Errorf("has two different GS1 fields (%s)", ai)
			}
			value = data
		}
		text = strings.TrimPrefix(text[len(element):], groupSeparator)
	}
	return value, nil
}

func isDigits(s string) bool { return strings.Trim(s, "0123456789") == "" }

// format06Field returns the data of the first of the identifiers that an ISO/IEC 15434 message has, or "". records is
// the message after its header.
func format06Field(records string, identifiers []string) (value string, err error) {
	record, _, _ := strings.Cut(records, "\x1e")
	for _, identifier := range identifiers {
		for element := range strings.SplitSeq(record, groupSeparator) {
			data, ok := strings.CutPrefix(element, identifier)
			if !ok {
				continue
			}
			if value != "" && value != data {
				return "", fmt.Errorf("has two different fields %s", identifier)
			}
			value = data
		}
		if value != "" {
			break
		}
	}
	return value, nil
}
