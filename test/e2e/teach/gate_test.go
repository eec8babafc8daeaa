package teach_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
)

// keptDraft returns the ID of the draft that a refusal or an import names.
func keptDraft(text string) string {
	return regexp.MustCompile(`draft ([0-9a-f]{12})`).FindStringSubmatch(text)[1]
}

func TestImportedDetectorDoesNotForgetItsImages(t *testing.T) {
	t.Parallel()
	everyDisc := func(disc) int { return 0 }
	home := startLine(t)
	marked := writeYOLO(t, "disc", everyDisc, threeDiscs(0), threeDiscs(1))
	home.Teach("--detect", "--name=cover", "--cycle-time=10m", marked)
	file := filepath.Join(t.TempDir(), "cover.zip")
	home.MustAssay("products", "export", "cover", "--out", file)

	l := startLine(t)
	l.MustAssay("recipes", "release", keptDraft(l.MustAssay("products", "import", file)), "--reason=imported")
	oneMore := writeYOLO(t, "disc", everyDisc, threeDiscs(7))
	refusal := l.refusal(t, "teach", "--detect", "--name=cover", "--release", oneMore)
	testutil.WantText(t, refusal, "lacks images that the active version has learned (2: ", "--accept forgotten-images'")
	forgetful := keptDraft(refusal)
	testutil.WantText(t, l.refusal(t, "recipes", "release", forgetful, "--accept=forgotten-images"), "no reason")
	testutil.WantText(t, l.refusal(t, "recipes", "release", forgetful, "--accept=false-calls", "--reason=another"),
		"lacks images")

	// Bringing the images back helps the next model, but not the one that was taught without them.
	complete := draftIn(l.MustAssay("teach", "--detect", "--name=cover", marked))
	testutil.WantText(t, l.refusal(t, "recipes", "release", forgetful, "--reason=they are back"), "lacks images")
	l.MustAssay("recipes", "release", complete, "--reason=taught from all images")
}

func TestRisingFalseCallsNeedAnEngineersConsent(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	must(l.create(goodCovers(8), "size=128"))

	// The model has learned all of these images, so only their held-out scores show what this threshold would stop.
	strict := l.editedCover(t, "review_at: 0.5", "review_at: 0.3")
	refusal := l.refusal(t, "recipes", "apply", strict, "--reason=fainter defects")
	testutil.WantText(
		t,
		refusal,
		"would raise the false calls from ",
		"of the same 8 good images",
		"--accept false-calls'",
	)
	l.MustAssay("recipes", "release", keptDraft(refusal), "--accept=false-calls", "--reason=we sort them by hand")
	testutil.WantText(t, l.MustAssay("audit", "--overrides", "--json"),
		"accepted: recipe cover would raise the false calls", "we sort them by hand")

	// Neither the way back nor the way further back waits for that consent.
	l.MustAssay("recipes", "restore", "cover", "--reason=too many")
	l.MustAssay("recipes", "restore", "cover", "--to=2", "--reason=sorted by hand again")
}

func TestTeachingAFinderAgainTeachesTheCheckOfItsObjects(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	everyDisc := func(disc) int { return 0 }
	good := t.TempDir()
	for seed := range 6 {
		testutil.WriteFile(t, filepath.Join(good, fmt.Sprint(seed, ".jpg")), renderDiscs(10+seed, threeDiscs(10+seed)))
	}
	out := l.Teach("--detect", "--finder", "--name=cover", "--cycle-time=10m", "--size=128", "--good", good,
		writeYOLO(t, "disc", everyDisc, threeDiscs(0)))
	testutil.WantText(t, out, "cover-objects@1 is active", "cover-surface@1 is active")

	out = l.Teach("--detect", "--name=cover", writeYOLO(t, "disc", everyDisc, threeDiscs(1)))
	testutil.WantText(t, out, "The check surface depends on the finder's boxes", "cover-surface@2 has grade standard",
		"cover-objects@2 is active", "cover-surface@2 is active")
	l.wantDiscs(20, withHole(20), inspection.Review)

	// A recipe file names both tools, and each is still taught only once.
	out = l.Teach("--detect", "--recipe", l.editedCover(t))
	testutil.WantText(t, out, "cover-objects@3 is active", "cover-surface@3 is active")
}

