package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
)

// SetSerial assigns a serial to a part that was inspected without one, and returns the updated part. The part's frames
// get the serial too, including frames that arrive later. If other frames of the same run were already recorded under
// that serial, the two records are merged, so that no FAIL is lost. The argument id is the result id of any of the
// part's frames. The call is idempotent. It returns ErrNotFound for an unknown part, and ErrExists if the part has
// another serial.
func (s *Store) SetSerial(ctx context.Context, id inspection.ResultID, serial string) (trace.Run, error) {
	err := s.w.transact(ctx, func(t *Tx) error {
		run, err := t.runOfFrame(id)
		switch {
		case err != nil:
			return err
		case run.Serial == serial:
			return nil
		case run.Serial != "":
			return fmt.Errorf("%w: the part has serial %q: check which of the two is on it",
				inspection.ErrExists, run.Serial)
		case run.Frames() > maxBoundFrames:
			return fmt.Errorf("%w: the part has %d frames, and a serial can be bound to at most %d: "+
				"send the serial with the frames", inspection.ErrRefused, run.Frames(), maxBoundFrames)
		}
		if err := t.auditBinding(run, serial); err != nil {
			return err
		}
		return t.bindSerial(run, serial)
	})
	if err != nil {
		return trace.Run{}, fmt.Errorf("store: serial of part %s: %w", id, err)
	}
	s.changes.Notify()
	return s.GetRun(ctx, id)
}

// auditBinding writes an audit entry when the run is assigned a serial that the station has seen before, because this
// can change whether that part passes. Assigning a new serial is routine, and is not audited.
func (t *Tx) auditBinding(run *runRow, serial string) error {
	runs, err := t.runsOf(stationSerial{run.Line, run.Station, serial})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(runs.here, func(r *runRow) bool { return run.RunID == "" || r.RunID != run.RunID }) {
		return nil
	}
	return t.Audit(inspection.AuditEntry{
		Action:  "part.bind",
		Subject: serial,
		Detail: fmt.Sprintf("a %s run without a serial was given this one, which %s/%s had judged before",
			run.Verdict, run.Line, run.Station),
	})
}

// runOfFrame returns the run that a frame belongs to, or ErrNotFound.
func (t *Tx) runOfFrame(id inspection.ResultID) (*runRow, error) {
	run, err := runOfResult(id).First(t.ctx, t)
	if err == nil && run == nil {
		err = inspection.ErrNotFound
	}
	return run, err
}

func (t *Tx) checkSerial(serial string) error {
	if t.rules.isNoRead(serial) {
		return fmt.Errorf("%w: serial %q is a placeholder for an unread code: give the serial that is on the part",
			inspection.ErrInvalid, serial)
	}
	return nil
}

// bindSerial assigns a serial to a part that has none.
func (t *Tx) bindSerial(run *runRow, serial string) error {
	if err := t.checkSerial(serial); err != nil {
		return err
	}
	if run.RunID != "" {
		if err := t.writeBinding(run.Line, run.Station, run.RunID, serial); err != nil {
			return err
		}
	}
	t.invalidateRun(run) // Discard the query results that were prefetched while the part had no serial number.
	runs, err := t.runsOf(stationSerial{run.Line, run.Station, serial})
	if err != nil {
		return err
	}
	if err := t.resetKnownImageTimes(run, serial); err != nil {
		return err
	}
	if t.challenges.challengeParts[serial] {
		return t.bindChallengePart(run, runs, serial)
	}
	joinable := slices.DeleteFunc(slices.Clone(runs.here), func(r *runRow) bool {
		return r.IsChallengePart || t.showsOtherProduct(run, r)
	})
	at := slices.IndexFunc(joinable, func(r *runRow) bool {
		inTime := r.Order.Continues(run.Order.Start, run.Until.Sub(run.First)) && !r.endedBefore(run.Order.Start)
		return run.RunID != "" && r.RunID == run.RunID && inTime
	})
	if at < 0 {
		at = slices.IndexFunc(joinable, func(r *runRow) bool {
			first, second := r, run
			if run.Order.Start < r.Order.Start {
				first, second = run, r
			}
			return second.RunID == "" && first.Order.Includes(second.Order.Start)
		})
	}
	if at >= 0 {
		return t.joinRun(run, joinable[at], runs)
	}
	return t.addAsNewRun(run, runs, serial)
}

