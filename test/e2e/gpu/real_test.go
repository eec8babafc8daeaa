//go:build acceptance

package gpu_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These are the allowed differences from the CPU's results on real images.
const (
	realScoreTolerance = 0.002
	realBoxTolerancePx = 1
)

// effort says on which provider TestRealImagesGiveTheVerdictsOfTheCPU runs, and how much work it gives that provider.
type effort struct {
	provider string
	software bool // software is true for lavapipe, on which the test also injects a fault.
	images   int  // images is the number of images of each product.
	cameras  int  // Each camera sends every image in every round, without waiting for answers.
}

// chosenEffort returns the effort for the card that $ASSAY_TEST_PROVIDER names, or else for lavapipe.
func chosenEffort() effort {
	if provider := os.Getenv("ASSAY_TEST_PROVIDER"); provider != "" {
		return effort{provider: provider, images: 16, cameras: 6}
	}
	return effort{provider: "webgpu", software: true, images: 2, cameras: 2}
}

// Several cameras keep many frames of several products in flight, so that batches and lanes mix them. The last
// product's model is loaded meanwhile. Every answer must be the one that the CPU gives for the same image.
func TestRealImagesGiveTheVerdictsOfTheCPU(t *testing.T) {
	e := chosenEffort()
	products := realProducts(t, e)
	parts := judgeOnCPU(t, products)
	late := products[len(products)-1]
	early := slices.DeleteFunc(slices.Clone(parts), func(p realPart) bool { return p.frame.Recipe == late.name })

	l := newRealLine(t, e, products)
	l.checkOnDevice(l.check(l.sendRound(early)))

	late.writeRecipe(l.Node)
	poll.Within(t, testutil.LongBudget, "the model is loaded in mid-run", func() error {
		l.checkOnDevice(l.check(l.sendRound(early)))
		found, err := assayv1.NewRecipeServiceClient(l.Conn()).
			GetRecipe(l.Context(), &assayv1.GetRecipeRequest{Name: late.name})
		if err == nil && !found.GetRecipe().GetReady() {
			err = errors.New(found.GetRecipe().GetMessage())
		}
		return err
	})
	l.checkOnDevice(l.check(l.sendRound(parts)))

	if e.software {
		l.surviveLoss(parts)
	}
	for _, c := range l.cameras {
		testutil.CloseCamera(t, c)
	}
	t.Logf("%d frames; the scores of each product differ from the CPU's by up to %v\n%s",
		l.sent, l.largestDifference, l.MustAssay("models"))
	l.Stop()
}

// realPart is a real image together with the CPU's judgement of it.
type realPart struct {
	frame inspection.Frame
	want  inspection.Judgement
}

// judgeOnCPU returns the frames of all products, with the judgements of a node that has no GPU.
func judgeOnCPU(t *testing.T, products []realProduct) (parts []realPart) {
	n := newRealNode(t, products)
	products[len(products)-1].writeRecipe(n)
	stream := n.Start().WaitReady().NewCamera("reference")
	for _, p := range products {
		var tickets []*camera.Ticket
		for i, f := range p.frames {
			tickets = append(tickets, n.Send(stream, withSerial(f, fmt.Sprint(p.name, "-", i))))
		}
		var own []realPart
		for i, ticket := range tickets {
			j := n.WaitAnswer(ticket).Answer.Judgement
			if j.Source != inspection.SourceModel {
				t.Fatalf("%s, image %d: the CPU did not judge it: %s %s", p.name, i, j.Reason, j.Detail)
			}
			own = append(own, realPart{p.frames[i], j})
		}
		checkDistinct(t, own)
		parts = append(parts, own...)
	}
	testutil.CloseCamera(t, stream)
	n.Stop()
	return parts
}

// checkDistinct checks that most of a product's frames have different judgements. The test could otherwise not notice
// that a frame got the answer of another.
func checkDistinct(t *testing.T, parts []realPart) {
	t.Helper()
	pairs, distinct := 0, 0
	for i, a := range parts {
		for _, b := range parts[:i] {
			pairs++
			if _, err := differenceOf(a.want, b.want); err != nil {
				distinct++
			}
		}
	}
	if 2*distinct <= pairs {
		t.Fatalf("%s: only %d of %d pairs of images have different judgements: choose other images",
			parts[0].frame.Recipe, distinct, pairs)
	}
}

// newRealNode returns an unstarted node that has the models of all products, and the recipes of all but the last.
func newRealNode(t *testing.T, products []realProduct) *testutil.Node {
	n := testutil.NewEmptyChildNode(t)
	n.Config.Models.Dir = t.TempDir()
	for i, p := range products {
		p.install(n)
		if i < len(products)-1 {
			p.writeRecipe(n)
		}
	}
	return n
}

func withSerial(f inspection.Frame, serial string) inspection.Frame {
	f = testutil.WithImage(f, slices.Clone(testutil.ImageBytes(f)))
	f.Serial = serial
	return f
}

