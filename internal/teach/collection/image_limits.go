package collection

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
)

// fitImageLimits writes the image limits for the frames that a model has learned into recipe r.
//
// A model's first version adds the limits that the recipe lacks. A limit that is still marked as proposed is widened to
// suit the frames, or replaced if this first version is the recipe's only check. Any other limit is a person's choice,
// and only a detector widens it, if it would refuse one of the detector's own images.
func fitImageLimits(made *teach.Taught, r *inspection.Recipe, tool string, isFirst bool) {
	isDetector := r.Tool(tool).Detector != ""
	mayAdd, mayReplace := allowedLimitChanges(r, isDetector, isFirst)
	stated := r.Image.NumbersByKey()
	marked := recipe.ProposedImageKeys(made.Recipe.YAML)
	fitted := inspection.LimitsFor(made.Frames, r.ImageNeeds())
	var added []string
	// Each new key is written above the others.
	for _, limit := range slices.Backward(fitted.Numbers()) {
		old, isStated := stated[limit.Key]
		isWider := limit.Value > old != strings.HasPrefix(limit.Key, "min_")
		switch {
		case limit.Key == inspection.SharpnessScaleKey && (isStated || r.Image.LimitsSharpness()):
		case !isStated && mayAdd:
			if proposeLimit(made, r, limit) && limit.Key != inspection.SharpnessScaleKey {
				added = append(added, limit.String())
			}
		case slices.Contains(marked, limit.Key) && (isWider || mayReplace):
			proposeLimit(made, r, limit)
		case isStated && isDetector && isWider && refusesAny(limit.Key, r.Image, made.Frames):
			widenLimit(made, limit)
		}
	}
	fitProfileLimit(made, r, fitted.Profile, mayReplace)
	if slices.Reverse(added); len(added) > 0 {
		made.Notes = append(made.Notes, "The recipe has got these image limits from the taught images: "+
			strings.Join(added, ", "))
	}
}

func allowedLimitChanges(r *inspection.Recipe, isDetector, isFirst bool) (mayAdd, mayReplace bool) {
	// The frames may show only some of several views. A detector of defects would pass a black image without limits.
	hasOneView := len(r.Views) <= 1
	return isFirst && (hasOneView || isDetector), isFirst && hasOneView && len(r.Tools) <= 1
}

// fitProfileLimit writes the limit against other products, if the recipe needs one. Unless mayReplace is true, it only
// widens a limit that would refuse one of the learned frames.
func fitProfileLimit(made *teach.Taught, r *inspection.Recipe, fitted *inspection.ProfileLimit, mayReplace bool) {
	stated := r.Image.Profile
	isRefused := func(f inspection.ImageFacts) bool { return stated.Check(f) != nil }
	switch {
	case fitted == nil, stated != nil && stated.MaxChange == inspection.MaxProfileChange:
		return
	case mayReplace:
	case slices.ContainsFunc(made.Frames, isRefused):
		fitted.MaxChange = max(fitted.MaxChange, stated.MaxChange)
		const format = "The limit image.max_profile_change is now %g, around a new grey_profile, because it refused " +
			"an image that the detector has learned"
		made.Notes = append(made.Notes, fmt.Sprintf(format, fitted.MaxChange))
	default:
		return
	}
	text, err := recipe.SetProfileLimit(made.Recipe.YAML, fitted)
	if err != nil {
		made.Notes = append(made.Notes, "The recipe's section image cannot be edited, so it has no grey_profile "+
			"for the taught images")
		return
	}
	made.Recipe.YAML = text
}

// proposeLimit writes a limit that is marked as proposed, and reports whether that was possible.
func proposeLimit(made *teach.Taught, r *inspection.Recipe, limit inspection.ImageLimit) bool {
	text := made.Recipe.YAML
	var err error
	// A recipe with a limit of sharpness must say which size it means. So far, this recipe has accepted any.
	if len(r.Image.Size)+len(r.Reference.Templates)+len(r.UnsizedViews()) == 0 {
		text, err = recipe.AllowAnySize(text)
	}
	if err == nil {
		text, err = recipe.ProposeImageLimit(text, limit)
	}
	if err != nil {
		noteUnwritten(made, limit)
		return false
	}
	made.Recipe.YAML = text
	return true
}

func widenLimit(made *teach.Taught, limit inspection.ImageLimit) {
	text, err := recipe.SetLimit(made.Recipe.YAML, "image."+limit.Key, limit.Value)
	if err != nil {
		noteUnwritten(made, limit)
		return
	}
	made.Recipe.YAML = text
	const format = "The limit image.%s is now %g, because it refused an image that the detector has learned"
	made.Notes = append(made.Notes, fmt.Sprintf(format, limit.Key, limit.Value))
}

func noteUnwritten(made *teach.Taught, limit inspection.ImageLimit) {
	const format = "The recipe's section image cannot be edited, so a fault of the lamp or the lens could pass. Write %v there"
	made.Notes = append(made.Notes, fmt.Sprintf(format, limit))
}

// refusesAny reports whether the limit with the given key refuses one of the frames.
func refusesAny(key string, l inspection.ImageLimits, frames []inspection.ImageFacts) bool {
	return slices.ContainsFunc(frames, func(f inspection.ImageFacts) bool {
		return strings.Contains(l.Violation(f), " "+key+" ")
	})
}
