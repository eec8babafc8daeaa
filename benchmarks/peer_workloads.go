package benchmarks

import (
	"archive/zip"
	"cmp"
	"context"
	"fmt"
	"image"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/models"
)

// peerCase defines a workload on which `make bench BENCH=peers` compares Assay with mosec.
type peerCase struct {
	name, title string
	// goal and guard are ratios of Assay's throughput to that of mosec, the inference server that we compare with. goal
	// is what we aim for, and guard is the least that we accept. Zero means no limit.
	goal, guard float64
	// keepingBar is the fraction of its throughput that a node must retain when it saves PASS images. For example, 0.9
	// lets the saving cost 10%. Zero skips this check.
	keepingBar float64
	// prepare generates the frames, and creates the model and the recipe in the way that a user would.
	prepare func(w *peerWorkload, ctx context.Context) error
	format  inspection.ImageFormat
	small   bool // small selects frames of 640 x 640 pixels instead of 5 megapixels.
	// sharedMemory sends frames to the Assay node through shared memory. Frames for mosec always use TCP.
	sharedMemory bool
	badParts     int // badParts is the number of defective parts from which prepareFine teaches.
	// locates is true if the recipe cuts out the part. mosec cannot do that, so it does not take part.
	locates bool
	// overheadBar is as in PeerRow. Zero skips the measurement.
	overheadBar float64
	beforeBar   float64 // beforeBar is as in PeerRow.
}

// peerCases returns the workloads on which Assay is compared with mosec.
func peerCases() []peerCase {
	return []peerCase{
		{
			name:       "taught-raw",
			title:      "taught model, raw 5 MP Mono8 over TCP, all kept",
			goal:       1.6,
			keepingBar: 0.9,
			prepare:    (*peerWorkload).prepareTaught,
			format:     inspection.FormatRaw,
		},
		{
			name:    "taught-jpeg",
			title:   "taught model, 5 MP JPEG",
			goal:    1.2,
			prepare: (*peerWorkload).prepareTaught,
			format:  inspection.FormatJPEG,
		},
		{
			name:    "fine-jpeg",
			title:   "taught model of grade fine, small real JPEG",
			prepare: (*peerWorkload).prepareFine,
			format:  inspection.FormatJPEG,
		},
		{
			name:     "fine-classifier",
			title:    "taught model of grade fine with a classifier, small real JPEG",
			prepare:  (*peerWorkload).prepareFine,
			format:   inspection.FormatJPEG,
			badParts: 10,
		},
		{
			name:        "loose-raw",
			title:       "default recipe for a loose screw, raw 5 MP Mono8 over TCP",
			prepare:     (*peerWorkload).prepareLoose,
			format:      inspection.FormatRaw,
			locates:     true,
			overheadBar: 1 + tolerance,
		},
		{
			name:    "yolox-jpeg",
			title:   "yolox_nano with NMS, 5 MP JPEG",
			goal:    1.1,
			prepare: (*peerWorkload).prepareYOLOX,
			format:  inspection.FormatJPEG,
		},
		{
			name:    "steel-raw",
			title:   "steel, raw 5 MP over TCP",
			guard:   1.35,
			prepare: (*peerWorkload).prepareSteel,
			format:  inspection.FormatRaw,
		},
		{
			name:         "steel-shm",
			title:        "steel, raw 5 MP in shared memory",
			goal:         2.7,
			prepare:      (*peerWorkload).prepareSteel,
			format:       inspection.FormatRaw,
			sharedMemory: true,
		},
		{
			name:    "steel-jpeg",
			title:   "steel, small JPEG",
			goal:    1.0,
			guard:   0.88,
			prepare: (*peerWorkload).prepareSteel,
			format:  inspection.FormatJPEG,
			small:   true,
		},
		ownModelCase("resnet50-jpeg", "ResNet-50 with its int8 variant, 640 px JPEG", resNet50Manifest, resNet50),
		ownModelCase("yolov8n-jpeg", "YOLOv8n's shape with its int8 variant, 640 px JPEG", yolov8nManifest, yolov8n),
	}
}

// peerWorkload is a peerCase that is ready to run. It adds the frames, the model and the expected answers.
type peerWorkload struct {
	peerCase
	config PeersConfig
	dir    string // directory for the workload's files

	// The function peerCase.prepare sets the fields in this group.
	model  string // name of both the model and the recipe
	frames []inspection.Frame
	colour bool
	keeps  string // keeps describes which images the recipe saves, for the report.
	// peerGraph names the variant of the model that mosec runs. Empty means the default, model.onnx.
	peerGraph string
	// floatModels is the folder with a plant's own model as it was imported, and bfloat16Models the folder in which that
	// model has only the variant in bfloat16. Each is empty if there is no such folder.
	floatModels, bfloat16Models string
	// beforeRecipes and beforeModels are the folders with what the earlier commit has taught. They are empty if nothing
	// is taught.
	beforeRecipes, beforeModels string

	// streams and window are the number of cameras, and of frames in flight. Zero means defaultStreams and inFlight.
	streams, window int

	manifest  models.Manifest
	reference reference
}

