package imaging

import "math"

// Shift is a frame's translation against its template, in frame pixels: the template's (x, y) is the frame's (x+X,
// y+Y).
type Shift struct{ X, Y float64 }

// Exceeds reports whether the shift is longer than limit px.
func (s Shift) Exceeds(limit float64) bool { return !(math.Hypot(s.X, s.Y) <= limit) }
