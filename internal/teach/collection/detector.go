package collection

import (
	"fmt"
	"maps"
	"math"
	"slices"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
)

const (
	// noiseSharpness is how many times sharper than the sharpest taught image a frame must be to count as noise.
	noiseSharpness = 4
	// countLeeway widens a count's limits of contrast and sharpness, because both vary with the number of objects.
	countLeeway = 2.5
	// sameSizeMargin is the margin of a finder's crops if all its boxes have one size, as a share of that size. Such a box
	// says nothing about where its object ends, so a larger object would otherwise be cut off.
	sameSizeMargin = 0.25
)

// fitToDetector writes into recipe r what a newly taught detector needs. The argument `base` is the version that the
// new one replaces, or nil.
func fitToDetector(made *teach.Taught, r *inspection.Recipe, tool string, base *models.Model) error {
	switch made.Detected.Use {
	case inspection.DetectorFinder:
		// A finder gets no image limits, because the brightness of a belt depends on the number of its objects. The check
		// of the objects refuses a blank image by itself.
		return widenMargins(made, r, tool, base)
	case inspection.DetectorCount:
		if err := addCounts(made, r, tool, base); err != nil {
			return err
		}
	case inspection.DetectorDefects:
	default:
		return nil
	}
	fitImageLimits(made, r.Image, base == nil)
	return nil
}

// addCounts gives each new class of a detector the count that most of its images show. A rule that exists stays, and so
// does the absence of a rule that somebody has removed.
func addCounts(made *teach.Taught, r *inspection.Recipe, tool string, base *models.Model) (err error) {
	made.Detector = protobuf.CloneOf(made.Detector) // A repeated job shares the report with the first request.
	made.Detector.NewCounts = map[string]int32{}
	for _, class := range slices.Sorted(maps.Keys(made.Detector.GetClasses())) {
		_, hasRule := r.Tool(tool).Classes[class]
		if hasRule || base != nil && slices.Contains(base.Manifest.Labels, class) {
			continue
		}
		n := made.Detected.Counts[class]
		if made.Recipe.YAML, err = recipe.AddCount(made.Recipe.YAML, tool, class, n); err != nil {
			return fmt.Errorf("%w: the count of class %s cannot be written into the recipe (%s): "+
				"add the rule {expect: %d} under classes, and teach again", inspection.ErrRefused, class, err.Error(), n)
		}
		made.Detector.NewCounts[class] = proto.FromInt(n)
	}
	return nil
}

// widenMargins gives the crops of a finder's first version a wider margin if all its boxes have one size. Later versions
// leave the margin alone, because the models that check the objects have learned their crops.
func widenMargins(made *teach.Taught, r *inspection.Recipe, tool string, base *models.Model) (err error) {
	if base != nil || !made.Detector.GetSameSize() {
		return nil
	}
	margin := math.Round(sameSizeMargin * made.Detected.BoxPx)
	for _, g := range r.Regions {
		if g.Each == nil || r.FinderOf(g).Tool != tool || g.Each.MarginPx >= margin {
			continue
		}
		if made.Recipe.YAML, err = recipe.SetObjectKey(made.Recipe.YAML, g.Name, "margin_px", margin); err != nil {
			return fmt.Errorf("%w: the margin cannot be written into region %s (%s): "+
				"give its key each margin_px: %g, and teach again", inspection.ErrRefused, g.Name, err.Error(), margin)
		}
	}
	return nil
}

// fitImageLimits makes sure that a black image or noise, in which a detector finds nothing, cannot pass. The first
// version adds the limits that the recipe lacks. Any version widens a limit that would refuse one of its own images.
func fitImageLimits(made *teach.Taught, old inspection.ImageLimits, isFirst bool) {
	frames := made.Detected.Frames
	fitted := inspection.LimitsFor(frames)
	sharpest := 0.0
	for _, f := range frames {
		sharpest = max(sharpest, f.Sharpness)
	}
	if made.Detected.Use == inspection.DetectorCount {
		sharpest *= countLeeway
		fitted.MinContrast = new(math.Floor(*fitted.MinContrast*10/countLeeway) / 10)
	}
	fitted.MaxSharpness = new(math.Ceil(noiseSharpness * sharpest))
	for _, limit := range []struct {
		key  string
		only inspection.ImageLimits // only has the recipe's present value of this limit.
		to   *float64
	}{
		{maxMean, inspection.ImageLimits{MaxMean: old.MaxMean}, fitted.MaxMean},
		{minMean, inspection.ImageLimits{MinMean: old.MinMean}, fitted.MinMean},
		{minContrast, inspection.ImageLimits{MinContrast: old.MinContrast}, fitted.MinContrast},
		{maxSharpness, inspection.ImageLimits{MaxSharpness: old.MaxSharpness}, fitted.MaxSharpness},
	} {
		l := limit.only
		isAbsent := l.MaxMean == nil && l.MinMean == nil && l.MinContrast == nil && l.MaxSharpness == nil
		isRefused := slices.ContainsFunc(frames, func(f inspection.ImageFacts) bool { return l.Violation(f) != "" })
		if !isRefused && !(isAbsent && isFirst) {
			continue
		}
		text, err := recipe.SetLimit(made.Recipe.YAML, limit.key, *limit.to)
		if err != nil {
			const format = "The recipe has no section image, so a failed lamp or camera could pass. Set %s to %g"
			made.Notes = append(made.Notes, fmt.Sprintf(format, limit.key, *limit.to))
			continue
		}
		made.Recipe.YAML = text
		if isRefused {
			const format = "The limit %s is now %g, because it refused an image that the detector has learned"
			made.Notes = append(made.Notes, fmt.Sprintf(format, limit.key, *limit.to))
		}
	}
}
