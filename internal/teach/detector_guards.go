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
	rules := r.Tool(tool).Objects
	background := inspection.Background{Colour: usualColour(all)}
	if keepsColour && rules.Background != nil {
		background.Colour = rules.Background.Colour
	}
	rules.Background = &background
	rules.Ranges = nil

	measuring := r.WithDetectorRules(tool, rules)
	var objects []seenObject
	var areas []float64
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
	background = fitForeign(background, areas, func(tried inspection.Background) bool {
		trial := rules
		trial.Background = &tried
		trial.IgnoreForeign = false
		trying := r.WithDetectorRules(tool, trial)
		return !slices.ContainsFunc(all, func(one sighting) bool { return len(one.survey(trying).Foreign) > 0 })
	})
	return rules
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
func fitForeign(
	b inspection.Background,
	areas []float64,
	isQuiet func(inspection.Background) bool,
) inspection.Background {
	const margin, leastContrast, mostContrast, step = 1.5, 30, 90, 1.25
	b.MaxDustPx = 1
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
		if limits := provenLimits(byClass[class], inspection.ObjectMeasures()...); len(limits) > 0 {
			all = append(all, inspection.ObjectRanges{Label: class, Limits: limits})
		}
	}
	return all
}
