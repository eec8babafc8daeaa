package gpu_test

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These are the IDs by which a node names its inference devices.
const (
	cpu = "cpu"
	gpu = "webgpu:0"
)

// These are the allowed differences between GPU and CPU results. They are 20 times stricter than the defaults for a
// model's self-test.
const (
	scoreTolerance = 0.001
	boxTolerancePx = 0.1
)

// part is a sample frame together with the expected outcome.
type part struct {
	frame inspection.Frame
	good  bool
}

// product is a function that installs a model and a recipe on a node, and returns sample parts to inspect with them.
type product func(n *testutil.Node) []part

// line is a node with one camera. Its GPU is lavapipe, a software implementation of Vulkan.
type line struct {
	*testutil.Node
	vulkan *vulkan
	parts  []part
	camera *camera.Stream
	sent   int
}

// newLine returns an unstarted node that runs all models on lavapipe, a software GPU. The inference timeout is long, so
// that a busy machine is not mistaken for a hung GPU.
func newLine(t *testing.T, products ...product) *line {
	t.Helper()
	l := &line{vulkan: newVulkan(t)}
	l.Node = testutil.NewChildNode(t, "models.providers=webgpu", "models.allow_software_adapters=true")
	l.Env = l.vulkan.env
	l.Config.Models.RunTimeout = testutil.LongBudget
	l.Config.Models.Dir = t.TempDir()
	l.Config.Recipes.Dir = t.TempDir()
	for _, add := range products {
		l.parts = append(l.parts, add(l.Node)...)
	}
	return l
}

func (l *line) start() *line {
	l.T.Helper()
	l.Start()
	waitLoaded(l.Node)
	l.camera = l.NewCamera("cam")
	return l
}

// waitLoaded waits longer than usual until a node is ready. On the software GPU, a model's self-test can take 15 s on
// an idle machine, and exceed testutil.Timeout on a busy machine.
func waitLoaded(n *testutil.Node) {
	n.T.Helper()
	poll.Within(n.T, testutil.LongBudget, "the models are loaded", func() error {
		if status := n.Status(); !status.GetReady() {
			return fmt.Errorf("not ready: %q", status.GetReasons())
		}
		return nil
	})
	n.WaitReady()
}

// send sends each part once, under a new serial.
func (l *line) send() []*camera.Ticket {
	l.T.Helper()
	var tickets []*camera.Ticket
	for _, p := range l.parts {
		l.sent++
		f := testutil.WithImage(p.frame, slices.Clone(testutil.ImageBytes(p.frame)))
		f.Serial = fmt.Sprint("PART-", l.sent)
		tickets = append(tickets, l.Send(l.camera, f))
	}
	return tickets
}

// wait waits for the frames that l.send sent, and returns their recorded judgements. It checks that the model judged
// every frame, and that exactly the good parts got PASS.
func (l *line) wait(tickets []*camera.Ticket) []inspection.Judgement {
	l.T.Helper()
	var judgements []inspection.Judgement
	for i, ticket := range tickets {
		p := l.parts[i]
		o := l.WaitAnswer(ticket)
		j := l.Result(o.Answer.ID).Judgements[0]
		if o.Source != inspection.SourceModel || (o.Verdict == inspection.Pass) != p.good {
			l.T.Fatalf("%s, good: %v: got %v by %v on %q, %s %s",
				p.frame.Recipe, p.good, o.Verdict, o.Source, j.Device, o.Reason, j.Detail)
		}
		if told := o.Answer.Judgement; told.Device != j.Device || o.Verdict != j.Verdict {
			l.T.Errorf("the camera was told %v on %q, the record has %v on %q",
				o.Verdict, told.Device, j.Verdict, j.Device)
		}
		judgements = append(judgements, j)
	}
	return judgements
}

// judgeOn inspects all sample parts, and fails the test unless inference ran on the given device.
func (l *line) judgeOn(device string) []inspection.Judgement {
	l.T.Helper()
	judgements := l.wait(l.send())
	if err := checkDevice(judgements, device); err != nil {
		l.T.Fatalf("%v; the warnings are %q", err, l.Status().GetWarnings())
	}
	return judgements
}

// fail injects a GPU fault while frames are in flight, and keeps sending frames until the CPU takes over. It returns
// the longest time that a frame waited for its verdict.
func (l *line) fail(f fault, want []inspection.Judgement) (pause time.Duration) {
	tickets := l.send()
	l.vulkan.inject(f)
	l.Process.Eventually("the CPU takes over", func() error {
		judgements := l.wait(tickets)
		compareJudgements(l.T, judgements, want)
		for _, o := range testutil.WaitSettled(l.T, tickets...) {
			pause = max(pause, o.Latency)
		}
		err := checkDevice(judgements, cpu)
		if !l.vulkan.wasHit() {
			err = errors.New("no call has met the fault")
		}
		if err != nil {
			tickets = l.send()
		}
		return err
	})
	return pause
}

