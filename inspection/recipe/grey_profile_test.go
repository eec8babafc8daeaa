package recipe

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestProfileLimitIsWrittenAndReadWhole(t *testing.T) {
	const head = "name: a\nmodel: a\nbudget: 1s\nclasses: {'*': {reject_at: 0.5}}\n"
	for _, section := range []string{"", "image: {min_mean: 5}\n", "image:\n  min_mean: 5\n"} {
		text := []byte(head + section)
		for _, want := range []inspection.ProfileLimit{
			{Profile: inspection.GreyProfile{15: 1600}, MaxChange: 10},
			{Profile: inspection.GreyProfile{40, 120}, MaxChange: 5},
		} {
			var err error
			if text, err = SetProfileLimit(text, &want); err != nil {
				t.Fatal(err)
			}
			if r, err := Parse("", text, nil); err != nil || *r.Image.Profile != want {
				t.Fatalf("got %v from\n%s", err, text)
			}
		}
	}
	for keys, want := range map[string]string{
		"max_profile_change: 5":                    "no grey_profile",
		"grey_profile: [1], max_profile_change: 5": "want 16 numbers",
	} {
		if _, err := Parse(
			"",
			[]byte(head+"image: {"+keys+"}"),
			nil,
		); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", keys, err, want)
		}
	}
}
