package eval

import (
	"encoding/json"
	"errors"
	"os"
	"testing"
)

// This test checks the upper confidence limit on the rate of missed defects. The expected limits were verified with
// scipy.stats.beta.ppf(0.975, missed+1, parts-missed).
func TestUpperLimitInWords(t *testing.T) {
	var cases []struct {
		Missed int    `json:"missed"`
		Parts  int    `json:"parts"`
		Limit  string `json:"limit"`
		Needed int    `json:"needed"`
	}
	text, err := os.ReadFile("testdata/limits.json")
	if err := errors.Join(err, json.Unmarshal(text, &cases)); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		if UpperLimit(c.Missed, c.Parts) != c.Limit || BadPartsNeeded(c.Missed) != c.Needed {
			t.Errorf("got %q and %d, want %+v", UpperLimit(c.Missed, c.Parts), BadPartsNeeded(c.Missed), c)
		}
	}
}
