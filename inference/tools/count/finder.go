package count

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/tools/internal/noise"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// finder is a count with `find_only`. It hands every blob above a least area to another check, whatever its size and
// shape. Since nobody knows how many objects to expect, a missed object would not show in their number. The finder
// therefore subtracts the background, and reports everything else that stands out from it as a defect. See ADR 0180.
type finder struct {
	object string
	// background is the colour of the empty background. It is nil if the recipe does not state it.
	background                   *vision.Colour
	minContrast, foreignContrast float64 // in grey levels
	minArea, maxDust             float64 // in square px
	grey                         levels
	isUsed                       bool // isUsed is true if the recipe checks the objects of all its regions.
}

// The values of the key `object`.
const (
	objectBright = "bright"
	objectDark   = "dark"
)

const (
	defaultMinContrast     = 50
	defaultForeignContrast = 30
	// maxSpecks is the largest number of specks of dust that is tolerated. Iron powder on a backlight gave 160.
	maxSpecks = 500
	// noiseCells is the size up to which a blob is removed before gaps are closed, so that specks do not grow together.
	noiseCells = 30
	// edgeCells is the width of the blurred band around a blob, in cells.
	edgeCells = 2
)

const (
	tooSmall = "is smaller than an object"
	foreign  = "stands out from the background, but does not look like an object"
)

// findKeys are the keys that only a count with `find_only` has, and countOnlyKeys are those that it lacks.
var (
	findKeys      = []string{"background", "min_contrast", "foreign_contrast", "max_dust_px"}
	countOnlyKeys = []string{
		"min", "max", "diameter_px", "fill_holes", "enclosed", "shading_correction", "max_rail_area_px", "max_area_px",
		"threshold", "tones", "aspect_ratio", "circularity", "hole_share", "colour", "max_delta_e",
	}
)

func parseFinder(s recipe.Settings) inspection.Tool {
	const defaultMinArea = 100
	for _, key := range countOnlyKeys {
		if s.Has(key) {
			s.Fail(
				key,
				"remove it, or remove find_only",
				"a count that only finds objects leaves them to another check",
			)
		}
	}
	f := finder{
		object:          cmp.Or(s.Choice("object", objectDark, objectBright, anyValue), anyValue),
		minContrast:     cmp.Or(s.Number("min_contrast", 1, 254), defaultMinContrast),
		foreignContrast: cmp.Or(s.Number("foreign_contrast", 1, inspection.MaxForeignContrast), defaultForeignContrast),
		minArea:         cmp.Or(s.Number("min_area_px", 1, maxArea), defaultMinArea),
		grey:            parseGrey(s),
	}
	f.maxDust = cmp.Or(s.Number("max_dust_px", 1, maxArea), dustShare*f.minArea)
	if f.maxDust > f.minArea {
		s.Fail("max_dust_px", "lower it, or raise min_area_px", "objects would be ignored as dust")
	}
	if s.Has("background") {
		c := s.Numbers("background", 3, 0, math.MaxUint8)
		f.background = &vision.Colour{int(c[0]), int(c[1]), int(c[2])}
	}
	return inspection.Tool{Checker: f, Colour: true}
}

// WithLayout implements inspection.LayoutUser.
func (f finder) WithLayout(r *inspection.Recipe, tool string) inspection.Checker {
	isUnchecked := func(own inspection.Region) bool {
		checks := func(g inspection.Region) bool { return g.Each != nil && g.Each.Of == own.Name }
		return own.Tool == tool && !slices.ContainsFunc(r.Regions, checks)
	}
	f.isUsed = !slices.ContainsFunc(r.Regions, isUnchecked)
	return f
}

// Risk implements inspection.RiskReporter.
func (f finder) Risk() inspection.Problem {
	if f.isUsed {
		return inspection.Problem{}
	}
	return inspection.Problemf("RISK_OBJECTS_UNCHECKED",
		"it only finds objects, and nothing checks them: add a region with the key each, or remove find_only")
}

// Constants implements inspection.ConstantUser.
func (f finder) Constants(*inspection.Recipe, string, inspection.Optics) inspection.Constants {
	values := fmt.Sprintf("contrast %g", f.minContrast)
	if c := f.background; c != nil {
		values += fmt.Sprintf(", background %d %d %d", c[0], c[1], c[2])
	}
	if f.grey != anyGrey {
		values += fmt.Sprintf(", grey %g to %g", f.grey.low, f.grey.high)
	}
	return inspection.Constants{Values: values}
}