// resetKnownImageTimes finds the images of `run` that are already recorded under the given serial, and marks them as
// possibly very old (Earliest = 0). Otherwise a resent image could count as a newer run.
func (t *Tx) resetKnownImageTimes(run *runRow, serial string) error {
	from, args := run.framesClause(t.Dialect())
	frames, err := selectResults(from+" AND r.image_xxh128 <> ''", args...).All(t.ctx, t)
	if err != nil {
		return err
	}
	for _, r := range frames {
		query := "SELECT count(*) FROM " + sameImage(t.Dialect())
		known, err := SelectValues[int](query, serial, run.Line, run.Station, r.Image.XXH128).One(t.ctx, t)
		if err != nil {
			return err
		}
		for i, s := range run.Order.Sources {
			if known > 0 && s.View == r.Frame.View {
				run.Order.Sources[i].Earliest = 0
			}
		}
	}
	return nil
}

// moveFrames reassigns all of the run's frames to another row of the parts table, number `part`, and sets their serial.
func (t *Tx) moveFrames(run *runRow, part int64, serial string) error {
	from, args := run.framesClause(t.Dialect())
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

// joinRun merges the record `run` into the record `into`. It is called when the run's new serial shows that both
// describe the same run.
func (t *Tx) joinRun(run, into *runRow, runs serialRuns) error {
	if err := t.moveFrames(run, into.n, into.Serial); err != nil {
		return err
	}
	was, before := into.Run, run.Run
	into.Merge(run.Run)
	into.frameLoss = stats.FirstLoss(into.frameLoss, run.frameLoss)
	t.stats.recheck = append(t.stats.recheck, into.n)
	for _, s := range [...]struct {
		of    *string
		value string
	}{{&into.RunID, run.RunID}, {&into.Lot, run.Lot}, {&into.WorkOrder, run.WorkOrder}, {&into.Product, run.Product}} {
		if *s.of == "" {
			*s.of = s.value
		}
	}
	if run.earliest.Before(into.earliest) {
		into.earliest = run.earliest
	}
	run.Clear()
	// Clear the run_id column, so that no later frame is added to the now empty row.
	if _, err := t.Exec("UPDATE parts SET run_id = '' WHERE n = $1", run.n); err != nil {
		return fmt.Errorf("write a part that joined another: %w", err)
	}
	if err := t.rewriteRun(run, before); err != nil {
		return err
	}
	// runs.elsewhere may contain a stale copy of `run`. The first occurrence wins, so prepend the current `run`.
	runs.elsewhere = append([]*runRow{run}, runs.elsewhere...)
	return t.writeBoundRun(into, runs, runChange{before: was})
}

// addAsNewRun assigns a serial to the run, and saves `run` without merging it into an earlier run of that serial.
func (t *Tx) addAsNewRun(run *runRow, runs serialRuns, serial string) error {
	if err := t.moveFrames(run, run.n, serial); err != nil {
		return err
	}
	before := run.Run
	run.BindSerial(serial)
	return t.writeBoundRun(run, runs, runChange{before: before, joins: true})
}

// writeBoundRun saves `run` after a serial has been assigned. Unlike an ordinary save, it also updates the serial and
// run_id columns.
func (t *Tx) writeBoundRun(run *runRow, runs serialRuns, c runChange) (err error) {
	t.noteChallengeRun(run)
	bound := []Column{{"serial", run.Serial}, {"run_id", run.RunID}, {"master", run.IsChallengePart}}
	if err := t.Update("parts", bound, Column{"n", run.n}); err != nil {
		return fmt.Errorf("write the serial of a part: %w", err)
	}
	if c.revision, err = t.nextRevision(); err != nil {
		return err
	}
	return t.saveRun(run, runs, c)
}

// rewriteRun writes an existing run under a new revision.
func (t *Tx) rewriteRun(run *runRow, before trace.Run) error {
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	return t.writeRun(run, before, revision, false)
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

// bindingEndsWith reports whether frame f shows a new part even though it has the same RunID. Cameras may reuse run
// IDs, and the new part must not inherit the run's serial number.
func (run *runRow) bindingEndsWith(f *inspection.Frame) bool {
	switch {
	case isArmed(f.RunID), !run.Order.HasView(f.View), run.Order.IDUse == trace.RunIDUnique:
		return false
	case run.Order.IDUse == trace.RunIDPlain:
		return slices.Contains(run.RequiredViews, f.View)
	}
	return f.Recipe == run.Recipe
}

// writeBinding records which serial belongs to a run id, so that later frames with that id can inherit the serial.
func (t *Tx) writeBinding(line, station, runID, serial string) error {
	run := []Column{{"run_id", runID}, {"line", line}, {"station", station}}
	if err := t.Upsert("run_serials", run, []Column{{"serial", serial}}); err != nil {
		return fmt.Errorf("write the serial of a run: %w", err)
	}
	return nil
}
