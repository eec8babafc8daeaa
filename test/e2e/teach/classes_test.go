package teach_test

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// capsRecipe sorts two caps. All classes pass, so no verdict shows a wrong class.
const capsRecipe = `name: caps
image: {size: [128, 64]}
regions:
  - {name: left, tool: kind, box: [0, 0, 64, 64]}
  - {name: right, tool: kind, box: [64, 0, 128, 64]}
tools:
  kind:
    model: caps
    sort: [{name: red, number: 1, pass: true}, {name: blue, number: 2, pass: true}]
budget: 1m
`

// renderCaps draws part n with the caps of two class numbers. It returns the file and its labels.
func renderCaps(n int, left, right int32) (formFile, map[string]int32) {
	colours := []color.RGBA{{A: 255}, {200, 40, 40, 255}, {40, 60, 200, 255}, {40, 180, 60, 255}}
	im := image.NewRGBA(image.Rect(0, 0, 128, 64))
	draw.Draw(im, im.Rect, image.NewUniform(color.Gray{uint8(150 + 3*n)}), image.Point{}, draw.Src)
	for i, class := range []int32{left, right} {
		at := image.Rect(8, 8, 40, 40).Add(image.Pt(65*i+3*n, 5*(n%4)))
		draw.Draw(im, at, image.NewUniform(colours[class]), image.Point{}, draw.Src)
	}
	var file bytes.Buffer
	check(png.Encode(&file, im))
	name := fmt.Sprintf("%d-%d-%d.png", n, left, right)
	return formFile{"image", name, file.Bytes()}, map[string]int32{"left": left, "right": right}
}

// addCaps adds four parts for teaching, with the classes that the recipe `text` defines.
func (l line) addCaps(text string, left, right int32) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	check(form.WriteField("by", "eve"))
	check(form.WriteField("use", "teaching"))
	req := &assayv1.UpdateTestItemsRequest{
		Name: "caps",
		Use:  assayv1.ImageUse_IMAGE_USE_TEACHING,
		Yaml: text,
		By:   "eve",
	}
	for n := range 4 {
		var f formFile
		f, req.Classes = renderCaps(n, left, right)
		must(must(form.CreateFormFile("unlabelled", f.name)).Write(f.data))
		req.Items = append(req.Items, models.Checksums(f.data).SHA256[:32])
	}
	check(form.Close())
	url := "http://" + l.HTTPAddr() + "/v1/testsets/caps/files"
	upload := must(http.NewRequestWithContext(l.Context(), http.MethodPost, url, &body))
	upload.Header.Set("Content-Type", form.FormDataContentType())
	resp, err := http.DefaultClient.Do(upload)
	check(err)
	check(resp.Body.Close())
	must(assayv1.NewTestSetServiceClient(l.Conn()).UpdateTestItems(l.Context(), req))
}

// releaseCaps releases a recipe's text on top of the revision `base`.
func (l line) releaseCaps(text string, base int32, versions ...string) error {
	saved := &assayv1.SaveDraftResponse{}
	err := l.postForm("/v1/drafts", &assayv1.SaveDraftRequest{
		Recipes: []*assayv1.ApplyRecipeRequest{{Yaml: text, Base: base}},
		Models:  versions,
		By:      "eve",
		Reason:  "caps",
	}, saved)
	if err == nil {
		req := &assayv1.ReleaseDraftRequest{Id: saved.GetDraft().GetId(), By: "eve", Reason: "caps"}
		_, err = assayv1.NewDraftServiceClient(l.Conn()).ReleaseDraft(l.Context(), req)
	}
	return err
}

func (l line) teachCaps(text string) *assayv1.ClassReport {
	return must(
		assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(l.Context(), &assayv1.TeachCollectionRequest{
			Recipe:  "caps",
			Edited:  &assayv1.EditedRecipe{Yaml: text},
			Size:    128,
			NoDraft: true,
			By:      "eve",
		}),
	).GetClasses()
}

func (l line) createCaps() {
	l.addCaps(capsRecipe, 1, 2)
	l.teachCaps(capsRecipe)
	check(l.releaseCaps(capsRecipe, 0, "caps@1"))
}

