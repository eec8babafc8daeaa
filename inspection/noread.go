package inspection

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// noReadMarkers are what code readers, and the programs behind them, send in place of a code: capitals and digits only.
var noReadMarkers = []string{
	"NOREAD", "NOCODE", "NOBARCODE", "NOSCAN", "NODATA", "NOSERIAL", "NOTREAD", "UNREAD", "BADREAD", "NR", "BR",
	"ERROR", "ERR", "READERROR", "READFAIL", "FAIL", "NG", "TIMEOUT", "UNKNOWN", "UNDEFINED", "NONE", "NULL", "NA",
}

// IsNoRead reports whether a serial stands for a code that was not read: it is a known word or one of extra, whatever
// its case and punctuation, or it has no letter and no digit at all.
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

// SerialDoubt explains to a person why a serial is in doubt.
func SerialDoubt(serial string) string {
	return fmt.Sprintf(
		"many parts had the serial %q within %.0f minutes, and none passes under it: if the reader sends it for "+
			"an unread code, list it in parts.no_read; if one part is measured so often, raise parts.max_runs",
		serial,
		RepeatWindow.Minutes(),
	)
}