func (finder) Load(inspection.NetworkRuntime) error { return nil }

// Run finds the objects, and whatever else stands out from the background.
func (f finder) Run(crop inspection.Crop) (any, error) {
	if frame, _ := crop.Frame(); noise.Fills(frame) {
		return census{refusal: noise.Refusal}, nil
	}
	return f.inspect(crop), nil
}

// inspect returns what stands out from a region's background, or a refusal if that is not the recipe's background.
func (f finder) inspect(crop inspection.Crop) census {
	m := f.contrastMap(crop)
	defer m.release()
	if !f.recognises(m, &m.background, usableLight) {
		return census{refusal: backgroundChanged}
	}
	found := f.find(m)
	onlyObjects := len(found.objects) > 0 && len(found.unknown) == 0 && found.specks <= maxSpecks
	if !onlyObjects && !f.recognises(m, &m.background, usualLight) {
		return census{refusal: backgroundChanged}
	}
	return found
}

// contrastMap reduces the region as far as the least area allows, and subtracts its background.
func (f finder) contrastMap(crop inspection.Crop) *contrastMap {
	const cellsAcross = 48 // The side of a square of the least area keeps at least this many cells.
	m := reducedRegion(crop, max(int(math.Sqrt(f.minArea)/cellsAcross), 1))
	f.correctFit(m)
	m.subtract(*cmp.Or(f.background, new(m.atCentre(&m.background))))
	return m
}

// find sorts everything that stands out from the background into objects, unknown blobs and dust.
func (f finder) find(m *contrastMap) (found census) {
	material := m.above(m.plane(f.object), f.minContrast)
	solid, specks := solidBlobs(m, material, min(f.maxDust/m.cellArea, noiseCells))
	found.specks = specks
	smooth := boxFilterInto(m.newPlane(), m.either)
	border := m.border()
	outline := m.outlineOf(solid)
	var seen []vision.Region
	for _, cells := range f.joinPieces(m, solid) {
		isCut := overlap(cells, border)
		if m.areaOf(cells) <= f.maxDust {
			found.specks++
			continue
		}
		// The fit does not follow every lens into the corners. What remains there has no edge.
		if isCut && m.areaOf(cells) < m.areaOf(m.domain)/2 && !f.hasEdge(m, smooth, cells.Intersection(outline)) {
			continue
		}
		if isCut && m.isCoveredBy(cells) {
			return census{refusal: backgroundChanged}
		}
		seen = append(seen, cells)
		b := m.measure(cells, material)
		switch {
		case isCut: // Too little of the object may show to judge its size or its grey level.
		case float64(b.area) < f.minArea:
			b.fault = tooSmall
		case !f.grey.contains(b.median):
			b.fault = otherGrey
		}
		found.add(b)
	}
	f.addForeignBlobs(&found, m, smooth, vision.Union(seen...), material)
	return found
}

// solidBlobs turns a thresholded image into whole blobs. It removes the specks of up to the given number of cells,
// closes thin gaps, and fills the holes. It also returns the number of specks that lie outside the blobs.
func solidBlobs(m *contrastMap, material vision.Region, speckCells float64) (solid vision.Region, specks int) {
	var large []vision.Region
	var small []vision.Run
	for _, cells := range material.Components8() {
		if cells.Area() > speckCells {
			large = append(large, cells)
		} else {
			small = append(small, cells[0])
		}
	}
	solid = vision.Union(large...).Close(1, m.size).FillUp()
	return solid, len(slices.DeleteFunc(small, func(r vision.Run) bool { return solid.Has(r.X1, r.Y) }))
}

// joinPieces returns the components of a mask, after it has joined each fragment to the object right beside it. A shiny
// part falls into such pieces where it mirrors the background. If a piece is a chip, the object's own check sees it.
func (f finder) joinPieces(m *contrastMap, solid vision.Region) []vision.Region {
	const reachShare = 0.2 // of the side of a square of the least area
	all := solid.Components()
	var objects, pieces []vision.Region
	for _, cells := range all {
		if area := m.areaOf(cells); area >= f.minArea {
			objects = append(objects, cells)
		} else if area > f.maxDust {
			pieces = append(pieces, cells)
		}
	}
	if len(pieces) == 0 {
		return all
	}
	reach := reachShare * math.Sqrt(f.minArea/m.cellArea)
	near := vision.Union(objects...).Dilate(reach, m.size)
	pieces = slices.DeleteFunc(pieces, func(cells vision.Region) bool { return !overlap(cells, near) })
	bridges := vision.Union(pieces...).Dilate(reach, m.size).Intersection(near)
	return vision.Union(solid, bridges).FillUp().Components()
}