// realLine is a node on the GPU under test, with several cameras.
type realLine struct {
	*testutil.Node
	provider string
	vulkan   *vulkan // vulkan is nil on a real card.
	cameras  []*camera.Stream
	sent     int
	// largestDifference is the largest difference from the CPU's scores so far, for each recipe.
	largestDifference map[string]float64
}

func newRealLine(t *testing.T, e effort, products []realProduct) *realLine {
	l := &realLine{Node: newRealNode(t, products), provider: e.provider, largestDifference: map[string]float64{}}
	l.Config.Models.Providers = []string{e.provider}
	if e.software {
		l.vulkan = newVulkan(t)
		l.Env = l.vulkan.env
		l.Config.Models.AllowSoftwareAdapters = true
		l.Config.Models.RunTimeout = testutil.LongBudget
	} else {
		// The node chooses its lanes and batch sizes by a profile, which a card gets ten times this long for.
		l.Config.Inference.Measure = 300 * time.Millisecond
	}
	l.Start()
	waitLoaded(l.Node)
	for i := range e.cameras {
		l.cameras = append(l.cameras, l.NewCamera(fmt.Sprint("cam", i)))
	}
	return l
}

// sentPart is a part whose frame is in flight.
type sentPart struct {
	realPart
	ticket *camera.Ticket
}

// sendRound lets each camera send all parts. Each camera begins with another part, so that neighbours in a batch
// differ.
func (l *realLine) sendRound(parts []realPart) (round []sentPart) {
	for i := range parts {
		for c, stream := range l.cameras {
			p := parts[(i+c)%len(parts)]
			l.sent++
			round = append(round, sentPart{p, l.Send(stream, withSerial(p.frame, fmt.Sprint("PART-", l.sent)))})
		}
	}
	return round
}

// check waits until each frame of a round is answered and recorded, and compares both with the CPU's judgement of that
// frame. It returns an error if a frame ran on another provider than the one under test.
func (l *realLine) check(round []sentPart) (elsewhere error) {
	l.T.Helper()
	for _, p := range round {
		o := l.WaitAnswer(p.ticket)
		recipe := p.frame.Recipe
		for _, j := range []inspection.Judgement{o.Answer.Judgement, l.Result(o.Answer.ID).Judgements[0]} {
			difference, err := differenceOf(j, p.want)
			if err != nil {
				l.T.Fatalf("%s, %s on %s: %v", recipe, o.Frame.Serial, j.Device, err)
			}
			l.largestDifference[recipe] = max(l.largestDifference[recipe], difference)
			if !strings.HasPrefix(j.Device, l.provider) {
				elsewhere = fmt.Errorf("%s ran on %s, want %s", recipe, j.Device, l.provider)
			}
		}
	}
	return elsewhere
}

// checkOnDevice fails the test if the result of check is an error.
func (l *realLine) checkOnDevice(elsewhere error) {
	l.T.Helper()
	if elsewhere != nil {
		l.T.Fatalf("%v; the warnings are %q", elsewhere, l.Status().GetWarnings())
	}
}

// surviveLoss loses the device while frames are in flight, and sends frames until all models are back on the device.
func (l *realLine) surviveLoss(parts []realPart) {
	round := l.sendRound(parts)
	l.vulkan.inject(lostInRun)
	if l.check(round) == nil || !l.vulkan.wasHit() {
		l.T.Fatal("the fault has moved no frame to the CPU")
	}
	l.vulkan.inject(noFault)
	poll.Within(l.T, testutil.LongBudget, "the models are back on the device", func() error {
		time.Sleep(time.Second) // Frames on the CPU would slow down the software adapter, which must load the models.
		return l.check(l.sendRound(parts))
	})
}

// differenceOf returns the largest difference between the scores of two judgements. It returns an error if they differ
// by more than the tolerances. A score within the tolerance of a threshold may fall on either side of that threshold.
func differenceOf(got, want inspection.Judgement) (largest float64, _ error) {
	isNear := func(d inspection.Defect, score float64) bool { return math.Abs(d.Score-score) <= realScoreTolerance }
	isBorderline := slices.ContainsFunc(want.Defects, func(d inspection.Defect) bool { return isNear(d, realRejectAt) })
	if got.Source != want.Source || got.Verdict != want.Verdict && !isBorderline {
		return 0, fmt.Errorf("got %v by %v (%s %s), want %v",
			got.Verdict, got.Source, got.Reason, got.Detail, want.Verdict)
	}
	for _, pair := range [][2][]inspection.Defect{{got.Defects, want.Defects}, {want.Defects, got.Defects}} {
		for _, d := range pair[0] {
			at := slices.IndexFunc(pair[1], func(e inspection.Defect) bool {
				return e.Class == d.Class && isNear(e, d.Score) && boxDistance(e.Box, d.Box) <= realBoxTolerancePx
			})
			if at >= 0 {
				largest = max(largest, math.Abs(pair[1][at].Score-d.Score))
			} else if !isNear(d, realReportAt) {
				return 0, fmt.Errorf("got the defects %+v, want %+v", got.Defects, want.Defects)
			}
		}
	}
	return largest, nil
}
