package inference

import (
	"fmt"
	"image"
	"sync"

	"github.com/assay-vision/assay/inference/imaging"
)

// maxSkipped bounds how many sizes of images are told apart for one model.
const maxSkipped = 16

// skips is of which images a model's filter leaves pixels out, so that a thin defect may lie unseen between those
// that it reads.
type skips struct {
	mu    sync.Mutex
	sizes map[image.Point]bool // that were said already
	worst string               // of the size that loses most
	most  float64
}

// see notes an image of a size, decoded as that or smaller, that the model gets or will get. It says what must be said
// of the size where that is new, and reports whether pixels are left out.
func (s *skips) see(specs []imaging.Spec, size, decoded image.Point) (text string, skipped bool) {
	most := 0.0
	for _, spec := range specs {
		most = max(most, spec.Skips(decoded.X, decoded.Y))
	}
	if most == 0 {
		return "", false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sizes[size] || len(s.sizes) >= maxSkipped {
		return "", true
	}
	if s.sizes == nil {
		s.sizes = map[image.Point]bool{}
	}
	s.sizes[size] = true
	text = fmt.Sprintf(
		"images of %d x %d px are shrunk %.3g times by interpolation: linear, which reads 2 of every %.3g px: "+
			"a thin defect between them is not seen: "+
			"write interpolation: antialias in a new version of the model and measure that, "+
			"or cut the images into tiles by the recipe",
		size.X,
		size.Y,
		most,
		most,
	)
	if most > s.most {
		s.worst = text
		s.most = most
	}
	return text, true
}

// warning returns what was said of the size that loses most; empty: no pixel is left out of any image so far.
func (s *skips) warning() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.worst
}

// foresee warns of a size of images that a model will get.
func (e *Engine) foresee(l *loaded, size image.Point) {
	if text, _ := l.skips.see(l.specs, size, size); text != "" {
		e.log.Warn("model does not see every pixel", "model", l.ref.Name, "version", l.ref.Version, "why", text)
	}
}

// foreseeAll warns of the sizes that a recipe names or has templates of.
func (e *Engine) foreseeAll(in *instance) {
	tile := image.Pt(in.recipe.Tiling.Width, in.recipe.Tiling.Height)
	if tile != (image.Point{}) {
		e.foresee(in.model, tile)
	}
	for _, ts := range in.templates {
		if size := ts[0].Size(); tile == (image.Point{}) || size.X <= tile.X && size.Y <= tile.Y {
			e.foresee(in.model, size)
		}
	}
}

// watchPixels counts a frame of which the model does not see every pixel, and warns of the first of its size.
func (e *Engine) watchPixels(l *loaded, size, decoded image.Point) {
	text, skipped := l.skips.see(l.specs, size, decoded)
	if skipped {
		e.metrics.skipped.WithLabelValues(l.ref.Name, l.ref.Version).Inc()
	}
	if text != "" {
		e.log.Warn("model does not see every pixel", "model", l.ref.Name, "version", l.ref.Version, "why", text)
	}
}
