package inspection

import (
	"maps"
	"testing"
)

func TestProblemNamesEachOfItsRecipes(t *testing.T) {
	names := []string{"lid", "cap", "cup"}
	for count, want := range []map[string]string{
		nil,
		{"recipe": "lid"},
		{"recipe": "lid", "other_recipes": "cap"},
		{"recipe": "lid", "other_recipes": "cap,cup"},
	} {
		if got := (Problem{}).AtRecipes(names[:count]).Params; !maps.Equal(got, want) {
			t.Errorf("with %d recipes: got %v, want %v", count, got, want)
		}
	}
}
