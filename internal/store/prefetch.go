package store

import (
	"cmp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/postgres"
)

// groupReads batches the lookups for all frames of a commit, to shorten the time under the write lock. There are two
// lookups: whether a frame is already recorded, and which runs its part has had. Only the first lookup of a key uses
// the batched result; later ones query the database.
type groupReads struct {
	frames map[inspection.ResultID]*listRead[inspection.ResultID]
	runs   map[string]*listRead[*runRow] // runs maps a serial number to the lookup of its earlier runs.
	// announced has the results for the current series of announcements, and nil for a frame that has no result yet.
	// See prefetchAnnounced.
	announced map[inspection.ResultID]*resultRow
	// saved has the image states of a shipment that are still to be written. See withSavedState.
	saved map[inspection.ResultID]*journalImageState
}

// listRead looks up many keys with one query, and caches the rows after the first read.
type listRead[T any] struct {
	keys  []string
	query Query[T]
	rows  []T
	done  bool
}

func (l *listRead[T]) read(t *Tx) (_ []T, err error) {
	if !l.done {
		l.rows, err = l.query.All(t.ctx, t)
		l.done = err == nil
	}
	return l.rows, err
}

// frameKeysQuery selects which of the given result ids exist in the shared database.
func frameKeysQuery(d Dialect, ids []string) Query[inspection.ResultID] {
	return SelectValues[inspection.ResultID]("SELECT id FROM frame_keys WHERE "+d.InStrings("id", "$1"), JSONList(ids))
}

// runsOfSerialsQuery selects the runs that runsOf needs, for many serials at once. It works only on PostgreSQL.
func runsOfSerialsQuery(d Dialect, serials []string) Query[*runRow] {
	from := d.StringTable("$1", "s") + " CROSS JOIN LATERAL (" + runsOfSerialSQL(d, "s.value") + " OFFSET 0) runs"
	return NewQuery(scanRun, "SELECT runs.* FROM "+from, JSONList(serials))
}

// resultsByIDs selects the results that have the given ids.
func resultsByIDs(d Dialect, ids []string) Query[*resultRow] {
	return selectResults(d.StringTable("$1", "l")+d.LookupJoin("results", "r", "r.id = l.value"), JSONList(ids))
}

// prefetchFrames queues the queries that will be needed to record items, so that they share one round trip.
func (t *Tx) prefetchFrames(items []preparedEntry) {
	ids := &listRead[inspection.ResultID]{}
	t.group.frames = make(map[inspection.ResultID]*listRead[inspection.ResultID], len(items))
	add := func(id inspection.ResultID) {
		ids.keys = append(ids.keys, string(id))
		t.group.frames[id] = ids
	}
	t.prefetch(transactionScope{}, gapsQuery(t.Dialect(), items).Statement)

	sessions := map[inspection.FrameKey]bool{}
	for i := range items {
		if g := items[i].Gap; g != nil {
			add(g.KeyOf(g.Last).ID())
			// Prefetch the query for dropped frames that already have a result. An earlier entry of the same camera
			// session in this commit could make the answer stale, so do not prefetch in that case.
			if g.First != g.Last && !sessions[g.KeyOf(0)] {
				t.prefetch(g, knownFramesQuery(g).Statement)
			}
			sessions[g.KeyOf(0)] = true
			continue
		}
		session := items[i].Key
		session.Seq = 0
		sessions[session] = true
		if items[i].Frame != nil || items[i].Announcement != nil {
			add(items[i].id)
		}
	}
	if len(ids.keys) > 0 {
		ids.query = frameKeysQuery(t.Dialect(), ids.keys)
		t.prefetch(transactionScope{}, ids.query.Statement)
		t.prefetchRuns(items)
	}
}

func (t *Tx) prefetchRuns(items []preparedEntry) {
	serials := make([]string, 0, len(items))
	for i := range items {
		switch f := items[i].Frame; {
		case f == nil || f.Simulated:
		case t.rules.isNoRead(f.Serial):
			if f.RunID != "" {
				unnamed := stationSerial{f.Key.Line, f.Key.Station, ""}
				t.prefetch(runScope(f.RunID), namedRunQuery(t.Dialect(), unnamed, f.RunID).Statement)
			}
		default:
			serials = append(serials, f.Serial)
		}
	}
	t.prefetchSerials(serials)
}

// prefetchChanges queues the queries that changeRun will run for the given parts, so that they share one round trip.
func (t *Tx) prefetchChanges(runs []*runRow) {
	if !t.w.shared {
		return
	}
	var serials []string
	for _, run := range runs {
		scope := runScope(cmp.Or(run.Serial, run.RunID))
		t.prefetch(scope, runByNumber(run.n).Statement)
		if run.Serial != "" {
			serials = append(serials, run.Serial)
			t.prefetchHistory(run)
			t.prefetch(scope, supersededRunsQuery(t.Dialect(), stationSerialOf(&run.Run), run.n).Statement)
		}
	}
	t.prefetchSerials(serials)
}

