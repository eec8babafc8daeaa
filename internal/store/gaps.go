package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// A gap is a range of frames that a camera lost. Each gap is stored as one row of the gaps table, regardless of its
// length.
// Only the gap's last frame gets a result, with the reason SOURCE_GAP. That result represents the whole gap in lists,
// parts and the review queue. The other frames get a result only if data for them arrives later.

// maxGapResults limits the results written for one report of lost frames. A report normally makes one gap with one
// result, but frames that are already recorded can split it into several gaps.
const maxGapResults = 16

// gapContains returns an SQL condition that selects the gaps (ranges of lost frames) containing a result ID. It relies
// on the IDs of one camera session sharing a prefix and sorting in frame order.
func gapContains(id string) string {
	const condition = "last_id >= %[1]s AND last_id < substr(%[1]s, 1, %[2]d) || 'g' AND first_id <= %[1]s"
	return fmt.Sprintf(condition, id, idPrefix)
}

// selectGap returns SQL that finds the range of lost frames that includes the given result ID. If several ranges match,
// it picks the range that begins first.
func selectGap(id string) string {
	return "SELECT entry FROM gaps WHERE " + gapContains(id) + " ORDER BY first_id LIMIT 1"
}

// gapsQuery selects the gaps (ranges of lost frames) that contain any of the items.
//
// The query runs often and rarely finds anything. So a cheap existence test guards the sorted subquery, whose ORDER BY
// would make SQLite open a temporary table every time.
func gapsQuery(d Dialect, items []preparedEntry) Query[*inspection.Entry] {
	ids := make([]inspection.ResultID, len(items))
	for i := range items {
		ids[i] = items[i].id
	}
	text := "SELECT (" + selectGap("l.value") + ") FROM " + d.StringTable("$1", "l") +
		" WHERE (SELECT 1 FROM gaps WHERE " + gapContains("l.value") + " LIMIT 1) IS NOT NULL"
	return NewQuery(scanGap, text, JSONList(ids))
}

func scanGap(rows *sql.Rows) (gap *inspection.Entry, err error) {
	err = rows.Scan(JSONColumn{&gap})
	return gap, err
}

// readGaps finds out which items were earlier reported as lost. It loads the matching gaps (ranges of lost frames) into
// t.gaps. Call it before writing the items.
func (t *Tx) readGaps(items []preparedEntry) error {
	gaps, err := gapsQuery(t.Dialect(), items).All(t.ctx, t)
	if err != nil {
		return fmt.Errorf("read gaps: %w", err)
	}
	t.gaps = gaps
	return nil
}

// applyGap handles data that arrives for a frame already reported as lost. It first records the loss on that frame, as
// a SOURCE_GAP judgement.
//
// A late frame can split a range of lost frames. If 1-9 were lost and 5 arrives, the ranges 1-4 and 6-9 remain. Each
// range needs a result for its last frame, so applyGap also creates a result for frame 4.
func (t *Tx) applyGap(it *preparedEntry, now time.Time) error {
	var gap *inspection.Entry
	for _, g := range t.gaps {
		if g.Gap.Contains(it.Key) && (gap == nil || g.Gap.First < gap.Gap.First) {
			gap = g
		}
	}
	if gap == nil {
		return nil
	}
	if it.Frame != nil && it.Key.Seq > gap.Gap.First {
		if err := t.markLost(gap, it.Key.Seq-1, now); err != nil {
			return err
		}
	}
	return t.markLost(gap, it.Key.Seq, now)
}

// recordGap records a camera's report that it has lost a range of frames.
func (t *Tx) recordGap(it *preparedEntry, now time.Time) error {
	g := it.Gap
	if g.First == g.Last {
		return t.markLost(it.Entry, g.First, now)
	}
	// Work out the gap's timestamps now and save them. Results created later for frames in this gap then all get the
	// same times, and so join the same run.
	gap := *it.Entry
	gap.At = t.w.monotonic.Load().entryCaptureTime(it.Entry)
	gap.Received = time.UnixMicro(receivedAt(it.Received, now))
	entry, err := json.Marshal(gap)
	if err != nil {
		return fmt.Errorf("%w: the gap cannot be kept: %w", inspection.ErrInvalid, err)
	}
	known, err := knownFramesQuery(g).All(t.ctx, t)
	if err != nil {
		return fmt.Errorf("read the frames of a gap: %w", err)
	}
	if t.w.shared {
		t.pipeline().invalidate(g)
	}
	err = t.InsertIfNew("gaps", []Column{
		{"line", g.Key.Line},
		{"station", g.Key.Station},
		{"camera", g.Key.Camera},
		{"session", g.Key.Session},
		{"first", int64(g.First)},
		{"last", int64(g.Last)},
		{"reason", g.Reason},
		{"simulated", g.Simulated},
		{"at", Micros(g.At)},
		{"recorded", now.UnixMicro()},
		{"first_id", g.KeyOf(g.First).ID()},
		{"last_id", g.KeyOf(g.Last).ID()},
		{"entry", string(entry)},
	})
	if err != nil {
		return fmt.Errorf("write gap: %w", err)
	}
	t.gaps = append(t.gaps, &gap)
	for _, seq := range framesToMark(g, known) {
		if err := t.markLost(&gap, seq, now); err != nil {
			return err
		}
	}
	return nil
}

