package inspection

import (
	"strings"
	"testing"
)

func TestPlainText(t *testing.T) {
	for file, want := range map[string]string{
		"":                             "",
		"a 李\n":                        "a 李\n",
		"\ufeffa\r\n\ufeffb\r\n":       "a\nb\n",
		"\xff\xfea\x00\r\x00\n\x00":    "a\n",
		"\xfe\xff\x67\x4e\x00\r\x00\n": "李\n",
		"a\xe4\r\n":                    "a\xe4\n",
	} {
		if got := string(PlainText([]byte(file))); got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

func TestDecodeTextGuessesNoCodePage(t *testing.T) {
	for name, file := range map[string]string{
		"Windows-1252":                   "a\r\nGeh\xe4use\r\n",
		"GBK after a byte-order mark":    "\ufeffa\n\xbb\xae\xba\xdb",
		"UTF-16 without byte-order mark": "\n\x00a\x00",
	} {
		t.Run(name, func(t *testing.T) {
			_, err := DecodeText([]byte(file))
			if err == nil || !strings.HasPrefix(err.Error(), "line 2 ") ||
				!strings.HasSuffix(err.Error(), "save it as UTF-8") {
				t.Errorf("got %v, want an error that names line 2 and the remedy", err)
			}
		})
	}
}