// prefetchHistory queues the queries that readHistory needs because of `run`. There are none unless the part has had a
// defect.
func (t *Tx) prefetchHistory(run *runRow) {
	if len(run.Inherited) == 0 {
		return
	}
	h := &runHistory{serial: run.Serial}
	for _, read := range h.unresolvedReads(t.Dialect(), t.rules.Findings) {
		t.prefetch(runScope(run.Serial), read.Statement)
	}
}

func (t *Tx) prefetchSerials(serials []string) {
	runs := &listRead[*runRow]{}
	if t.group.runs == nil {
		t.group.runs = make(map[string]*listRead[*runRow], len(serials))
	}
	for _, serial := range serials {
		// The prefetch query looks serials up without escaping them, so leave out any serial that may be stored in
		// escaped form.
		if t.group.runs[serial] == nil && !mayBeEscaped(serial) {
			runs.keys = append(runs.keys, serial)
			t.group.runs[serial] = runs
		}
	}
	if len(runs.keys) > 0 {
		runs.query = runsOfSerialsQuery(t.Dialect(), runs.keys)
		t.prefetch(transactionScope{}, runs.query.Statement)
	}
}

// mayBeEscaped reports whether s may need escaping to be stored in PostgreSQL. It is also true for invalid UTF-8,
// because invalid bytes decode as U+FFFD, which is greater than EscapeMarker.
func mayBeEscaped(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool {
		return r == 0 || r >= postgres.EscapeMarker
	})
}

// prefetchKnownSerials prefetches the queries that are needed only when a station sees a serial again, as in a retest.
// This saves three round trips per frame when the journal is shipped. Call it after prefetchFrames.
func (t *Tx) prefetchKnownSerials(items []preparedEntry) error {
	seen := map[string]bool{}
	var overtaken []frameInfo
	for _, it := range items {
		f := it.Frame
		if f == nil || seen[f.Serial] { // only a serial's first frame can use prefetched answers
			continue
		}
		seen[f.Serial] = true
		l := t.group.runs[f.Serial]
		if l == nil {
			continue
		}
		runs, err := l.read(t)
		if err != nil {
			return err
		}
		sameSerial := func(r *runRow) bool {
			return stationSerialOf(&r.Run) == stationSerial{f.Key.Line, f.Key.Station, f.Serial}
		}
		if !slices.ContainsFunc(runs, sameSerial) {
			continue
		}
		m := frameInfo{frame: f, judged: it.Judgement, xxh128: it.Image.XXH128}
		t.prefetchKnownSerial(m, runs)
		isLater := func(r *runRow) bool { return sameSerial(r) && r.RunID != f.RunID && r.Order.Start > it.At.Taken }
		if f.RunID != "" && it.At.Taken != 0 && slices.ContainsFunc(runs, isLater) {
			overtaken = append(overtaken, m)
		}
	}
	return t.prefetchSupersededRuns(overtaken)
}

// prefetchSupersededRuns prefetches for frames whose part already has a later run. This is common after an outage, when
// the node of a station's other camera has shipped its journal first. The frames' own runs are then not among the
// current runs, and each frame would cost two more round trips under the write lock.
func (t *Tx) prefetchSupersededRuns(frames []frameInfo) error {
	for _, m := range frames {
		of := stationSerial{m.frame.Key.Line, m.frame.Key.Station, m.frame.Serial}
		own, err := namedRunQuery(t.Dialect(), of, m.frame.RunID).All(t.ctx, t)
		if err != nil {
			return err
		}
		t.prefetchKnownSerial(m, own)
	}
	return nil
}

// prefetchRepeatedSerial prefetches a serial number's queries again if an earlier frame in the same commit has consumed
// the results. This saves two round trips.
func (t *Tx) prefetchRepeatedSerial(m frameInfo, serial string) {
	if t.w.shared && serial != "" && t.group.runs[serial] == nil {
		t.prefetchKnownSerial(m, nil)
	}
}

