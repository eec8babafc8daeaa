package store

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// recentPerCamera is how many recent results NewestResult examines for each camera.
const recentPerCamera = 64

// maxTransit is how long a frame may have waited in the buffers between a camera and a busy node. The frame's age does
// not include that wait, so the frame seems newer than it is.
const maxTransit = time.Minute

// captureOrder returns the time by which a frame is sorted (the column results.taken). Capture times can be uncertain,
// and an older PASS must never appear to supersede a FAIL (ADR 0027). So a PASS frame is sorted by its estimated
// capture time, and any other frame by the latest time at which it could have been captured.
func (m frameInfo) captureOrder() int64 {
	if m.judged != nil && m.judged.Verdict == inspection.Pass {
		return int64(m.at.Taken)
	}
	return int64(m.at.Latest)
}

// NewestResult returns the result of the frame that a station captured last. Lost, unjudged and duplicate frames count,
// but simulated frames do not. The argument `connected` lists the station's connected cameras. The error wraps
// inspection.ErrNotFound if the station has no result.
//
// An index on capture time would add a page write to every commit (ADR 0065), so NewestResult compares the capture
// times of just a few candidates:
//   - The last results received from each camera.
//   - Each connected camera's frame with the highest sequence number. It may not be among the last received if a clock
//     was set back, or if a backlog of older frames arrived after it.
func (s *Store) NewestResult(
	ctx context.Context,
	line, station string,
	connected []inspection.CameraConn,
) (inspection.Result, error) {
	var candidates capturedResults
	err := s.DB().Search(ctx, func(ctx context.Context, q Querier) error {
		byCamera := resultGroups(inspection.Query{Line: line, Station: station})
		cameras, err := byCamera.distinct(q.Dialect(), []string{line, station}).All(ctx, q)
		if err != nil {
			return err
		}
		var reads readBatch
		for _, camera := range cameras {
			from := q.Dialect().Indexed("results r", "results_camera") +
				" WHERE r.line = $1 AND r.station = $2 AND r.camera = $3 AND " + rowByRow("r.simulated = 0") +
				" ORDER BY r.received DESC LIMIT $4"
			reads = append(reads, candidates.add(from, line, station, camera, recentPerCamera))
		}
		for _, c := range connected {
			last := c.Key
			last.Seq = math.MaxInt64
			const from = "results r WHERE r.id BETWEEN $1 AND $2 ORDER BY r.id DESC LIMIT 1"
			reads = append(reads, candidates.add(from, c.Key.ID(), last.ID()))
		}
		return reads.run(ctx, q)
	})
	newest := candidates.newest()
	if err != nil || newest.id == "" {
		err = cmp.Or(err, inspection.ErrNotFound)
		return inspection.Result{}, fmt.Errorf("store: newest result of %s/%s: %w", line, station, err)
	}
	return s.Get(ctx, newest.id)
}

// capturedResult contains the fields needed to sort results by capture time.
type capturedResult struct {
	id         inspection.ResultID
	taken      inspection.Instant
	n          int64 // n is the result's row number, which breaks ties between equal capture times.
	simulated  bool
	key        inspection.FrameKey // key has only Camera, Session and Seq.
	capturedAt time.Time           // capturedAt is the time on the camera's own clock. It may be zero.
	verdict    inspection.Verdict
}

// wasSentLate reports whether r is an older image than `previous`, although the camera gave r a higher sequence number.
// The capture times alone cannot tell. For example, all files that one scan of a folder finds have the same age, so
// their capture times differ only by their times in transit.
func (r capturedResult) wasSentLate(previous capturedResult) bool {
	lag := previous.taken.Sub(r.taken)
	switch {
	case r.verdict != inspection.Pass: // In doubt, an earlier PASS must not hide this frame.
	case r.capturedAt.IsZero() || previous.capturedAt.IsZero():
		return lag > trace.CaptureJitter
	case r.capturedAt.Before(previous.capturedAt):
		return lag > 0
	}
	return lag > maxTransit
}

type capturedResults []capturedResult

// add returns a batched query that appends the selected rows to c. The argument `from` is the SQL that follows FROM.
func (c *capturedResults) add(from string, args ...any) batchedRead {
	return SelectRows(func(r *capturedResult) []Column {
		return []Column{
			{"r.id", &r.id},
			{"r.taken", &r.taken},
			{"r.n", &r.n},
			{"r.simulated", &r.simulated},
			{"r.camera", &r.key.Camera},
			{"r.session", &r.key.Session},
			{"r.seq", unsignedColumn{&r.key.Seq}},
			{"r.captured_at", TimeColumn{&r.capturedAt}},
			{"r.effective_verdict", TextColumn{&r.verdict}},
		}
	}, from, args...).then(func(found []capturedResult) { *c = append(*c, found...) })
}

// newest finds the last frame of each camera session by its sequence number, and returns the one of those frames that
// was captured last. It returns the zero value if there is no production frame.
func (c capturedResults) newest() (newest capturedResult) {
	slices.SortFunc(c, func(a, b capturedResult) int { return cmp.Compare(a.key.Seq, b.key.Seq) })
	last := map[inspection.FrameKey]capturedResult{}
	for _, r := range c {
		session := r.key
		session.Seq = 0
		if previous, found := last[session]; !r.simulated && (!found || !r.wasSentLate(previous)) {
			last[session] = r
		}
	}
	for _, r := range last {
		if cmp.Or(cmp.Compare(r.taken, newest.taken), cmp.Compare(r.n, newest.n)) > 0 {
			newest = r
		}
	}
	return newest
}
