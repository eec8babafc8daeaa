//go:build acceptance

package tools_test

import (
	"fmt"
	"image"
	"image/draw"
	_ "image/jpeg"
	_ "image/png"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// TestProposalsOnPhotographs checks the tool settings that Assay proposes from real photographs. With those settings,
// the photograph must pass, and a partly painted-over copy must not. Run it with `make eval SUITE=tools`.
func TestProposalsOnPhotographs(t *testing.T) {
	for _, c := range []struct {
		files, first string
		least        int // least is the minimum number of files for which proposing settings must succeed.
		// count is the number of objects that the count tool must find. It is 0 for other tools.
		count float64
	}{
		{"gauging/count/sweets.png", firstCount, 1, 14},
		{"gauging/count/touching.jpg", firstCount, 1, 24},
		{"gauging/count/coins.png", firstCount, 1, 18},
		// There are 20 files, but no settings can be proposed for 007.jpg.
		{"teach/cookies/train/good/*", firstCount, 19, 1},
		{"gauging/rings/[1-3]-01.png", firstCount, 3, 1},
		{"gauging/washers/*.png", firstDiameter, 24, 0},
		{"gauging/rings/*-01.png", firstDiameter, 9, 0},
		{"codes/datamatrix/*.png", firstCode, 13, 0},
		// These codes are on creased cloth, so the code reader itself is expected to read only 15 of them.
		{"codes/qr/*.png", firstCode, 15, 0},
		{"codes/laser/*.*", firstCode, 8, 0},
		{"text/[bp]*/*", firstText(t), 62, 0},
	} {
		t.Run(c.files, func(t *testing.T) {
			files, _ := filepath.Glob(filepath.Join(os.Getenv("INSPECTION_DATA"), c.files))
			proposed := 0
			for _, file := range files {
				f := photograph(t, file)
				whole := fmt.Sprintf("box: [0, 0, %d, %d]", f.Pixels.Width, f.Pixels.Height)
				if filepath.Base(
					file,
				) == "coins.png" { // Around the first row of coins, the background is as bright as the coins.
					if tool, err := f.Propose(t, whole, c.first); err == nil {
						t.Errorf("got %s for an uneven background, want a reason", tool)
					}
					whole = "box: [10, 85, 384, 295]"
				}
				tool, err := f.Propose(t, whole, c.first)
				t.Log(filepath.Base(file), tool, err)
				if err != nil {
					continue
				}
				proposed++
				good := f.Judge(t, whole, tool)
				good.Want(t, inspection.Pass, "")
				if c.count > 0 {
					good.WantNear(t, "count", c.count, 0)
				}
				paintOver(f.Pixels, f.Sketch(t, whole, tool))
				if f.Judge(t, whole, tool).Verdict == inspection.Pass {
					t.Errorf("%s passes although a piece is painted over", file)
				}
			}
			t.Logf("%d of %d have a proposal (bar %d)", proposed, len(files), c.least)
			if proposed < c.least {
				t.Error("MISSED")
			}
		})
	}
}

// paintOver hides something that a tool has found and marked in p, so that the image should no longer pass. It hides
// one counted object, a piece of a measured edge, or a whole text or code.
func paintOver(p inspection.Pixels, marks map[inspection.MarkRole][]inspection.Mark) {
	var points []inspection.Point
	objects := marks[inspection.MarkObject]
	objects = objects[max(len(objects)-1, 0):]
	for _, m := range slices.Concat(objects, marks[inspection.MarkText]) {
		points = append(points, m.Points...)
	}
	margin := 2
	if edge := marks[inspection.MarkEdgePoints]; edge != nil {
		points = edge[0].Points[:1]
		margin = p.Height / 30
	}
	im := &image.Gray{Pix: p.Bytes, Stride: p.Width, Rect: image.Rect(0, 0, p.Width, p.Height)}
	area := inspection.Region{Polygon: points}.Rect().Inset(-margin)
	draw.Draw(im, area, image.NewUniform(im.At(p.Width-2, p.Height-2)), image.Point{}, draw.Src)
}

func decodeFile(t *testing.T, path string) image.Image {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	decoded, _, err := image.Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	return decoded
}

func photograph(t *testing.T, path string) tooltest.Frame {
	decoded := decodeFile(t, path)
	grey := image.NewGray(decoded.Bounds())
	draw.Draw(grey, grey.Rect, decoded, image.Point{}, draw.Src)
	size := inspection.Size{Width: grey.Rect.Dx(), Height: grey.Rect.Dy()}
	return tooltest.Frame{
		Pixels: inspection.Pixels{Size: size, Channels: 1, Bytes: grey.Pix},
		Time:   time.Date(2020, time.January, 15, 12, 0, 0, 0, time.UTC),
		IsFile: true,
	}
}

// firstText loads the text recognition model, and returns the YAML settings of a text tool that uses the model.
func firstText(t *testing.T) string {
	const yaml = "{name: a, budget: 1s, image: {size: any}, regions: [{name: r, tool: t, %s}], tools: {t: {%s}}}"
	tool := fmt.Sprintf(`text: {expect: "{lot}", model_dir: %q}`, os.Getenv("ASSAY_TEST_TEXT_MODEL"))
	r, err := recipe.Parse("a.yaml", fmt.Appendf(nil, yaml, outline, tool), nil)
	if err != nil {
		t.Fatal(err)
	}
	networks, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	if err == nil {
		err = r.Tools["t"].Checker.Load(networks)
	}
	if err != nil {
		t.Fatal(err)
	}
	return tool
}