// streamUntilOn sends all sample parts repeatedly until inference runs on the given device. It returns the judgements
// of the last round.
func (l *line) streamUntilOn(device string, want []inspection.Judgement) (judgements []inspection.Judgement) {
	l.T.Helper()
	l.Process.Eventually("the models run on "+device, func() error {
		judgements = l.wait(l.send())
		compareJudgements(l.T, judgements, want)
		return checkDevice(judgements, device)
	})
	return judgements
}

// checkDevice returns an error unless every judgement was computed on the given device. The exception is cpuOnlyModel,
// which must always run on the CPU.
func checkDevice(judgements []inspection.Judgement, device string) error {
	for _, j := range judgements {
		want := device
		if j.Model.Name == cpuOnlyModel {
			want = cpu
		}
		if j.Device != want {
			return fmt.Errorf("%s ran on %q, want %s", j.Model.Name, j.Device, want)
		}
	}
	return nil
}

// device returns the GPU's entry in the node's status.
func (l *line) device() *assayv1.Device {
	l.T.Helper()
	devices := l.Status().GetDevices()
	for _, d := range devices {
		if d.GetId() == gpu {
			return d
		}
	}
	l.T.Fatalf("the status has the devices %v, want %s", devices, gpu)
	return nil
}

// compareWithCPU inspects the product's sample parts on a GPU node and on a CPU node, and checks that the results
// match.
func compareWithCPU(t *testing.T, p product) {
	t.Helper()
	reference := newLine(t, p)
	reference.Set("models.providers=cpu")
	want := reference.start().judgeOn(cpu)
	if n := reference.vulkan.submits(); n > 0 {
		t.Errorf("the node for the CPU has submitted work to the device %d times", n)
	}

	l := newLine(t, p).start()
	before := l.vulkan.submits()
	got := l.judgeOn(gpu)
	if l.vulkan.submits() == before {
		t.Error("the results name the device, but no work has reached its driver")
	}
	d := l.device()
	if d.GetState() != assayv1.DeviceState_DEVICE_STATE_READY || !d.GetSoftware() {
		t.Errorf("got %v, want a software adapter that is ready", d)
	}
	if warnings := l.Status().GetWarnings(); testutil.AnyContains(warnings, gpu) {
		t.Errorf("got the warnings %q, want none about the device", warnings)
	}
	score, boxPx := compareJudgements(t, got, want)
	t.Logf("%s on %s: %d parts with the CPU's verdicts; scores differ by up to %.1g, boxes by %.1g px",
		got[0].Model.Name, d.GetName(), len(got), score, boxPx)
	l.Stop()
}

// compareJudgements checks that got and want have the same verdicts and defects, within the tolerances. It returns the
// largest differences in score and in box position.
func compareJudgements(t testing.TB, got, want []inspection.Judgement) (score, boxPx float64) {
	t.Helper()
	for i, w := range want {
		g := got[i]
		if g.Verdict != w.Verdict || len(g.Defects) != len(w.Defects) {
			t.Fatalf("part %d: got %v with %+v, want %v with %+v", i, g.Verdict, g.Defects, w.Verdict, w.Defects)
		}
		for _, d := range w.Defects {
			// Match defects by class and position, because two defects with almost equal scores may be listed in either
			// order.
			at := slices.IndexFunc(g.Defects, func(e inspection.Defect) bool {
				return e.Class == d.Class && boxDistance(e.Box, d.Box) <= boxTolerancePx
			})
			if at < 0 || !(math.Abs(g.Defects[at].Score-d.Score) <= scoreTolerance) {
				t.Fatalf("part %d: got %+v, want %+v among them", i, g.Defects, d)
			}
			score = max(score, math.Abs(g.Defects[at].Score-d.Score))
			boxPx = max(boxPx, boxDistance(g.Defects[at].Box, d.Box))
		}
	}
	return score, boxPx
}

func boxDistance(a, b inspection.Box) float64 {
	return max(math.Abs(a.X1-b.X1), math.Abs(a.Y1-b.Y1), math.Abs(a.X2-b.X2), math.Abs(a.Y2-b.Y2))
}

func newPart(recipe string, good bool, format inspection.ImageFormat, image []byte) part {
	return part{
		good: good,
		frame: inspection.Frame{
			Recipe: recipe,
			Image:  inspection.Image{Format: format, Data: inspection.NewBuffer(nil, image)},
		},
	}
}

// writeRecipe writes a recipe for the given model. The recipe is named after the model.
func writeRecipe(n *testutil.Node, model, classes string) {
	const text = "name: %s\nmodel: %[1]s\nbudget: %v\nfallback: REVIEW\nreport_at: 0.1\nclasses: %s\n"
	n.WriteRecipe(model+".yaml", fmt.Sprintf(text, model, testutil.LongBudget, classes))
}

// modelPath returns a path inside the folder of the model's version 1.
func modelPath(n *testutil.Node, model string, elem ...string) string {
	return filepath.Join(n.Config.Models.Dir, model, "1", filepath.Join(elem...))
}
