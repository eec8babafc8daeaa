package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
)

const (
	// imagelessSetupAge is how long to keep the record of a setup-mode frame that has no stored image. The record is
	// needed in case the frame is resent or judged late.
	imagelessSetupAge = time.Minute
	// setupFailureAge is how long to remember that a part failed in setup mode. Such a failure invalidates the part's
	// earlier runs, and their records may be very late in reaching the database.
	setupFailureAge = 90 * 24 * time.Hour
	// maxSetupViews limits the number of frames read when looking up a setup-mode part's other views by run ID.
	maxSetupViews = 64
	// setupSweepBatch limits the setup frames deleted per transaction, because each transaction delays incoming frames.
	setupSweepBatch = 100
)

// correctModes corrects the mode of frames from a node that missed a station's mode change. It returns extra
// judgements, which the caller must write after the frames. If the node knew of a later mode change than the database
// does, the frame is left alone, because the database may have lost that change.
func (t *Tx) correctModes(items []preparedEntry) (judgements []inspection.Entry, _ error) {
	if t.w.shared && t.server.modes != t.w.modes.Load().stamp {
		all, err := allModesQuery.All(t.ctx, t)
		if err != nil {
			return nil, fmt.Errorf("read the modes of stations: %w", err)
		}
		// Update the cached modes, which are also used when answering cameras.
		t.w.modes.add(t.server.modes, all...)
	}
	for i, it := range items {
		key := it.Key
		if it.Gap != nil {
			key = it.Gap.Key
		}
		history := t.w.modes.of(key.Line, key.Station)
		if len(history) == 0 {
			continue
		}
		at := t.w.monotonic.Load().entryCaptureTime(it.Entry)
		if it.Frame != nil {
			at = it.Frame.Capture.AtStation(at)
		}
		mode, since := history.At(at)
		switch {
		case it.Frame != nil && since > it.Frame.Capture.ModeSince:
			if mode == inspection.CapturedInSetup && t.mayHaveLeftAsGood(it.Entry) {
				// The part may already have passed, so it must stay in the production records.
				mode = inspection.CapturedAtSwitch
			}
			entry := *it.Entry // do not modify the caller's entry
			entry.Frame = new(*it.Frame)
			entry.Frame.SetModeAtCapture(mode, since)
			items[i].Entry = &entry
			if mode != inspection.CapturedInProduction {
				j := inspection.SetupJudgement(*it.Judgement, mode)
				judgements = append(judgements, inspection.Entry{Key: it.Key, Judgement: &j})
			}
			if mode == inspection.CapturedAtSwitch {
				t.corrections = append(t.corrections, judgements[len(judgements)-1])
			}
		case it.Gap != nil && it.Gap.Setup != 0 && since > it.Gap.Setup:
			entry := *it.Entry
			entry.Gap = new(*it.Gap)
			entry.Gap.Simulated = false
			items[i].Entry = &entry
		}
	}
	return judgements, nil
}

// mayHaveLeftAsGood reports whether the production line may already have been told that e passed, although e is not
// committed yet. This can happen only in a cluster, where a node may answer once the result is in its local journal.
func (t *Tx) mayHaveLeftAsGood(e *inspection.Entry) bool {
	passed := e.Frame.Capture.ModeAtCapture == inspection.CapturedInProduction && e.Judgement.Verdict == inspection.Pass
	return passed && t.w.shared && !t.challenges.challengeParts[e.Frame.Serial]
}

// applyAll writes entries in order. A node may not have known that a station had entered or left setup mode, so
// applyAll first corrects each entry's mode.
func (t *Tx) applyAll(items []preparedEntry, now time.Time) error {
	late, err := t.correctModes(items)
	if err != nil {
		return err
	}
	if len(late) > 0 {
		judgements, err := prepare(late)
		if err != nil {
			return err
		}
		items = slices.Concat(items, judgements)
	}
	if t.w.shared {
		items = announcementsLast(items)
	}
	for i := range items {
		if err := t.prefetchAnnounced(items, i); err != nil {
			return err
		}
		it := &items[i]
		err := t.apply(it, now)
		switch g := it.Gap; {
		case err != nil:
		case it.Frame != nil && it.Frame.IsSetup():
			err = cmp.Or(t.listSetupFrames(it.id, it.id), t.recordSetupFailure(it.Frame, it.Entry))
		case g != nil && g.Setup != 0:
			err = t.listSetupFrames(g.KeyOf(g.First).ID(), g.KeyOf(g.Last).ID())
		}
		if err != nil {
			return fmt.Errorf("%w (frame %s)", err, it.Key)
		}
	}
	return nil
}

func (r *resultRow) isSetup() bool {
	return r.Frame.Simulated && slices.ContainsFunc(r.Judgements, func(j inspection.Judgement) bool {
		return j.Reason == inspection.ReasonSetup
	})
}

