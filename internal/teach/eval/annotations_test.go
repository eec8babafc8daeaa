package eval

import (
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/layout"
)

const goodCOCO = `{"images":[{"id":7,"file_name":"x/a.png","width":3,"height":4,"reference":"t1","view":"top"}],
"categories":[{"id":2,"name":"scratch"}],
	"annotations":[{"image_id":7,"category_id":2,"bbox":[1,2,3,4],"iscrowd":1}]}`

func parse(t *testing.T, coco string) (Set, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "annotations.json")
	write(t, file, []byte(coco))
	return readFile(file)
}

func TestParseCOCO(t *testing.T) {
	set, err := parse(t, goodCOCO)
	if err != nil {
		t.Fatal(err)
	}
	if want := (Image{File: "x/a.png", Width: 3, Height: 4, Reference: "t1", View: "top"}); !reflect.DeepEqual(
		set.Images[0],
		want,
	) {
		t.Errorf("image %+v, want %+v", set.Images[0], want)
	}
	want := Truth{Class: "scratch", Box: inspection.Box{X1: 1, Y1: 2, X2: 4, Y2: 6}, Crowd: true}
	if set.Truths[0] != want {
		t.Errorf("truth %+v, want %+v", set.Truths[0], want)
	}
	for _, c := range []struct{ old, new, want string }{
		{`"image_id":7`, `"image_id":8`, "image_id 8"},
		{`"category_id":2`, `"category_id":9`, "category_id 9"},
		{`[1,2,3,4]`, `[1,2]`, "bbox"},
		{`"name":"scratch"`, `"name":""`, "categories[0]"},
		{`{"id":2,"name":"scratch"}`, `{"id":2,"name":"scratch"},{"id":2,"name":"dent"}`, "categories[1]"},
		{`"file_name":"x/a.png"`, `"file_name":""`, "images[0]"},
		{`"images":[`, `"other":[`, "images is empty"},
		{`{"images"`, `images`, "COCO"},
		{`"iscrowd":1`, `"iscrowd":"some"`, "iscrowd"},
	} {
		_, err := parse(t, strings.Replace(goodCOCO, c.old, c.new, 1))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v, want one that says %q", c.new, err, c.want)
		}
	}
}

// Labelling tools write several variants of COCO, which must all parse to the same ground truth.
func TestParseCOCOAcceptsLabellingToolVariants(t *testing.T) {
	want, err := parse(t, goodCOCO)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string][]string{
		"a byte-order mark": {`{"images"`, "\ufeff" + `{"images"`},
		"ids as text": {
			`"id":7`,
			`"id":"7"`,
			`"image_id":7`,
			`"image_id":"7"`,
			`"category_id":2`,
			`"category_id":"2"`,
		},
		"ids as text in one place": {`"image_id":7`, `"image_id":"7"`},
		"ids as floats":            {`"image_id":7`, `"image_id":7.0`},
		"ids of 18 digits": {
			`"id":7`,
			`"id":123456789012345678`,
			`"image_id":7`,
			`"image_id":123456789012345678`,
		},
		"iscrowd as a word":              {`"iscrowd":1`, `"iscrowd":true`},
		"sizes as floats":                {`"width":3`, `"width":3.0`},
		"a name twice, as Roboflow does": {`{"id":2`, `{"id":0,"name":"scratch","supercategory":"none"},{"id":2`},
		"an outline alone":               {`"bbox":[1,2,3,4]`, `"bbox":[],"segmentation":[[1,2,4,2,4,6],[2,3,2,4]]`},
		"no box named at all":            {`"bbox":[1,2,3,4]`, `"segmentation":[[1,2,4,2,4,6]]`},
	} {
		got, err := parse(t, strings.NewReplacer(c...).Replace(goodCOCO))
		if err != nil || !reflect.DeepEqual(got.Images, want.Images) || !slices.Equal(got.Truths, want.Truths) ||
			!slices.Equal(got.Classes, want.Classes) || len(got.Notes) != 0 {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, want)
		}
	}
	for name, c := range map[string][]string{
		"a box without height": {`[1,2,3,4],"iscrowd":1`, `[1,2,3,0]`},
		"run lengths alone":    {`"bbox":[1,2,3,4],"iscrowd":1`, `"segmentation":{"counts":[1,2],"size":[4,3]}`},
	} {
		got, err := parse(t, strings.NewReplacer(c...).Replace(goodCOCO))
		if err != nil || len(got.Truths) != 0 || len(got.Notes) != 1 ||
			!strings.Contains(got.Notes[0], "annotations[0] (scratch in x/a.png)") {
			t.Errorf("%s: got %+v, %v; want no truth, and a note that names it", name, got, err)
		}
	}
}

