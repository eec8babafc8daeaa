package teach_test

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"io/fs"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// writeCovers writes n rendered covers into a new subfolder of dir, and returns its path.
func writeCovers(dir, folder string, first, n int, kind parts.Defect) string {
	folder = filepath.Join(dir, folder)
	check(parts.Write(folder, first, slices.Repeat([]parts.Defect{kind}, n)))
	return folder
}

// noisyCopies writes n noisy images of one cover to a new folder, and returns its path. Every second image is shifted
// by a pixel. Each image repeats the top `rows` pixel rows of the scene, so with rows <= 40 it shows only the belt.
func noisyCopies(t *testing.T, n int, d parts.Defect, rows int) string {
	cover := must(parts.Draw(50, d))
	dir := t.TempDir()
	noise := rand.New(rand.NewPCG(1, 2))
	for i := range n {
		noisy := image.NewNRGBA(cover.Rect)
		for k := range noisy.Pix {
			if noisy.Pix[k] = cover.Pix[(k+i%2*4)%(rows*cover.Stride)]; k%4 < 3 {
				noisy.Pix[k] += uint8(noise.IntN(7))
			}
		}
		var file bytes.Buffer
		check(png.Encode(&file, noisy))
		testutil.WriteFile(t, filepath.Join(dir, fmt.Sprintf("copy-%d.png", i)), file.Bytes())
	}
	return dir
}

// teachLikeThePage makes the HTTP calls with which the page creates the product "cover" from the images in dir/good and
// dir/defect. It uploads them in the reverse order of their names, because a user may drop files in any order.
func (l line) teachLikeThePage(dir, settings string) *assayv1.TeachCollectionResponse {
	var items []string
	for _, file := range slices.Backward(must(filepath.Glob(filepath.Join(dir, "*/*.jpg")))) {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		check(form.WriteField("by", "eve"))
		check(form.WriteField("use", "teaching"))
		field := must(form.CreateFormFile(filepath.Base(filepath.Dir(file)), filepath.Base(file)))
		must(field.Write(testutil.ReadFile(l.t, file)))
		check(form.Close())
		answer := must(testutil.Request(l.Context(), http.MethodPost, "http://"+l.HTTPAddr()+"/v1/testsets/cover/files",
			http.Header{"Content-Type": {form.FormDataContentType()}}, body.String()))
		var added assayv1.AddTestFilesResponse
		check(protojson.Unmarshal([]byte(answer.Body), &added))
		items = append(items, added.GetAddition().GetItems()...)
	}
	// The page first shows the report, and repeats the job to get its draft.
	request := fmt.Sprintf(`"newProduct": {}, "by": "eve", "job": "j", "items": ["%s"], %s`,
		strings.Join(items, `", "`), settings)
	var made assayv1.TeachCollectionResponse
	for _, body := range []string{`{"noDraft": true, ` + request + "}", "{" + request + "}"} {
		answer := must(testutil.Request(l.t.Context(), http.MethodPost,
			"http://"+l.HTTPAddr()+"/v1/collections/cover/teach", nil, body))
		check(protojson.Unmarshal([]byte(answer.Body), &made))
	}
	l.MustCall("POST", "/v1/drafts/"+made.GetDraft()+"/release", `{"by": "eve", "reason": "new"}`,
		&assayv1.ReleaseDraftResponse{})
	return &made
}

func TestPageAndCommandLineTeachTheSameModel(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeCovers(dir, "good", 0, 12, parts.Good) // cover-000.jpg and so on
	writeCovers(dir, "defect", 300, 5, parts.MissingPlate)
	page, shell := startLine(t), startLine(t)
	onPage := page.teachLikeThePage(dir, `"grade": "standard", "size": 128, "cycleTime": "60s"`)
	printed := shell.Teach("--json", "--name=cover", "--grade=standard", "--size=128", "--cycle-time=1m", dir)
	first, _, _ := strings.Cut(printed, "\n")
	var inShell assayv1.TeachCollectionResponse
	check(protojson.Unmarshal([]byte(first), &inShell))

	// The graph scales its scores by the threshold, so equal graphs and recipes have equal thresholds.
	pageModels, shellModels := page.DownloadModels("cover"), shell.DownloadModels("cover")
	const graph = "cover/1/" + models.GraphFile
	if !bytes.Equal(must(fs.ReadFile(pageModels, graph)), must(fs.ReadFile(shellModels, graph))) {
		t.Error("the two models have different graphs")
	}
	if onPage.GetYaml() != inShell.GetYaml() {
		t.Errorf("the page has the recipe\n%s\nand the command line has\n%s", onPage.GetYaml(), inShell.GetYaml())
	}
	sameScore := func(a, b *assayv1.ScreenedImage) bool { return a.GetScore() == b.GetScore() }
	if len(inShell.GetImages()) != 17 || !slices.EqualFunc(onPage.GetImages(), inShell.GetImages(), sameScore) {
		t.Error("the 17 images do not have the same held-out scores")
	}
	m := must(models.ParseManifest("cover", must(fs.ReadFile(shellModels, "cover/1/"+models.ManifestFile))))
	if len(m.Golden.Images) == 0 || m.GoldenLacksGoodPart(m.CallsByDefault) {
		t.Errorf("got %+v, want a golden set with a good part", m.Golden)
	}
}

