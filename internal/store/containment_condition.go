package store

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// A containment is a background job that finds wrongly passed parts and puts them on hold. The code in this file stops
// those parts from passing before the job reaches them. Once a containment is applied, a part is refused until each of
// its affected frames has been found clean, put on hold, or excluded as impossible to judge. See ADR 0078.

// These are the values of the column containment_items.state, which tracks each frame's progress through a containment.
const (
	ItemPending = "pending"
	ItemClean   = "clean" // ItemClean means that the frame was judged again and need not be put on hold.
	ItemListed  = "listed"
	ItemHeld    = "held"
	// ItemEnded means that the containment no longer applies to the frame: the hold was lifted, the part was deleted,
	// or the part is a challenge part.
	ItemEnded = "ended"
)

// ContainmentSearch describes a containment, which is a search for wrongly passed parts. It has only the fields that
// the interlock needs; package containment has the full type.
type ContainmentSearch struct {
	ID      string
	Scope   inspection.ContainmentScope
	Replays []string
	Cursor  uint64 // Cursor records the search's progress. All results up to this revision have been searched.
}

func (c *ContainmentSearch) columns() []Column {
	return []Column{
		{"id", &c.ID},
		{"scope", JSONColumn{&c.Scope}},
		{"replays", JSONColumn{&c.Replays}},
		{"cursor", &c.Cursor},
	}
}

// isOpenContainment is the SQL condition for a containment that is in force. Keep it identical to the WHERE clause of
// the partial index containments_open.
const isOpenContainment = "state = 'applied' AND active = 1"

// openContainmentsQuery yields 1 if any containment is in force, and 0 otherwise.
var openContainmentsQuery = SelectValues[int](
	"SELECT coalesce((SELECT 1 FROM containments WHERE " + isOpenContainment + " LIMIT 1), 0)",
)

// refusingItems returns the SQL after FROM that selects a frame's unsettled containment items. An item is unsettled
// until the frame has been reinspected or put on hold, and until then the frame may not pass. The argument frame is an
// SQL expression for the frame's row number.
func refusingItems(d Dialect, frame string) string {
	return d.Indexed("containment_items i", "containment_items_unsettled") + " WHERE i.result = " + frame + `
		AND i.state IN ('listed', 'pending') AND i.containment IN
		(SELECT id FROM containments WHERE ` + isOpenContainment + `) AND (i.optional = 0 OR i.containment IN
		(SELECT id FROM containments WHERE ` + isOpenContainment + ` AND holds_unjudged = 1))`
}

// frameOfRun pairs a frame's row number in the results table with its part's row number in the parts table.
type frameOfRun struct{ frame, run int64 }

// containmentCandidates returns a query for the frames of the run, from any station, that an open containment might put
// on hold.
//
// The query may return too many frames, although it usually returns none. To stay fast, it tests a single time range
// that spans all open containments.
func containmentCandidates(d Dialect, run *runRow) Query[frameOfRun] {
	from, args := run.framesClause(d)
	if run.Serial != "" && !run.Carrier && !run.IsChallengePart && !run.SerialInDoubt {
		// Concatenating $1 with an empty string stops SQLite from replanning the prepared statement for each new
		// serial.
		from = d.Indexed("results r", "results_serial") + " WHERE r.serial = $1 || '' AND r.serial <> ''"
		args = []any{run.Serial}
	}
	const bounds = `(SELECT min(range_from) AS since, max(range_to) AS until, min(cursor) AS searched,
		max(holds_unjudged) AS unjudged FROM containments WHERE ` + isOpenContainment + ") o"
	unsearched := "r.revision > o.searched AND (r.received < o.until OR (SELECT " + takenByWallClock(d) +
		" FROM parts p WHERE p.n = r.part) < o.until)"
	listed := "(SELECT count(*) FROM " + refusingItems(d, "r.n") + " AND i.optional <= o.unjudged) > 0"
	from = bounds + " CROSS JOIN " + from + " AND r.received >= o.since AND " + rowByRow(unsearched+" OR "+listed)
	return SelectRows(func(f *frameOfRun) []Column {
		return []Column{{"r.n", &f.frame}, {"r.part", &f.run}}
	}, from, args...)
}

// containmentFact checks whether a containment blocks the run. It examines the frames in candidates, which come from
// containmentCandidates.
func (s *Store) containmentFact(
	ctx context.Context,
	q Querier,
	run *runRow,
	candidates []frameOfRun,
) (interlock.Fact, error) {
	for _, f := range candidates {
		// The frame comes from a different run. Skip it unless that run was of the same physical part as `run`.
		if f.run != run.n {
			other, err := runByNumber(f.run).First(ctx, q)
			if err != nil {
				return interlock.Fact{}, err
			}
			if other == nil || other.Carrier || !s.w.rules.Load().Findings.SamePart(&run.Run, &other.Run) {
				continue
			}
		}
		if why, err := frameRefusal(ctx, q, f.frame); why != "" || err != nil {
			return interlock.Refuse(why), err
		}
	}
	return interlock.Clear(), nil
}

