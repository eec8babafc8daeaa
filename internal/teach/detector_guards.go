package teach

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// Guards contains what the teaching images say about a detector of parts (ADR 0196).
type Guards struct {
	// Rules are the detector's rules, with the ranges and the background that its own images pass.
	Rules inspection.DetectorRules
	// Counts has the number of labelled objects of each class, for each image or region that shows any, the oldest first.
	Counts []map[string]int
}

// FitGuards tries the named tool's detector of parts on the product's teaching images, in the version that req.Versions
// names. Each pair of confused classes shares its ranges. If req.Name is another model, which checks the detector's
// objects, the background keeps its colour, because that model's grey levels refer to it. Rules.Background is nil if no
// image could be tried.
func (s *Service) FitGuards(
	ctx context.Context, r *inspection.Recipe, tool string, req Request, confused [][2]string,
) (g Guards, _ error) {
	all, err := s.survey(ctx, r, tool, req)
	if err != nil || len(all) == 0 {
		return g, err
	}
	g.Rules = fitGuards(r, tool, all, confused, req.Name != r.Tool(tool).Model.Name)
	fitted := r.WithDetectorRules(tool, g.Rules)
	for _, one := range all {
		if counts := one.survey(fitted).Labelled; len(counts) > 0 {
			g.Counts = append(g.Counts, counts)
		}
	}
	return g, nil
}

func fitGuards(
	r *inspection.Recipe, tool string, all []sighting, confused [][2]string, keepsColour bool,
) inspection.DetectorRules {
	// A bad image may show what the guards are to stop. All images are bad if each shows a class that fails.
	if good := slices.DeleteFunc(slices.Clone(all), func(s sighting) bool { return s.isBad }); len(good) > 0 {
		all = good
	}
	background := inspection.Background{Colour: usualColour(all)}
	if old := r.Tool(tool).Objects.Background; keepsColour && old != nil {
		background.Colour = old.Colour
	}
	// Objects are measured differently on a plain background, so the ranges are fitted again if it is not plain.
	background.ForeignContrast = inspection.MaxForeignContrast
	rules, areas := fitRanges(r, tool, background, all, confused)
	background = fitForeign(background.Colour, areas, func(tried inspection.Background) bool {
		trial := rules
		trial.Background = &tried
		trial.IgnoreForeign = false
		trying := r.WithDetectorRules(tool, trial)
		return !slices.ContainsFunc(all, func(one sighting) bool { return len(one.survey(trying).Foreign) > 0 })
	})
	if background.ForeignContrast == 0 {
		rules, _ = fitRanges(r, tool, background, all, confused)
	}
	rules.Background = &background
	return rules
}

// fitRanges returns the tool's rules with the ranges that a count's objects have against a background. It also returns
// the areas of the detector's boxes.
func fitRanges(
	r *inspection.Recipe, tool string, background inspection.Background, all []sighting, confused [][2]string,
) (rules inspection.DetectorRules, areas []float64) {
	rules = r.Tool(tool).Objects
	measuring := r.WithDetectorRules(tool, inspection.DetectorRules{
		Background:    &background,
		IgnoreBorder:  rules.IgnoreBorder,
		MaxLengthPx:   rules.MaxLengthPx,
		IgnoreForeign: true,
	})
	var objects []seenObject
	longest := 0.0
	for _, one := range all {
		s := one.survey(measuring)
		for _, o := range s.Counted {
			objects = append(objects, seenObject{Object: o, image: one.image})
		}
		for _, b := range s.Boxes {
			areas = append(areas, b.W()*b.H())
			longest = max(longest, b.W(), b.H())
		}
	}
	if r.Tool(tool).Detector == inspection.DetectorCount {
		rules.Ranges = rangesByClass(objects, confused)
		rules.MaxLengthPx = max(math.Ceil(sizeRoom*longest), 1)
	}
	return rules, areas
}

// usualColour returns the median colour of the images' backgrounds.
func usualColour(all []sighting) [3]int {
	var colours []vision.Colour
	for _, one := range all {
		colours = append(colours, one.scene().Colour())
	}
	return vision.MedianColour(colours)
}

