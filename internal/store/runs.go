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
}

// describeFrame builds the frameInfo for an entry's frame.
func (t *Tx) describeFrame(it *preparedEntry, f *inspection.Frame, now time.Time) frameInfo {
	return frameInfo{
		frame:    f,
		spec:     it.Part,
		judged:   it.Judgement,
		xxh128:   it.Image.XXH128,
		received: receivedAt(it.Received, now),
		at:       t.w.timeline.Load().entryCaptureTime(it.Entry),
		inferred: it.inferred,
		idUse:    it.idUse,
	}
}

// placement says which inspection of a part a new frame is added to.
type placement struct {
	part   *partRow   // part is the inspection to add the frame to, or nil if there is none.
	others serialRuns // others contains the inspections already recorded for the frame's serial.
	// copyOf is non-zero if the frame's image is a duplicate. It is the number of the inspection that has the original,
	// and `part` is then nil.
	copyOf int64
	// replaces is an earlier frame that had the same image but was never judged. The new frame takes its place.
	replaces *resultRow
}

// runOf finds or creates the inspection that a frame belongs to. A simulated frame is not added to any inspection, so
// that it can never make a part pass. A lost frame is added only if it has a serial number or a RunID.
func (t *Tx) runOf(m frameInfo) (to placement, err error) {
	f := m.frame
	fresh := t.newRun(m)
	if f.Simulated || m.judged == nil && fresh.Serial == "" && f.RunID == "" {
		return to, nil
	}
	t.prefetchRepeatedSerial(m, fresh.Serial)
	if to.others, err = t.runsOf(stationSerialOf(&fresh.Run)); err != nil {
		return to, err
	}
	if fresh.Serial != "" && len(to.others.here) == 0 { // the usual case: the part's first visit to this station
		return placement{part: fresh, others: to.others}, nil
	}
	accepts := func(r *partRow) bool {
		return r.acceptsByTime(m, fresh.IsChallengePart) && !t.showsOtherProduct(fresh, r)
	}
	if f.RunID != "" {
		to.part, err = namedRunQuery(t.Dialect(), stationSerialOf(&fresh.Run), f.RunID).First(t.ctx, t)
		if err != nil {
			return to, err
		}
		if to.part != nil && !m.inferred && (!to.part.accepts(m, fresh.IsChallengePart) || t.showsOtherProduct(fresh, to.part)) {
			to.part = nil
		}
	} else if i := slices.IndexFunc(to.others.here, accepts); i >= 0 {
		to.part = to.others.here[i]
	}
	to.part = cmp.Or(to.part, fresh)
	original, err := t.originalOf(m, to.part)
	if err != nil || original.part == 0 {
		return to, err
	}
	return t.placeCopy(m, original, to.others)
}

// showsOtherProduct reports whether two inspections with the same serial show different products. Such inspections must
// not be merged.
func (t *Tx) showsOtherProduct(next, run *partRow) bool {
	named := next.RunID != "" && next.RunID == run.RunID
	switch {
	case named && isArmed(run.RunID), run.Serial == "", run.Carrier, run.IsChallengePart:
		return false
	case run.ShownProduct().Contradicts(next.ShownProduct()):
		return true
	// Inspections with the same run ID that overlap in time show the same part, even if their recipes differ.
	case named && run.Order.Includes(next.Order.Start):
		return false
	}
	return !t.rules.Findings.SamePart(&next.Run, &run.Run)
}

// acceptsByTime uses the capture time to decide whether a frame belongs to inspection p. It is for frames that have p's
// serial but no run id.
func (p *partRow) acceptsByTime(m frameInfo, ofChallengePart bool) bool {
	return p.Order.Includes(m.at.Taken) && p.IsChallengePart == ofChallengePart && (!p.IsChallengePart || p.continuesChallengePart(m))
}

