package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// ContainmentScope selects the frames of a containment. Zero fields do not limit, but From or Lot is required.
// Simulated frames, masters and second copies of an image are never in a scope.
type ContainmentScope struct {
	Line    string   `json:"line,omitempty"`
	Station string   `json:"station,omitempty"`
	Lot     string   `json:"lot,omitempty"` // of the frame, or of its part
	Recipes []string `json:"recipes,omitempty"`
	Lines   []string `json:"lines,omitempty"` // those that its author may see
	// A frame is in [From, To) if it was received then, or if its part's first image was taken then. To is never later
	// than the dry run.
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

// Within reports whether the scope covers no line besides the given ones. No lines means all.
func (s ContainmentScope) Within(lines []string) bool {
	if len(lines) == 0 || slices.Contains(lines, s.Line) {
		return true
	}
	return len(s.Lines) > 0 && !slices.ContainsFunc(s.Lines, func(line string) bool {
		return !slices.Contains(lines, line)
	})
}