// notMeasuredError explains why a workload was skipped. A skipped workload does not fail the run.
type notMeasuredError struct{ reason string }

func (e notMeasuredError) Error() string { return e.reason }

const (
	// largeFrames is the number of distinct 5 MP frames that a workload cycles through. The first shows a defect.
	largeFrames = 16
	// peerReportAt is the lowest score at which a detection is reported. Recipes written by `assay teach` use the same
	// value.
	peerReportAt = 0.1
	// optimisedVariant is the name of the quantised version that Assay creates from a user's model.
	optimisedVariant = "int8"
	// passEverything is a recipe's rule that reports all detections, but lets every frame pass.
	passEverything = `"*": {review_at: 1}`
	// taughtKeeps describes which images the recipe of a taught product saves.
	taughtKeeps = "every frame, most passed ones reduced, as `assay teach` writes it"
)

func (w *peerWorkload) models() string  { return filepath.Join(w.dir, "models") }
func (w *peerWorkload) recipes() string { return filepath.Join(w.dir, "recipes") }

// graphFile returns the path of the ONNX file for a variant of the model. The rival server, mosec, loads this file. An
// empty variant means the default.
func (w *peerWorkload) graphFile(variant string) string {
	return filepath.Join(w.dir, "graph-"+variant+".onnx")
}

// newPeerWorkload creates the frames, the model and the expected answers for a workload. Its files go into a
// subdirectory of c.Dir.
func newPeerWorkload(ctx context.Context, c PeersConfig, row peerCase) (*peerWorkload, error) {
	w := &peerWorkload{
		peerCase: row,
		config:   c,
		dir:      filepath.Join(c.Dir, row.name),
	}
	for _, dir := range []string{w.models(), w.recipes()} {
		if err := os.MkdirAll(dir, 0o750); err != nil {
			return nil, err
		}
	}
	if err := row.prepare(w, ctx); err != nil {
		return nil, err
	}
	m, err := raw.Open(w.models(), w.model)
	if err != nil {
		return nil, err
	}
	w.manifest = m.Manifest()
	w.reference = reference{reportAt: peerReportAt, detects: w.manifest.Task == models.TaskDetect}
	seen := w.frames
	if w.locates {
		if seen, err = w.crops(); err != nil {
			return nil, err
		}
	}
	for g, variant := range w.manifest.VariantNames() {
		m.Use(g)
		_, found, err := m.Expected(seen, nil)
		if err != nil {
			return nil, err
		}
		w.reference.found = append(w.reference.found, found)
		if g == 0 {
			variant = ""
		}
		if err := os.WriteFile(w.graphFile(variant), m.Graph(), 0o600); err != nil {
			return nil, err
		}
	}
	return w, nil
}

// startNode starts a node in a folder of its own, and connects the cameras. The node has the workload's recipes and
// models, unless the configuration names others.
func (w *peerWorkload) startNode(ctx context.Context, config nodeConfig) (_ *nodeTarget, err error) {
	if config.dir, err = os.MkdirTemp(w.dir, "node"); err != nil {
		return nil, err
	}
	config.recipes = cmp.Or(config.recipes, w.recipes())
	config.models = cmp.Or(config.models, w.models())
	child, err := startNodeProcess(ctx, config)
	if err != nil {
		return nil, err
	}
	node, err := newNodeTarget(ctx, child, w)
	if err != nil {
		child.Stop()
	}
	return node, err
}

// hasOptimisedGraph reports whether the model has a quantised variant that Assay may use but mosec does not.
func (w *peerWorkload) hasOptimisedGraph() bool {
	return w.peerGraph != optimisedVariant && slices.Contains(w.manifest.VariantNames(), optimisedVariant)
}

// hasCostlyFilter reports whether mosec has to shrink full-size frames with OpenCV's slow INTER_AREA filter.
func (w *peerWorkload) hasCostlyFilter() bool {
	return w.format == inspection.FormatRaw && w.manifest.Inputs[0].Interpolation == models.Area
}

// frameSize returns the size of the workload's frames in px.
func (w *peerWorkload) frameSize() image.Point {
	if first := w.frames[0].Image; first.Width > 0 {
		return image.Pt(first.Width, first.Height)
	}
	if w.small {
		return image.Pt(steelSide, steelSide)
	}
	return image.Pt(largeWidth, largeHeight)
}