func wantClass(t *testing.T, l line, recipe string, shown int32, want string) {
	t.Helper()
	file, _ := renderCaps(1, shown, 2)
	testutil.Eventually(t, "the left cap is "+want, func() error {
		resp := &assayv1.TryImageResponse{}
		if err := l.postForm("/v1/try", &assayv1.TryImageRequest{Recipe: recipe}, resp, file); err != nil {
			return err
		}
		if got := resp.GetJudgement().GetRegions()[0].GetValues()[0].GetText(); got != want {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}

func TestTeachingNamesARegionWithoutAnExampleOfAClassThatMustFailThere(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	text := strings.Replace(capsRecipe, "box: [0, 0, 64, 64]", "box: [0, 0, 64, 64], demand: red", 1)
	l.addCaps(text, 1, 2)
	if got := l.teachCaps(text).GetUnseen(); len(got) != 1 || got[0].GetClass() != "blue" ||
		fmt.Sprint(got[0].GetRegions()) != "[left]" {
		t.Errorf("got %v, want the class blue in the region left", got)
	}
	l.addCaps(text, 2, 1)
	if got := l.teachCaps(text).GetUnseen(); len(got) > 0 {
		t.Errorf("got %v, although both regions have shown both classes", got)
	}
}

func TestClassKeepsItsNumberAndItsImages(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	l.createCaps()
	swapped := strings.NewReplacer("left", "right", "right", "left").Replace(capsRecipe)
	wantError(t, l.releaseCaps(swapped, 1), "(left: red → blue)")
	wantError(t, l.releaseCaps(strings.Replace(capsRecipe, "number: 2", "number: 7", 1), 1), "keep the number 2")
	_, err := assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(t.Context(),
		&assayv1.TeachCollectionRequest{Recipe: "caps", By: "eve", Decisions: true})
	wantError(t, err, "only after an engineer has confirmed it")

	withGreen := strings.Replace(capsRecipe, "sort: [{name: red", "sort: [{name: green, number: 3}, {name: ruby", 1)
	l.addCaps(withGreen, 3, 0)
	if got := l.teachCaps(withGreen); len(got.GetExamples()) != 12 || got.GetExamples()[0].GetItem() == "" {
		t.Errorf("got %v, want the 12 labelled regions of the collection", got)
	}
	check(l.releaseCaps(withGreen, 1, "caps@2"))
	wantClass(t, l, "caps", 3, "green")
	wantClass(t, l, "caps", 1, "ruby")

	l.MustAssay("recipes", "restore", "caps", "--to", "1", "--reason", "no green caps")
	wantClass(t, l, "caps", 1, "red")
	wantError(t, l.releaseCaps(strings.Replace(withGreen, "green", "yellow", 1), 3), `the earlier class "green"`)
	l.MustCall("POST", "/v1/testsets/caps/remove", `{"by": "eve", "reason": "r"}`, &assayv1.RemoveTestSetResponse{})
	numbers := &assayv1.CheckRecipeResponse{}
	check(l.postForm("/v1/recipes/check", &assayv1.CheckRecipeRequest{ClassNumbersOf: "caps"}, numbers))
	if got := numbers.GetLastClassNumber(); got != 3 {
		t.Errorf("got the last number %d after the rollback, want 3", got)
	}
}

func TestClassifierTravelsInABackupAndAProductFile(t *testing.T) {
	t.Parallel()
	old := startLine(t)
	old.createCaps()
	old.addCaps("", 2, 0) // These images are neither good nor bad.
	backup := filepath.Join(t.TempDir(), "backup.tar.zst")
	assayd := func(l line, command string) {
		testutil.Run(t, testutil.Command(t, "assayd", command, backup, "--set", "node.data_dir="+l.DataPath()))
	}
	assayd(old, "backup")
	old.Stop()
	check(os.RemoveAll(old.DataPath()))
	l := newLine(t)
	assayd(l, "restore")
	l.Start().WaitReady()
	wantClass(t, l, "caps", 2, "blue")

	file := filepath.Join(t.TempDir(), "caps.zip")
	l.MustAssay("products", "export", "caps", "--test-set", "--out", file)
	imported := l.MustAssay("products", "import", file, "--name", "copy", "--reason", "second line")
	draft := regexp.MustCompile(`draft (\w{12})`).FindStringSubmatch(imported)[1]
	l.MustAssay("recipes", "release", draft, "--reason", "second line")
	wantClass(t, l, "copy", 1, "red")
	testutil.WantText(t, l.MustAssay("teach", "--name", "copy", "--grade", "standard"), "Each of the 12 examples")
}

func TestClusterSharesAClassifierAndItsLabels(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	member := func(name string, join ...string) line {
		l := newLine(t, func(c *config.Config) { c.Node.Name = name })
		l.UseDatabase(db)
		l.ListenCluster(join...)
		return l.start()
	}
	a := member("a")
	a.createCaps()
	b := member("b", a.ClusterAddr())
	wantClass(t, b, "caps", 1, "red")
	if got := b.teachCaps(capsRecipe).GetExamples(); len(got) != 8 {
		t.Errorf("got %v, want the 8 regions that were labelled on the other node", got)
	}
}
