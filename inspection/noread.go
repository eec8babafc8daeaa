package inspection

import (
	"slices"
	"strings"
	"unicode"
)

// noReadMarkers are the placeholders that barcode readers send for an unread code, as lettersAndDigits normalises them.
var noReadMarkers = []string{
	"NOREAD", "NOCODE", "NOBARCODE", "NOSCAN", "NODATA", "NOSERIAL", "NOTREAD", "UNREAD", "BADREAD", "NR", "BR",
	"ERROR", "ERR", "READERROR", "READFAIL", "FAIL", "NG", "TIMEOUT", "UNKNOWN", "UNDEFINED", "NONE", "NULL", "NA",
}

// IsNoRead reports whether a serial is a no-read placeholder: a known marker or one of extra, ignoring case and
// punctuation, or a string without any letter or digit.
func IsNoRead(serial string, extra []string) bool {
	word := lettersAndDigits(serial)
	return word == "" || slices.Contains(noReadMarkers, word) ||
		slices.ContainsFunc(extra, func(e string) bool {
			return lettersAndDigits(e) == word
		})
}

func lettersAndDigits(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsNumber(r) {
			return unicode.ToUpper(r)
		}
		return -1
	}, s)
}
