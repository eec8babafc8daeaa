package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// recordDispositions posts a dispositions (as JSON) on a result, and returns the updated result.
func recordDispositions(n *testutil.Node, id string, dispositions ...string) *assayv1.Result {
	n.T.Helper()
	body := `{"operator": "Li Wei", "dispositions": [` + strings.Join(dispositions, ", ") + `]}`
	var resp assayv1.RecordDispositionsResponse
	n.MustCall(http.MethodPost, "/v1/results/"+id+"/dispositions", body, &resp)
	return resp.Result
}

// The test reviews a failed board over HTTP, as the web console does. It finds the result, fetches the image and its
// template, and decides on each defect. It then withdraws a disposition and decides again.
func TestBoardIsReviewedOverHTTP(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	s := n.NewCamera("cam-1")
	n.Judge(s, n.GoodBoard(inspection.FormatPNG))
	n.Judge(s, n.BadBoard(inspection.FormatPNG))
	var page assayv1.ListResultsResponse
	n.MustCall("GET", "/v1/results?open=true", "", &page)
	if page.TotalSize != 1 || len(page.Results) != 1 ||
		page.Results[0].Effective.Verdict != assayv1.Verdict_VERDICT_FAIL {
		t.Fatalf("%d are open, want the board that failed: %v", page.TotalSize, page.Results)
	}
	r := page.Results[0]

	// The result's template must stay available after the recipe changes.
	n.WriteRecipe("boards.yaml", editedRecipe("0.48"))
	waitRevisionActive(n, 2)
	j := r.Judgements[0]
	path := fmt.Sprintf("/v1/recipes/%s/revisions/%d", j.Recipe.Name, j.Recipe.Revision)
	var recipe assayv1.GetRecipeResponse
	n.MustCall("GET", path, "", &recipe)
	if recipe.Recipe.Ref.Digest != j.Recipe.Digest || recipe.Recipe.Classes["*"].GetRejectAt() != 0.49 {
		t.Errorf("got %v, want the recipe that judged", recipe.Recipe)
	}
	for _, revision := range []string{path, strings.Replace(path, "revisions/1", "revisions/2", 1)} {
		resp := n.GetWithHeader(revision+"/references/"+r.Frame.Reference, nil)
		if resp.Status != 200 || resp.Header.Get("Content-Type") != "image/png" || resp.Body == "" {
			t.Errorf("%s: the template is %d with %d bytes, %v", revision, resp.Status, len(resp.Body), resp.Header)
		}
	}

	var dispositions []string
	first := int32(0)
	for _, d := range j.Defects {
		if d.Called {
			if first == 0 {
				first = d.Id
			}
			dispositions = append(dispositions,
				fmt.Sprintf(`{"id": "d%d", "kind": "DISPOSITION_KIND_FALSE_CALL", "defect_id": %d}`, d.Id, d.Id))
		}
	}
	if got := recordDispositions(n, r.Id, dispositions[1:]...); got.Effective.Verdict != assayv1.Verdict_VERDICT_FAIL {
		t.Errorf("one defect has no disposition: got %v, want FAIL", got.Effective)
	}
	for range 2 { // The second request simulates a retry, and must add nothing.
		got := recordDispositions(n, r.Id, dispositions...)
		if got.Effective.Verdict != assayv1.Verdict_VERDICT_PASS || len(got.Dispositions) != len(dispositions) {
			t.Errorf("all defects are false calls: got %v by %d dispositions, want PASS by %d",
				got.Effective, len(got.Dispositions), len(dispositions))
		}
	}
	if n.MustCall("GET", "/v1/results?open=true", "", &page); page.TotalSize != 0 || len(page.Results) != 0 {
		t.Errorf("%d are open, want none", page.TotalSize)
	}
	undo := fmt.Sprintf(`{"id": "u", "kind": "DISPOSITION_KIND_WITHDRAWN", "withdrawnId": "d%d"}`, first)
	if got := recordDispositions(n, r.Id, undo); got.Effective.Verdict != assayv1.Verdict_VERDICT_FAIL {
		t.Errorf("a disposition is withdrawn: got %v, want FAIL", got.Effective)
	}
	if n.MustCall("GET", "/v1/results?open=true", "", &page); page.TotalSize != 1 {
		t.Errorf("%d are open, want the board again", page.TotalSize)
	}
	got := recordDispositions(n, r.Id, `{"id": "g", "kind": "DISPOSITION_KIND_JUDGED_GOOD"}`)
	if got.Effective.Verdict != assayv1.Verdict_VERDICT_PASS {
		t.Errorf("the whole board is good: got %v, want PASS", got.Effective)
	}
	resp := n.GetWithHeader("/", http.Header{"Accept": {"text/html"}})
	if resp.Status != 200 && !strings.Contains(resp.Body, "scripts/web.sh") {
		t.Errorf("/ gives %d %s, want the page or how to build it", resp.Status, resp.Body)
	}
}
