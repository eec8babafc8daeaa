package inspection

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The limits of the plant's fields. Lengths count characters, not bytes.
const (
	MaxFields     = 16 // in one frame, call or job order
	MaxFieldName  = 32
	MaxFieldValue = 128
	// MaxRecordedFields limits the fields of a result or a part. It has room for all those of a frame and of its job order.
	MaxRecordedFields = 2 * MaxFields
)

// SubstituteChar is the ASCII character SUB. A decoder writes it in place of a byte that is not valid UTF-8, and a field
// that contains it is faulty.
const SubstituteChar = '\x1a'

// Fields are the plant's own named texts, such as a mould's cavity. They are recorded with a frame, and never affect
// its verdict. The zero value has no fields.
//
// The string is a JSON object with sorted names and without white space, such as {"cavity":"3","mould":"M7"}. Equal
// fields are therefore equal strings, and a frame without fields needs no allocation. The database contains this text.
type Fields string

// NewFields returns the valid fields of a map, and an error that wraps ErrInvalid if it has left one out. It cleans
// names and values as CleanName does, except that a value keeps its tabs and line breaks. A field with an empty value
// counts as not given. Of more than MaxFields fields, those with the first names in sorted order are kept.
func NewFields(given map[string]string) (Fields, error) { return newFields(given, MaxFields) }

// RecordedFields is like NewFields for the fields of a result or a part, which a node has already checked.
func RecordedFields(given map[string]string) Fields {
	fields, _ := newFields(given, MaxRecordedFields) // A node sends no faulty field.
	return fields
}

func newFields(given map[string]string, limit int) (_ Fields, firstFault error) {
	if len(given) == 0 {
		return "", nil
	}
	kept := map[string]string{}
	for _, raw := range slices.Sorted(maps.Keys(given)) {
		name, value := strings.TrimSpace(CleanName(raw)), cleanFieldValue(given[raw])
		if value == "" {
			continue
		}
		fault := checkField(name, value)
		switch {
		case fault != nil:
		case kept[name] != "":
			fault = errFieldTwice(name)
		case len(kept) == limit:
			fault = fmt.Errorf("%w: field %q is one too many: send at most %d fields", ErrInvalid, name, limit)
		default:
			kept[name] = value
		}
		if firstFault == nil {
			firstFault = fault
		}
	}
	return encodeFields(kept), firstFault
}

// ParseFields reads fields that are written as NAME=VALUE, as in a URL or on the command line. Any error wraps
// ErrInvalid.
func ParseFields(pairs ...string) (Fields, error) {
	given := map[string]string{}
	for _, pair := range pairs {
		name, value, err := SplitField(pair)
		if err != nil {
			return "", err
		}
		if _, isTwice := given[name]; isTwice {
			return "", errFieldTwice(name)
		}
		given[name] = value
	}
	return NewFields(given)
}

// ParseFieldFilter reads a filter of the form NAME=VALUE. An empty text gives the zero Fields, which match everything.
// Any error wraps ErrInvalid.
func ParseFieldFilter(text string) (Fields, error) {
	if text == "" {
		return "", nil
	}
	filter, err := ParseFields(text)
	if err == nil && filter == "" {
		err = fmt.Errorf("%w: field %.40q has no value to look for: write it as in cavity=3", ErrInvalid, text)
	}
	return filter, err
}

// SplitField splits NAME=VALUE at its first equals sign. The error wraps ErrInvalid.
func SplitField(pair string) (name, value string, _ error) {
	name, value, ok := strings.Cut(pair, "=")
	if !ok {
		return "", "", fmt.Errorf("%w: field %.40q has no equals sign: write it as in cavity=3", ErrInvalid, pair)
	}
	return name, value, nil
}

