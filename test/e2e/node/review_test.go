//go:build gocv_specific_modules

package node_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ask reads JSON of the API into a message.
func (h *testNode) ask(path string, into pb.Message) {
	h.t.Helper()
	status, _, body := h.Get(path, nil)
	if err := protojson.Unmarshal(body, into); err != nil || status != 200 {
		h.t.Fatalf("%s: got %d %s, %v", path, status, body, err)
	}
}

// say posts dispositions on a result.
func (h *testNode) say(id string, words ...string) *assayv1.Result {
	h.t.Helper()
	body := `{"operator": "Li Wei", "dispositions": [` + strings.Join(words, ", ") + `]}`
	req, err := http.NewRequestWithContext(
		h.ctx(),
		http.MethodPost,
		"http://"+h.HTTPAddr()+"/v1/results/"+id+"/dispositions",
		strings.NewReader(body),
	)
	if err != nil {
		h.t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		h.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		h.t.Fatal(err)
	}
	var said assayv1.RecordDispositionsResponse
	if err := protojson.Unmarshal(answer, &said); err != nil || resp.StatusCode != 200 {
		h.t.Fatalf("%s: got %d %s, %v", body, resp.StatusCode, answer, err)
	}
	return said.Result
}

// A board that failed is reviewed by HTTP alone, as the page does: it is found, seen beside its template, decided
// defect by defect, taken back, and decided again.
func TestABoardIsReviewedOverHTTP(t *testing.T) {
	h := open(t, nil)
	s := h.camera("cam-1", nil)
	h.judge(s, h.board(h.good(), inspection.FormatPNG))
	h.judge(s, h.board(h.bad(), inspection.FormatPNG))
	var page assayv1.ListResultsResponse
	h.ask("/v1/results?open=true", &page)
	if page.TotalSize != 1 || len(page.Results) != 1 ||
		page.Results[0].Effective.Verdict != assayv1.Verdict_VERDICT_FAIL {
		t.Fatalf("%d are open, want the board that failed: %v", page.TotalSize, page.Results)
	}
	r := page.Results[0]

	// Its template outlasts the revision.
	h.WriteRecipe("boards.yaml", edited("0.48"))
	h.inForce(2)
	j := r.Judgements[0]
	path := fmt.Sprintf("/v1/recipes/%s/revisions/%d", j.Recipe.Name, j.Recipe.Revision)
	var recipe assayv1.GetRecipeResponse
	h.ask(path, &recipe)
	if recipe.Recipe.Ref.Digest != j.Recipe.Digest || recipe.Recipe.Classes["*"].GetRejectAt() != 0.49 {
		t.Errorf("got %v, want the recipe that judged", recipe.Recipe)
	}
	for _, revision := range []string{path, strings.Replace(path, "revisions/1", "revisions/2", 1)} {
		status, header, body := h.Get(revision+"/references/"+r.Frame.Reference, nil)
		if status != 200 || header.Get("Content-Type") != "image/png" || len(body) == 0 {
			t.Errorf("%s: the template is %d with %d bytes, %v", revision, status, len(body), header)
		}
	}

	var words []string
	first := int32(0)
	for _, d := range j.Defects {
		if d.Called {
			if first == 0 {
				first = d.Id
			}
			words = append(
				words,
				fmt.Sprintf(`{"id": "d%d", "kind": "DISPOSITION_KIND_FALSE_CALL", "defect_id": %d}`, d.Id, d.Id),
			)
		}
	}
	if got := h.say(r.Id, words[1:]...); got.Effective.Verdict != assayv1.Verdict_VERDICT_FAIL {
		t.Errorf("one defect has no word: got %v, want FAIL", got.Effective)
	}
	for range 2 { // the second time as after a cut line
		if got := h.say(
			r.Id,
			words...); got.Effective.Verdict != assayv1.Verdict_VERDICT_PASS ||
			len(got.Dispositions) != len(words) {
			t.Errorf(
				"all defects are false calls: got %v by %d words, want PASS by %d",
				got.Effective,
				len(got.Dispositions),
				len(words),
			)
		}
	}
	if h.ask("/v1/results?open=true", &page); page.TotalSize != 0 || len(page.Results) != 0 {
		t.Errorf("%d are open, want none", page.TotalSize)
	}
	undo := fmt.Sprintf(`{"id": "u", "kind": "DISPOSITION_KIND_WITHDRAWN", "withdrawnId": "d%d"}`, first)
	if got := h.say(r.Id, undo); got.Effective.Verdict != assayv1.Verdict_VERDICT_FAIL {
		t.Errorf("a word is taken back: got %v, want FAIL", got.Effective)
	}
	if h.ask("/v1/results?open=true", &page); page.TotalSize != 1 {
		t.Errorf("%d are open, want the board again", page.TotalSize)
	}
	if got := h.say(
		r.Id,
		`{"id": "g", "kind": "DISPOSITION_KIND_JUDGED_GOOD"}`,
	); got.Effective.Verdict != assayv1.Verdict_VERDICT_PASS {
		t.Errorf("the whole board is good: got %v, want PASS", got.Effective)
	}
	if status, _, body := h.Get(
		"/",
		http.Header{"Accept": {"text/html"}},
	); !strings.Contains(string(body), "scripts/web.sh") &&
		status != 200 {
		t.Errorf("/ gives %d %s, want the page or how to build it", status, body)
	}
}
