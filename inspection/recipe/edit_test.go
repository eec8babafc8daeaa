package recipe_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const editHead = "# mine\nname: a   # aligned\n\nmodel: m\nbudget: 1s\nclasses:\n  other: {review_at: 0.5}\n  划痕:"

var edits = []struct {
	before, after  string
	review, reject float64
}{
	{" {review_at: 0.50}    # why\n", " {review_at: 0.50, reject_at: 0.6}    # why\n", 0.5, 0.6},
	{" {reject_at: .5, code: A}", " {reject_at: 1, review_at: 0.25, code: A}", 0.25, 1},
	{" {reject_at: 0.5}\n", " {review_at: 0.5}\n", 0.5, 2},
	{" { review_at: 0.3, reject_at: 0.5 }\n", " { review_at: 0.3 }\n", 0.3, 2},
	{" {\n    review_at: 0.3,\n    reject_at: 0.5\n  }\n", " {\n    review_at: 0.3,\n  }\n", 0.3, 2},
	{
		"\n    review_at: 0.3 # why\n\n    code: A\n",
		"\n    review_at: 0.4 # why\n    reject_at: 0.7\n\n    code: A\n",
		0.4,
		0.7,
	},
	{"\n    reject_at: 0.3\n", "\n    review_at: 0.4\n", 0.4, 2},
	{"\n    review_at: 0.3\n    'reject_at': 0.5 # why\n", "\n    review_at: 0.3\n     # why\n", 0.3, 2},
}

func TestSetThresholdsChangesNothingElse(t *testing.T) {
	windows := func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") }
	for _, c := range edits {
		for _, saved := range []func(string) string{strings.Clone, windows} {
			got, err := recipe.SetThresholds([]byte(saved(editHead+c.before)), "划痕",
				inspection.Thresholds{ReviewAt: c.review, RejectAt: c.reject})
			if want := strings.TrimPrefix(saved(editHead+c.after), "\ufeff"); string(got) != want {
				t.Errorf("got %q, %v\nwant %q", got, err, want)
			}
		}
	}
}

func TestSetThresholdsRefuses(t *testing.T) {
	for _, c := range []struct {
		class          string
		review, reject float64
		want           error
	}{
		{"none", 0.4, 2, inspection.ErrInvalid},
		{"other", 0.01, 2, inspection.ErrInvalid},
		{"other", 0.4, 0.3, inspection.ErrInvalid},
		{"other", 0.5, 2, inspection.ErrInvalid},
		{"划痕", 0.4, 2, recipe.ErrLayout},
	} {
		to := inspection.Thresholds{ReviewAt: c.review, RejectAt: c.reject}
		_, err := recipe.SetThresholds([]byte(editHead+" {review_at: !!float 0.5}\n"), c.class, to)
		if !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func FuzzSetThresholds(f *testing.F) {
	for _, c := range edits {
		f.Add(c.before, c.review, c.reject)
	}
	f.Fuzz(func(t *testing.T, class string, review, reject float64) {
		text, err := recipe.SetThresholds([]byte(editHead+class), "划痕",
			inspection.Thresholds{ReviewAt: review, RejectAt: reject})
		// Also skip recipes with a "reference" section, because parsing them needs template images.
		if err != nil || strings.Contains(class, "reference") {
			return
		}
		r, err := recipe.Parse("", text, nil)
		if err != nil || r.Classes["划痕"].ReviewAt != review || r.Classes["划痕"].RejectAt != reject {
			t.Errorf("got %q, %v", text, err)
		}
	})
}
