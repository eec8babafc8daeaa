package locate

import (
	"fmt"
	"math"
)

// Contrasts of a part, as shares of the template's.
const (
	// fullContrast is that from which the template's own thresholds find all edges.
	fullContrast = 0.5
	// leastContrast is the least at which a part is located: a fifth, with a margin.
	leastContrast = 0.15
)

// faintScore is the least score of a faint part. At a low threshold, the belt's texture supplies some edges by chance.
const faintScore = 0.7

// searchAtAnyContrast is search, with thresholds that follow a faint part down. They are lowered only so far, and only
// if no clear part is there: otherwise its shadow or its imprint would match too. The error is for a part that is too
// faint.
func (l *Locator) searchAtAnyContrast(s *scratch, frame raster) ([]match, error) {
	matches := l.search(s, frame)
	contrast, found := l.contrastOf(s.frame, matches, l.spec.MinScore)
	for _, guess := range [...]float64{0.3, 0.1} {
		if !found {
			frame.faded = 1 - guess
			faint := l.search(s, frame)
			contrast, found = l.contrastOf(s.frame, faint, max(l.spec.MinScore, faintScore))
		}
	}
	switch {
	case !found || contrast >= fullContrast:
		return matches, nil
	case contrast < leastContrast:
		return nil, fmt.Errorf("its contrast is %.0f %% of the template's, and must be %.0f %%: "+
			"check the light and the exposure", math.Floor(100*contrast), 100*leastContrast)
	}
	frame.faded = 1 - contrast
	return l.search(s, frame), nil
}

// contrastOf returns the median strength of the best match's edges over the template's, if it has the score. It measures
// at the coarsest level, so that blur does not count as low contrast.
func (l *Locator) contrastOf(frame pyramid, matches []match, score float64) (contrast float64, found bool) {
	if len(matches) == 0 || matches[0].score < score {
		return 0, false
	}
	r := &frame[l.top]
	place := l.place(matches[0], l.top)
	var ratios []float64
	for _, e := range l.voters {
		e = place.apply(e)
		if offset, ok := r.probe(e); ok {
			along := func(t float64) float64 { return r.at(e.x+t*e.nx, e.y+t*e.ny) }
			ratios = append(ratios, (along(offset+1)-along(offset-1))/e.strength)
		}
	}
	if ratios == nil {
		return 1, true
	}
	return quantile(ratios, 0.5), true
}
