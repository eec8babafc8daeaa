package inspection

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"
)

// Place is where a result stands in a list: by time of receipt, then by number.
type Place struct {
	Received time.Time // to the microsecond
	Number   int64     // of the result, from 1
}

// position is a Place as a cursor holds it, with the filter for which it was given.
type position struct {
	Filter   string `json:"f"`
	Received int64  `json:"r"`
	Number   int64  `json:"n"`
}

// After returns the opaque cursor of the page that follows a place.
func (q Query) After(p Place) string { return p.cursor(q.digest()) }

// Place reads the query's cursor. ErrInvalid where it is none, or was given for another filter.
func (q Query) Place() (Place, error) { return placeOf(q.Cursor, q.digest()) }

// digest names a filter with its direction; the page size may change on the way.
func (q Query) digest() string {
	q.Limit, q.Cursor = 0, ""
	q.From, q.To = q.From.UTC().Round(0), q.To.UTC().Round(0)
	return digestOf(q)
}

// After returns the opaque cursor of the page that follows a place, which is that of a part's first frame.
func (q PartQuery) After(p Place) string { return p.cursor(q.digest()) }

// Place reads the query's cursor, as Query.Place does.
func (q PartQuery) Place() (Place, error) { return placeOf(q.Cursor, q.digest()) }

func (q PartQuery) digest() string {
	q.Limit, q.Cursor = 0, ""
	q.From, q.To = q.From.UTC().Round(0), q.To.UTC().Round(0)
	return digestOf(q)
}

func (p Place) cursor(filter string) string {
	b, err := json.Marshal(position{Filter: filter, Received: p.Received.UnixMicro(), Number: p.Number})
	if err != nil {
		panic(fmt.Sprintf("inspection: a position of strings and numbers is not JSON: %v", err)) // cannot be
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

func placeOf(cursor, filter string) (Place, error) {
	var p position
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil || p.Number == 0 {
		return Place{}, fmt.Errorf("%w: cursor %.40q is none of ours: take it from the page before as it is", ErrInvalid, cursor)
	}
	if p.Filter != filter {
		return Place{}, fmt.Errorf("%w: the cursor belongs to another filter: keep the filter while turning pages, or begin without a cursor", ErrInvalid)
	}
	return Place{Received: time.UnixMicro(p.Received).UTC(), Number: p.Number}, nil
}

func digestOf(filter any) string {
	b, err := json.Marshal(filter)
	if err != nil {
		b = fmt.Appendf(nil, "%#v", filter) // a year beyond 9999 is no JSON
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}
