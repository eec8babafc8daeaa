package count

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// reading is one way to see the objects in the image of a good part. See ADR 0175.
type reading struct {
	id      string // id is that of the option in the editor's question.
	checker checker
	objects []blob
}

// The IDs of readings.
const (
	readPlain = "plain" // what one threshold separates from the background
	readInner = "inner" // what lies within a pocket or a nest
	readWhole = "whole" // all tones together, such as both halves of a capsule
	readHoles = "holes" // the holes in a part
)

// minToneShare is the share of the foreground below which a tone is taken for a highlight or a mark.
const minToneShare = 0.04

func (r reading) area() (sum float64) {
	for _, b := range r.objects {
		sum += float64(b.area)
	}
	return sum
}

// readings returns each way to see objects in the image. The first one is strict: it fails an empty pocket, and an
// object that lacks one of its tones.
func (s search) readings(ctx context.Context, all *vision.Histogram) []reading {
	plain := s.run(ctx, checker{bright: s.bright})
	plain.id = readPlain
	readings := []reading{plain}
	if whole, inner := s.palettes(); whole != nil {
		contents := s.readTones(ctx, readInner, inner)
		if !s.fillsMostPockets(contents, plain) {
			contents = reading{}
		}
		together := s.readTones(ctx, readWhole, whole)
		switch {
		case plain.isAsStrictAs(contents):
		case contents.mayBePiecesOf(together):
			readings = []reading{together, contents, plain}
		default:
			readings = []reading{contents, together, plain}
		}
	}
	readings = slices.DeleteFunc(readings, func(r reading) bool { return len(r.objects) == 0 })
	switch holes := s.readHoles(ctx, all); {
	case len(holes.objects) < max(len(plain.objects), 1): // These are the gaps between objects that touch.
	case len(readings) == 0 && holes.area() < minHoleShare*s.materialArea(all):
	default:
		readings = append(readings, holes)
	}
	return readings
}

// minHoleShare is the share of the material that holes must have to be proposed although nothing else can be counted.
// Smaller holes are probably incidental, like those in printed letters.
const minHoleShare = 0.05

// materialArea returns the number of pixels that stand out from the background.
func (s search) materialArea(all *vision.Histogram) (area float64) {
	threshold, _, _ := all.Otsu()
	for v, n := range all {
		if (v > int(threshold)) == s.bright {
			area += n
		}
	}
	return area
}

// fillsMostPockets reports whether most of what stands out from the background has one of the supposed contents in it.
// If not, the tones are those of different kinds of object, as with mixed sweets.
func (s search) fillsMostPockets(contents, plain reading) bool {
	pockets := plain.objects
	if len(pockets) == 0 && len(contents.objects) > 0 {
		anyBlob := checker{bright: s.bright, grey: anyGrey, minArea: contents.checker.minArea}
		anyBlob.visitBlobs(s.crop, func(b blob, _ vision.Region) { pockets = append(pockets, b) })
	}
	filled := 0
	for _, pocket := range pockets {
		if slices.ContainsFunc(
			contents.objects,
			func(b blob) bool { return b.bounds.Inset(edgeWidth).In(pocket.bounds) },
		) {
			filled++
		}
	}
	return 2*filled > len(pockets)
}

// mayBePiecesOf reports whether the contents of supposed pockets are so small that they may be imprints, or so far from
// the middle that they may be the halves of capsules. Counting only such pieces would miss a broken object.
func (r reading) mayBePiecesOf(whole reading) bool {
	const smallShare, offCentreShare = 0.25, 0.17
	if len(r.objects) != len(whole.objects) || len(r.objects) == 0 {
		return false
	}
	around := whole.objects[0].bounds
	isCentred := func(b blob) bool {
		offset := b.bounds.Min.Add(b.bounds.Max).Sub(around.Min.Add(around.Max)).Div(2)
		return math.Hypot(float64(offset.X), float64(offset.Y)) < offCentreShare*float64(max(around.Dx(), around.Dy()))
	}
	return r.area() < smallShare*whole.area() || !slices.ContainsFunc(r.objects, isCentred)
}

// readHoles fits the settings to the holes in whatever stands out from the background.
func (s search) readHoles(ctx context.Context, all *vision.Histogram) reading {
	_, material, brightMean := all.Otsu()
	if s.bright {
		material = brightMean
	}
	r := search{
		crop:       s.crop,
		bright:     !s.bright,
		background: material,
	}.run(
		ctx,
		checker{bright: !s.bright, enclosed: true},
	)
	r.id = readHoles
	// A hole shows the background, whereas a highlight or a stain is usually nearer to the material's grey level.
	const minLikeness = 0.75
	isMark := func(b blob) bool { return (float64(b.median)-material)/(s.background-material) < minLikeness }
	if slices.ContainsFunc(r.objects, isMark) {
		return reading{}
	}
	return r
}

// isAsStrictAs reports whether a plain reading finds the same objects as a reading with tones, and excludes the grey
// levels of their pockets. That is so if the pockets are dull.
func (r reading) isAsStrictAs(inner reading) bool {
	admits := func(t tone) bool { return t.isBackground() && r.checker.grey.contains(uint8(t.grey)) }
	return len(r.objects) == len(inner.objects) && math.Abs(r.area()-inner.area()) < areaMargin*r.area() &&
		!slices.ContainsFunc(inner.checker.tones, admits)
}