func TestFilesThatLeftTheGoodFolderStopARelease(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	good := writeCovers(t.TempDir(), "good", 0, 7, parts.Good)
	remove := func(number int) string {
		file := filepath.Join(good, fmt.Sprintf("cover-%03d.jpg", number))
		check(os.Remove(file))
		return file
	}
	l.MustAssay("teach", "--name=cover", "--size=128", "--align=none", good)

	// The first release does not learn a deleted file, so no later teaching may learn it either.
	remove(6)
	l.Teach("--name=cover", "--size=128", "--align=none", good)
	if labels := l.labelsOf("cover"); strings.Contains(labels, "cover-006") {
		t.Errorf("the collection still has the deleted file: %s", labels)
	}

	deleted := remove(5)
	for _, named := range [][]string{{good}, must(filepath.Glob(filepath.Join(good, "*.jpg")))} {
		args := append([]string{"teach", "--name=cover", "--release", "--override", "--reason=again"}, named...)
		out, errs, status := l.Assay(args...)
		testutil.WantText(t, out+errs, deleted, "--left-files withdraw", "--left-files keep")
		if version := l.product().GetModel().GetVersion(); status == 0 || version != "2" {
			t.Errorf("got status %d and version %s, want no release", status, version)
		}
	}
	testutil.WantText(t, l.Teach("--name=cover", "--left-files=keep", good), "of 6 good parts", "is released")
	testutil.WantText(
		t,
		l.Teach("--name=cover", "--left-files=withdraw", good),
		deleted,
		"of 5 good parts",
		"is released",
	)
	l.Teach("--name=cover", good)
}

func TestThresholdsOfAnotherVersionNeedAnEngineersConsent(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	l.teach() // Its threshold is 0.62.
	l.MustAssay("teach", "--name=cover")
	refusal := l.refusal(t, "recipes", "release", "cover@2", "--reason=only the model")
	testutil.WantText(
		t,
		refusal,
		"cover@2 with thresholds that were set for cover@1 (review_at 0.62)",
		"--accept thresholds'",
	)
	l.MustAssay("recipes", "release", keptDraft(refusal), "--accept=thresholds", "--reason=they suit it too")

	// A product that runs with such thresholds goes on, can be edited, and can be rolled back.
	l.Restart().WaitRecipeReady("cover")
	l.waitForWarning("the thresholds of recipe cover were set before cover@2")
	if j := l.send("good", goodCovers(1)[0]).Judgement; j.Verdict != inspection.Pass || j.Model.Version != "2" {
		t.Errorf("got %s from version %s, want PASS from version 2", j.Verdict, j.Model.Version)
	}
	l.MustAssay("recipes", "apply", l.editedCover(t, "review_at: 0.62", "review_at: 0.6"), "--reason=lower")
	l.MustAssay("recipes", "restore", "cover", "--to=2", "--reason=back to the first model")
}

func TestModelThatSeesAPartOfItsRegionGoesLiveOnlyWithAnOverride(t *testing.T) {
	t.Parallel()
	recipe := func(name, box, budget string) string {
		return fmt.Sprintf("name: %s\nbudget: %s\nimage: {size: [256, 128]}\n", name, budget) +
			"regions: [{name: label, tool: kind, box: " + box + "}]\n" +
			"tools: {kind: {model: sorter, sort: [{name: dark, number: 1, pass: false}, " +
			"{name: medium, number: 2, pass: true}, {name: bright, number: 3, pass: false}]}}\n"
	}
	const square, wide, wider = "[0, 0, 64, 64]", "[0, 0, 128, 64]", "[0, 0, 256, 64]"
	l := newLine(t, func(c *config.Config) {
		c.Models.Dir = t.TempDir()
		c.Recipes.Dir = t.TempDir()
	})
	testutil.WriteSorter(t, l.Config.Models.Dir, [3]float32{60, 120, 180})
	manifest := filepath.Join(l.Config.Models.Dir, "sorter", "1", "model.yaml")
	testutil.WriteFile(t, manifest, strings.Replace(string(testutil.ReadFile(t, manifest)), "stretch", "crop", 1))
	apply := func(text string, flags ...string) []string {
		return append(
			[]string{"recipes", "apply", testutil.TempFile(t, "recipe.yaml", text), "--reason=test"},
			flags...)
	}

	// A line whose recipe comes from a file starts, also a second time, and can be edited in other ways.
	l.WriteRecipe("running.yaml", recipe("running", wide, "60s"))
	l.Start().WaitRecipeReady("running")
	l.Restart().WaitRecipeReady("running")
	l.waitForWarning("recipe running", "sees only the middle 50 %")
	l.MustAssay(apply(recipe("running", wide, "61s"), "--base=1")...)
	testutil.WantText(t, l.refusal(t, apply(recipe("running", wider, "61s"), "--base=2")...), "only the middle 25 %")

	l.MustAssay(apply(recipe("whole", square, "60s"))...)
	testutil.WantText(t, l.refusal(t, apply(recipe("cut", wide, "60s"))...), "sees only the middle 50 %", "--override")
	l.MustAssay(apply(recipe("cut", wide, "60s"), "--override")...)
}
