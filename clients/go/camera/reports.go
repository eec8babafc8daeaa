package camera

import (
	"slices"
	"time"

	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// maxReports limits the number of unacknowledged reports. The oldest are discarded first.
	maxReports = 1 << 16
	// maxReportsInFlight limits how many reports may await a node's acknowledgement at once. Too many reports would
	// keep the node from reading frames.
	maxReportsInFlight = 32
	// reportRetry is the time after which an unacknowledged report is sent again.
	reportRetry = 5 * time.Second
)

// pendingReport is a report from the camera that no node has recorded yet. It contains the verdict that the line
// acted on (announced), a gap, or an unobserved period.
type pendingReport struct {
	announced *assayv1.Announced
	gap       *inspection.Gap
	period    *inspection.UnobservedPeriod
	id        uint64 // id identifies the report of a period.
	// ticket belongs to the frame whose verdict is being announced. It is nil in a report of dropped frames.
	ticket *Ticket
	// dropped belongs to the last frame of a gap.
	dropped *Ticket
	takenAt time.Time // earliest possible capture time of the report's first frame
	sent    time.Time
}

// request builds the message that carries the report to a node. The caller must hold Stream.mu.
func (report *pendingReport) request(startedAt time.Time) *assayv1.InspectRequest {
	now := time.Now()
	if report.period != nil {
		m := proto.FromUnobserved(*report.period, now)
		m.Report = report.id
		return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Unobserved{Unobserved: m}}
	}
	age := durationpb.New(max(now.Sub(report.takenAt), time.Nanosecond))
	if report.announced != nil {
		m := pb.CloneOf(report.announced)
		m.Age = age
		m.Sent = sendTime(startedAt, now)
		return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Announced{Announced: m}}
	}
	m := proto.FromGap(*report.gap)
	m.Header = proto.FromFrame(report.dropped.outcome.Frame)
	m.Header.Age = durationpb.New(max(now.Sub(report.dropped.seenAt), time.Nanosecond))
	m.Age = age
	m.Sent = sendTime(startedAt, now)
	return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Dropped{Dropped: m}}
}

// reportQueue keeps the camera's reports of verdicts and dropped frames until a node acknowledges them. It is guarded
// by Stream.mu.
type reportQueue struct {
	waiting []*pendingReport
	// announced contains the reports of verdicts that were sent but not yet acknowledged. The key is the frame's
	// sequence number.
	announced map[uint64]*pendingReport
	// gaps contains the reports of dropped frames that were sent but not yet acknowledged. The key is the first dropped
	// frame's sequence number.
	gaps map[uint64]*pendingReport
	// periods contains the reports of unobserved periods that were sent but not yet acknowledged, by their IDs.
	periods map[uint64]*pendingReport
	// lastGap is the most recent report of dropped frames. It is nil if that report was evicted from the queue.
	lastGap *pendingReport
	// open contains every unacknowledged verdict report, sent or not, keyed by the frame's sequence number.
	open map[uint64]*pendingReport
}

func newReportQueue() reportQueue {
	return reportQueue{
		announced: map[uint64]*pendingReport{},
		gaps:      map[uint64]*pendingReport{},
		periods:   map[uint64]*pendingReport{},
		open:      map[uint64]*pendingReport{},
	}
}

func (q *reportQueue) len() int {
	return len(q.waiting) + q.inFlight()
}

func (q *reportQueue) inFlight() int { return len(q.announced) + len(q.gaps) + len(q.periods) }

// addUnobserved queues a report of a period. It replaces a report of that period which is still waiting, so that an
// outage of any length takes one entry. It returns an evicted report, like announce.
func (q *reportQueue) addUnobserved(id uint64, p inspection.UnobservedPeriod) *pendingReport {
	for _, waiting := range slices.Backward(q.waiting) {
		if waiting.period != nil && waiting.period.Key == p.Key {
			*waiting = pendingReport{period: &p, id: id}
			return nil
		}
	}
	q.waiting = append(q.waiting, &pendingReport{period: &p, id: id})
	return q.evictOldest()
}

