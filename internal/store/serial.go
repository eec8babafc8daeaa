package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// SetSerial assigns a serial to a part that was inspected without one, and returns the updated part. The part's frames
// get the serial too, including frames that arrive later. If other frames of the same inspection were already recorded
// under that serial, the two records are merged, so that no FAIL is lost.
// The argument id is the result id of any of the part's frames. The call is idempotent. It returns ErrNotFound for an
// unknown part, and ErrExists if the part has another serial.
func (s *Store) SetSerial(ctx context.Context, id inspection.ResultID, serial string) (trace.Run, error) {
	err := s.w.transact(ctx, func(t *Tx) error {
		p, err := t.partOf(id)
		switch {
		case err != nil:
			return err
		case p.Serial == serial:
			return nil
		case p.Serial != "":
			return fmt.Errorf("%w: the part has serial %q: check which of the two is on it",
				inspection.ErrExists, p.Serial)
		case p.Frames() > maxBoundFrames:
			return fmt.Errorf("%w: the part has %d frames, and a serial can be bound to at most %d: "+
				"send the serial with the frames", inspection.ErrRefused, p.Frames(), maxBoundFrames)
		}
		if err := t.auditBinding(p, serial); err != nil {
			return err
		}
		return t.bindSerial(p, serial)
	})
	if err != nil {
		return trace.Run{}, fmt.Errorf("store: serial of part %s: %w", id, err)
	}
	s.changes.Notify()
	return s.Part(ctx, id)
}

// auditBinding writes an audit entry when inspection p is assigned a serial that the station has seen before, because
// this can change whether that part passes. Assigning a new serial is routine, and is not audited.
func (t *Tx) auditBinding(p *partRow, serial string) error {
	runs, err := t.runsOf(stationSerial{p.Line, p.Station, serial})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(runs.here, func(r *partRow) bool { return p.RunID == "" || r.RunID != p.RunID }) {
		return nil
	}
	return t.Audit(inspection.AuditEntry{
		Action:  "part.bind",
		Subject: serial,
		Detail: fmt.Sprintf("a %s run without a serial was given this one, which %s/%s had judged before",
			p.Verdict, p.Line, p.Station),
	})
}

// partOf returns the part that a frame belongs to, or ErrNotFound.
func (t *Tx) partOf(id inspection.ResultID) (*partRow, error) {
	p, err := partOfResult(id).First(t.ctx, t)
	if err == nil && p == nil {
		err = inspection.ErrNotFound
	}
	return p, err
}

func (t *Tx) checkSerial(serial string) error {
	if t.rules.isNoRead(serial) {
		return fmt.Errorf("%w: serial %q is a placeholder for an unread code: give the serial that is on the part",
			inspection.ErrInvalid, serial)
	}
	return nil
}

// bindSerial assigns a serial to a part that has none.
func (t *Tx) bindSerial(p *partRow, serial string) error {
	if err := t.checkSerial(serial); err != nil {
		return err
	}
	if p.RunID != "" {
		if err := t.writeBinding(p.Line, p.Station, p.RunID, serial); err != nil {
			return err
		}
	}
	t.invalidatePart(p) // Discard the query results that were prefetched while the part had no serial number.
	runs, err := t.runsOf(stationSerial{p.Line, p.Station, serial})
	if err != nil {
		return err
	}
	if err := t.resetKnownImageTimes(p, serial); err != nil {
		return err
	}
	if t.challenges.challengeParts[serial] {
		return t.bindChallengePart(p, runs, serial)
	}
	joinable := slices.DeleteFunc(slices.Clone(runs.here), func(r *partRow) bool {
		return r.IsChallengePart || t.showsOtherProduct(p, r)
	})
	at := slices.IndexFunc(joinable, func(r *partRow) bool {
		inTime := r.Order.Continues(p.Order.Start, p.Until.Sub(p.First)) && !r.endedBefore(p.Order.Start)
		return p.RunID != "" && r.RunID == p.RunID && inTime
	})
	if at < 0 {
		at = slices.IndexFunc(joinable, func(r *partRow) bool {
			first, second := r, p
			if p.Order.Start < r.Order.Start {
				first, second = p, r
			}
			return second.RunID == "" && first.Order.Includes(second.Order.Start)
		})
	}
	if at >= 0 {
		return t.joinRun(p, joinable[at], runs)
	}
	return t.addAsNewRun(p, runs, serial)
}

// resetKnownImageTimes finds the images of p that are already recorded under the given serial, and marks them as
// possibly very old (Earliest = 0). Otherwise a resent image could count as a newer inspection.
func (t *Tx) resetKnownImageTimes(p *partRow, serial string) error {
	from, args := p.framesClause(t.Dialect())
	frames, err := selectResults(from+" AND r.image_xxh128 <> ''", args...).All(t.ctx, t)
	if err != nil {
		return err
	}
	for _, r := range frames {
		query := "SELECT count(*) FROM " + sameImage(t.Dialect())
		known, err := SelectValues[int](query, serial, p.Line, p.Station, r.Image.XXH128).One(t.ctx, t)
		if err != nil {
			return err
		}
		for i, s := range p.Order.Sources {
			if known > 0 && s.View == r.Frame.View {
				p.Order.Sources[i].Earliest = 0
			}
		}
	}
	return nil
}