// accepts reports whether a frame with p's run ID really belongs to inspection p. It may not, because cameras reuse run
// IDs.
func (p *partRow) accepts(m frameInfo, ofChallengePart bool) bool {
	if isArmed(p.RunID) { // The node generated this run ID itself, so the ID is unique.
		return true
	}
	if ofChallengePart || p.IsChallengePart {
		return ofChallengePart && p.continuesChallengePart(m)
	}
	// A camera may reuse a run ID for a later part. There is no serial number to tell the two parts apart, so compare
	// their capture times.
	if p.Serial == "" {
		return p.Order.Continues(m.at.Taken, m.timeout())
	}
	return !p.endedBefore(m.at.Taken) && (p.supersededBy == 0 || !p.Order.HasView(m.frame.View))
}

// endedBefore reports whether inspection p had ended before the given capture time. Two events end an inspection: a
// repair of the part, or a later FAIL of the part in setup mode.
func (p *partRow) endedBefore(taken inspection.Instant) bool {
	return p.RepairedBefore(taken) || p.Withdrawn() && p.Order.FailedInSetup < taken
}

// timeout returns how long to wait for all frames of m's part to arrive.
func (m frameInfo) timeout() time.Duration {
	return cmp.Or(max(m.spec.Timeout, 0), inspection.DefaultPartTimeout)
}