// fitForeign returns the background with the strictest limits for foreign objects that are safely above the texture, the
// shadows and the dust of the images. The areas are those of the detector's boxes. The function isQuiet reports whether
// all images pass. If the limits would be too wide to be of use, Background.ForeignContrast is 0.
func fitForeign(colour [3]int,
	areas []float64,
	isQuiet func(inspection.Background) bool,
) inspection.Background {
	const margin, leastContrast, mostContrast, step = 1.5, 30, 90, 1.25
	b := inspection.Background{Colour: colour, MaxDustPx: 1}
	if len(areas) == 0 {
		return b
	}
	// The very smallest boxes are those that the border cuts.
	small := vision.Quantile(areas, 0.25)
	for _, dustShare := range []float64{0.02, 0.06} {
		b.MaxDustPx = math.Ceil(dustShare * small)
		stricter := b
		stricter.MaxDustPx /= margin
		// The search goes downwards, because at a low contrast the blobs merge, and lose their edges.
		for contrast := float64(mostContrast); ; contrast = max(math.Round(contrast/step), leastContrast) {
			stricter.ForeignContrast = contrast / margin
			stated := b
			stated.ForeignContrast = contrast
			if contrast == b.ForeignContrast || !isQuiet(stricter) || !isQuiet(stated) {
				break
			}
			b = stated
		}
		if b.ForeignContrast > 0 {
			break
		}
	}
	return b
}

// rangesByClass returns the ranges of a count's classes. A class that has none is left out.
func rangesByClass(objects []seenObject, confused [][2]string) (all []inspection.ObjectRanges) {
	byClass := map[string][]seenObject{}
	for _, o := range objects {
		byClass[o.Class] = append(byClass[o.Class], o)
		for _, pair := range confused {
			if at := slices.Index(pair[:], o.Class); at >= 0 {
				byClass[pair[1-at]] = append(byClass[pair[1-at]], o)
			}
		}
	}
	for _, class := range slices.Sorted(maps.Keys(byClass)) {
		limits := provenLimits(byClass[class], inspection.ObjectMeasures()...)
		widenForCount(limits, byClass[class])
		if len(limits) > 0 {
			all = append(all, inspection.ObjectRanges{Label: class, Limits: limits})
		}
	}
	return all
}

// widenForCount widens or removes the ranges that a count cannot trust. It is taught from far fewer objects than a check
// of each object is, and from the very images that its detector has learned.
func widenForCount(limits map[inspection.ObjectMeasure]inspection.Range, objects []seenObject) {
	// With fewer images than this, the leave-one-out test says little about how parts and light vary.
	const enoughImages = 3
	images := map[int]bool{}
	var shapes []float64
	for _, o := range objects {
		images[o.image] = true
		if o.IsWhole() {
			shapes = append(shapes, o.Box.W()/o.Box.H())
		}
	}
	isFew := len(images) < enoughImages
	isPlain := slices.ContainsFunc(objects, func(o seenObject) bool { return o.Silhouette > 0 })
	if isFew && !isPlain {
		clear(limits)
	}
	if _, hasOneSize := limits[inspection.MeasureLength]; !hasOneSize {
		delete(limits, inspection.MeasureSilhouette)
		delete(limits, inspection.MeasureArea)
	}
	// The area of a box changes when its part turns, which shows in the box's shape.
	if isFew || len(shapes) == 0 || slices.Max(shapes) > sizeRoom*slices.Min(shapes) {
		delete(limits, inspection.MeasureArea)
	}
	for m, r := range limits {
		if m == inspection.MeasureArea || m == inspection.MeasureGreyLevel && isFew {
			r = inspection.Range{Min: math.Floor(r.Min / sizeRoom), Max: math.Ceil(r.Max * sizeRoom)}
		}
		if m == inspection.MeasureGreyLevel {
			r.Max = min(r.Max, math.MaxUint8)
		}
		limits[m] = r
	}
}
