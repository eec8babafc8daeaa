//go:build acceptance

package gpu_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/modeltest"
)

func TestBundledModelsGiveTheVerdictsOfTheCPU(t *testing.T) {
	products := map[string]product{"pcb-pair": boards, "steel": steel}
	bundled, err := fs.ReadDir(models.Shipped().FS, ".")
	testutil.NoError(t, err)
	for _, model := range bundled {
		t.Run(model.Name(), func(t *testing.T) {
			p, ok := products[model.Name()]
			if !ok {
				t.Fatal("this test has no parts for the model: add them")
			}
			compareWithCPU(t, p)
		})
	}
}

func TestTaughtModelGivesTheVerdictsOfTheCPU(t *testing.T) {
	const name = "cover"
	images := t.TempDir()
	// Train with defective images as well as good images. The graph then also includes the operators that classify and
	// name defects.
	for i, kind := range []parts.Defect{parts.Good, parts.MissingPlate} {
		dir := filepath.Join(images, []string{"good", "plate"}[i])
		testutil.NoError(t, os.Mkdir(dir, 0o750))
		testutil.NoError(t, parts.Write(dir, 20*i, slices.Repeat([]parts.Defect{kind}, 8-3*i)))
	}
	teacher := testutil.NewEmptyChildNode(t).Start()
	teacher.Teach("--grade=standard", "--name", name, images)
	taught := teacher.DownloadModels(name)
	teacher.Stop()
	compareWithCPU(t, func(n *testutil.Node) (covers []part) {
		copyModel(n, taught, name)
		// This threshold clearly separates the scores of good and defective covers.
		writeRecipe(n, name, `{"*": {reject_at: 0.5}}`)
		for i, kind := range []parts.Defect{parts.Good, parts.MissingPlate, parts.Good, parts.BlockedBore} {
			image, err := parts.JPEG(100+i, kind)
			testutil.NoError(t, err)
			covers = append(covers, newPart(name, kind == parts.Good, inspection.FormatJPEG, image))
		}
		return covers
	})
}

// A model of the grade fine that was taught from good parts selects patches, with operators that no other model has.
// The grade multiscale also runs its backbone twice, and joins the results.
func TestSelectingModelGivesTheVerdictsOfTheCPU(t *testing.T) {
	for grade, size := range map[string]string{"fine": "128", "multiscale": "224"} {
		t.Run(grade, func(t *testing.T) { compareSelectingModel(t, grade, size) })
	}
}

func compareSelectingModel(t *testing.T, grade, size string) {
	const name = "cover"
	images := t.TempDir()
	// With ten images, most patches of a golden image are in the memory bank, and tie for the last selected places.
	testutil.NoError(t, parts.Write(images, 0, slices.Repeat([]parts.Defect{parts.Good}, 10)))
	backbone := testutil.TempFile(t, train.BackboneFile, graphtest.Backbone(t))
	teacher := testutil.NewEmptyChildNode(t, "models.dir="+filepath.Dir(backbone)).Start()
	teacher.Teach("--grade", grade, "--size", size, "--align=none", "--name", name, images)
	taught := teacher.DownloadModels(name)
	teacher.Stop()
	compareWithCPU(t, func(n *testutil.Node) (covers []part) {
		copyModel(n, taught, name)
		writeRecipe(n, name, `{"*": {reject_at: 0.5}}`)
		for _, kind := range []parts.Defect{parts.Good, parts.MissingPlate} {
			image, err := parts.JPEG(100, kind)
			testutil.NoError(t, err)
			covers = append(covers, newPart(name, kind == parts.Good, inspection.FormatJPEG, image))
		}
		return covers
	})
}

