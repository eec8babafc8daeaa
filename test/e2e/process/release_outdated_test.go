package process_test

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
)

// The data of 0.5.0 may still contain what an older version has created. See ADR 0205.
func TestOutdatedProductsStopAlone(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("restores a backup, and teaches a model")
	}
	archives, _ := filepath.Glob(testutil.RepoPath("test/releases/*/sqlite.tar.gz"))
	f := unpackFixture(t, archives[0])
	f.Start().WaitReady()
	results := len(f.ListResults(inspection.Query{}))
	f.makeOutdated()

	backup := filepath.Join(t.TempDir(), "backup")
	testutil.MustRun(t, testutil.Command(t, "assayd", "--config", f.ConfigFile(), "backup", backup))
	f.Config.Node.DataDir = testutil.ShortTempDir(t)
	testutil.MustRun(t, testutil.Command(t, "assayd", "--config", f.ConfigFile(), "restore", backup))
	f.Start()
	testutil.WaitFor(t, "the node is ready, and says that the model must be taught again", func() bool {
		status, _, _ := f.Assay("status")
		return f.Status().GetReady() && strings.Contains(status, "teach this model again")
	})
	status, _, _ := f.Assay("status")
	testutil.WantText(t, status, "replace the check")
	if got := len(f.ListResults(inspection.Query{})); got != results {
		t.Errorf("got %d results, want the %d from before", got, results)
	}

	f.WaitRecipeReady("plate")
	cam := f.camera("aoi")
	if o := f.Judge(cam, plate("HEALTHY", noSpot)); o.Verdict != inspection.Pass {
		t.Errorf("the healthy product gives %v (%s), want PASS", o.Verdict, o.Reason)
	}
	testutil.CloseCamera(t, cam)
	for _, s := range toolSamples {
		if o := f.judgeToolSample(s, "STOPPED-"); o.Verdict == inspection.Pass {
			t.Errorf("%s passes, although its product is outdated", s.file)
		}
	}

	for product, remedy := range map[string]string{"cover": "teach this model again", "washer": "replace the check"} {
		testutil.WantText(t, f.MustAssay("recipes", "versions", product), "as in 0.4.0")
		file := filepath.Join(t.TempDir(), product+".zip")
		f.MustAssay("products", "export", product, "--out", file)
		draft := regexp.MustCompile(`draft (\w{12})`).FindStringSubmatch(f.MustAssay("products", "import", file))[1]
		_, refusal, _ := f.Assay("recipes", "release", draft, "--override", "--reason", "too early")
		testutil.WantText(t, refusal, remedy)
	}

	f.Teach("--name", "cover", "--reason", "the upgrade")
	f.WaitRecipeReady("cover")
	for _, s := range toolSamples[:2] {
		if o := f.judgeToolSample(s, "TAUGHT-"); o.Verdict != s.verdict {
			t.Errorf("%s after teaching again: got %v (%s), want %v", s.file, o.Verdict, o.Reason, s.verdict)
		}
	}
}

// makeOutdated stops the node, and gives the products "cover" and "washer" a model and a gauge as Assay 0.4.0 wrote
// them. It writes the revisions straight into the database, because no release would be allowed.
func (f fixture) makeOutdated() {
	t := f.t
	f.Config.Models.Dir = filepath.Dir(testutil.TempFile(t, train.BackboneFile, graphtest.Backbone(t)))
	dir := filepath.Join(f.Config.Models.Dir, "aged", "1")
	taught, err := fs.Sub(f.DownloadModels("cover"), "cover/1")
	testutil.NoError(t, err, os.CopyFS(dir, taught))
	manifest := filepath.Join(dir, models.ManifestFile)
	text := string(testutil.ReadFile(t, manifest))
	testutil.WriteFile(t, manifest, strings.Replace(text, "background: visible", "base_digest: abc", 1))
	f.Restart().WaitReady().Stop()

	s, err := store.Open(f.Context(), store.Config{Dir: f.DataPath()}, slog.New(slog.DiscardHandler),
		prometheus.NewRegistry())
	testutil.NoError(t, err)
	for name, edit := range map[string][2]string{
		"cover":  {"model: cover", "model: aged"},
		"washer": {"caliper: {pick: strongest}", "edge: outer"},
	} {
		rev, err := s.Revision(
			f.Context(),
			inspection.RevisionKey{Kind: inspection.RevisionRecipe, Name: name, Number: 1},
		)
		testutil.NoError(t, err)
		var templates []inspection.Template
		for _, a := range rev.Attachments {
			a.Data, err = s.Attachment(f.Context(), a.Digest)
			testutil.NoError(t, err)
			templates = append(templates, recipe.TemplateOf(a))
		}
		text := []byte(strings.Replace(string(rev.Body), edit[0], edit[1], 1))
		r, err := recipe.Parse(name, text, templates)
		testutil.NoError(t, err)
		change := recipe.Change(r, text)
		change.Base = rev.Number
		change.Author = "eve"
		change.Reason = "as in 0.4.0"
		_, err = s.AddRevisions(f.Context(), change)
		testutil.NoError(t, err)
	}
	testutil.NoError(t, s.Close())
}