// announce queues a report of the verdict that the production line acted on. If the queue is full, announce evicts and
// returns the oldest waiting report. Otherwise it returns nil.
func (q *reportQueue) announce(t *Ticket, a inspection.Announcement) *pendingReport {
	seq := t.outcome.Frame.Key.Seq
	report := &pendingReport{
		announced: proto.FromAnnounced(seq, a, t.outcome.Frame.Simulated),
		ticket:    t,
		takenAt:   t.takenAt,
	}
	q.open[seq] = report
	q.waiting = append(q.waiting, report)
	return q.evictOldest()
}

func (q *reportQueue) addGap(g inspection.Gap, t *Ticket) *pendingReport {
	// Try to extend the previous report instead of adding a new one. A report that has been sent must not grow, because
	// the node's acknowledgement would then seem to cover the added frames.
	if last := q.lastGap; last != nil && last.sent.IsZero() && canMergeGaps(g, *last.gap) {
		last.gap.Last = g.Last
		last.dropped = t
		return nil
	}
	q.lastGap = &pendingReport{gap: &g, dropped: t, takenAt: t.takenAt}
	q.waiting = append(q.waiting, q.lastGap)
	return q.evictOldest()
}

// canMergeGaps reports whether two ranges of dropped frames fit in one report. The range `next` must directly follow
// `last` and have the same metadata. A lost part needs a record of its own.
func canMergeGaps(next, last inspection.Gap) bool {
	follows := next.First == last.Last+1 && next.Last-last.First < inspection.MaxGapFrames
	return follows && !next.IsPart && !last.IsPart && next.Reason == last.Reason && next.Detail == last.Detail &&
		next.Frame(0) == last.Frame(0)
}

func (q *reportQueue) evictOldest() *pendingReport {
	if q.len() <= maxReports {
		return nil
	}
	report := q.waiting[0]
	q.waiting = q.waiting[1:]
	if report.announced != nil {
		delete(q.open, report.announced.Seq)
	}
	if report == q.lastGap {
		q.lastGap = nil
	}
	return report
}

// next returns the report to send now, or nil.
func (q *reportQueue) next() *pendingReport {
	if len(q.waiting) == 0 || q.inFlight() >= maxReportsInFlight {
		return nil
	}
	report := q.waiting[0]
	q.waiting = q.waiting[1:]
	report.sent = time.Now()
	switch {
	case report.announced != nil:
		q.announced[report.announced.Seq] = report
	case report.period != nil:
		q.periods[report.id] = report
	default:
		q.gaps[report.gap.First] = report
	}
	return report
}

// acknowledge removes the reports that r confirms as recorded. It returns the removed verdict reports (not the gap
// reports), so that the caller can finish their frames.
func (q *reportQueue) acknowledge(r *assayv1.Recorded) []*pendingReport {
	var done []*pendingReport
	for _, seq := range r.GetAnnounced() {
		if report := q.announced[seq]; report != nil {
			delete(q.announced, seq)
			delete(q.open, seq)
			done = append(done, report)
		}
	}
	for _, first := range r.GetDropped() {
		delete(q.gaps, first)
	}
	for _, id := range r.GetUnobserved() {
		delete(q.periods, id)
	}
	return done
}

// requeueOlderThan schedules a resend of every report that has waited at least the given time for an acknowledgement.
// These reports go to the front of the queue.
func (q *reportQueue) requeueOlderThan(after time.Duration) {
	var back []*pendingReport
	for _, sent := range [...]map[uint64]*pendingReport{q.announced, q.gaps, q.periods} {
		for id, report := range sent {
			if time.Since(report.sent) >= after {
				delete(sent, id)
				back = append(back, report)
			}
		}
	}
	q.waiting = append(back, q.waiting...)
}
