package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// ContainmentScope selects the frames to examine in a containment (a search for wrongly passed parts). A zero field
// matches everything, but a user must set either From or Lot. Simulated frames, challenge parts and duplicate images
// are never included.
type ContainmentScope struct {
	Line    string   `json:"line,omitempty"`
	Station string   `json:"station,omitempty"`
	Lot     string   `json:"lot,omitempty"` // matches the lot of the frame or of its part
	Recipes []string `json:"recipes,omitempty"`
	// Expiry limits the search to the frames that a check has passed against this date, as Frame.Expiry states it.
	Expiry string `json:"expiry,omitempty"`
	// Device limits the search to the frames that this accelerator has passed with Model, which is a single model. Node
	// names the device's node, and is empty outside a cluster.
	Device string   `json:"device,omitempty"`
	Node   string   `json:"node,omitempty"`
	Model  ModelRef `json:"model,omitzero"`
	// Lines limits the search to the production lines that its author is allowed to see.
	Lines []string `json:"lines,omitempty"`
	// From and To select the time range [From, To). A frame matches if it was received in that range, or if its part's
	// first image was taken in that range. To is capped at the time of the containment's dry run, unless Expiry
	// or Device is set.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
}

// Validate returns an error that wraps ErrInvalid and names the first rule that s breaks, or nil.
func (s ContainmentScope) Validate() error {
	switch {
	case s.From.IsZero() && s.Lot == "":
		return fmt.Errorf("%w: the containment would cover the whole record: give a start time or a lot", ErrInvalid)
	case !s.From.Before(s.To):
		return fmt.Errorf("%w: the time range from %s to %s is empty: give a start that is past, and before the end",
			ErrInvalid, s.From.Format(time.RFC3339), s.To.Format(time.RFC3339))
	}
	return cmp.Or(ValidName("line", s.Line), ValidName("station", s.Station), ValidName("lot", s.Lot))
}

// Within reports whether the scope is limited to the given production lines. An empty list allows every line.
func (s ContainmentScope) Within(lines []string) bool {
	if len(lines) == 0 || slices.Contains(lines, s.Line) {
		return true
	}
	return len(s.Lines) > 0 && !slices.ContainsFunc(s.Lines, func(line string) bool {
		return !slices.Contains(lines, line)
	})
}
