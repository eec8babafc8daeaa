package store

import (
	"encoding/json"

	"github.com/assay-vision/assay/inspection"
)

// windowColumn returns the value of results.belt_window, which is NULL for a frame that is no window.
func windowColumn(w *inspection.BeltWindow) any {
	if w == nil {
		return nil
	}
	text, err := json.Marshal(w)
	if err != nil { // The window was read from JSON, so its numbers are finite.
		return nil
	}
	return string(text)
}
