package recipes

import (
	"bytes"
	"testing"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/internal/cli"
)

func TestPrintRecipesListsRejectedFiles(t *testing.T) {
	for _, c := range []struct {
		problems []string
		json     bool
		want     string
	}{
		{nil, false, "No recipe. Use 'assay recipes apply', or put a file into the node's recipes.dir.\n"},
		{[]string{"a.yaml: no budget"}, false, "No recipe is active.\n\nRejected: a.yaml: no budget\n"},
		{[]string{"a.yaml: no budget"}, true, "{\"problems\":[\"a.yaml: no budget\"]}\n"},
	} {
		var out bytes.Buffer
		a := &cli.App{Out: &out, JSON: c.json}
		if err := printRecipes(a, &assayv1.ListRecipesResponse{Problems: c.problems}); err != nil {
			t.Fatal(err)
		}
		if out.String() != c.want {
			t.Errorf("problems %q, json %v: got %q, want %q", c.problems, c.json, out.String(), c.want)
		}
	}
}