// prefetchKnownSerial prefetches the queries needed to record a frame of a part that has been inspected before. Pass
// the part's current runs in `runs`, or nil if they have not been read.
func (t *Tx) prefetchKnownSerial(m frameInfo, runs []*runRow) {
	f := m.frame
	scope := runScope(f.Serial)
	run := &runRow{Run: trace.Run{
		Line:    f.Key.Line,
		Station: f.Key.Station,
		Serial:  f.Serial,
	}}
	of := stationSerialOf(&run.Run)

	if f.RunID != "" {
		t.prefetch(scope, namedRunQuery(t.Dialect(), of, f.RunID).Statement)
	}
	for _, known := range runs {
		if known.Serial == f.Serial {
			t.prefetchHistory(known)
		}
	}
	isOwn := func(r *runRow) bool { return stationSerialOf(&r.Run) == of && r.RunID == f.RunID }
	if i := slices.IndexFunc(runs, isOwn); i >= 0 {
		run.n = runs[i].n
		t.prefetch(scope, supersededRunsQuery(t.Dialect(), of, run.n).Statement)
	}
	if q, ok := originalQuery(t.Dialect(), m, run); ok {
		t.prefetch(scope, q.Statement)
	}
}

// hasFrame reports whether a frame has a row in the shared database.
func (t *Tx) hasFrame(id inspection.ResultID) (bool, error) {
	l := t.group.frames[id]
	delete(t.group.frames, id)
	if l == nil {
		l = &listRead[inspection.ResultID]{
			query: SelectValues[inspection.ResultID]("SELECT id FROM frame_keys WHERE id = $1", id),
		}
	}
	known, err := l.read(t)
	return slices.Contains(known, id), err
}

// prefetchedRuns returns the runs of a serial number from the prefetched data. It sets ok to false if they were not
// prefetched, or if one of them has been written since.
func (t *Tx) prefetchedRuns(serial string) (runs []*runRow, ok bool, err error) {
	l := t.group.runs[serial]
	if l == nil {
		return nil, false, nil
	}
	delete(t.group.runs, serial)
	all, err := l.read(t)
	for _, r := range all {
		if r.Serial == serial && r.supersededBy == 0 || r.Serial != serial && slices.Contains(r.OtherSerials, serial) {
			runs = append(runs, r)
		}
	}
	return runs, true, err
}

// prefetchAnnounced loads the results and runs for a series of announcements, if one begins at items[i]. When the
// database stalls, every waiting frame gets a fallback verdict. Recording each of these with four round trips of its
// own would hold the write lock for so long that the next frames miss their deadlines too.
//
// The loaded results stay valid throughout the series, because an announcement adds evidence only to its own result.
// That does not hold for the frames in a gap, so nothing is loaded if the commit touches one.
func (t *Tx) prefetchAnnounced(items []preparedEntry, i int) error {
	if !t.w.shared || len(t.gaps) > 0 || i > 0 && items[i-1].isAnnouncement() {
		return nil
	}
	var ids []string
	for ; i < len(items) && items[i].isAnnouncement(); i++ {
		ids = append(ids, string(items[i].id))
	}
	if len(ids) < 2 {
		return nil
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	results, err := readWithEvidence(t.ctx, t, resultsByIDs(t.Dialect(), ids))
	if err != nil {
		return err
	}
	t.group.announced = make(map[inspection.ResultID]*resultRow, len(ids))
	for _, id := range ids {
		t.group.announced[inspection.ResultID(id)] = nil
	}
	var reads readBatch
	var runs []*runRow
	for _, r := range results {
		t.group.announced[r.ID] = r
		reads = append(reads, runByNumber(r.run).then(func(found []*runRow) { runs = append(runs, found...) }))
	}
	if err := reads.run(t.ctx, t); err != nil {
		return err
	}
	// A later frame may give a serial to a run without one, which would make the rows under the run's id stale.
	t.prefetchChanges(slices.DeleteFunc(runs, func(run *runRow) bool { return run.Serial == "" }))
	return nil
}

func (it *preparedEntry) isAnnouncement() bool {
	return it.Announcement != nil && it.Frame == nil && it.Judgement == nil
}

// announcementsLast moves the announcements of a commit to its end, where they form one series for prefetchAnnounced.
// The outcome is the same as if the cameras had reported them a moment later. The entries of one frame keep their
// order, and so does a commit with a gap, which concerns many frames.
func announcementsLast(items []preparedEntry) []preparedEntry {
	if !slices.ContainsFunc(items, func(it preparedEntry) bool { return it.isAnnouncement() }) {
		return items
	}
	lastOther := map[inspection.ResultID]int{}
	for i, it := range items {
		if it.Gap != nil {
			return items
		} else if !it.isAnnouncement() {
			lastOther[it.id] = i
		}
	}
	var kept, moved []preparedEntry
	for i, it := range items {
		if it.isAnnouncement() && i >= lastOther[it.id] {
			moved = append(moved, it)
		} else {
			kept = append(kept, it)
		}
	}
	return append(kept, moved...)
}
