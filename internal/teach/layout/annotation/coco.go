package annotation

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// cocoFile has the keys of COCO that give boxes. IDs may be numbers or strings, because labelling tools write both.
type cocoFile struct {
	Images []struct {
		ID        cocoID `json:"id"`
		File      string `json:"file_name"`
		Width     number `json:"width"`
		Height    number `json:"height"`
		Reference string `json:"reference"`
		View      string `json:"view"`
	} `json:"images"`
	Categories []struct {
		ID   cocoID `json:"id"`
		Name string `json:"name"`
	} `json:"categories"`
	Annotations []cocoAnnotation `json:"annotations"`
}

type cocoAnnotation struct {
	Image    cocoID   `json:"image_id"`
	Category cocoID   `json:"category_id"`
	Box      []number `json:"bbox"` // x, y, width, height
	// Segmentation contains either polygons or a run-length encoded mask.
	Segmentation json.RawMessage `json:"segmentation"`
	Crowd        cocoFlag        `json:"iscrowd"`
	// Attributes has CVAT's rotation. Other tools write other things there, also lists.
	Attributes json.RawMessage `json:"attributes"`
}

// cocoID is an ID normalised to a string, so that 7, 7.0 and "7" are equal.
type cocoID string

func (id *cocoID) UnmarshalJSON(b []byte) error {
	if b[0] == '"' {
		return json.Unmarshal(b, (*string)(id))
	}
	if _, err := strconv.ParseFloat(string(b), 64); err != nil {
		return fmt.Errorf("id %s: give a number or text", b)
	}
	*id = cocoID(strings.TrimSuffix(string(b), ".0")) // avoid float64, because some IDs have 18 digits
	return nil
}

// cocoFlag is a boolean that may be written in JSON as 0, 1, false or true.
type cocoFlag bool

func (f *cocoFlag) UnmarshalJSON(b []byte) error {
	switch strings.Trim(string(b), `"`) {
	case "0", "false", "null", "":
		*f = false
	case "1", "true":
		*f = true
	default:
		return fmt.Errorf("iscrowd %s: give 0 or 1", b)
	}
	return nil
}

func parseCOCO(text []byte) (File, error) {
	var coco cocoFile
	if err := json.Unmarshal(text, &coco); err != nil {
		return File{}, fmt.Errorf("not a COCO file: %w", err)
	}
	if len(coco.Categories)+len(coco.Annotations) == 0 {
		return File{}, ErrUnknownFormat
	}
	var f File
	categories, err := coco.addCategories(&f)
	if err != nil {
		return File{}, err
	}
	images, err := coco.addImages(&f)
	if err != nil {
		return File{}, err
	}
	if err := coco.addBoxes(&f, categories, images); err != nil {
		return File{}, err
	}
	return f, nil
}

// addCategories adds the categories to f.Classes, and returns their names by ID. Duplicate names are allowed, because
// Roboflow exports add a category that is named after the project.
func (coco cocoFile) addCategories(f *File) (map[cocoID]string, error) {
	if len(coco.Categories) == 0 {
		return nil, errors.New("categories is empty: a COCO file lists its classes there")
	}
	byID := map[cocoID]string{}
	for i, c := range coco.Categories {
		if before, duplicate := byID[c.ID]; c.Name == "" || duplicate && before != c.Name {
			return nil, fmt.Errorf("categories[%d]: id %s, name %q: give each id one name", i, c.ID, c.Name)
		}
		if byID[c.ID] = c.Name; !slices.Contains(f.Classes, c.Name) {
			f.Classes = append(f.Classes, c.Name)
		}
	}
	return byID, nil
}

// addImages adds the images to f, and returns their indices by ID.
func (coco cocoFile) addImages(f *File) (map[cocoID]int, error) {
	if len(coco.Images) == 0 {
		return nil, errors.New("images is empty: a COCO file lists its images there")
	}
	byID := map[cocoID]int{}
	for i, im := range coco.Images {
		if _, duplicate := byID[im.ID]; duplicate {
			return nil, fmt.Errorf("images[%d]: id %s appears twice", i, im.ID)
		}
		if im.File == "" {
			return nil, fmt.Errorf("images[%d]: file_name is empty: name the image's file", i)
		}
		byID[im.ID] = i
		f.Images = append(f.Images, Image{
			File:      im.File,
			Size:      size(im.Width, im.Height),
			Reference: im.Reference,
			View:      im.View,
		})
	}
	return byID, nil
}

func (coco cocoFile) addBoxes(f *File, categories map[cocoID]string, images map[cocoID]int) error {
	inFractions := coco.isInFractions()
	for i, a := range coco.Annotations {
		name := fmt.Sprintf("annotations[%d]", i)
		at, ok := images[a.Image]
		if !ok {
			return fmt.Errorf("%s: image_id %s is none of the images", name, a.Image)
		}
		if len(a.Box) != 0 && len(a.Box) != 4 {
			return fmt.Errorf("%s: bbox %v: give [x, y, width, height]", name, a.Box)
		}
		b := a.box()
		if size := f.Images[at].Size; inFractions && b.HasArea() {
			if size.X <= 0 || size.Y <= 0 {
				return fmt.Errorf("the boxes are fractions of the image, but images[%d] has no width and height: "+
					"add them, or write the boxes in pixels", at)
			}
			w, h := float64(size.X), float64(size.Y)
			b.Box = inspection.Box{X1: w * b.X1, Y1: h * b.Y1, X2: w * b.X2, Y2: h * b.Y2}
		}
		var attributes struct {
			Rotation number `json:"rotation"`
		}
		if json.Unmarshal(a.Attributes, &attributes) == nil && len(a.Box) == 4 {
			b = turned(b, attributes.Rotation)
		}
		b.IsCrowd = bool(a.Crowd)
		if b.Class, ok = categories[a.Category]; !ok {
			return fmt.Errorf("%s: category_id %s is none of the categories", name, a.Category)
		}
		f.add(at, name, b)
	}
	return nil
}

// isInFractions reports whether no box reaches beyond 1, as in the files of Azure Machine Learning.
func (coco cocoFile) isInFractions() bool {
	return !slices.ContainsFunc(coco.Annotations, func(a cocoAnnotation) bool {
		b := a.box()
		return max(b.X2, b.Y2) > 1+slack
	})
}

// box returns the annotation's bbox or, if it has none, the bounds of its polygons.
func (a cocoAnnotation) box() Box {
	if len(a.Box) == 4 {
		x, y := float64(a.Box[0]), float64(a.Box[1])
		return Box{Box: inspection.Box{X1: x, Y1: y, X2: x + float64(a.Box[2]), Y2: y + float64(a.Box[3])}}
	}
	var polygons [][]number
	if json.Unmarshal(a.Segmentation, &polygons) != nil {
		return Box{}
	}
	return outline(slices.Concat(polygons...))
}
