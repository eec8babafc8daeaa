package images

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
)

// maxDeferral is how long writing an image may be postponed while frames are being inspected. It leaves half a second
// of datadir.MaxImageDelay for the write itself.
const maxDeferral = datadir.MaxImageDelay - 500*time.Millisecond

// overloadFrames is how many late frames within maxDeferral show that the node is overloaded. Fewer can follow from one
// slow run of a model, and writing their images at once costs little.
const overloadFrames = 10

// priority determines the order in which queued images are written. When the queue is full, the least important images
// are dropped first.
type priority int

const (
	// priorityEvidence is for the images of defects that await review, spot checks and challenge parts.
	priorityEvidence priority = iota
	// priorityStopped is for the other frames that did not pass, such as ejected parts and images that were too dark.
	priorityStopped
	priorityLate
	priorityOrdinary // priorityOrdinary is for the images of passed frames and simulated frames.
	numPriorities
)

func (p Pending) priority() priority {
	switch {
	case p.Simulated:
		return priorityOrdinary
	case p.SpotCheck, p.HasDefect:
		return priorityEvidence
	case p.Late:
		return priorityLate
	case p.Verdict == inspection.Pass:
		return priorityOrdinary
	}
	return priorityStopped
}

// queue holds the images that are not written yet. See docs/adr/0132.
type queue struct {
	limit      int64 // the capacity in bytes
	deferLimit int64 // deferLimit is the queue size, in bytes, above which writes are no longer postponed.

	ready    [numPriorities][]Pending
	deferred []deferredImage // deferred lists the images whose write is postponed, oldest first.
	// bytes is the total size of all queued images, including those that are being written.
	bytes   int64
	evicted []Pending // evicted lists the images that were dropped because the queue was full. Their Data is nil.
	// late contains the arrival times of the latest images with priorityLate, oldest first.
	late [overloadFrames]time.Time
}

// mayWait reports whether writing an image may be postponed. That is so for a passed frame, and for a late frame during
// an overload. A simulated frame never waits, because somebody may be watching it live while setting up a camera.
func (q *queue) mayWait(p Pending, now time.Time) bool {
	isOverloaded := now.Sub(q.late[0]) < maxDeferral
	return p.priority() == priorityOrdinary && !p.Simulated || p.priority() == priorityLate && isOverloaded
}

// deferredImage is an image whose write is postponed while frames are being inspected.
type deferredImage struct {
	Pending
	until time.Time
}

// add queues an image for writing, dropping less important images if the queue is full. It reports whether the caller
// must wake the writer goroutine.
func (q *queue) add(p Pending, now time.Time) (wake bool) {
	if p.priority() == priorityLate {
		copy(q.late[:], q.late[1:])
		q.late[overloadFrames-1] = now
	}
	size := int64(p.Data.Len())
	// Postponed writes can occupy up to deferLimit bytes, and must not crowd out a very large image. So up to that
	// level, the queue accepts an image of any size.
	space := func() bool { return q.bytes <= q.deferLimit || q.bytes+size <= q.limit }
	for !space() && len(q.deferred) > 0 {
		q.undefer(0)
	}
	for lower := priorityOrdinary; lower > p.priority(); lower-- {
		for !space() && len(q.ready[lower]) > 0 {
			q.drop(q.ready[lower][0])
			q.ready[lower] = q.ready[lower][1:]
		}
	}
	if !space() {
		p.Data = nil
		q.evicted = append(q.evicted, p)
		return true
	}
	p.Data = p.Data.Ref()
	q.bytes += size
	if !q.mayWait(p, now) {
		q.ready[p.priority()] = append(q.ready[p.priority()], p)
		return true
	}
	q.deferred = append(q.deferred, deferredImage{p, now.Add(maxDeferral)})
	return len(q.deferred) == 1 || q.bytes > q.deferLimit
}

// needsExtraWriter reports whether the queue has gone on growing although the writer has stopped compressing, which it
// does at a third of the capacity.
func (q *queue) needsExtraWriter() bool { return q.bytes > q.limit*3/8 }

func (q *queue) drop(p Pending) {
	q.bytes -= int64(p.Data.Len())
	p.Data.Release()
	p.Data = nil
	q.evicted = append(q.evicted, p)
}

// undefer moves q.deferred[at] to the images that are ready to be written.
func (q *queue) undefer(at int) {
	p := q.deferred[at].Pending
	q.ready[p.priority()] = append(q.ready[p.priority()], p)
	// Remove the element by shifting the older ones up. Usually the index is 0, so nothing is copied.
	copy(q.deferred[1:], q.deferred[:at])
	q.deferred[0] = deferredImage{}
	q.deferred = q.deferred[1:]
}

// hurry stops postponing the write of a result's image. It reports whether that write had been postponed.
func (q *queue) hurry(id inspection.ResultID) bool {
	at := slices.IndexFunc(q.deferred, func(d deferredImage) bool { return d.ID == id })
	if at >= 0 {
		q.undefer(at)
	}
	return at >= 0
}

// take returns the next image to write, and the images evicted since the last call. While busy is true, deferred images
// stay queued until they are due or q.deferLimit is exceeded. After writing p, the caller must subtract its size from
// q.bytes.
func (q *queue) take(busy bool, now time.Time) (p Pending, ok bool, evicted []Pending) {
	evicted = q.evicted
	q.evicted = nil
	if len(q.deferred) > 0 && (!busy || q.bytes > q.deferLimit || !now.Before(q.deferred[0].until)) {
		q.undefer(0)
	}
	for i, images := range q.ready {
		if len(images) > 0 {
			q.ready[i] = images[1:]
			return images[0], true, evicted
		}
	}
	return Pending{}, false, evicted
}
