package code

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// charsets are the Extended Channel Interpretations (AIM ITS/04-023) that are read. In none of them can a separator be
// a byte of another character, so the text has the same fields as the bytes.
var charsets = []int{
	1, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 15, 16, 17, 18, // ISO 8859
	20, 26, 27, 28, 29, 32, // Shift JIS, UTF-8, ASCII, Big5, GB 2312, GB 18030
}

// eciEscape matches a designator of the ECI protocol, or the doubled backslash that stands for a single one.
var eciEscape = regexp.MustCompile(`\\(\\|\d{6})`)

// checkCharsets returns an error if data in the ECI protocol names anything but one of charsets.
func checkCharsets(data []byte) error {
	for _, escape := range eciEscape.FindAllSubmatch(data, -1) {
		if eci, err := strconv.Atoi(string(escape[1])); err == nil && !slices.Contains(charsets, eci) {
			return fmt.Errorf("states ECI %d, which is not read: encode it in UTF-8, which is ECI 26", eci)
		}
	}
	return nil
}

// hasKanjiMode reports whether a symbol without an ECI has a segment in QR's Kanji or Hanzi mode. The library does not
// tell, but it takes all other bytes as UTF-8. So only such a segment gives a character that the bytes do not spell.
func hasKanjiMode(data []byte, text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r != utf8.RuneError && !bytes.ContainsRune(data, r) })
}
