package cli_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A plant can keep its recipes in version control and apply them by command. The node then needs no recipes.dir
// setting.
func TestRecipesAreKeptInACheckout(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.WriteRecipe("boards.yaml", testutil.BoardRecipe(testutil.Boards))
	first := n.Config.Recipes.Dir
	n.Restart(func(c *config.Config) { c.Recipes.Dir = "" })
	fails := func(want string, args ...string) {
		t.Helper()
		if _, stderr, status := n.Assay(args...); status == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%q: got status %d and %q, want an error with %q", args, status, stderr, want)
		}
	}
	apply := func(dir string) []string {
		return []string{"recipes", "apply", filepath.Join(dir, "boards.yaml"), "--by", "eve", "--reason", "ECO-1"}
	}
	edit := func(dir, from, to string) {
		path := filepath.Join(dir, "boards.yaml")
		testutil.WriteFile(t, path, bytes.Replace(testutil.ReadFile(t, path), []byte(from), []byte(to), 1))
	}
	testutil.WantText(t, n.MustAssay(apply(first)...), "boards: revision 1 is active")
	if o := n.Judge(n.NewCamera("cam"), n.GoodBoard(inspection.FormatPNG)); o.Verdict != inspection.Pass {
		t.Errorf("a good board right after apply: got %v, %q", o.Verdict, o.Reason)
	}

	second := filepath.Join(t.TempDir(), "checkout")
	testutil.WantText(t, n.MustAssay("recipes", "export", "--dir", second), "boards.yaml: revision 1; templates in")
	testutil.WantText(t, n.MustAssay(apply(second)...), "unchanged, revision 1 stays active")
	edit(second, "pcb-pair", "pcb-pear")
	fails("nothing was changed", apply(second)...)
	edit(second, "pcb-pear", "pcb-pair")
	edit(second, "0.49", "0.48")
	testutil.WantText(t, n.MustAssay(apply(second)...), "revision 2 is active")
	edit(second, "0.48", "0.47")
	testutil.WantText(t, n.MustAssay(apply(second)...), "revision 3 is active")
	edit(first, "0.49", "0.9")
	fails(`is based on revision 1, but revision 3 of recipe "boards" is active (eve`, apply(first)...)

	testutil.WantText(t, n.MustAssay("recipes", "restore", "boards", "--reason", "worse"), "release 2 are active")
	fails("has gone back already", "recipes", "restore", "boards", "--reason", "bad")
	testutil.WantText(t, n.MustAssay("recipes", "boards"), "reject_at: 0.48")
	fails("in the last 10 minutes", "recipes", "retire", "boards", "--reason", "sold")
	n.MustAssay("recipes", "retire", "boards", "--reason", "sold", "--force")
	fails("retired it in revision 5", "recipes", "export", "boards", "--dir", second)
	history := n.MustAssay("recipes", "versions", "boards")
	testutil.WantText(t, history, "retired: sold", "back to release 2: worse", "eve", "ECO-1")
	t.Log("\n" + history)

	testutil.NoError(t, os.RemoveAll(filepath.Join(first, "templates")))
	n.MustAssay("recipes", "export", "boards", "--revision", "1", "--dir", first)
	testutil.WantText(t, n.MustAssay(append(apply(first), "--base", "5")...), "revision 6 is active")
	var original assayv1.GetRecipeResponse
	n.MustCall("GET", "/v1/recipes/boards/revisions/1", "", &original)
	if r := n.Recipe(
		testutil.Boards,
	); !r.GetReady() ||
		r.GetRef().GetDigest() != original.GetRecipe().GetRef().GetDigest() {
		t.Errorf("got %v, want the content of revision 1, ready", r)
	}
}
