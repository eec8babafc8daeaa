package catalog

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// SetRejectNotes sets the function that says what a change of a taught model does to the verdict FAIL. It is separate
// from New because that function depends on the catalog. Call it before Run.
func (c *Catalog) SetRejectNotes(notes func(draft.Effect) []inspection.Problem) {
	c.rejectNotes = notes
}

func (c *Catalog) withRejectNotes(result draft.GateResult, effects []draft.Effect) draft.GateResult {
	for _, e := range effects {
		if c.rejectNotes != nil {
			result.Notes = append(result.Notes, c.rejectNotes(e)...)
		}
	}
	return result
}
