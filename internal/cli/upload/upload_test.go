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

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/layout"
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

// run parses a command line, and labels its paths for a product that exists.
func run(line string) (set layout.Set, _ error) {
	var labels Labels
	cmd := &cobra.Command{Use: "teach", SilenceErrors: true, SilenceUsage: true}
	cmd.RunE = func(_ *cobra.Command, paths []string) (err error) {
		set, err = labels.Read(layout.Request{Paths: paths})
		return err
	}
	cmd.Flags().String("name", "", "")
	cmd.Flags().Bool("release", false, "")
	labels.Register(cmd)
	cmd.SetArgs(strings.Fields(line))
	err := cmd.Execute()
	return set, err
}

func TestBadImagesAreSentFirstAndReservedImagesLast(t *testing.T) {
	t.Chdir(writeTree(t, map[string]string{
		"good/a.png": "", "defect/b.png": "", "crack/a.png": "", "crack/no-row.png": "", "val/defect/a.png": "",
		"crack/frames.csv": "file,serial,view\na.png,S1,top\n",
		"defect/annotations.json": `{"images": [{"id": 1, "file_name": "b.png"}],
			"categories": [{"id": 1, "name": "pit"}],
			"annotations": [{"id": 1, "image_id": 1, "category_id": 1, "bbox": [1, 2, 3, 4]}]}`,
	}))
	set, err := run(".")
	u := &Uploader{Client: fakeNode{}, Header: &assayv1.TestFilesHeader{}, Warn: func(w string) { t.Error(w) }}
	if err := errors.Join(err, u.Add(t.Context(), set)); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range u.Files {
		l := f.Label
		got = append(got, fmt.Sprintf("%s %t %q %d %s%s", f.Item, l.GetDefective(), l.GetClass(), len(l.GetBoxes()),
			l.GetSerial(), f.View))
	}
	want := []string{
		`crack/a.png true "crack" 0 S1top`,
		`defect/b.png true "pit" 1 `,
		`good/a.png false "" 0 `,
		`val/defect/a.png true "" 0 `,
	}
	if !slices.Equal(got, want) || u.sent.GetUse() != assayv1.ImageUse_IMAGE_USE_TESTING {
		t.Errorf("got %q with the last header %v, want %q", got, u.sent, want)
	}
	if rejected := u.Sum.GetRejected(); len(rejected) != 1 || !strings.Contains(rejected[0], "no-row.png") {
		t.Errorf("left out %q, want only the image that frames.csv lacks", rejected)
	}
}

func TestARefusalEndsWithCommandsThatWork(t *testing.T) {
	t.Chdir(writeTree(t, map[string]string{
		"train/ok_front/a.png": "", "train/def_front/b.png": "", "rejects/a.png": "", "rejects/b.png": "",
		"rejects/c.png": "", "p/normal/a.png": "", "p/normal_test/b.png": "",
	}))
	for args, want := range map[string]string{
		"--name x --release train/def_front train/ok_front": "--name x --release --bad train/def_front --good train/ok_front",
		"train":                       "train --bad train/def_front --good train/ok_front",
		"rejects/":                    "--bad rejects",
		"rejects/a.png rejects/b.png": "--bad rejects/a.png --bad rejects/b.png",
		"rejects/a.png rejects/b.png rejects/c.png": "--bad rejects",
		"p": "p --good p/normal_test",
	} {
		_, err := run(args)
		if !errors.Is(err, usage.Err) || !strings.Contains(err.Error()+"\n", "  teach "+want+"\n") {
			t.Errorf("%s: got %v, want a refusal with the command: teach %s", args, err, want)
		}
		if _, err := run(want); err != nil {
			t.Errorf("%s: %v", want, err)
		}
	}
}
