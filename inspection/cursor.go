package inspection

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"
)

// PageKey is a result's place in a paged list. Results are sorted by Received, and then by Number.
type PageKey struct {
	Received time.Time // Received is when the frame arrived, with microsecond precision.
	Number   int64     // the result's number, starting at 1
}

// cursorPayload is the content of a page token. It contains a PageKey and a hash of the query's filter.
type cursorPayload struct {
	Filter   string `json:"f"`
	Received int64  `json:"r"`
	Number   int64  `json:"n"`
}

// After returns the opaque cursor of the page that follows p.
func (q Query) After(p PageKey) string { return p.Cursor(q.filter()) }

// PageKey parses the query's cursor. It returns ErrInvalid if the cursor is malformed or belongs to another filter.
func (q Query) PageKey() (PageKey, error) { return ParseCursor(q.Cursor, q.filter()) }

// filter returns the query without its cursor and page size, which may change between pages.
func (q Query) filter() any {
	q.Limit = 0
	q.Cursor = ""
	q.From, q.To = q.From.UTC().Round(0), q.To.UTC().Round(0)
	return q
}

// Cursor returns an opaque cursor for fetching the page after p. The request for that page must use the same filter.
func (p PageKey) Cursor(filter any) string {
	b, err := json.Marshal(cursorPayload{
		Filter:   digestOf(filter),
		Received: p.Received.UnixMicro(),
		Number:   p.Number,
	})
	if err != nil {
		panic(fmt.Sprintf("inspection: a position of strings and numbers is not JSON: %v", err)) // unreachable
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// ParseCursor is the inverse of PageKey.Cursor. It returns ErrInvalid if the cursor is malformed, or was created for a
// different filter.
func ParseCursor(cursor string, filter any) (PageKey, error) {
	var p cursorPayload
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil || p.Number == 0 {
		return PageKey{}, fmt.Errorf(
			"%w: page_token %.40q is malformed: pass the previous page's next_page_token unchanged", ErrInvalid, cursor,
		)
	}
	if p.Filter != digestOf(filter) {
		return PageKey{}, fmt.Errorf(
			"%w: page_token belongs to another filter: keep the filter for all pages, or begin without a token",
			ErrInvalid,
		)
	}
	return PageKey{Received: time.UnixMicro(p.Received).UTC(), Number: p.Number}, nil
}

func digestOf(filter any) string {
	b, err := json.Marshal(filter)
	if err != nil {
		b = fmt.Appendf(nil, "%#v", filter) // JSON cannot encode years beyond 9999
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}
