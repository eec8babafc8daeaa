package annotation

import (
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// cvatFile is the format "CVAT for images 1.1". A job, a task or a project may have been exported.
type cvatFile struct {
	JobClasses     []string    `xml:"meta>job>labels>label>name"`
	TaskClasses    []string    `xml:"meta>task>labels>label>name"`
	ProjectClasses []string    `xml:"meta>project>labels>label>name"`
	Images         []cvatImage `xml:"image"`
	Tracks         []struct{}  `xml:"track"`
}

type cvatImage struct {
	File   string      `xml:"name,attr"`
	Subset string      `xml:"subset,attr"`
	Width  number      `xml:"width,attr"`
	Height number      `xml:"height,attr"`
	Shapes []cvatShape `xml:",any"`
}

// cvatShape has the attributes of all shapes. The name of its element is the kind of shape.
type cvatShape struct {
	XMLName  xml.Name
	Class    string `xml:"label,attr"`
	Rotation number `xml:"rotation,attr"` // in degrees
	Points   string `xml:"points,attr"`   // as in "1.5,2;3,4"

	X1 number `xml:"xtl,attr"`
	Y1 number `xml:"ytl,attr"`
	X2 number `xml:"xbr,attr"`
	Y2 number `xml:"ybr,attr"`

	CentreX number `xml:"cx,attr"`
	CentreY number `xml:"cy,attr"`
	RadiusX number `xml:"rx,attr"`
	RadiusY number `xml:"ry,attr"`

	Left   number `xml:"left,attr"`
	Top    number `xml:"top,attr"`
	Width  number `xml:"width,attr"`
	Height number `xml:"height,attr"`
}

func parseCVAT(text []byte) (File, error) {
	var cvat cvatFile
	if err := xmlDecoder(text).Decode(&cvat); err != nil {
		return File{}, fmt.Errorf("not a file of CVAT: %w", err)
	}
	if len(cvat.Tracks) > 0 {
		return File{}, errors.New(`it has the tracks of a video: export the task as "CVAT for images"`)
	}
	if len(cvat.Images) == 0 || slices.ContainsFunc(cvat.Images, func(im cvatImage) bool { return im.File == "" }) {
		return File{}, ErrUnknownFormat
	}
	f := File{Classes: slices.Concat(cvat.JobClasses, cvat.TaskClasses, cvat.ProjectClasses)}
	for i, im := range cvat.Images {
		f.Images = append(f.Images, Image{File: im.File, Size: size(im.Width, im.Height), Subset: im.Subset})
		for _, shape := range im.Shapes {
			b, err := shape.box()
			if err != nil {
				return File{}, fmt.Errorf("a %s in %s: %w", shape.XMLName.Local, im.File, err)
			}
			b.Class = shape.Class
			f.add(i, "a "+shape.XMLName.Local, b)
		}
	}
	return f, nil
}

func (s cvatShape) box() (Box, error) {
	fields := strings.FieldsFunc(s.Points, func(c rune) bool { return c == ',' || c == ';' })
	xy := make([]number, len(fields))
	for i, field := range fields {
		if err := xy[i].UnmarshalText([]byte(field)); err != nil {
			return Box{}, err
		}
	}
	switch s.XMLName.Local {
	case "box":
		return turned(rectangle(s.X1, s.Y1, s.X2, s.Y2), s.Rotation), nil
	case "ellipse":
		return ellipse(s.CentreX, s.CentreY, s.RadiusX, s.RadiusY, s.Rotation), nil
	case "mask":
		return rectangle(s.Left, s.Top, s.Left+s.Width, s.Top+s.Height), nil
	case "polygon":
		return outline(xy), nil
	case "polyline":
		return line(xy), nil
	}
	return Box{IsCrowd: true}, nil // a tag, points, a skeleton or a cuboid
}
