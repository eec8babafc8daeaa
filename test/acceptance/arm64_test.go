//go:build acceptance

package acceptance_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/poll"
	"github.com/assay-vision/assay/models"
)

// Run the tests in this file with `make test SUITE=arm64`. scripts/test-arm64.sh first installs the packaged programs
// into $ASSAY_ARCHITECTURES/amd64 and $ASSAY_ARCHITECTURES/arm64. Emulating Arm is slow, so the tests send few frames,
// one at a time.

const (
	x86 = "amd64"
	arm = "arm64"

	// emulatedTimeout is used instead of testutil.Timeout when waiting for inference. Under QEMU, one image can take a
	// minute.
	emulatedTimeout = 30 * time.Minute
)

func packaged(t *testing.T, architecture, program string) string {
	t.Helper()
	dir := os.Getenv("ASSAY_ARCHITECTURES")
	if dir == "" {
		t.Fatal("ASSAY_ARCHITECTURES is not set: run make test SUITE=arm64")
	}
	return filepath.Join(dir, architecture, program)
}

// startPackaged starts n with the packaged assayd for the given architecture. The node is named after the architecture.
func startPackaged(t *testing.T, n *testutil.Node, architecture string) {
	t.Helper()
	n.Config.Node.Name = architecture
	n.Config.Inference.Threads = 1
	n.StartProgram(packaged(t, architecture, "assayd"))
}

// twins is a pair of independent nodes with the same models and recipes, one on x86 and one on Arm.
type twins struct {
	t        *testing.T
	x86, arm *testutil.Node
	cameras  map[*testutil.Node]*camera.Stream
}

// startTwins starts the node `first` on x86, and a second node with the same models and recipes on Arm. It waits until
// both nodes have loaded all recipes.
func startTwins(t *testing.T, first *testutil.Node) twins {
	w := twins{t: t, x86: first, arm: testutil.NewEmptyChildNode(t), cameras: map[*testutil.Node]*camera.Stream{}}
	w.arm.Config.Models.Dir = first.Config.Models.Dir
	w.arm.Config.Recipes.Dir = first.Config.Recipes.Dir
	startPackaged(t, w.x86, x86)
	startPackaged(t, w.arm, arm)
	files := must(filepath.Glob(filepath.Join(first.Config.Recipes.Dir, "*.yaml")))
	for _, n := range []*testutil.Node{w.x86, w.arm} {
		for _, file := range files {
			waitLoaded(t, n, strings.TrimSuffix(filepath.Base(file), ".yaml"))
		}
		w.cameras[n] = n.NewCamera("top")
	}
	return w
}

// waitLoaded waits until a recipe is ready, which implies that its model has passed its self-test. It watches the log,
// because polling the API would slow the emulated node down.
func waitLoaded(t *testing.T, n *testutil.Node, recipe string) {
	t.Helper()
	poll.Within(t, emulatedTimeout, recipe+" is loaded", func() error {
		switch log := n.Log(); {
		case strings.Contains(log, "level=ERROR"), strings.Contains(log, "\ngoroutine "):
			t.Fatalf("%s has failed before %s was loaded", n.Config.Node.Name, recipe)
		case !strings.Contains(log, `msg="recipe is active" recipe=`+recipe+" "):
			return errors.New("the log does not say so")
		}
		return nil
	})
	n.WaitRecipeReady(recipe)
}

// judge sends a frame to both nodes, and checks that their judgements agree. It returns the Arm node's judgement.
func (w twins) judge(recipe string, f inspection.Frame) inspection.Judgement {
	w.t.Helper()
	f.Recipe = recipe
	f.Budget = emulatedTimeout
	at := func(n *testutil.Node) inspection.Judgement {
		ticket := n.Send(w.cameras[n], testutil.WithImage(f, testutil.ImageBytes(f)))
		must(ticket.Settled(w.t.Context()))
		return n.Result(n.WaitAnswer(ticket).Answer.ID).Primary()
	}
	want := at(w.x86)
	got := at(w.arm)
	wantSameJudgement(w.t, recipe+" "+f.Serial, got, want)
	return got
}

