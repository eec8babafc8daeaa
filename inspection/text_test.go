package inspection

import "testing"

func TestPlainText(t *testing.T) {
	for file, want := range map[string]string{
		"":                             "",
		"a 李\n":                        "a 李\n",
		"\ufeffa\r\n\ufeffb\r\n":       "a\nb\n",
		"\xff\xfea\x00\r\x00\n\x00":    "a\n",
		"\xfe\xff\x67\x4e\x00\r\x00\n": "李\n",
		"\xff\xfea":                    "\xff\xfea",
	} {
		if got := string(PlainText([]byte(file))); got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}
