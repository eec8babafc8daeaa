package teach_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/video/videotest"
	"github.com/assay-vision/assay/internal/synthetic/biscuits"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var draftID = regexp.MustCompile(`draft (\w{12})`)

// editRecipe replaces a pattern in a product's active recipe. It returns what "assay recipes apply" has said on its
// standard error, and its exit status.
func (l line) editRecipe(product, pattern, with string) (string, int) {
	dir := l.t.TempDir()
	l.MustAssay("recipes", "export", product, "--dir", dir)
	file := filepath.Join(dir, product+".yaml")
	testutil.WriteFile(l.t, file, regexp.MustCompile(pattern).ReplaceAll(testutil.ReadFile(l.t, file), []byte(with)))
	_, errs, status := l.Assay("recipes", "apply", file, "--reason", "a test")
	return errs, status
}

func (l line) recipeText(product string) string {
	client := assayv1.NewRecipeServiceClient(l.Conn())
	return must(client.GetRecipe(l.Context(), &assayv1.GetRecipeRequest{Name: product})).GetYaml()
}

// teachBiscuits teaches the product "biscuit" as a careful person would, who first looks at the windows.
func (l line) teachBiscuits(dir string) {
	windows := filepath.Join(dir, "windows")
	command := []string{
		"teach",
		"--name=biscuit",
		"--belt",
		filepath.Join(dir, biscuits.GoodVideo),
		filepath.Join(dir, biscuits.Labels),
	}
	testutil.WantText(l.t, l.MustAssay(append(command, "--windows", windows)...),
		"24 parts of the video get a record", "They move right at 17", "24 windows are in")
	_, collections := l.Get("/v1/testsets")
	if strings.Contains(collections+l.MustAssay("recipes"), "biscuit") || len(must(os.ReadDir(windows))) != 24 {
		l.t.Fatal("want 24 windows, no collection and no product, because nobody has said that the parts are good")
	}
	l.MustAssay(append(command, "--good", windows, "--grade=standard", "--size=128", "--release")...)
	l.WaitRecipeReady("biscuit")
}

func TestBeltIsTaughtFromAVideoAndStaysWithItsRecipe(t *testing.T) {
	t.Parallel()
	videotest.UseDecoder(t)
	l := startLine(t)
	dir := t.TempDir()
	mixed := must(biscuits.Write(dir))
	_, errs, _ := l.Assay("teach", "--name=biscuit", "--belt", filepath.Join(dir, biscuits.Labels),
		filepath.Join(dir, biscuits.Labels))
	testutil.WantText(t, errs, "this is no video")
	l.teachBiscuits(dir)

	l.MustAssay("stream", "--recipe=biscuit", "--video", filepath.Join(dir, biscuits.MixedVideo))
	results := l.ListResults(inspection.Query{})
	recorded := map[int]bool{}
	for _, r := range results {
		i := mixed.Shown(*r.Frame.Window)
		if i < 0 || recorded[i] || mixed.Biscuits[i].Burnt && r.Effective.Verdict == inspection.Pass {
			t.Fatalf("biscuit %d is none, is recorded twice, or is burnt and has passed: %+v", i, r.Frame.Window)
		}
		recorded[i] = true
	}
	if len(recorded) != len(mixed.Biscuits) {
		t.Errorf("%d of %d biscuits have a record", len(recorded), len(mixed.Biscuits))
	}
	testutil.WantText(t, l.MustAssay("results", string(results[0].ID)), "on the belt", "of the video")

	const losesParts = "parts in the belt's clip"
	for pattern, with := range map[string]string{"direction: right": "direction: left", `(?s)\nbelt:.*`: "\n"} {
		errs, _ := l.editRecipe("biscuit", pattern, with)
		testutil.WantText(t, errs, "would record only 0 of", losesParts)
	}
	if errs, status := l.editRecipe("biscuit", "line_px: 240", "line_px: 244"); status != 0 {
		t.Errorf("the gate objects to a harmless change: %s", errs)
	}
	l.MustAssay("recipes", "restore", "biscuit", "--reason", "a test")
	testutil.WantText(t, l.recipeText("biscuit"), "line_px: 240")

	// Teaching the belt again saves a draft, in which the checks stay as they are.
	again := l.MustAssay("teach", "--name=biscuit", "--belt", filepath.Join(dir, biscuits.GoodVideo),
		filepath.Join(dir, biscuits.Labels), "--max-speed=300", "--release")
	testutil.WantText(t, again+l.recipeText("biscuit"), "is released", "max_speed_px: 300", "window_px: [96, 96]")

	// The detector, its clip and the windows' boxes travel in a product file.
	file := filepath.Join(dir, "biscuit.zip")
	l.MustAssay("products", "export", "biscuit", "--test-set", "--out", file)
	other := startLine(t)
	imported := other.MustAssay("products", "import", file, "--name", "copy", "--reason", "second line")
	other.MustAssay("recipes", "release", draftID.FindStringSubmatch(imported)[1], "--reason", "second line")
	errs, _ = other.editRecipe("copy", "direction: right", "direction: left")
	testutil.WantText(t, errs, losesParts)
	var set assayv1.GetTestSetResponse
	other.MustCall("GET", "/v1/testsets/copy", "", &set)
	_, item := other.Get("/v1/testsets/copy/items/" + set.GetItems()[0].GetId() + "/image")
	if w, err := inspection.WindowOf([]byte(item)); w == nil {
		t.Errorf("an imported window has lost its box: %v", err)
	}
}
