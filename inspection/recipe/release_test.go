package recipe_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection/recipe"
)

func TestReleaseRule(t *testing.T) {
	const full = "{max_escapes: 2, max_false_calls: 0.5%, approver: other}"
	for text, want := range map[string]string{
		full:                      full,
		"{}":                      "{max_escapes: 0, max_false_calls: 100%}",
		"{max_false_calls: 5}":    "want a percentage",
		"{max_false_calls: 101%}": "is not allowed",
		"{max_false_calls: NaN%}": "is not allowed",
		"{max_escapes: -1}":       "release.max_escapes",
		"{approver: bob}":         "release.approver",
		"{max_escape: 0}":         "unknown key",
	} {
		yaml := "name: r\nmodel: m\nbudget: 1s\nclasses: {a: {review_at: 0.5}}\nrelease: " + text
		var got string
		if r, err := recipe.Parse("r.yaml", []byte(yaml), nil); err != nil {
			got = err.Error()
		} else {
			got = r.Release.String()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestReviewShare(t *testing.T) {
	for text, want := range map[string]float64{"5%": 0.05, "50%": 0.5, "0%": 0, "51%": 0, "0.05": 0} {
		yaml := "name: r\nmodel: m\nbudget: 1s\nclasses: {a: {review_at: 0.5}}\nreview_share: " + text
		r, err := recipe.Parse("", []byte(yaml), nil)
		if (err != nil) != (want == 0) || err == nil && r.ReviewShare != want {
			t.Errorf("%s: got %+v, %v; want %g, where 0 is an error", text, r, err, want)
		}
	}
}
