package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Searching by the end of a serial number uses segments instead of an index (ADR 0065), because an index of reversed
// serials would cost a random page write per frame. A segment is one long string with the serials of segmentResults
// changed results, built by a background job. A search scans the segments and verifies each match in the results table.
const (
	segmentResults  = 2048
	segmentsPerRead = 8
)

// serialChange contains the current revision, line and serial of a new or changed result. The serial is empty for a
// simulated result.
type serialChange struct {
	revision     int64
	line, serial string
}

// serialChanges selects up to segmentResults results that were added or changed after the given revision, oldest first.
func serialChanges(d Dialect, after int64) Query[serialChange] {
	scan := func(revision, table, which string) string {
		return "SELECT " + revision + " AS revision, line, CASE WHEN simulated = 0 THEN serial ELSE '' END AS serial" +
			" FROM " + table + " WHERE " + revision + " > $1 AND " + which
	}
	scans := []string{
		scan("r.n", d.Unindexed("results r"), "r.revision = r.n"),
		scan("r.revision", d.Indexed("results r", "results_changed"), "r.revision <> r.n"),
	}
	return NewQuery(scanner(func(c *serialChange) []Column {
		return []Column{{"revision", &c.revision}, {"line", &c.line}, {"serial", &c.serial}}
	}), d.MergeScans(scans, "revision", fmt.Sprint(segmentResults)), after)
}

// lastSegment selects the last revision that the serial search index covers. It selects no row if the index is empty.
func lastSegment() Query[int64] {
	return SelectValues[int64]("SELECT through FROM serial_segments ORDER BY through DESC LIMIT 1")
}

// IndexSerials adds the serials of new and changed results to the search index, using short transactions. Any node may
// call it at any time. Searches also find serials that are not indexed yet, but more slowly.
func (s *Store) IndexSerials(ctx context.Context) error {
	for {
		var after int64
		var changes []serialChange
		err := s.queryPool.Snapshot(ctx, func(q Querier) (err error) {
			if after, err = lastSegment().First(ctx, q); err != nil {
				return err
			}
			newest, err := ReadRevision(ctx, q)
			if err == nil && int64(newest)-after >= segmentResults {
				changes, err = serialChanges(q.Dialect(), after).All(ctx, q)
			}
			return err
		})
		if err == nil && len(changes) == segmentResults {
			err = s.writeSegment(ctx, after, changes)
		}
		if err != nil {
			return fmt.Errorf("store: index serials: %w", err)
		}
		if len(changes) < segmentResults {
			return nil
		}
	}
}

// writeSegment adds the serials in changes to the search index, as one row per production line. The argument `after` is
// the last revision that was already indexed.
func (s *Store) writeSegment(ctx context.Context, after int64, changes []serialChange) error {
	byLine := map[string][]string{}
	for _, c := range slices.Backward(changes) {
		byLine[c.line] = append(byLine[c.line], c.serial)
	}
	var rows [][]Column
	for _, line := range slices.Sorted(maps.Keys(byLine)) {
		rows = append(rows, []Column{
			{"through", changes[len(changes)-1].revision},
			{"line", line},
			{"since", after},
			{"serials", "\n" + strings.Join(slices.Compact(byLine[line]), "\n") + "\n"},
		})
	}
	return s.w.transact(ctx, func(t *Tx) error {
		if last, err := lastSegment().First(t.ctx, t); err != nil || last != after {
			return err // If err is nil, another node has already indexed these changes.
		}
		for _, row := range rows {
			if err := t.Insert("serial_segments", row); err != nil {
				return err
			}
		}
		return nil
	})
}

// serialSearch collects the newest result of each serial that begins or ends with a text.
type serialSearch struct {
	text  string // text is the search text, with ASCII letters in lower case.
	lines []string
	limit int
	seen  map[string]bool
	found []*resultRow
}

