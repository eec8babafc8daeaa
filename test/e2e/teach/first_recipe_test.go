package teach_test

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// smeared returns a JPEG in which each pixel is the mean of a rectangle around it, as after a blur or a movement.
func smeared(file []byte, width, height int) []byte {
	sharp := must(jpeg.Decode(bytes.NewReader(file)))
	bounds := sharp.Bounds()
	out := image.NewGray(bounds)
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			around := image.Rect(x-width/2, y-height/2, x+width/2+1, y+height/2+1).Intersect(bounds)
			sum := 0
			for i := range around.Dx() * around.Dy() {
				pixel := sharp.At(around.Min.X+i%around.Dx(), around.Min.Y+i/around.Dx())
				sum += int(color.GrayModel.Convert(pixel).(color.Gray).Y)
			}
			out.SetGray(x, y, color.Gray{Y: uint8(sum / (around.Dx() * around.Dy()))})
		}
	}
	var blurred bytes.Buffer
	check(jpeg.Encode(&blurred, out, &jpeg.Options{Quality: 95}))
	return blurred.Bytes()
}

// wantBlurNamed checks that blurred discs are refused as blurred, and that the empty belt is not.
func (l line) wantBlurNamed(discs []disc) {
	l.t.Helper()
	j := l.send("blurred", smeared(renderDiscs(30, discs), 11, 11)).Judgement
	if j.Verdict == inspection.Pass || j.Cause.Code != inspection.CauseBlurred {
		l.t.Errorf("a blurred image got %v (%s), want it refused as blurred", j.Verdict, j.Detail)
	}
	j = l.send("empty", renderDiscs(31, nil)).Judgement
	if j.Verdict == inspection.Pass || strings.Contains(j.Detail, "sharpness") {
		l.t.Errorf("the empty belt got %v (%s), want it stopped, but not as blurred", j.Verdict, j.Detail)
	}
}

func TestTheNodeWritesTheFirstRecipeOfAToolFromAGoodImage(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	const route = "/v1/collections/cover/first-recipe"
	propose := func(file []byte) *assayv1.ProposeRecipeResponse {
		resp := &assayv1.ProposeRecipeResponse{}
		check(
			l.postForm(route, &assayv1.ProposeRecipeRequest{Card: "count"}, resp, formFile{"image", "good.jpg", file}),
		)
		return resp
	}
	if resp := propose(renderDiscs(0, nil)); resp.GetRefusal() == "" {
		t.Errorf("got %v, want a refusal to count nothing", resp)
	}
	wantError(t, l.postForm(route, &assayv1.ProposeRecipeRequest{Card: "count"}, nil), "has no image")

	first := propose(renderDiscs(0, threeDiscs(0)))
	l.MustAssay("recipes", "apply", testutil.TempFile(t, "cover.yaml", first.GetYaml()), "--reason", "a new product")
	l.wantDiscs(1, threeDiscs(1), inspection.Pass)
	l.wantDiscs(2, threeDiscs(2)[:2], inspection.Fail)
	l.wantDiscs(3, nil, inspection.Fail)
	l.wantBlurNamed(threeDiscs(30))
}
