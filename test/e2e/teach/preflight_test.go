package teach_test

import (
	"bytes"
	"fmt"
	"image/jpeg"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// editedCover exports the recipe "cover", applies replacements of an old by a new text, and returns the file's path.
func (l line) editedCover(t *testing.T, pairs ...string) string {
	file := filepath.Join(t.TempDir(), "cover.yaml")
	l.MustAssay("recipes", "export", "cover", "--dir", filepath.Dir(file))
	return testutil.WriteFile(t, file, strings.NewReplacer(pairs...).Replace(string(testutil.ReadFile(t, file))))
}

func (l line) refusal(t *testing.T, args ...string) string {
	t.Helper()
	out, errs, status := l.Assay(args...)
	if status == 0 {
		t.Errorf("%q succeeded, want a refusal\n%s", args, out)
	}
	return errs
}

// An engineer teaches again, and leaves the draft for the next morning. Meanwhile a colleague enlarges the region.
func TestTaughtDraftNeverMeetsAnotherRegion(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	l.uploadGood("cover", goodCovers(firstImages))
	size := must(jpeg.DecodeConfig(bytes.NewReader(goodCovers(1)[0])))
	text := fmt.Sprintf("name: cover\nbudget: 60s\nimage: {size: [%d, %d]}\n", size.Width, size.Height) +
		"regions: [{name: face, tool: face, box: [60, 60, 160, 160]}]\n" +
		"tools: {face: {model: cover, classes: {anomaly: {review_at: 0.5}}}}\n"
	l.MustAssay("teach", "--recipe", testutil.TempFile(t, "cover.yaml", text), "--size=128", "--release")
	monday := draftIn(l.MustAssay("teach", "--name", "cover"))
	testutil.WantText(t, l.MustAssay("models", "cover@2"), "size: [100, 100]")

	enlarged := l.editedCover(t, "60, 60, 160, 160", "40, 40, 180, 180")
	const otherCrop = "a crop of 140 x 140 px, but that model has learned crops of 100 x 100 px"
	testutil.WantText(t, l.refusal(t, "recipes", "apply", enlarged, "--override", "--reason=larger"), otherCrop)
	l.MustAssay("teach", "--recipe", enlarged, "--release")
	testutil.WantText(t, l.refusal(t, "recipes", "release", monday, "--reason=more parts"), "revision")
	testutil.WantText(t, l.refusal(t, "recipes", "release", "cover@2", "--override", "--reason=more parts"), otherCrop)
	if j := l.send("good", goodCovers(1)[0]).Judgement; j.Verdict != inspection.Pass || j.Model.Version != "3" {
		t.Errorf("got %s from version %s, want PASS from version 3", j.Verdict, j.Model.Version)
	}
}

func TestProductThatCanStopNoPartGoesLiveOnlyWithAnOverride(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	must(l.create(goodCovers(firstImages), "size=128"))

	// No station has run the product, so a change needs no reason, unless it overrides the gate.
	l.MustAssay("recipes", "apply", l.editedCover(t, "review_at: 0.5", "review_at: 0.51"))
	testutil.WantText(t, l.MustAssay("audit", "--json"), "changed before any station had run the product")
	blind := l.editedCover(t, "review_at: 0.51", "review_at: 1")
	testutil.WantText(t, l.refusal(t, "recipes", "apply", blind), "can stop no part")
	testutil.WantText(t, l.refusal(t, "recipes", "apply", blind, "--override"), "no reason")
	l.MustAssay("recipes", "apply", blind, "--override", "--reason=only scores")
	status, _, _ := l.Assay("status")
	testutil.WantText(t, status, "can stop no part")

	file := filepath.Join(t.TempDir(), "cover.zip")
	l.MustAssay("products", "export", "cover", "--out", file)
	imported := regexp.MustCompile(`[0-9a-f]{12}`).FindString(l.MustAssay("products", "import", file))
	testutil.WantText(t, l.refusal(t, "recipes", "release", imported), "can stop no part")

	l.send("first", goodCovers(1)[0])
	testutil.WantText(t, l.refusal(t, "recipes", "restore", "cover"), "a station has run recipe cover")
	l.MustAssay("recipes", "restore", "cover", "--reason=it must stop bad parts")
	testutil.WantText(t, l.MustAssay("recipes", "restore", "cover", "--to=3", "--reason=scores again"),
		"Warning", "can stop no part")
}
