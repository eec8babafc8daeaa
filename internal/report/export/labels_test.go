//go:build gocv_specific_modules

package export

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"image/png"
	"io"
	"io/fs"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// rawImages is a fake image store. Every image is 100 x 50 pixels of a single colour.
type rawImages struct{ *bytes.Reader }

func (rawImages) Close() error { return nil }

func (rawImages) Open(_ context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	info := inspection.ImageInfo{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.RGB8,
		Width:       100,
		Height:      50,
		Stride:      300,
	}
	err := map[inspection.ResultID]error{"evicted": inspection.ErrNotFound, "away": inspection.ErrNotReady}[id]
	return rawImages{bytes.NewReader(bytes.Repeat([]byte{200, 100, 10}, 100*50))}, info, err
}

type dispositionJSON = inspection.Disposition

func decided(id inspection.ResultID, ds ...dispositionJSON) inspection.Result {
	js := []inspection.Judgement{{
		Source:  inspection.SourceModel,
		Verdict: inspection.Review,
		Defects: []inspection.Defect{
			{
				ID:      1,
				Class:   "short",
				Called:  true,
				Verdict: inspection.Review,
				Box:     inspection.Box{X1: 10, Y1: 10, X2: 30, Y2: 40},
			},
			{
				ID:      2,
				Class:   "open",
				Called:  true,
				Verdict: inspection.Review,
				Box:     inspection.Box{X2: 5, Y2: 5},
			},
		},
	}}
	js = append(js, js[0]) // Duplicate the judgement, as if a second node had judged the frame too.
	return inspection.Result{ID: id, Judgements: js, Dispositions: ds, Effective: inspection.Effective(js, nil, ds)}
}

func TestLabels(t *testing.T) {
	good := dispositionJSON{Kind: inspection.JudgedGood}
	spur := dispositionJSON{Kind: inspection.RealDefect, DefectID: 1, Class: "spur"}
	records := onePage(
		decided("bad", spur, dispositionJSON{Kind: inspection.FalseCall, DefectID: 2},
			dispositionJSON{Kind: inspection.Escape, Class: "no", Box: inspection.Box{X1: 80, X2: 120, Y2: 10}}),
		decided("good", good),
		decided("evicted", good),
		decided("half", spur),
		decided("bulk", dispositionJSON{Kind: inspection.JudgedGood, Bulk: "b"}),
		decided("somewhere", dispositionJSON{Kind: inspection.JudgedBad}),
		decided("no box", good, dispositionJSON{Kind: inspection.Escape, Class: "no"}),
	)
	for _, c := range [][3]string{
		{"yolo", "labels/bad.txt", "1 0.2000000 0.5000000 0.2000000 0.6000000\n" +
			"0 0.9000000 0.1000000 0.2000000 0.2000000\n"},
		{"yolo", "labels/good.txt", ""},
		{"yolo", "data.yaml", "names:\n  0: \"no\"\n  1: \"spur\"\n"},
		{"coco", "annotations.json", `[{"id":1,"image_id":1,"category_id":2,"bbox":[10,10,20,30],"area":600,"iscrowd":0},`},
		{"coco", "summary.json", `{"images":2,"left_out":{"defect_not_located":2,"no_image":1,"undecided":2}}`},
	} {
		var out bytes.Buffer
		must(
			New(records,
				rawImages{}).Export(t.Context(), inspection.ExportRequest{Table: "labels", Format: c[0]}, &out),
		)
		archive := must(zip.NewReader(bytes.NewReader(out.Bytes()), int64(out.Len())))
		if got := string(must(fs.ReadFile(archive, c[1]))); !strings.Contains(got, c[2]) || c[2] == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c[1], got, c[2])
		}
		got := fmt.Sprint(must(png.Decode(must(archive.Open("images/good.png")))).At(99, 49))
		if got != "{200 100 10 255}" {
			t.Errorf("the last pixel is %s", got)
		}
	}
	req := inspection.ExportRequest{Table: "labels", Format: "coco"}
	_, err := New(onePage(decided("away", good)), rawImages{}).Export(t.Context(), req, io.Discard)
	if !errors.Is(err, inspection.ErrNotReady) {
		t.Errorf("an image on a node that is off: got %v, want the export to fail", err)
	}
}

func TestExportsNameToolRegionPoseAndCode(t *testing.T) {
	// The part lies rotated by 180 degrees, so the dent at the left of the image falls in the recipe's right-hand
	// region.
	r := decided("housing",
		dispositionJSON{Kind: inspection.RealDefect, DefectID: 1},
		dispositionJSON{Kind: inspection.FalseCall, DefectID: 2},
		dispositionJSON{Kind: inspection.Escape, Class: "dent", Box: inspection.Box{X2: 10, Y2: 10}},
	)
	r.Frame.Expiry = "2029-01-31"
	r.Judgements = r.Judgements[:1]
	j := &r.Judgements[0]
	j.Facts = &inspection.ImageFacts{Pose: &inspection.Pose{X: 100, Y: 50, Angle: 180}}
	j.Codes = []inspection.CodeReading{{Text: "PC1"}}
	j.Regions = []inspection.RegionResult{
		{Name: "screw-r2c3", Tool: "screws", Model: inspection.ModelRef{Name: "seat"}},
		{Name: "face", Tool: "surface", Crop: inspection.Box{X1: 50, X2: 100, Y2: 50}},
	}
	j.Defects[0].Region = "screw-r2c3"
	for _, c := range []struct {
		table, format string
		want          []string
	}{
		{"results", "ndjson", []string{`"pose_angle":180`, `"codes_read":"PC1"`, `"expiry":"2029-01-31"`}},
		{"defects", "ndjson", []string{`"model":"seat"`, `"tool":"screws"`, `"region":"face"`}},
		{"defects", "ndjson", []string{`"region_row":2`, `"region_column":3`}},
		{"labels", "coco", []string{`"screws/short"`, `"surface/dent"`, `"region":"face"`, `"angle":180`}},
	} {
		var out bytes.Buffer // The output can be searched as text, because even archives are written uncompressed.
		req := inspection.ExportRequest{Table: c.table, Format: c.format}
		if _, err := New(onePage(r), rawImages{}).Export(t.Context(), req, &out); err != nil {
			t.Fatal(err)
		}
		for _, want := range c.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s lack %s", c.table, want)
			}
		}
	}
}

func TestThinBoxesAreCountedAtTheTrainingSize(t *testing.T) {
	for _, c := range []struct {
		imageSide     int
		width, length float64
		want          int64
	}{
		{640, 2, 50, 1}, {640, 2.1, 50, 0}, {2560, 8, 50, 1}, {2560, 9, 50, 0}, {640, 5, 500, 1}, {640, 5, 499, 0},
	} {
		boxes := []label{
			{box: inspection.Box{X2: c.width, Y2: c.length}},
			{box: inspection.Box{X2: c.length, Y2: c.width}},
		}
		set := dataset{examples: []example{{width: c.imageSide, height: 600, labels: boxes}}}
		if got := set.countThinBoxes(); got != 2*c.want {
			t.Errorf("%+v: got %d of 2 boxes", c, got)
		}
	}
}
