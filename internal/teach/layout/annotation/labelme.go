package annotation

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
)

// labelMeFile is the file that LabelMe and X-AnyLabeling write for one image.
type labelMeFile struct {
	File   string         `json:"imagePath"`
	Width  number         `json:"imageWidth"`
	Height number         `json:"imageHeight"`
	Shapes []labelMeShape `json:"shapes"`
	// Flags says which classes the whole image has.
	Flags map[string]bool `json:"flags"`
}

type labelMeShape struct {
	Class  string     `json:"label"`
	Type   string     `json:"shape_type"` // Early versions have only polygons, and leave the type out.
	Points [][]number `json:"points"`
	// Group is the same for the pieces of one object, and for an object and its key points.
	Group *number `json:"group_id"`
}

func parseLabelMe(text []byte) (File, error) {
	var labelMe labelMeFile
	if err := json.Unmarshal(text, &labelMe); err != nil {
		return File{}, fmt.Errorf("not a file of LabelMe: %w", err)
	}
	f := File{IsSidecar: true, Images: []Image{{File: labelMe.File, Size: size(labelMe.Width, labelMe.Height)}}}
	groups := map[number][]Box{}
	for _, shape := range labelMe.Shapes {
		if b := shape.box(); shape.Group != nil && !b.IsCrowd {
			groups[*shape.Group] = append(groups[*shape.Group], b)
		}
	}
	for i, shape := range labelMe.Shapes {
		var group []Box
		if shape.Group != nil {
			group = groups[*shape.Group]
		}
		b := shape.box()
		if isKeyPoint := b.IsCrowd && len(group) > 0; isKeyPoint || isReservedLabel(shape.Class) {
			continue
		}
		for _, o := range group { // Each piece gets the box of the whole object, which Distinct then keeps once.
			if o.Class == b.Class && o.IsOutline && b.IsOutline {
				b.Box = Union(b.Box, o.Box)
			}
		}
		f.add(0, fmt.Sprintf("shapes[%d]", i), b)
	}
	for _, class := range slices.Sorted(maps.Keys(labelMe.Flags)) {
		if labelMe.Flags[class] && !isReservedLabel(class) {
			f.add(0, "flags", Box{Class: class, IsCrowd: true})
		}
	}
	return f, nil
}

// isReservedLabel reports whether LabelMe's own converters take a label for no class.
func isReservedLabel(label string) bool { return label == "__ignore__" || label == "_background_" }

func (s labelMeShape) box() (b Box) {
	switch xy := slices.Concat(s.Points...); {
	case s.Type == "point", s.Type == "points":
		b.IsCrowd = true
	case s.Type == "line", s.Type == "linestrip":
		b = line(xy)
	case s.Type == "circle" && len(xy) == 4: // the centre, and a point on the circle
		radius := number(math.Hypot(float64(xy[2]-xy[0]), float64(xy[3]-xy[1])))
		b = ellipse(xy[0], xy[1], radius, radius, 0)
	default:
		b = outline(xy)
		b.IsOutline = s.Type != "rectangle"
	}
	b.Class = s.Class
	return b
}
