package process_test

import (
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/optimize/optimizetest"
	"github.com/assay-vision/assay/internal/optimize/proof"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
)

const spotRecipe = "{name: spot, model: spot, budget: 10m, classes: {spot: {reject_at: 0.5}}}"

// setUpOptimized adds the product "spot", whose model has been optimised, and whose job order has a field of its own.
func (f fixture) setUpOptimized() {
	model := filepath.Join(f.t.TempDir(), "spot", "1")
	testutil.NoError(f.t, train.WriteFiles(model, optimizetest.Model(f.t, optimizetest.Fine)))
	f.asEve("models", "push", model)
	f.asEve("models", "activate", "spot@1", "--reason", "the float model")
	f.asEve("recipes", "apply", testutil.TempFile(f.t, "spot.yaml", spotRecipe), "--reason", "ECO-3")
	report := f.asEve("models", "optimize", "spot", optimizetest.Folder(f.t))
	f.asEve(
		"recipes",
		"release",
		regexp.MustCompile(`release (\w{12})`).FindStringSubmatch(report)[1],
		"--reason",
		"int8",
	)
	f.asEve("job", "--line", "line-1", "--station", "spot", "--recipe", "spot", "--lot", "LOT-1", "--field", "mould=M7")
}

// judgeSpots inspects a good and a bad part with the optimised model. Their serials start with prefix.
func (f fixture) judgeSpots(prefix string) {
	cam := f.camera("spot")
	for level, want := range map[uint8]inspection.Verdict{
		optimizetest.Clean: inspection.Pass, optimizetest.Strong: inspection.Fail,
	} {
		file := inspection.NewBuffer(nil, optimizetest.Image(f.t, level, len(prefix)))
		o := f.Judge(cam, inspection.Frame{
			Serial: fmt.Sprint(prefix, "SPOT-", level),
			Image:  inspection.Image{Format: inspection.FormatPNG, Data: file},
		})
		if model := o.Answer.Judgement.Model; o.Verdict != want || model.Version != "2" {
			f.t.Errorf("a spot of %d: got %v from %v, want %v from version 2", level, o.Verdict, model, want)
		}
		if got := f.Result(o.Answer.ID).Frame.Fields.Map(); !maps.Equal(got, map[string]string{"mould": "M7"}) {
			f.t.Errorf("got the fields %q, want the mould of the job order", got)
		}
	}
	testutil.CloseCamera(f.t, cam)

	// Which graph runs depends on the machine, so look for the int8 graph in the product's file.
	files := f.DownloadModels("spot")
	manifest, errManifest := fs.ReadFile(files, "spot/2/"+models.ManifestFile)
	_, errGraph := fs.Stat(files, "spot/2/"+proof.Int8.File)
	testutil.NoError(f.t, errManifest, errGraph)
	testutil.WantText(f.t, string(manifest), proof.Int8.Name)
}
