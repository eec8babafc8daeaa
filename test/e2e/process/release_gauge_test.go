package process_test

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// hasOutdatedGauge reports whether the fixture's washer is measured without calipers, as in the fixture of 0.4.0.
func (f fixture) hasOutdatedGauge() bool {
	return !strings.Contains(f.MustAssay("recipes", "washer"), "caliper:")
}

// convertedDraft waits for the open draft of a product, and returns that draft's ID and text.
func (f fixture) convertedDraft(product string) (id, text string) {
	drafts := assayv1.NewDraftServiceClient(f.AdminConn())
	testutil.WaitFor(f.t, "the converted draft of "+product, func() bool {
		listed, err := drafts.ListDrafts(f.Context(), &assayv1.ListDraftsRequest{})
		testutil.NoError(f.t, err)
		for _, d := range listed.GetDrafts() {
			if d.GetRecipes()[0].GetName() == product {
				id = d.GetId()
			}
		}
		return id != ""
	})
	got, err := drafts.GetDraft(f.Context(), &assayv1.GetDraftRequest{Id: id})
	testutil.NoError(f.t, err)
	text = got.GetDraft().GetRecipes()[0].GetYaml()
	testutil.WantText(f.t, text, "caliper:")
	return id, text
}

// convertGauge does what the changelog of 0.5.0 asks of a plant that has a gauge without calipers. It also checks that
// the product file of such a gauge is converted when it is imported.
func (f fixture) convertGauge() {
	if !f.hasOutdatedGauge() {
		return
	}
	status, _, _ := f.Assay("status")
	testutil.WantText(f.t, status, `recipe "washer"`, "converted draft")
	dir := f.t.TempDir()
	f.MustAssay("products", "export", "washer", "--out", filepath.Join(dir, "washer.zip"))
	testutil.WantText(f.t, f.MustAssay("products", "import", filepath.Join(dir, "washer.zip")), "has been converted")
	f.convertedDraft("washer-2")

	dir = filepath.Join(dir, "washers")
	testutil.MustAssay(f.t, "render", "--washers", dir)
	master := inspection.NewBuffer(nil, testutil.ReadFile(f.t, filepath.Join(dir, "master.png")))
	cam := f.camera("washer")
	stopped := f.Judge(cam, inspection.Frame{
		Serial: "MASTER",
		Image:  inspection.Image{Format: inspection.FormatPNG, Data: master},
	})
	testutil.CloseCamera(f.t, cam)
	if stopped.Verdict != inspection.Undetermined {
		f.t.Fatalf("before the conversion, the master is %v, want UNDETERMINED", stopped.Verdict)
	}

	id, text := f.convertedDraft("washer")
	_, refusal, _ := f.Assay("recipes", "release", id, "--reason", "too early")
	testutil.WantText(f.t, refusal, "the master of 24 mm has no reading")
	values := f.Result(stopped.Answer.ID).Primary().Regions[0].Values
	reading := *values[len(values)-1].Number
	text = strings.Replace(text, "size: 24", fmt.Sprintf("size: 24, reading: %g", reading), 1)
	f.MustAssay(
		"recipes",
		"apply",
		testutil.TempFile(f.t, "washer.yaml", text),
		"--base=1",
		"--reason",
		"measured again",
	)
}