// prepareTaught runs `assay teach` on 20 images of good pump covers, which creates the model and the recipe. It also
// generates the frames to inspect.
func (w *peerWorkload) prepareTaught(ctx context.Context) error {
	const goodImages = 20
	w.model = "cover"
	w.keeps = taughtKeeps
	all, err := drawFrames(goodImages+largeFrames, w.format, func(i int) (image.Image, error) {
		if i == goodImages {
			return drawCover(i, parts.MissingBolt)
		}
		return drawCover(i, parts.Good)
	})
	if err != nil {
		return err
	}
	w.frames = all[goodImages:]
	good := filepath.Join(w.dir, "good")
	if err := writeFrames(good, all[:goodImages]); err != nil {
		return err
	}
	// The other servers cannot locate a part, so all servers judge the whole image.
	return w.teach(ctx, "--grade=standard", "--align=none", good)
}

// teach teaches a product, and downloads it into the workload's folders. The earlier commit may not know all keys of
// that recipe and its model, so it teaches and runs its own.
func (w *peerWorkload) teach(ctx context.Context, args ...string) error {
	if before := w.config.Before; before != "" {
		w.beforeRecipes = filepath.Join(w.dir, "before-recipes")
		w.beforeModels = filepath.Join(w.dir, "before-models")
		cli := filepath.Join(filepath.Dir(before), "assay")
		if err := w.teachWith(ctx, before, cli, w.beforeRecipes, w.beforeModels, args); err != nil {
			return fmt.Errorf("the earlier commit: %w", err)
		}
	}
	return w.teachWith(ctx, w.config.Program, w.config.CLI, w.recipes(), w.models(), args)
}

// teachWith runs `assay teach` on a node of its own, so that the nodes that are measured start without a collection.
func (w *peerWorkload) teachWith(ctx context.Context, program, cli, recipeDir, modelDir string, args []string) error {
	dir := filepath.Join(w.dir, "teacher")
	defer os.RemoveAll(dir)
	node, err := childnode.Launch(ctx, program, dir,
		"recipes.dir=", "models.dir="+w.config.BackboneDir, "models.providers=[cpu]", "inference.measure=0s")
	if err != nil {
		return err
	}
	defer node.Stop()
	file := filepath.Join(dir, "product.zip")
	for _, command := range [][]string{
		// A model that misses one of its bad parts is as fast as any other, so the gate must not stop the benchmark.
		append([]string{"teach", "--release", "--override", "--reason", "benchmark", "--name", w.model}, args...),
		{"products", "export", w.model, "--out", file},
		{"recipes", "export", w.model, "--dir", recipeDir},
	} {
		if err := runProgram(ctx, cli, append(command, "--addr", node.GRPC)...); err != nil {
			return err
		}
	}
	product, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer product.Close()
	taught, err := fs.Sub(product, "models")
	if err != nil {
		return err
	}
	return os.CopyFS(modelDir, taught)
}

// recipesKeeping copies the recipes to a new directory, and returns its path. In the copy, the setting keep.pass (which
// images of passed frames to save) has the value `pass`, such as "none". A recipe without a `keep` key is copied
// unchanged.
func (w *peerWorkload) recipesKeeping(pass string) (string, error) {
	dir, err := os.MkdirTemp(w.dir, "recipes")
	if err == nil {
		err = os.CopyFS(dir, os.DirFS(w.recipes()))
	}
	file := filepath.Join(dir, w.model+".yaml")
	text, readErr := os.ReadFile(file)
	if err := cmp.Or(err, readErr); err != nil {
		return "", err
	}
	text = regexp.MustCompile(`(?m)^keep: .*`).ReplaceAll(text, []byte("keep: {pass: "+pass+"}"))
	return dir, os.WriteFile(file, text, 0o600)
}

// prepareYOLOX imports the YOLOX-nano object detector and generates frames from photographs. The recipe treats a cup as
// a defect, like the example in the user guide.
func (w *peerWorkload) prepareYOLOX(ctx context.Context) error {
	const file = "models/yolox_nano/yolox_nano_coco80_416.onnx"
	graph := filepath.Join(w.config.Data, file)
	if _, err := os.Stat(graph); err != nil {
		return notMeasuredError{"the graph is not in $INSPECTION_DATA/" + file}
	}
	example := filepath.Join(w.config.Source, "models/examples/yolox-nano/1", models.ManifestFile)
	text, err := os.ReadFile(example)
	if err != nil {
		return err
	}
	manifest, err := models.ParseManifest(example, text)
	if err != nil {
		return err
	}
	w.model = "yolox-nano"
	w.colour = true
	w.frames, err = drawFrames(largeFrames, w.format, func(i int) (image.Image, error) {
		photo := []string{"chelsea.jpg", "astronaut.jpg"}[i%2]
		if i == 0 {
			photo = "coffee.jpg"
		}
		return drawPhoto(filepath.Join(w.config.Source, "inference/testdata/reference/pictures", photo), i)
	})
	if err != nil {
		return err
	}
	bad := filepath.Join(w.dir, "bad")
	if err := writeFrames(bad, w.frames[:1]); err != nil {
		return err
	}
	if err := w.writeRecipe(`"*": {ignore: true}, cup: {reject_at: 0.3}`); err != nil {
		return err
	}
	return runProgram(ctx, w.config.CLI, "models", "import", graph, "--name", w.model, "--out", w.models(), "--labels",
		strings.Join(manifest.Labels, ","), "--bad", bad)
}

