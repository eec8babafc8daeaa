package count

import (
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

var (
	_ inspection.Finder     = checker{}
	_ inspection.Finder     = finder{}
	_ inspection.LayoutUser = checker{}
	_ inspection.LayoutUser = finder{}
)

// WithLayout implements inspection.LayoutUser.
func (c checker) WithLayout(r *inspection.Recipe, tool string) inspection.Checker {
	c.handsOn = r.Finds(tool)
	return c
}

// Objects implements inspection.Finder. An ordinary count hands on the objects that it counts, and keeps its limits.
func (checker) Objects(output any) []inspection.Object { return handedOn(output) }

// Objects implements inspection.Finder.
func (finder) Objects(output any) []inspection.Object { return handedOn(output) }

func handedOn(output any) (objects []inspection.Object) {
	found, _ := output.(census)
	for _, b := range found.objects {
		objects = append(objects, b.object)
	}
	return objects
}

// objectOf describes a blob in pixels of the frame.
func objectOf(pixels vision.Region, toFrame func(inspection.Point) inspection.Point) inspection.Object {
	object := inspection.Object{Outline: inspection.Polygon(pixels.Outline()).Map(toFrame), Score: 1}
	object.Box = inspection.Area{Polygon: object.Outline}.Bounds()
	axis, elongation := pixels.EllipticAxis()
	if elongation < inspection.MinElongation {
		return object
	}
	// The third moment along the axis is positive towards the lighter end, which is called the top.
	centre := pixels.Centroid(1)
	sin, cos := math.Sincos(axis)
	skew := 0.0
	for _, r := range pixels {
		for x := r.X1; x < r.X2; x++ {
			along := (float64(x)+0.5-centre.X)*cos + (float64(r.Y)+0.5-centre.Y)*sin
			skew += along * along * along
		}
	}
	towardsTop := math.Copysign(1, skew)
	from := toFrame(centre)
	to := toFrame(inspection.Point{X: centre.X + towardsTop*cos, Y: centre.Y + towardsTop*sin})
	object.Angle = math.Atan2(to.X-from.X, from.Y-to.Y) * 180 / math.Pi
	return object
}

// describeObjects prepares the objects of an ordinary count for another check. The pixels of objects[i] are pixels[i].
func describeObjects(objects []blob, pixels []vision.Region, crop *inspection.SavedCrop) {
	all := vision.Union(pixels...)
	for i, own := range pixels {
		objects[i].object = objectOf(own, crop.ToFrame)
		for _, step := range &neighbours {
			if overlap(relativeTo(step, own).Difference(own), all) {
				objects[i].object.Touches = true
			}
		}
	}
}
