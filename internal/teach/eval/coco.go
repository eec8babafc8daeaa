package eval

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
)

// cocoFile is the subset of the COCO format needed to evaluate a detector. IDs may be numbers or strings, because
// labelling tools write both.
type cocoFile struct {
	Images []struct {
		ID        cocoID  `json:"id"`
		File      string  `json:"file_name"`
		Width     float64 `json:"width"`
		Height    float64 `json:"height"`
		Reference string  `json:"reference"`
		View      string  `json:"view"`
	} `json:"images"`
	Categories []struct {
		ID   cocoID `json:"id"`
		Name string `json:"name"`
	} `json:"categories"`
	Annotations []cocoAnnotation `json:"annotations"`
}

type cocoAnnotation struct {
	Image    cocoID    `json:"image_id"`
	Category cocoID    `json:"category_id"`
	Box      []float64 `json:"bbox"` // x, y, width, height
	// Segmentation contains either polygons or a run-length encoded mask.
	Segmentation json.RawMessage `json:"segmentation"`
	Crowd        cocoFlag        `json:"iscrowd"`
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

// ReadCOCO reads a data set from a COCO JSON file. In addition to the standard fields, an image may have "reference"
// (the key of its template) and "view". An inconsistent entry causes an error, and skipped entries are listed in
// Set.Notes.
func ReadCOCO(name string) (Set, error) {
	f, err := os.Open(name)
	if err != nil {
		return Set{}, fmt.Errorf("open the set: %w", err)
	}
	defer f.Close()
	set, err := ParseCOCO(f)
	if err != nil {
		return Set{}, fmt.Errorf("read the set %s: %w", name, err)
	}
	set.Dir = filepath.Dir(name)
	if err := set.resolveImages(name); err != nil {
		return Set{}, fmt.Errorf("read the set %s: %w", name, err)
	}
	return set, nil
}

// ParseCOCO is like ReadCOCO, but does not look for the images. Image.File is the file_name as it is written.
func ParseCOCO(r io.Reader) (Set, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return Set{}, err
	}
	var file cocoFile
	if err := json.Unmarshal(bytes.TrimPrefix(data, []byte("\ufeff")), &file); err != nil {
		return Set{}, fmt.Errorf("not a COCO file: %w", err)
	}
	set := Set{Task: Detect}
	categories, err := file.addCategories(&set)
	if err != nil {
		return Set{}, err
	}
	images, err := file.addImages(&set)
	if err != nil {
		return Set{}, err
	}
	return set, file.addTruths(&set, categories, images)
}

// addCategories adds the file's categories to set.Classes, and returns their names by ID. Duplicate names are allowed,
// because Roboflow exports add a category that is named after the project.
func (file cocoFile) addCategories(set *Set) (map[cocoID]string, error) {
	if len(file.Categories) == 0 {
		return nil, errors.New("categories is empty: a COCO file lists its classes there")
	}
	byID := map[cocoID]string{}
	for i, c := range file.Categories {
		if before, duplicate := byID[c.ID]; c.Name == "" || duplicate && before != c.Name {
			return nil, fmt.Errorf("categories[%d]: id %s, name %q: give each id one name", i, c.ID, c.Name)
		}
		if byID[c.ID] = c.Name; !slices.Contains(set.Classes, c.Name) {
			set.Classes = append(set.Classes, c.Name)
		}
	}
	return byID, nil
}

// addImages adds the images to set, and returns their indices by ID.
func (file cocoFile) addImages(set *Set) (map[cocoID]int, error) {
	if len(file.Images) == 0 {
		return nil, errors.New("images is empty: a COCO file lists its images there")
	}
	byID := map[cocoID]int{}
	for i, im := range file.Images {
		if _, duplicate := byID[im.ID]; duplicate {
			return nil, fmt.Errorf("images[%d]: id %s appears twice", i, im.ID)
		}
		if im.File == "" {
			return nil, fmt.Errorf("images[%d]: file_name is empty: name the image's file", i)
		}
		byID[im.ID] = i
		set.Images = append(set.Images, Image{
			File:      im.File,
			Width:     int(im.Width),
			Height:    int(im.Height),
			Reference: im.Reference,
			View:      im.View,
		})
	}
	return byID, nil
}

