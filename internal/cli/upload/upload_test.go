package upload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type filesStream = grpc.ClientStreamingClient[assayv1.AddTestFilesRequest, assayv1.AddTestFilesResponse]

// fakeNode accepts every upload, and uses each file's name as the ID of its item.
type fakeNode struct{ assayv1.TestSetServiceClient }

func (fakeNode) AddTestFiles(context.Context, ...grpc.CallOption) (filesStream, error) {
	return &fakeStream{}, nil
}

type fakeStream struct {
	grpc.ClientStream
	items []string
}

func (s *fakeStream) Send(m *assayv1.AddTestFilesRequest) error {
	if f := m.GetFile(); f != nil {
		s.items = append(s.items, f.GetName())
	}
	return nil
}

func (s *fakeStream) CloseAndRecv() (*assayv1.AddTestFilesResponse, error) {
	return &assayv1.AddTestFilesResponse{Addition: &assayv1.TestSetAddition{Items: s.items}}, nil
}

// writeTree writes the files into a new folder. A file without content becomes a PNG image.
func writeTree(t *testing.T, tree map[string]string) string {
	t.Helper()
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 32, 32))); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, content := range tree {
		if content == "" {
			content = picture.String()
		}
		file := filepath.Join(dir, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(content), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// The folder of an image determines whether it is labelled good or bad. If a bad part were labelled good, a model would
// learn to pass its defect.
func TestFoldersAreLabels(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"good/a.png": "", "defect/a.png": "", "defect/b.png": "", "crack/a.png": "", "loose.png": "",
		"crack/frames.csv": "file,serial,view\na.png,S1,top\n",
		"defect/" + annotationsFile: `{"images": [{"id": 1, "file_name": "b.png"}],
			"categories": [{"id": 1, "name": "pit"}],
			"annotations": [{"id": 1, "image_id": 1, "category_id": 1, "bbox": [1, 2, 3, 4]}]}`,
	})
	for _, doubtful := range []string{dir + "/crack", dir + "/crack/a.png", filepath.Dir(dir), dir + "/missing"} {
		if got, err := Label([]string{doubtful}, true); !errors.Is(err, usage.Err) {
			t.Errorf("%s: got %v and %v, want a usage error", doubtful, got, err)
		}
	}
	single, _ := filepath.Glob(dir + "/*/*.png")
	for _, paths := range [][]string{{dir}, {dir + "/good", dir + "/defect/", dir + "/crack"}, single} {
		selection, err := Label(paths, true)
		u := &Uploader{Client: fakeNode{}, Header: &assayv1.TestFilesHeader{}, Warn: func(w string) { t.Error(w) }}
		if err := errors.Join(err, u.Add(t.Context(), selection)); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, f := range u.Files {
			l := f.Label
			got = append(got, fmt.Sprintf("%s %t %q %d", f.Item, l.GetDefective(), l.GetClass(), len(l.GetBoxes())))
		}
		// The good image comes last, because the first label wins if the images are the same.
		want := []string{
			`defect/a.png true "" 0`,
			`defect/b.png true "pit" 1`,
			`crack/a.png true "crack" 0`,
			`good/a.png false "" 0`,
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v: got %q, want %q", paths, got, want)
		}
		if len(paths) > 1 {
			continue
		}
		if crack := u.Files[2]; crack.Label.GetSerial() != "S1" || crack.View != "top" {
			t.Errorf("got %v, want the serial and the view from frames.csv", crack)
		}
		if rejected := u.Sum.GetRejected(); len(rejected) != 1 || !strings.Contains(rejected[0], "loose.png") {
			t.Errorf("left out %q, want only the image without a label", rejected)
		}
	}
}

func TestFolderOfOneDefectClassIsNotLearnedAsGood(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"a/crack/1.png": "", "b/defect/crack/1.png": "", "c/good/left/1.png": "", "d/monday/1.png": "",
	})
	for path, isRefused := range map[string]bool{
		"a":              true,
		"a/crack":        true,
		"a/crack/1.png":  true,
		"b/defect/crack": false,
		"c/good/left":    false,
		"d/monday":       false,
	} {
		selection, err := Label([]string{filepath.Join(dir, path)}, true)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if err := selection.RefuseGoodIn([]string{"crack", "left"}); errors.Is(err, usage.Err) != isRefused {
			t.Errorf("%s: got %v, want a refusal: %t", path, err, isRefused)
		}
		if isBad := selection.Folders[0].Label != ""; isBad != strings.Contains(path, "defect") {
			t.Errorf("%s: got the label %q", path, selection.Folders[0].Label)
		}
	}
}

func TestFoldersOfClassesAreNotLearnedAsGoodUnnoticed(t *testing.T) {
	dir := writeTree(t, map[string]string{"red/a.png": "", "green/a.png": ""})
	if _, err := Label([]string{dir}, false); !errors.Is(err, usage.Err) {
		t.Errorf("got %v, want a usage error", err)
	}
	if got, err := Label([]string{dir}, true); err != nil || len(got.Warnings) != 1 {
		t.Errorf("with subfolders included: got %v and %v, want a warning", got, err)
	}
}
