package inspection

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxName bounds every identifying string of a frame, in bytes of UTF-8.
const MaxName = 256

// controlPictures is the start of the Unicode block with visible symbols for the 32 ASCII control characters.
const controlPictures = '\u2400'

// CleanName normalises an identifier from a scanner, a PLC or a person. Stored identifiers and search terms both pass
// through it, so that they match.
//
// It trims trailing white space and NULs. Other control characters become their Unicode symbols (GS ␝, RS ␞, EOT ␄).
// They must be kept, because GS1 and ISO 15434 barcodes use them as separators.
func CleanName(s string) string { return cleanText(s, func(rune) bool { return false }) }

// cleanText is CleanName, except that it keeps the control characters for which `keep` is true.
func cleanText(s string, keep func(rune) bool) string {
	if !utf8.ValidString(s) {
		// Leave invalid UTF-8 for ValidName to refuse. Repairing the string could make two different names equal.
		return s
	}
	s = strings.TrimRightFunc(s, func(r rune) bool {
		return r == 0 || unicode.IsSpace(r)
	})
	return strings.Map(func(r rune) rune {
		switch {
		case r < ' ' && !keep(r):
			return controlPictures + r
		case r == '\x7f':
			return '\u2421'
		}
		return r
	}, s)
}

// ValidName checks that an identifier is at most MaxName bytes of UTF-8 without control characters. All other
// characters are allowed, including any kind of space, and so is the empty string.
func ValidName(field, s string) error {
	if len(s) > MaxName {
		return fmt.Errorf("%w: %s has %d bytes: at most %d are allowed", ErrInvalid, field, len(s), MaxName)
	}
	if !utf8.ValidString(s) {
		return fmt.Errorf("%w: %s is not valid UTF-8", ErrInvalid, field)
	}
	for _, r := range s {
		if isUnsafeRune(r) {
			return fmt.Errorf("%w: %s %q contains a control character (%U)", ErrInvalid, field, s, r)
		}
	}
	return nil
}

// isUnsafeRune reports whether a character would break the line or change the text direction. Characters newer than
// this program's Unicode tables are allowed.
func isUnsafeRune(r rune) bool {
	return unicode.IsControl(r) || unicode.In(r, unicode.Zl, unicode.Zp) || '\u202a' <= r && r <= '\u202e' ||
		'\u2066' <= r && r <= '\u2069'
}

// CleanNames passes all identifying strings of f through CleanName.
func (f *Frame) CleanNames() {
	f.Key.CleanNames()
	for _, s := range [...]*string{&f.View, &f.Reference, &f.Serial, &f.RunID, &f.Lot, &f.WorkOrder, &f.Product, &f.Recipe} {
		*s = CleanName(*s)
	}
}

// CleanNames passes all identifying strings of k through CleanName.
func (k *FrameKey) CleanNames() {
	for _, s := range [...]*string{&k.Line, &k.Station, &k.Camera, &k.Session} {
		*s = CleanName(*s)
	}
}

// CleanNames passes all identifying strings of q through CleanName.
func (q *Query) CleanNames() {
	for _, s := range [...]*string{
		&q.Serial, &q.RunID, &q.Lot, &q.WorkOrder, &q.Line, &q.Station, &q.Camera, &q.Session, &q.Product, &q.Recipe, &q.Model,
		&q.ModelVersion, &q.DefectClass, &q.Search,
	} {
		*s = CleanName(*s)
	}
}
