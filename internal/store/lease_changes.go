package store

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Lease changes are stored in the table station_terms.
func selectLeaseChanges(terms string, args ...any) Query[inspection.LeaseChange] {
	return SelectRows(func(t *inspection.LeaseChange) []Column {
		return []Column{
			{"line", &t.Line},
			{"station", &t.Station},
			{"since", &t.Since},
			{"node", &t.Node},
			{"journal", &t.Journal},
			{"abrupt = 1", &t.Abrupt},
		}
	}, "station_terms t "+terms, args...)
}

var lastLeaseChangesQuery = selectLeaseChanges(`WHERE (line, station, since) IN
	(SELECT line, station, max(since) FROM station_terms GROUP BY line, station)`)

func lastLeaseChangeQuery(name armedStation) Query[inspection.LeaseChange] {
	return selectLeaseChanges("WHERE line = $1 AND station = $2 ORDER BY since DESC LIMIT 1", name.line, name.station)
}

// foreignLeaseQuery returns a query for the latest lease change by which another node had the station's lease between
// `from` and `to`. A lease change is another node's if its journal ID differs from the given one. Periods without a
// lease holder count towards the preceding lease change.
func foreignLeaseQuery(name armedStation, journal string, from, to inspection.Instant) Query[inspection.LeaseChange] {
	const leased = "WHERE line = $1 AND station = $2 AND journal <> ''"
	const overlapping = leased + ` AND journal <> $3 AND since <= $5
		AND since >= (SELECT coalesce(max(since), 0) FROM station_terms ` + leased + ` AND since <= $4)
		ORDER BY since DESC LIMIT 1`
	return selectLeaseChanges(overlapping, name.line, name.station, journal, int64(from), int64(to))
}

// leaseChangeScope is the cache tag for rows prefetched from station_terms. Writing to that table invalidates the rows
// with this tag.
type leaseChangeScope struct{}

// nextLeaseChange returns the lease change that follows `last`, starting now. The caller sets the node that gets the
// station's lease, or leaves it empty to release the lease.
func (t *Tx) nextLeaseChange(name armedStation, last inspection.LeaseChange) inspection.LeaseChange {
	return inspection.LeaseChange{
		Line:    name.line,
		Station: name.station,
		Since:   max(t.w.monotonic.now(), last.Since+1),
	}
}

// insertLeaseChanges records changes of a station's lease holder. It skips changes that are already recorded.
func (t *Tx) insertLeaseChanges(changes ...inspection.LeaseChange) error {
	for _, change := range changes {
		abrupt := 0
		if change.Abrupt {
			abrupt = 1
		}
		err := t.InsertIfNew("station_terms", []Column{
			{"line", change.Line},
			{"station", change.Station},
			{"since", int64(change.Since)},
			{"node", change.Node},
			{"journal", change.Journal},
			{"abrupt", abrupt},
		})
		if err != nil {
			return fmt.Errorf("write the holder of a station: %w", err)
		}
		t.pipeline().invalidate(leaseChangeScope{})
	}
	return nil
}

// closeRequestsOf ends all of a station's pending inspection requests with the verdict UNDETERMINED.
func (t *Tx) closeRequestsOf(name armedStation) error {
	const why = "another node took the station over before an image was recorded: inspect the part again"
	gaps, err := readRequestGaps(t.ctx, t, why, "line = $1 AND station = $2", name.line, name.station)
	if err != nil {
		return err
	}
	return t.applyRequestGaps(gaps)
}

// requestOf returns the PLC's inspection request for entry e. ok is false if e is neither a request nor a frame that
// was taken for a request.
func requestOf(e *inspection.Entry) (r inspection.OpenRequest, ok bool) {
	switch f := e.Frame; {
	case e.Request != nil:
		return *e.Request, true
	case f != nil && isArmed(f.RunID):
		r.Line = f.Key.Line
		r.Station = f.Key.Station
		r.Serial = f.Serial
		r.RunID = f.RunID
		r.Recipe = f.Recipe
		return r, true
	}
	return r, false
}

// prefetchLeaseChanges prefetches the rows that Tx.fence will need for items: the current lease holder of each
// PLC-triggered station.
func (t *Tx) prefetchLeaseChanges(items []preparedEntry) {
	seen := map[armedStation]bool{}
	for _, it := range items {
		r, ok := requestOf(it.Entry)
		if name := (armedStation{r.Line, r.Station}); ok && !seen[name] {
			seen[name] = true
			t.prefetch(leaseChangeScope{}, lastLeaseChangeQuery(name).Statement)
		}
	}
}

// applyFenced is like applyShipment, but guards against a node that kept serving a station after another node took it
// over. The PLC requests that it handled in that time become UNDETERMINED. Its frames are detached from their requests,
// because they may show a different part.
//
// Call restoreLeaseChanges first.
func (t *Tx) applyFenced(journal string, b shipment, items []preparedEntry) error {
	gaps, err := t.fence(journal, items)
	if err != nil {
		return err
	}
	if err := t.applyShipment(b, items); err != nil {
		return err
	}
	return t.applyRequestGaps(gaps)
}

