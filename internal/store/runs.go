package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// frameInfo is a frame that is being assigned to a part.
type frameInfo struct {
	frame    *inspection.Frame
	spec     inspection.PartSpec
	judged   *inspection.Judgement // judged is nil if the frame was lost.
	xxh128   string
	received int64 // the result's time of receipt, in Unix microseconds
	at       inspection.CaptureTime
	// inferred is true if the frame arrived without a serial number, and one was looked up from its RunID.
	inferred bool
	idUse    trace.RunIDUse
	// isLostPart is true if the frame was lost, but has certainly shown a part.
	isLostPart bool
}

// describeFrame builds the frameInfo for an entry's frame.
func (t *Tx) describeFrame(it *preparedEntry, f *inspection.Frame, now time.Time) frameInfo {
	return frameInfo{
		frame:    f,
		spec:     it.Part,
		judged:   it.Judgement,
		xxh128:   it.Image.XXH128,
		received: receivedAt(it.Received, now),
		at:       t.w.monotonic.Load().entryCaptureTime(it.Entry),
		inferred: it.inferred,
		idUse:    it.idUse,

		isLostPart: it.isLostPart,
	}
}

// placement says which run of a part a new frame is added to.
type placement struct {
	run    *runRow    // run is the run to add the frame to, or nil if there is none.
	others serialRuns // others contains the runs already recorded for the frame's serial.
	// copyOf is non-zero if the frame's image is a duplicate. It is the number of the run that has the original, and
	// `run` is then nil.
	copyOf int64
	// replaces is an earlier frame that had the same image but was never judged. The new frame takes its place.
	replaces *resultRow
}

// belongsToRun reports whether a frame with the given serial is added to a run. A simulated frame is not, so that it can
// never make a part pass. A lost frame is added only if it has a serial or a RunID, or has certainly shown a part.
func (m frameInfo) belongsToRun(serial string) bool {
	return !m.frame.Simulated && (m.judged != nil || m.isLostPart || serial != "" || m.frame.RunID != "")
}

// runOf finds or creates the run that a frame belongs to, if there is one.
func (t *Tx) runOf(m frameInfo) (to placement, err error) {
	f := m.frame
	fresh := t.newRun(m)
	if !m.belongsToRun(fresh.Serial) {
		return to, nil
	}
	t.prefetchRepeatedSerial(m, fresh.Serial)
	if to.others, err = t.runsOf(stationSerialOf(&fresh.Run)); err != nil {
		return to, err
	}
	if fresh.Serial != "" && len(to.others.here) == 0 { // the usual case: the part's first visit to this station
		return placement{run: fresh, others: to.others}, nil
	}
	accepts := func(r *runRow) bool {
		return r.acceptsByTime(m, fresh.IsChallengePart) && !t.showsOtherProduct(fresh, r)
	}
	if f.RunID != "" {
		to.run, err = namedRunQuery(t.Dialect(), stationSerialOf(&fresh.Run), f.RunID).First(t.ctx, t)
		if err != nil {
			return to, err
		}
		if to.run != nil && !m.inferred &&
			(!to.run.accepts(m, fresh.IsChallengePart) || t.showsOtherProduct(fresh, to.run)) {
			to.run = nil
		}
	} else if i := slices.IndexFunc(to.others.here, accepts); i >= 0 {
		to.run = to.others.here[i]
	}
	to.run = cmp.Or(to.run, fresh)
	original, err := t.originalOf(m, to.run)
	if err != nil || original.run == 0 {
		return to, err
	}
	return t.placeCopy(m, original, to.others)
}

// showsOtherProduct reports whether two runs with the same serial show different products. Such runs must not be
// merged.
func (t *Tx) showsOtherProduct(next, run *runRow) bool {
	named := next.RunID != "" && next.RunID == run.RunID
	switch {
	case named && isArmed(run.RunID), run.Serial == "", run.Carrier, run.IsChallengePart:
		return false
	case run.ShownProduct().Contradicts(next.ShownProduct()):
		return true
	// Runs with the same run ID that overlap in time show the same part, even if their recipes differ.
	case named && run.Order.Includes(next.Order.Start):
		return false
	}
	return !t.rules.Findings.SamePart(&next.Run, &run.Run)
}

// acceptsByTime uses the capture time to decide whether a frame belongs to the run. It is for frames that have the
// run's serial but no run id.
func (run *runRow) acceptsByTime(m frameInfo, ofChallengePart bool) bool {
	return run.Order.Includes(m.at.Taken) && run.IsChallengePart == ofChallengePart &&
		(!run.IsChallengePart || run.continuesChallengePart(m))
}

