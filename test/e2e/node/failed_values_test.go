package node_test

import (
	"fmt"
	"image"
	"math"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func ringRecipe(tolerance float64) string {
	return fmt.Sprintf(`name: ring
budget: %v
image: {size: [160, 160], min_mean: 100}
px_per_mm: 5
keep: {pass: all}
regions: [{name: rim, tool: across, box: [0, 0, 160, 160]}, {name: whole, tool: light, box: [0, 0, 160, 160]}]
tools:
  light: {brightness: {min: 10}} # Unlike a gauge, this tool records its value in a refused image too.
  across: {gauge: {measure: diameter, object: dark, unit: mm, nominal: 24, tolerance: %g, max_deviation: 0.3,
                   caliper: {pick: strongest}, grey_outside: [0, 255], two_point_px: none}}
`, testutil.LongBudget, tolerance)
}

// ringFrame returns a frame that shows a dark disc, `mm` millimetres in diameter, on a background with the grey level
// `ground`. A speck of dust with radius dustPx lies on the disc's edge.
func ringFrame(serial string, mm, dustPx, ground float64) inspection.Frame {
	im := image.NewGray(image.Rect(0, 0, 160, 160))
	for i := range im.Pix {
		x := float64(i%160 - 80)
		y := float64(i/160 - 80)
		outside := min(math.Hypot(x, y)-2.5*mm, math.Hypot(x-2.5*mm, y)-dustPx)
		im.Pix[i] = byte(20 + (ground-20)*(1+math.Erf(outside))/2)
	}
	return inspection.Frame{Recipe: "ring", Serial: serial, Image: codetest.Raw(im)}
}

// Two faulty measurements on one part must count as separate defects. The test uses a ring that is both dusty and 0.3
// mm too large. At first only the dust is found, because the recipe's tolerance is mistyped as 0.5 mm instead of 0.05
// mm.
func TestValuesAreToldApartAndPartsCountOnce(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t).Start()
	apply := func(base int, tolerance float64) (stderr string) {
		text := ringRecipe(tolerance)
		if base > 0 {
			text = string(inspection.WithBase(base, []byte(text)))
		}
		_, stderr, _ = n.Assay("recipes", "apply", testutil.TempFile(t, "ring.yaml", text), "--reason", "tolerance")
		return stderr
	}
	decide := func(id inspection.ResultID, judgement int, kind string) {
		const format = `{"operator": "Li", "dispositions": [
			{"id": "%s", "kind": "DISPOSITION_KIND_%[1]s", "judgement": %d, "defectId": %d, "revision": %d}]}`
		r := n.Result(id)
		body := fmt.Sprintf(format, kind, judgement, r.Judgements[judgement].Called()[0].ID, r.Revision)
		n.MustCall("POST", "/v1/results/"+string(id)+"/dispositions", body, nil)
	}
	apply(0, 0.5)
	n.WaitRecipeReady("ring")
	cam := n.NewCamera("top")
	n.Judge(cam, ringFrame("DARK", 24, 0, 120))
	for i := range 3 {
		n.WaitImageKept(n.Judge(cam, ringFrame("GOOD", 24, 0, 220+float64(i))).Answer.ID)
	}
	dusty := n.Judge(cam, ringFrame("DUST", 24.3, 5, 220)).Answer.ID
	n.WaitImageKept(dusty)

	var charts assayv1.ListCharacteristicsResponse
	n.MustCall("GET", "/v1/characteristics", "", &charts)
	dfq := n.MustAssay("export", "values", "--format", "dfq", "--out", "-")
	if charts.GetCharacteristics()[0].GetCount() != 2 || strings.Count(dfq, "K0001/1 ") != 2 {
		t.Errorf("got %v and\n%s\nwant one value each of GOOD and DUST", &charts, dfq)
	}
	testutil.WantText(t, n.MustAssay("export", "values", "--serial", "DARK", "--out", "-"), ",true,,,\n")
	testutil.WantText(t, n.MustAssay("export", "defects", "--out", "-"), ",deviation,", ",mm,,0.3,,,,\n")
	testutil.WantText(t, n.MustAssay("results", string(dusty)), "above_limit deviation")
	var part assayv1.GetPartResponse
	n.MustCall("GET", "/v1/parts/"+string(dusty)+"?details=true", "", &part)
	if got := part.GetPart().GetDetails().GetDefects(); len(got) != 1 || got[0].GetValue().GetName() != "deviation" {
		t.Fatalf("the part's message has the defects %v, want the deviation", got)
	}

	decide(dusty, 0, "FALSE_CALL")
	apply(1, 0.05)
	plan := n.MustAssay("replay", "ring", "--contain", "--since", "1h")
	id := regexp.MustCompile(`c-[0-9a-f]{8}`).FindString(plan)
	n.MustAssay("containments", "apply", id, "--unjudged", "--reason", "too large")
	testutil.WaitFor(t, "the oversize is held", func() bool {
		return n.Result(dusty).Effective.Reason == inspection.ReasonContained
	})
	testutil.Eventually(t, "the good ring passes", func() error {
		return checkInterlock(n, "GOOD", http.StatusOK, "PASS")
	})

	// Confirm that the dusty ring is oversize, and then try to widen the tolerance to 0.5 again. The gate must block
	// this because the oversize would go undetected, even though the ring would still fail for its dust.
	decide(dusty, 1, "REAL")
	testutil.WantText(t, apply(2, 0.5), "would pass 1 confirmed defect")
}