// wantSameJudgement checks that two judgements agree, apart from rounding. Arm rounds differently because it uses fused
// multiply-add instructions and different inference kernels.
func wantSameJudgement(t *testing.T, what string, got, want inspection.Judgement) {
	t.Helper()
	gotText, gotNumbers := describe(got)
	wantText, wantNumbers := describe(want)
	if gotText != wantText || got.Source != inspection.SourceModel {
		t.Fatalf("%s: %s says %s (%s), and %s says %s (%s)",
			what, got.Node, gotText, got.Detail, want.Node, wantText, want.Detail)
	}
	tolerances := map[string]float64{"score": 0.01, "box px": 0.5, "pose px": 0.01, "degrees": 0.01, "mm": 0.001}
	largest := map[string]float64{}
	for unit, numbers := range wantNumbers {
		for i, number := range numbers {
			largest[unit] = max(largest[unit], math.Abs(gotNumbers[unit][i]-number))
		}
		if !(largest[unit] <= tolerances[unit]) {
			t.Errorf("%s: %s: %s has %v, and %s has %v", what, unit, got.Node, gotNumbers[unit], want.Node, numbers)
		}
	}
	t.Logf("%s: %s; largest differences: %v", what, gotText, largest)
}

// describe splits a judgement into text, to be compared exactly, and numbers, to be compared with a tolerance. The
// numbers are grouped by unit.
func describe(j inspection.Judgement) (text string, numbers map[string][]float64) {
	text = j.Verdict.String()
	numbers = map[string][]float64{}
	called := slices.Clone(j.Called())
	// Sort by position, because rounding may change the order by score.
	slices.SortFunc(called, func(a, b inspection.Defect) int { return int(math.Round(a.Box.X1 - b.Box.X1)) })
	for _, d := range called {
		text += " " + d.Class
		numbers["score"] = append(numbers["score"], d.Score)
		numbers["box px"] = append(numbers["box px"], d.Box.X1, d.Box.Y1, d.Box.X2, d.Box.Y2)
	}
	if j.Facts != nil && j.Facts.Pose != nil {
		text += " located"
		numbers["pose px"] = []float64{j.Facts.Pose.X, j.Facts.Pose.Y}
		numbers["degrees"] = []float64{j.Facts.Pose.Angle}
	}
	for _, code := range j.Codes {
		text += " " + code.Text
	}
	for _, region := range j.Regions {
		for _, v := range region.Values {
			if v.Unit == "mm" && v.Number != nil {
				text += " " + v.Name
				numbers["mm"] = append(numbers["mm"], *v.Number)
			}
		}
	}
	return text, numbers
}

// addGraphs makes sure that every variant of a model is tested, such as float and int8. A node normally uses only the
// fastest variant. So addGraphs replaces the named recipe with one recipe per variant, and returns their names, each of
// the form NAME-VARIANT.
func addGraphs(t *testing.T, n *testutil.Node, name string, version fs.FS) (names []string) {
	file := filepath.Join(n.Config.Recipes.Dir, name+".yaml")
	recipe := testutil.ReadFile(t, file)
	testutil.NoError(t, os.Remove(file))
	text := must(fs.ReadFile(version, models.ManifestFile))
	manifest := must(models.ParseManifest(name, text))
	if len(manifest.Golden.Images) == 0 {
		t.Fatalf("%s has no golden set", name)
	}
	text = append(models.WithoutSections(text, "variants", "batch_sizes"), "\nbatch_sizes: [1]\n"...)
	for _, v := range append(manifest.Variants, models.Variant{Name: models.DefaultVariant, File: "model.onnx"}) {
		graph := name + "-" + v.Name
		dir := filepath.Join(n.Config.Models.Dir, graph, "1")
		testutil.NoError(t, os.CopyFS(dir, version))
		testutil.WriteFile(t, filepath.Join(dir, models.ManifestFile), text)
		testutil.WriteFile(t, filepath.Join(dir, "model.onnx"), must(fs.ReadFile(version, v.File)))
		renamed := regexp.MustCompile(`(?m)^(name|model): .*`).ReplaceAll(recipe, []byte("$1: "+graph))
		n.WriteRecipe(graph+".yaml", string(renamed))
		names = append(names, graph)
	}
	return names
}

func jpegFrame(serial string, data []byte) inspection.Frame {
	image := inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data)}
	return inspection.Frame{Serial: serial, Image: image}
}