// addTruths adds the annotated boxes to set. It skips empty boxes, which no detection could match.
func (file cocoFile) addTruths(set *Set, categories map[cocoID]string, images map[cocoID]int) error {
	for i, a := range file.Annotations {
		image, ok := images[a.Image]
		if !ok {
			return fmt.Errorf("annotations[%d]: image_id %s is none of the images", i, a.Image)
		}
		class, ok := categories[a.Category]
		if !ok {
			return fmt.Errorf("annotations[%d]: category_id %s is none of the categories", i, a.Category)
		}
		if len(a.Box) != 0 && len(a.Box) != 4 {
			return fmt.Errorf("annotations[%d]: bbox %v: give [x, y, width, height]", i, a.Box)
		}
		box := a.box()
		if !(box.W() > 0 && box.H() > 0) {
			set.Empty = append(set.Empty, fmt.Sprintf("annotations[%d] (%s in %s)", i, class, set.Images[image].File))
			continue
		}
		set.Truths = append(set.Truths, Truth{
			Image: image,
			Class: class,
			Box:   box,
			Crowd: bool(a.Crowd),
		})
	}
	if len(set.Empty) > 0 {
		set.Notes = append(
			set.Notes,
			fmt.Sprintf("%d of %d annotations have no box with an area and are left out: %s",
				len(set.Empty), len(file.Annotations), listFirst(set.Empty)),
		)
	}
	return nil
}

// box returns the annotation's bbox or, if it has none, the bounding box of its polygons.
func (a cocoAnnotation) box() inspection.Box {
	if len(a.Box) == 4 {
		return inspection.Box{
			X1: a.Box[0],
			Y1: a.Box[1],
			X2: a.Box[0] + a.Box[2],
			Y2: a.Box[1] + a.Box[3],
		}
	}
	var polygons [][]float64
	if json.Unmarshal(a.Segmentation, &polygons) != nil {
		return inspection.Box{}
	}
	b := inspection.Box{
		X1: math.Inf(1),
		Y1: math.Inf(1),
		X2: math.Inf(-1),
		Y2: math.Inf(-1),
	}
	for _, p := range polygons {
		for i := 0; i+1 < len(p); i += 2 {
			b = inspection.Box{
				X1: min(b.X1, p[i]),
				Y1: min(b.Y1, p[i+1]),
				X2: max(b.X2, p[i]),
				Y2: max(b.Y2, p[i+1]),
			}
		}
	}
	return b
}

// listFirst joins the first five items, and says how many more there are.
func listFirst(list []string) string {
	const most = 5
	if len(list) > most {
		return strings.Join(list[:most], ", ") + fmt.Sprintf(" and %d more", len(list)-most)
	}
	return strings.Join(list, ", ")
}

// resolveImages finds the image files that a COCO file refers to. The recorded paths often come from another machine,
// so it also looks in the usual folders near the COCO file. The path of a missing image is left unchanged, for
// CheckFiles to report.
func (s *Set) resolveImages(file string) error {
	folders := []string{".", "images"}
	// Also try COCO's standard layout, where annotations/instances_val.json refers to val/ or images/val/.
	if filepath.Base(s.Dir) == "annotations" {
		_, part, _ := strings.Cut(files.Stem(filepath.Base(file)), "_")
		folders = append(folders, "..", "../images", path.Join("..", part), path.Join("../images", part))
	}
	var moved []string
	written := map[string]string{}
	for i := range s.Images {
		im := &s.Images[i]
		name := im.File
		found, ok := s.find(name, folders)
		if !ok && !filepath.IsLocal(name) {
			return fmt.Errorf("images[%d]: file_name %q: no such image below the set's own folder: put it there",
				i, name)
		}
		if ok && found != name {
			moved = append(moved, fmt.Sprintf("%s is %s", name, found))
			im.File = found
		}
		if before, duplicate := written[im.File]; duplicate && before != name {
			return fmt.Errorf("images[%d]: file_name %q and %q would both be %s: put the images where the file says",
				i, name, before, im.File)
		}
		written[im.File] = name
	}
	if len(moved) > 0 {
		s.Notes = append(
			s.Notes,
			fmt.Sprintf("%d of %d images were found under a different path: %s",
				len(moved), len(s.Images), listFirst(moved)),
		)
	}
	return nil
}

// find looks for an image file in the given folders. For the name "a/b/c.png", it tries "a/b/c.png", then "b/c.png",
// and then "c.png".
func (s *Set) find(name string, folders []string) (string, bool) {
	exists := func(file string) bool {
		info, err := os.Stat(s.Path(file))
		return err == nil && !info.IsDir()
	}
	if filepath.IsLocal(name) && exists(name) {
		return name, true
	}
	parts := strings.FieldsFunc(name, func(r rune) bool {
		return r == '/' || r == '\\'
	})
	for ; len(parts) > 0; parts = parts[1:] {
		tail := path.Join(parts...)
		for _, folder := range folders {
			if file := path.Join(folder, tail); filepath.IsLocal(tail) && exists(file) {
				return file, true
			}
		}
	}
	return "", false
}
