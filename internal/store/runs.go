package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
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
	idUse    inspection.RunIDUse
}

// describeFrame describes an entry's frame.
func (t *tx) describeFrame(it *preparedEntry, f *inspection.Frame, now time.Time) frameInfo {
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
	others   []*partRow // the serial's other runs that are not superseded
	copyOf   int64      // the part that has the same image already; then part is nil
	replaces *resultRow // the frame of part that had the same image, which nobody judged
}

// runsOf reads the runs of a serial that a run supersedes, or with 0 those that none does, the last recorded first.
func (t *tx) runsOf(p *inspection.Part, supersededBy int64) ([]*partRow, error) {
	if p.Serial == "" {
		return nil, nil
	}
	if supersededBy == 0 {
		if runs, ok, err := t.prefetchedRuns(p); ok {
			return runs, err
		}
	}
	return supersededRunsQuery(t.dialect(), stationSerialOf(p), supersededBy).all(t.ctx, t)
}

// runOf finds the run that a frame belongs to, or makes it. There is none for a simulated frame, which would make a
// good part of an image that no camera took, and none for a gap of which nothing is known but its number.
func (t *tx) runOf(m frameInfo) (to placement, err error) {
	f := m.frame
	fresh := t.newRun(m)
	if f.Simulated || m.judged == nil && fresh.Serial == "" && f.RunID == "" {
		return to, nil
	}
	if to.others, err = t.runsOf(&fresh.Part, 0); err != nil {
		return to, err
	}
	if fresh.Serial != "" && len(to.others) == 0 { // the usual case: a part that was never here
		return placement{part: fresh}, nil
	}
	if f.RunID != "" {
		to.part, err = namedRunQuery(t.dialect(), stationSerialOf(&fresh.Part), f.RunID).first(t.ctx, t)
		if err != nil {
			return to, err
		}
		if to.part != nil && !m.inferred && !to.part.accepts(m, fresh.Master) {
			to.part = nil
		}
	} else if i := slices.IndexFunc(to.others, func(r *partRow) bool {
		return r.acceptsByTime(m, fresh.Master)
	}); i >= 0 {
		to.part = to.others[i]
	}
	to.part = cmp.Or(to.part, fresh)
	original, err := t.originalOf(m, to.part)
	if err != nil || original.part == 0 {
		return to, err
	}
	return t.placeCopy(m, original, to.others)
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
	return !p.RepairedBefore(m.at.Taken) && (p.supersededBy == 0 || !p.Order.HasView(m.frame.View))
}

// timeout is how long the frames of m's part are waited for.
func (m frameInfo) timeout() time.Duration {
	return cmp.Or(max(m.spec.Timeout, 0), inspection.DefaultPartTimeout)
}

func (t *tx) newRun(m frameInfo) *partRow {
	f := m.frame
	at := time.UnixMicro(m.received).UTC()
	serial := f.Serial
	wait := m.timeout()
	if t.rules.isNoRead(serial) {
		serial = "" // or all parts that could not be read would be one
	}
	return &partRow{
		earliest: at,
		deadline: m.at.Received.Add(wait),
		Part: inspection.Part{
			Line:    f.Key.Line,
			Station: f.Key.Station,
			Serial:  serial,
			RunID:   f.RunID,
			Run:     1,
			First:   at,
			Until:   at.Add(wait),
			Order:   inspection.RunOrder{Start: m.at.Taken, Until: m.at.Taken.Add(wait)},
			Carrier: t.rules.hasCarriers(f.Key),
			Master:  t.challenges.masters[serial],
		},
	}
}

// observe notes when a frame of a run was taken.
func (p *partRow) observe(m frameInfo, v inspection.Verdict) {
	p.Order.Observe(m.at, v)
	p.NoteRunID(m.idUse)
	// A second image under a run id alone may show another part: it does not make the run a newer one.
	if m.judged != nil && (!m.inferred || !p.Order.HasView(m.frame.View)) {
		p.Order.AddSource(inspection.SourceOf(m.frame, m.at))
	}
}

// runChange is a change of a run, for saveRun.
type runChange struct {
	before   inspection.Part
	revision uint64
	insert   bool               // it has no row yet
	joins    bool               // it is new among the runs of its serial
	repair   *inspection.Repair // that was added to it
}

