package node_test

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/pipeline"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const markedRecipe = `name: marked
budget: 1m
image: {size: [240, 120]}
views: [top, bottom]
regions:
  - {name: mark, view: top, tool: serial, box: [0, 0, 240, 120]}
  - {name: label, view: bottom, tool: label, box: [0, 0, 240, 120]}
tools:
  serial: {code: {format: datamatrix, pattern: '(?P<lot>L\d)-(?P<serial>PC\d)'}, sets: [serial, lot]}
  label: {code: {format: datamatrix, pattern: 'OK.*'}}
`

func TestCodesNameTheirParts(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t, func(c *config.Config) { c.Arming.Stations = []string{"line-1/armed"} })
	n.WriteRecipe("marked.yaml", markedRecipe)
	n.Start().WaitReady()
	judge := func(cam *camera.Stream, run, view string, texts ...string) inspection.Result {
		var marks []codetest.Mark
		for i, text := range texts {
			marks = append(marks, codetest.Mark{Text: text, X: float64(60 + 120*i), Y: 60, ModulePx: 4})
		}
		image := codetest.Raw(codetest.Draw(t, 240, 120, marks...))
		return n.Result(
			n.Judge(cam, inspection.Frame{Recipe: "marked", RunID: run, View: view, Image: image}).Answer.ID,
		)
	}

	cam := n.NewCamera("cam-1")
	judge(cam, "1", "bottom", "OK")
	if r := judge(cam, "1", "top", "L7-PC1"); r.Frame.Serial != "PC1" || r.Frame.Lot != "L7" {
		t.Errorf("got serial %q and lot %q, want PC1 and L7", r.Frame.Serial, r.Frame.Lot)
	}
	testutil.NoError(t, checkInterlock(n, "PC1", http.StatusOK, "PASS"))
	judge(cam, "2", "bottom", "BAD")
	judge(cam, "2", "top", "L7-PC2")
	testutil.NoError(t, checkInterlock(n, "PC2", http.StatusConflict, "view bottom is FAIL"))

	for class, texts := range map[string][]string{
		inspection.ClassCodeUnread:    nil,
		inspection.ClassCodeWrong:     {"L7-XX3"},
		inspection.ClassCodeAmbiguous: {"L7-PC3", "L7-PC4"},
	} {
		r := judge(cam, class, "top", texts...)
		called := r.Primary().Called()
		if r.Effective.Verdict != inspection.Fail || r.Frame.Serial != "" || len(called) != 1 ||
			called[0].Class != class || called[0].Region != "mark" {
			t.Errorf("%s: got %s with serial %q and %+v", class, r.Effective.Verdict, r.Frame.Serial, called)
		}
		_, body := n.Get("/v1/parts/" + string(r.ID) + "?details=true")
		link := "http://" + n.HTTPAddr() + "/#results?id=" + string(r.ID)
		if !strings.Contains(body, link) || !strings.Contains(body, class) {
			t.Errorf("%s: got %s, want the class and the link %s", class, body, link)
		}
	}
	if _, body := n.Get("/v1/parts/changes?cursor=0&details=true&verdict=PASS"); !strings.Contains(body, `"L7-PC`) {
		t.Errorf("got %s, want the codes of the parts that passed", body)
	}

	// Send one image with the codes of both PC1 and PC4. It could show either part, so PC1 must now be refused.
	judge(cam, "3", "top", "L7-PC1", "L7-PC4")
	testutil.NoError(t, checkInterlock(n, "PC1", http.StatusConflict, "an image with its code"))

	armed := n.NewCamera("cam-2", func(c *camera.StreamConfig) { c.Station = "armed" })
	for _, c := range []struct {
		announced, marked, want string
		verdict                 assayv1.Verdict
	}{
		{"PC5", "PC5", "PC5", assayv1.Verdict_VERDICT_PASS},
		{"", "PC6", "PC6", assayv1.Verdict_VERDICT_PASS},
		{"PC7", "PC8", "PC7", assayv1.Verdict_VERDICT_FAIL},
	} {
		request := &assayv1.ArmRequest{Line: "line-1", Station: "armed", Serial: c.announced}
		states, err := assayv1.NewStationServiceClient(n.Conn()).Arm(n.Context(), request)
		testutil.NoError(t, err)
		await := func(phase assayv1.ArmPhase) *assayv1.Part {
			for {
				state, err := states.Recv()
				if testutil.NoError(t, err); state.GetPhase() == phase {
					return state.GetPart()
				}
			}
		}
		await(assayv1.ArmPhase_ARM_PHASE_ARMED)
		judge(armed, "", "bottom", "OK"+c.marked)
		judge(armed, "", "top", "L7-"+c.marked)
		if p := await(assayv1.ArmPhase_ARM_PHASE_DECIDED); p.GetSerial() != c.want || p.GetVerdict() != c.verdict {
			t.Errorf("%+v: got %v", c, p)
		}
	}
}

