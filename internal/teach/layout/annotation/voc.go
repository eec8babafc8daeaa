package annotation

import (
	"fmt"
	"math"
	"strings"
)

// vocFile is Pascal VOC's file for one image, which LabelImg writes by default.
type vocFile struct {
	File    string      `xml:"filename"`
	Width   number      `xml:"size>width"`
	Height  number      `xml:"size>height"`
	Objects []vocObject `xml:"object"`
}

type vocObject struct {
	Class string `xml:"name"`
	Box   struct {
		X1 number `xml:"xmin"`
		Y1 number `xml:"ymin"`
		X2 number `xml:"xmax"`
		Y2 number `xml:"ymax"`
	} `xml:"bndbox"`
	// Turned is the box of roLabelImg, whose angle is in radians.
	Turned *struct {
		X     number `xml:"cx"`
		Y     number `xml:"cy"`
		W     number `xml:"w"`
		H     number `xml:"h"`
		Angle number `xml:"angle"`
	} `xml:"robndbox"`
	// Attributes has CVAT's rotation, in degrees.
	Attributes []struct {
		Name  string `xml:"name"`
		Value string `xml:"value"`
	} `xml:"attributes>attribute"`
}

func parseVOC(text []byte) (File, error) {
	var voc vocFile
	if err := xmlDecoder(text).Decode(&voc); err != nil {
		return File{}, fmt.Errorf("not a file of Pascal VOC: %w", err)
	}
	if voc.File == "" && voc.Width == 0 && len(voc.Objects) == 0 {
		return File{}, ErrUnknownFormat
	}
	f := File{IsSidecar: true, Images: []Image{{File: strings.TrimSpace(voc.File), Size: size(voc.Width, voc.Height)}}}
	for i, object := range voc.Objects {
		b, err := object.box()
		if err != nil {
			return File{}, fmt.Errorf("object %d: %w", i+1, err)
		}
		b.Class = strings.TrimSpace(object.Class)
		f.add(0, fmt.Sprint("object ", i+1), b)
	}
	return f, nil
}

func (o vocObject) box() (Box, error) {
	if t := o.Turned; t != nil {
		return turned(rectangle(t.X-t.W/2, t.Y-t.H/2, t.X+t.W/2, t.Y+t.H/2), t.Angle*180/math.Pi), nil
	}
	var degrees number
	for _, a := range o.Attributes {
		if a.Name == "rotation" {
			if err := degrees.UnmarshalText([]byte(a.Value)); err != nil {
				return Box{}, err
			}
		}
	}
	return turned(rectangle(o.Box.X1, o.Box.Y1, o.Box.X2, o.Box.Y2), degrees), nil
}
