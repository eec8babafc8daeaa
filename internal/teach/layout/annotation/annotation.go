// Package annotation parses the files that labelling tools write: COCO, Pascal VOC, LabelMe, CVAT's XML, YOLO's label
// files, and masks. It turns every shape into the upright box around it, and does not look for the images.
package annotation

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"image"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// A File is the content of one annotation file.
type File struct {
	// Classes has the classes that the file declares, in its order, including those without a box.
	Classes []string
	Images  []Image
	// IsSidecar is true for a format with one file for each image, which has the image's name.
	IsSidecar bool
	// Empty names the shapes that are left out, because they have no area.
	Empty []string
}

// An Image is what a file says about one image.
type Image struct {
	File            string      // File is the image's path as it is written, often on another machine.
	Size            image.Point // Size is in px. It is zero if the file does not state it.
	Subset          string      // Subset is a name such as Train or Test, or "".
	View, Reference string      // A COCO file may state these two.
	Boxes           []Box
}

// A Box is an annotated object or defect, in px of the upright image.
type Box struct {
	inspection.Box
	Class string // Class is empty for a box that comes from a mask.
	// IsCrowd is true if the annotation says that the image shows the class, but does not outline one object. That is so
	// for COCO's crowds, for points, and for tags of the whole image. The box may then have no area.
	IsCrowd bool
	// IsOutline is true for the bounds of a polygon or a turned shape, whose corners may lie well outside the image.
	IsOutline bool
}

// HasArea reports whether the box has a width and a height.
func (b Box) HasArea() bool { return b.W() > 0 && b.H() > 0 }

// ErrUnknownFormat says that a file labels nothing in a format that this package reads. That includes a list of images
// without annotations.
var ErrUnknownFormat = errors.New("it has no annotations in the formats COCO, Pascal VOC, LabelMe or CVAT")

// Parse reads a JSON or XML file. The format is recognised by the content, because every tool gives its files other
// names. A damaged file of a known format is an error other than ErrUnknownFormat, because ignoring it could make bad
// parts count as good.
func Parse(name string, data []byte) (File, error) {
	text, encodingErr := inspection.DecodeText(data)
	parse := jsonParser(name, text)
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("<")) {
		parse = xmlParser(text)
	}
	if parse == nil {
		return File{}, ErrUnknownFormat
	} else if encodingErr != nil {
		return File{}, encodingErr
	}
	f, err := parse(text)
	for i := range f.Images {
		f.Images[i].Boxes = Distinct(f.Images[i].Boxes)
	}
	return f, err
}

type parser func(text []byte) (File, error)

func jsonParser(name string, text []byte) parser {
	var keys map[string]json.RawMessage
	_, isDamaged := errors.AsType[*json.SyntaxError](json.Unmarshal(text, &keys))
	has := func(key string) bool {
		return keys[key] != nil || isDamaged && bytes.Contains(text, []byte(`"`+key+`"`))
	}
	name = strings.ToLower(filepath.Base(name))
	isNamedAsCOCO := name == "annotations.json" || strings.HasSuffix(name, ".coco.json")
	switch {
	case has("shapes") && (has("imagePath") || isDamaged && has("points")):
		return parseLabelMe
	case has("annotations") && (has("images") || has("categories") && !has("items")),
		isDamaged && (has("file_name") || has("category_id") || isNamedAsCOCO):
		return parseCOCO
	}
	return nil
}

func xmlParser(text []byte) parser {
	for decoder := xmlDecoder(text); ; {
		token, err := decoder.Token()
		if err != nil {
			return nil
		}
		if root, ok := token.(xml.StartElement); ok {
			return map[string]parser{"annotation": parseVOC, "annotations": parseCVAT}[root.Name.Local]
		}
	}
}

// xmlDecoder ignores the encoding that the text declares, because the text is already decoded.
func xmlDecoder(text []byte) *xml.Decoder {
	decoder := xml.NewDecoder(bytes.NewReader(text))
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	return decoder
}

// add gives the box to the image with the index i, or lists it in f.Empty under `name`.
func (f *File) add(i int, name string, b Box) {
	if b.HasArea() || b.IsCrowd {
		f.Images[i].Boxes = append(f.Images[i].Boxes, b)
	} else {
		f.Empty = append(f.Empty, fmt.Sprintf("%s (%s in %s)", name, b.Class, f.Images[i].File))
	}
}

// Distinct keeps the first of the boxes that have the same class and the same place, within a tenth of a pixel.
func Distinct(boxes []Box) []Box {
	seen := map[Box]bool{}
	round := func(x float64) float64 { return math.Round(10 * x) }
	return slices.DeleteFunc(boxes, func(b Box) bool {
		b.Box = inspection.Box{X1: round(b.X1), Y1: round(b.Y1), X2: round(b.X2), Y2: round(b.Y2)}
		b.IsOutline = false
		isRepeated := seen[b]
		seen[b] = true
		return isRepeated
	})
}

// number is a finite number in XML or JSON. In JSON, it may stand in quotes.
type number float64

// maxNumber is far beyond the size of any image, and keeps sums of numbers finite.
const maxNumber = 1e9

func (n *number) UnmarshalText(text []byte) error {
	written := strings.TrimSpace(string(text))
	if written == "" {
		return nil
	}
	value, err := strconv.ParseFloat(written, 64)
	if err != nil || !(math.Abs(value) <= maxNumber) {
		return fmt.Errorf("%.20q is not a number of pixels: write one such as 12.5", written)
	}
	*n = number(value)
	return nil
}

func (n *number) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		return nil
	}
	return n.UnmarshalText(bytes.Trim(text, `"`))
}

func size(width, height number) image.Point { return image.Pt(int(width), int(height)) }