// A taught detector chooses local maxima and best classes, and a GPU may decide a near tie the other way. Its golden set
// must survive that, or the GPU would refuse the model.
func TestTaughtDetectorPassesItsGoldenSet(t *testing.T) {
	for _, name := range []string{"bottles", "screws"} {
		t.Run(name, func(t *testing.T) {
			images := filepath.Join(testenv.DataDir(t), "boxes", name, "train")
			if _, err := os.Stat(images); err != nil {
				t.Skipf("%s is NOT tested, because its images are not here: set INSPECTION_DATA (%v)", name, err)
			}
			teacher := testutil.NewEmptyChildNode(t).Start()
			teacher.Teach("--detect", "--name", name, images)
			taught := teacher.DownloadModels(name)
			teacher.Stop()
			newLine(t, func(n *testutil.Node) []part {
				copyModel(n, taught, name)
				writeRecipe(n, name, `{"*": {reject_at: 0.5}}`)
				image := testutil.ReadFile(t, filepath.Join(images, "000.jpg"))
				return []part{newPart(name, false, inspection.FormatJPEG, image)}
			}).start().judgeOn(gpu)
		})
	}
}

func TestYOLOXGivesTheVerdictsOfTheCPU(t *testing.T) {
	const name = "yolox-nano"
	data := testenv.DataDir(t)
	graph, err := os.ReadFile(filepath.Join(data, "models/yolox_nano/yolox_nano_coco80_416.onnx"))
	if err != nil {
		t.Skipf("yolox_nano is NOT tested, because its graph is not here: set INSPECTION_DATA (%v)", err)
	}
	compareWithCPU(t, func(n *testutil.Node) (pictures []part) {
		manifest := testutil.ReadFile(t, testutil.RepoPath("models/examples", name, "1", models.ManifestFile))
		testutil.WriteFile(t, modelPath(n, name, models.ManifestFile), manifest)
		testutil.WriteFile(t, modelPath(n, name, models.GraphFile), graph)
		writeRecipe(n, name, `{cup: {reject_at: 0.8}, "*": {ignore: true}}`)
		for _, file := range []string{"astronaut.jpg", "chelsea.jpg", "coffee.jpg"} {
			image := testutil.ReadFile(t, testutil.RepoPath("inference/testdata/reference/pictures", file))
			pictures = append(pictures, newPart(name, file != "coffee.jpg", inspection.FormatJPEG, image))
		}
		return pictures
	})
}

// boards installs the circuit-board model pcb-pair, and returns a good and a defective board. The good board differs
// from the image in the model's self-test.
func boards(n *testutil.Node) []part {
	copyModel(n, models.Shipped().FS, "pcb-pair")
	n.WriteTemplates()
	n.WriteRecipe(testutil.Boards+".yaml", testutil.BoardRecipe(testutil.Boards))
	return []part{{frame: n.GoodBoard(inspection.FormatPNG), good: true}, {frame: n.BadBoard(inspection.FormatJPEG)}}
}

// steel installs the steel-surface classifier, and returns a good and a defective sample. The classifier finds a defect
// in every image, so the recipe makes the first sample good by ignoring its class.
func steel(n *testutil.Node) []part {
	const name = "steel"
	copyModel(n, models.Shipped().FS, name)
	writeRecipe(n, name, `{iron sheet ash: {ignore: true}, "*": {reject_at: 0.5}}`)
	return []part{
		newPart(name, true, inspection.FormatPNG, testutil.ReadFile(n.T, modelPath(n, name, "golden/texture-1.png"))),
		newPart(name, false, inspection.FormatPNG, testutil.ReadFile(n.T, modelPath(n, name, "golden/texture-2.png"))),
	}
}

// copyModel installs version 1 of a model on the node. It limits the batch sizes, because the software GPU takes a
// second for each frame.
func copyModel(n *testutil.Node, repository fs.FS, name string) {
	version, err := fs.Sub(repository, name+"/1")
	testutil.NoError(n.T, err)
	testutil.NoError(n.T, os.CopyFS(modelPath(n, name), version))
	manifest := modelPath(n, name, models.ManifestFile)
	testutil.WriteFile(n.T, manifest, modeltest.SmallBatches(testutil.ReadFile(n.T, manifest)))
}
