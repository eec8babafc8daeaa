package store

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
)

// apply writes one entry of a commit, such as a frame, a later judgement or a report of lost frames.
func (t *Tx) apply(it *preparedEntry, now time.Time) error {
	if it.Unobserved != nil {
		return t.recordUnobserved(it.Unobserved)
	}
	if it.Gap == nil {
		if err := t.applyGap(it, now); err != nil {
			return err
		}
	}
	switch {
	case it.Frame != nil:
		return t.recordFrame(it, now)
	case it.Judgement != nil:
		r, err := t.loadForUpdate(it.id)
		if err != nil {
			return err
		}
		if err := t.appendJudgement(r, it.judgement); err != nil {
			return err
		}
		if r.isSetup() {
			return t.recordSetupFailure(&r.Frame, it.Entry)
		}
		return t.bindLateSerial(r, it.Judgement)
	case it.Announcement != nil:
		return t.recordAnnouncement(it, now)
	case it.Request != nil:
		return t.openRequest(it, now)
	default:
		return t.recordGap(it, now)
	}
}

// loadForUpdate reads a result that the transaction is about to change, including its judgements and dispositions. It
// returns ErrNotFound if there is no such result.
func (t *Tx) loadForUpdate(id inspection.ResultID) (*resultRow, error) {
	r, prefetched := t.group.announced[id]
	delete(t.group.announced, id)
	if !prefetched {
		rs, err := readWithEvidence(t.ctx, t, resultByID(id))
		if err != nil {
			return nil, err
		}
		r = firstOrZero(rs)
	}
	if r == nil {
		return nil, fmt.Errorf("result %s: %w", id, inspection.ErrNotFound)
	}
	t.stats.trackResult(r)
	return r, nil
}

// recordFrame stores a frame as a new result. If a placeholder result (a stub) already has the frame's key, the
// placeholder is filled in. If the frame itself was already recorded, the new judgement is appended as a duplicate.
func (t *Tx) recordFrame(it *preparedEntry, now time.Time) error {
	// If the frame is being resent, its first delivery may have left a veto (a reason to override PASS) in the cache.
	// Discard it.
	t.w.vetoes.take(it.Key)
	t.w.duplicates.take(it.Key)
	f, err := t.withBoundSerial(t.describeFrame(it, it.Frame, now))
	if err != nil {
		return err
	}
	// If withBoundSerial added a serial number, continue with a copy of the entry, to leave the caller's entry
	// unchanged.
	if f != it.Frame {
		entry := *it.Entry
		entry.Frame = f
		it = &preparedEntry{
			Entry:     &entry,
			id:        it.id,
			judgement: it.judgement,
			inferred:  true,
		}
	}
	if it.idUse, err = t.bindReadSerial(it, now); err != nil {
		return err
	}
	effective := inspection.Effective([]inspection.Judgement{*it.Judgement}, nil, nil)
	n, err := t.insertResult(it, it.Frame, it.Image, effective, false, now)
	if err != nil {
		return err
	}
	if n != 0 {
		if err := t.insertJudgement(n, 0, receivedAt(it.Received, now), it.judgement); err != nil {
			return err
		}
		return t.flagExpired(it, now)
	}
	r, err := t.loadForUpdate(it.id)
	switch {
	case err != nil:
		return err
	case r.Frame.Key != it.Key:
		return fmt.Errorf("%w: its id %s is taken by frame %s", inspection.ErrFrameConflict, it.id, r.Frame.Key)
	case r.stub:
		return t.completeStub(r, it, now)
	}
	dup := *it.judgement
	dup.Kind = inspection.JudgementDuplicate
	if err := t.appendJudgement(r, &dup); err != nil {
		return err
	}
	incoming := it.Image.XXH128
	known := r.Image.XXH128
	if incoming == "" || known == "" || incoming == known {
		return t.bindLateSerial(r, it.Judgement)
	}
	return t.recordConflict(r, incoming, *it.Judgement)
}