// readRecipe returns a recipe that reads a serial number from a Data Matrix code, in a square image of the given size.
func readRecipe(size int) string {
	return fmt.Sprintf(`name: read
budget: 1m
image: {size: [%[1]d, %[1]d]}
regions: [{name: mark, tool: serial, box: [0, 0, %[1]d, %[1]d]}]
tools: {serial: {code: {format: datamatrix}, sets: serial}}
`, size)
}

func TestEveryInterlockWaitsForACode(t *testing.T) {
	t.Parallel()
	// Use a large image, so that the node is still reading its barcode when the test queries the interlock.
	const size = 1000
	db := pgtest.Database(t)
	a := joinCluster(testutil.NewNode(t), "a", db)
	a.WriteRecipe("read.yaml", readRecipe(size))
	a.Start().WaitReady()
	b := joinCluster(testutil.NewNode(t), "b", db, a).Start().WaitReady()
	waitMembers(t, b, "a")
	// Use a raw gRPC stream. With such a short deadline, the Go camera client would give its own fallback verdict
	// before the node received the frame.
	cam, err := assayv1.NewInspectionServiceClient(a.Conn()).Inspect(a.Context())
	testutil.NoError(t, err)
	hello := &assayv1.Hello{Line: "line-1", Station: "aoi", Camera: "cam-1", Session: "1", Recipe: "read"}
	testutil.NoError(t, cam.Send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}}))
	var f inspection.Frame
	measure := func(serial string, budget time.Duration) {
		f.Key.Seq++
		f.Budget = budget
		mark := codetest.Mark{Text: serial, X: size/2 + float64(f.Key.Seq), Y: size / 2, ModulePx: 12}
		f.Image = codetest.Raw(codetest.Draw(t, size, size, mark))
		frame := &assayv1.Frame{Header: proto.FromFrame(f), Image: testutil.ImageBytes(f)}
		testutil.NoError(t, cam.Send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: frame}}))
		for answered := false; !answered; {
			resp, err := cam.Recv()
			testutil.NoError(t, err)
			answered = resp.GetAnswer() != nil
		}
	}
	for _, serial := range []string{"PC1", "PC2", "PC3"} {
		measure(serial, time.Minute)
		testutil.Eventually(t, "the first run passes", func() error {
			return checkInterlock(b, serial, http.StatusOK, "PASS")
		})
		// The node gives up reading the barcode after IdentifyTimeout. If a busy machine makes the test take that long,
		// the assertion below is skipped.
		givenUp := time.Now().Add(pipeline.IdentifyTimeout)
		measure(serial, time.Millisecond)
		// The assertion below is also skipped after a one-second stall, because node b may by then consider node a
		// unreachable.
		unheard := time.Now().Add(time.Second)
		passes := checkInterlock(b, serial, http.StatusOK, "") == nil
		if now := time.Now(); passes && now.Before(givenUp) && now.Before(unheard) {
			t.Errorf("node b passes %s by its first run, after the camera has had a fallback for its second", serial)
		}
	}
}

func TestAPeerReadsAndComparesCodes(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	a.WriteRecipe("read.yaml", readRecipe(400))
	a.WaitRecipeReady("read")
	b.WaitRecipeReady("read")
	im := codetest.Draw(t, 400, 400, codetest.Mark{Text: "PC1", X: 200, Y: 200, ModulePx: 6})
	cam := a.NewCamera("cam-1")
	type outcome struct {
		serial  string
		verdict inspection.Verdict
	}
	seen := map[outcome]bool{}
	testutil.Eventually(t, "b judges frames with and without a serial", func() error {
		var tickets []*camera.Ticket
		for _, announced := range []string{"", "PC2", "PC2", "", "", "PC2", "PC2", ""} {
			tickets = append(tickets,
				a.Send(cam, inspection.Frame{Recipe: "read", Serial: announced, Image: codetest.Raw(im)}))
		}
		for _, ticket := range tickets {
			if r := a.Result(a.WaitAnswer(ticket).Answer.ID); r.Primary().Node == "b" {
				seen[outcome{r.Frame.Serial, r.Effective.Verdict}] = true
			}
		}
		if len(seen) != 2 || !seen[outcome{"PC1", inspection.Pass}] || !seen[outcome{"PC2", inspection.Fail}] {
			return fmt.Errorf("b's results are %v", seen)
		}
		return nil
	})
}

