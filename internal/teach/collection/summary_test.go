package collection

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/models"
)

// newResult returns the result of a model that shrinks its frames to a quarter. The model makes no mistake, and the
// collection has just enough parts to need no advice.
func newResult() *result {
	m := &models.Model{}
	m.Manifest.Task = models.TaskAnomaly
	m.Manifest.Inputs = []models.Input{{Width: 100, Height: 100}}
	m.Manifest.Training.FrameSize = []int{400, 400}
	r := &result{taught: map[string]*models.Model{"": m}}
	r.version.Recipe = &inspection.Recipe{}
	for i := range 180 {
		im := image{source: thresholds.SourceHeldOut}
		im.item = inspection.TestItem{Part: fmt.Sprint(i), Kind: inspection.TestGood, Use: inspection.UseTeaching}
		im.Verdict = inspection.Pass
		if i < 30 {
			im.item.Kind = inspection.TestDefect
			im.item.Boxes = []inspection.Box{{X2: 12, Y2: 50}}
			im.Verdict = inspection.Review
		}
		r.images = append(r.images, im)
	}
	return r
}

func TestEachAdviceAppearsAndDisappears(t *testing.T) {
	inRegion := func(r *result, side float64) {
		r.taught = map[string]*models.Model{"t": r.taught[""]}
		area := inspection.Box{X2: side, Y2: side}
		r.images[0].kept.Draft = &inspection.Judgement{
			Regions: []inspection.RegionResult{{Tool: "t", Box: area, Crop: area}},
		}
	}
	for name, tc := range map[string]struct {
		change func(*result)
		want   string
	}{
		"enough of everything":   {func(*result) {}, ""},
		"149 taught parts":       {func(r *result) { r.images[40].item.Use = inspection.UseTesting }, "MORE_GOOD_PARTS"},
		"two images of one part": {func(r *result) { r.images[40].item.Part = "41" }, "MORE_GOOD_PARTS"},
		"a defect from the line": {func(r *result) { r.images[0].item.Result = "id" }, "MORE_BAD_PARTS"},
		"a thin defect":          {func(r *result) { r.images[0].item.Boxes[0].X2 = 11 }, "SMALLER_REGION"},
		"a large region":         {func(r *result) { inRegion(r, 500) }, "SMALLER_REGION"},
		"a small region":         {func(r *result) { inRegion(r, 300) }, ""},
		"an imported model":      {func(r *result) { *r = result{version: r.version, images: r.images[:9]} }, ""},
	} {
		r := newResult()
		tc.change(r)
		if got := r.summary().GetAdvice(); len(got) > 0 {
			t.Errorf("%s: got %v without a mistake", name, got)
		}
		r.images[1].Verdict = inspection.Pass
		if got := strings.ReplaceAll(fmt.Sprint(r.summary().GetAdvice()), "ADVICE_", ""); got != "["+tc.want+"]" {
			t.Errorf("%s: got %s, want [%s]", name, got, tc.want)
		}
	}
}

func TestAFalseCallOnTheGoodSideDoesNotFindABadPart(t *testing.T) {
	r := newResult()
	for i := range r.images {
		r.images[i].kept.Draft = &inspection.Judgement{}
	}
	r.images[0].Verdict = inspection.Pass
	r.images[40].item.Part = "0"
	r.images[40].Verdict = inspection.Review
	if n := r.summary().GetCounts()[0]; n.GetGood() != 149 || n.GetFlagged() != 0 || n.GetBad() != 30 ||
		n.GetMissed() != 1 {
		t.Errorf("got %v, want one missed part", n)
	}
}
