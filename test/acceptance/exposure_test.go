//go:build acceptance && linux

package acceptance_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/genicam/gvtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/genicamtest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// exposedProducts maps each product to its camera settings and to the expected mean brightness of its images. Checking
// the brightness proves that the exposure was really applied. For the Aravis fake camera, mean = 127 * (1 +
// log10(exposure / 10,000 us)), and the default exposure is 10,000 us.
var exposedProducts = map[string]struct {
	settings string
	mean     float64
}{
	"dark":   {"camera_settings: {'*': {exposure_us: 2000}}", 38},
	"bright": {"camera_settings: {'*': {exposure_us: 6000}}", 98},
	"plain":  {"", 127},
}

// exposedRecipe accepts the brightness of all three exposure times in the test. So if a wrongly exposed frame is
// refused, it was the check of the camera settings that caught it.
const exposedRecipe = `name: %s
budget: 1m
image: {size: [256, 32], refuse_repeated: false}
regions: [{name: all, tool: light, box: [0, 0, 256, 32]}]
tools: {light: {brightness: {min: 10, max: 200}}}
%s
`

func TestAcceptanceExposureFollowsTheProduct(t *testing.T) {
	if !gvtest.Isolate(t) {
		return
	}
	n := testutil.NewEmptyChildNode(t)
	for name, product := range exposedProducts {
		n.WriteRecipe(name+".yaml", fmt.Sprintf(exposedRecipe, name, product.settings))
	}
	n.Start().WaitReady()
	genicamtest.StartFakeCamera(t, "-r", "0")
	agent := testutil.NewCameraAgent(t, fmt.Sprintf(
		"nodes: [%q]\nline: l\nstation: s\ncameras: {top: {genicam: {device: %s, region: 256x32, rate: 50}}}",
		n.GRPCAddr(), genicamtest.FakeCamera))

	lot := 0
	order := func(recipe string) {
		lot++
		request := &assayv1.SetJobRequest{Line: "l", Station: "s", Recipe: recipe, Lot: fmt.Sprint(lot), By: "mes"}
		_, err := assayv1.NewJobServiceClient(n.Conn()).SetJob(n.Context(), request)
		testutil.NoError(t, err)
	}
	produce := func() {
		passed := inspection.Query{Lot: fmt.Sprint(lot), Verdicts: []inspection.Verdict{inspection.Pass}}
		testutil.WaitFor(t, "parts of lot "+passed.Lot+" pass", func() bool { return len(n.ListResults(passed)) >= 5 })
	}
	order("dark")
	first := testutil.StartProcess(t, testutil.Command(t, "assay", "cameras", "run", "-c", agent.ConfigFile))
	produce()
	var times []time.Duration
	for i := range 50 {
		began := time.Now()
		order([]string{"bright", "dark"}[i%2])
		testutil.WaitFor(t, "the camera has the settings", func() bool {
			_, body := n.Get("/v1/stations")
			return !strings.Contains(body, "CAMERA_")
		})
		times = append(times, time.Since(began).Round(time.Millisecond))
		produce()
	}
	slices.Sort(times)
	t.Logf("from the job order to a ready station: median %v, longest %v", times[25], times[49])

	// Killing the agent leaves the camera at the last recipe's exposure. The recipe "plain" sets no exposure, so the
	// restarted agent must restore the default.
	first.Kill()
	order("plain")
	agent.Start()
	produce()
	checkExposures(t, n.ListResults(inspection.Query{}))
}

func checkExposures(t *testing.T, results []inspection.Result) {
	var judged, wrong, refused int
	for _, r := range results {
		switch j := r.Primary(); {
		case j.Reason == inspection.ReasonCameraSettings:
			refused++
		case j.Source == inspection.SourceModel:
			judged++
			if math.Abs(j.Facts.Mean-exposedProducts[j.Recipe.Name].mean) > 5 {
				wrong++
				t.Logf("frame %d of product %s has the mean %.1f", r.Frame.Key.Seq, j.Recipe.Name, j.Facts.Mean)
			}
		}
	}
	t.Logf("%d frames: %d judged, %d of them with a wrong exposure; %d UNDETERMINED because of their settings",
		len(results), judged, wrong, refused)
	if wrong > 0 || judged < 250 || refused == 0 {
		t.Error("want no wrong exposure among at least 250 judged frames, and frames during a changeover")
	}
}
