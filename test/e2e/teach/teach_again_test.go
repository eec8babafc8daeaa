package teach_test

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestDraggedThresholdIsSavedAsTheShareOfConfirmedPartsThatItFlags(t *testing.T) {
	t.Parallel()
	e := newEngineer(t, renderCover, "none")
	var files [][]byte
	for number := firstImages; number < 56; number++ {
		files = append(files, renderCover(number, false))
	}
	e.collectFromLine(files...)
	e.shoot(renderCover(100, true)) // Nobody decides this flagged part, so it must not count.
	// The collected images have not been tested yet.
	out := e.MustAssay("collection", "threshold", "cover", "--review-at", "0.505", "--reason", "fewer false calls")
	_, images := e.images("")
	flagged := 0.0
	for _, im := range images {
		if im.GetScore() >= 0.505 {
			flagged++
		}
	}
	share := fmt.Sprintf("%.4g", math.Ceil(1e4*flagged/56)/100)
	testutil.WantText(t, out, "review share of "+share+" %", "measured on 56 good parts")
	testutil.WantText(t, e.MustAssay("recipes", "cover"), "review_share: "+share+"%")
}

func TestTeachingAgainKeepsFailOrSaysThatItIsLost(t *testing.T) {
	t.Parallel()
	e := newEngineer(t, renderCover, "none")
	e.MustAssay("collection", "threshold", "cover", "--review-at", "0.51", "--reject-at", "0.51", "--reason", "no desk")
	testutil.WantText(t, e.teachAgain(), "% of good parts will FAIL")
	testutil.WantText(t, e.release(), "% of good parts will FAIL")
	if _, j := e.shoot(renderCover(100, true)); j.Verdict != inspection.Fail {
		t.Errorf("a bad part got %s, want FAIL", j.Verdict)
	}

	out := e.MustAssay(
		"collection",
		"threshold",
		"cover",
		"--review-at",
		"0.99",
		"--reject-at",
		"1",
		"--reason",
		"a desk",
	)
	testutil.WantText(t, out, "margin is not kept", "1 flagged parts that nobody has decided")
	_, images := e.images("")
	e.MustAssay("collection", "label", "cover", images["0.jpg"].GetItem().GetId(), "--label", "bad")
	testutil.WantText(t, e.MustAssay("collection", "cover"), "missed", "changed since they were taught: 1")
	testutil.WantText(t, e.teachAgain(), "loses reject_at 1")
	testutil.WantText(t, e.release(), "loses reject_at 1")
	if summary, _ := e.images(""); summary.GetRelabelled() != 0 {
		t.Errorf("got %v, want no further request to teach again", summary)
	}
}

func TestTeachingAgainOffersWiderLimitsForRefusedGoodImages(t *testing.T) {
	t.Parallel()
	e := newEngineer(t, renderTablet, "silhouette")
	var files [][]byte
	for i := range 3 {
		files = append(files, softer(renderTablet(10+i, false)), smaller(renderTablet(20+i, false)))
	}
	e.collectFromLine(files...)
	// Only its size tells this bad part from a good one. The trailing byte gives the file an identity of its own.
	e.upload("testing", "defect", append(slices.Clone(files[1]), 0))
	e.upload("testing", "defect", softer(renderTablet(30, true)))
	taught := e.teachAgain()
	testutil.WantText(t, taught, "image.min_sharpness can be widened", "reference.length_px can be widened",
		"Bad images that would then pass: 1 (defect/12.jpg)")
	if summary, _ := e.images(e.draft); summary.GetRefusedGood() != 6 {
		t.Errorf("got %v, want six good images refused until the engineer accepts the offer", summary)
	}

	command := strings.Fields(regexp.MustCompile(`assay (collection widen .*)`).FindStringSubmatch(taught)[1])
	_, err := assayv1.NewCollectionServiceClient(e.Conn()).WidenLimits(e.Context(), &assayv1.WidenLimitsRequest{
		Recipe: "cover",
		Draft:  e.draft,
		By:     "eve",
		Keep:   []string{"reference.length_px"},
		Accept: command[len(command)-1],
	})
	wantError(t, err, "changed since that offer")
	e.draft = draftIn(e.MustAssay(command...))
	e.release()
	e.checkResults()
	if summary, _ := e.images(""); summary.GetRefusedGood() != 0 {
		t.Errorf("got %v, want every good image judged", summary)
	}
}
