package postgres

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzEscape(f *testing.F) {
	for _, s := range []string{"", "板", "a\x00b", "\xff", marker + "41", marker[:2] + marker} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		e := escape(s)
		if !utf8.ValidString(e) || strings.Contains(e, "\x00") || unescape(e) != s || needsEscape(s) != (e != s) {
			t.Errorf("%q is stored as %q and read as %q", s, e, unescape(e))
		}
	})
}