// prepareSteel generates images of steel strips for the built-in steel classifier. The classifier has no class for good
// steel, so the recipe's threshold is the highest possible score, to let the frames pass.
func (w *peerWorkload) prepareSteel(context.Context) (err error) {
	w.model = "steel"
	// Give mosec the quantised model too. That model is published, so any user of mosec could run it.
	w.peerGraph = optimisedVariant
	count := largeFrames
	if w.small {
		count = imageCount
	}
	w.frames, err = drawFrames(count, w.format, func(i int) (image.Image, error) {
		strip := drawSteelStrip(uint64(i) + 1)
		if w.small {
			return strip, nil
		}
		return photograph(strip, 0, i), nil
	})
	if err != nil {
		return err
	}
	return w.writeRecipe(passEverything)
}

// writeRecipe writes the workload's recipe file. The argument rules has the entries of the key "classes". The recipe
// allows 60 s per frame, so that no frame is refused for lack of time.
func (w *peerWorkload) writeRecipe(rules string) error {
	w.keeps = "the images of frames that do not pass, which is the default"
	text := fmt.Sprintf("name: %s\nmodel: %[1]s\nreport_at: %v\nbudget: %v\nclasses: {%s}\n"+
		"image: {refuse_repeated: false}\n",
		w.model, peerReportAt, ampleBudget, rules)
	return os.WriteFile(filepath.Join(w.recipes(), w.model+".yaml"), []byte(text), 0o600)
}

// ampleBudget is a time that no frame needs, not even one whose tiles run on a software adapter.
const ampleBudget = 10 * time.Minute

func runProgram(ctx context.Context, program string, args ...string) error {
	if out, err := exec.CommandContext(ctx, program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", filepath.Base(program), args[0], err, out[max(0, len(out)-600):])
	}
	return nil
}

// describe returns a one-line summary of the frames and of how they are decoded and resized for the model.
func (w *peerWorkload) describe() string {
	bytes := 0
	for _, f := range w.frames {
		bytes += f.Image.Data.Len()
	}
	in := w.manifest.Inputs[0]
	return fmt.Sprintf("%d frames of %dx%d px and %d kB; input %dx%d, decode: %s, interpolation: %s", len(w.frames),
		w.frameSize().X, w.frameSize().Y, bytes/len(w.frames)/1000, in.Width, in.Height, in.Decode, in.Interpolation)
}

// peerSpec returns the description of the workload that is passed to peers/model.py.
func (w *peerWorkload) peerSpec() (map[string]any, error) {
	in := w.manifest.Inputs[0]
	out := w.manifest.Output
	centred := in.Resize == models.Letterbox && in.Anchor != models.TopLeft
	if in.Scale != 1 && in.Resize == models.Letterbox || slices.Max(in.Mean) != 0 || slices.Max(in.Std) != 1 ||
		centred {
		return nil, fmt.Errorf("peers/model.py neither normalises nor centres, as %s needs: add that there", w.model)
	}
	role := map[models.Task]string{
		models.TaskDetect:   models.RoleOutput,
		models.TaskClassify: models.RoleScores,
		models.TaskAnomaly:  models.RoleScore,
	}[w.manifest.Task]
	return map[string]any{
		"frame_width":   w.frameSize().X,
		"frame_height":  w.frameSize().Y,
		"frame_raw":     w.format == inspection.FormatRaw,
		"frame_grey":    !w.colour,
		"input":         in.Name,
		"type":          in.Type,
		"layout":        in.Layout,
		"color":         in.Color,
		"width":         in.Width,
		"height":        in.Height,
		"letterbox":     in.Resize == models.Letterbox,
		"scale":         in.Scale,
		"pad":           in.Pad,
		"interpolation": in.Interpolation,
		"output":        out.Tensors[role],
		"decoder":       out.Decoder,
		"strides":       out.Strides,
		"iou":           w.manifest.NMS.IoU,
		"report_at":     peerReportAt,
	}, nil
}