func frameRefusal(ctx context.Context, q Querier, frame int64) (string, error) {
	const unjudged = "containment %s has not judged the part yet%s: ask again, or see 'assay containments %[1]s'"
	type item struct{ containment, state, node string }
	d := q.Dialect()
	it, err := SelectRows(func(it *item) []Column {
		return []Column{{"i.containment", &it.containment}, {"i.state", &it.state}, {"i.node", &it.node}}
	}, refusingItems(d, "$1"), frame).First(ctx, q)
	switch {
	case err != nil:
		return "", err
	case it.state == ItemListed:
		return fmt.Sprintf("containment %s is about to hold the part: decide it on the review page",
			it.containment), nil
	case it.node != "":
		return fmt.Sprintf(unjudged, it.containment, " (its image is on node "+it.node+")"), nil
	case it.state == ItemPending:
		return fmt.Sprintf(unjudged, it.containment, ""), nil
	}

	open, err := SelectRows((*ContainmentSearch).columns, "containments WHERE "+isOpenContainment).All(ctx, q)
	for _, c := range open {
		sel := unlistedInScope(d, c)
		sel.addTerm("r.revision > %s", int64(c.Cursor))
		for _, replay := range c.Replays { // Skip the frame if it has already been judged again and found clean.
			sel.addTerm("(SELECT count(*) FROM "+d.Indexed("replay_images m", "replay_images_result")+
				" WHERE m.replay = %s AND m.result = r.id AND m.state IN ('same', 'changed')) = 0", replay)
		}
		text := "SELECT count(*) FROM results r WHERE r.n = " + sel.addArg(frame) + " AND " + rowByRow(sel.terms...)
		if n, err := SelectValues[int](text, sel.args...).One(ctx, q); n > 0 || err != nil {
			return fmt.Sprintf(unjudged, c.ID, ""), err
		}
	}
	return "", err
}

// HasOpenContainment reports whether any containment is open. If so, the interlock may refuse parts that are not on
// hold. The answer is cached, and reflects other nodes' changes only after RefreshChallenges.
func (s *Store) HasOpenContainment() bool { return s.w.challenges.Load().openContainments > 0 }

// takenByWallClock returns an SQL expression for the wall-clock time at which a part's first image was taken. The parts
// table must have the alias p.
//
// The capture time is stored on a monotonic clock. The columns p.until (wall clock) and p.deadline (monotonic) record
// the same moment, so adding their difference converts it.
//
// The camera's own timestamp cannot be trusted. If its clock were hours behind, a containment would put hours of later
// production on hold.
func takenByWallClock(d Dialect) string {
	return d.JSONInteger("p.run_order", "start") + " + p.until - p.deadline"
}

// unlistedInScope returns an SQL filter for results that are in c.Scope but not yet listed in containment_items. The
// query must alias the results table as r.
func unlistedInScope(d Dialect, c ContainmentSearch) *filterSQL {
	sel := inScope(d, c.Scope)
	sel.addTerm("(SELECT count(*) FROM containment_items i WHERE i.containment = %s AND i.result = r.n) = 0", c.ID)
	return sel
}

// inScope returns an SQL filter for the results in a scope. The query must alias the results table as r.
func inScope(d Dialect, scope inspection.ContainmentScope) *filterSQL {
	const ofPart = "(SELECT count(*) FROM parts p WHERE p.n = r.part AND %s) > 0"
	sel := filterSQL{terms: []string{"r.simulated = 0", "r.master = 0", "r.stub = 0", "r.duplicate = 0", "r.part <> 0"}}
	sel.restrictToLines("r.line", scope.Lines)
	sel.restrictToLines("r.line", filterValues(scope.Line))
	sel.restrictToLines("r.station", filterValues(scope.Station))
	sel.restrictToLines("r.recipe", scope.Recipes)
	sel.restrictToLines("r.expiry", filterValues(scope.Expiry))
	if scope.Lot != "" {
		sel.addTerm("(r.lot = %[1]s OR r.lot = '' AND "+fmt.Sprintf(ofPart, "p.lot = %[1]s")+")", scope.Lot)
	}
	if scope.Device != "" {
		sel.restrictToPassesOfDevice(scope)
	}
	taken := takenByWallClock(d)
	from := sel.addArg(max(scope.From.UnixMicro(), 0))
	until := sel.addArg(scope.To.UnixMicro())
	spooled := fmt.Sprintf(ofPart, taken+" >= "+from+" AND "+taken+" < "+until)
	sel.terms = append(sel.terms, "r.received >= "+from, "(r.received < "+until+" OR "+spooled+")")
	return &sel
}

