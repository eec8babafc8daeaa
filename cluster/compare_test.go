package cluster

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestDifferencesAreNamed(t *testing.T) {
	has := func(recipe, digest, version string, ready bool) Judged {
		return Judged{
			inspection.RecipeRef{Name: recipe, Digest: digest},
			inspection.ModelRef{Name: "m", Version: version, Digest: "d" + version},
			ready,
		}
	}
	same := has("same", "1", "1", true)
	for name, c := range map[string]struct {
		a, b []Judged
		want string // empty: they do not differ
	}{
		"all the same":   {[]Judged{same}, []Judged{same}, ""},
		"one lacks it":   {[]Judged{same}, nil, "recipe same is not on b"},
		"another recipe": {[]Judged{has("r", "1", "1", true)}, []Judged{has("r", "2", "1", true)}, "recipe r is not the same everywhere: 1 on a; 2 on b"},
		"another model":  {[]Judged{has("r", "1", "1", true)}, []Judged{has("r", "1", "2", true)}, "m@1 d1 on a; m@2 d2 on b"},
		"loading":        {[]Judged{same}, []Judged{{Recipe: same.Recipe}}, "recipe same is not ready on b"},
		"not ready":      {[]Judged{has("r", "1", "1", true)}, []Judged{has("r", "1", "1", false)}, "recipe r is not ready on b"},
	} {
		got := differ(map[string][]Judged{"a": c.a, "b": c.b})
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: got %q, want one that says %q", name, got, c.want)
		}
	}
}