// The bundled models must pass their self-tests (golden sets) on Arm. startTwins checks this implicitly, because a
// recipe becomes ready only after its model has passed.
func TestArm64PassesTheShippedGoldenSetsAndJudgesDemoBoardsLikeX86(t *testing.T) {
	n := testutil.NewDemoNode(t)
	addGraphs(t, n, "demo-board", must(fs.Sub(models.Shipped().FS, "pcb-pair/1")))
	n.WriteRecipe("steel.yaml", "name: steel\nmodel: steel\nbudget: 1m\nclasses: {\"*\": {review_at: 0.5}}\n")
	addGraphs(t, n, "steel", must(fs.Sub(models.Shipped().FS, "steel/1")))
	w := startTwins(t, n)

	verdicts := map[inspection.Verdict]int{}
	for i := range 10 {
		j := w.judge("demo-board-int8", n.Board(i, inspection.FormatJPEG))
		if good := len(testutil.RenderBoard(t, n.Series, i).Defects) == 0; good != (j.Verdict == inspection.Pass) {
			t.Errorf("board %d is %v, and good is %v", i, j.Verdict, good)
		}
		verdicts[j.Verdict]++
	}
	if verdicts[inspection.Pass] == 0 || verdicts[inspection.Fail] == 0 {
		t.Errorf("got %v, want good and bad boards", verdicts)
	}
}

func TestArm64AndX86RunEachOthersTaughtModels(t *testing.T) {
	n := testutil.NewEmptyChildNode(t)
	images := t.TempDir()
	for i := range 10 {
		testutil.WriteFile(t, filepath.Join(images, fmt.Sprint(i, ".jpg")), must(parts.JPEG(i, parts.Good)))
	}
	var recipes []string
	for _, architecture := range []string{x86, arm} {
		name := "taught-on-" + architecture
		teacher := testutil.NewEmptyChildNode(t)
		startPackaged(t, teacher, architecture)
		// Run the command without testutil's timeout, because teaching under QEMU takes minutes.
		teach := teacher.AssayCommand("teach", "--name", name, "--grade=standard", "--size=128", "--release", images)
		if output, err := teach.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", teach, err, output)
		}
		teacher.MustAssay("recipes", "export", name, "--dir", n.Config.Recipes.Dir)
		recipes = append(recipes, addGraphs(t, n, name, must(fs.Sub(teacher.DownloadModels(name), name+"/1")))...)
		teacher.Stop()
	}
	if len(recipes) != 4 {
		t.Errorf("got %q, want a float and an int8 graph from each", recipes)
	}
	w := startTwins(t, n)
	for _, recipe := range recipes {
		for i, kind := range []parts.Defect{parts.Good, parts.BlockedBore} {
			j := w.judge(recipe, jpegFrame(string(kind), must(parts.JPEG(20+i, kind))))
			if (kind == parts.Good) != (j.Verdict == inspection.Pass) {
				t.Errorf("%s: a cover that is %q gets %v", recipe, kind, j.Verdict)
			}
		}
	}

	stream := exec.Command(packaged(t, arm, "assay"), "--addr", w.x86.Addr(), "stream", "--recipe", recipes[0], images)
	testutil.MustRun(t, stream)
	results := exec.Command(packaged(t, arm, "assay"), "--addr", w.x86.Addr(), "results", "--serial", "5")
	testutil.WantText(t, testutil.MustRun(t, results), "PASS")
}

// writeHousingRecipe writes a recipe that locates a pump housing, reads its barcode and measures its bore. It returns
// the recipe's text.
func writeHousingRecipe(n *testutil.Node) string {
	box := func(r assembly.Region) string {
		return fmt.Sprintf("[%g, %g, %g, %g]", r.Box.X1, r.Box.Y1, r.Box.X2, r.Box.Y2)
	}
	regions := assembly.Regions()
	text := fmt.Sprintf(`name: housing
reference: {folder: templates, align: rigid, mask: [{box: [160, 260, 800, 700]}]}
regions:
  - {name: mark, tool: serial, box: %s}
  - {name: bore, tool: bore, box: %s}
tools:
  serial: {code: {format: datamatrix, pattern: %q}, sets: serial}
  bore: {gauge: {measure: diameter, object: dark, unit: mm, nominal: 5.6, tolerance: 0.05, max_deviation: 0.1,
                 caliper: {pick: strongest}, grey_outside: [0, 255]}}
px_per_mm: 10
budget: %v
keep: {reduced: true}
`, box(regions[len(regions)-1]), box(assembly.BoreAndLot()[0]), assembly.SerialPattern, testutil.LongBudget)
	n.WriteRecipe(
		"templates/housing.png",
		string(must(synthetic.PNG(must(assembly.Template().WithBoreAndLot().Draw())))),
	)
	n.WriteRecipe("housing.yaml", text)
	return text
}

