package teach_test

import (
	"bytes"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"image/png"
	"io"
	"mime/multipart"
	"net/http"
	"path/filepath"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// withAlpha makes image/png write an alpha channel, although every pixel is opaque.
type withAlpha struct{ image.Image }

func (withAlpha) Opaque() bool { return false }

// writeFormats writes six good parts in four formats into the subfolder "good" of a new folder.
func writeFormats(t *testing.T) (dir string, files [][]byte) {
	dir = t.TempDir()
	for i, extension := range []string{"bmp", "tif", "png", "jpg", "bmp", "tif"} {
		p := assembly.New(uint64(i), assembly.Good)
		p.Angle = 0
		photo := must(jpeg.Decode(bytes.NewReader(halfSize(p))))
		im := image.NewRGBA(photo.Bounds())
		draw.Draw(im, im.Rect, photo, image.Point{}, draw.Src)
		var file bytes.Buffer
		switch extension {
		case "bmp":
			check(bmp.Encode(&file, im))
		case "tif":
			check(tiff.Encode(&file, im, nil))
		case "png":
			check(png.Encode(&file, withAlpha{im}))
		default:
			check(jpeg.Encode(&file, im, &jpeg.Options{Quality: 100}))
		}
		testutil.WriteFile(t, filepath.Join(dir, "good", fmt.Sprint(i, ".", extension)), file.Bytes())
		files = append(files, file.Bytes())
	}
	return dir, files
}

// postFile uploads one file, and returns the body of a response with the wanted status.
func (l line) postFile(path, field string, file []byte, want int) []byte {
	l.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	check(form.WriteField("by", "eve"))
	must(must(form.CreateFormFile(field, "upload")).Write(file))
	check(form.Close())
	req := must(http.NewRequestWithContext(l.Context(), http.MethodPost, "http://"+l.HTTPAddr()+path, &body))
	req.Header.Set("Content-Type", form.FormDataContentType())
	resp, err := http.DefaultClient.Do(req)
	check(err)
	defer resp.Body.Close()
	answer := must(io.ReadAll(resp.Body))
	if resp.StatusCode != want {
		l.t.Fatalf("%s: got %d, %.200s; want %d", path, resp.StatusCode, answer, want)
	}
	return answer
}

// wantOneIdentity sends the taught files on every path, and checks that no copy counts as a new image.
func (l line) wantOneIdentity(dir string, files [][]byte) {
	l.t.Helper()
	for _, file := range files {
		l.postFile("/v1/testsets/cover/files", "good", file, http.StatusOK)
	}
	_, uploaded := l.images("")
	l.MustAssay("collection", "add", "cover", dir)
	if _, all := l.images(""); len(all) != len(uploaded) {
		l.t.Errorf("the command line has added %d images that the page had uploaded", len(all)-len(uploaded))
	}
	l.Assay("stream", "--recipe", "cover", "--budget", "10m", filepath.Join(dir, "good"))
	collect := []string{"collection", "collect", "cover"}
	for _, r := range l.ListResults(inspection.Query{}) {
		collect = append(collect, string(r.ID))
	}
	l.MustAssay(collect...)
	var got assayv1.GetCollectionResponse
	l.MustCall("GET", "/v1/collections/cover", "", &got)
	copies := map[string]int{}
	for _, im := range got.GetImages() {
		copies[im.GetPart()]++
		source := im.GetSource()
		if source != assayv1.ScoreSource_SCORE_SOURCE_HELD_OUT && source != assayv1.ScoreSource_SCORE_SOURCE_LEARNED {
			l.t.Errorf("a taught image counts as %s: %v", source, im.GetItem())
		}
	}
	if len(copies) != len(files) || len(got.GetImages()) != 2*len(files) {
		l.t.Errorf("got the parts %v, want one file and one result for each of %d", copies, len(files))
	}
}

func TestUploadsAreConvertedAsFramesAre(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	dir, files := writeFormats(t)
	must(l.create(files, "size=128"))
	l.wantOneIdentity(dir, files)

	try := func(file []byte) *assayv1.Judgement {
		var resp assayv1.TryImageResponse
		check(l.postForm("/v1/try", &assayv1.TryImageRequest{Recipe: "cover"}, &resp, formFile{"image", "a", file}))
		return resp.GetJudgement()
	}
	if j := try(files[1]); j.GetVerdict() != assayv1.Verdict_VERDICT_PASS {
		t.Errorf("a taught TIFF: got %v", j)
	}
	shown := l.postFile("/v1/images/png", "image", files[0], http.StatusOK)
	var again bytes.Buffer
	check(bmp.Encode(&again, must(png.Decode(bytes.NewReader(shown)))))
	_, stored := l.images("")
	_, ofItem := l.Get("/v1/testsets/cover/items/" + stored["0.jpg"].GetItem().GetId() + "/png")
	if !bytes.Equal(again.Bytes(), files[0]) || ofItem != string(shown) {
		t.Error("a copy for the browser has other pixels than its BMP")
	}

	var deep bytes.Buffer
	check(tiff.Encode(&deep, image.NewGray16(image.Rect(0, 0, 9, 9)), nil))
	for why, file := range map[string][]byte{
		"no levels":            deep.Bytes(),
		"cut short":            files[0][:999],
		"raw pixels have more": []byte("P5 60000 60000 255\n "),
	} {
		testutil.WantText(t, try(file).GetDetail(), why)
		testutil.WantText(t, string(l.postFile("/v1/images/png", "image", file, http.StatusUnprocessableEntity)), why)
		testutil.WantText(t, string(l.postFile("/v1/testsets/cover/files", "good", file, http.StatusOK)), why)
	}
}

func TestModelFromTheCommandLineRecognisesItsImagesAfterCuttingThemOut(t *testing.T) {
	t.Parallel()
	dir, files := writeFormats(t)
	l := startLine(t)
	l.Teach(dir, "--name=cover", "--size=128", "--grade=standard", "--align=silhouette")
	l.WaitRecipeReady("cover")
	l.wantOneIdentity(dir, files)
}
