//go:build acceptance

package gpu_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/modeltest"
)

// These are the thresholds of every real product's recipe.
const (
	realReportAt = 0.1
	realRejectAt = 0.5
)

// realProduct is a trained model with real images. scripts/gpu/pack.sh must pack the files that it reads.
type realProduct struct {
	name      string            // name is the name of both the model and the recipe.
	files     map[string][]byte // files has the model's files, by their paths in the folder of its version.
	templates map[string][]byte // templates has the PNG file of each template, by its key.
	frames    []inspection.Frame
}

// realProducts returns the products of the test. It skips the test if their images are missing.
func realProducts(t *testing.T, e effort) []realProduct {
	steel := realProduct{name: "steel", files: versionFiles(t, models.Shipped().FS, "steel")}
	classes := realFiles(t, "x_sdd/X-SDD/datas/*", 7)
	for i := range e.images {
		class := "x_sdd/X-SDD/datas/" + filepath.Base(classes[i%len(classes)])
		steel.addFrame(t, realFiles(t, class+"/*", 3)[i/len(classes)])
	}
	yolox := realProduct{name: "yolox-nano"}
	yolox.files = versionFiles(t, os.DirFS(testutil.RepoPath("models/examples")), yolox.name)
	yolox.files[models.GraphFile] = testutil.ReadFile(t, realFiles(t, "models/yolox_nano/*.onnx", 1)[0])
	for _, file := range realFiles(t, "boxes/bottles/test/*.jpg", e.images) {
		yolox.addFrame(t, file)
	}
	products := slices.Concat([]realProduct{realBoards(t, e), steel, yolox}, taughtCommutators(t, e))
	for _, p := range products {
		// A model with an int8 variant would run that variant on the CPU, and its float graph on a card. Without their
		// variants, both nodes run the same graph, so their scores must agree closely.
		manifest := models.WithoutSections(p.files[models.ManifestFile], "variants")
		if e.software {
			manifest = modeltest.SmallBatches(manifest)
		}
		if p.name != yolox.name { // That graph has a fixed batch of one, and no variant.
			p.files[models.ManifestFile] = manifest
		}
	}
	return products
}

// realBoards returns pcb-pair with boards of DeepPCB, each of which has its own template.
func realBoards(t *testing.T, e effort) realProduct {
	p := realProduct{name: "pcb-pair", files: versionFiles(t, models.Shipped().FS, "pcb-pair")}
	p.templates = map[string][]byte{}
	for i, file := range realFiles(t, "deeppcb/PCBData/group00041/00041/*_test.jpg", e.images) {
		key := fmt.Sprint("board-", i)
		p.templates[key] = testutil.ReadFile(t, strings.TrimSuffix(file, "_test.jpg")+"_temp.png")
		p.addFrame(t, file)
		p.frames[i].Reference = key
	}
	return p
}

// taughtCommutators teaches a model of the grade standard and one of the grade fine, from photographs of commutators.
func taughtCommutators(t *testing.T, e effort) (products []realProduct) {
	good := t.TempDir()
	count := 20
	var size []string
	if e.software {
		count = 10
		size = []string{"--size", "128"}
	}
	for _, file := range realFiles(t, "teach/commutator/train/good/*.jpg", count) {
		testutil.WriteFile(t, filepath.Join(good, filepath.Base(file)), testutil.ReadFile(t, file))
	}
	files := slices.Concat(
		realFiles(t, "teach/commutator/test/good/*.jpg", e.images/2),
		realFiles(t, "teach/commutator/test/defect/*.jpg", e.images/2),
	)
	backbone := testutil.RepoPath("build/bench/fine", train.BackboneFile)
	if _, err := os.Stat(backbone); err != nil {
		t.Skipf("real images are NOT tested without the backbone: run make fine MODELS=build/bench/fine (%v)", err)
	}
	teacher := testutil.NewEmptyChildNode(t, "models.dir="+filepath.Dir(backbone)).Start()
	for _, grade := range []string{"standard", "fine"} {
		p := realProduct{name: "commutator-" + grade}
		teacher.Teach(slices.Concat(size,
			[]string{"--grade", grade, "--align=none", "--cycle-time=60s", "--name", p.name, good})...)
		p.files = versionFiles(t, teacher.DownloadModels(p.name), p.name)
		for _, file := range files {
			p.addFrame(t, file)
		}
		products = append(products, p)
	}
	teacher.Stop()
	return products
}

// realFiles returns the first files of the data set that match a pattern. It skips the test if there are too few.
func realFiles(t *testing.T, pattern string, count int) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(testenv.DataDir(t), pattern))
	testutil.NoError(t, err)
	if len(files) < count {
		t.Skipf("real images are NOT tested, because %s has fewer than %d files: set INSPECTION_DATA", pattern, count)
	}
	return files[:count]
}

// versionFiles returns the files of a model's version 1.
func versionFiles(t *testing.T, repository fs.FS, name string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	version, err := fs.Sub(repository, name+"/1")
	testutil.NoError(t, err)
	testutil.NoError(t, fs.WalkDir(version, ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[path], err = fs.ReadFile(version, path)
		}
		return err
	}))
	return files
}

func (p *realProduct) addFrame(t *testing.T, file string) {
	format := inspection.FormatJPEG
	if filepath.Ext(file) == ".png" {
		format = inspection.FormatPNG
	}
	p.frames = append(p.frames, newPart(p.name, false, format, testutil.ReadFile(t, file)).frame)
}

// install gives an unstarted node the product's model and templates.
func (p realProduct) install(n *testutil.Node) {
	for path, data := range p.files {
		testutil.WriteFile(n.T, modelPath(n, p.name, path), data)
	}
	for key, data := range p.templates {
		testutil.WriteFile(n.T, filepath.Join(n.Config.Recipes.Dir, p.name, key+".png"), data)
	}
}

// writeRecipe gives a node the product's recipe, upon which the node loads the model.
func (p realProduct) writeRecipe(n *testutil.Node) {
	text := fmt.Sprintf("name: %s\nmodel: %[1]s\nbudget: %v\nfallback: REVIEW\nreport_at: %v\n"+
		"classes: {\"*\": {reject_at: %v}}\nimage: {size: any, refuse_repeated: false}\n",
		p.name, testutil.LongBudget, realReportAt, realRejectAt)
	if p.templates != nil {
		text += "reference: {folder: " + p.name + ", align: none}\n"
	}
	n.WriteRecipe(p.name+".yaml", text)
}
