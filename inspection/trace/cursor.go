package trace

import "github.com/assay-vision/assay/inspection"

// After returns an opaque cursor for the page that follows page key p. For p, pass the page key of the first frame of
// the current page's last run.
func (q RunQuery) After(p inspection.PageKey) string { return p.Cursor(q.filter()) }

// PageKey parses the query's cursor, like Query.PageKey.
func (q RunQuery) PageKey() (inspection.PageKey, error) {
	return inspection.ParseCursor(q.Cursor, q.filter())
}

func (q RunQuery) filter() any {
	q.Limit = 0
	q.Cursor = ""
	q.From, q.To = q.From.UTC().Round(0), q.To.UTC().Round(0)
	return q
}
