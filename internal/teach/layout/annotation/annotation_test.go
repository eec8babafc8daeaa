package annotation

import (
	"errors"
	"fmt"
	"image"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Each of these wraps the shapes of one image of 200 x 100 px.
const (
	cocoOf = `{"images": [{"id": 1, "file_name": "a.png", "width": "200", "height": 100}],
		"categories": [{"id": 1, "name": "crack"}], "annotations": [{"image_id": 1, "category_id": 1, %s}]}`
	vocOf = `<?xml version="1.0" encoding="ISO-8859-1"?>
		<annotation><filename>a.png</filename><object><name>crack</name>%s</object></annotation>`
	labelMeOf = `{"imagePath": "a.png", "shapes": [{"label": "crack", %s}]}`
	cvatOf    = `<annotations><image name="a.png" width="200" height="100">%s</image></annotations>`
)

func parseShape(format, shape string) ([]Box, error) {
	if format == "" {
		_, b, err := ParseYOLOLine(
			strings.TrimSuffix(shape, " pose"),
			image.Pt(200, 100),
			strings.HasSuffix(shape, "pose"),
		)
		b.Class = "crack"
		return []Box{b}, err
	}
	f, err := Parse("a", fmt.Appendf(nil, format, shape))
	if err != nil {
		return nil, err
	}
	return f.Images[0].Boxes, nil
}

func isBox(boxes []Box, want [4]float64) bool {
	if len(boxes) != 1 || boxes[0].Class != "crack" || boxes[0].IsCrowd {
		return false
	}
	b := boxes[0]
	return max(math.Abs(b.X1-want[0]), math.Abs(b.Y1-want[1]), math.Abs(b.X2-want[2]), math.Abs(b.Y2-want[3])) <= 0.51
}

func TestABoxMeansWhatItsFormatSays(t *testing.T) {
	for name, c := range map[string][2]string{
		"COCO, in quotes":   {cocoOf, `"bbox": ["80", "40", "40", "20"]`},
		"COCO, fractions":   {cocoOf, `"bbox": [0.4, 0.4, 0.2, 0.2]`},
		"COCO, turned":      {cocoOf, `"bbox": [90, 30, 20, 40], "attributes": {"rotation": 90.0}`},
		"COCO, other lists": {cocoOf, `"bbox": [80, 40, 40, 20], "attributes": [1]`},
		"COCO, twice":       {cocoOf, `"bbox": [80, 40, 40, 20]}, {"image_id": 1, "category_id": 1, "bbox": [80, 40, 40, 20]`},
		"VOC, turned":       {vocOf, "<robndbox><cx>100</cx><cy>50</cy><w>20</w><h>40</h><angle>1.5708</angle></robndbox>"},
		"VOC, turned by CVAT": {vocOf, "<bndbox><xmin>90</xmin><ymin>30</ymin><xmax>110</xmax><ymax>70</ymax></bndbox>" +
			"<attributes><attribute><name>rotation</name><value>270.0</value></attribute></attributes>"},
		"LabelMe, no type": {labelMeOf, `"points": [[80, 40], [120, 45], [100, 60]]`},
		"LabelMe, a line":  {labelMeOf, `"shape_type": "line", "points": [[80, 60], [120, 40]]`},
		"LabelMe, pieces and a key point": {labelMeOf, `"group_id": 1, "points": [[80, 40], [90, 40], [90, 60]]},
			{"label": "crack", "group_id": 1, "points": [[110, 40], [120, 40], [120, 50]]},
			{"label": "tip", "group_id": 1, "shape_type": "point", "points": [[80, 40]]`},
		"CVAT, turned":                {cvatOf, `<box label="crack" xtl="90" ytl="30" xbr="110" ybr="70" rotation="90"/>`},
		"CVAT, an ellipse":            {cvatOf, `<ellipse label="crack" cx="100" cy="50" rx="10" ry="20" rotation="90"/>`},
		"CVAT, a mask":                {cvatOf, `<mask label="crack" rle="0, 800" left="80" top="40" width="40" height="20"/>`},
		"YOLO, a score":               {"", "0 .5 .5 .2 .2 .87"},
		"YOLO, a track":               {"", "0 .5 .5 .2 .2 3"},
		"YOLO, a score and a track":   {"", "0 .5 .5 .2 .2 .87 3"},
		"YOLO, key points":            {"", "0 .5 .5 .2 .2 .45 .45 .55 .55 pose"},
		"YOLO, visibilities":          {"", "0 .5 .5 .2 .2 .45 .45 2 0 0 0"},
		"YOLO, a polygon and a score": {"", "0 .4 .4 .6 .4 .6 .6 .4 .6 .99"},
	} {
		t.Run(name, func(t *testing.T) {
			if boxes, err := parseShape(c[0], c[1]); err != nil || !isBox(boxes, [4]float64{80, 40, 120, 60}) {
				t.Errorf("got %+v, %v", boxes, err)
			}
		})
	}
	slanted, _ := parseShape(cocoOf, `"bbox": [70, 48, 60, 4], "attributes": {"rotation": 30}`)
	circle, _ := parseShape(labelMeOf, `"shape_type": "circle", "points": [[100, 50], [103, 54]]`)
	if !isBox(slanted, [4]float64{73, 33.3, 127, 66.7}) || !isBox(circle, [4]float64{95, 45, 105, 55}) {
		t.Errorf("got %+v for a box at 30 degrees, and %+v for a circle", slanted, circle)
	}
}

func drawShape(t *rapid.T) (format, shape string, want [4]float64) {
	x1 := rapid.Float64Range(0, 150).Draw(t, "x")
	y1 := rapid.Float64Range(0, 70).Draw(t, "y")
	w := rapid.Float64Range(2, 50).Draw(t, "width")
	h := rapid.Float64Range(2, 30).Draw(t, "height")
	x2, y2 := x1+w, y1+h
	c := rapid.SampledFrom([][2]string{
		{cocoOf, fmt.Sprintf(`"bbox": [%g, %g, %g, %g]`, x1, y1, w, h)},
		{cocoOf, fmt.Sprintf(`"bbox": [%g, %g, %g, %g]`, x1/200, y1/100, w/200, h/100)},
		{
			vocOf,
			fmt.Sprintf(
				"<bndbox><xmin>%g</xmin><ymin>%g</ymin><xmax>%g</xmax><ymax>%g</ymax></bndbox>",
				x1,
				y1,
				x2,
				y2,
			),
		},
		{labelMeOf, fmt.Sprintf(`"shape_type": "rectangle", "points": [[%g, %g], [%g, %g]]`, x2, y1, x1, y2)},
		{cvatOf, fmt.Sprintf(`<box label="crack" xtl="%g" ytl="%g" xbr="%g" ybr="%g"/>`, x1, y1, x2, y2)},
		{cvatOf, fmt.Sprintf(`<polygon label="crack" points="%g,%g;%g,%[2]g;%[3]g,%g"/>`, x1, y1, x2, y2)},
		{"", fmt.Sprintf("0 %g %g %g %g", (x1+w/2)/200, (y1+h/2)/100, w/200, h/100)},
	}).Draw(t, "format")
	return c[0], c[1], [4]float64{x1, y1, x2, y2}
}

func TestEveryFormatGivesTheBoxThatWasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		format, shape, want := drawShape(t)
		if boxes, err := parseShape(format, shape); err != nil || !isBox(boxes, want) {
			t.Fatalf("got %+v, %v; want %v", boxes, err, want)
		}
	})
}

// A file that has lost its end must never list its image without a box, because that image would count as good.
func TestATruncatedFileLabelsNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		format, shape, _ := drawShape(t)
		if format == "" {
			t.Skip("YOLO has no end mark")
		}
		text := fmt.Appendf(nil, format, shape)
		length := rapid.IntRange(0, len(text)-1).Draw(t, "length")
		_, err := Parse("a", text[:length])
		if err == nil || errors.Is(err, ErrUnknownFormat) && length > 100 {
			t.Fatalf("%s gives %v, want an error that names the damage", text[:length], err)
		}
	})
}