// knownFrame is a frame that was reported as lost but already has a row in the results table.
type knownFrame struct {
	seq  uint64
	stub bool
}

// knownFramesQuery selects the frames that g reports as dropped but that already have a result, highest sequence number
// first.
func knownFramesQuery(g *inspection.Gap) Query[knownFrame] {
	return SelectRows(func(f *knownFrame) []Column {
		return []Column{{"seq", unsignedColumn{&f.seq}}, {"stub", &f.stub}}
	}, "results WHERE id BETWEEN $1 AND $2 ORDER BY id DESC", g.KeyOf(g.First).ID(), g.KeyOf(g.Last).ID())
}

// framesToMark returns the sequence numbers in g that get a result marked as lost. One frame, the last, stands for each
// gap. For example, if g covers 1 to 9 and only frame 5 has arrived, it returns 9 and 4. It also returns any other
// missing frames that already have a stub.
func framesToMark(g *inspection.Gap, known []knownFrame) []uint64 {
	var ends, stubs []uint64
	end := g.Last
	for _, f := range known {
		switch {
		case !f.stub:
			if f.seq < end {
				ends = append(ends, end)
			}
			end = f.seq - 1
		case f.seq < end:
			stubs = append(stubs, f.seq)
		}
	}
	if end >= g.First {
		ends = append(ends, end)
	}
	seqs := slices.Concat(ends, stubs)
	return seqs[:min(len(seqs), maxGapResults)]
}

// gapJudgement returns the UNDETERMINED judgement that is given to the lost frames in g.
func gapJudgement(g *inspection.Gap) inspection.Judgement {
	detail := g.Reason + ": " + g.Detail
	if g.Detail == "" || g.Reason == "" {
		detail = g.Reason + g.Detail
	}
	if g.First != g.Last {
		detail += fmt.Sprintf(" (%d frames are lost: %d to %d)", g.Last-g.First+1, g.First, g.Last)
	}
	return inspection.Judgement{
		Verdict: inspection.Undetermined,
		Source:  inspection.SourceRule,
		Reason:  inspection.ReasonSourceGap,
		Detail:  detail,
		At:      g.At,
	}
}

// markLost records frame seq of gap.Gap as UNDETERMINED, with the reason SOURCE_GAP. It does nothing if that frame has
// arrived after all, or is already marked.
func (t *Tx) markLost(gap *inspection.Entry, seq uint64, now time.Time) error {
	g := gap.Gap
	key := g.KeyOf(seq)
	it := &preparedEntry{Entry: &inspection.Entry{Key: key, At: gap.At, Received: gap.Received}, id: key.ID()}
	if g.Part != nil {
		it.Part = *g.Part
	}
	judgement, err := encodeJudgement(gapJudgement(g))
	if err != nil {
		return err
	}
	return t.recordLostFrame(it, judgement, g, now)
}

// lostFrame builds a placeholder result for a frame that was reported as lost and has no row of its own. It returns
// ErrNotFound if the frame is not in any range of lost frames.
func lostFrame(ctx context.Context, q Querier, id inspection.ResultID) (*resultRow, error) {
	gaps, err := NewQuery(scanGap, selectGap("$1"), id).All(ctx, q)
	if err != nil {
		return nil, err
	}
	seq, err := strconv.ParseUint(string(id[min(len(id), idPrefix):]), 16, 64)
	if err != nil || len(gaps) == 0 {
		return nil, inspection.ErrNotFound
	}
	g := gaps[0].Gap
	judgements := []inspection.Judgement{gapJudgement(g)}
	return &resultRow{
		stub: true,
		Result: inspection.Result{
			ID:         id,
			Frame:      g.Frame(seq),
			Image:      inspection.ImageInfo{State: inspection.ImageEvicted},
			Judgements: judgements,
			Effective:  inspection.Effective(judgements, nil, nil),
			Received:   gaps[0].Received.UTC(),
		},
	}, nil
}
