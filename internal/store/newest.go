package store

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/assay-vision/assay/inspection"
)

// recentPerCamera is how many of each camera's last received results NewestResult compares.
const recentPerCamera = 64

// captureOrder returns the value of the column results.taken. The capture time of a frame that has waited through a
// restart of the node is uncertain. If the order is in doubt the worse result must count (ADR 0027), so only a frame
// that is not PASS gets the latest time that is possible.
func (m frameInfo) captureOrder() int64 {
	if m.judged != nil && m.judged.Verdict == inspection.Pass {
		return int64(m.at.Taken)
	}
	return int64(m.at.Latest)
}

// NewestResult returns the result of the frame that a station captured last, whatever became of that frame: it may
// be lost, unjudged, or a copy of an earlier image. Simulated frames do not count. connected are the station's cameras.
// The error wraps inspection.ErrNotFound if the station has no result.
//
// An index by capture time would cost every commit another page (ADR 0011). So NewestResult compares the results that
// can be the newest: those that each camera delivered last, and the last frame of each connected session. That frame
// is found by its sequence number, so neither a clock that was set back nor a long backlog of old frames can hide it.
func (s *Store) NewestResult(
	ctx context.Context,
	line, station string,
	connected []inspection.CameraConn,
) (inspection.Result, error) {
	var newest capturedResult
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
			reads = append(reads, newest.compareWith(from, line, station, camera, recentPerCamera))
		}
		for _, c := range connected {
			last := c.Key
			last.Seq = math.MaxInt64
			const from = "results r WHERE r.id BETWEEN $1 AND $2 ORDER BY r.id DESC LIMIT 1"
			reads = append(reads, newest.compareWith(from, c.Key.ID(), last.ID()))
		}
		return reads.run(ctx, q)
	})
	if err != nil || newest.id == "" {
		err = cmp.Or(err, inspection.ErrNotFound)
		return inspection.Result{}, fmt.Errorf("store: newest result of %s/%s: %w", line, station, err)
	}
	return s.Get(ctx, newest.id)
}

// capturedResult is a result's place in the order of capture.
type capturedResult struct {
	id        inspection.ResultID
	taken     inspection.Instant
	n         int64 // the order of recording, which breaks a tie
	simulated bool
}

// compareWith is a read that replaces c by any newer result that a FROM clause selects.
func (c *capturedResult) compareWith(from string, args ...any) batchedRead {
	return SelectRows(func(r *capturedResult) []Column {
		return []Column{{"r.id", &r.id}, {"r.taken", &r.taken}, {"r.n", &r.n}, {"r.simulated", &r.simulated}}
	}, from, args...).then(func(found []capturedResult) {
		for _, r := range found {
			if !r.simulated && cmp.Or(cmp.Compare(r.taken, c.taken), cmp.Compare(r.n, c.n)) > 0 {
				*c = r
			}
		}
	})
}