// recordConflict records that a camera has reused a frame's key for a different image. The arguments xxh128 and j are
// the hash and the judgement of the new image.
func (t *Tx) recordConflict(r *resultRow, xxh128 string, j inspection.Judgement) error {
	conflict, err := encodeJudgement(inspection.Judgement{
		Kind:    inspection.JudgementDuplicate,
		Verdict: inspection.Undetermined,
		Source:  inspection.SourceRule,
		Reason:  inspection.ReasonConflict,
		Detail:  fmt.Sprintf("the same key came with another image: XXH128 %s, recorded is %s", xxh128, r.Image.XXH128),
		Recipe:  j.Recipe,
		Node:    j.Node,
		At:      j.At,
	})
	if err != nil {
		return err
	}
	return t.appendUnseen(r, conflict)
}

// receivedAt returns the time of receipt in Unix microseconds. If that time is zero, it uses `now` instead.
func receivedAt(received, now time.Time) int64 {
	if received.IsZero() {
		received = now
	}
	return received.UnixMicro()
}

// insertResult adds a row to the results table and returns the row's number, which comes from the store's revision
// counter. If the frame already has a row, insertResult returns 0.
func (t *Tx) insertResult(
	it *preparedEntry,
	f *inspection.Frame,
	im inspection.ImageInfo,
	e inspection.EffectiveVerdict,
	stub bool,
	now time.Time,
) (int64, error) {
	m := t.describeFrame(it, f, now)
	to, err := t.runOf(m)
	if err != nil {
		return 0, err
	}
	revision, err := t.nextRevision()
	if err != nil {
		return 0, err
	}
	n := int64(revision)
	part := to.copyOf
	if to.run != nil {
		part = cmp.Or(to.run.n, n) // a new part takes the number of its first frame
	}
	duplicate := to.copyOf != 0
	challengePart := t.isChallengePart(f, to)
	im.Ref, im.Saved = imageRef(it, now), 0
	im, isSaved := t.withSavedState(it.id, im)

	inserted, err := t.insertResultOnce(it.id, slices.Concat([]Column{
		{"n", n},
		{"id", it.id},
		{"line", it.Key.Line},
		{"station", it.Key.Station},
		{"camera", it.Key.Camera},
		{"session", it.Key.Session},
		{"seq", int64(it.Key.Seq)},
		{"stub", stub},
		{"effective_verdict", e.Verdict.String()},
		{"effective_source", e.Source.String()},
		{"effective_reason", e.Reason},
		{"received", m.received},
		{"taken", m.captureOrder()},
		{"recorded", now.UnixMicro()},
		{"revision", n},
		{"part", part},
		{"duplicate", duplicate},
		{"master", challengePart},
		{"open", it.needsReview(e.Verdict) && !duplicate && !challengePart},
		{"unjudged", it.isUnjudged(e.Verdict)},
		{"image_saved", im.Saved},
	}, t.frameColumns(f, im, im.Ref)))
	if err != nil || !inserted {
		t.revision-- // give back the unused revision
		return 0, err
	}

	if isSaved {
		delete(t.group.saved, it.id)
	}
	if duplicate {
		t.w.duplicates.put(it.Key, struct{}{})
	}
	t.addToCounts(countScope{t.imageNode, originOf(f.Simulated)}, e.Verdict, imageState(im), +1, im.FileSize())
	if !challengePart {
		t.stats.countNewFrame(it, m.received, duplicate)
	} else if duplicate {
		return n, t.noteRepeatedChallengePart(f)
	}
	if to.run == nil {
		return n, nil
	}
	result := inspection.Result{Effective: e}
	if it.Judgement != nil {
		result.Judgements = []inspection.Judgement{*it.Judgement}
	}
	err = t.addToRun(to, m, n, revision, &result)
	if err == nil && e.Verdict == inspection.Pass {
		t.cacheVeto(it.Key, to)
	}
	return n, err
}

// needsReview is inspection.NeedsReview, simplified for a new result, which has no dispositions yet.
func (it *preparedEntry) needsReview(effective inspection.Verdict) bool {
	if effective == inspection.Pass {
		return it.Judgement != nil && it.Judgement.SpotCheck
	}
	return it.Judgement == nil || !it.Judgement.EjectOnly
}

// insertResultOnce adds a row to the results table, unless a row with this ID already exists.
func (t *Tx) insertResultOnce(id inspection.ResultID, columns []Column) (inserted bool, err error) {
	if !t.w.shared {
		return t.tryInsert("results", columns)
	}
	// Check for a duplicate explicitly, because PostgreSQL's partitioned table has no unique index on id.
	if exists, err := t.hasFrame(id); exists || err != nil {
		return false, err
	}
	return true, t.Insert("results", columns)
}