// accepts reports whether a frame with the same RunID really belongs to the run. It may not, because cameras reuse run
// IDs.
func (run *runRow) accepts(m frameInfo, ofChallengePart bool) bool {
	if isArmed(run.RunID) { // The node generated this run ID itself, so the ID is unique.
		return true
	}
	if ofChallengePart || run.IsChallengePart {
		return ofChallengePart && run.continuesChallengePart(m)
	}
	// A camera may reuse a run ID for a later part. There is no serial number to tell the two parts apart, so compare
	// their capture times.
	if run.Serial == "" {
		return run.Order.Continues(m.at.Taken, m.timeout())
	}
	return !run.endedBefore(m.at.Taken) && (run.supersededBy == 0 || !run.Order.HasView(m.frame.View))
}

// endedBefore reports whether the run had ended before the given capture time. Two events end a run: a repair of the
// part, or a later FAIL of the part in setup mode.
func (run *runRow) endedBefore(taken inspection.Instant) bool {
	return run.RepairedBefore(taken) || run.Withdrawn() && run.Order.FailedInSetup < taken
}

// timeout returns how long to wait for all frames of m's part to arrive.
func (m frameInfo) timeout() time.Duration {
	return cmp.Or(max(m.spec.Timeout, 0), inspection.DefaultPartTimeout)
}

func (t *Tx) newRun(m frameInfo) *runRow {
	f := m.frame
	at := time.UnixMicro(m.received).UTC()
	serial := f.Serial
	wait := m.timeout()
	if t.rules.isNoRead(serial) {
		serial = "" // Drop the placeholder for an unreadable code, or all unreadable parts would share one serial.
	}
	run := &runRow{
		earliest: at,
		deadline: m.at.Received.Add(wait),
		Run: trace.Run{
			Line:            f.Key.Line,
			Station:         f.Key.Station,
			Serial:          serial,
			RunID:           f.RunID,
			Ordinal:         1,
			Recipe:          f.Recipe,
			First:           at,
			Until:           at.Add(wait),
			Order:           trace.RunOrder{Start: m.at.Taken, Until: m.at.Taken.Add(wait)},
			Carrier:         t.rules.hasCarriers(f.Key),
			IsChallengePart: t.challenges.challengeParts[serial],
		},
	}
	run.NoteCodes(m.judged)
	return run
}

// observe records a frame's capture time in `run`, so that `run` can be ordered relative to other runs of the same
// part.
func (run *runRow) observe(m frameInfo, v inspection.Verdict) {
	run.Order.Observe(m.at, v)
	run.NoteRunID(m.idUse)
	// Record the frame's source, which helps to order the part's runs. But a frame that repeats a view, and whose
	// serial was only inferred, may show a different part. It must not make the run look newer.
	if m.judged != nil && (!m.inferred || !run.Order.HasView(m.frame.View)) {
		run.Order.AddSource(trace.SourceOf(m.frame, m.at))
	}
}

// runChange tells saveRun how a run's record has changed.
type runChange struct {
	before   trace.Run
	revision uint64
	insert   bool          // The database has no row for the run yet.
	joins    bool          // joins is true if the run is new, or has just been given its serial number.
	repair   *trace.Repair // the repair that was added, if any
}

// saveRun saves the changed run, and updates the same part's other runs to match. If a part was inspected several times
// at a station, one run decides its verdict and inherits any unresolved findings. The rest are marked as replaced.
func (t *Tx) saveRun(run *runRow, runs serialRuns, c runChange) error {
	others := runs.here
	if run.IsChallengePart {
		return t.saveChallengeRun(run, others, c)
	}
	// Also load the runs that `run` has superseded. A late frame may reveal that `run` actually happened before them.
	if !c.joins && run.Serial != "" {
		older, err := supersededRunsQuery(t.Dialect(), stationSerialOf(&run.Run), run.n).All(t.ctx, t)
		if err != nil {
			return err
		}
		others = append(others, older...)
	}
	others = slices.DeleteFunc(others, func(r *runRow) bool { return r.n == run.n })
	h, err := t.readHistory(run.Serial, slices.Concat(others, []*runRow{run}, runs.elsewhere), run.Cleared)
	if err != nil {
		return err
	}
	if err := t.applySetupFailure(run); err != nil {
		return err
	}
	t.compareProducts(run, h.runs)
	deciding := t.reconcileRuns(run, others, c)
	if err := t.applyFindings(h, run, c); err != nil {
		return err
	}
	if err := t.writeRun(run, c.before, c.revision, c.insert); err != nil {
		return err
	}
	// If this change sends a message about `run`, follow it with one about `deciding`, the run that determines the
	// part's verdict. Receivers may keep only the last message for each serial number.
	var announce *runRow
	if run.Event == c.revision {
		announce = deciding
	}
	if err := t.writeHistory(h, run, announce); err != nil {
		return err
	}
	return t.updateOtherSerials(run)
}

// compareProducts checks whether `run` shares its serial number with a part of another product. By default, that is
// recorded in `run` as a conflict.
//
// With SerialsPerProduct it is allowed, but the two parts' images must not be mixed. The older run therefore stops
// accepting frames when the newer one starts.
func (t *Tx) compareProducts(run *runRow, runs []*runRow) {
	for _, r := range runs {
		switch {
		case r == run, r.Serial != run.Serial, r.Carrier, run.Carrier:
		case !t.rules.Findings.SerialsPerProduct:
			run.InheritProduct(&r.Run)
		case r.SameStation(&run.Run) && !r.SameProduct(&run.Run):
			closeWindowBefore(r, run)
			closeWindowBefore(run, r)
		}
	}
}

