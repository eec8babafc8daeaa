package count

import (
	"cmp"
	"context"
	"errors"
	"image"
	"math"
	"slices"
	"strconv"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

var _ inspection.Assistant = finder{}

// Sketch outlines each blob. An object is labelled with its number, and any other blob with what is wrong with it.
func (finder) Sketch(_ *inspection.SavedCrop, output any) (marks []inspection.Mark) {
	found, _ := output.(census)
	for i, b := range found.objects {
		label := strconv.Itoa(i + 1)
		marks = append(marks, inspection.Mark{Role: inspection.MarkObject, Label: label, Points: b.object.Outline})
	}
	for _, b := range found.unknown {
		label := faultCodes[b.fault]
		marks = append(marks, inspection.Mark{Role: inspection.MarkRejected, Label: label, Points: b.object.Outline})
	}
	return marks[:min(len(marks), maxMarks)]
}

var (
	errNoWholeObject = errors.New("no whole object stands out from the background: " +
		"use an image in which some objects lie apart, and away from the border")
	errUnevenLight = errors.New("the background is not one evenly lit surface: " +
		"light it more evenly, or draw the region around an even part of the background")
	errUnevenBackground = errors.New("the background has marks that stand out as much as a wrong part would: " +
		"draw the region around an even part of the background")
)

const (
	// The proposal tries the contrasts from leastContrast upwards, each contrastStep times the one before.
	leastContrast, contrastStep = 10, 1.25
)

// Propose suggests settings from an image of good objects, which lie apart on their background. The settings take
// objects of any shade, because the template seldom shows all good kinds. Teaching later limits their grey levels.
func (finder) Propose(ctx context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	const cellsAcross = 640 // The sizes of the objects are not known yet, so the search uses a fixed resolution.
	size := good.Of.Rect().Size()
	m := reducedRegion(good.SavedCrop, max(size.X, size.Y)/cellsAcross+1)
	background := m.atCentre(&m.background)
	m.subtract(background)
	best, isFound := bestCut(cutsOf(ctx, m))
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if !isFound {
		return nil, errNoWholeObject
	}
	f := finder{object: anyValue, background: &background, minContrast: best.contrast, grey: anyGrey}
	f.fitAreas(best.smallest, best.largestSpeck)
	f.foreignContrast = inspection.MaxForeignContrast
	f.foreignContrast = f.quietContrast(ctx, f.contrastMap(good.SavedCrop))
	if err := f.passTemplate(ctx, good.SavedCrop); err != nil {
		return nil, err
	}
	p := inspection.Proposal{
		"find_only":        true,
		"object":           f.object,
		"background":       f.background,
		"min_contrast":     f.minContrast,
		"foreign_contrast": f.foreignContrast,
		"min_area_px":      f.minArea,
		"max_dust_px":      f.maxDust,
		"grey":             nil,
	}
	for _, key := range countOnlyKeys {
		p[key] = nil
	}
	return p, nil
}

// passTemplate widens the settings until they find no defect in the template. The search has seen the template at
// another resolution, so a speck or a mark may only show now. The error says why no settings would do.
func (f *finder) passTemplate(ctx context.Context, template inspection.Crop) error {
	const tries, speckMargin = 8, 1.5
	for i := 0; i < tries && f.foreignContrast <= inspection.MaxForeignContrast && ctx.Err() == nil; i++ {
		found := f.inspect(template)
		switch {
		case !found.refusal.IsZero():
			return errUnevenLight
		case len(found.objects) == 0:
			return errNoWholeObject
		case len(found.unknown) == 0 && found.specks <= maxSpecks:
			return nil
		}
		if found.specks > maxSpecks || slices.ContainsFunc(found.unknown, isForeign) {
			f.foreignContrast = math.Ceil(contrastStep * f.foreignContrast)
		}
		for _, b := range found.unknown {
			if b.fault == tooSmall {
				f.maxDust = max(f.maxDust, math.Ceil(min(speckMargin*float64(b.area), f.minArea)))
			}
		}
	}
	return cmp.Or(ctx.Err(), errUnevenBackground)
}

func isForeign(b blob) bool { return b.fault == foreign }

// fitAreas sets the least area and the area of dust, from the smallest object and the largest speck of the template.
func (f *finder) fitAreas(smallest, largestSpeck float64) {
	const objectShare, speckShare, speckMargin = 0.25, 0.015, 1.5
	f.maxDust = max(speckShare*smallest, speckMargin*largestSpeck, minProposedArea)
	f.maxDust = math.Floor(min(f.maxDust, (largestSpeck+smallest)/2))
	f.minArea = max(math.Floor(objectShare*smallest), f.maxDust)
}

// quietContrast returns a value for foreign_contrast that is safely above the template's texture and shadows.
func (f finder) quietContrast(ctx context.Context, m *contrastMap) float64 {
	const margin, least = 1.5, 20
	for f.foreignContrast = inspection.MaxForeignContrast; f.foreignContrast > least/margin; f.foreignContrast /= contrastStep {
		found := f.find(m)
		if slices.ContainsFunc(found.unknown, isForeign) || found.specks > maxSpecks/2 || ctx.Err() != nil {
			break
		}
	}
	return math.Ceil(max(margin*f.foreignContrast, least))
}

// cut is the result of one threshold on the template.
type cut struct {
	contrast float64
	objects  int
	// smallest and largestSpeck are areas in square px, among the blobs that do not touch the border.
	smallest, largestSpeck float64
	// merit is high if the objects contain all edges of the image, and if their outlines run along edges. A threshold
	// that breaks an object up fails the first condition, and one that includes shadows fails the second.
	merit float64
}

// cutsOf tries each threshold. It returns the cuts that find a whole object.
func cutsOf(ctx context.Context, m *contrastMap) (cuts []cut) {
	brighter, darker := m.plane(objectBright), m.plane(objectDark)
	edges := image.NewGray(image.Rectangle{Max: m.size})
	for i := range edges.Pix {
		x, y := i%m.size.X, i/m.size.X
		edges.Pix[i] = uint8(min(stepAt(brighter, x, y, 1)+stepAt(darker, x, y, 1), math.MaxUint8))
	}
	// Edges count only as far as they exceed the background's texture.
	const textureMargin, leastEdge = 4, 12
	texture := max(textureMargin*float64(m.domain.Histogram(edges).Quantile(0.5)), leastEdge)
	weight := func(cells vision.Region, exponent float64) (sum float64) {
		for height, n := range cells.Histogram(edges) {
			sum += n * math.Pow(max(float64(height)-texture, 0), exponent)
		}
		return sum
	}
	allEdges := weight(m.domain, 1)
	border := m.border()
	for contrast := float64(leastContrast); contrast < 200 && ctx.Err() == nil; contrast *= contrastStep {
		c := cut{contrast: math.Round(contrast)}
		solid, specks := solidBlobs(m, m.above(m.either, c.contrast), noiseCells)
		objects := c.sort(m, solid.Components(), border)
		outline := m.outlineOf(objects)
		if c.smallest == 0 || len(outline) == 0 || specks > maxSpecks/2 {
			continue
		}
		const leastSharpness = 2
		if sharpness := weight(outline, 0.5) / outline.Area(); sharpness >= leastSharpness {
			recall := weight(objects.Dilate(edgeCells, m.size).Intersection(m.domain), 1) / allEdges
			c.merit = recall * recall * math.Sqrt(sharpness) / (1 + float64(specks)/maxSpecks)
			cuts = append(cuts, c)
		}
	}
	return cuts
}

// sort tells the objects from the specks by their areas, records both in c, and returns the cells of the objects.
func (c *cut) sort(m *contrastMap, blobs []vision.Region, border vision.Region) vision.Region {
	const speckShare = 0.05 // of the typical area, which is the median with blobs weighted by their area
	slices.SortFunc(blobs, func(a, b vision.Region) int { return cmp.Compare(b.Area(), a.Area()) })
	var remaining, typical float64
	for _, cells := range blobs {
		remaining += cells.Area()
	}
	for i := 0; remaining > 0; i++ {
		typical = blobs[i].Area()
		remaining -= 2 * typical
	}
	for _, cells := range blobs {
		isObject := cells.Area() >= speckShare*typical
		if isObject {
			c.objects++
		}
		switch {
		case overlap(cells, border):
		case isObject:
			c.smallest = m.areaOf(cells)
		default:
			c.largestSpeck = max(c.largestSpeck, m.areaOf(cells))
		}
	}
	return vision.Union(blobs[:c.objects]...)
}

// bestCut returns one of the thresholds that are nearly the best and agree on the number of objects. It takes a low one,
// which also finds fainter objects than the template's. As a margin for shadows, it takes neither the lowest one nor one
// below a third of the highest.
func bestCut(cuts []cut) (_ cut, isFound bool) {
	const goodFrom = 0.94
	if len(cuts) == 0 {
		return cut{}, false
	}
	best := slices.MaxFunc(cuts, func(a, b cut) int { return cmp.Compare(a.merit, b.merit) }).merit
	byNumber := map[int][]cut{}
	var agreeing []cut
	for _, c := range cuts {
		if c.merit < goodFrom*best {
			continue
		}
		if byNumber[c.objects] = append(byNumber[c.objects], c); len(byNumber[c.objects]) > len(agreeing) {
			agreeing = byNumber[c.objects]
		}
	}
	highest := agreeing[len(agreeing)-1].contrast
	at := slices.IndexFunc(agreeing, func(c cut) bool { return c.contrast >= highest/3 })
	return agreeing[max(at, min(len(agreeing)-1, 1))], true
}