// palettes returns the tones of the image, or nil if one threshold can separate them. In `whole`, all tones except the
// background's belong to the objects. In `inner`, the tones along the outline are pockets, and belong to the background
// too. `inner` is nil if all tones reach the outline.
func (s search) palettes() (whole, inner palette) {
	// A tone lies inside if its share of the outline is less than this part of its share of the area.
	const insideBelow = 0.7
	const anyShare = 0.01
	found := peaks(s.plateaus())
	if len(found) < 3 {
		return nil, nil
	}
	background, _ := found.nearest(int(s.background))
	for i := range found {
		if i != background {
			found[i].minShare = anyShare
		}
	}
	solid := checker{tones: found, grey: anyGrey}.segment(s.crop).foreground
	solid = solid.FillUp()
	var area, outline vision.Histogram
	depths := solid.Depths(s.crop.size)
	for _, r := range solid {
		for i, depth := range depths[r.Y*s.crop.size.X:][r.X1:r.X2] {
			if depth < edgeWidth {
				continue
			}
			v := s.crop.Luma.Pix[r.Y*s.crop.Luma.Stride+r.X1+i]
			area[v]++
			if depth <= edgeWidth+1 {
				outline[v]++
			}
		}
	}
	ofArea, ofOutline := found.shares(&area), found.shares(&outline)
	for i, t := range found {
		if t.isObject() && ofArea[i] < minToneShare {
			continue
		}
		whole = append(whole, t)
		if ofOutline[i] >= insideBelow*ofArea[i] {
			t.minShare = 0
		}
		inner = append(inner, t)
	}
	switch {
	case len(whole) < 3:
		return nil, nil
	case !slices.ContainsFunc(inner, tone.isObject), slices.Equal(inner, whole):
		return whole, nil
	}
	return whole, inner
}

// readTones fits the settings to the objects that have the given tones. The reading has no objects unless each object
// has about the same share of each tone.
func (s search) readTones(ctx context.Context, id string, tones palette) reading {
	const shareMargin, alikeFrom = 0.25, 0.6
	if tones == nil {
		return reading{}
	}
	r := s.run(ctx, checker{tones: tones})
	r.id = id
	for i, t := range tones {
		if t.isBackground() || len(r.objects) == 0 {
			continue
		}
		share := rangeOf(r.objects, func(b blob) float64 { return b.toneShares[i] })
		if share.low < max(alikeFrom*share.high, minToneShare/2) || s.isScattered(tones, i, len(r.objects)) {
			return reading{}
		}
		r.checker.tones[i].minShare = math.Floor(100*(1-shareMargin)*share.low) / 100
	}
	return r
}

// isScattered reports whether a tone falls into more patches than there are objects, as shadows and highlights do.
func (s search) isScattered(tones palette, index, objects int) bool {
	const minShareOfLargest = 0.85
	only := slices.Clone(tones)
	for i := range only {
		if i != index {
			only[i].minShare = 0
		}
	}
	patches := checker{tones: only, grey: anyGrey}.segment(s.crop).foreground.Components()
	areas := make([]float64, len(patches))
	for i, pixels := range patches {
		areas[i] = pixels.Area()
	}
	slices.Sort(areas)
	slices.Reverse(areas)
	var all, largest float64
	for i, area := range areas {
		if all += area; i < objects {
			largest = all
		}
	}
	return largest < minShareOfLargest*all
}

// plateaus returns the histogram of the region without its edges, whose grey levels would give false peaks.
func (s search) plateaus() *vision.Histogram {
	const maxStep = 12 // grey levels within 2 x 2 px
	var flat vision.Histogram
	luma, size := s.crop.Luma, s.crop.size
	for _, r := range s.crop.domain {
		if r.Y == size.Y-1 {
			break
		}
		upper := luma.Pix[r.Y*luma.Stride:][r.X1:min(r.X2+1, size.X)]
		lower := luma.Pix[(r.Y+1)*luma.Stride+r.X1:][:len(upper)]
		for x := 1; x < len(upper); x++ {
			a, b, c, d := int(upper[x-1]), int(upper[x]), int(lower[x-1]), int(lower[x])
			if max(a, b, c, d)-min(a, b, c, d) <= maxStep {
				flat[a]++
			}
		}
	}
	return &flat
}

// peaks returns the most prominent modes of the histogram as tones, from dark to bright.
func peaks(h *vision.Histogram) (found palette) {
	const window, sigmas, minRise, minApart = 4, 5, 3, 0.75 * minContrast
	var smooth vision.Histogram
	order := make([]int, len(h))
	for v := range h {
		order[v] = v
		for near := max(v-window, 0); near <= min(v+window, len(h)-1); near++ {
			smooth[v] += h[near] * (1 - math.Abs(float64(near-v))/(window+1))
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(smooth[b], smooth[a]) })
	for _, v := range order {
		isOnSlopeOf := func(higher tone) bool {
			from, to := min(v, int(higher.grey)), max(v, int(higher.grey))
			valley := slices.Min(smooth[from : to+1])
			return to-from < minApart || smooth[v] <= max(minRise*valley, valley+sigmas*math.Sqrt(smooth[v]))
		}
		isTop := smooth[v] >= max(smooth[max(v-1, 0)], smooth[min(v+1, len(h)-1)])
		if isTop && len(found) < maxTones && !slices.ContainsFunc(found, isOnSlopeOf) {
			found = append(found, tone{grey: float64(v)})
		}
	}
	slices.SortFunc(found, func(a, b tone) int { return cmp.Compare(a.grey, b.grey) })
	return found
}
