package gpu_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The failpoint blindGPU gives a node a simulated GPU that misses a spot of the grey value badSpot. It agrees with the
// CPU on a good part and on noise, because both score lower.
const (
	blindGPU    = "gpu:blind"
	blindDevice = "simulated:0"
	goodSpot    = 30
	badSpot     = 245
)

// uncheckedLine is a node whose model has no golden set, so that only a part can expose a blind GPU.
type uncheckedLine struct {
	*testutil.Node
	product string // product is the recipe that the cameras name.
	sent    int
}

func newUncheckedLine(t *testing.T) *uncheckedLine {
	n := testutil.NewEmptyChildNode(t)
	n.Config.Models.RunTimeout = testutil.LongBudget
	n.Config.Models.Dir = t.TempDir()
	spot(n)
	manifest := models.WithoutSections([]byte(spotManifest), "golden")
	testutil.WriteFile(t, modelPath(n, spotModel, models.ManifestFile), manifest)
	n.WriteRecipe("spot.yaml", uncheckedRecipe(spotModel))
	return &uncheckedLine{Node: n, product: spotModel}
}

func uncheckedRecipe(name string) string {
	const recipe = "name: %s\nmodel: spot\nbudget: %v\nfallback: REVIEW\nclasses: {spot: {reject_at: 0.5}}\n" +
		"image: {refuse_repeated: false}\n"
	return fmt.Sprintf(recipe, name, testutil.LongBudget)
}

// send sends a part under a new serial.
func (l *uncheckedLine) send(cam *camera.Stream, spot byte) *camera.Ticket {
	l.sent++
	f := newPart(l.product, spot == goodSpot, inspection.FormatPNG, spotImage(l.Node, spot)).frame
	f.Serial = fmt.Sprint("PART-", l.sent)
	return l.Send(cam, f)
}

func (l *uncheckedLine) result(ticket *camera.Ticket) inspection.Result {
	l.T.Helper()
	return l.Result(l.WaitAnswer(ticket).Answer.ID)
}

func (l *uncheckedLine) wantJudged(
	cam *camera.Stream,
	spot byte,
	verdict inspection.Verdict,
	device string,
) inspection.Result {
	l.T.Helper()
	r := l.result(l.send(cam, spot))
	if j := r.Primary(); j.Verdict != verdict || j.Device != device {
		l.T.Fatalf("got %v on %q, want %v on %s; the warnings are %q",
			j.Verdict, j.Device, verdict, device, l.Status().GetWarnings())
	}
	return r
}

// waitInterlock waits until the interlock's answer for each part has the given text.
func (l *uncheckedLine) waitInterlock(text string, parts ...inspection.Result) {
	l.T.Helper()
	for _, r := range parts {
		l.Process.Eventually("the interlock's answer for "+r.Frame.Serial, func() error {
			status, body := l.Get("/v1/interlock?station=aoi&line=" + l.Line + "&serial=" + r.Frame.Serial)
			if !strings.Contains(body, text) || (status == http.StatusOK) != (text == mayPass) {
				return fmt.Errorf("got %d %s, want %q", status, body, text)
			}
			return nil
		})
	}
}

// These texts occur in the interlock's answers.
const (
	mayPass = "PASS"
	isHeld  = "a containment holds"
)

func (l *uncheckedLine) waitWarning(parts ...string) {
	l.T.Helper()
	l.Process.Eventually("the status warns", func() error {
		if warnings := l.Status().GetWarnings(); !testutil.AnyContains(warnings, parts...) {
			return fmt.Errorf("got %q, want %q", warnings, parts)
		}
		return nil
	})
}

func (l *uncheckedLine) containments() []*assayv1.Containment {
	var list assayv1.ListContainmentsResponse
	l.MustCall(http.MethodGet, "/v1/containments", "", &list)
	return list.GetContainments()
}

// exposeDevice sends bad parts until one fails. That may take several, because the CPU checks only a sample.
func (l *uncheckedLine) exposeDevice(cam *camera.Stream) {
	l.T.Helper()
	l.Process.Eventually("the CPU takes over", func() error {
		if r := l.result(l.send(cam, badSpot)); r.Primary().Verdict != inspection.Fail {
			return fmt.Errorf("the bad part is %v", r.Primary().Verdict)
		}
		return nil
	})
}

func (l *uncheckedLine) collectDefect() {
	folder := l.T.TempDir()
	testutil.WriteFile(l.T, filepath.Join(folder, "defect", "spot.png"), spotImage(l.Node, badSpot))
	l.MustAssay("collection", "add", spotModel, folder)
}