// addForeignBlobs adds what stands out from the background in another way than the objects do, such as a burnt part on
// a belt that is darker than a good part. The mask `seen` contains the blobs that have been reported already.
//
// Shadows stand out too. A soft shadow has no edge. A hard shadow touches its object, and is thinner than an object.
func (f finder) addForeignBlobs(found *census, m *contrastMap, smooth *image.Gray, seen, material vision.Region) {
	standsOut := m.above(smooth, f.foreignContrast)
	// A part whose contrast is just about min_contrast gives only specks of material. They must neither pass as dust nor
	// hide the part. Dust on a faint shading of the background stays dust.
	for _, cells := range standsOut.Difference(seen.Dilate(edgeCells, m.size)).Components() {
		if m.areaOf(cells) >= f.minArea && float64(cells.Histogram(smooth).Quantile(0.9)) >= 0.75*f.minContrast {
			material = material.Difference(cells)
		}
	}
	known := vision.Union(seen, material)
	covered := known.Dilate(edgeCells, m.size)
	rest := standsOut.Difference(covered)
	if len(rest) == 0 {
		return
	}
	outline := m.outlineOf(rest).Difference(known.Dilate(2*edgeCells, m.size))
	besideSeen := seen.Dilate(edgeCells+1, m.size)
	thickness := coreRadius * math.Sqrt(f.minArea/m.cellArea/math.Pi)
	for _, cells := range rest.Components() {
		switch {
		case !f.hasEdge(m, smooth, cells.Intersection(outline)):
		case m.areaOf(cells) <= f.maxDust:
			found.specks++
		case overlap(cells, besideSeen) && len(cells.FillUp().Difference(covered).Erode(thickness, m.size)) == 0:
		case m.isCoveredBy(cells):
			*found = census{refusal: backgroundChanged}
			return
		default:
			b := m.measure(cells, cells)
			b.fault = foreign
			found.add(b)
		}
	}
}

// hasEdge reports whether enough of a blob's outline is a step in the contrast. It need not be all of the outline,
// because a blob merges with its own shadow.
func (f finder) hasEdge(m *contrastMap, smooth *image.Gray, outline vision.Region) bool {
	const share = 1.0 / 3
	sharp := 0.0
	for _, r := range outline {
		for x := r.X1; x < r.X2; x++ {
			if float64(stepAt(smooth, x, r.Y, edgeCells)) >= f.foreignContrast {
				sharp++
			}
		}
	}
	return sharp > min(share*outline.Area(), 2*math.Sqrt(f.minArea/m.cellArea))
}

// measure describes a blob in pixels of the frame. Its grey level is that of the cells which are also in `material`.
func (m *contrastMap) measure(cells, material vision.Region) blob {
	object := objectOf(cells, m.toFrame)
	median := m.greyLevels(cells.Intersection(material)).Quantile(0.5)
	object.GreyLevel = m.relit(median, cells.Centroid(1))
	return blob{
		area:   int(m.areaOf(cells)),
		median: median,
		place:  object.Box,
		object: object,
	}
}

// Judge reports the number and the areas of the objects, and a defect for everything else that was seen.
func (finder) Judge(o inspection.Observation) (r inspection.ToolResult) {
	found, ran := o.Output.(census)
	if !ran {
		return r
	}
	if !found.refusal.IsZero() {
		return inspection.Refused(found.refusal)
	}
	r.Values = []inspection.Value{{Name: "count", Number: new(float64(len(found.objects)))}}
	if len(found.objects) > 0 {
		small := slices.MinFunc(found.objects, byArea)
		large := slices.MaxFunc(found.objects, byArea)
		r.Values = append(r.Values,
			inspection.Value{Name: "smallest_area", Number: new(float64(small.area)), Unit: "px²", Place: small.place},
			inspection.Value{Name: "largest_area", Number: new(float64(large.area)), Unit: "px²", Place: large.place},
		)
	}
	if found.specks > maxSpecks {
		detail := fmt.Sprintf("%d specks cover the background, and up to %d pass as dust", found.specks, maxSpecks)
		r.Defects = append(r.Defects, inspection.RegionDefect{Class: inspection.ClassUnknownObject, Detail: detail})
	}
	r.Defects = append(r.Defects, found.defects()...)
	return r
}

// NumberNames implements inspection.Measurer.
func (finder) NumberNames() []string { return []string{"count", "smallest_area", "largest_area"} }