// failsInSetup reports whether j, made in setup mode, shows the part to be defective. It ignores a wrong lot or date
// code, because setup often uses good parts from earlier production.
func failsInSetup(j inspection.Judgement) bool {
	isOfPart := func(d inspection.Defect) bool { return d.Class != inspection.ClassLotOrDate }
	return j.CallsDefect() && (len(j.Called()) == 0 || slices.ContainsFunc(j.Called(), isOfPart))
}

// failedSetupSerials returns all serials seen for the part in setup frame f if the part is defective, and otherwise
// nil. One view may show the serial and another the defect, so it examines not only f's judgement j, but also the other
// setup frames with the same RunID.
func (t *Tx) failedSetupSerials(f *inspection.Frame, j *inspection.Judgement) ([]string, error) {
	serials := append(j.ReadSerials(), f.Serial)
	failed := failsInSetup(*j)
	var views []*resultRow
	if f.RunID != "" {
		from := t.Dialect().Indexed("results r", "results_run") +
			" WHERE r.run_id = $1 AND r.run_id <> '' ORDER BY r.received DESC LIMIT $2"
		var err error
		if views, err = readWithEvidence(t.ctx, t, selectResults(from, f.RunID, maxSetupViews)); err != nil {
			return nil, err
		}
	}
	// Use only the latest frame of each view. Cameras reuse run IDs, so older frames with this RunID may show a
	// different part.
	seen := map[string]bool{f.View: true}
	for _, r := range views {
		here := r.Frame.Key.Line == f.Key.Line && r.Frame.Key.Station == f.Key.Station
		if !here || seen[r.Frame.View] || !r.isSetup() {
			continue
		}
		seen[r.Frame.View] = true
		serials = append(serials, r.Frame.Serial)
		for _, other := range r.Judgements {
			serials = append(serials, other.ReadSerials()...)
			failed = failed || failsInSetup(other)
		}
	}
	if !failed {
		return nil, nil
	}
	slices.Sort(serials)
	return slices.DeleteFunc(slices.Compact(serials), t.rules.isNoRead), nil
}

// recordSetupFailure handles a part that shows a defect while its station is in setup mode. It invalidates the part's
// earlier runs at that station.
func (t *Tx) recordSetupFailure(f *inspection.Frame, e *inspection.Entry) error {
	if f.Capture.Simulated || t.rules.hasCarriers(f.Key) || e.Judgement.Reason == inspection.ReasonSetup {
		return nil
	}
	serials, err := t.failedSetupSerials(f, e.Judgement)
	if err != nil {
		return err
	}
	const upsert = `INSERT INTO setup_failures (serial, line, station, taken) VALUES ($1, $2, $3, $4)
		ON CONFLICT (serial, line, station) DO UPDATE SET taken = $4 WHERE setup_failures.taken < $4`
	taken := t.w.monotonic.Load().entryCaptureTime(e).Latest
	for _, serial := range serials {
		if _, err := t.Exec(upsert, serial, f.Key.Line, f.Key.Station, int64(taken)); err != nil {
			return err
		}
		runs, err := t.runsOf(stationSerial{f.Key.Line, f.Key.Station, serial})
		if err != nil {
			return err
		}
		for _, run := range runs.here {
			before := run.Run
			if run.Withdraw(taken); run.IsChallengePart || run.Withdrawn() == before.Withdrawn() {
				continue
			}
			if err := t.rewriteRun(run, before); err != nil {
				return err
			}
		}
	}
	return nil
}

// applySetupFailure handles a run that is recorded late, for example from another node's journal. If the same part has
// failed in setup mode since `run` was captured, it invalidates `run`.
func (t *Tx) applySetupFailure(run *runRow) error {
	if run.Serial == "" || t.w.modes.of(run.Line, run.Station).Latest().Since <= run.Order.Start {
		return nil
	}
	const query = "SELECT taken FROM setup_failures WHERE serial = $1 AND line = $2 AND station = $3"
	taken, err := SelectValues[inspection.Instant](query, run.Serial, run.Line, run.Station).First(t.ctx, t)
	run.Withdraw(taken)
	return err
}

// listSetupFrames adds the setup-mode results with IDs from first to last to the setup_frames table, which schedules
// them for deletion. Production results in that range are skipped, because they must be kept with their parts.
func (t *Tx) listSetupFrames(first, last inspection.ResultID) error {
	_, err := t.Exec(`INSERT INTO setup_frames (result, line, station, camera, received, has_image)
		SELECT n, line, station, camera, received, CASE WHEN image_state IN ('pending', 'kept') THEN 1 ELSE 0 END
		FROM results WHERE id BETWEEN $1 AND $2 AND `+rowByRow("simulated = 1 AND part = 0")+`
		ON CONFLICT DO NOTHING`, first, last)
	return err
}