func (t *Tx) newRun(m frameInfo) *partRow {
	f := m.frame
	at := time.UnixMicro(m.received).UTC()
	serial := f.Serial
	wait := m.timeout()
	if t.rules.isNoRead(serial) {
		serial = "" // Drop the placeholder for an unreadable code, or all unreadable parts would share one serial.
	}
	p := &partRow{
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
	p.NoteCodes(m.judged)
	return p
}

// observe records a frame's capture time in p, so that p can be ordered relative to other inspections of the same part.
func (p *partRow) observe(m frameInfo, v inspection.Verdict) {
	p.Order.Observe(m.at, v)
	p.NoteRunID(m.idUse)
	// Record the frame's source, which helps to order the part's inspections. But a frame that repeats a view, and
	// whose serial was only inferred, may show a different part. It must not make inspection p look newer.
	if m.judged != nil && (!m.inferred || !p.Order.HasView(m.frame.View)) {
		p.Order.AddSource(trace.SourceOf(m.frame, m.at))
	}
}

// runChange tells saveRun how an inspection's record has changed.
type runChange struct {
	before   trace.Run
	revision uint64
	insert   bool          // The database has no row for the inspection yet.
	joins    bool          // joins is true if the inspection is new, or has just been given its serial number.
	repair   *trace.Repair // the repair that was added, if any
}

// saveRun saves the changed inspection p, and updates the same part's other inspections to match. If a part was
// inspected several times at a station, one inspection decides its verdict and inherits any unresolved defects. The
// rest are marked as replaced.
func (t *Tx) saveRun(p *partRow, runs serialRuns, c runChange) error {
	others := runs.here
	if p.IsChallengePart {
		return t.saveChallengeRun(p, others, c)
	}
	// Also load the inspections that p has superseded. A late frame may reveal that p actually happened before them.
	if !c.joins && p.Serial != "" {
		older, err := supersededRunsQuery(t.Dialect(), stationSerialOf(&p.Run), p.n).All(t.ctx, t)
		if err != nil {
			return err
		}
		others = append(others, older...)
	}
	others = slices.DeleteFunc(others, func(r *partRow) bool { return r.n == p.n })
	h, err := t.readHistory(p.Serial, slices.Concat(others, []*partRow{p}, runs.elsewhere), p.Cleared)
	if err != nil {
		return err
	}
	if err := t.applySetupFailure(p); err != nil {
		return err
	}
	t.compareProducts(p, h.runs)
	deciding := t.reconcileRuns(p, others, c)
	if err := t.applyFindings(h, p, c); err != nil {
		return err
	}
	if err := t.writePart(p, c.before, c.revision, c.insert); err != nil {
		return err
	}
	// If this change sends a message about p, follow it with one about `deciding`, the inspection that determines the
	// part's verdict. Receivers may keep only the last message for each serial number.
	var announce *partRow
	if p.Event == c.revision {
		announce = deciding
	}
	if err := t.writeHistory(h, p, announce); err != nil {
		return err
	}
	return t.updateOtherSerials(p)
}

// compareProducts checks whether p shares its serial number with a part of another product. By default, that is
// recorded in p as a conflict.
//
// With SerialsPerProduct it is allowed, but the two parts' images must not be mixed. The older inspection therefore
// stops accepting frames when the newer one starts.
func (t *Tx) compareProducts(p *partRow, runs []*partRow) {
	for _, r := range runs {
		switch {
		case r == p, r.Serial != p.Serial, r.Carrier, p.Carrier:
		case !t.rules.Findings.SerialsPerProduct:
			p.InheritProduct(&r.Run)
		case r.SameStation(&p.Run) && !r.SameProduct(&p.Run):
			closeWindowBefore(r, p)
			closeWindowBefore(p, r)
		}
	}
}

// closeWindowBefore ends run's time window where the next inspection starts, so that later frames cannot join run. It
// does nothing unless next definitely started after run.
func closeWindowBefore(run, next *partRow) {
	if taken, _ := next.Order.StartTimes(); taken > run.Order.Latest {
		run.CloseWindow(taken)
	}
}

// reconcileRuns is called when inspection p has changed. It orders and numbers p among `others`, the part's other
// inspections at that station, and returns the one that now decides the part's verdict.
func (t *Tx) reconcileRuns(p *partRow, others []*partRow, c runChange) (deciding *partRow) {
	samePart := t.rules.Findings.SamePart
	all := append(slices.Clip(others), p)
	decided := slices.IndexFunc(all, func(r *partRow) bool { return !r.Replaced })
	deciding = orderRuns(p, others)
	earlier := slices.DeleteFunc(slices.Clone(others), func(r *partRow) bool { return !samePart(&p.Run, &r.Run) })
	if c.joins && len(earlier) > 0 && !p.Carrier {
		numberRun(p, earlier)
		p.SerialInDoubt = t.rules.MaxRuns > 0 && p.Order.TrackRepeats(earlier[0].Order, t.rules.MaxRuns)
	}
	replaces := decided >= 0 && deciding != nil && all[decided] != deciding
	if replaces && !deciding.Carrier && samePart(&deciding.Run, &all[decided].Run) {
		deciding.InheritRepairs(&all[decided].Run)
	}
	return deciding
}

// changedSince reports whether p differs from its earlier copy `was`. It compares only the fields that can change when
// another inspection of the same serial is saved.
func (p *partRow) changedSince(was *partRow) bool {
	return p.supersededBy != was.supersededBy || p.Replaced != was.Replaced || p.Ordinal != was.Ordinal ||
		p.Order.Until != was.Order.Until || p.reworkJSON() != was.storedRework
}

// orderRuns updates supersededBy after inspection p has changed, both in p and in the same part's other inspections. It
// returns the inspection that now determines the part's verdict.
func orderRuns(p *partRow, others []*partRow) (deciding *partRow) {
	all := append(slices.Clip(others), p)
	supersede := func(r *partRow, by []*partRow) {
		r.supersededBy = 0
		supersedes := func(b *partRow) bool { return b != r && b.Supersedes(&r.Run) }
		if i := slices.IndexFunc(by, supersedes); i >= 0 {
			r.supersededBy = by[i].n
		}
	}
	for _, r := range all {
		if r == p || r.supersededBy != 0 {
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

// numberRun sets p.Ordinal, which says whether p is the part's first, second or later inspection. The order is by
// capture time, so any inspections captured after p are renumbered.
func numberRun(p *partRow, others []*partRow) {
	p.Ordinal = 1 + slices.MaxFunc(others, func(a, b *partRow) int {
		return cmp.Compare(a.Ordinal, b.Ordinal)
	}).Ordinal
	for _, r := range others {
		if r.Order.Start > p.Order.Start || p.Order.NumberedBefore(&r.Order) {
			p.Ordinal = min(p.Ordinal, r.Ordinal)
		}
	}
	for _, r := range others {
		if r.Ordinal >= p.Ordinal {
			r.Ordinal++
		}
	}
}

// SerialWarnings returns warnings for up to five serial numbers that were inspected suspiciously often. It looks at the
// last hour.
func (s *Store) SerialWarnings(ctx context.Context) (warnings []string, err error) {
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
		warnings = append(warnings, fmt.Sprintf("%s/%s: %s", p.line, p.station, trace.SerialDoubt(p.serial)))
	}
	return warnings, nil
}
