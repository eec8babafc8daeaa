package store

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// An applied containment refuses a part until each of its frames in the scope is judged clean, has its hold, or was
// left out as unjudged. So no answer depends on how far the background work has come. See ADR 0077.

// isOpenContainment is the condition of the index containments_open.
const isOpenContainment = "state = 'applied' AND active = 1"

// openContainmentsQuery selects 1 if a containment can refuse a part, and else 0.
var openContainmentsQuery = SelectValues[int](
	"SELECT coalesce((SELECT 1 FROM containments WHERE " + isOpenContainment + " LIMIT 1), 0)",
)

// refusingItems is the FROM clause for the items that refuse a frame, whose number is an SQL expression.
func refusingItems(d Dialect, frame string) string {
	return d.Indexed("containment_items i", "containment_items_unsettled") + " WHERE i.result = " + frame + `
		AND i.state IN ('listed', 'pending') AND i.containment IN
		(SELECT id FROM containments WHERE ` + isOpenContainment + `) AND (i.optional = 0 OR i.containment IN
		(SELECT id FROM containments WHERE ` + isOpenContainment + ` AND holds_unjudged = 1))`
}

// frameOfRun has the numbers of a frame and of its run.
type frameOfRun struct{ frame, run int64 }

// containmentCandidates selects the frames of a part, at any station, that a containment may refuse. It tests the
// bounds of all open containments together, so their number hardly matters. Usually it finds nothing.
func containmentCandidates(d Dialect, p *partRow) Query[frameOfRun] {
	from, args := p.framesClause(d)
	if p.Serial != "" && !p.Carrier && !p.Master && !p.SerialInDoubt {
		// With a bare parameter, SQLite would plan the prepared statement again for each value.
		from = d.Indexed("results r", "results_serial") + " WHERE r.serial = $1 || '' AND r.serial <> ''"
		args = []any{p.Serial}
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

// candidateQueries returns the text of containmentCandidates for each way in which a run is identified.
func candidateQueries(d Dialect) (texts []string) {
	for _, p := range []inspection.Part{{Serial: "any"}, {Serial: "any", Carrier: true}, {RunID: "any"}} {
		texts = append(texts, containmentCandidates(d, &partRow{Part: p}).Text)
	}
	return texts
}

// containmentRefusal says why a containment refuses a run, or returns "". candidates are of containmentCandidates.
func (s *Store) containmentRefusal(
	ctx context.Context,
	q Querier,
	p *partRow,
	candidates []frameOfRun,
) (string, error) {
	for _, f := range candidates {
		if f.run != p.n { // it reaches as far as its hold would
			other, err := partByNumber(f.run).First(ctx, q)
			if err != nil {
				return "", err
			}
			if other == nil || other.Carrier || !s.w.rules.Load().Findings.SamePart(&p.Part, &other.Part) {
				continue
			}
		}
		if why, err := frameRefusal(ctx, q, f.frame); why != "" || err != nil {
			return why, err
		}
	}
	return "", nil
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
	case it.state == itemListed:
		return fmt.Sprintf("containment %s is about to hold the part: decide it on the review page",
			it.containment), nil
	case it.node != "":
		return fmt.Sprintf(unjudged, it.containment, " (its image is on node "+it.node+")"), nil
	case it.state == itemPending:
		return fmt.Sprintf(unjudged, it.containment, ""), nil
	}

	open, err := selectContainments(isOpenContainment).All(ctx, q)
	for _, c := range open {
		sel := unlistedInScope(d, &c)
		sel.addTerm("r.revision > %s", int64(c.cursor))
		for _, replay := range c.Replays { // a clean frame stays so when it changes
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

// containmentVeto is the camera's form of containmentRefusal. It is REVIEW, as the hold would be.
func (s *Store) containmentVeto(ctx context.Context, q Querier, p *partRow) (v inspection.Veto, _ error) {
	candidates, err := containmentCandidates(q.Dialect(), p).All(ctx, q)
	if err != nil {
		return v, err
	}
	why, err := s.containmentRefusal(ctx, q, p, candidates)
	if why != "" {
		v.Verdict = inspection.Review
		v.Reason = inspection.ReasonFinding
		v.Detail = "this image is good, but " + why
	}
	return v, err
}
