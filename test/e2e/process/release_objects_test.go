package process_test

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// looseRecipe checks each grey square on a dark belt with the model "tiny", which calls a white square a defect.
const looseRecipe = `name: loose
budget: 10m
eject_only: true
image: {size: [400, 200]}
regions:
  - {name: belt, tool: find, box: [0, 0, 400, 200]}
  - {name: part, tool: spots, each: {of: belt, min: 0, max: 5, size_px: 64}}
tools:
  find: {count: {find_only: true, object: bright, min_area_px: 100}}
  spots: {model: tiny@1, classes: {"*": {reject_at: 0.9}}}
`

// setUpObjects adds the product "loose", whose images show several parts.
func (f fixture) setUpObjects() {
	f.asEve("recipes", "apply", testutil.TempFile(f.t, "loose.yaml", looseRecipe), "--reason", "ECO-4")
	f.asEve("job", "--line", "line-1", "--station", "loose", "--recipe", "loose", "--lot", "LOT-1")
}

// judgeObjects inspects a belt with two good parts, and a belt on which the second part is bad. The serials start with
// prefix.
func (f fixture) judgeObjects(prefix string) {
	const goodPart = 110
	cam := f.camera("loose")
	for _, second := range []struct {
		grey    uint8
		verdict inspection.Verdict
	}{{goodPart, inspection.Pass}, {brightSpot, inspection.Fail}} {
		belt := image.NewGray(image.Rect(0, 0, 400, 200))
		fill := func(r image.Rectangle, grey uint8) {
			draw.Draw(belt, r, image.NewUniform(color.Gray{Y: grey}), image.Point{}, draw.Src)
		}
		fill(belt.Rect, 10)
		fill(image.Rect(60, 70, 120, 130), goodPart)
		fill(image.Rect(260, 70, 320, 130), second.grey)
		file := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, f.encodePNG(belt))}
		o := f.Judge(cam, inspection.Frame{Serial: fmt.Sprintf("%sLOOSE-%v", prefix, second.verdict), Image: file})
		j := o.Answer.Judgement
		if o.Verdict != second.verdict || len(j.Regions) != 2 || len(j.Regions[1].Objects) != 2 {
			f.t.Errorf("got %v (%s) with %+v, want %v with two objects", o.Verdict, j.Detail, j.Regions, second.verdict)
		}
	}
	testutil.CloseCamera(f.t, cam)
}

// correctCapClass records that an operator has seen a blue cap on the bottle whose cap the classifier called red.
func (f fixture) correctCapClass(serial string) {
	id := f.ListResults(inspection.Query{Serial: serial})[0].ID
	e := f.ask(exchange{
		Key:  "eve",
		Path: "/v1/results/" + string(id) + "/dispositions",
		Post: `{"dispositions": [{"id": "d-blue", "defectId": 1, "classNumber": 1}]}`,
	})
	if e.Status != http.StatusOK {
		f.t.Fatalf("give a class to %s: %v", serial, e.Answer)
	}
}
