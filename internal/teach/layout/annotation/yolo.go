package annotation

import (
	"errors"
	"fmt"
	"image"
	"math"
	"slices"
	"strconv"
	"strings"
)

// slack is the share of an image's width or height by which a rounded coordinate may lie outside the image.
const slack = 0.02

// maxOutside is the share by which a corner of a polygon may lie outside. Pixels in place of fractions exceed it.
const maxOutside = 0.5

// ParseYOLOLine reads one line of a YOLO label file, for an image of the given size. It returns the number of the class,
// and leaves Box.Class empty. All coordinates are fractions of the image's size, and the line has one of these forms:
//
//	class x y width height, where x and y are the box's centre
//	class x1 y1 x2 y2 x3 y3 ..., which is a polygon or a turned box
//
// A score or the number of a track may follow either form. Key points may follow a box. A file of key points without
// visibilities cannot be told from one of polygons, so hasKeyPoints must say whether data.yaml has kpt_shape.
func ParseYOLOLine(line string, size image.Point, hasKeyPoints bool) (class int, _ Box, _ error) {
	fields := strings.Fields(line)
	v := make([]float64, len(fields))
	for i, field := range fields {
		var err error
		if v[i], err = strconv.ParseFloat(field, 64); err != nil {
			return 0, Box{}, fmt.Errorf("%.20q is not a number: write class, x, y, width and height", field)
		}
	}
	if len(v) < 5 || v[0] != math.Trunc(v[0]) || v[0] < 0 || v[0] > math.MaxInt32 {
		return 0, Box{}, fmt.Errorf("%.60q is neither a box nor a polygon: "+
			"write the class's number, x, y, width and height", strings.TrimSpace(line))
	}
	class, v = int(v[0]), v[1:]
	switch last := fields[len(fields)-1]; {
	case hasKeyPoints, hasVisibilities(v[4:]), len(v) == 6 && v[5] >= 2 && v[5] == math.Trunc(v[5]):
		v = v[:4]
	case len(v) == 6 && (last == "0" || last == "1"):
		return 0, Box{}, errors.New("the line may be a triangle, or a box with a score and a track: " +
			"remove the score and the track, or write the triangle's last number with a decimal point")
	default:
		v = v[:len(v)/2*2]
	}
	b, err := yoloBox(v, size)
	if err == nil && !b.HasArea() {
		err = fmt.Errorf("%.60q has no area: correct the line, or remove it", strings.TrimSpace(line))
	}
	return class, b, err
}

// hasVisibilities reports whether the numbers are key points in the form x, y and visibility. The visibility 2 proves
// that, because it is no fraction.
func hasVisibilities(v []float64) bool {
	isVisible := false
	for point := range slices.Chunk(v, 3) {
		if len(point) < 3 || !slices.Contains([]float64{0, 1, 2}, point[2]) {
			return false
		}
		isVisible = isVisible || point[2] == 2
	}
	return isVisible
}

func yoloBox(v []float64, size image.Point) (Box, error) {
	margin := slack
	if len(v) > 4 {
		margin = maxOutside
	}
	px := make([]number, len(v))
	for i, fraction := range v {
		if !(fraction >= -margin && fraction <= 1+margin) {
			return Box{}, fmt.Errorf("the coordinate %g is not from 0 to 1: "+
				"divide pixels by the image's width or height", fraction)
		}
		px[i] = number(fraction) * number([]int{size.X, size.Y}[i%2])
	}
	if len(px) > 4 {
		return outline(px), nil
	}
	x, y, w, h := px[0], px[1], max(px[2], 0), max(px[3], 0)
	return rectangle(x-w/2, y-h/2, x+w/2, y+h/2), nil
}
