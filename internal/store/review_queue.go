package store

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// leftQueue reports whether a run's frames need no review any more: a later run of the same part has ended all that
// was against it. Runs of a carrier, or of a serial in doubt, are different parts.
func (p *partRow) leftQueue() bool {
	return p.supersededBy != 0 && !p.HasStandingFindings() && !p.SerialInDoubt && !p.Carrier
}

// partLeftQueue is leftQueue in an UPDATE of results: 1 or 0.
const partLeftQueue = `(SELECT count(*) FROM parts p WHERE p.n = results.part AND p.superseded_by <> 0
	AND p.standing = 0 AND p.serial_in_doubt = 0 AND p.carrier = 0)`

// syncQueue takes the open frames of a superseded run out of the review queue, and puts them back when late evidence
// makes the run count again. Each gets a new revision, so that watchers see it.
func (t *tx) syncQueue(p *partRow) error {
	left := p.leftQueue()
	was := p.hadLeftQueue
	p.hadLeftQueue = left
	if p.OwnVerdict() == inspection.Pass || !left && !was {
		return nil
	}
	moving := "r.superseded = 1"
	if left {
		moving = "r.open = 1"
	}
	from, args := p.framesClause(t.dialect())
	from += " AND " + rowByRow(moving)
	most := p.Frames() // saves the usual case a read, for which all nodes would wait
	if left == was {
		count, err := selectValues[int]("SELECT count(*) FROM "+from, args...).one(t.ctx, t)
		if err != nil {
			return fmt.Errorf("count the frames of a superseded run: %w", err)
		}
		most = count
	}
	if most == 0 {
		return nil
	}
	first, err := t.nextRevision()
	if err != nil {
		return err
	}
	t.revision += uint64(most - 1)
	sel := filterSQL{args: args}
	base := sel.addArg(int64(first - 1))
	update := "UPDATE results SET open = superseded, superseded = open, revision = moved.place + " + base +
		" FROM (SELECT r.n, row_number() OVER () AS place FROM " + from + ") moved WHERE results.n = moved.n"
	if _, err := t.exec(update, sel.args...); err != nil {
		return fmt.Errorf("write the frames of a superseded run: %w", err)
	}
	return nil
}

// reviewFlags returns the flag columns that a query asks for, the most selective first. Each has a partial index.
func reviewFlags(q inspection.Query) (columns []string) {
	for _, f := range [...]struct {
		column string
		asked  bool
	}{{"held", q.Held}, {"open", q.Open}, {"reviewed", q.Decided}} {
		if f.asked {
			columns = append(columns, f.column)
		}
	}
	return columns
}

// scanFlagIndex scans the index of the first of reviewFlags, once for each value of simulated.
func (s *filterSQL) scanFlagIndex(flags, simulated []string) {
	s.from = s.dialect.indexed("results r", "results_"+flags[0])
	for _, sim := range simulated {
		s.scans = append(s.scans, "r.simulated = "+sim+" AND r."+flags[0]+" = 1")
	}
	for _, flag := range flags[1:] {
		s.terms = append(s.terms, rowByRow("r."+flag+" = 1"))
	}
}

// flaggedResult is inspection.Query.Flagged. A PASS that is open or superseded is a spot check. A result that never
// changed has no disposition.
const flaggedResult = "(r.effective_verdict <> 'PASS' OR r.open + r.superseded > 0 OR r.revision <> r.n AND " +
	"(SELECT count(*) FROM dispositions d WHERE d.result = r.n) > 0)"

// lastGoodQuery looks at a camera's 5,000 frames before a time, which bounds its cost where no PASS image is retained.
// An image that the recipe refused may show anything, and nobody has checked one that passed in bulk.
func lastGoodQuery(d dialect, like inspection.Result, before int64) query[inspection.ResultID] {
	var recent, match filterSQL
	recent.addTerm("line = %s", like.Frame.Key.Line)
	recent.addTerm("station = %s", like.Frame.Key.Station)
	recent.addTerm("camera = %s", like.Frame.Key.Camera)
	recent.addTerm("received < %s", before)

	match.args = recent.args
	match.addTerm("r.recipe = %s", like.Frame.Recipe)
	match.addTerm("r.view = %s", like.Frame.View)
	match.addTerm("r.width = %s", like.Image.Width)
	match.addTerm("r.height = %s", like.Image.Height)
	match.addTerm("r.id <> %s", like.ID)

	text := `SELECT r.id FROM (
			SELECT n, id, received, effective_verdict, image_state, recipe, view, width, height, simulated
			FROM ` + d.indexed("results", "results_camera") + " WHERE " + strings.Join(recent.terms, " AND ") + `
			ORDER BY received DESC LIMIT 5000) r
		WHERE r.effective_verdict = 'PASS' AND r.image_state = 'kept' AND r.simulated = 0
		AND ` + strings.Join(match.terms, " AND ") + `
		AND (SELECT count(*) FROM dispositions d WHERE d.result = r.n AND d.bulk <> '') = 0
		AND (SELECT count(*) FROM judgements j WHERE j.n ` + judgementsOf("r.n") + ` AND j.source <> 'model') = 0
		ORDER BY r.received DESC LIMIT 1`
	return selectValues[inspection.ResultID](text, match.args...)
}

// LastGood returns the last PASS result before r that has an image of the same camera, recipe, view and size. If there
// is none, it returns the newest such result, or ErrNotFound.
func (s *Store) LastGood(ctx context.Context, r inspection.Result) (inspection.Result, error) {
	for _, before := range [...]int64{r.Received.UnixMicro(), math.MaxInt64} {
		ids, err := readAll(ctx, s, s.queryPool, lastGoodQuery(s.dialect(), r, before))
		if err != nil {
			return inspection.Result{}, fmt.Errorf("store: last good result: %w", err)
		}
		if len(ids) > 0 {
			return s.Get(ctx, ids[0])
		}
	}
	return inspection.Result{}, fmt.Errorf("store: last good result: %w", inspection.ErrNotFound)
}
