package node_test

import (
	"fmt"
	"image"
	"math"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func discRecipe(tolerance float64, masters string) string {
	return fmt.Sprintf(`name: disc
budget: %v
image: {size: [480, 360]}
keep: {pass: all}
regions: [{name: rim, tool: across, box: [0, 0, 480, 360]}]
tools:
  across: {gauge: {measure: diameter, object: dark, unit: mm, nominal: 24, tolerance: %g, max_deviation: 0.05,
                   caliper: {pick: strongest}, grey_outside: [0, 255], two_point_px: none, masters: [%s]}}
`, testutil.LongBudget, tolerance, masters)
}

// gaugeStation is a measuring station in a two-node cluster. The camera connects to node "a", and the engineer's
// commands go to node "b".
type gaugeStation struct {
	a, b   *testutil.Node
	cam    *camera.Stream
	placed float64
}

func newGaugeStation(t *testing.T) *gaugeStation {
	db := pgtest.Database(t)
	s := &gaugeStation{a: testutil.NewNode(t)}
	s.a.WriteRecipe("disc.yaml", discRecipe(0.05, ""))
	joinCluster(s.a, "a", db).Start().WaitRecipeReady("disc")
	s.b = joinCluster(testutil.NewNode(t), "b", db, s.a).Start()
	s.b.WaitRecipeReady("disc")
	waitMembers(t, s.b, "a")
	s.cam = s.a.NewCamera("top", func(c *camera.StreamConfig) {
		c.Recipe = "disc"
		c.DialOptions = append(c.DialOptions, reachOnly(s.a))
	})
	return s
}

func (s *gaugeStation) take(im *image.Gray) inspection.Result {
	f := inspection.Frame{Recipe: "disc", Sensor: "480x360+0+0", Image: codetest.Raw(im)}
	id := s.a.Judge(s.cam, f).Answer.ID
	s.a.WaitImageKept(id)
	return s.a.Result(id)
}

// disc sends an image of a disc with the given diameter, and returns the result. The disc's position changes with each
// call.
func (s *gaugeStation) disc(mm float64) inspection.Result {
	s.placed++
	at := 5 * math.Sin(s.placed)
	return s.take(tooltest.ThroughLens(func(x, y float64) float64 { return math.Hypot(x-at, y) - mm/2 }))
}

// until keeps sending images of a good disc until the result meets the condition. Tests use it to wait for a change to
// reach the camera's node.
func (s *gaugeStation) until(what string, holds func(inspection.Result) bool) (r inspection.Result) {
	s.a.T.Helper()
	testutil.WaitFor(s.a.T, what, func() bool {
		if r.ID != "" {
			// Pause between images, because a station in setup mode stores only one image per SetupImageEvery.
			time.Sleep(inspection.SetupImageEvery)
		}
		r = s.disc(24)
		return holds(r)
	})
	return r
}

func (s *gaugeStation) setUp() {
	s.b.MustAssay("stations", "setup", "line-1/aoi", "--reason", "gauging")
	s.until("setup mode", func(r inspection.Result) bool { return r.Frame.Simulated })
}

func (s *gaugeStation) calibrate(pitchMM float64) inspection.Result {
	var c assayv1.Calibration
	grid := s.take(tooltest.ThroughLens(tooltest.DotGrid))
	s.b.MustCall(
		"POST",
		"/v1/calibrations",
		fmt.Sprintf(`{"result": %q, "pitchMm": %g, "by": "Li"}`, grid.ID, pitchMM),
		&c,
	)
	return s.until("the calibration", func(r inspection.Result) bool { return r.Frame.Calibration == int(c.Revision) })
}

func TestFramesKeepTheirOwnCalibration(t *testing.T) {
	t.Parallel()
	s := newGaugeStation(t)
	testutil.WantText(t, s.disc(24).Primary().Detail, "region rim")
	grid := fmt.Sprintf(`{"result": %q, "pitchMm": 2, "by": "Li"}`, s.take(tooltest.ThroughLens(tooltest.DotGrid)).ID)
	if code := s.b.Call("POST", "/v1/calibrations", grid, nil); code != http.StatusConflict {
		t.Errorf("calibrating in production: got status %d, want 409", code)
	}
	s.setUp()
	master := s.calibrate(2)
	values := master.MeasuredRegions()[0].Values
	masters := fmt.Sprintf(
		"{size: 24, reading: %g, %v}",
		*values[len(values)-1].Number, // the reading in px
		master.Frame.Optics(),
	)
	s.a.WriteRecipe("disc.yaml", discRecipe(0.05, masters))
	s.until("the master", func(r inspection.Result) bool { return r.Primary().Recipe.Revision > 1 })
	s.b.MustAssay("stations", "live", "line-1/aoi", "--reason", "measured")
	s.until("production", func(r inspection.Result) bool { return r.Effective.Verdict == inspection.Pass })
	for mm, want := range map[float64]inspection.Verdict{23.96: inspection.Pass, 24.04: inspection.Pass, 24.06: inspection.Fail} {
		if j := s.disc(mm).Primary(); j.Verdict != want {
			t.Errorf("%g mm: got %v (%s), want %v", mm, j.Verdict, j.Detail, want)
		}
	}
	var charts assayv1.ListCharacteristicsResponse
	s.b.MustCall("GET", "/v1/characteristics?line=line-1", "", &charts)
	if c := charts.GetCharacteristics(); len(c) != 4 || c[0].Outside != 1 {
		t.Errorf("got the characteristics %v", c)
	}
	testutil.WantText(t, s.b.MustAssay("export", "values", "--format", "dfq", "--out", "-"), "K2111/1 24.05\r\n")

	s.setUp()
	wrongPitch := s.calibrate(2.02)
	testutil.WantText(t, wrongPitch.Primary().Detail, "calibration or sensor region has changed")
	_, refusal, _ := s.b.Assay("stations", "confirm", string(wrongPitch.ID), "--true", "rim=24")
	testutil.WantText(t, refusal, "measures diameter 24.2")
	_, refusal, _ = s.b.Assay("stations", "confirm", string(master.ID), "--true", "rim=24")
	testutil.WantText(t, refusal, "older than the camera's calibration")
	wider := testutil.TempFile(t, "disc.yaml", string(inspection.WithBase(2, []byte(discRecipe(0.1, masters)))))
	report := s.b.MustAssay("replay", wider, "--since", "1h")
	testutil.WantText(t, report, "Changed verdicts: 1.", "FAIL: 1 above_limit rim/diameter  PASS")
	testutil.WantText(t, s.b.MustAssay("audit"), "calibration.change")

	late := inspection.Frame{Recipe: "disc", Age: time.Hour}
	late.Image = codetest.Raw(tooltest.ThroughLens(tooltest.DotGrid))
	if got := s.a.Result(s.a.Judge(s.cam, late).Answer.ID).Frame.Calibration; got != 0 {
		t.Errorf("an image from before both calibrations got revision %d", got)
	}

	// Go back to a correct calibration, and confirm it with a disc of known size. That must be enough for parts to pass
	// again, without measuring a new offset for the gauge.
	s.b.MustAssay("stations", "confirm", string(s.calibrate(2).ID), "--true", "rim=24")
	s.until("the confirmation", func(r inspection.Result) bool { return r.Primary().Verdict == inspection.Pass })
}

func TestStudyKeepsOnlyNewImagesOfOneSystem(t *testing.T) {
	t.Parallel()
	s := newGaugeStation(t)
	product := s.disc(24)
	s.setUp()
	products := len(s.a.ListResults(inspection.Query{}))
	const plan = `{"kind": "STUDY_KIND_GRR", "region": "rim", "value": "diameter", "parts": 5, "trials": 2, "appraisers": ["Li"]}`
	first := s.calibrate(2)
	var study, unfinished assayv1.Study
	for _, into := range []*assayv1.Study{&study, &unfinished} {
		s.b.MustCall("POST", "/v1/studies", fmt.Sprintf(`{"plan": %s, "result": %q, "by": "Li"}`, plan, first.ID), into)
	}
	post := func(to *assayv1.Study, taken int32, r inspection.Result, want int) {
		t.Helper()
		body := fmt.Sprintf(`{"result": %q, "taken": %d, "by": "Li"}`, r.ID, taken)
		if code := s.b.Call("POST", "/v1/studies/"+to.Id+"/samples", body, nil); code != want {
			t.Fatalf("sample %d: got status %d, want %d", taken, code, want)
		}
	}
	older := s.disc(24)
	wrong := s.disc(25)
	post(&study, 0, first, http.StatusConflict)
	post(&study, 0, product, http.StatusConflict)
	post(&study, 0, wrong, http.StatusOK)
	post(&study, 0, wrong, http.StatusOK) // Repeat the request, as a client would after losing the response.
	post(&study, 1, wrong, http.StatusConflict)
	post(&study, 1, older, http.StatusConflict)
	post(&study, 0, s.disc(24), http.StatusPreconditionFailed)
	s.a.MustCall(
		"POST",
		"/v1/studies/"+study.Id+"/withdraw",
		fmt.Sprintf(`{"result": %q, "by": "Li"}`, wrong.ID),
		&study,
	)
	for i, sample := range study.Samples {
		post(&study, int32(i), s.disc(24+0.1*float64(sample.Part)), http.StatusOK)
	}
	post(&unfinished, 0, s.calibrate(2.001), http.StatusConflict)
	if got := len(s.a.ListResults(inspection.Query{})); got != products {
		t.Errorf("got %d results of products, want the %d from before the study", got, products)
	}

	testutil.CloseCamera(t, s.cam)
	s.a.Stop() // Stop the node that stores the original images. The study must still work.
	s.b.MustCall("GET", "/v1/studies/"+study.Id, "", &study)
	if f := study.GetReport().
		GetFigures(); math.Abs(f["pv"]-0.158) > 0.003 || f["grr"] > 0.005 ||
		len(study.Withdrawn) != 1 {
		t.Errorf("got %v with %d withdrawn samples", f, len(study.Withdrawn))
	}
	view := "/v1/studies/" + study.Id + "/samples/" + study.Samples[3].Result + "/view"
	if code, _ := s.b.Get(view); code != http.StatusOK {
		t.Errorf("the image of a sample: got status %d", code)
	}
	key := s.b.CreateKey(&assayv1.Key{Name: "other", Role: "engineer", Lines: []string{"L9"}}).Key
	const station = "?line=line-1&station=aoi"
	for _, path := range []string{"/v1/studies/" + study.Id, "/v1/studies" + station, "/v1/calibrations" + station} {
		_, own := s.b.Get(path)
		other := s.b.GetWithHeader(path, http.Header{"Authorization": {"Bearer " + key}})
		if !strings.Contains(own, "480x360") || strings.Contains(other.Body, "480x360") {
			t.Errorf("%s: an engineer of another line gets %s", path, other.Body)
		}
	}
}

func TestPrintIsVerifiedForTheDayOfCapture(t *testing.T) {
	t.Parallel()
	const zone = "Pacific/Kiritimati"
	n := testutil.NewNode(t, func(c *config.Config) { c.Stats.TimeZone = zone }).Start()
	apply := func(model string) (stderr string) {
		_, stderr, _ = n.Assay(
			"recipes",
			"apply",
			"--reason",
			"new",
			testutil.TempFile(t, "pack.yaml", fmt.Sprintf(`name: pack
budget: %v
image: {size: [400, 48]}
regions: [{name: print, tool: best-before, box: [0, 0, 400, 48]}]
tools: {best-before: {text: {expect: "{lot} EXP {date}", date_format: DD.MM.YY, offset_days: 7, model_dir: %q}}}
`, testutil.LongBudget, model)),
		)
		return stderr
	}
	testutil.WantText(t, apply(t.TempDir()), "no text model", "huggingface.co/PaddlePaddle")
	if refusal := apply(os.Getenv("ASSAY_TEST_TEXT_MODEL")); strings.Contains(refusal, "no text model") {
		t.Fatalf("%s\nrun scripts/text-model.sh", refusal)
	}
	n.WaitRecipeReady("pack")
	plant, err := time.LoadLocation(zone)
	testutil.NoError(t, err)
	// Choose a local time at which the UTC date is still the previous day.
	taken := time.Date(2024, 11, 3, 6, 0, 0, 0, plant)
	cam := n.NewCamera("top")
	for i, c := range []struct {
		line, lot string
		want      inspection.Verdict
	}{
		{"A4725 EXP 10.11.24", "A4725", inspection.Pass},
		{"A4725 EXP 09.11.24", "A4725", inspection.Fail},
		{"A4726 EXP 10.11.24", "A4725", inspection.Fail},
		{"", "A4725", inspection.Fail},
		{"EXP 10.11.24", "", inspection.Undetermined},
	} {
		im, err := parts.Print(c.line, 400, 48)
		testutil.NoError(t, err)
		f := inspection.Frame{
			Recipe: "pack",
			Serial: fmt.Sprint("P", i),
			Lot:    c.lot,
			Age:    time.Since(taken),
			Image:  codetest.Raw(im),
		}
		if j := n.Judge(cam, f).Answer.Judgement; j.Verdict != c.want {
			t.Errorf("%q: got %v (%s), want %v", c.line, j.Verdict, j.Detail, c.want)
		}
	}
	im, err := parts.Print("A4725 EXP 11.11.24", 400, 48)
	testutil.NoError(t, err)
	backlog := inspection.Frame{Recipe: "pack", Lot: "A4725", CapturedAt: taken, Image: codetest.Raw(im)}
	testutil.WantText(t, n.Judge(cam, backlog).Answer.Judgement.Detail, "the day of capture is in doubt")

	// Inspect the good part P0 again in setup mode, as a measurement study would. Its printed date was right when it
	// was first inspected, but fails today's check. That failure must not revoke its earlier PASS.
	n.MustAssay("stations", "setup", "line-1/aoi", "--reason", "a study")
	im, err = parts.Print("A4725 EXP 10.11.24", 400, 48)
	testutil.NoError(t, err)
	im.Pix[0]++
	again := inspection.Frame{Recipe: "pack", Lot: "A4725", Image: codetest.Raw(im)}
	testutil.WaitFor(t, "setup mode", func() bool {
		return n.Result(n.Judge(cam, testutil.WithImage(again, im.Pix)).Answer.ID).Frame.Simulated
	})
	again.Serial = "P0"
	testutil.WantText(t, n.Result(n.Judge(cam, again).Answer.ID).Primary().Detail, "wrong lot or date")
	n.MustAssay("stations", "live", "line-1/aoi", "--reason", "done")
	testutil.Eventually(
		t,
		"the part may still pass",
		func() error { return checkInterlock(n, "P0", http.StatusOK, "PASS") },
	)
}