// fence invalidates the requests and frames in items that the journal's node handled after another node had taken over
// their station. For each, it returns a lost-frame entry that keeps the part from passing. It also clears such a
// frame's RunID, because the frame may show another part.
func (t *Tx) fence(journal string, items []preparedEntry) (gaps []inspection.Entry, err error) {
	newest := map[armedStation]inspection.LeaseChange{}
	for i := range items {
		it := &items[i]
		r, ok := requestOf(it.Entry)
		if !ok {
			continue
		}
		name := armedStation{r.Line, r.Station}
		change, read := newest[name]
		if !read {
			if change, err = lastLeaseChangeQuery(name).First(t.ctx, t); err != nil {
				return nil, err
			}
			newest[name] = change
		}
		if it.Request != nil && change.Journal != "" && change.Journal != journal {
			// Another node has taken over the station. Clear Number, so that this old request does not overwrite the
			// station's current request number.
			r.Number = 0
			it.Request = &r
		}
		// The nodes' clocks may differ, so add leaseMargin. An entry made just before another node took over the
		// station then counts as made after the takeover.
		from := min(it.At.Taken, it.At.Received).Add(leaseMargin)
		if change.Since > from || change.Since != 0 && change.Journal == "" {
			foreign := foreignLeaseQuery(name, journal, from, it.At.Received.Add(leaseMargin))
			if change, err = foreign.First(t.ctx, t); err != nil {
				return nil, err
			}
		}
		if change.Journal == "" || change.Journal == journal {
			continue
		}
		gaps = append(gaps, fencingGap(change, r, it.Received, it.At))
		if it.Frame != nil {
			it.Frame = new(*it.Frame) // copy, because the journal record may be applied again
			it.Frame.RunID = ""
			if !it.SerialRead { // a serial read from the image itself is still reliable
				it.Frame.Serial = ""
			}
		}
	}
	return gaps, nil
}

func fencingGap(
	change inspection.LeaseChange,
	r inspection.OpenRequest,
	received time.Time,
	at inspection.CaptureTime,
) inspection.Entry {
	why := fmt.Sprintf("node %s had taken the station over, so the image may show another part: "+
		"inspect the part again", change.Node)
	gap := r.Gap(why, received)
	gap.Received = received
	gap.At = at
	return gap
}

const (
	// fenceBatch limits how many runs one transaction invalidates after a station takeover. The transaction holds the
	// cluster-wide write lock, so it must be short.
	fenceBatch = 20
	// lateViewWindow is the longest that an image is assumed to arrive after its run has timed out.
	lateViewWindow = 10 * time.Minute
)

// restoreLeaseChanges copies the station lease changes in the journal batch b back into the database. If done is false,
// it has not finished, and the caller must retry b in a new transaction.
func (t *Tx) restoreLeaseChanges(b shipment) (done bool, _ error) {
	for _, r := range b.records {
		for _, change := range r.LeaseChanges {
			if done, err := t.restoreLeaseChange(change); !done || err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

// restoreLeaseChange reinserts a lease change that the database has lost.
//
// First it invalidates any runs that other nodes made at the station during that lease term. It does only a few per
// call, so call it repeatedly until done is true.
func (t *Tx) restoreLeaseChange(change inspection.LeaseChange) (done bool, _ error) {
	const fromThenOn = "WHERE line = $1 AND station = $2 AND since >= $3 AND journal <> '' ORDER BY since LIMIT 1"
	next, err := selectLeaseChanges(fromThenOn, change.Line, change.Station, int64(change.Since)).First(t.ctx, t)
	if err != nil || next.Since == change.Since {
		return true, err
	}
	var runs []*runRow
	if change.Journal != "" {
		if runs, err = unfencedRunsQuery(change, cmp.Or(next.Since, math.MaxInt64)).All(t.ctx, t); err != nil {
			return false, err
		}
	}
	if len(runs) == 0 {
		return true, t.insertLeaseChanges(change)
	}
	var gaps []inspection.Entry
	for _, run := range runs {
		r := inspection.OpenRequest{RunID: run.RunID}
		r.Line = run.Line
		r.Station = run.Station
		r.Serial = run.Serial
		r.Recipe = run.Recipe
		gaps = append(gaps, fencingGap(change, r, run.First, exactlyAt(run.Order.Start)))
	}
	return false, t.applyRequestGaps(gaps)
}

// unfencedRunsQuery finds the runs that must be invalidated because a node handled them without the station's lease.
// These are the PLC-triggered runs between change.Since and `until` that have frames from a node other than
// change.Node, and are not invalidated yet.
//
// In the SQL, p.deadline - p.until is the offset from wall time to inspection.Instant.
func unfencedRunsQuery(change inspection.LeaseChange, until inspection.Instant) Query[*runRow] {
	const frames = "(SELECT count(*) FROM results r WHERE r.run_id = p.run_id AND r.run_id <> '' AND "
	taken := postgresDialect{}.JSONInteger("p.run_order", "start")
	from := "parts p WHERE p.line = $1 AND p.station = $2 AND p.run_id LIKE '" + inspection.ArmedRunPrefix + `%'
		AND p.deadline >= $3 AND p.last + p.deadline - p.until >= $4 AND ` + taken + ` < $5
		AND ` + frames + rowByRow("r.camera = $6") + ") = 0 AND " + frames + rowByRow("r.image_node <> $7") + `) > 0
		LIMIT $8`
	return selectRuns(from, change.Line, change.Station, int64(change.Since.Add(-lateViewWindow)),
		int64(change.Since.Add(-leaseMargin)), int64(until.Add(-leaseMargin)),
		inspection.ArmingCamera, change.Node, fenceBatch)
}
