package store

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// recordAnnouncement records which verdict was signalled to the production line for a frame. It is idempotent.
func (t *Tx) recordAnnouncement(it *preparedEntry, now time.Time) error {
	r, err := t.loadForUpdate(it.id)
	if errors.Is(err, inspection.ErrNotFound) {
		r, err = t.insertStub(it, it.Simulated, now)
	}
	if err != nil {
		return err
	}
	return t.addAnnouncement(r, *it.Announcement)
}

func (t *Tx) addAnnouncement(r *resultRow, a inspection.Announcement) error {
	// Look for a repeated report here, because asking the database would cost a round trip under the write lock.
	isSame := func(known inspection.Announcement) bool {
		return known.Verdict == a.Verdict && known.Source == a.Source && known.Reason == a.Reason &&
			announcedMicros(known) == announcedMicros(a)
	}
	if slices.ContainsFunc(r.Announced, isSame) || redundantAnnouncement(r, a) {
		return nil
	}
	err := t.InsertIfNew("announced", []Column{
		{"result", r.n},
		{"verdict", a.Verdict.String()},
		{"source", a.Source.String()},
		{"reason", a.Reason},
		{"at", announcedMicros(a)},
	})
	if err != nil {
		return err
	}
	r.Announced = append(r.Announced, a)
	return t.updateEffective(r)
}

// announcedMicros returns the time of an announcement as it is stored. An unknown time is 0 rather than NULL, because
// the unique index treats all NULLs as different, and so would let duplicates in.
func announcedMicros(a inspection.Announcement) int64 {
	if a.At.IsZero() {
		return 0
	}
	return a.At.UnixMicro()
}

// insertStub inserts a stub, which is a placeholder result that has a frame key but no frame yet.
func (t *Tx) insertStub(it *preparedEntry, simulated bool, now time.Time) (*resultRow, error) {
	f := &inspection.Frame{Key: it.Key, Simulated: simulated}
	e := inspection.Effective(nil, nil, nil)
	n, err := t.insertResult(it, f, inspection.ImageInfo{}, e, true, now)
	if err != nil || n == 0 {
		return nil, err
	}
	return &resultRow{
		n:          n,
		stub:       true,
		imageState: stateNone,
		Result: inspection.Result{
			Image:     inspection.ImageInfo{Node: t.imageNode},
			ID:        it.id,
			Frame:     *f,
			Effective: e,
			Received:  time.UnixMicro(receivedAt(it.Received, now)).UTC(),
		},
	}, nil
}

// recordLostFrame records that a frame never arrived. The argument `gap` is the judgement that describes the loss. If
// the frame has no result yet, a placeholder result is created for that judgement.
func (t *Tx) recordLostFrame(it *preparedEntry, gap *judgementRow, g *inspection.Gap, now time.Time) error {
	it.isLostPart = g.IsPart
	f, err := t.withBoundSerial(t.describeFrame(it, new(g.Frame(it.Key.Seq)), now))
	if err != nil {
		return err
	}
	e := inspection.Effective([]inspection.Judgement{gap.Judgement}, nil, nil)
	n, err := t.insertResult(it, f, inspection.ImageInfo{}, e, true, now)
	if err != nil {
		return err
	}
	if n != 0 {
		return t.insertJudgement(n, 0, receivedAt(it.Received, now), gap)
	}
	r, err := t.loadForUpdate(it.id)
	if err != nil || !r.stub {
		// If the existing row is not a stub, the frame arrived after all, so there is no loss to record.
		return err
	}
	// A stub row already exists, because a fallback verdict was announced for this frame. Fill in what the gap
	// says about the frame.
	known := []Column{
		{"serial", f.Serial},
		{"recipe", g.Recipe},
		{"run_id", g.RunID},
		{"lot", g.Lot},
		{"work_order", g.WorkOrder},
		{"product", g.Product},
		{"fields", string(g.Fields)},
	}
	if err := t.Update("results", known, Column{"n", r.n}, Column{"serial", ""}, Column{"recipe", ""}); err != nil {
		return fmt.Errorf("write gap: %w", err)
	}
	if r.run == 0 {
		if err := t.assignRun(r, t.describeFrame(it, f, now)); err != nil {
			return err
		}
	}
	return t.appendJudgement(r, gap)
}
