package locate

import (
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// Thresholds for a part's contrast, as fractions of the template's contrast.
const (
	// If a part's contrast relative to the template is below fullContrast, the search accepts weaker edges.
	fullContrast = 0.5
	// leastContrast is the lowest contrast, relative to the template, at which a part is still located. It is a little
	// below the 0.2 that we want to support reliably.
	leastContrast = 0.15
)

// faintScore is the minimum match score for a low-contrast part. It is high because weak edges are accepted for such
// parts, so that the conveyor belt's texture could match by chance.
const faintScore = 0.7

// searchAtAnyContrast is like search, but retries with lower edge thresholds if the part is faint or is not found. Low
// thresholds also match shadows and imprints, so they are lowered only as far as needed. It returns an error if the
// part is too faint.
func (l *Locator) searchAtAnyContrast(s *scratch, frame vision.Raster) ([]match, error) {
	matches := l.search(s, frame)
	contrast, found := l.contrastOf(s.frame, matches, l.spec.MinScore)
	for _, guess := range [...]float64{0.3, 0.1} {
		if !found {
			frame.Faded = 1 - guess
			faint := l.search(s, frame)
			contrast, found = l.contrastOf(s.frame, faint, max(l.spec.MinScore, faintScore))
		}
	}
	switch {
	case !found || contrast >= fullContrast:
		return matches, nil
	case contrast < leastContrast:
		return nil, inspection.GuardErrorf(inspection.GuardFaint,
			"its contrast is %.0f %% of the template's, and must be %.0f %%: "+
				"check the light and the exposure", math.Floor(100*contrast), 100*leastContrast)
	}
	frame.Faded = 1 - contrast
	return l.search(s, frame), nil
}

// contrastOf returns the contrast of the best match relative to the template, as the median ratio of their edge
// strengths. It measures on a strongly downscaled image, so that blur is not mistaken for low contrast. It returns
// false if no match reaches the given score.
func (l *Locator) contrastOf(frame vision.Pyramid, matches []match, score float64) (contrast float64, found bool) {
	if len(matches) == 0 || matches[0].score < score {
		return 0, false
	}
	r := &frame[l.top]
	place := l.place(matches[0], l.top)
	var ratios []float64
	for _, e := range l.voters {
		e = place.apply(e)
		if offset, ok := probe(r, e); ok {
			along := func(t float64) float64 { return r.At(e.x+t*e.nx, e.y+t*e.ny) }
			ratios = append(ratios, (along(offset+1)-along(offset-1))/e.strength)
		}
	}
	if ratios == nil {
		return 1, true
	}
	return vision.Quantile(ratios, 0.5), true
}
