package store

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/trace"
)

// maxUnresolvedPerProduct is the most runs with unresolved findings to load for one serial number. It replaces the
// smaller trace.MaxUnresolvedFindings when different products may share a serial number.
const maxUnresolvedPerProduct = 1024

// serialRuns contains the earlier runs of one serial number, which are needed to record a new frame. Each list is
// sorted newest first.
type serialRuns struct {
	// here lists the runs at this station, except those that a later run has superseded.
	here []*runRow
	// elsewhere lists the part's current runs at other stations. If an image of a neighbouring part showed a defect on
	// this part, the latest such run is included too.
	elsewhere []*runRow
}

// runsOf reads a part's current runs at all stations. Those at the given station go in runs.here, and the rest in
// runs.elsewhere.
func (t *Tx) runsOf(of stationSerial) (runs serialRuns, err error) {
	if of.serial == "" {
		return runs, nil
	}
	all, ok, err := t.prefetchedRuns(of.serial)
	if !ok {
		all, err = NewQuery(scanRun, t.w.runsOfSerial, of.serial).All(t.ctx, t)
	}
	for _, r := range lastRecordedFirst(all) {
		if stationSerialOf(&r.Run) == of {
			runs.here = append(runs.here, r)
		} else {
			runs.elsewhere = append(runs.elsewhere, r)
		}
	}
	return runs, err
}

// lastRecordedFirst sorts the rows newest first, and removes duplicates.
func lastRecordedFirst(runs []*runRow) []*runRow {
	slices.SortFunc(runs, func(a, b *runRow) int { return cmp.Compare(b.n, a.n) })
	return slices.CompactFunc(runs, func(a, b *runRow) bool { return a.n == b.n })
}

// currentRuns returns FROM and WHERE clauses for the runs of a serial number, leaving out superseded runs. The argument
// serial is an SQL expression.
func currentRuns(d Dialect, serial string) string {
	return d.Indexed("parts p", "parts_current") +
		" WHERE p.serial = " + serial + " AND p.serial <> '' AND p.superseded_by = 0"
}

// runsUnderOtherSerials returns the FROM and WHERE clauses that select runs in which the given serial number was found
// defective while another part was being inspected. For example, an image of part A may show a defect on its neighbour
// B.
func runsUnderOtherSerials(d Dialect, serial string) string {
	return "other_serials o" + d.LookupJoin("parts", "p", "p.n = o.part") +
		" WHERE o.serial = " + serial + " ORDER BY o.part DESC"
}

// runsOfSerialSQL returns the SQL query whose rows fill a serialRuns.
func runsOfSerialSQL(d Dialect, serial string) string {
	return selectRuns(currentRuns(d, serial)).Text +
		" UNION ALL SELECT * FROM (" + selectRuns(runsUnderOtherSerials(d, serial)).Text + " LIMIT 1) other"
}

