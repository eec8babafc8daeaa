package teach_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (l line) scrap(id inspection.ResultID) {
	const body = `{"operator": "li", "kind": "DISPOSITION_KIND_JUDGED_BAD", "comment": "scrap",
		"results": [{"id": %q, "revision": %d, "shown": true}]}`
	l.MustCall("POST", "/v1/bulk-decisions/"+string(id), fmt.Sprintf(body, id, l.Result(id).Revision), nil)
}

func TestScrappedPartIsTaughtAsGoodOnNoPath(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	must(l.create(goodCovers(6), "size=128"))
	scrapped := l.inspect(20, parts.MissingPlate).ID
	l.WaitImageKept(scrapped)
	l.MustAssay("collection", "collect", "cover", string(scrapped), string(l.inspect(21, parts.Good).ID))
	l.scrap(scrapped)

	out := l.MustAssay("collection", "label", "cover", "--unlabelled", "--label", "good", "--use", "teaching")
	testutil.WantText(t, out, parts.Serial(20)+" stays without a label", "Changed images: 1.")
	l.uploadGood("other", goodCovers(3))
	collect := &assayv1.CollectImagesRequest{Recipe: "other", Results: []string{string(scrapped)}, By: "eve"}
	must(assayv1.NewCollectionServiceClient(l.Conn()).CollectImages(l.Context(), collect))
	_, err := assayv1.NewTestSetServiceClient(l.Conn()).UpdateTestItems(l.Context(), &assayv1.UpdateTestItemsRequest{
		Name:  "other",
		Items: collect.GetResults(),
		Truth: assayv1.Truth_TRUTH_GOOD,
		By:    "eve",
	})
	wantError(t, err, "an operator")
	l.addCovers("teaching", "good", parts.MissingPlate, 20)
	testutil.WantText(
		t,
		l.MustAssay("teach", "--name", "cover"),
		"an operator has judged the part bad: good/20.jpg",
	)
}

func TestNextReleaseNamesAnExclusion(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.WriteRecipe("boards.yaml", "release: {max_false_calls: 0%}\n"+testutil.BoardRecipe(testutil.Boards))
	camera := n.Start().WaitReady().NewCamera("cam")
	flagged := string(n.Judge(camera, n.BadBoard(inspection.FormatPNG)).Answer.ID)
	n.MustAssay("collection", "collect", "boards", flagged)
	n.MustAssay("collection", "label", "boards", flagged, "--label", "good")
	_, errs, _ := n.Assay("collection", "label", "boards", flagged, "--label", "bad")
	testutil.WantText(t, errs, "give a reason")
	const reason = "the track is really open"
	n.MustAssay("collection", "label", "boards", flagged, "--label", "bad", "--reason", reason)

	for i, threshold := range []string{"0.25", "0.26"} {
		_, errs, _ := n.Assay("collection", "threshold", "boards", "--review-at", threshold, "--reason", "stricter")
		id := regexp.MustCompile(`assay replay ([0-9a-f]{12})`).FindStringSubmatch(errs)[1]
		_, checked := n.Get("/v1/drafts/" + id + "/check")
		released := testutil.MustAssay(
			t,
			"recipes",
			"release",
			id,
			"--addr",
			n.ControlAddr(),
			"--override",
			"--reason=go",
		)
		audited := testutil.MustAssay(t, "audit", "--addr", n.ControlAddr(), "--action=recipe", "--limit=1", "--json")
		for _, text := range []string{checked, released, audited} {
			if strings.Contains(text, reason) != (i == 0) {
				t.Errorf("release %d: got %s, want the reason only in the first release", i+1, text)
			}
		}
	}
}