// moveFrames reassigns all of p's frames to another row of the parts table, number `part`, and sets their serial.
func (t *Tx) moveFrames(p *partRow, part int64, serial string) error {
	from, args := p.framesClause(t.Dialect())
	ns, err := SelectValues[int64]("SELECT r.n FROM "+from, args...).All(t.ctx, t)
	if err != nil {
		return err
	}
	for _, n := range ns {
		revision, err := t.nextRevision()
		if err != nil {
			return err
		}
		moved := []Column{{"serial", serial}, {"part", part}, {"revision", int64(revision)}}
		if err := t.Update("results", moved, Column{"n", n}); err != nil {
			return fmt.Errorf("write the serial of a frame: %w", err)
		}
	}
	return nil
}

// joinRun merges the record p into the record `into`. It is called when p's new serial shows that both describe the
// same inspection.
func (t *Tx) joinRun(p, into *partRow, runs serialRuns) error {
	if err := t.moveFrames(p, into.n, into.Serial); err != nil {
		return err
	}
	was, before := into.Run, p.Run
	into.Merge(p.Run)
	t.stats.recheck = append(t.stats.recheck, into.n)
	for _, s := range [...]struct {
		of    *string
		value string
	}{{&into.RunID, p.RunID}, {&into.Lot, p.Lot}, {&into.WorkOrder, p.WorkOrder}, {&into.Product, p.Product}} {
		if *s.of == "" {
			*s.of = s.value
		}
	}
	if p.earliest.Before(into.earliest) {
		into.earliest = p.earliest
	}
	p.Clear()
	// Clear the run_id column, so that no later frame is added to the now empty row.
	if _, err := t.Exec("UPDATE parts SET run_id = '' WHERE n = $1", p.n); err != nil {
		return fmt.Errorf("write a part that joined another: %w", err)
	}
	if err := t.rewritePart(p, before); err != nil {
		return err
	}
	// runs.elsewhere may contain a stale copy of p. The first occurrence wins, so prepend the current p.
	runs.elsewhere = append([]*partRow{p}, runs.elsewhere...)
	return t.writeBoundPart(into, runs, runChange{before: was})
}

// addAsNewRun assigns a serial to inspection p, and saves p without merging it into an earlier inspection of that
// serial.
func (t *Tx) addAsNewRun(p *partRow, runs serialRuns, serial string) error {
	if err := t.moveFrames(p, p.n, serial); err != nil {
		return err
	}
	before := p.Run
	p.BindSerial(serial)
	return t.writeBoundPart(p, runs, runChange{before: before, joins: true})
}

// writeBoundPart saves p after a serial has been assigned. Unlike an ordinary save, it also updates the serial and
// run_id columns.
func (t *Tx) writeBoundPart(p *partRow, runs serialRuns, c runChange) (err error) {
	t.noteChallengeRun(p)
	bound := []Column{{"serial", p.Serial}, {"run_id", p.RunID}, {"master", p.IsChallengePart}}
	if err := t.Update("parts", bound, Column{"n", p.n}); err != nil {
		return fmt.Errorf("write the serial of a part: %w", err)
	}
	if c.revision, err = t.nextRevision(); err != nil {
		return err
	}
	return t.saveRun(p, runs, c)
}

// rewritePart writes an existing part under a new revision.
func (t *Tx) rewritePart(p *partRow, before trace.Run) error {
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	return t.writePart(p, before, revision, false)
}

// withBoundSerial fills in a frame's missing serial number from an earlier frame with the same RunID. It returns a
// modified copy, or the original frame if no serial number is found. Because cameras reuse run IDs, the earlier frame
// is ignored if it is too old or if another part has used the ID since.
func (t *Tx) withBoundSerial(m frameInfo) (*inspection.Frame, error) {
	f, k := m.frame, m.frame.Key
	if f.RunID == "" || f.Simulated || !t.rules.isNoRead(f.Serial) {
		return f, nil
	}
	bound, err := t.boundRun(m)
	if err != nil || bound == nil || bound.bindingEndsWith(f) {
		return f, err
	}
	next, err := namedRunQuery(t.Dialect(), stationSerial{k.Line, k.Station, ""}, f.RunID).First(t.ctx, t)
	if err != nil || next != nil && next.n > bound.n {
		return f, err
	}
	known := *f
	known.Serial = bound.Serial
	return &known, nil
}

// bindingEndsWith reports whether frame f shows a new part even though it has p's run ID. Cameras may reuse run IDs,
// and the new part must not inherit p's serial number.
func (p *partRow) bindingEndsWith(f *inspection.Frame) bool {
	switch {
	case isArmed(f.RunID), !p.Order.HasView(f.View), p.Order.IDUse == trace.RunIDUnique:
		return false
	case p.Order.IDUse == trace.RunIDPlain:
		return slices.Contains(p.Asked, f.View)
	}
	return f.Recipe == p.Recipe
}

// writeBinding records which serial belongs to a run id, so that later frames with that id can inherit the serial.
func (t *Tx) writeBinding(line, station, runID, serial string) error {
	run := []Column{{"run_id", runID}, {"line", line}, {"station", station}}
	if err := t.Upsert("run_serials", run, []Column{{"serial", serial}}); err != nil {
		return fmt.Errorf("write the serial of a run: %w", err)
	}
	return nil
}
