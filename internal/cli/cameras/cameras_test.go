package cameras

import (
	"bytes"
	"regexp"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/capture/genicam"
	"github.com/assay-vision/assay/internal/capture/genicam/gvtest"
	"github.com/assay-vision/assay/internal/cli"
)

// expect runs the command and matches its output and error against patterns.
func expect(t *testing.T, args []string, patterns ...string) {
	t.Helper()
	var out bytes.Buffer
	cmd := Command(&cli.App{Out: &out})
	cmd.PersistentFlags().String("addr", cli.DefaultAddr, "")
	cmd.PersistentFlags().String("as", "", "")
	cmd.SetArgs(args)
	cmd.SetErr(&out)
	cmd.SilenceUsage = true
	cmd.ExecuteContext(t.Context())
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).Match(out.Bytes()) {
			t.Errorf("%v: got\n%s\nwant %s", args, &out, pattern)
		}
	}
}

func TestIntegrationInitListAndShow(t *testing.T) {
	if !gvtest.Isolate(t) {
		return
	}
	t.Chdir(t.TempDir())
	gvtest.Start(t, gvtest.Config{Serial: "001", Name: "top"})
	gvtest.Start(t, gvtest.Config{Serial: "002", Name: "top"})
	neighbour, err := genicam.Open(genicam.Config{Device: gvtest.Start(t, gvtest.Config{Serial: "003"}).Address()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer neighbour.Close()

	expect(t, []string{"init", "--recipe", "board"}, "top: ", "cam-1: ", "Wrote cameras.yaml")
	cfg, err := agent.Load("cameras.yaml")
	if err != nil || cfg.Err() != nil || len(cfg.Cameras) != 2 || cfg.Cameras[1].GenICam.Device != "002" {
		t.Fatalf("got %+v, %v", cfg, err)
	}
	expect(t, []string{"init"}, "cameras.yaml exists")
	gvtest.Start(t, gvtest.Config{Serial: "004"})
	expect(t, []string{}, `top .* 001 +127\S+ +idle`, `003 .* busy`, `004 .* not configured`)
	expect(t, []string{"show", "top", "exposure"}, `ExposureTime +\d+ +\S+s +RW +\d+ to \d+`)
}

func TestDefocusSpreadsAPoint(t *testing.T) {
	data := make([]byte, 9*9*3)
	data[(4*9+4)*3+1] = 250
	out, err := defocus(inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.RGB8,
		Width:       9,
		Height:      9,
		Stride:      27,
		Data:        inspection.NewBuffer(nil, data),
	})
	if err != nil || bytes.Count(out.Data.Bytes(), []byte{0, 10, 0}) != 25 {
		t.Errorf("got %v, %v", out.Data.Bytes(), err)
	}
}
