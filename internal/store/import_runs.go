package store

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// importSkew is by how much the clocks of two former nodes may differ for their views to join into one run.
const importSkew = 15 * time.Second

// run imports a run, and returns its frames as they are here.
func (im *importer) run(t *tx, run sourceRun) (ours []*row, err error) {
	for _, theirs := range run.frames {
		r, err := im.frame(t, theirs)
		if err != nil {
			return nil, err
		}
		ours = append(ours, r)
	}
	if run.part == nil {
		return ours, nil
	}
	if serial := [3]string{run.part.Serial, run.part.Line, run.part.Station}; serial != im.serial || serial[0] == "" {
		im.serial = serial
		im.siblings = map[int64]bool{}
	}
	if t.bounds.horizon != 0 && inspection.Instant(run.part.First.UnixMicro()) < t.bounds.horizon {
		run.order.Held = "the part was imported after retention deleted results of its time, maybe a later FAIL: " +
			"measure it again in a new run"
	}
	p, err := im.knownRun(t, &run, ours)
	if err == nil && p == nil {
		p, err = im.splitRun(t, run.part)
	}
	if err != nil {
		return nil, err
	}
	if p == nil {
		p = im.newRun(t, run.part)
	}
	err = t.mergeRun(p, run, ours)
	im.siblings[p.n] = true
	return ours, err
}

// knownRun returns the run that has one of the frames already, or nil. Runs that lack the source's serial get it.
func (im *importer) knownRun(t *tx, run *sourceRun, ours []*row) (*partRow, error) {
	var known inspection.ResultID
	for _, r := range ours {
		if r.part == 0 {
			continue
		}
		p, err := t.partOf(r.ID)
		switch serial := run.part.Serial; {
		case err != nil:
		case p.Serial == serial || serial == "":
		case p.Serial == "":
			err = t.bindSerial(p, serial)
		default:
			run.order.Held = fmt.Sprintf(
				"a frame of the part is also recorded under serial %q: measure it again in a new run",
				p.Serial,
			)
			im.warn(
				"frame %s has serial %q there and keeps %q here: measure both parts again",
				r.Frame.Key,
				serial,
				p.Serial,
			)
			continue
		}
		if err != nil {
			return nil, err
		}
		known = cmp.Or(known, r.ID)
	}
	if known == "" {
		return nil, nil //nolint:nilnil // see above
	}
	return t.partOf(known)
}

// splitRun returns the run that another former node recorded of the same measurement, or nil.
func (im *importer) splitRun(t *tx, theirs *partRow) (p *partRow, err error) {
	var runs []*partRow
	within := theirs.Until.Sub(theirs.First)
	const during = " AND p.line = ?3 AND p.station = ?4 AND p.began BETWEEN ?5 AND ?6"
	terms := "INDEXED BY parts_serial WHERE p.serial <> '' AND p.run_id = ?1 AND p.serial = ?2"
	if theirs.RunID != "" {
		terms = "INDEXED BY parts_run WHERE p.run_id <> '' AND p.run_id = ?1 AND p.serial = ?2"
		within = within + importSkew
	}
	if runs, err = readParts(
		t.ctx,
		t,
		"SELECT "+partColumns+" FROM parts p "+terms+during,
		theirs.RunID,
		theirs.Serial,
		theirs.Line,
		theirs.Station,
		theirs.First.Add(-within).UnixMicro(),
		theirs.First.Add(within).UnixMicro(),
	); err != nil {
		return nil, err
	}
	for _, r := range runs {
		nearer := p == nil || r.First.Sub(theirs.First).Abs() < p.First.Sub(theirs.First).Abs()
		if r.Order.Imported != nil && !im.siblings[r.n] && nearer {
			p = r
		}
	}
	return p, nil
}

// newRun returns a run like the source's, without frames.
func (im *importer) newRun(t *tx, theirs *partRow) *partRow {
	p := &partRow{earliest: theirs.earliest, Part: theirs.Part}
	p.Clear()
	p.Revision = 0
	p.Event = 0
	p.RecipeRevision = im.revision(p.Recipe, p.RecipeRevision)
	start := min(inspection.Instant(p.First.UnixMicro()), t.w.timeline.now())
	p.Order = inspection.RunOrder{
		Start:    start,
		Until:    start,
		Imported: &inspection.Imported{},
	}
	return p
}

// mergeRun adds a source's run to one here. It writes nothing where that has all of it.
func (t *tx) mergeRun(p *partRow, run sourceRun, ours []*row) error {
	before := p.Part
	isNew := p.n == 0
	changed := false
	for i, r := range ours {
		if r.part != 0 {
			continue
		}
		if p.n == 0 {
			p.n = r.n
			p.Number = r.n
			p.ID = r.ID
		}
		changed = true
		duplicate := run.frames[i].duplicate
		if _, err := t.exec(
			`UPDATE results SET part = ?2, duplicate = ?3, open = open * (1 - CAST(?3 AS BIGINT)), serial = ?4 WHERE n = ?1`,
			r.n,
			p.n,
			duplicate,
			cmp.Or(p.Serial, r.Frame.Serial),
		); err != nil {
			return err
		}
		if !duplicate {
			p.cover(r.Received)
			p.Add(inspection.PartSpec{Views: run.part.Asked}, r.Frame.View, r.Effective.Verdict)
			p.CountFindings(&r.Frame, inspection.FrameState{}, r.State(), t.w.timeline.now())
			p.Order.Latest = max(p.Order.Latest, t.w.timeline.now())
			p.Order.AddSource(importedSource(&r.Frame))
		}
	}
	if mine := p.Order.Imported; mine != nil {
		changed = mine.Merge(run.order) || changed
		p.Closed = !p.Complete
	}
	if p.Order.Imported != nil { // the repairs of a run that was recorded here are known here
		changed = p.ImportRework(run.part.Rework, t.w.timeline.now()) || changed
	}
	if !changed || p.n == 0 {
		return nil
	}
	p.SerialInDoubt = p.SerialInDoubt || run.part.SerialInDoubt
	recipes := slices.DeleteFunc(
		[]string{p.OtherRecipe, run.part.Recipe, run.part.OtherRecipe},
		func(r string) bool { return r == p.Recipe },
	)
	p.OtherRecipe = cmp.Or(recipes...)
	others, err := t.runsOf(&p.Part, 0)
	if err != nil {
		return err
	}
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	return t.saveRun(
		p,
		others,
		runChange{
			before:   before,
			revision: revision,
			insert:   isNew,
			joins:    isNew && len(others) == 0,
		},
	)
}