func TestPartsThatABlindDevicePassedAreHeld(t *testing.T) {
	t.Parallel()
	l := newUncheckedLine(t)
	l.StartWithFailpoint(blindGPU).WaitReady()
	cam, second := l.NewCamera("cam"), l.NewCamera("second")
	good := l.wantJudged(second, goodSpot, inspection.Pass, blindDevice)
	escaped := l.wantJudged(cam, badSpot, inspection.Pass, blindDevice)
	l.exposeDevice(cam)
	l.waitInterlock(isHeld, good, escaped)
	l.waitInterlock(mayPass, l.wantJudged(cam, goodSpot, inspection.Pass, cpu))
	id := l.containments()[0].GetId()
	l.waitWarning(id, blindDevice, "disagrees with the CPU")

	const decision = `{"operator": "Li", "dispositions": [
		{"id": "bad", "kind": "DISPOSITION_KIND_JUDGED_BAD", "revision": %d}]}`
	l.MustCall(http.MethodPost, "/v1/results/"+string(escaped.ID)+"/dispositions",
		fmt.Sprintf(decision, l.Result(escaped.ID).Revision), nil)
	l.MustAssay("containments", "undo", id, "--reason", "sorted by hand")
	l.waitInterlock(mayPass, good)

	l.Stop()
	l.StartWithFailpoint(blindGPU).WaitReady()
	l.wantJudged(cam, badSpot, inspection.Fail, cpu)
	l.waitWarning("runs on cpu", "disagrees with the CPU")
	l.waitInterlock(mayPass, good)
	l.waitInterlock("FAIL", escaped)
	if all := l.containments(); len(all) != 1 {
		t.Errorf("got %v, want only the containment that was undone", all)
	}
}

func TestBlindDevicePassesNoPartIfTheCollectionHasADefect(t *testing.T) {
	t.Parallel()
	l := newUncheckedLine(t)
	l.StartWithFailpoint("").WaitReady()
	l.collectDefect()
	l.Stop()

	l.StartWithFailpoint(blindGPU).WaitReady()
	cam := l.NewCamera("cam")
	l.wantJudged(cam, badSpot, inspection.Fail, cpu)
	l.waitInterlock(mayPass, l.wantJudged(cam, goodSpot, inspection.Pass, cpu))
	l.waitWarning("runs on cpu", "disagrees with the CPU on a defective part")
	if all := l.containments(); len(all) > 0 {
		t.Errorf("got %v, want no containment, because the device has judged nothing", all)
	}
}

func TestPartsFromBeforeAChangeoverAreHeldToo(t *testing.T) {
	t.Parallel()
	l := newUncheckedLine(t)
	l.WriteRecipe("next.yaml", uncheckedRecipe("next"))
	l.StartWithFailpoint(blindGPU).WaitReady()
	cam := l.NewCamera("cam")
	earlier := l.wantJudged(cam, goodSpot, inspection.Pass, blindDevice)
	l.product = "next"
	l.exposeDevice(cam)
	l.waitInterlock(isHeld, earlier)
	l.product = spotModel
	l.wantJudged(cam, badSpot, inspection.Fail, cpu)
}

// The restored node refuses the device before its first frame, so only the backup can tell it about unchecked parts.
func TestPartsFromBeforeARestoreAreHeldToo(t *testing.T) {
	t.Parallel()
	old := newUncheckedLine(t)
	old.StartWithFailpoint(blindGPU).WaitReady()
	earlier := old.wantJudged(old.NewCamera("cam"), goodSpot, inspection.Pass, blindDevice)
	file := filepath.Join(t.TempDir(), "backup.tar.zst")
	testutil.MustRun(t, testutil.Command(t, "assayd", "backup", file, "--set", "node.data_dir="+old.DataPath()))
	old.Stop()

	dir := "node.data_dir=" + testutil.ShortTempDir(t)
	testutil.MustRun(t, testutil.Command(t, "assayd", "restore", file, "--set", dir))
	l := &uncheckedLine{Node: testutil.NewEmptyChildNode(t, dir, "models.dir="), product: spotModel, sent: old.sent}
	l.Line = old.Line
	l.StartWithFailpoint("").WaitReady()
	l.collectDefect()
	l.Stop()
	l.StartWithFailpoint(blindGPU).WaitReady()
	l.waitInterlock("VERDICT_REVIEW", earlier) // The refusal itself names the restore, which an admin can lift.
	l.waitWarning("containment", blindDevice)
	l.wantJudged(l.NewCamera("cam"), badSpot, inspection.Fail, cpu)
}

func TestIntegrationForwardedPartsThatABlindDevicePassedAreHeld(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	join := func(name, failpoint string, seeds ...string) *uncheckedLine {
		l := newUncheckedLine(t)
		l.Config.Node.Name = name
		l.Config.Inference.Threads = 1
		l.UseDatabase(db)
		l.ListenCluster(seeds...)
		l.StartWithFailpoint(failpoint).WaitReady()
		return l
	}
	slow := join("slow", "sleep:40ms")
	blind := join("blind", blindGPU, slow.ClusterAddr())
	cam := slow.NewCamera("cam")
	var onCPU, onGPU []inspection.Result
	slow.Process.Eventually("the blind device has passed a forwarded part, and is exposed", func() error {
		var tickets []*camera.Ticket
		for _, spot := range slices.Repeat([]byte{goodSpot, badSpot}, 4) {
			tickets = append(tickets, slow.send(cam, spot))
		}
		for _, ticket := range tickets {
			if r := slow.result(ticket); r.Primary().Device == blindDevice {
				onGPU = append(onGPU, r)
			} else if r.Primary().Verdict == inspection.Pass {
				onCPU = append(onCPU, r)
			}
		}
		if len(onGPU) == 0 || len(blind.containments()) == 0 {
			return fmt.Errorf("it has judged %d parts", len(onGPU))
		}
		return nil
	})
	slow.waitInterlock(isHeld, onGPU...)
	slow.waitInterlock(mayPass, onCPU...)
	slow.waitWarning("containment", blindDevice+" of node blind")
}