// frameColumns returns the columns of the results table that describe a frame and its image.
func (t *Tx) frameColumns(f *inspection.Frame, im inspection.ImageInfo, ref string) []Column {
	return []Column{
		{"attempt", f.Attempt},
		{"view", f.View},
		{"reference", f.Reference},
		{"serial", f.Serial},
		{"run_id", f.RunID},
		{"lot", f.Lot},
		{"work_order", f.WorkOrder},
		{"product", f.Product},
		{"recipe", f.Recipe},
		{"captured_at", Micros(f.CapturedAt)},
		{"max_age", (f.Capture.Age + f.Capture.Uncertainty).Microseconds()},
		{"encoder", f.Encoder},
		{"sensor", f.Sensor},
		{"camera_serial", f.CameraSerial},
		{"camera_settings", string(f.CameraSettings)},
		{"calibration", f.Calibration},
		{"local_time", Micros(f.LocalTime)},
		{"expiry", f.Expiry},
		{"fields", string(f.Fields)},
		{"belt_window", windowColumn(f.Window)},
		{"budget_ns", int64(f.Budget)},
		{"simulated", f.Simulated},
		{"image_format", im.Format.String()},
		{"pixel_format", int64(im.PixelFormat)},
		{"width", im.Width},
		{"height", im.Height},
		{"stride", im.Stride},
		{"image_size", im.Size},
		{"image_xxh128", im.XXH128},
		{"image_sha256", im.SHA256},
		{"image_ref", ref},
		{"image_node", t.imageNode},
		{"image_state", imageState(im)},
	}
}

// imageRef returns the path at which the frame's image will be written, or "" if no write is pending. The path is
// stored with the result so that the file can be found after a restart. It depends on when the frame arrived, which may
// be later than the result's own timestamp.
func imageRef(it *preparedEntry, now time.Time) string {
	if imageState(it.Image) != inspection.ImagePending.String() {
		return ""
	}
	return images.Path(it.id, time.UnixMicro(receivedAt(it.Received, now)), it.Image.Format)
}

// completeStub fills in a placeholder result with the frame and its judgement, now that the frame has arrived.
func (t *Tx) completeStub(r *resultRow, it *preparedEntry, now time.Time) error {
	if err := t.fillFrame(r, it, now); err != nil {
		return err
	}
	return t.appendUnseen(r, it.judgement)
}

func (t *Tx) fillFrame(r *resultRow, it *preparedEntry, now time.Time) error {
	f := it.Frame
	im := it.Image
	state := imageState(it.Image)
	m := t.describeFrame(it, f, now)
	columns := append(
		t.frameColumns(f, im, imageRef(it, now)),
		Column{"stub", false},
		Column{"taken", m.captureOrder()},
	)
	if err := t.Update("results", columns, Column{"n", r.n}); err != nil {
		return err
	}
	t.addToCounts(r.countScope(), r.Effective.Verdict, r.imageState, -1, -r.Image.FileSize())
	r.stub = false
	r.Frame.Simulated = f.Simulated
	r.imageState = state
	r.Image.Size = im.Size
	r.Image.Node = t.imageNode
	t.addToCounts(r.countScope(), r.Effective.Verdict, state, +1, im.Size)
	if err := t.assignRun(r, m); err != nil {
		return err
	}
	r.Frame.View = f.View
	r.Frame.Serial = f.Serial
	r.Image.XXH128 = im.XXH128
	r.Frame.Recipe = f.Recipe
	return nil
}

// appendJudgement adds a judgement to a result and recomputes the result's verdict. The result must be fully loaded, as
// by loadForUpdate.
func (t *Tx) appendJudgement(r *resultRow, j *judgementRow) error {
	for _, known := range r.Judgements {
		if j.equals(known) {
			return nil
		}
	}
	if err := t.withdrawBulkGood(r, j.Judgement); err != nil {
		return err
	}
	if redundantJudgement(r, j.Judgement) {
		// Skip storing a redundant judgement. The verdict may still have changed, because the call to withdrawBulkGood
		// above can cancel a disposition.
		return t.updateEffective(r)
	}
	if err := t.insertJudgement(r.n, len(r.Judgements), r.Received.UnixMicro(), j); err != nil {
		return err
	}
	r.Judgements = append(r.Judgements, j.Judgement)
	return t.updateEffective(r)
}