// indexOtherSerials updates the run's rows in the other_serials table. An image can show a neighbouring part too. If
// `run` found a defect on such a neighbour, the table links the neighbour's serial to `run`.
func (t *Tx) indexOtherSerials(run *runRow) (err error) {
	for _, serial := range run.OtherSerials {
		if serial != run.Serial && len(run.FindingsAgainst(serial)) > 0 {
			err = t.InsertIfNew("other_serials", []Column{{"serial", serial}, {"part", run.n}})
		} else {
			_, err = t.Exec("DELETE FROM other_serials WHERE serial = $1 AND part = $2", serial, run.n)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// runHistory contains past runs of one serial number. It is used to work out which of the part's defects are still
// unresolved.
type runHistory struct {
	serial string
	runs   []*runRow
	was    []runRow // was contains an unmodified copy of each element of runs, to detect changes.
	// overflow is the first run that did not fit in `runs`, or nil if all of them fit.
	overflow *trace.Run
	// stored caches the rows that runsAt has read.
	stored map[stationSerial][]*runRow
}

// readHistory returns the runs that can affect the verdict for a serial number:
//   - the runs in `known`, which are already loaded;
//   - any runs with unresolved findings;
//   - the runs that `cleared` refers to.
//
// If the part never had a defect, this normally needs no query.
func (t *Tx) readHistory(serial string, known []*runRow, cleared []trace.Clearance) (*runHistory, error) {
	h := &runHistory{serial: serial}
	h.add(known...)
	// Skip the query for unresolved findings if the known rows show, by an empty Inherited field, that there are none.
	// This shortcut is unsafe if several products share the serial number, because Inherited lists the defects of only
	// one product.
	hidden := t.rules.Findings.SerialsPerProduct && len(known) > 1
	reachesFurther := func(r *runRow) bool { return len(r.Inherited) > 0 || r.Serial != serial }
	if hidden || slices.ContainsFunc(known, reachesFurther) {
		if err := h.unresolvedReads(t.Dialect(), t.rules.Findings).run(t.ctx, t); err != nil {
			return nil, err
		}
	}
	for _, c := range cleared {
		if h.has(c.Run) {
			continue
		}
		// The query finds nothing if the retention policy has deleted the row.
		runs, err := runByNumber(c.Run).All(t.ctx, t)
		if err != nil {
			return nil, err
		}
		h.add(runs...)
	}
	return h, nil
}

// unresolvedRuns returns FROM and WHERE clauses for the runs of the serial $1 that have unresolved findings.
func unresolvedRuns(d Dialect) string {
	return d.Indexed("parts p", "parts_standing") +
		" WHERE p.serial = $1 AND p.serial <> '' AND p.standing = 1 AND p.carrier = 0"
}

// unresolvedReads returns the reads that add the runs with unresolved findings to h.
func (h *runHistory) unresolvedReads(d Dialect, policy trace.FindingPolicy) readBatch {
	limit := trace.MaxUnresolvedFindings
	if policy.SerialsPerProduct {
		limit = maxUnresolvedPerProduct
	}
	// The limit is part of the text, because SQLite compiles a statement again whenever a bound limit is set.
	tail := " LIMIT " + strconv.Itoa(limit+1)
	var reads readBatch
	for _, from := range [...]string{unresolvedRuns(d) + " ORDER BY p.n DESC", runsUnderOtherSerials(d, "$1")} {
		reads = append(reads, selectRuns(from+tail, h.serial).then(func(runs []*runRow) {
			if len(runs) > limit {
				h.overflow = &runs[limit].Run
			}
			h.add(runs[:min(len(runs), limit)]...)
		}))
	}
	return reads
}

func (h *runHistory) has(n int64) bool {
	return slices.ContainsFunc(h.runs, func(r *runRow) bool { return r.n == n })
}

func (h *runHistory) add(runs ...*runRow) {
	for _, r := range runs {
		if !h.has(r.n) {
			h.runs = append(h.runs, r)
			h.was = append(h.was, *r)
		}
	}
}

// ofPart returns the runs in h whose findings can count against the part.
func (h *runHistory) ofPart() (runs []*trace.Run) {
	for _, r := range h.runs {
		if !r.Carrier && (!r.IsChallengePart || r.Serial != h.serial) {
			runs = append(runs, &r.Run)
		}
	}
	return runs
}

// connect returns policy with the functions through which it reads from the database. They stop reading at the first
// error, and store it in *err.
func (h *runHistory) connect(
	ctx context.Context,
	q Querier,
	policy trace.FindingPolicy,
	err *error,
) trace.FindingPolicy {
	policy.Succeeds = func(run, old *trace.Run, f trace.ViewFinding) (ok bool) {
		if *err == nil {
			ok, *err = succeeds(ctx, q, run, old, f)
		}
		return ok
	}
	policy.RunsAt = func(run *trace.Run) (runs []*trace.Run) {
		if *err == nil {
			runs, *err = h.runsAt(ctx, q, stationSerial{run.Line, run.Station, h.serial})
		}
		return runs
	}
	return policy
}

// runsAt returns the part's runs at one station. It takes a run from h if it is there, because that copy may have
// changes that are not written yet.
func (h *runHistory) runsAt(ctx context.Context, q Querier, at stationSerial) (runs []*trace.Run, err error) {
	stored, known := h.stored[at]
	if !known {
		from := q.Dialect().Indexed("parts p", "parts_serial") + hasStationSerial + " ORDER BY p.began LIMIT $4"
		stored, err = selectRuns(from, at.serial, at.line, at.station, maxUnresolvedPerProduct).All(ctx, q)
		if h.stored == nil {
			h.stored = map[stationSerial][]*runRow{}
		}
		h.stored[at] = stored
	}
	stored = slices.DeleteFunc(slices.Clone(stored), func(r *runRow) bool { return h.has(r.n) })
	for _, r := range slices.Concat(stored, h.runs) {
		if stationSerialOf(&r.Run) == at {
			runs = append(runs, &r.Run)
		}
	}
	return runs, err
}

// applyFindings finds the unresolved findings in a part's history, and carries them over to the part's current run at
// each station. If c modifies a run, pass that run as `changed`; otherwise pass nil.
func (t *Tx) applyFindings(h *runHistory, changed *runRow, c runChange) (err error) {
	policy := h.connect(t.ctx, t, t.rules.Findings, &err)
	runs := h.ofPart()
	if c.repair != nil {
		repaired := runs
		// If the serial belongs to a reusable carrier, its other runs were of different parts, so the repair applies
		// only to `changed`.
		if changed.Carrier {
			repaired = []*trace.Run{&changed.Run}
		}
		policy.MarkRepaired(*c.repair, &changed.Run, repaired)
	}
	policy.Apply(h.serial, runs)
	for _, r := range h.runs {
		// The part's current run at each station inherits the unresolved findings. So does a newly recorded run that is
		// not current, because it would otherwise be reported to other systems as a PASS.
		current := !r.Replaced || r == changed && c.joins && r.supersededBy == 0
		if current && r.Serial == h.serial && !r.Carrier && !r.IsChallengePart {
			policy.Inherit(&r.Run, runs, h.overflow)
		}
	}
	return err
}

// succeeds implements trace.FindingPolicy.Succeeds. It reports whether `run` can verify the repair of defect f,
// although it uses a different recipe or view from `old`, the run that found f.
//
// That is possible only if the original recipe or view no longer existed at the time of `run`.
func succeeds(ctx context.Context, q Querier, run, old *trace.Run, f trace.ViewFinding) (bool, error) {
	const asOf = "WHERE kind = 'recipe' AND name = $1 AND since <= $2 ORDER BY revision DESC LIMIT 1"
	revision, err := selectRevisions(asOf, f.Recipe, int64(run.Order.Latest)).First(ctx, q)
	if err != nil || revision.Number == 0 {
		return false, err
	}
	if revision.Digest != inspection.RetiredDigest {
		if dropped, err := hasDropped(ctx, q, revision, f.View, old); !dropped {
			return false, err
		}
	}
	if run.Recipe == f.Recipe {
		return true, nil
	}
	// The part was re-inspected at another station, which may look for other defects. Accept that only if the new
	// recipe names f.Recipe in its Replaces field.
	if !run.SameStation(old) {
		revision, err = selectRevisions(asOf, run.Recipe, int64(run.Order.Latest)).First(ctx, q)
		r, _ := recipe.FromRevision(revision)
		return r != nil && r.Replaces == f.Recipe, err
	}
	const ordered = "WHERE line = $1 AND station = $2 AND since <= $3 ORDER BY since DESC, count DESC LIMIT 1"
	order, err := selectJobOrders(ordered, run.Line, run.Station, int64(run.Order.Latest)).First(ctx, q)
	return order.Recipe == "" || order.Recipe == run.Recipe, err
}

// hasDropped reports whether the recipe once had the view, but no longer has it in the given revision.
//
// It searches up to 100 earlier revisions. Checking only old.RecipeRevision is not enough, because a camera can send a
// view before it is added to the recipe, or after it is removed.
func hasDropped(
	ctx context.Context,
	q Querier,
	revision inspection.ConfigRevision,
	view string,
	old *trace.Run,
) (bool, error) {
	// A parse error can be ignored here, because the node's status already reports it.
	r, _ := recipe.FromRevision(revision)
	switch {
	case r == nil:
		return false, nil
	case old.ViewDroppedBy(r, view):
		return true, nil
	case slices.Contains(r.Views, view):
		return false, nil
	}
	const nearest = "WHERE kind = 'recipe' AND name = $1 AND revision < $2 ORDER BY abs(revision - $3) LIMIT 100"
	revisions, err := selectRevisions(nearest, r.Name, revision.Number, old.RecipeRevision).All(ctx, q)
	return slices.ContainsFunc(revisions, func(revision inspection.ConfigRevision) bool {
		then, _ := recipe.FromRevision(revision)
		return then != nil && slices.Contains(then.Views, view)
	}), err
}

// writeHistory writes the changed runs in h, except for `saved`, which the caller writes itself. It writes `announce`
// even if unchanged, so that webhooks and other receivers are told of it. Either argument may be nil.
func (t *Tx) writeHistory(h *runHistory, saved, announce *runRow) error {
	for i, r := range h.runs {
		if r == saved || r != announce && !r.changedSince(&h.was[i]) {
			continue
		}
		before := h.was[i].Run
		if r == announce {
			before.Event = 0
		}
		if err := t.rewriteRun(r, before); err != nil {
			return err
		}
	}
	return nil
}

// updateOtherSerials handles a run whose images showed more than one serial number. It recomputes the findings for each
// of run.OtherSerials, so that a defect counts against the part that it was seen on.
func (t *Tx) updateOtherSerials(run *runRow) error {
	for _, serial := range run.OtherSerials {
		if serial == run.Serial {
			continue
		}
		runs, err := t.runsOf(stationSerial{serial: serial})
		if err != nil {
			return err
		}
		h, err := t.readHistory(serial, runs.elsewhere, nil)
		if err != nil {
			return err
		}
		if err := t.applyFindings(h, nil, runChange{}); err != nil {
			return err
		}
		if err := t.writeHistory(h, nil, nil); err != nil {
			return err
		}
	}
	return nil
}
