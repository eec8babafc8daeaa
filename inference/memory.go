package inference

import (
	"github.com/assay-vision/assay/inspection"
)

// Memory estimates the main memory used by a recipe's weights, tensors and templates. It returns zero if the recipe is
// not prepared. A shared model is included in the estimate of every recipe that uses it.
func (e *Engine) Memory(r *inspection.Recipe, m inspection.ModelRef) (sum inspection.MemoryCost) {
	e.mu.Lock()
	defer e.mu.Unlock()
	in := e.instances[instanceKey{r.Digest, m.Digest}]
	if in == nil {
		return sum
	}
	for _, l := range in.models {
		cost := l.Memory()
		sum.Own += cost.Own
		sum.Shared = max(sum.Shared, cost.Shared)
	}
	for _, ref := range in.references {
		for _, t := range ref.templates {
			// Count one channel more than the image has, to allow for the template's grey copy or mask.
			sum.Own += int64(t.Size().X * t.Size().Y * (1 + in.colour.Components()))
		}
	}
	return sum
}
