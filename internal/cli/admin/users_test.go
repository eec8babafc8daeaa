package admin

import (
	"strings"
	"testing"
)

func TestReadPasswordAcceptsWindowsEncodings(t *testing.T) {
	const password = "correct horse\r\nanother horse"
	for name, input := range map[string]string{
		"CRLF":           password + "\r\n",
		"UTF-8 with BOM": "\ufeff" + password + "\r\n",
		"UTF-16":         "\xff\xfe" + strings.Join(strings.Split(password+"\r\n", ""), "\x00") + "\x00",
	} {
		if got, err := readLines(strings.NewReader(input), 2); err != nil || strings.Join(got, "\r\n") != password {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, password)
		}
	}
}