// SetupFrames returns the latest frames that a station took in setup mode, newest first. It omits frames without a
// stored image. It returns ErrInvalid if limit is not a valid page size.
func (s *Store) SetupFrames(ctx context.Context, line, station string, limit int) ([]inspection.Result, error) {
	limit, err := PageSize(limit)
	if err != nil {
		return nil, err
	}
	from := "setup_frames s" + s.dialect().LookupJoin("results", "r", "r.n = s.result") + `
		WHERE s.line = $1 AND s.station = $2 AND s.has_image = 1 AND s.received >= $3
		AND ` + rowByRow("r.image_state = 'kept'") + " ORDER BY s.result DESC LIMIT $4"
	oldest := s.cfg.Now().Add(-inspection.SetupFrameAge).UnixMicro()
	var rows []*resultRow
	err = s.queryPool.Snapshot(ctx, func(q Querier) (err error) {
		rows, err = readWithEvidence(ctx, q, selectResults(from, line, station, oldest, limit))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: list the setup frames of %s/%s: %w", line, station, err)
	}
	frames := make([]inspection.Result, len(rows))
	for i, r := range rows {
		frames[i] = r.Result
	}
	return frames, nil
}

// SweepSetupFrames deletes this node's old setup-mode frames, according to inspection.SetupFramesKept and
// SetupFrameAge. It first calls discard, which must delete the image files. It does no I/O if no station has ever
// changed its mode.
func (s *Store) SweepSetupFrames(ctx context.Context, discard func(context.Context, []images.File) error) error {
	// Setup frames have simulated = 1. Check that flag again, because a frame that was listed while it was missing may
	// since have arrived as a production frame.
	expired := rowByRow("simulated = 1") + ` AND n IN (SELECT result FROM (
			SELECT result, received, has_image,
				row_number() OVER (PARTITION BY line, station, camera, has_image ORDER BY result DESC) AS place
			FROM setup_frames) s
		WHERE received < $1 OR has_image = 0 AND received < $2 OR has_image = 1 AND place > $3)`
	if len(s.w.modes.Load().byStation) == 0 {
		return nil
	}
	now := s.cfg.Now()
	files, err := s.queryImages(ctx, expired, now.Add(-inspection.SetupFrameAge).UnixMicro(),
		now.Add(-imagelessSetupAge).UnixMicro(), inspection.SetupFramesKept)
	files = slices.DeleteFunc(files, func(f images.File) bool {
		return f.Node != s.cfg.imageNode() || f.State == inspection.ImagePending.String()
	})
	for batch := range slices.Chunk(files, setupSweepBatch) {
		kept := slices.DeleteFunc(slices.Clone(batch), func(f images.File) bool {
			return f.State != inspection.ImageKept.String()
		})
		if len(kept) > 0 {
			err = discard(ctx, kept)
		}
		if err == nil {
			err = s.w.transact(ctx, func(t *Tx) error { return t.deleteSetupFrames(batch) })
		}
		if err != nil {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("store: delete old setup frames: %w", err)
	}
	return nil
}

// deleteSetupFrames deletes setup-mode results and their related rows. No part or production statistic needs updating,
// because setup frames count towards neither.
func (t *Tx) deleteSetupFrames(files []images.File) error {
	numbers := make([]int64, len(files))
	for i, f := range files {
		numbers[i] = f.Number
	}
	from := t.Dialect().IntegerTable("$1", "l") + t.Dialect().LookupJoin("results", "r", "r.n = l.value")
	rows, err := readWithEvidence(t.ctx, t, selectResults(from, JSONList(numbers)))
	if err != nil {
		return err
	}
	run := func(query string, args ...any) {
		if err == nil {
			_, err = t.Exec(query, args...)
		}
	}
	for _, r := range rows {
		if !r.Frame.Simulated { // Keep this frame, because it has since been recorded as a production frame.
			continue
		}
		if r.stub {
			run("DELETE FROM gaps WHERE last_id = $1 AND simulated = 1", r.ID)
		}
		for _, j := range r.Judgements {
			for _, d := range j.Called() {
				const called = "DELETE FROM called_defects WHERE class = $1 AND received = $2 AND result = $3"
				run(called, d.Class, r.Received.UnixMicro(), r.n)
			}
		}
		run("DELETE FROM judgements WHERE n >= $1 AND n < $2", r.n<<judgementBits, (r.n+1)<<judgementBits)
		if len(r.Announced) > 0 {
			run("DELETE FROM announced WHERE result = $1", r.n)
		}
		if len(r.Dispositions) > 0 {
			run("DELETE FROM dispositions WHERE result = $1", r.n)
		}
		if t.w.shared {
			run("DELETE FROM frame_keys WHERE id = $1", r.ID)
		}
		run("DELETE FROM results WHERE n = $1", r.n)
		run("DELETE FROM setup_frames WHERE result = $1", r.n)
		t.addToCounts(r.countScope(), r.Effective.Verdict, r.imageState, -1, -r.Image.FileSize())
	}
	return err
}