func TestAnExpiryBelongsToItsOrderAndLot(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	a.WriteRecipe("carton.yaml", `name: carton
budget: 1m
image: {size: [120, 120]}
keep: {pass: all}
regions: [{name: mark, tool: expiry, box: [0, 0, 120, 120]}]
tools: {expiry: {code: {format: datamatrix, pattern: '(?P<date>.{6})-.', date_from: job_order}}}
`)
	a.WaitRecipeReady("carton")
	b.WaitRecipeReady("carton")
	cam := a.NewCamera("cam-1")
	cases := []struct {
		ordered, lot, recorded string
		want                   inspection.Verdict
	}{
		{"2029-01-31", "", "2029-01-31", inspection.Pass},
		{"2029-02-28", "L1", "2029-02-28", inspection.Fail},
		{"2029-01-31", "L2", "", inspection.Undetermined},
		{"", "", "", inspection.Undetermined},
	}
	var passed inspection.ResultID
	for i, c := range cases {
		a.MustAssay("job", "--line", "line-1", "--station", "aoi", "--lot", "L1", "--expiry", c.ordered)
		im := codetest.Draw(t, 120, 120, codetest.Mark{Text: fmt.Sprint("290131-", i), X: 60, Y: 60, ModulePx: 5})
		id := a.Judge(cam, inspection.Frame{Recipe: "carton", Lot: c.lot, Image: codetest.Raw(im)}).Answer.ID
		a.WaitImageKept(id)
		passed = cmp.Or(passed, id)
		if r := b.Result(id); r.Effective.Verdict != c.want || r.Frame.Expiry != c.recorded {
			t.Errorf("%+v: got %v (%s) with the expiry %q", c, r.Effective.Verdict, r.Primary().Detail, r.Frame.Expiry)
		}
	}
	testutil.WantText(t, b.MustAssay("job", "--line", "line-1", "--station", "aoi"), "L1 (expires 2029-02-28)")

	r, images := replayOn(b, `{"recipe": "carton", "filter": {"lot": "L1"}, "by": "eve"}`)
	if r.GetReport().GetChanged() != 0 || len(images) != 3 {
		t.Errorf("got %v, want 3 images judged again with their recorded expiry, and no change", r.GetReport())
	}

	corrected := b.MustAssay("job", "--line", "line-1", "--station", "aoi", "--lot", "L1", "--expiry", "2029-03-31")
	testutil.WantText(t, corrected, "earlier expiry 2029-01-31. Parts that have passed with that date: 1.")
	testutil.Eventually(t, "the part is on hold", func() error {
		if got := a.Result(passed).Effective; got.Reason != inspection.ReasonContained {
			return fmt.Errorf("got %+v", got)
		}
		return nil
	})
	testutil.WantText(t, corrected, "assay containments undo c-")
	// The part's date has been corrected twice, because the third order returned to it.
	for _, id := range regexp.MustCompile(`c-[0-9a-f]{8}`).FindAllString(a.MustAssay("containments"), -1) {
		a.MustAssay("containments", "undo", id, "--reason", "the print is right")
	}
	if got := b.Result(passed).Effective; got.Verdict != inspection.Pass {
		t.Errorf("got %+v after the undo, want PASS", got)
	}
	hasAlarm := func() bool {
		_, alarms := a.Get("/v1/alarms")
		return strings.Contains(alarms, "L1/2029-01-31/1")
	}
	testutil.WaitFor(t, "the other node shows the alarm", hasAlarm)
	a.MustAssay("alarms", "ack", "--all")
	testutil.WaitFor(t, "acknowledging ends the alarm", func() bool { return !hasAlarm() })
}

func TestLinksFollowThePageURL(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t, func(c *config.Config) { c.Delivery.PageURL = "https://aoi.plant/assay" })
	n.WriteRecipe("marked.yaml", markedRecipe)
	n.Start().WaitReady()
	blank := inspection.Frame{Recipe: "marked", View: "top", Image: codetest.Raw(codetest.Draw(t, 240, 120))}
	id := string(n.Judge(n.NewCamera("cam-1"), blank).Answer.ID)
	_, body := n.Get("/v1/parts/" + id + "?details=true")
	if link := "https://aoi.plant/assay/#results?id=" + id; !strings.Contains(body, link) {
		t.Errorf("got %s, want the link %s", body, link)
	}
}
