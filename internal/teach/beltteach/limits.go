package beltteach

import (
	"bytes"
	"image"
	"image/draw"
	"image/jpeg"
	"math"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// leastSharpness is the lowest useful min_sharpness. Below it, the sharpness is that of noise, which a video encoder may
// remove altogether.
const leastSharpness = 5

// survey collects the measurements from which the limits of a belt's small frames come.
type survey struct {
	worker *imaging.Worker
	// facts has each frame, followed by that frame without its parts.
	facts []inspection.ImageFacts
}

// add measures a small frame, and also that frame without its parts, because the video may never show the empty belt.
func (s *survey) add(small inspection.Image, parts []inspection.Candidate) error {
	empty, err := withoutParts(small, parts)
	if err != nil {
		return err
	}
	for _, im := range []inspection.Image{small, empty} {
		facts, err := s.worker.MeasureFile(im, 1)
		if err != nil {
			return err
		}
		s.facts = append(s.facts, facts)
	}
	return nil
}

func (s *survey) limits() inspection.ImageLimits {
	limits := inspection.LimitsFor(s.facts, inspection.ImageNeeds{IsLoose: true})
	limits.Size = nil
	// LimitsFor allows for dark parts, which leaves almost no limit for bright parts on a dark belt.
	if least := math.Floor(s.emptyMeanUnderBrightParts() / 2); least > 0 {
		if limits.MinMean == nil || least > *limits.MinMean {
			limits.MinMean = &least
		}
	}
	if limits.MinSharpness != nil && *limits.MinSharpness < leastSharpness {
		limits.MinSharpness = nil
		limits.MinSharpnessFromContrast = nil
	}
	return limits
}

// emptyMeanUnderBrightParts returns the lowest brightness of the empty belt, or 0 if parts can make a frame darker.
func (s *survey) emptyMeanUnderBrightParts() (darkest float64) {
	for i := 0; i < len(s.facts); i += 2 {
		full, empty := s.facts[i].Mean, s.facts[i+1].Mean
		if full < empty-1 {
			return 0
		}
		if i == 0 || empty < darkest {
			darkest = empty
		}
	}
	return darkest
}

// withoutParts paints the parts of a small frame, and their shadows, in the median grey of the rest.
func withoutParts(small inspection.Image, parts []inspection.Candidate) (inspection.Image, error) {
	const shadow = 0.15 // of a part's longer side
	decoded, err := jpeg.Decode(bytes.NewReader(small.Data.Bytes()))
	if err != nil {
		return small, err
	}
	grey, covered := image.NewGray(decoded.Bounds()), image.NewAlpha(decoded.Bounds())
	draw.Draw(grey, grey.Rect, decoded, image.Point{}, draw.Src)
	for _, p := range parts {
		area := inspection.Region{Polygon: p.Box.Polygon()}.Rect().Inset(-round(shadow * max(p.Box.W(), p.Box.H())))
		draw.Draw(covered, area, image.Opaque, image.Point{}, draw.Src)
	}
	var rest []float64
	const stride = 7 // A sample is enough for a median.
	for i := 0; i < len(grey.Pix); i += stride {
		if covered.Pix[i] == 0 {
			rest = append(rest, float64(grey.Pix[i]))
		}
	}
	if len(rest) == 0 {
		return small, nil
	}
	level := uint8(math.Round(vision.Median(rest)))
	for i := range grey.Pix {
		if covered.Pix[i] != 0 {
			grey.Pix[i] = level
		}
	}
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       grey.Rect.Dx(),
		Height:      grey.Rect.Dy(),
		Stride:      grey.Stride,
		Data:        inspection.NewBuffer(nil, grey.Pix),
	}, nil
}
