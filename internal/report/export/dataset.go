package export

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// dataset is a ZIP archive of training data that is being written. The images are written first, and their annotations
// last.
type dataset struct {
	zip      *zip.Writer
	at       time.Time
	examples []example
	entries  int // entries counts the images and bounding boxes so far. The limit is maxEntries.
}

func (s *dataset) create(name string) (io.Writer, error) {
	// Store the file without compression, because images are already compressed.
	return s.zip.CreateHeader(&zip.FileHeader{Name: name, Modified: s.at})
}

func (s *dataset) add(name string, data []byte) error {
	w, err := s.create(name)
	if err == nil {
		_, err = w.Write(data)
	}
	return err
}

func (s *dataset) addJSON(name string, v any) error {
	w, err := s.create(name)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(v)
}

func (s *dataset) classes() []string {
	seen := map[string]bool{}
	for _, ex := range s.examples {
		for _, l := range ex.labels {
			seen[l.category()] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// During training, Ultralytics 8.4 silently drops a box that is at most thinBoxWidth px wide at its input, or that is at
// least thinBoxAspect times as long as wide. By default it scales an image's longer side to trainingSize px.
const trainingSize, thinBoxWidth, thinBoxAspect = 640, 2, 100

// countThinBoxes counts the boxes that Ultralytics would drop. Its augmentation also shrinks images, which can drop more.
func (s *dataset) countThinBoxes() (count int64) {
	for _, ex := range s.examples {
		longerSide := float64(max(ex.width, ex.height))
		for _, l := range ex.labels {
			width, length := min(l.box.W(), l.box.H()), max(l.box.W(), l.box.H())
			if width*trainingSize <= thinBoxWidth*longerSide || length >= thinBoxAspect*width {
				count++
			}
		}
	}
	return count
}

type cocoImage struct {
	ID        int    `json:"id"`
	File      string `json:"file_name"`
	Width     int    `json:"width"`
	Height    int    `json:"height"`
	Serial    string `json:"serial,omitempty"`
	Recipe    string `json:"recipe"`
	Revision  int    `json:"recipe_revision"`
	Reference string `json:"reference,omitempty"`
	View      string `json:"view,omitempty"`

	Pose *inspection.Pose `json:"pose,omitempty"`
}

type cocoAnnotation struct {
	ID       int        `json:"id"`
	Image    int        `json:"image_id"`
	Category int        `json:"category_id"`
	Box      [4]float64 `json:"bbox"`
	Area     float64    `json:"area"`
	IsCrowd  int        `json:"iscrowd"`
	Region   string     `json:"region,omitempty"`
	Tool     string     `json:"tool,omitempty"`
}

// writeCOCO writes annotations.json in COCO format. All IDs start at 1, because pycocotools counts an annotation with
// ID 0 as missed (see test/upstream/coco-id-zero.sh).
func (s *dataset) writeCOCO() error {
	classes := s.classes()
	images := []cocoImage{}
	annotations := []cocoAnnotation{}
	categories := []map[string]any{}
	for i, name := range classes {
		categories = append(categories, map[string]any{
			"id":            i + 1,
			"name":          name,
			"supercategory": "defect",
		})
	}
	for i, ex := range s.examples {
		images = append(images, cocoImage{
			i + 1,
			ex.file(),
			ex.width,
			ex.height,
			ex.serial,
			ex.recipe.Name,
			ex.recipe.Revision,
			ex.reference,
			ex.view,
			ex.pose,
		})
		for _, l := range ex.labels {
			annotations = append(annotations, cocoAnnotation{
				ID:       len(annotations) + 1,
				Image:    i + 1,
				Category: slices.Index(classes, l.category()) + 1,
				Box:      [4]float64{l.box.X1, l.box.Y1, l.box.W(), l.box.H()},
				Area:     l.box.W() * l.box.H(),
				Region:   l.region,
				Tool:     l.tool,
			})
		}
	}
	return s.addJSON("annotations.json", map[string]any{
		"info": map[string]any{
			"description":  "Operator decisions, exported by Assay",
			"date_created": s.at.UTC().Format(time.RFC3339),
		},
		"licenses":    []any{},
		"images":      images,
		"annotations": annotations,
		"categories":  categories,
	})
}

func (s *dataset) writeYOLO() error {
	classes := s.classes()
	for _, ex := range s.examples {
		var text []byte
		for _, l := range ex.labels {
			b := l.box
			w := float64(ex.width)
			h := float64(ex.height)
			text = fmt.Appendf(text, "%d %.7f %.7f %.7f %.7f\n",
				slices.Index(classes, l.category()), (b.X1+b.X2)/2/w, (b.Y1+b.Y2)/2/h, b.W()/w, b.H()/h)
		}
		if err := s.add("labels/"+string(ex.id)+".txt", text); err != nil {
			return err
		}
	}
	text := []byte(
		"train: images\nval: images # not split: name other images here before you trust a validation figure\nnames:\n",
	)
	for i, name := range classes {
		text = fmt.Appendf(text, "  %d: %q\n", i, name)
	}
	return s.add("data.yaml", text)
}