// restrictToPassesOfDevice keeps the results that scope.Device has passed with scope.Model. It tests every judgement
// that counts, because a frame may have been judged late, or by two nodes.
func (s *filterSQL) restrictToPassesOfDevice(scope inspection.ContainmentScope) {
	pair := inspection.ModelOnDevice(scope.Model.Name, scope.Device)
	terms := []string{
		"j.verdict = 'PASS'",
		"j.role <> 'rejudge'",
		"(j.device = " + s.addArg(scope.Device) + " OR " + hasMember("j.device", s.addArg(pair)) + ")",
		hasMember("j.model_digest", s.addArg(scope.Model.Digest)),
	}
	if scope.Node != "" {
		terms = append(terms, "j.node = "+s.addArg(scope.Node))
	}
	judgements := "judgements j WHERE j.n " + JudgementsOf("r.n") + " AND " + rowByRow(terms...)
	s.terms = append(s.terms, "(SELECT count(*) FROM "+judgements+") > 0")
}

// HasFrame reports whether the containment's scope has a frame whose row number is greater than `after`.
func (c ContainmentSearch) HasFrame(ctx context.Context, q Querier, after uint64) (bool, error) {
	d := q.Dialect()
	sel := inScope(d, c.Scope)
	text := "SELECT 1 FROM " + d.Unindexed("results r") + " WHERE r.n > " + sel.addArg(int64(after)) +
		" AND " + rowByRow(sel.terms...) + " ORDER BY r.n LIMIT 1"
	found, err := SelectValues[int](text, sel.args...).Cancellable(d).First(ctx, q)
	return found == 1, err
}

// CountNewParts counts the parts whose first frame in the containment's scope has a row number in (after, to]. The
// counts of adjacent ranges therefore add up, even if a part has frames in both.
func (c ContainmentSearch) CountNewParts(ctx context.Context, q Querier, after, to uint64) (int, error) {
	partsIn := func(first, last int64) ([]int64, error) {
		d := q.Dialect()
		sel := inScope(d, c.Scope)
		text := "SELECT DISTINCT r.part FROM " + d.Unindexed("results r") + " WHERE r.n BETWEEN " + sel.addArg(first) +
			" AND " + sel.addArg(last) + " AND " + rowByRow(sel.terms...) + " ORDER BY 1"
		return SelectValues[int64](text, sel.args...).All(ctx, q)
	}
	parts, err := partsIn(int64(after)+1, int64(to))
	// A part's number is no greater than those of its frames, so it says how far back its earlier frames can be.
	if err != nil || len(parts) == 0 || parts[0] > int64(after) {
		return len(parts), err
	}
	counted, err := partsIn(parts[0], int64(after))
	return len(slices.DeleteFunc(parts, func(part int64) bool {
		_, isCounted := slices.BinarySearch(counted, part)
		return isCounted
	})), err
}

// Unlisted returns up to limit frames that are in the containment's scope but not yet in the containment_items table.
// It scans the revisions in (after, to], in order. It also returns a map from each frame to its row number in the parts
// table.
func (c ContainmentSearch) Unlisted(
	ctx context.Context, q Querier, after, to uint64, limit int,
) (frames []inspection.Result, parts map[inspection.ResultID]int64, _ error) {
	d := q.Dialect()
	sel := unlistedInScope(d, c)
	window := " BETWEEN " + sel.addArg(int64(after+1)) + " AND " + sel.addArg(int64(to))
	scan := func(revision, table, which string) string {
		columns := selectListWith(new(resultRow).columns(), "r.revision", revision+" AS revision")
		return "SELECT " + columns + " FROM " + table + " WHERE " + revision + window + " AND " + which +
			" AND " + rowByRow(sel.terms...)
	}
	scans := []string{
		scan("r.n", d.Unindexed("results r"), "r.revision = r.n"),
		scan("r.revision", d.Indexed("results r", "results_changed"), "r.revision <> r.n"),
	}
	text := d.MergeScans(scans, "revision", strconv.Itoa(limit))
	rows, err := readWithEvidence(ctx, q, NewQuery(scanResult, text, sel.args...))
	parts = map[inspection.ResultID]int64{}
	for _, r := range rows {
		frames = append(frames, r.Result)
		parts[r.ID] = r.run
	}
	return frames, parts, err
}
