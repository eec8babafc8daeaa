package store

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// groupReads are the two reads that every new frame needs, made for a whole group at once: all nodes wait meanwhile,
// and a statement costs the server more than a search. Each answer is used once. After that the database is asked.
type groupReads struct {
	frames map[inspection.ResultID]*listRead[inspection.ResultID]
	runs   map[stationSerial]*listRead[*partRow]
}

type stationSerial struct{ line, station, serial string }

// listRead is a prefetched query for a list of keys.
type listRead[T any] struct {
	query string
	scan  func(*sql.Rows) (T, error)
	keys  []string
	args  []any // without the list, which is the last argument
	rows  []T
	done  bool
}

func (l *listRead[T]) prefetch(t *tx) {
	list, _ := json.Marshal(l.keys) // strings never fail
	l.args = append(l.args, string(list))
	_, _ = readAll(t.ctx, t.prefetcher(l), l.scan, l.query, l.args...)
}

func (l *listRead[T]) read(t *tx) (_ []T, err error) {
	if !l.done {
		l.rows, err = readAll(t.ctx, t, l.scan, l.query, l.args...)
		l.done = err == nil
	}
	return l.rows, err
}

const (
	knownFrames   = "SELECT id FROM frame_keys WHERE id IN (SELECT CAST(value AS TEXT) FROM json_each(?1))"
	runsOfSerials = "SELECT " + partColumns + ` FROM json_array_elements_text(?3::text::json) s
		CROSS JOIN parts p ON p.serial = s.value AND p.line = ?1 AND p.station = ?2 AND p.serial <> '' AND p.superseded_by = 0 WHERE TRUE`
)

// prefetchFrames prefetches what recording new frames will read.
func (t *tx) prefetchFrames(items []item) {
	ids := &listRead[inspection.ResultID]{query: knownFrames, scan: scanValue[inspection.ResultID]}
	t.group.frames = make(map[inspection.ResultID]*listRead[inspection.ResultID], len(items))
	add := func(id inspection.ResultID) {
		ids.keys, t.group.frames[id] = append(ids.keys, string(id)), ids
	}
	_ = t.readGaps(t.prefetcher(ids), items)
	sessions := map[inspection.FrameKey]bool{}
	for i := range items {
		if d := items[i].Drop; d != nil {
			add(d.KeyOf(d.Last).ID())
			if d.First != d.Last && !sessions[d.KeyOf(0)] { // else the group may change the range first
				_, _ = readRange(t.ctx, t.prefetcher(d), d)
			}
			sessions[d.KeyOf(0)] = true
			continue
		}
		session := items[i].Key
		session.Seq = 0
		sessions[session] = true
		if items[i].Frame != nil {
			add(items[i].id)
		}
	}
	if len(ids.keys) > 0 {
		ids.prefetch(t)
		t.prefetchRuns(items)
	}
}

func (t *tx) prefetchRuns(items []item) {
	stations := map[[2]string]*listRead[*partRow]{}
	t.group.runs = make(map[stationSerial]*listRead[*partRow], len(items))
	for i := range items {
		f := items[i].Frame
		if f == nil || f.Simulated {
			continue
		}
		k := stationSerial{f.Key.Line, f.Key.Station, f.Serial}
		switch at := [2]string{k.line, k.station}; {
		case inspection.IsNoRead(f.Serial, t.w.noRead):
			if f.RunID != "" {
				_, _ = readPart(t.ctx, t.prefetcher(partScope(f.RunID)), namedRun, f.RunID, "", k.line, k.station)
			}
		// may be stored escaped
		case strings.ContainsFunc(f.Serial, func(r rune) bool {
			return r == 0 || r >= 0xfdd0
		}):
		case t.group.runs[k] == nil:
			if stations[at] == nil {
				stations[at] = &listRead[*partRow]{
					query: runsOfSerials,
					scan:  scanPart,
					args:  []any{k.line, k.station},
				}
			}
			stations[at].keys, t.group.runs[k] = append(stations[at].keys, f.Serial), stations[at]
		}
	}
	for _, l := range stations {
		l.prefetch(t)
	}
}

// prefetchFollowers prefetches what runOf and saveRun read for serials that have runs: further views, and parts that
// are measured again. It needs the answers of prefetchFrames. Without it a backlog takes three round trips for each
// frame.
func (t *tx) prefetchFollowers(items []item) error {
	seen := map[string]bool{}
	for _, it := range items {
		f := it.Frame
		if f == nil || seen[f.Serial] { // the serial's first frame changes the answers
			continue
		}
		seen[f.Serial] = true
		l := t.group.runs[stationSerial{f.Key.Line, f.Key.Station, f.Serial}]
		if l == nil {
			continue
		}
		runs, err := l.read(t)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(runs, func(r *partRow) bool {
			return r.Serial == f.Serial
		}) {
			continue
		}
		q := t.prefetcher(partScope(f.Serial))
		p := &partRow{Part: inspection.Part{
			Line:    f.Key.Line,
			Station: f.Key.Station,
			Serial:  f.Serial,
		}}
		if f.RunID != "" {
			_, _ = readPart(t.ctx, q, namedRun, f.RunID, p.Serial, p.Line, p.Station)
		}
		if i := slices.IndexFunc(
			runs,
			func(r *partRow) bool { return r.Serial == f.Serial && r.RunID == f.RunID },
		); i >= 0 {
			p.n = runs[i].n
			_, _ = readParts(t.ctx, q, currentRuns, p.Serial, p.Line, p.Station, p.n)
		}
		_, _ = t.originalOf(q, member{frame: f, judged: it.Judgement, xxh128: it.Image.XXH128}, p)
	}
	return nil
}

// hasFrame reports whether a frame has a row in the shared database.
func (t *tx) hasFrame(id inspection.ResultID) (bool, error) {
	l := t.group.frames[id]
	delete(t.group.frames, id)
	if l == nil {
		l = &listRead[inspection.ResultID]{
			query: "SELECT id FROM frame_keys WHERE id = ?1",
			scan:  scanValue[inspection.ResultID],
			args:  []any{id},
		}
	}
	known, err := l.read(t)
	return slices.Contains(known, id), err
}

// prefetchedRuns answers the query currentRuns where it was prefetched and no run of the serial was written since.
func (t *tx) prefetchedRuns(p *inspection.Part) (runs []*partRow, ok bool, err error) {
	k := stationSerial{p.Line, p.Station, p.Serial}
	l := t.group.runs[k]
	if l == nil {
		return nil, false, nil
	}
	delete(t.group.runs, k)
	all, err := l.read(t)
	for _, r := range all {
		if r.Serial == p.Serial {
			runs = append(runs, r)
		}
	}
	slices.SortFunc(runs, func(a, b *partRow) int { return cmp.Compare(b.n, a.n) })
	return runs, true, err
}
