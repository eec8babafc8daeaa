package process_test

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// bottleRecipe has the checks that came with version 0.4.0: a classifier, a caliper and the area of a colour.
const bottleRecipe = `name: bottle
budget: 10m
eject_only: true
image: {size: [128, 256]}
regions:
  - {name: kind, tool: kind, box: [0, 0, 128, 128]}
  - {name: level, tool: level, box: [40, 130, 88, 220]}
  - {name: juice, tool: juice, box: [40, 225, 88, 250]}
tools:
  kind:
    model: cap
    sort: [{name: blue, number: 1, pass: true}, {name: red, number: 2}]
  level:
    gauge: {measure: position, unit: px, nominal: 60, tolerance: 4, direction_deg: 90, object: dark,
            grey_outside: [150, 255], caliper: {pick: first, min_contrast: 40, min_agreement: 60}}
  juice:
    colour_area: {hue: [340, 20], saturation: [50, 100], brightness: [50, 255], min: 80}
    faults: {too_low: {label: {en: Wrong juice}, code: "12"}}
`

var (
	bottleRed  = color.RGBA{180, 30, 30, 255}
	bottleBlue = color.RGBA{30, 50, 180, 255}
)

// bottleImage draws the cap of bottle n in the upper half of an image. The juice begins at the row `level`.
func bottleImage(n int, capColour, juice color.RGBA, level int) *image.RGBA {
	im := image.NewRGBA(image.Rect(0, 0, 128, 256))
	fill := func(r image.Rectangle, c color.Color) { draw.Draw(im, r, image.NewUniform(c), image.Point{}, draw.Src) }
	fill(im.Rect, color.Gray{uint8(190 + 4*n)})
	fill(image.Rect(12, 12, 76, 76).Add(image.Pt(7*n, 9*(n%4))), capColour)
	fill(image.Rect(20, level, 108, 256), juice)
	return im
}

func (f fixture) encodePNG(im image.Image) []byte {
	var file bytes.Buffer
	testutil.NoError(f.t, png.Encode(&file, im))
	return file.Bytes()
}

// setUpBottles adds the product "bottle", and teaches its classifier from images that it writes into dir.
func (f fixture) setUpBottles(dir string) {
	for class, colour := range map[string]color.RGBA{"blue": bottleBlue, "red": bottleRed} {
		for n := range 6 {
			file := f.encodePNG(bottleImage(n, colour, bottleRed, 160))
			testutil.WriteFile(f.t, filepath.Join(dir, "caps", class, fmt.Sprintf("%d.png", n)), file)
		}
	}
	f.asEve("teach", "--classes", "--recipe", testutil.TempFile(f.t, "bottle.yaml", bottleRecipe), "--grade", "fine",
		"--size", "128", "--release", "--reason", "ECO-3", filepath.Join(dir, "caps"))
	f.asEve("job", "--line", "line-1", "--station", "bottle", "--recipe", "bottle", "--lot", "LOT-1")
}

// judgeBottles inspects a good bottle, and a bad bottle for each check. Their serials start with prefix.
func (f fixture) judgeBottles(prefix string) {
	cam := f.camera("bottle")
	for _, b := range []struct {
		serial  string
		image   image.Image
		verdict inspection.Verdict
	}{
		{"BOTTLE", bottleImage(2, bottleBlue, bottleRed, 160), inspection.Pass},
		{"WRONG-CAP", bottleImage(2, bottleRed, bottleRed, 160), inspection.Fail},
		{"WRONG-JUICE", bottleImage(2, bottleBlue, bottleBlue, 160), inspection.Fail},
		{"UNDERFILLED", bottleImage(2, bottleBlue, bottleRed, 180), inspection.Fail},
	} {
		file := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, f.encodePNG(b.image))}
		if o := f.Judge(cam, inspection.Frame{Serial: prefix + b.serial, Image: file}); o.Verdict != b.verdict {
			f.t.Errorf("%s: got %v (%s), want %v", b.serial, o.Verdict, o.Reason, b.verdict)
		}
	}
	testutil.CloseCamera(f.t, cam)
}
