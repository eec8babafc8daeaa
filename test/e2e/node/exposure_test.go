package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func ringWithExposure(microseconds int) string {
	return typedScaleRecipe + fmt.Sprintf("camera_settings: {'*': {exposure_us: %d}}\n", microseconds)
}

// wantExposed sends an image of a good ring, as if taken with the given camera settings. It expects PASS if reason is
// empty, and otherwise a different verdict with that reason.
func (l *ringLine) wantExposed(settings inspection.CameraSettings, reason inspection.Reason) inspection.ResultID {
	l.T.Helper()
	f := l.frame(24)
	f.CameraSettings = settings
	answer := l.Judge(l.cam, f).Answer
	if j := answer.Judgement; j.Reason != reason || (j.Verdict == inspection.Pass) != (reason == "") {
		l.T.Fatalf("with %q: got %v %s (%s), want the reason %q", settings, j.Verdict, j.Reason, j.Detail, reason)
	}
	if reason != "" {
		l.WaitImageKept(answer.ID)
	}
	return answer.ID
}

// tryEdit tests an edited recipe on a stored image, without activating the recipe. The image must pass, even if it was
// taken with other camera settings.
func (l *ringLine) tryEdit(yaml string, id inspection.ResultID) {
	l.T.Helper()
	const form = "--b\r\nContent-Disposition: form-data; name=\"request\"\r\n\r\n" +
		`{"edited": {"yaml": %q}, "result": %q}` + "\r\n--b--\r\n"
	header := http.Header{"Content-Type": {"multipart/form-data; boundary=b"}}
	url := "http://" + l.HTTPAddr() + "/v1/try"
	resp, err := testutil.Request(l.Context(), http.MethodPost, url, header, fmt.Sprintf(form, yaml, id))
	testutil.NoError(l.T, err)
	testutil.WantText(l.T, resp.Body, "VERDICT_PASS")
}

func TestCameraSettingsOfARecipe(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.WriteRecipe("ring.yaml", ringWithExposure(800))
	n.Start().WaitRecipeReady("ring")
	connect := func(line string, change func(*camera.StreamConfig)) *ringLine {
		cam := n.ConnectCamera("top", change, func(c *camera.StreamConfig) {
			c.Line = line
			c.Recipe = ""
		})
		return &ringLine{Node: n, name: line, pxPerMM: 10, recipe: "ring", cam: cam}
	}
	order := func(line string) error {
		request := &assayv1.SetJobRequest{Line: line, Station: "aoi", Recipe: "ring", By: "mes"}
		_, err := assayv1.NewJobServiceClient(n.Conn()).SetJob(n.Context(), request)
		return err
	}
	isAdjusting := func() bool {
		_, body := n.Get("/v1/stations")
		return strings.Contains(body, "CAMERA_ADJUSTING")
	}

	var applied atomic.Pointer[inspection.CameraSettings]
	applied.Store(new(inspection.CameraSettings))
	l := connect("line-1", func(c *camera.StreamConfig) {
		c.Settings = func() inspection.CameraSettings { return *applied.Load() }
		c.AutoBrightness = func() bool { return true }
	})
	testutil.NoError(t, order(l.name))
	testutil.WaitFor(t, "the camera is told", func() bool { return l.cam.CameraSettings() == "exposure_us=800" })
	testutil.WaitFor(t, "the station waits for the camera", isAdjusting)
	applied.Store(new(l.cam.CameraSettings()))
	testutil.WaitFor(t, "the station is ready", func() bool { return !isAdjusting() })
	l.wantExposed("exposure_us=800", "")

	testutil.WaitFor(t, "the warning about the automatic mode", func() bool {
		status, _, _ := n.Assay("status")
		return strings.Contains(
			strings.Join(strings.Fields(status), " "),
			"line-1/aoi/top adjusts its exposure or gain",
		)
	})

	old := connect("line-2", func(*camera.StreamConfig) {})
	testutil.WantText(t, fmt.Sprint(order(old.name)), "camera top cannot be set")
	unmarked := old.wantExposed("", inspection.ReasonCameraSettings)
	// A camera that sends files has no settings to check, so it does not get ReasonCameraSettings. Like any new camera,
	// it gets ReasonUnconfirmed until it has measured a part of known size.
	connect("line-3", func(c *camera.StreamConfig) { c.Files = true }).wantExposed("", inspection.ReasonUnconfirmed)

	testutil.NoError(t, order("line-4"))
	connect("line-4", func(*camera.StreamConfig) {}).wantExposed("", inspection.ReasonCameraSettings)

	edit := ringWithExposure(900)
	apply := []string{"recipes", "apply", testutil.TempFile(t, "ring.yaml", edit), "--base=1", "--reason=darker parts"}
	const untried = "no image that was taken with these settings"
	l.tryEdit(edit, unmarked)
	_, refusal, _ := n.Assay(apply...)
	testutil.WantText(t, refusal, untried)
	l.tryEdit(edit, l.wantExposed("exposure_us=900", inspection.ReasonCameraSettings))
	if _, refusal, _ = n.Assay(apply...); strings.Contains(refusal, untried) {
		t.Errorf("after the trial the gate says: %s", refusal)
	}
	testutil.WantText(t, refusal, "until a known part confirms")
	testutil.WantText(t, refusal, "line-4/aoi/top")

	n.MustAssay(append(apply, "--override")...)
	testutil.WaitFor(t, "the release is sent", func() bool { return l.cam.CameraSettings() == "exposure_us=900" })
	stale := l.wantExposed("exposure_us=800", inspection.ReasonCameraSettings)
	_, refusal, _ = n.Assay("stations", "confirm", string(stale), "--true=rim=24")
	testutil.WantText(t, refusal, "taken with exposure_us=800")
	known := l.wantExposed("exposure_us=900", inspection.ReasonUnconfirmed)
	n.MustAssay("stations", "confirm", string(known), "--true=rim=24")
	l.wantExposed("exposure_us=900", "")
}
