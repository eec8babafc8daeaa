package code

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
)

// codeField says where a value of an inspection.Identity stands in a structured code.
type codeField struct {
	name        string   // of the pattern's group
	identifiers []string // by preference; see elements
}

var (
	serialField = codeField{"serial", []string{"(21)", "[S]", "[25S]", "SER ", "SEQ ", "UCN "}}
	lotField    = codeField{"lot", []string{"(10)", "[1T]", "LOT ", "LTN "}}
	// productFields are named as in an inspection.ProductID.
	productFields = []codeField{
		{"GTIN", []string{"(01)"}},
		{"17V", []string{"[17V]", "MFR ", "CAG "}},
		{"1P", []string{"[1P]", "PNO "}},
		{"P", []string{"[P]"}},
	}
)

// identity checks a code against the pattern, and returns the values that the tool uses. An error continues a sentence
// that begins with the code.
func (s *Spec) identity(c Symbol) (id inspection.Identity, err error) {
	if c.unsupported != nil {
		return id, c.unsupported
	}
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
	fields, malformed := c.elements()
	switch {
	case s.Pattern != nil && s.Pattern.SubexpIndex(f.name) >= 0:
		value = s.Pattern.FindStringSubmatch(text)[s.Pattern.SubexpIndex(f.name)]
	case malformed != nil:
		err = malformed
	case fields != nil:
		value, err = fields.field(f.identifiers...)
	case f.name == serialField.name || !s.HasSerial: // the whole text cannot be both
		value = text
	}
	if err != nil {
		return "", err
	}
	if strings.ContainsRune(value, utf8.RuneError) { // two serials could become one
		return "", fmt.Errorf("has bytes in its %s that its character set lacks: let the printer state the ECI", f.name)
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
	fields, _ := c.elements()
	for _, f := range productFields {
		value, _ := fields.field(f.identifiers...)
		if value == "" {
			continue
		}
		if id == nil {
			id = inspection.ProductID{}
		}
		id[f.name] = inspection.TruncateDetail(inspection.CleanName(value))
	}
	return id
}
