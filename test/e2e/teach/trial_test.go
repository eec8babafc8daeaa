package teach_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const teachCover = "/v1/collections/cover/teach"

// formFile is a file to upload in a multipart form.
type formFile struct {
	field, name string
	data        []byte
}

// postForm posts a request and files as a multipart form, and decodes the response. If the node refuses the request,
// the error contains the node's message.
func (l line) postForm(path string, request, response pb.Message, files ...formFile) error {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	check(form.WriteField("request", protojson.Format(request)))
	for _, f := range files {
		must(must(form.CreateFormFile(f.field, f.name)).Write(f.data))
	}
	check(form.Close())
	req := must(http.NewRequestWithContext(l.Context(), http.MethodPost, "http://"+l.HTTPAddr()+path, &body))
	req.Header.Set("Content-Type", form.FormDataContentType())
	resp, err := http.DefaultClient.Do(req)
	check(err)
	defer resp.Body.Close()
	text := must(io.ReadAll(resp.Body))
	if resp.StatusCode != http.StatusOK {
		return errors.New(string(text))
	}
	return protojson.Unmarshal(text, response)
}

func TestRecipeIsCheckedTaughtAndTriedBeforeItIsSaved(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	template := formFile{"template", "housing.jpg", halfSize(assembly.Template())}
	part := func(number uint64, fault assembly.Fault) formFile {
		return formFile{"image", fmt.Sprint(number, ".jpg"), halfSize(assembly.New(number, fault))}
	}
	edited := &assayv1.EditedRecipe{Yaml: housingRecipe}
	checkWith := func(old, replacement string) *assayv1.CheckRecipeResponse {
		changed := pb.CloneOf(edited)
		changed.Yaml = strings.Replace(changed.Yaml, old, replacement, 1)
		resp := &assayv1.CheckRecipeResponse{}
		check(l.postForm("/v1/recipes/check", &assayv1.CheckRecipeRequest{Edited: changed}, resp, template))
		return resp
	}
	try := func(req *assayv1.TryImageRequest, files ...formFile) *assayv1.Judgement {
		resp := &assayv1.TryImageResponse{}
		check(l.postForm("/v1/try", req, resp, files...))
		return resp.GetJudgement()
	}

	if got := checkWith("2s", "soon").GetProblems(); len(got) != 1 || got[0].Line != 9 || got[0].Field != "budget" {
		t.Errorf("got %v, want the fault of budget in line 9", got)
	}
	if got := checkWith("", ""); len(got.Problems) > 0 || !slices.Equal(got.MissingModels, []string{"cover"}) {
		t.Errorf("got %v, want only the model to be missing", got)
	}
	unsaved := &assayv1.TryImageRequest{Edited: edited}
	wantError(t, l.postForm("/v1/try", unsaved, nil, template, part(9, assembly.Good)), "cover has no active version")

	files := [][]byte{part(6, assembly.Absent).data}
	for i := range uint64(6) {
		files = append(files, part(i, assembly.Good).data)
	}
	labels := []*assayv1.LabelledFile{{Name: "0"}, {Name: "1", Serial: "twice"}, {Name: "2", Serial: "twice"}}
	for i := range 4 {
		labels = append(labels, &assayv1.LabelledFile{Name: fmt.Sprint(3 + i)})
	}
	items := l.upload("cover", labels, files)
	foreign := &assayv1.EditedRecipe{Yaml: strings.Replace(housingRecipe, "model: cover", "model: pcb-pair", 1)}
	err := l.postForm(
		teachCover,
		&assayv1.TeachCollectionRequest{Edited: foreign, Tool: "screws", By: "a"},
		nil,
		template,
	)
	wantError(t, err, "was not made by teaching")
	taught := &assayv1.TeachCollectionResponse{}
	check(
		l.postForm(
			teachCover,
			&assayv1.TeachCollectionRequest{Edited: edited, NoDraft: true, By: "a"},
			taught,
			template,
		),
	)
	if crops := taught.GetImages(); len(crops) != 14 || crops[0].Learned ||
		!strings.Contains(crops[0].Detail, "located") {
		t.Fatalf("got %v, want two crops of each image, and those of the empty belt left out", crops)
	}
	if got := checkWith("", "").GetMissingModels(); len(got) != 1 {
		t.Errorf("got the missing models %v: teaching must activate nothing", got)
	}

	edited.Models = []string{"cover@" + taught.GetModel().GetVersion()}
	if got := checkWith("expect: 1", "expect: 2").GetProblems(); len(got) != 1 || got[0].Line != 0 {
		t.Errorf("got %v, want that this model cannot count", got)
	}
	j := try(unsaved, template, part(20, assembly.MissingScrew))
	var verdicts []string
	for _, g := range j.GetRegions() {
		verdicts = append(verdicts, g.GetVerdict().String())
	}
	got := strings.Join(verdicts, " ")
	if got != "VERDICT_PASS VERDICT_FAIL VERDICT_PASS" || j.GetCodes()[0].Text == "" {
		t.Errorf("got %s and %v, want only screw-r1c2 to fail, and the code", got, j.GetCodes())
	}
	if j := try(unsaved, template, formFile{"image", "a.txt", []byte("no image")}); j.GetReason() != "IMAGE" {
		t.Errorf("got %v, want UNDETERMINED for an unreadable image", j)
	}
	results := must(l.Results().ListResults(l.Context(), &assayv1.ListResultsRequest{
		Filter: &assayv1.ResultFilter{Simulated: assayv1.Simulated_SIMULATED_INCLUDE},
	})).GetResults()
	if len(results) > 0 {
		t.Errorf("got %d results, want nothing recorded", len(results))
	}

	saved := &assayv1.SaveDraftResponse{}
	draft := &assayv1.SaveDraftRequest{
		Recipes: []*assayv1.ApplyRecipeRequest{{Yaml: housingRecipe}},
		Models:  edited.Models,
		By:      "a",
	}
	check(l.postForm("/v1/drafts", draft, saved, template))
	must(assayv1.NewDraftServiceClient(l.Conn()).ReleaseDraft(l.Context(),
		&assayv1.ReleaseDraftRequest{Id: saved.GetDraft().GetId(), By: "a", Reason: "tried"}))
	onLine := l.send("", part(20, assembly.MissingScrew).data)
	again := try(&assayv1.TryImageRequest{Recipe: "cover", Result: string(onLine.ID)})
	for i, g := range onLine.Judgement.Regions {
		if a, b := j.Regions[i].Score, again.Regions[i].Score; max(a, b, g.Score)-min(a, b, g.Score) > 0.02 {
			t.Errorf("%s: got %g unsaved and %g from the record, want the line's %g", g.Name, a, b, g.Score)
		}
	}

	// Train again with a recipe that has no tools or regions. The model must then learn from the whole part.
	plain := &assayv1.TeachCollectionRequest{By: "a", Size: 128, Items: items[:4], Edited: &assayv1.EditedRecipe{
		Yaml: housingRecipe[:strings.Index(housingRecipe, "regions:")] +
			"model: cover\nclasses: {\"*\": {review_at: 0.5}}\nbudget: 2s\n",
	}}
	check(l.postForm(teachCover, plain, taught, template))
	testutil.WantText(t, strings.Join(taught.GetNotes(), " "), "was not given this time: 6, 5, 4")
	if taught.GetModel().GetVersion() != "2" || len(taught.GetImages()) != 4 {
		t.Errorf("got %v, want version 2, and one crop of each image", taught)
	}

	l.teachScrewsWithBadParts(template)

	url := fmt.Sprintf("http://%s/v1/templates/%x", l.HTTPAddr(), sha256.Sum256(template.data))
	resp, failure := http.DefaultClient.Do(must(http.NewRequestWithContext(l.Context(), http.MethodGet, url, nil)))
	check(failure)
	defer resp.Body.Close()
	if !bytes.Equal(must(io.ReadAll(resp.Body)), template.data) {
		t.Errorf("got %s, want the template", resp.Status)
	}
}

