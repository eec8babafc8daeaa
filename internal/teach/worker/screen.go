package worker

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

const (
	// An image gets a lighting warning if its brightness or red-to-blue ratio differs from the median of all images by
	// more than this fraction.
	lightTolerance = 0.15
	heatStep       = 8 // heatStep is the size of one heatmap cell, in pixels of the model's input.
)

// screen returns the score and warnings for each good training image of a new model, keyed by name. Skipped images are
// included with the warning WarnUnusable.
func screen(m *train.Model, set trainingSet) map[string]ScreenedImage {
	byName := map[string]ScreenedImage{}
	for name, reason := range set.skipped {
		byName[name] = ScreenedImage{
			Name:     name,
			Warnings: []ImageWarning{WarnUnusable},
			Detail:   reason,
			Guard:    set.guards[name],

			LacksPixels: set.lacksPixels[name],
		}
	}
	var resized []*image.NRGBA
	for _, p := range m.Images {
		resized = append(resized, p.Resized)
	}
	samePart := graph.NearDuplicateIndices(resized)
	light := lightingOutliers(resized)
	for i, p := range m.Images {
		im := ScreenedImage{
			Name:      p.Name,
			Learned:   !p.Excluded,
			Score:     p.Score,
			HeatWidth: p.Resized.Rect.Dx() / heatStep,
		}
		frame := set.sizes[p.Name]
		rows := p.Resized.Rect.Dy() / heatStep
		for k := range im.HeatWidth * rows {
			at := inspection.Point{
				X: (float64(k%im.HeatWidth) + 0.5) / float64(im.HeatWidth) * float64(frame.Width),
				Y: (float64(k/im.HeatWidth) + 0.5) / float64(rows) * float64(frame.Height),
			}
			im.Heat = append(im.Heat, float32(p.HeatInFrame(at, frame)))
		}
		warn := func(w ImageWarning, applies bool) {
			if applies {
				im.Warnings = append(im.Warnings, w)
			}
		}
		warn(WarnOutlier, p.Excluded)
		warn(WarnWouldPass, p.Excluded && p.Score < 0.5)
		warn(WarnSamePart, samePart[i])
		warn(WarnOtherLight, light[i])
		warn(WarnAnotherSize, frame != m.Frames[0] && len(set.origins[p.Name].Object) == 0)
		byName[p.Name] = im
	}
	return byName
}

// lightingOutliers reports which images have an unusual brightness or colour. A large group of similar images is not
// unusual, because it shows a variant that the line produces, such as another juice in the same bottle.
func lightingOutliers(images []*image.NRGBA) []bool {
	const leastGroup, leastGroupShare = 3, 0.15
	var brightness, colour []float64
	for _, im := range images {
		var mean [4]float64
		for i, v := range im.Pix {
			mean[i%4] += 4 * float64(v) / float64(len(im.Pix))
		}
		var l models.Lighting
		l.Include([3]float64(mean[:3]))
		brightness = append(brightness, l.Brightness[0])
		colour = append(colour, l.RedToBlue[0])
	}
	differs := func(i int, fromBrightness, fromColour float64) bool {
		return math.Abs(brightness[i]-fromBrightness) > lightTolerance*fromBrightness ||
			math.Abs(colour[i]-fromColour) > lightTolerance*fromColour
	}
	median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	usualBrightness := median(brightness)
	usualColour := median(colour)
	other := make([]bool, len(images))
	for i := range images {
		var group float64
		for k := range images {
			if !differs(k, brightness[i], colour[i]) {
				group++
			}
		}
		other[i] = differs(i, usualBrightness, usualColour) &&
			group < max(leastGroup, leastGroupShare*float64(len(images)))
	}
	return other
}

// ImageWarning names a possible problem with a training image, which the user should check.
type ImageWarning string

// These are the warnings that a training image can get.
const (
	// WarnUnusable means that the image was left out, for example because it is unreadable, blank or a duplicate.
	WarnUnusable ImageWarning = "unusable"
	// WarnOutlier means that the image was left out because it looks unlike the others. For example, it may show no
	// part.
	WarnOutlier ImageWarning = "outlier"
	// WarnWouldPass means that the image is an outlier, but the model would not flag it.
	WarnWouldPass ImageWarning = "would_pass"
	// WarnSamePart means that another image seems to show the same physical part.
	WarnSamePart    ImageWarning = "same_part"
	WarnOtherLight  ImageWarning = "other_light"  // brightness or colour differs from most images
	WarnAnotherSize ImageWarning = "another_size" // its size differs from that of most images
)

// ScreenedImage is the result of comparing a training image with the others.
type ScreenedImage struct {
	Name      string
	Learned   bool
	Score     float64 // 0..1; the model flags scores of 0.5 or more
	Warnings  []ImageWarning
	Detail    string    // Detail gives the reason if the image could not be used.
	Heat      []float32 // Heat is a map of anomaly scores that covers the whole image, in rows of HeatWidth values.
	HeatWidth int
	Image     int            // Image is the index of the original image in the user's request.
	Object    inspection.Box // Object is the box of the object that is meant, in pixels of the frame. It may be zero.
	Defective bool
	Misjudged bool           // Misjudged is true if the model flags this good image, or misses this bad part.
	Guess     inspection.Box // Guess is where the model locates a bad part's defect, in pixels of the frame.

	// Guard is set if one of the locator's guards has refused the image, or if an object is left out.
	Guard inspection.ProblemCode
	// LacksPixels is true if the image was kept reduced, for a model with another input. It is never enlarged.
	LacksPixels bool

	GuessOnBackground bool // GuessOnBackground is true if the box in Guess lies mostly outside the part.
	Doubtful          bool // Doubtful is true if the image's score suggests that its label is wrong.
	// SmallDefect is true if a marked defect may be too small for the model to see after resizing.
	SmallDefect bool
}
