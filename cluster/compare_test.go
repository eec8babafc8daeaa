package cluster

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestFindDifferences(t *testing.T) {
	states := func(recipe, digest, version string, ready bool) RecipeState {
		return RecipeState{
			inspection.RecipeRef{Name: recipe, Digest: digest},
			inspection.ModelRef{Name: "m", Version: version, Digest: "d" + version},
			ready,
		}
	}
	same := states("same", "1", "1", true)
	for name, c := range map[string]struct {
		a, b []RecipeState
		want string // empty: they do not differ
	}{
		"all the same": {[]RecipeState{same}, []RecipeState{same}, ""},
		"one lacks it": {[]RecipeState{same}, nil, "recipe same is not on b"},
		"another recipe": {
			[]RecipeState{states("r", "1", "1", true)},
			[]RecipeState{states("r", "2", "1", true)},
			"recipe r is not the same everywhere: 1 on a; 2 on b",
		},
		"another model": {[]RecipeState{states("r", "1", "1", true)}, []RecipeState{states("r", "1", "2", true)}, "m@1 d1 on a; m@2 d2 on b"},
		"loading":       {[]RecipeState{same}, []RecipeState{{Recipe: same.Recipe}}, "recipe same is not ready on b"},
		"not ready":     {[]RecipeState{states("r", "1", "1", true)}, []RecipeState{states("r", "1", "1", false)}, "recipe r is not ready on b"},
	} {
		got := findDifferences(map[string][]RecipeState{"a": c.a, "b": c.b})
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: got %q, want one that says %q", name, got, c.want)
		}
	}
}