// insertJudgement writes a result's judgement with the given index, counted from 0.
func (t *Tx) insertJudgement(result int64, index int, received int64, j *judgementRow) error {
	err := t.Insert("judgements", []Column{
		{"n", result<<judgementBits + int64(index)},
		{"result", result},
		{"role", j.Kind.String()},
		{"verdict", j.Verdict.String()},
		{"source", j.Source.String()},
		{"reason", j.Reason},
		{"detail", j.Detail},
		{"cause", j.cause},
		{"defects", j.defects},
		{"regions", j.regions},
		{"codes", j.codes},
		{"facts", j.facts},
		{"timings", j.timings},
		{"model_name", j.Model.Name},
		{"model_version", j.Model.Version},
		{"model_digest", j.Model.Digest},
		{"recipe_name", j.Recipe.Name},
		{"recipe_revision", j.Recipe.Revision},
		{"recipe_digest", j.Recipe.Digest},
		{"node", j.Node},
		{"device", j.Device},
		{"variant", j.Variant},
		{"spot_check", j.SpotCheck},
		{"spot_chance", billionths(j.SpotCheckChance)},
		{"eject_only", j.EjectOnly},
		{"at", Micros(j.At)},
		{"heatmap", j.heatmap},
		{"heatmap_png", j.heatmapPNG()},
	})
	if err != nil {
		return fmt.Errorf("write judgement: %w", err)
	}
	for _, d := range j.Defects {
		if !d.Called {
			continue
		}
		err := t.InsertIfNew("called_defects", []Column{
			{"class", d.Class},
			{"received", received},
			{"result", result},
		})
		if err != nil {
			return fmt.Errorf("write called defect: %w", err)
		}
	}
	return nil
}

// updateEffective recomputes a result's verdict from all its judgements and dispositions, and saves the verdict under a
// new revision. The result must be fully loaded, as by loadForUpdate.
func (t *Tx) updateEffective(r *resultRow) error {
	e := inspection.Effective(r.Judgements, r.Announced, r.Dispositions)
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	needsReview := !r.duplicate && !r.IsChallengePart &&
		inspection.NeedsReview(r.Judgements, r.Announced, r.Dispositions)
	err = t.Update("results", []Column{
		{"effective_verdict", e.Verdict.String()},
		{"effective_source", e.Source.String()},
		{"effective_reason", e.Reason},
		{"reviewed", r.isReviewed()},
		{"open", Compute("CAST(%s AS BIGINT) * (1 - "+runLeftQueue+")", needsReview)},
		{"superseded", Compute("CAST(%s AS BIGINT) * "+runLeftQueue, needsReview)},
		{"revision", revision},
		{"held", inspection.IsHeld(r.Dispositions)},
		{"labelled", r.isLabelled()},
		{"unjudged", isUnjudged(e.Verdict, r.Judgements...)},
	}, Column{"n", r.n})
	if err != nil {
		return fmt.Errorf("write effective verdict: %w", err)
	}
	t.addToCounts(r.countScope(), r.Effective.Verdict, r.imageState, -1, -r.Image.FileSize())
	t.addToCounts(r.countScope(), e.Verdict, r.imageState, +1, r.Image.FileSize())
	was := r.counted
	r.Effective = e
	r.Revision = revision
	r.counted = r.State()
	return t.updateRunOfFrame(r, was, revision)
}

// isReviewed computes the column "reviewed": whether a person has made a disposition on the frame. An automatic hold
// (inspection.Contained) does not count.
func (r *resultRow) isReviewed() bool {
	return slices.ContainsFunc(inspection.ActiveDispositions(r.Dispositions), func(d inspection.Disposition) bool {
		return d.Kind != inspection.Contained
	})
}

// isLabelled computes the column "labelled", which marks the images that are deleted late. A frame is labelled if an
// operator has made an individual disposition about it. A frame on hold also counts, because an operator still needs to
// see its image.
func (r *resultRow) isLabelled() bool {
	return !r.Frame.Simulated && !r.IsChallengePart &&
		(len(inspection.IndividualDispositions(r.Dispositions)) > 0 || inspection.IsHeld(r.Dispositions) ||
			len(inspection.UnresolvedHolds(r.Judgements, r.Dispositions)) > 0)
}