// ValidFieldName returns an error that wraps ErrInvalid if name cannot be the name of a field. A name needs no escaping
// in JSON, and a spreadsheet cannot take it for a formula.
func ValidFieldName(name string) error {
	isWord := func(r rune) bool { return r == '_' || unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark) }
	isOther := func(r rune) bool { return !isWord(r) && !strings.ContainsRune(" -.", r) }
	first, _ := utf8.DecodeRuneInString(name)
	switch {
	case utf8.RuneCountInString(name) > MaxFieldName:
		return fmt.Errorf("%w: the name of field %.40q is too long: use at most %d characters",
			ErrInvalid, name, MaxFieldName)
	case !isWord(first) || strings.ContainsFunc(name, isOther):
		return fmt.Errorf("%w: %q cannot be the name of a field: begin it with a letter or a digit, and use only "+
			"letters, digits, spaces, '_', '-' and '.'", ErrInvalid, name)
	}
	return nil
}

func checkField(name, value string) error {
	if err := ValidFieldName(name); err != nil {
		return err
	}
	switch n := utf8.RuneCountInString(value); {
	case !utf8.ValidString(value) || strings.ContainsRune(value, SubstituteChar):
		return fmt.Errorf("%w: field %q is not valid UTF-8: convert its text", ErrInvalid, name)
	case n > MaxFieldValue:
		return fmt.Errorf("%w: field %q has %d characters: at most %d are allowed", ErrInvalid, name, n, MaxFieldValue)
	case strings.ContainsFunc(value, func(r rune) bool { return isUnsafeRune(r) && !isLayoutRune(r) }):
		return fmt.Errorf("%w: field %q contains a control character: remove it", ErrInvalid, name)
	}
	return nil
}

func errFieldTwice(name string) error {
	return fmt.Errorf("%w: field %.40q is given twice: give it once", ErrInvalid, name)
}

func isLayoutRune(r rune) bool { return strings.ContainsRune("\t\n\r\u2028\u2029", r) }

func cleanFieldValue(value string) string {
	return cleanText(value, func(r rune) bool { return isLayoutRune(r) || r == SubstituteChar })
}

func encodeFields(byName map[string]string) Fields {
	if len(byName) == 0 {
		return ""
	}
	text, _ := json.Marshal(byName) // A map of strings always has an encoding, in which the names are sorted.
	return Fields(text)
}

// Map returns the values by their names, or nil if there are no fields.
func (f Fields) Map() map[string]string {
	if f == "" {
		return nil
	}
	var byName map[string]string
	if json.Unmarshal([]byte(f), &byName) != nil {
		return nil
	}
	return byName
}

// All yields each name with its value, sorted by name.
func (f Fields) All() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		byName := f.Map()
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			if !yield(name, byName[name]) {
				return
			}
		}
	}
}

// Or returns f together with those defaults whose names f lacks, up to MaxRecordedFields in all.
func (f Fields) Or(defaults Fields) Fields {
	switch {
	case f == "":
		return defaults
	case defaults == "" || defaults == f:
		return f
	}
	merged := maps.Collect(f.All())
	for name, value := range defaults.All() {
		if merged[name] == "" && len(merged) < MaxRecordedFields {
			merged[name] = value
		}
	}
	return encodeFields(merged)
}

// Member returns the text that the encoding of any Fields contains if, and only if, they have the single field f. For
// example, it returns "cavity":"3" with the quotation marks. A database can thus filter without parsing JSON.
func (f Fields) Member() string {
	return strings.TrimSuffix(strings.TrimPrefix(string(f), "{"), "}")
}

// Matches reports whether f has the field that ParseFieldFilter has returned.
func (f Fields) Matches(filter Fields) bool { return strings.Contains(string(f), filter.Member()) }

// String lists the fields on one line, as in "cavity=3, mould=M7". Tabs and line breaks appear as their symbols.
func (f Fields) String() string {
	var pairs []string
	for name, value := range f.All() {
		pairs = append(pairs, name+"="+CleanName(value))
	}
	return strings.Join(pairs, ", ")
}
