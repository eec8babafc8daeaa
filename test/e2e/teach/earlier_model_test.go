package teach_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A product is taught with its background visible, and then again with that background painted. The first model has
// never seen the paint, so no path may put it into production beside the second recipe.
func TestEarlierModelNeverMeetsThePaintedBackground(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	var files [][]byte
	for i := range firstImages {
		files = append(files, renderTablet(i, false))
	}
	must(l.create(files, "size=128", "align=silhouette", "whole_crop=true"))
	again := &assayv1.TeachCollectionRequest{Recipe: "cover", WholeCrop: new(false), By: "eve"}
	painted := must(assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(t.Context(), again))
	l.MustAssay("recipes", "release", painted.GetDraft(), "--reason", "chips on the belt")
	testutil.WantText(t, l.MustAssay("models", "cover@1"), "background: visible")
	testutil.WantText(t, l.MustAssay("models", "cover@2"), "background: painted")

	shots := 0
	wantGoodPartToPass := func(version string) {
		t.Helper()
		shots++
		j := l.send(fmt.Sprint("good-", shots), files[shots]).Judgement
		if j.Verdict != inspection.Pass || j.Model.Version != version {
			t.Errorf("got %s (%s) from version %s, want PASS from version %s",
				j.Verdict, j.Detail, j.Model.Version, version)
		}
	}
	refused := func(args ...string) string {
		t.Helper()
		out, errs, status := l.Assay(append(args, "--reason", "back to the first model")...)
		if status != 1 {
			t.Errorf("%q: got status %d, want a refusal\n%s%s", args, status, out, errs)
		}
		return errs
	}
	edited := func(from, to string) string {
		file := filepath.Join(t.TempDir(), "cover.yaml")
		l.MustAssay("recipes", "export", "cover", "--dir", filepath.Dir(file))
		return testutil.WriteFile(t, file, strings.Replace(string(testutil.ReadFile(t, file)), from, to, 1))
	}

	draft := regexp.MustCompile(`[0-9a-f]{12}`).FindString(refused("models", "activate", "cover@1"))
	const visibleModel = "cover@1 a painted background, but that model was taught with a visible one"
	testutil.WantText(t, l.MustAssay("replay", draft), "would be blocked", visibleModel)
	testutil.WantText(t, refused("recipes", "release", draft, "--override"), visibleModel, "assay recipes restore")
	testutil.WantText(t, refused("recipes", "apply", edited("model: cover", "model: cover@1"), "--override"),
		visibleModel)
	testutil.WantText(t, refused("recipes", "apply", edited("paint_background: true", "paint_background: false")),
		"cover@2 a visible background")
	wantGoodPartToPass("2")

	l.MustAssay("recipes", "restore", "cover", "--reason", "back to the first model")
	testutil.WantText(t, l.MustAssay("recipes", "cover"), "paint_background: false")
	wantGoodPartToPass("1")
}
