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
	judged   *inspection.Judgement // nil for a gap
	xxh128   string
	received int64 // as its result has it
	at       inspection.CaptureTime
	inferred bool // the frame did not state its serial: its run id did
	idUse    trace.RunIDUse
}

// describeFrame describes an entry's frame.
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

// placement is where a frame belongs.
type placement struct {
	part     *partRow   // nil: to no part
	others   serialRuns // the serial's runs so far
	copyOf   int64      // the part that has the same image already; then part is nil
	replaces *resultRow // the frame of part that had the same image, which nobody judged
}

// runOf finds the run that a frame belongs to, or makes it. There is none for a simulated frame, which would make a
// good part of an image that no camera took, and none for a gap of which nothing is known but its number.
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
	if fresh.Serial != "" && len(to.others.here) == 0 { // the usual case: a part that was never here
		return placement{part: fresh, others: to.others}, nil
	}
	accepts := func(r *partRow) bool { return r.acceptsByTime(m, fresh.Master) && !t.showsOtherProduct(fresh, r) }
	if f.RunID != "" {
		to.part, err = namedRunQuery(t.Dialect(), stationSerialOf(&fresh.Run), f.RunID).First(t.ctx, t)
		if err != nil {
			return to, err
		}
		if to.part != nil && !m.inferred && (!to.part.accepts(m, fresh.Master) || t.showsOtherProduct(fresh, to.part)) {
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

// showsOtherProduct reports whether the frames of next must not join a run of their serial, as they otherwise would.
func (t *Tx) showsOtherProduct(next, run *partRow) bool {
	named := next.RunID != "" && next.RunID == run.RunID
	switch {
	case named && isArmed(run.RunID), run.Serial == "", run.Carrier, run.Master:
		return false
	case run.ShownProduct().Contradicts(next.ShownProduct()):
		return true
	case named && run.Order.Includes(next.Order.Start): // the sides of one part may have different recipes
		return false
	}
	return !t.rules.Findings.SamePart(&next.Run, &run.Run)
}

// acceptsByTime reports whether a frame of the run's serial that has no run id belongs to it.
func (p *partRow) acceptsByTime(m frameInfo, ofMaster bool) bool {
	return p.Order.Includes(m.at.Taken) && p.Master == ofMaster && (!p.Master || p.continuesMaster(m))
}

// accepts reports whether a frame with the run's id belongs to it. Cameras use their ids again.
func (p *partRow) accepts(m frameInfo, ofMaster bool) bool {
	if isArmed(p.RunID) { // the node makes these, each for one part
		return true
	}
	if ofMaster || p.Master {
		return ofMaster && p.continuesMaster(m)
	}
	if p.Serial == "" { // the id is all that identifies the part
		return p.Order.Continues(m.at.Taken, m.timeout())
	}
	return !p.endedBefore(m.at.Taken) && (p.supersededBy == 0 || !p.Order.HasView(m.frame.View))
}

// endedBefore reports whether a repair, or a defect in setup mode, lies between the run and an image.
func (p *partRow) endedBefore(taken inspection.Instant) bool {
	return p.RepairedBefore(taken) || p.Withdrawn() && p.Order.FailedInSetup < taken
}

// timeout is how long the frames of m's part are waited for.
func (m frameInfo) timeout() time.Duration {
	return cmp.Or(max(m.spec.Timeout, 0), inspection.DefaultPartTimeout)
}

func (t *Tx) newRun(m frameInfo) *partRow {
	f := m.frame
	at := time.UnixMicro(m.received).UTC()
	serial := f.Serial
	wait := m.timeout()
	if t.rules.isNoRead(serial) {
		serial = "" // or all parts that could not be read would be one
	}
	p := &partRow{
		earliest: at,
		deadline: m.at.Received.Add(wait),
		Run: trace.Run{
			Line:    f.Key.Line,
			Station: f.Key.Station,
			Serial:  serial,
			RunID:   f.RunID,
			Ordinal: 1,
			Recipe:  f.Recipe,
			First:   at,
			Until:   at.Add(wait),
			Order:   trace.RunOrder{Start: m.at.Taken, Until: m.at.Taken.Add(wait)},
			Carrier: t.rules.hasCarriers(f.Key),
			Master:  t.challenges.masters[serial],
		},
	}
	p.NoteCodes(m.judged)
	return p
}

// observe notes when a frame of a run was taken.
func (p *partRow) observe(m frameInfo, v inspection.Verdict) {
	p.Order.Observe(m.at, v)
	p.NoteRunID(m.idUse)
	// A second image under a run id alone may show another part: it does not make the run a newer one.
	if m.judged != nil && (!m.inferred || !p.Order.HasView(m.frame.View)) {
		p.Order.AddSource(trace.SourceOf(m.frame, m.at))
	}
}

// runChange is a change of a run, for saveRun.
type runChange struct {
	before   trace.Run
	revision uint64
	insert   bool          // it has no row yet
	joins    bool          // it is new among the runs of its serial
	repair   *trace.Repair // that was added to it
}

// saveRun writes a run that changed, and brings the other runs of its serial in line with it. Of a station's runs that
// none supersedes, one decides: all others are marked as replaced. That one inherits the findings that still stand.
func (t *Tx) saveRun(p *partRow, runs serialRuns, c runChange) error {
	others := runs.here
	if p.Master {
		return t.saveMasterRun(p, others, c)
	}
	if !c.joins && p.Serial != "" { // a late view may show that the run is older than it seemed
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
	// An MES that goes by the last message of a serial must end with the run that decides.
	var announce *partRow
	if p.Event == c.revision {
		announce = deciding
	}
	if err := t.writeHistory(h, p, announce); err != nil {
		return err
	}
	return t.updateOtherSerials(p)
}

// compareProducts refuses a run if its serial is another product's. Where each product has its own serials, it makes
// sure instead that the newer of two parts is not taken for a double trigger.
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

// closeWindowBefore ends a run's time window where another run begins, if that is surely later.
func closeWindowBefore(run, next *partRow) {
	if taken, _ := next.Order.StartTimes(); taken > run.Order.Latest {
		run.CloseWindow(taken)
	}
}

// reconcileRuns orders and numbers the runs of p's serial at its station, and returns the one that decides.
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

// changedSince reports whether saveRun has changed a run other than the one that it was given.
func (p *partRow) changedSince(was *partRow) bool {
	return p.supersededBy != was.supersededBy || p.Replaced != was.Replaced || p.Ordinal != was.Ordinal ||
		p.Order.Until != was.Order.Until || p.reworkJSON() != was.storedRework
}

// orderRuns works out which runs are superseded now that p changed, and returns the one that decides.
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

// numberRun gives a new run the next number, or that of a run that was taken after it, which moves up.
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

// SerialWarnings names the serials that too many parts had within the last hour.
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
