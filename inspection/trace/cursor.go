package trace

import "github.com/assay-vision/assay/inspection"

// After returns an opaque cursor for the page that follows position p. For p, pass the position of the first frame of
// the current page's last run.
func (q RunQuery) After(p inspection.Position) string { return p.Cursor(q.filter()) }

// Position parses the query's cursor, like Query.Position.
func (q RunQuery) Position() (inspection.Position, error) {
	return inspection.ParseCursor(q.Cursor, q.filter())
}

func (q RunQuery) filter() any {
	q.Limit = 0
	q.Cursor = ""
	q.From, q.To = q.From.UTC().Round(0), q.To.UTC().Round(0)
	return q
}