// closeWindowBefore ends run's time window where the next run starts, so that later frames cannot join run. It does
// nothing unless next definitely started after run.
func closeWindowBefore(run, next *runRow) {
	if taken, _ := next.Order.StartTimes(); taken > run.Order.Latest {
		run.CloseWindow(taken)
	}
}

// reconcileRuns is called when the run has changed. It orders and numbers `run` among `others`, the part's other runs
// at that station, and returns the one that now decides the part's verdict.
func (t *Tx) reconcileRuns(run *runRow, others []*runRow, c runChange) (deciding *runRow) {
	samePart := t.rules.Findings.SamePart
	all := append(slices.Clip(others), run)
	decided := slices.IndexFunc(all, func(r *runRow) bool { return !r.Replaced })
	deciding = orderRuns(run, others)
	earlier := slices.DeleteFunc(slices.Clone(others), func(r *runRow) bool { return !samePart(&run.Run, &r.Run) })
	if c.joins && len(earlier) > 0 && !run.Carrier {
		numberRun(run, earlier)
		run.SerialInDoubt = t.rules.MaxRuns > 0 && run.Order.TrackRepeats(earlier[0].Order, t.rules.MaxRuns)
	}
	replaces := decided >= 0 && deciding != nil && all[decided] != deciding
	if replaces && !deciding.Carrier && samePart(&deciding.Run, &all[decided].Run) {
		deciding.InheritRepairs(&all[decided].Run)
	}
	return deciding
}

// changedSince reports whether `run` differs from its earlier copy `was`. It compares only the fields that can change
// when another run of the same serial is saved.
func (run *runRow) changedSince(was *runRow) bool {
	return run.supersededBy != was.supersededBy || run.Replaced != was.Replaced || run.Ordinal != was.Ordinal ||
		run.Order.Until != was.Order.Until || run.historyJSON() != was.storedHistory
}

// orderRuns updates supersededBy after the run has changed, both in `run` and in the same part's other runs. It returns
// the run that now determines the part's verdict.
func orderRuns(run *runRow, others []*runRow) (deciding *runRow) {
	all := append(slices.Clip(others), run)
	supersede := func(r *runRow, by []*runRow) {
		r.supersededBy = 0
		supersedes := func(b *runRow) bool { return b != r && b.Supersedes(&r.Run) }
		if i := slices.IndexFunc(by, supersedes); i >= 0 {
			r.supersededBy = by[i].n
		}
	}
	for _, r := range all {
		if r == run || r.supersededBy != 0 {
			supersede(r, all)
		} else {
			supersede(r, all[len(others):])
		}
		if r.supersededBy == 0 && (deciding == nil || r.Outranks(&deciding.Run)) {
			deciding = r
		}
	}
	for _, r := range all {
		r.Replaced = r != deciding
	}
	return deciding
}

// numberRun sets run.Ordinal, which says whether `run` is the part's first, second or later run. The order is by
// capture time, so any runs captured after `run` are renumbered.
func numberRun(run *runRow, others []*runRow) {
	run.Ordinal = 1 + slices.MaxFunc(others, func(a, b *runRow) int {
		return cmp.Compare(a.Ordinal, b.Ordinal)
	}).Ordinal
	for _, r := range others {
		if run.Order.BeganBefore(&r.Order) {
			run.Ordinal = min(run.Ordinal, r.Ordinal)
		}
	}
	for _, r := range others {
		if r.Ordinal >= run.Ordinal {
			r.Ordinal++
		}
	}
}

// SerialWarnings returns warnings for up to five serial numbers that were inspected suspiciously often. It looks at the
// last hour.
func (s *Store) SerialWarnings(ctx context.Context) (warnings []inspection.Problem, err error) {
	from := "(SELECT serial, line, station FROM " + s.dialect().Indexed("parts", "parts_in_doubt") + `
			WHERE serial_in_doubt = 1 AND deadline > $1 ORDER BY deadline DESC LIMIT 100) p
		GROUP BY serial, line, station ORDER BY serial, line, station LIMIT 5`
	serials, err := ReadAll(ctx, s.nodePool, SelectRows(func(p *stationSerial) []Column {
		return []Column{{"serial", &p.serial}, {"line", &p.line}, {"station", &p.station}}
	}, from, int64(s.Now().Add(-time.Hour))))
	if err != nil {
		return nil, fmt.Errorf("store: read the serials that are in doubt: %w", err)
	}

	for _, p := range serials {
		warnings = append(warnings, inspection.Problemf("SERIAL_TOO_FREQUENT",
			"%s/%s: %s", p.line, p.station, trace.SerialDoubt(p.serial)).
			AtStation(p.line, p.station).With("serial", p.serial))
	}
	return warnings, nil
}
