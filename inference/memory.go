package inference

import (
	"github.com/assay-vision/assay/inspection"
)

// Memory estimates what a prepared recipe holds on the CPU: weights, tensors and templates. It is zero for any other.
// Recipes with the same model each count it.
func (e *Engine) Memory(r *inspection.Recipe, m inspection.ModelRef) (sum inspection.MemoryCost) {
	e.mu.Lock()
	defer e.mu.Unlock()
	in := e.instances[instanceKey{r.Digest, m.Digest}]
	if in == nil {
		return sum
	}
	for _, l := range in.models {
		sum.Own += l.cpu.memory.Own
		sum.Shared = max(sum.Shared, l.cpu.memory.Shared)
	}
	for _, ref := range in.references {
		for _, t := range ref.templates {
			sum.Own += int64(t.Size().X * t.Size().Y * (1 + in.colour.Components())) // with a grey copy, or a mask
		}
	}
	return sum
}
