package teach_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ribbedBottle returns a JPEG of a clear bottle with a bright rib. Its amber drink is as bright as the air above it.
func ribbedBottle(levelRow int, air uint8) []byte {
	im := image.NewRGBA(image.Rect(0, 0, 80, 120))
	for i := range 80 * 120 {
		shade := color.RGBA{air, air, air, 255}
		if y := i / 80; y >= 56 && y < 61 {
			shade = color.RGBA{170, 170, 170, 255}
		} else if y >= levelRow {
			shade = color.RGBA{air + 26, air, 8, 255}
		}
		im.SetRGBA(i%80, i/80, shade)
	}
	var file bytes.Buffer
	check(jpeg.Encode(&file, im, &jpeg.Options{Quality: 95}))
	return file.Bytes()
}

func TestLabelledImagesChooseTheSettingsAndAreNoIndependentDefects(t *testing.T) {
	t.Parallel()
	const onRib = "{measure: position, unit: px, nominal: 44, tolerance: 4, direction_deg: 90, object: bright, " +
		"grey_outside: [50, 130], caliper: {pick: first, min_contrast: 25}}"
	const text = "name: bottle\nbudget: 10s\nimage: {size: [80, 120]}\n" +
		"regions: [{name: level, tool: level, box: [20, 20, 60, 100]}]\n" +
		"tools: {level: {gauge: " + onRib + ", proposed: " + onRib + "}}\n"
	l := startLine(t)
	request := &assayv1.FitSettingsRequest{Edited: &assayv1.EditedRecipe{Yaml: text}, TestSet: "bottle"}
	var good [][]byte
	for air := range uint8(6) {
		good = append(good, ribbedBottle(60, 88+air))
	}
	for _, id := range l.uploadGood("bottle", good) {
		request.Images = append(request.Images, &assayv1.LabelledImage{Item: id})
	}
	// One item is gone, one file is no image, and the last file shows an underfilled bottle.
	low := ribbedBottle(85, 90)
	request.Images = append(request.Images, &assayv1.LabelledImage{Item: strings.Repeat("0", 32)},
		&assayv1.LabelledImage{Bad: true}, &assayv1.LabelledImage{Bad: true})
	files := []formFile{{"image", "notes.txt", []byte("no image")}, {"image", "low.jpg", low}}
	wantError(t, l.postForm("/v1/recipes/fit", request, nil, files[0]), "images[8]")

	got := &assayv1.FitSettingsResponse{}
	check(l.postForm("/v1/recipes/fit", request, got, files...))
	if len(got.GetTools()) != 1 || !slices.Equal(got.GetImages(), []int32{0, 1, 2, 3, 4, 5, 8}) {
		t.Fatalf("got %v, want other settings from the seven usable images", got)
	}
	if tool := got.GetTools()[0]; tool.GetBefore().GetEscapes() != 1 || tool.GetAfter().GetEscapes() != 0 {
		t.Errorf("got %v, want settings that stop the underfilled bottle", tool)
	}

	// The recipe still looks at the rib, so it is released before the gate knows a bad bottle.
	stream := must(assayv1.NewRecipeServiceClient(l.Conn()).ApplyRecipe(l.Context()))
	fitted := fmt.Sprintf("%sfitted_to: %s\n", text, must(json.Marshal(got.GetShortIds())))
	check(stream.Send(&assayv1.ApplyRecipeRequest{Yaml: fitted, By: "eve", Reason: "test"}))
	must(stream.CloseAndRecv())
	bad := []*assayv1.LabelledFile{
		{Name: "low.jpg", Defective: true},
		{Name: "empty.jpg", Defective: true},
	}
	ids := l.upload("bottle", bad, [][]byte{low, ribbedBottle(400, 90)})
	if short := got.GetShortIds()[8]; short != inspection.ShortID(ids[0]) {
		t.Errorf("the file had the short id %s, but has joined the collection as %s", short, ids[0])
	}
	collections := assayv1.NewCollectionServiceClient(l.Conn())
	summary := must(
		collections.GetCollection(l.Context(), &assayv1.GetCollectionRequest{Recipe: "bottle"}),
	).GetSummary()
	if summary.GetIndependentBadParts() != 1 {
		t.Errorf("got %v, want only the empty bottle to be independent", summary)
	}
}
