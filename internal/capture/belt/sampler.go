package belt

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// maxInterval keeps the requests of a very slow belt coming, because they also tell the node that the camera works.
const maxInterval = 500 * time.Millisecond

// sampler picks the frames that are searched for parts. It picks one whenever a part can have moved by a third of its
// length, so the other frames need not even be decoded.
type sampler struct {
	hasPicked bool
	// previous and picked are the times of the last frame and of the last picked frame, and the next one is `due`.
	previous, picked, due time.Duration
}

func (s *sampler) picks(b *inspection.Belt, at time.Duration) bool {
	third := newGeometry(b).partLength / 3
	interval := time.Duration(min(third/b.MaxSpeed, maxInterval.Seconds()) * float64(time.Second))
	spacing := at - s.previous
	s.previous = at
	// Frames seldom come exactly when one is due. Keep the mean rate, but do not wait for a frame by which a part could
	// have moved half its length.
	isRestart := !s.hasPicked || spacing < 0
	if !isRestart && at < s.due && at+spacing-s.picked <= interval*3/2 {
		return false
	}
	if isRestart {
		s.due = at
	}
	s.due = min(max(s.due+interval, at+interval/2), at+interval)
	s.hasPicked = true
	s.picked = at
	return true
}
