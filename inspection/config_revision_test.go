package inspection_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestBaseLineIsNoPartOfTheContent(t *testing.T) {
	const yaml = "# a comment\nname: a\n"
	for text, want := range map[string]int{
		yaml: 0,
		string(inspection.WithBase(7, inspection.WithBase(6, []byte(yaml)))): 7,
		"\ufeff# based on revision 518401 \r\n" + yaml:                       518401,
	} {
		if base, rest := inspection.SplitBase([]byte(text)); base != want || string(rest) != yaml {
			t.Errorf("%q: got base %d and %q, want %d", text, base, rest, want)
		}
	}
}
