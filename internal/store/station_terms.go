package store

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

func selectTerms(terms string, args ...any) query[inspection.StationTerm] {
	return selectRows(func(t *inspection.StationTerm) []column {
		return []column{
			{"line", &t.Line},
			{"station", &t.Station},
			{"since", &t.Since},
			{"node", &t.Node},
			{"journal", &t.Journal},
			{"abrupt = 1", &t.Abrupt},
		}
	}, "station_terms t "+terms, args...)
}

var newestTermsQuery = selectTerms(`WHERE (line, station, since) IN
	(SELECT line, station, max(since) FROM station_terms GROUP BY line, station)`)

func newestTermQuery(name armedStation) query[inspection.StationTerm] {
	return selectTerms("WHERE line = $1 AND station = $2 ORDER BY since DESC LIMIT 1", name.line, name.station)
}

// termScope is the scope of prefetched terms.
type termScope struct{}

// nextTerm returns a term without a holder that begins now.
func (t *tx) nextTerm(name armedStation, last inspection.StationTerm) inspection.StationTerm {
	return inspection.StationTerm{
		Line:    name.line,
		Station: name.station,
		Since:   max(t.w.timeline.now(), last.Since+1),
	}
}

// insertTerms writes those that are not there yet.
func (t *tx) insertTerms(terms ...inspection.StationTerm) error {
	for _, term := range terms {
		abrupt := 0
		if term.Abrupt {
			abrupt = 1
		}
		err := t.insertIfNew("station_terms", []column{
			{"line", term.Line},
			{"station", term.Station},
			{"since", int64(term.Since)},
			{"node", term.Node},
			{"journal", term.Journal},
			{"abrupt", abrupt},
		})
		if err != nil {
			return fmt.Errorf("write the holder of a station: %w", err)
		}
		t.pipeline().invalidate(termScope{})
	}
	return nil
}

// closeRequestsOf makes the open requests of a station UNDETERMINED.
func (t *tx) closeRequestsOf(name armedStation) error {
	const why = "another node took the station over before an image was recorded: inspect the part again"
	gaps, err := readRequestGaps(t.ctx, t, why, "line = $1 AND station = $2", name.line, name.station)
	if err != nil {
		return err
	}
	return t.applyRequestGaps(gaps)
}

// requestOf returns the request that an entry makes, or to which it assigns a frame.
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

// prefetchTerms prefetches what fence reads.
func (t *tx) prefetchTerms(items []preparedEntry) {
	seen := map[armedStation]bool{}
	for _, it := range items {
		r, ok := requestOf(it.Entry)
		if name := (armedStation{r.Line, r.Station}); ok && !seen[name] {
			seen[name] = true
			t.prefetch(termScope{}, newestTermQuery(name).statement)
		}
	}
}

// applyFenced is applyShipment for the records of a journal, with their terms. What its node requested while another
// one held the station is UNDETERMINED. What it assigned then is recorded without serial and run: the image may answer
// a request that was made at the other node.
func (t *tx) applyFenced(journal string, b shipment, items []preparedEntry) error {
	for _, r := range b.records {
		if err := t.insertTerms(r.Terms...); err != nil {
			return err
		}
	}
	gaps, err := t.fence(journal, items)
	if err != nil {
		return err
	}
	if err := t.applyShipment(b, items); err != nil {
		return err
	}
	return t.applyRequestGaps(gaps)
}

// fence returns a gap for each request and frame that a journal's node received during the term of another. It
// takes such frames out of their runs.
func (t *tx) fence(journal string, items []preparedEntry) (gaps []inspection.Entry, err error) {
	newest := map[armedStation]inspection.StationTerm{}
	for i := range items {
		it := &items[i]
		r, ok := requestOf(it.Entry)
		if !ok {
			continue
		}
		name := armedStation{r.Line, r.Station}
		term, read := newest[name]
		if !read {
			if term, err = newestTermQuery(name).first(t.ctx, t); err != nil {
				return nil, err
			}
			newest[name] = term
		}
		if it.Request != nil && term.Journal != "" && term.Journal != journal {
			r.Number = 0 // it is not the PLC's last request
			it.Request = &r
		}
		// Within the clocks' error of a takeover, an entry counts as the later.
		if at := it.At.Received.Add(leaseMargin); term.Since > at || term.Since != 0 && term.Journal == "" {
			const then = "WHERE line = $1 AND station = $2 AND since <= $3 AND journal <> '' ORDER BY since DESC LIMIT 1"
			if term, err = selectTerms(then, r.Line, r.Station, int64(at)).first(t.ctx, t); err != nil {
				return nil, err
			}
		}
		if term.Journal == "" || term.Journal == journal {
			continue
		}
		why := fmt.Sprintf("node %s had taken the station over, so the image may show another part: "+
			"inspect the part again", term.Node)
		gap := r.Gap(why, it.Received)
		gap.Received = it.Received
		gap.At = it.At
		gaps = append(gaps, gap)
		if it.Frame != nil {
			it.Frame = new(*it.Frame) // the journal's record may be applied again
			it.Frame.RunID = ""
			if !it.SerialRead { // else the image itself says which part it shows
				it.Frame.Serial = ""
			}
		}
	}
	return gaps, nil
}
