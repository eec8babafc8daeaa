package inference

import (
	"fmt"
	"image"
	"sync"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/models"
)

// maxAliasedSizes is the maximum number of different image sizes that an aliasingMonitor remembers.
const maxAliasedSizes = 16

// aliasingMonitor warns when images are shrunk so much for a model that the resize filter skips pixels. A thin defect
// could be missed in such images.
type aliasingMonitor struct {
	mu          sync.Mutex
	sizes       map[image.Point]bool // image sizes that have already been reported
	worst       string               // worst is the warning for the most strongly shrunk image size seen so far.
	worstFactor float64
}

// observe reports whether resizing an image to the model's input would skip pixels. If so, it also returns a warning,
// but only once per image size. The image's original size is `size`, and its size after decoding, which may be smaller,
// is `decoded`.
func (s *aliasingMonitor) observe(specs []imaging.Spec, size, decoded image.Point) (text string, skipped bool) {
	most := 0.0
	var filter imaging.Filter
	for _, spec := range specs {
		if factor := spec.AliasingFactor(decoded.X, decoded.Y); factor > most {
			most, filter = factor, spec.Filter
		}
	}
	if most == 0 {
		return "", false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sizes[size] || len(s.sizes) >= maxAliasedSizes {
		return "", true
	}
	if s.sizes == nil {
		s.sizes = map[image.Point]bool{}
	}
	s.sizes[size] = true
	name := models.Linear
	if filter == imaging.Nearest {
		name = models.Nearest
	}
	text = fmt.Sprintf(
		"images of %d x %d px are shrunk %.3g times by interpolation: %s, which reads %d of every %.3g px: "+
			"thin defects can be missed: "+
			"set interpolation: antialias in a new version of the model and check its accuracy, "+
			"or enable tiling in the recipe",
		size.X,
		size.Y,
		most,
		name,
		filter.PixelsRead(),
		most,
	)
	if most > s.worstFactor {
		s.worst = text
		s.worstFactor = most
	}
	return text, true
}

// warning returns a message if shrinking images for the model has skipped pixels, and "" otherwise. The message
// describes the worst case so far.
func (s *aliasingMonitor) warning() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.worst
}

// warnAliasing logs a warning if resizing an image of this size for the model would skip pixels. It is used for sizes
// that are known before any frame arrives.
func (e *Engine) warnAliasing(l *loadedModel, size image.Point) {
	if text, _ := l.aliasing.observe(l.Specs, size, size); text != "" {
		e.log.Warn("model does not see every pixel", "model", l.ref.Name, "version", l.ref.Version, "why", text)
	}
}

// warnAliasingForRecipe calls warnAliasing with the sizes of a recipe's regions, tiles and templates.
func (e *Engine) warnAliasingForRecipe(in *instance) {
	if in.model == nil {
		for _, g := range in.recipe.Regions {
			if l := in.tools[g.Tool]; l != nil && g.Each == nil {
				e.warnAliasing(l, g.Rect().Size())
			}
		}
		return
	}
	tile := image.Pt(in.recipe.Tiling.Width, in.recipe.Tiling.Height)
	if tile != (image.Point{}) {
		e.warnAliasing(in.model, tile)
	}
	for _, ref := range in.references {
		if size := ref.templates[0].Size(); tile == (image.Point{}) || size.X <= tile.X && size.Y <= tile.Y {
			e.warnAliasing(in.model, size)
		}
	}
}

// recordAliasing increments a metric if resizing the frame skips pixels, and logs one warning for each image size.
func (e *Engine) recordAliasing(l *loadedModel, size, decoded image.Point) {
	text, skipped := l.aliasing.observe(l.Specs, size, decoded)
	if skipped {
		e.metrics.skipped.WithLabelValues(l.ref.Name, l.ref.Version).Inc()
	}
	if text != "" {
		e.log.Warn("model does not see every pixel", "model", l.ref.Name, "version", l.ref.Version, "why", text)
	}
}