// teachScrewsWithBadParts tests training with two extra images of rotated parts that lack the screw "screw-r1c2". The
// collection must have an image of the empty belt, and six images of five good parts.
func (l line) teachScrewsWithBadParts(template formFile) {
	bad := assembly.New(20, assembly.MissingScrew)
	items := l.upload("cover",
		[]*assayv1.LabelledFile{{Name: "marked", Defective: true}, {Name: "unmarked", Defective: true}},
		[][]byte{halfSize(bad), halfSize(assembly.New(21, assembly.MissingScrew))})
	req := &assayv1.TeachCollectionRequest{
		Edited:  &assayv1.EditedRecipe{Yaml: housingRecipe},
		Tool:    "screws",
		By:      "a",
		Size:    128,
		DryRun:  true,
		NoDraft: true,
	}
	resp := &assayv1.TeachCollectionResponse{}
	check(l.postForm(teachCover, req, resp, template))
	seated := resp.GetImages()[14]
	missing := resp.GetImages()[15]
	bad.Scale = 0.5
	hole := bad.ToImage(inspection.Point{X: 748, Y: 312})
	if resp.GetModel() != nil || missing.GetScore() <= seated.GetScore() ||
		!inspection.BoxArea(proto.ToBox(missing.GetGuess())).Contains(hole) {
		l.t.Fatalf("got %v, want no version, and the best guess of image 7 around %v", resp, hole)
	}

	req.DryRun = false
	req.Job = "with boxes"
	const reach = 300 // Extend the marked box by this many pixels, so that it also covers the intact screw-r1c1.
	must(assayv1.NewTestSetServiceClient(l.Conn()).UpdateTestItems(l.Context(), &assayv1.UpdateTestItemsRequest{
		Name:     "cover",
		Items:    items[:1],
		SetBoxes: true,
		Boxes:    []*assayv1.Box{{X1: hole.X - reach, Y1: hole.Y - reach, X2: hole.X + reach, Y2: hole.Y + reach}},
		By:       "a",
	}))
	check(l.postForm(teachCover, req, resp, template))
	for _, crop := range resp.GetImages()[14:] {
		if crop.GetLearned() != (crop.GetName() == "marked/screw-r1c2") || crop.GetMisjudged() {
			l.t.Errorf("got %v, want only the marked region of the bad parts learned, and found", crop)
		}
	}
	if r := resp.GetReport(); r.GetBadParts() != 1 || r.GetFound() != 1 || r.GetBoxes() != 1 || r.GetGoodParts() != 5 {
		l.t.Errorf("got %v, want 1 of 1 bad parts found, 1 box, and 5 good parts in 6 images", r)
	}

	taught := resp.GetModel().GetVersion()
	req.NoDraft = false
	check(l.postForm(teachCover, req, resp, template))
	if resp.GetModel().GetVersion() != taught || resp.GetDraft() == "" {
		l.t.Errorf("got %v and the draft %q, want a draft of version %s", resp.GetModel(), resp.GetDraft(), taught)
	}
}
