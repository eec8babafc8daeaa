package code

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
)

// codeField describes how to find a value, such as the serial number, in a structured code.
type codeField struct {
	name string // name of the capture group in Spec.Pattern
	// identifiers lists the prefixes that mark this field in different standards, in order of preference.
	identifiers []string
}

var (
	serialField = codeField{"serial", []string{"(21)", "[S]", "[25S]", "SER ", "SEQ ", "UCN "}}
	lotField    = codeField{"lot", []string{"(10)", "[1T]", "LOT ", "LTN "}}
	// productFields are the fields that identify a product. Their names are the keys of inspection.ProductID.
	productFields = []codeField{
		{"GTIN", []string{"(01)"}},
		{"17V", []string{"[17V]", "MFR ", "CAG "}},
		{"1P", []string{"[1P]", "PNO "}},
		{"P", []string{"[P]"}},
	}
)

// identity checks barcode c against s.Pattern, and extracts the serial and lot number if s asks for them. Its error
// messages have no subject, because the caller prepends one, such as `code "ABC"`.
func (s *Spec) identity(c Symbol) (id inspection.Identity, err error) {
	if c.unsupported != nil {
		return id, c.unsupported
	}
	if c, err = s.payload(c); err != nil {
		return id, err
	}
	if s.Pattern != nil && !s.Pattern.MatchString(c.Text()) {
		return id, errors.New("does not match the recipe's pattern")
	}
	if s.HasSerial {
		if id.Serial, err = s.value(c, serialField); err != nil {
			return id, err
		}
		if inspection.IsNoRead(id.Serial, nil) {
			return id, errors.New("contains a placeholder, not a serial")
		}
	}
	if s.HasLot {
		id.Lot, err = s.value(c, lotField)
	}
	return id, err
}

// value extracts field f, such as the serial number, from barcode c. If s.Pattern has a capture group named after f,
// that group is used. Otherwise a structured barcode, such as GS1, must have a matching element. For a plain barcode,
// the value is the whole text.
func (s *Spec) value(c Symbol, f codeField) (value string, err error) {
	text := c.Text()
	fields, malformed := c.elements()
	switch {
	case s.hasGroup(f.name):
		value = s.Pattern.FindStringSubmatch(text)[s.Pattern.SubexpIndex(f.name)]
	case malformed != nil:
		err = malformed
	case fields != nil:
		value, err = fields.field(f.identifiers...)
	// An unstructured barcode contains a single value. Use it as the serial number, or as the lot number if no serial
	// is expected.
	case f.name == serialField.name || !s.HasSerial:
		value = text
	}
	if err != nil {
		return "", err
	}
	// Refuse undecodable bytes. They all become U+FFFD, so two different serial numbers could look equal.
	if strings.ContainsRune(value, utf8.RuneError) {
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

// product returns the fields of the code that identify the product, such as the part number. Malformed fields are left
// out.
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
