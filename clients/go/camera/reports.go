package camera

import (
	"time"

	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// maxReports bounds the announcements and drops that are kept until a node has them; the oldest are discarded
	// first.
	maxReports = 1 << 16
	// maxReportsInFlight is how many may be in flight, so that the node goes on reading frames.
	maxReportsInFlight = 32
	// reportRetry is when a note that was not acknowledged is sent again.
	reportRetry = 5 * time.Second
)

// pendingReport is something to be recorded beside the frames: exactly one of announced and drop is set.
type pendingReport struct {
	announced *assayv1.Announced
	drop      *inspection.Drop
	ticket    *Ticket // of announced
	sent      time.Time
}

// request makes the message for a node. The caller holds the stream's mu.
func (n *pendingReport) request() *assayv1.InspectRequest {
	if n.announced != nil {
		return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Announced{Announced: pb.CloneOf(n.announced)}}
	}
	return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Dropped{Dropped: proto.FromDrop(*n.drop)}}
}

// reportQueue keeps them in order until each is acknowledged. The caller holds the stream's mu.
type reportQueue struct {
	waiting   []*pendingReport
	announced map[uint64]*pendingReport // sent, by seq
	drops     map[uint64]*pendingReport // sent, by first seq
	lastDrop  *pendingReport            // the last drop, nil where it was discarded
	open      map[uint64]*pendingReport // every announcement that is not acknowledged, by seq
}

func newReportQueue() reportQueue {
	return reportQueue{
		announced: map[uint64]*pendingReport{},
		drops:     map[uint64]*pendingReport{},
		open:      map[uint64]*pendingReport{},
	}
}

func (ns *reportQueue) len() int {
	return len(ns.waiting) + len(ns.announced) + len(ns.drops)
}

// announce adds what the camera told the gate, and drop frames that it gave up. Both return the note that had to be
// discarded for it, or nil.
func (ns *reportQueue) announce(t *Ticket, a inspection.Announcement) *pendingReport {
	seq := t.outcome.Frame.Key.Seq
	n := &pendingReport{announced: proto.FromAnnounced(seq, a, t.outcome.Frame.Simulated), ticket: t}
	ns.open[seq] = n
	ns.waiting = append(ns.waiting, n)
	return ns.discard()
}

func (ns *reportQueue) drop(d inspection.Drop) *pendingReport {
	// Only a drop that never was in flight may grow: an acknowledgement names it by its first frame alone.
	if last := ns.lastDrop; last != nil && last.sent.IsZero() && canMergeDrops(d, *last.drop) {
		last.drop.Last = d.Last
		return nil
	}
	ns.lastDrop = &pendingReport{drop: &d}
	ns.waiting = append(ns.waiting, ns.lastDrop)
	return ns.discard()
}

// canMergeDrops reports whether one drop can say what two say.
func canMergeDrops(next, last inspection.Drop) bool {
	return next.First == last.Last+1 && next.Last-last.First < inspection.MaxDrop && next.Reason == last.Reason &&
		next.Detail == last.Detail &&
		next.Simulated == last.Simulated &&
		next.Serial == last.Serial &&
		next.RunID == last.RunID &&
		next.Recipe == last.Recipe
}

func (ns *reportQueue) discard() *pendingReport {
	if ns.len() <= maxReports {
		return nil
	}
	n := ns.waiting[0]
	ns.waiting = ns.waiting[1:]
	if n.announced != nil {
		delete(ns.open, n.announced.Seq)
	}
	if n == ns.lastDrop {
		ns.lastDrop = nil
	}
	return n
}

// next returns the note to send now, or nil.
func (ns *reportQueue) next() *pendingReport {
	if len(ns.waiting) == 0 || len(ns.announced)+len(ns.drops) >= maxReportsInFlight {
		return nil
	}
	n := ns.waiting[0]
	ns.waiting = ns.waiting[1:]
	n.sent = time.Now()
	if n.announced != nil {
		ns.announced[n.announced.Seq] = n
	} else {
		ns.drops[n.drop.First] = n
	}
	return n
}

// acknowledge forgets what is on a node's disk and returns the announcements among it.
func (ns *reportQueue) acknowledge(r *assayv1.Recorded) []*pendingReport {
	var done []*pendingReport
	for _, seq := range r.GetAnnounced() {
		if n := ns.announced[seq]; n != nil {
			delete(ns.announced, seq)
			delete(ns.open, seq)
			done = append(done, n)
		}
	}
	for _, first := range r.GetDropped() {
		delete(ns.drops, first)
	}
	return done
}

// requeueOlderThan puts what was sent and not acknowledged for that long back in front.
func (ns *reportQueue) requeueOlderThan(after time.Duration) {
	var back []*pendingReport
	for _, sent := range [...]map[uint64]*pendingReport{ns.announced, ns.drops} {
		for id, n := range sent {
			if time.Since(n.sent) >= after {
				delete(sent, id)
				back = append(back, n)
			}
		}
	}
	ns.waiting = append(back, ns.waiting...)
}
