//go:build acceptance

package teach_test

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"image/png"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

// TestRealPartsGetTheSameJudgementThroughAPeer compares whole frames at a server with the same frames at a slow PC,
// which forwards them reduced. The missing, misshapen and dim parts are made from photographs of good ones.
func TestRealPartsGetTheSameJudgementThroughAPeer(t *testing.T) {
	const regions = `name: cover
reference: {folder: templates, align: silhouette}
regions:
  - {name: dark, tool: surface, box: [120, 300, 390, 470]}
  - {name: print, tool: surface, box: [390, 300, 650, 470]}
  - {name: joint, tool: surface, box: [360, 340, 420, 420]}
tools:
  surface: {model: cover, classes: {"*": {review_at: 0.5}}}
budget: 2s
`
	for _, c := range []struct{ name, product, align, recipe string }{
		{name: "whole frame", product: "capsule", align: "none"},
		{name: "located and painted part", product: "screw", align: "silhouette"},
		{name: "regions", product: "capsule", recipe: regions},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := startSlowPC(t, func(server line) {
				dir := t.TempDir()
				files := photographs(t, c.product+"/train/good", 12)
				for i, file := range files {
					var lossless bytes.Buffer // A JPEG would be decoded at a smaller scale than the raw frames.
					check(png.Encode(&lossless, withBelt(must(jpeg.Decode(bytes.NewReader(file))), image.Rectangle{})))
					testutil.WriteFile(t, filepath.Join(dir, "good", fmt.Sprint(i, ".png")), lossless.Bytes())
				}
				args := []string{"--name=cover", "--align=" + c.align}
				if c.recipe != "" {
					testutil.WriteFile(t, filepath.Join(dir, "templates", "top.jpg"), files[0])
					args = []string{
						"--recipe=" + testutil.WriteFile(t, filepath.Join(dir, "cover.yaml"), []byte(c.recipe)),
					}
				}
				server.Teach(append(args, "--size=192", filepath.Join(dir, "good"))...)
			})
			counts := map[string]int{}
			reduced := 0
			send := func(kind string, im image.Image, light float64) {
				a, isReduced := p.compare(kind, rawColour(im, light))
				j := a.Judgement
				way := map[bool]string{false: "whole at " + j.Node, true: "reduced"}[isReduced]
				note := map[bool]string{true: ", note on light"}[j.LightingNote != ""]
				counts[fmt.Sprintf("%s: %v %s%s, %s", kind, j.Verdict, cmp.Or(j.Cause.Code, "-"), note, way)]++
				if isReduced {
					reduced++
				}
			}
			for i, file := range photographs(t, c.product+"/test/good", 20) {
				im := must(jpeg.Decode(bytes.NewReader(file)))
				send("good", im, 1)
				if i < 5 {
					send("dim", im, 0.8)
					send("missing", withBelt(im, im.Bounds()), 1)
					send("misshapen", withBelt(im, image.Rect(0, 0, 190+10*i, 768)), 1)
				}
			}
			for _, file := range photographs(t, c.product+"/test/defect", 20) {
				send("bad", must(jpeg.Decode(bytes.NewReader(file))), 1)
			}
			for what, n := range counts {
				t.Logf("%2d %s", n, what)
			}
			if reduced < p.sent/2 {
				t.Errorf("only %d of %d frames travelled reduced", reduced, p.sent)
			}
		})
	}
}

// withBelt returns a copy of a photograph in which an area shows only the background of the top row.
func withBelt(source image.Image, area image.Rectangle) image.Image {
	im := image.NewRGBA(source.Bounds())
	draw.Draw(im, im.Rect, source, image.Point{}, draw.Src)
	for y := area.Min.Y; y < area.Max.Y; y++ {
		draw.Draw(im, image.Rect(area.Min.X, y, area.Max.X, y+1), source, image.Pt(area.Min.X, 2), draw.Src)
	}
	return im
}
