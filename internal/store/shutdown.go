package store

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// This file records which stations a node was serving when it shut down cleanly. If the database loses commits, all
// stations must normally wait until every node has shipped its journal. With this record, a stopped node holds up only
// its own stations. See ADR 0028.

// At shutdown, a node lists the stations that it was serving. These are the stations that appear in the last
// ownStationFor of its journal.
const ownStationFor = time.Hour

// lastProcess describes the last process that is known to have used a journal.
type lastProcess struct {
	Starts int64 `json:"starts"` // Starts is the journal's start counter, which identifies the process.
	// Stopped is true if the process wrote all its records to the database and released its lease.
	Stopped bool `json:"stopped"`
	// Stations lists, as LINE/STATION, every station that has journal records beyond position After.
	After    int64    `json:"after,omitempty"`
	Stations []string `json:"stations,omitempty"`
}

func (l lastProcess) encode() string {
	text, _ := json.Marshal(l) // numbers and strings never fail
	return string(text)
}

func (l lastProcess) isNewerThan(other lastProcess) bool {
	return l.Starts > other.Starts || l.Starts == other.Starts && l.Stopped && !other.Stopped
}

func (j journalRow) decodeLastProcess() (l lastProcess) {
	if json.Unmarshal([]byte(j.lastProcess), &l) != nil || l.Starts < j.starts {
		return lastProcess{Starts: j.starts}
	}
	return l
}

// ownStations returns the stations for which journal j may have records that the database lacks. The list can be known
// only after a clean shutdown. If `known` is false, any station may be affected.
func (j journalRow) ownStations() (stations []string, known bool) {
	l := j.decodeLastProcess()
	return l.Stations, l.Stopped && j.position >= l.After
}

// mayHaveLost reports whether the database may have lost any of this journal's records for a station. An empty station
// name matches all stations.
func (j journalRow) mayHaveLost(station string) bool {
	if j.dataLoss == 0 {
		return false
	}
	own, known := j.ownStations()
	return !known || slices.Contains(own, station) || station == "" && len(own) > 0
}

func stationName(line, station string) string { return line + "/" + station }

// stationLog tracks the latest journal record that this process has written for each station.
type stationLog struct {
	// after is the journal position after which the map `last` is complete. Earlier records must be assumed to affect
	// every station.
	after int64
	last  map[[2]string]stationRecord
}

type stationRecord struct {
	position int64
	at       time.Time
}

func newStationLog(after int64) stationLog {
	return stationLog{after: after, last: map[[2]string]stationRecord{}}
}

// maxOwnStations is the maximum number of stations that a stationLog tracks.
const maxOwnStations = 4096

func (s *stationLog) add(position int64, r journalRecord, now time.Time) {
	if r.Receipt != nil { // A receipt names no station, so assume that it may affect any station.
		s.after = position
	}
	note := func(station [2]string) {
		if _, known := s.last[station]; known || len(s.last) < maxOwnStations {
			s.last[station] = stationRecord{position, now}
		} else {
			s.after = position
		}
	}
	for i := range r.Entries {
		note(stationOf(&r.Entries[i]))
	}
	for _, change := range r.LeaseChanges {
		if change.Own {
			note([2]string{change.Line, change.Station})
		}
	}
	for _, o := range r.Orders {
		note([2]string{o.Line, o.Station})
	}
}

func stationOf(e *inspection.Entry) [2]string {
	if e.Gap != nil {
		return [2]string{e.Gap.Key.Line, e.Gap.Key.Station}
	}
	return [2]string{e.Key.Line, e.Key.Station}
}

// stopped builds the record that a node saves when it shuts down cleanly. The record lists the stations that the node
// has served recently.
func (s *stationLog) stopped(starts int64) lastProcess {
	var newest time.Time
	for _, r := range s.last {
		if r.at.After(newest) {
			newest = r.at
		}
	}
	l := lastProcess{Starts: starts, Stopped: true, After: s.after}
	for station, r := range s.last {
		if newest.Sub(r.at) > ownStationFor {
			l.After = max(l.After, r.position)
		} else {
			l.Stations = append(l.Stations, stationName(station[0], station[1]))
		}
	}
	slices.Sort(l.Stations)
	return l
}

// restoreLastProcesses repairs the last_process column, which records each node's latest start and shutdown. If this
// node has cached a newer value for another node than the database has, it writes that value back.
func (j *Journal) restoreLastProcesses(t *Tx) error {
	j.mu.Lock()
	seen := j.seen
	j.mu.Unlock()
	rows, err := selectJournals("id <> $1", j.file.id).All(t.ctx, t)
	if err != nil {
		return err
	}
	for _, row := range rows {
		i := slices.IndexFunc(seen, func(r journalRow) bool { return r.id == row.id })
		if i < 0 || !seen[i].decodeLastProcess().isNewerThan(row.decodeLastProcess()) {
			continue
		}
		set := []Column{{"last_process", seen[i].decodeLastProcess().encode()}}
		if err := t.Update("journals", set, Column{"id", row.id}); err != nil {
			return err
		}
	}
	return nil
}
