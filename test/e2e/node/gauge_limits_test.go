package node_test

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestClearingMarkedPlacesFreesNoOtherPlace(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t).Start()
	n.MustAssay("recipes", "apply", testutil.TempFile(t, "ring.yaml", typedScaleRecipe), "--reason", "new")
	line := newRingLine(n, "line-1")

	for burrs, want := range map[int]int{2: 2, 20: 20, 24: inspection.MaxPlaces + 1} {
		frame := line.frame(24)
		frame.Serial = fmt.Sprint("BURRS", burrs)
		frame.Image.Data = inspection.NewBuffer(nil, tooltest.Render(280, 280, func(x, y float64) float64 {
			outside := math.Hypot(x-140, y-140) - 120
			along := 120 * math.Remainder(math.Atan2(y-140, x-140), 2*math.Pi/float64(burrs))
			return tooltest.Backlit(min(outside, math.Hypot(outside, along)-3))
		}).Bytes)
		id := n.Judge(line.cam, frame).Answer.ID
		called := n.Result(id).Judgements[0].Called()
		if len(called) != want {
			t.Fatalf("%d burrs give %d defects, want %d", burrs, len(called), want)
		}
		last := called[want-1]
		if (last.Class == inspection.ClassMoreDefects && last.Box.W() == 280) != (burrs > inspection.MaxPlaces) {
			t.Errorf("the last defect of %d burrs is %+v", burrs, last)
		}
		for _, d := range called {
			if checkInterlock(n, frame.Serial, http.StatusOK, "PASS") == nil {
				t.Fatalf("%s passes before defect %d is cleared", frame.Serial, d.ID)
			}
			const format = `{"operator": "Li", "dispositions": [
				{"id": "%s-%d", "kind": "DISPOSITION_KIND_FALSE_CALL", "defectId": %[2]d, "revision": %d}]}`
			body := fmt.Sprintf(format, frame.Serial, d.ID, n.Result(id).Revision)
			n.MustCall("POST", "/v1/results/"+string(id)+"/dispositions", body, nil)
		}
		testutil.NoError(t, checkInterlock(n, frame.Serial, http.StatusOK, "PASS"))
	}
}

func TestUnequalAndOneSidedLimitsReachStatisticsAndConfirmation(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		limits, dfq, allowed string
		hasCp                bool
	}{
		{"min: 24, max: 24.5", "K2101/1 24\r\nK2110/1 24\r\nK2111/1 24.5\r\n", "0.05", true},
		{"max: 24.5", "K2101/1 24\r\nK2111/1 24.5\r\n", "0.03", false},
	} {
		t.Run(test.limits, func(t *testing.T) {
			n := testutil.NewNode(t)
			n.WriteRecipe("ring.yaml", strings.Replace(typedScaleRecipe, "tolerance: 0.15", test.limits, 1))
			first := newRingLine(n.Start(), "line-1")
			for i := range 20 {
				first.want(24.2+0.01*float64(i%5), "")
			}
			var charts assayv1.ListCharacteristicsResponse
			n.MustCall("GET", "/v1/characteristics", "", &charts)
			for _, c := range charts.GetCharacteristics() {
				if c.GetValue().GetName() == "diameter" && (c.GetCpk() < 1 || (c.Cp != nil) != test.hasCp) {
					t.Errorf("got %v, want Cpk, and Cp only with two limits", c)
				}
			}
			testutil.WantText(t, n.MustAssay("export", "values", "--format", "dfq", "--out", "-"), test.dfq)

			second := newRingLine(n, "line-2")
			second.pxPerMM = 10.03
			testutil.WantText(t, second.confirm(24.2), "may be off by "+test.allowed+" at most")
			second.pxPerMM = 10
			testutil.WantText(t, second.confirm(24.2), "known_part")
		})
	}
}