func TestReadCOCOFindsTheImages(t *testing.T) {
	for _, c := range []struct {
		name, file, written, actual string
		want                        string // want is the expected Image.File. It is empty if an error is expected.
		notes                       int
	}{
		{"beside the file", "set.json", "p0.jpg", "p0.jpg", "p0.jpg", 0},
		{"Windows", "set.json", `images\\p0.jpg`, "images/p0.jpg", "images/p0.jpg", 1},
		{
			"Label Studio on Windows",
			"result.json",
			`..\\..\\media\\upload\\4\\p0.jpg`,
			"images/p0.jpg",
			"images/p0.jpg",
			1,
		},
		{"another machine's path", "set.json", "/data/upload/p0.jpg", "p0.jpg", "p0.jpg", 1},
		{
			"CVAT",
			"annotations/instances_default.json",
			"p0.jpg",
			"images/default/p0.jpg",
			"../images/default/p0.jpg",
			1,
		},
		{"COCO", "annotations/instances_val2017.json", "p0.jpg", "val2017/p0.jpg", "../val2017/p0.jpg", 1},
		{"nowhere", "set.json", "p0.jpg", "other/p0.jpg", "p0.jpg", 0},
		{"outside", "sub/set.json", "../p0.jpg", "p0.jpg", "", 0},
	} {
		dir := folder(t, c.actual)
		file := filepath.Join(dir, c.file)
		write(t, file, []byte(strings.Replace(goodCOCO, "x/a.png", c.written, 1)))
		set, err := readFile(file)
		if (err != nil) != (c.want == "") {
			t.Errorf("%s: %v", c.name, err)
		} else if err == nil && (set.Images[0].File != c.want || len(set.Notes) != c.notes) {
			t.Errorf("%s: got %q, notes %q; want %q and %d", c.name, set.Images[0].File, set.Notes, c.want, c.notes)
		}
	}
	dir := folder(t, "p0.jpg")
	write(
		t,
		filepath.Join(dir, "set.json"),
		[]byte(
			`{"images":[{"id":1,"file_name":"a/p0.jpg"},{"id":2,"file_name":"b/p0.jpg"}],
"categories":[{"id":1,"name":"x"}],"annotations":[]}`,
		),
	)
	_, err := readFile(filepath.Join(dir, "set.json"))
	if err == nil || !strings.Contains(err.Error(), "would both be p0.jpg") {
		t.Errorf("two images of one name: got %v", err)
	}
}

func TestReadTakesTheExportsThatTeachingTakes(t *testing.T) {
	dir := folder(t, "train/a.png", "valid/b.png", "valid/c.png")
	const crack = "<object><name>crack</name><bndbox><xmax>4</xmax><ymax>6</ymax></bndbox></object>"
	for name, objects := range map[string]string{"train/a": crack, "valid/b": crack, "valid/c": ""} {
		text := "<annotation><filename>x.png</filename>" + objects + "</annotation>"
		write(t, filepath.Join(dir, name+".xml"), []byte(text))
	}
	set, err := Read(layout.Disk{}, dir, "", "")
	want := []Truth{{Class: "crack", Box: inspection.Box{X2: 4, Y2: 6}}}
	if err != nil || set.Task != Detect || len(set.Images) != 2 || !slices.Equal(set.Truths, want) {
		t.Errorf("got %+v, %v; want the two images of valid with one crack", set, err)
	}
	set, err = Read(layout.Disk{}, dir, Anomaly, "")
	wantImages := []Image{{File: "valid/b.png", Class: "crack"}, {File: "valid/c.png", Class: set.Normal}}
	if err != nil || !reflect.DeepEqual(set.Images, wantImages) || !slices.Equal(set.Classes, []string{"crack"}) {
		t.Errorf("as anomalies: got %+v, %v", set, err)
	}
}
