package layout

import (
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/capture/imagefile"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// A writer returns the annotation files of one image in some layout. An empty name stands for the one file of all images.
type writer func(im Image, name string, size image.Point) (file, text string)

// each formats every box of an image. The format gets the corners, as the arguments 1 to 4, and the class as the fifth.
func each(im Image, format, separator string) string {
	var texts []string
	for _, b := range im.Boxes {
		texts = append(texts, fmt.Sprintf(format, b.X1, b.Y1, b.X2, b.Y2, b.Class))
	}
	return strings.Join(texts, separator)
}

var writers = map[string]writer{
	"YOLO": func(im Image, name string, size image.Point) (file, text string) {
		w, h := float64(size.X), float64(size.Y)
		for _, b := range im.Boxes {
			text += fmt.Sprintf("0 %.6f %.6f %.6f %.6f\r\n", (b.X1+b.X2)/2/w, (b.Y1+b.Y2)/2/h, b.W()/w, b.H()/h)
		}
		return "labels/" + stemOf(name) + ".txt", text
	},
	"Pascal VOC": func(im Image, name string, _ image.Point) (file, text string) {
		objects := each(im, "<object><bndbox><xmin>%.0f</xmin><ymin>%.0f</ymin><xmax>%.0f</xmax><ymax>%.0f</ymax>"+
			"</bndbox><name>%s</name></object>", "")
		return "Annotations/" + stemOf(name) + ".xml",
			"<annotation><filename>" + name + "</filename>" + objects + "</annotation>"
	},
	"LabelMe": func(im Image, name string, _ image.Point) (file, text string) {
		shapes := each(im, `{"shape_type": "rectangle", "points": [[%g, %g], [%g, %g]], "label": %q}`, ",")
		path, _ := json.Marshal(name)
		return "images/" + stemOf(name) + ".json", fmt.Sprintf(`{"imagePath": %s, "shapes": [%s]}`, path, shapes)
	},
	"CVAT": func(im Image, name string, _ image.Point) (file, text string) {
		boxes := each(im, `<box xtl="%.2f" ytl="%.2f" xbr="%.2f" ybr="%.2f" label=%q/>`, "")
		return "", fmt.Sprintf(`<image name=%q>%s</image>`, name, boxes)
	},
	"masks": func(im Image, name string, size image.Point) (file, text string) {
		mask := image.NewGray(image.Rectangle{Max: size})
		for _, b := range im.Boxes {
			area := image.Rect(int(b.X1), int(b.Y1), int(math.Round(b.X2)), int(math.Round(b.Y2)))
			draw.Draw(mask, area, image.White, image.Point{}, draw.Src)
		}
		var encoded strings.Builder
		_ = png.Encode(&encoded, mask)
		return "ground_truth/" + stemOf(name) + "_mask.png", encoded.String()
	},
}

// exportWith returns the files of an export of the images, which are numbered in their order.
func exportWith(t *testing.T, write writer, images []Image) tree {
	t.Helper()
	export := tree{"classes.txt": Set{Images: images}.Classes()[0]}
	for i, im := range images {
		name := fmt.Sprintf("%03d.jpg", i)
		content, err := os.ReadFile(im.Path)
		size, sizeErr := imagefile.Size(im.Path)
		if err := errors.Join(err, sizeErr); err != nil {
			t.Fatal(err)
		}
		export["images/"+name] = string(content)
		file, text := write(im, name, size)
		export[file] += text
	}
	if all, ok := export[""]; ok {
		export["annotations.xml"] = "<annotations>" + all + "</annotations>"
		delete(export, "")
	}
	return export
}

func TestRealCommutatorsGetTheSameLabelsInEveryLayout(t *testing.T) {
	if testing.Short() {
		t.Skip("reads a data set")
	}
	folder := filepath.Join(testenv.DataDir(t), "teach", "commutator", "train")
	if _, err := os.Stat(folder); err != nil {
		t.Skipf("the commutators are missing: set INSPECTION_DATA to the folder of the data sets (%v)", err)
	}
	want, err := Label(Disk{}, Request{Paths: []string{folder}}) // The boxes come from a COCO file.
	if err != nil || len(want.Classes()) != 1 {
		t.Fatalf("got the classes %q, %v", want.Classes(), err)
	}
	isNear := func(a, b Box) bool {
		return max(math.Abs(a.X1-b.X1), math.Abs(a.Y1-b.Y1), math.Abs(a.X2-b.X2), math.Abs(a.Y2-b.Y2)) <= 1
	}
	for name, write := range writers {
		t.Run(name, func(t *testing.T) {
			archive := filepath.Join(t.TempDir(), "export.zip")
			writeZIP(t, archive, exportWith(t, write, want.Images), nil)
			disk, err := OpenArchives(archive)
			if err != nil {
				t.Fatal(err)
			}
			defer disk.Close()
			got, err := Label(disk, Request{Paths: []string{archive}})
			if err != nil || len(got.Images) != len(want.Images) {
				t.Fatalf("got %d of %d images, %v", len(got.Images), len(want.Images), err)
			}
			for i, im := range got.Images {
				boxes := want.Images[i].Boxes
				lacks := func(b Box) bool { return !slices.ContainsFunc(im.Boxes, func(o Box) bool { return isNear(b, o) }) }
				if im.Bad != want.Images[i].Bad || len(im.Boxes) != len(boxes) || slices.ContainsFunc(boxes, lacks) {
					t.Errorf("%s: bad %t with %v, want the boxes %v", want.Images[i].Name, im.Bad, im.Boxes, boxes)
				}
			}
		})
	}
}
