package imaging

// Shift is a frame's translation against its template, in frame pixels: the template's (x, y) is the frame's (x+X,
// y+Y).
type Shift struct{ X, Y float64 }