func TestCommandTeachesADraftAndThenTeachesAgainFromTheCollection(t *testing.T) {
	t.Parallel()
	backbone := testutil.TempFile(t, train.BackboneFile, graphtest.Backbone(t))
	l := startLine(t, func(c *config.Config) { c.Models.Dir = filepath.Dir(backbone) })
	dir := t.TempDir()
	good := writeCovers(dir, "good", 0, 4, parts.Good)
	wantRefusal := func(status int, want string, args ...string) {
		t.Helper()
		if _, errs, got := l.Assay(append([]string{"teach"}, args...)...); got != status {
			t.Errorf("%v: exit status %d, want %d: %s", args, got, status, errs)
		} else {
			testutil.WantText(t, errs, want)
		}
	}
	wantRefusal(2, "no product cover", "--name=cover")
	wantRefusal(1, "choose another name", "--name=steel", good)
	wantRefusal(1, "3", "--name=cover", filepath.Join(good, "cover-000.jpg"))

	// An attempt that is not released changes nothing, and the next attempt does not learn its images.
	abandoned := writeCovers(t.TempDir(), "good", 20, 3, parts.Good)
	testutil.WantText(t, l.MustAssay("teach", "--name=cover", "--size=128", abandoned),
		"has grade standard", "fewer than 20", "misses is unknown", "assay recipes release")
	wantRefusal(2, "no product cover", "--name=cover")
	testutil.WantText(t, l.Teach("--name=cover", "--grade=fine", "--size=128", "--align=none", good),
		"cover@2 has grade fine", "of 4 good parts", "cover@2 is active")
	wantRefusal(2, "only to a new product", "--name=cover", "--align=rigid")

	// An image that is moved from good/ to defect/ must no longer be learned as good.
	check(os.Mkdir(filepath.Join(dir, "defect"), 0o700))
	check(os.Rename(filepath.Join(good, "cover-003.jpg"), filepath.Join(dir, "defect/cover-003.jpg")))
	testutil.WantText(
		t,
		l.MustAssay("teach", "--name=cover", dir),
		"defect/cover-003.jpg was in the collection already",
		"cover@3 has grade fine",
		"of 6 good parts",
		"of 1 bad parts",
		"Before teaching",
		"After teaching",
	)
}

func TestDraftsOfOtherSizesAreComparedAndTeachingAgainKeepsTheSize(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	// The box makes the model's area a region, whose size would otherwise decide the model's input.
	l.Teach("--name=cover", "--size=128", "--box=0,0,256,256", writeCovers(t.TempDir(), "good", 0, 4, parts.Good))
	reserved := t.TempDir()
	writeCovers(reserved, "good", 10, 2, parts.Good)
	writeCovers(reserved, "defect", 20, 1, parts.MissingPlate)
	l.MustAssay("collection", "add", "cover", reserved, "--use", "testing")

	teachAgain := func(side int, flags ...string) (draftID string) {
		t.Helper()
		out := l.MustAssay(append([]string{"teach", "--name=cover"}, flags...)...)
		testutil.WantText(t, out, fmt.Sprintf("has grade standard, and sees images at %[1]d x %[1]d px", side))
		return regexp.MustCompile(`Draft (\w+) is saved`).FindStringSubmatch(out)[1]
	}
	small := teachAgain(128, "--cycle-time=1m")
	large := teachAgain(160, "--draft", teachAgain(160, "--size=160"))
	for _, id := range []string{small, large} {
		out := l.MustAssay("collection", "cover", "--draft", id)
		if !regexp.MustCompile(`test images +\d of 2 +\d of 1`).MatchString(out) {
			t.Errorf("draft %s: got %q, want the counts on the three test images", id, out)
		}
	}
}

func TestCommandNamesOutliersAndRepeatedParts(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	out := l.MustAssay("teach", "--name=cover", "--size=256", writeCovers(t.TempDir(), "good", 0, 10, parts.Good),
		"--good", noisyCopies(t, 3, parts.Good, 40), "--good", noisyCopies(t, 2, parts.MissingBolt, parts.Side))
	_, named, _ := strings.Cut(out, "were left out")
	named, _, _ = strings.Cut(named, "\n\n")
	if strings.Count(named, "copy-") != 5 || !strings.Contains(out, "of 10 good parts") ||
		strings.Contains(out, "would PASS") {
		t.Errorf("teach says %q, want the 5 copies left out and flagged, and 10 different parts learned", out)
	}
	out = l.MustAssay("teach", "--name=lid", "--size=256", noisyCopies(t, 6, parts.Good, parts.Side))
	_, named, _ = strings.Cut(out, "the same part as another image")
	if named, _, _ = strings.Cut(named, "\n\n"); strings.Count(named, "copy-") != 6 {
		t.Errorf("teach says %q, want a warning about all 6 images", out)
	}
}
