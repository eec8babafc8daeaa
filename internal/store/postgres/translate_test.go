package postgres

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestTranslate(t *testing.T) {
	for from, want := range map[string]string{
		"SELECT '?', ?2 FROM t WHERE a = ?1": "SELECT '?', $2 FROM t WHERE a = $1",
		"INSERT INTO t (a, b) VALUES (?, ?)": "INSERT INTO t (a, b) VALUES ($1, $2)",
		"SELECT a UNION ALL SELECT a ORDER BY a LIMIT 5": "(SELECT a ORDER BY a LIMIT 5) UNION ALL (SELECT " +
			"a ORDER BY a LIMIT 5) ORDER BY a LIMIT 5",
		"SELECT (SELECT a UNION ALL SELECT a) ORDER BY a LIMIT 5": "SELECT (SELECT a UNION ALL SELECT a) ORDER BY a " +
			"LIMIT 5",
	} {
		if got := Translate(from); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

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