// search returns the newest result of each serial that begins or ends with q.Search.
func (s *Store) search(ctx context.Context, q inspection.Query, limit int) (page inspection.Page, err error) {
	if !reflect.DeepEqual(q, inspection.Query{Search: q.Search, Lines: q.Lines, Limit: q.Limit}) {
		return page, fmt.Errorf("%w: a search takes no filter, order or page token: give only search and page_size",
			inspection.ErrInvalid)
	}
	var f serialSearch
	err = s.DB().Search(ctx, func(ctx context.Context, from Querier) error {
		f = serialSearch{text: foldASCII(q.Search), lines: q.Lines, limit: limit, seen: map[string]bool{}}
		if err := f.scanRecent(ctx, from); err != nil {
			return err
		}
		if err := f.scanSegments(ctx, from); err != nil {
			return err
		}
		return loadEvidence(ctx, from, f.found, withoutHeatmapPNG)
	})
	if err != nil {
		return page, fmt.Errorf("store: search serials: %w", err)
	}
	slices.SortFunc(f.found, func(a, b *resultRow) int {
		return cmp.Or(b.Received.Compare(a.Received), cmp.Compare(b.n, a.n))
	})
	for _, r := range f.found {
		page.Results = append(page.Results, r.Result)
	}
	return page, nil
}

// scanRecent searches the recent results that IndexSerials has not indexed yet.
func (f *serialSearch) scanRecent(ctx context.Context, q Querier) error {
	after, err := lastSegment().First(ctx, q)
	if err != nil {
		return err
	}
	var serials []string
	for {
		changes, err := serialChanges(q.Dialect(), after).All(ctx, q)
		if err != nil {
			return err
		}
		for _, c := range changes {
			after = c.revision
			if f.matches(c.serial) && (len(f.lines) == 0 || slices.Contains(f.lines, c.line)) {
				serials = append(serials, c.serial)
			}
		}
		if len(changes) < segmentResults {
			slices.Reverse(serials)
			return f.add(ctx, q, serials)
		}
	}
}

type serialSegment struct {
	through       int64
	line, serials string
}

func (s *serialSegment) columns() []Column {
	return []Column{{"through", &s.through}, {"line", &s.line}, {"serials", &s.serials}}
}

// scanSegments searches the index of serials, newest first, until f.limit results are found.
func (f *serialSearch) scanSegments(ctx context.Context, q Querier) error {
	literal := strings.NewReplacer("!", "!!", "%", "!%", "_", "!_").Replace(f.text)
	for last := (serialSegment{through: math.MaxInt64}); len(f.found) < f.limit; {
		var where filterSQL
		where.terms = []string{
			"(through, line) < (" + where.addArg(last.through) + ", " + where.addArg(last.line) + ")",
		}
		where.restrictToLines("line", f.lines)
		like := func(pattern string) string { return "lower(serials) LIKE " + where.addArg(pattern) + " ESCAPE '!'" }
		// Match serials that start or end with the search text. Most rows do not contain the text at all, so the CASE
		// rules them out with one LIKE instead of two.
		where.terms = append(where.terms, "CASE WHEN "+like("%"+literal+"%")+
			" THEN "+like("%\n"+literal+"%")+" OR "+like("%"+literal+"\n%")+" END")
		from := fmt.Sprint("serial_segments WHERE ", strings.Join(where.terms, " AND "),
			" ORDER BY through DESC, line DESC LIMIT ", segmentsPerRead)
		segments, err := SelectRows((*serialSegment).columns, from, where.args...).Cancellable(q.Dialect()).All(ctx, q)
		if err != nil {
			return err
		}
		for _, last = range segments {
			if err := f.add(ctx, q, strings.Split(last.serials, "\n")); err != nil {
				return err
			}
		}
		if len(segments) < segmentsPerRead {
			break
		}
	}
	return nil
}

// add looks up those serials that match the search, and appends the newest result of each to f.found. It skips a serial
// whose results have all been deleted.
func (f *serialSearch) add(ctx context.Context, q Querier, serials []string) error {
	for _, serial := range serials {
		if len(f.found) == f.limit || f.seen[serial] || !f.matches(serial) {
			continue
		}
		f.seen[serial] = true
		sel, err := newResultFilter(q.Dialect(), inspection.Query{Serial: serial, Lines: f.lines})
		if err != nil {
			return err
		}
		newest, err := Query[*resultRow]{sel.pageStatement(nil, false, 1), scanResult}.All(ctx, q)
		if err != nil {
			return err
		}
		f.found = append(f.found, newest...)
	}
	return nil
}

func (f *serialSearch) matches(serial string) bool {
	serial = foldASCII(serial)
	return strings.HasPrefix(serial, f.text) || strings.HasSuffix(serial, f.text)
}

// foldASCII turns A to Z into lower case, as lower() does in both databases.
func foldASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, s)
}