// saveRun writes a run that changed, and brings the other runs of its serial in line with it. Of the runs that none
// supersedes, one decides: all others are marked as replaced. That one inherits the findings that still stand.
func (t *tx) saveRun(p *partRow, others []*partRow, c runChange) error {
	if p.Master {
		return t.saveMasterRun(p, others, c)
	}
	if !c.joins { // a late view may show that the run is older than it seemed
		older, err := t.runsOf(&p.Part, p.n)
		if err != nil {
			return err
		}
		others = append(others, older...)
	}
	others = slices.DeleteFunc(others, func(r *partRow) bool { return r.n == p.n })
	withFindings, unread, err := t.runsWithFindings(p, others)
	if err != nil {
		return err
	}
	related := slices.Concat(others, withFindings)
	was := make([]partRow, len(related))
	for i, r := range related {
		was[i] = *r
	}
	deciding := t.reconcileRuns(p, others, withFindings, unread, c)
	if err := t.writePart(p, c.before, c.revision, c.insert); err != nil {
		return err
	}
	for i, r := range related {
		before := was[i].Part
		if r == deciding && p.Event == c.revision {
			before.Event = 0 // an MES that goes by the last message of a serial must end with the run that decides
		} else if !r.changedSince(&was[i]) {
			continue
		}
		if err := t.rewritePart(r, before); err != nil {
			return err
		}
	}
	return nil
}

// reconcileRuns orders and numbers the runs of p's serial, applies the repair rule, and returns the run that decides.
// withFindings and unread are those of runsWithFindings.
func (t *tx) reconcileRuns(
	p *partRow,
	others, withFindings []*partRow,
	unread *partRow,
	c runChange,
) (deciding *partRow) {
	all := slices.Concat(others, withFindings, []*partRow{p})
	decided := slices.IndexFunc(all, func(r *partRow) bool { return !r.Replaced })
	deciding = orderRuns(p, others)
	if c.joins && len(others) > 0 && !p.Carrier {
		numberRun(p, others)
		p.SerialInDoubt = t.rules.MaxRuns > 0 && p.Order.TrackRepeats(others[0].Order, t.rules.MaxRuns)
	}
	if decided >= 0 && deciding != nil && all[decided] != deciding && !deciding.Carrier {
		deciding.InheritRepairs(&all[decided].Part)
	}
	settled := t.applyRepairAndRetests(all, unread, c.repair)
	for _, r := range all {
		// A new run that does not decide is announced too, and must not say PASS.
		if (r == deciding || r == p && c.joins && r.supersededBy == 0) && !r.Carrier {
			r.Inherit(settled)
		}
	}
	return deciding
}

// changedSince reports whether saveRun has changed a run other than the one that it was given.
func (p *partRow) changedSince(was *partRow) bool {
	return p.supersededBy != was.supersededBy || p.Replaced != was.Replaced || p.Run != was.Run ||
		p.reworkJSON() != was.storedRework
}

// orderRuns works out which runs are superseded now that p changed, and returns the one that decides.
func orderRuns(p *partRow, others []*partRow) (deciding *partRow) {
	all := append(slices.Clip(others), p)
	supersede := func(r *partRow, by []*partRow) {
		r.supersededBy = 0
		if i := slices.IndexFunc(by, func(b *partRow) bool {
			return b != r && b.Supersedes(&r.Part)
		}); i >= 0 {
			r.supersededBy = by[i].n
		}
	}
	for _, r := range all {
		if r == p || r.supersededBy != 0 {
			supersede(r, all)
		} else {
			supersede(r, all[len(others):])
		}
		if r.supersededBy == 0 && (deciding == nil || r.Outranks(&deciding.Part)) {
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
	p.Run = 1 + slices.MaxFunc(others, func(a, b *partRow) int {
		return cmp.Compare(a.Run, b.Run)
	}).Run
	for _, r := range others {
		if r.Order.Start > p.Order.Start || p.Order.NumberedBefore(&r.Order) {
			p.Run = min(p.Run, r.Run)
		}
	}
	for _, r := range others {
		if r.Run >= p.Run {
			r.Run++
		}
	}
}

// SerialWarnings names the serials that too many parts had within the last hour.
func (s *Store) SerialWarnings(ctx context.Context) (warnings []string, err error) {
	from := "(SELECT serial, line, station FROM " + s.dialect().indexed("parts", "parts_in_doubt") + `
			WHERE serial_in_doubt = 1 AND deadline > $1 ORDER BY deadline DESC LIMIT 100) p
		GROUP BY serial, line, station ORDER BY serial, line, station LIMIT 5`
	serials, err := readAll(ctx, s, s.nodePool, selectRows(func(p *stationSerial) []column {
		return []column{{"serial", &p.serial}, {"line", &p.line}, {"station", &p.station}}
	}, from, int64(s.Now().Add(-time.Hour))))
	if err != nil {
		return nil, fmt.Errorf("store: read the serials that are in doubt: %w", err)
	}

	for _, p := range serials {
		warnings = append(warnings, fmt.Sprintf("%s/%s: %s", p.line, p.station, inspection.SerialDoubt(p.serial)))
	}
	return warnings, nil
}
