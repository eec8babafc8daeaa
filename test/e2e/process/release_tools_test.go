package process_test

import (
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

const washerRecipe = `name: washer
budget: 10m
image: {size: [640, 640]}
px_per_mm: 20
regions: [{name: rim, tool: outer, box: [40, 40, 600, 600]}]
tools:
  outer:
    gauge: {measure: diameter, object: dark, unit: mm, nominal: 24, tolerance: 0.1, max_deviation: 0.2,
            caliper: {pick: strongest}, grey_outside: [0, 255], masters: [{size: 24, reading: 478.4}]}
`

type toolSample struct {
	recipe, file string
	format       inspection.ImageFormat
	verdict      inspection.Verdict
}

// toolSamples lists images whose verdicts must survive an upgrade. The "cover" images test a trained model. The
// "washer" images test a gauge, and are chosen so that losing the gauge's offset would flip both verdicts.
var toolSamples = []toolSample{
	{"cover", "good/cover-000.jpg", inspection.FormatJPEG, inspection.Pass},
	{"cover", "defective/cover-303.jpg", inspection.FormatJPEG, inspection.Review},
	{"washer", "lot/W2.png", inspection.FormatPNG, inspection.Pass},
	{"washer", "lot/W3.png", inspection.FormatPNG, inspection.Fail},
}

// setUpTools adds a product with a taught model and a product with a gauge, and copies their samples into the fixture.
func (f fixture) setUpTools() {
	dir := f.t.TempDir()
	testutil.MustAssay(f.t, "render", "--covers", filepath.Join(dir, "cover"))
	testutil.MustAssay(f.t, "render", "--washers", filepath.Join(dir, "washer"))
	// The cycle time becomes the recipe's budget. It is long, because the fixture may be opened on a very slow machine.
	f.asEve("teach", "--name", "cover", "--grade", "fine", "--size", "128", "--cycle-time", "10m", "--release",
		filepath.Join(dir, "cover/good"))
	f.asEve("recipes", "apply", testutil.TempFile(f.t, "washer.yaml", washerRecipe), "--reason", "ECO-2")
	for _, recipe := range []string{"cover", "washer"} {
		f.asEve("job", "--line", "line-1", "--station", recipe, "--recipe", recipe, "--lot", "LOT-1")
	}
	f.reserveBadCover(filepath.Join(dir, "cover"))
	f.setUpBottles(dir)
	for _, s := range toolSamples {
		testutil.NoError(f.t, os.Rename(filepath.Join(dir, s.recipe, s.file), f.path(filepath.Base(s.file))))
	}
}

// reserveBadCover gives the product "cover" a bad image for testing, from the rendered covers in dir. An upgrade must
// keep each image's use, or else a model could learn the images that test it.
func (f fixture) reserveBadCover(dir string) {
	folder := f.t.TempDir()
	content := testutil.ReadFile(f.t, filepath.Join(dir, "defective/cover-302.jpg"))
	testutil.WriteFile(f.t, filepath.Join(folder, "defect/cover-302.jpg"), content)
	f.asEve("collection", "add", "cover", folder, "--use", "testing")
}

// judgeToolSamples inspects each of the toolSamples as a new part, whose serial starts with prefix.
func (f fixture) judgeToolSamples(prefix string) {
	for _, s := range toolSamples {
		if o := f.judgeToolSample(s, prefix); o.Verdict != s.verdict {
			f.t.Errorf("%s: got %v (%s), want %v", s.file, o.Verdict, o.Reason, s.verdict)
		}
	}
}

func (f fixture) judgeToolSample(s toolSample, prefix string) camera.Outcome {
	name := filepath.Base(s.file)
	image := inspection.Image{Format: s.format, Data: inspection.NewBuffer(nil, testutil.ReadFile(f.t, f.path(name)))}
	cam := f.camera(s.recipe)
	defer testutil.CloseCamera(f.t, cam)
	return f.Judge(cam, inspection.Frame{Serial: prefix + name, Image: image})
}