func TestArm64LocatesReadsAndMeasuresLikeX86(t *testing.T) {
	n := testutil.NewEmptyChildNode(t)
	writeHousingRecipe(n)
	w := startTwins(t, n)
	for i, fault := range []assembly.Fault{assembly.Good, assembly.Good, assembly.WideBore, assembly.WrongCode} {
		p := assembly.New(uint64(i+1), fault).WithBoreAndLot()
		j := w.judge("housing", jpegFrame("", must(p.JPEG())))
		angle := j.Facts.Pose.Angle
		bore := valueOf(t, j, "diameter")
		t.Logf("drawn at %.2f degrees with a bore of %.3f mm; found %.2f and %.3f", p.Angle, p.BoreMM, angle, bore)
		if math.Abs(math.Remainder(angle-p.Angle, 360)) > 0.3 || math.Abs(bore-p.BoreMM) > 0.02 {
			t.Error("that is too far off")
		}
		if j.Codes[0].Text != p.Code || (fault == assembly.Good) != (j.Verdict == inspection.Pass) {
			t.Errorf("got %v and the code %q for %+v", j.Verdict, j.Codes[0].Text, p)
		}
	}

	// Check that all loaded libraries come from the installed packages. QEMU would silently take a missing library from
	// the host.
	root := filepath.Dir(filepath.Dir(packaged(t, arm, "assayd")))
	mapped := string(testutil.ReadFile(t, fmt.Sprintf("/proc/%d/maps", w.arm.Process.PID())))
	libraries := regexp.MustCompile(`/\S*(aarch64-linux-gnu/|libonnxruntime|libZXing)\S*`).FindAllString(mapped, -1)
	for _, library := range libraries {
		if !strings.HasPrefix(library, root) {
			t.Errorf("%s is neither in the packages nor in their dependencies", library)
		}
	}
	testutil.WantText(t, strings.Join(libraries, " "), "aarch64-linux-gnu/libc.so", "libZXing")
}

func TestArm64JoinsAnX86NodeAndJudgesItsFrames(t *testing.T) {
	// The x86 node forwards a frame only if the Arm node would finish it sooner. The emulated Arm node is slow, so it
	// takes a large burst of frames, and so a long queue, to make that happen.
	const burst = 200
	db := pgtest.Database(t)
	first := testutil.NewEmptyChildNode(t, fmt.Sprint("limits.stream_credits=", burst))
	recipe := writeHousingRecipe(first)
	first.UseDatabase(db)
	first.ListenCluster()
	startPackaged(t, first, x86)
	first.WaitRecipeReady("housing")
	second := testutil.NewEmptyChildNode(t)
	second.UseDatabase(db)
	second.ListenCluster(first.ClusterAddr())
	startPackaged(t, second, arm)
	second.WaitRecipeReady("housing")

	p := assembly.New(1, assembly.Good).WithBoreAndLot()
	image := must(p.JPEG())
	cam := first.NewCamera("top", func(c *camera.StreamConfig) { c.Recipe = "housing" })
	sent := 0
	judgedBy := map[string]inspection.Judgement{}
	testutil.Eventually(t, "both nodes judge and reduce frames that the x86 node has received", func() error {
		var tickets []*camera.Ticket
		for range burst {
			tickets = append(tickets, first.Send(cam, jpegFrame("", image)))
		}
		sent += burst
		for _, ticket := range tickets {
			id := first.WaitAnswer(ticket).Answer.ID
			first.WaitImageKept(id)
			if r := first.Result(id); r.Node == x86 && r.Image.Format == inspection.FormatReduced {
				judgedBy[r.Primary().Node] = r.Primary()
			}
		}
		if len(judgedBy) < 2 {
			return errors.New("one judges all")
		}
		return nil
	})
	wantSameJudgement(t, "forwarded", judgedBy[arm], judgedBy[x86])
	if judgedBy[arm].Timings.Forward <= 0 {
		t.Errorf("got %+v, want the time of the way to the peer", judgedBy[arm].Timings)
	}
	second.WaitHTTPOK("/v1/interlock?line=line-1&station=aoi&serial=" + p.Code)

	// Replay the stored frames on the x86 node. This checks that it can use image data produced by the Arm node.
	wider := inspection.WithBase(1, []byte(strings.Replace(recipe, "tolerance: 0.05", "tolerance: 0.06", 1)))
	dir := t.TempDir()
	testutil.NoError(t, os.CopyFS(dir, os.DirFS(first.Config.Recipes.Dir)))
	file := testutil.WriteFile(t, filepath.Join(dir, "housing.yaml"), wider)
	replay := exec.Command(packaged(t, x86, "assay"), "--addr", first.Addr(), "replay", file, "--since", "1h")
	testutil.WantText(
		t,
		testutil.MustRun(t, replay),
		fmt.Sprintf("Judged %d of %[1]d images. Changed verdicts: 0.", sent),
	)
	second.Stop()
}
