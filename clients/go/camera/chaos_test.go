package camera

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fakeStore is the store that all nodes in a test share. It keeps the recorded frames by sequence number.
type fakeStore struct {
	mu       sync.Mutex
	c        *rand.Rand
	images   map[uint64]string
	verdicts map[uint64]inspection.Verdict
	doubles  int  // doubles counts how often a sequence number was delivered again with a different image.
	calm     bool // disables fault injection
}

func (l *fakeStore) n(n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.calm {
		return n - 1
	}
	return l.c.IntN(n)
}

func (l *fakeStore) record(seq uint64, image string) inspection.Verdict {
	v := []inspection.Verdict{inspection.Pass, inspection.Review, inspection.Fail}[l.n(3)]
	l.mu.Lock()
	defer l.mu.Unlock()
	if known, ok := l.images[seq]; ok {
		if known != image {
			l.doubles++
		}
		return l.verdicts[seq]
	}
	l.images[seq] = image
	l.verdicts[seq] = v
	return v
}

// injectFaults makes a fake node misbehave at random. The node may answer a frame late, twice or never, or answer
// without storing the frame. It may also break the stream before or after storing the frame.
func (l *fakeStore) injectFaults(n *fakeNode) {
	n.credits = uint32(1 + l.n(4))
	n.budget = 20 * time.Millisecond
	n.hello = func(*assayv1.Hello) error {
		if l.n(8) == 0 {
			return status.Error(codes.Unavailable, "not now")
		}
		return nil
	}
	n.frame = func(c *call, h *assayv1.FrameHeader) error {
		d := n.deliveries()
		// The last delivery is the current frame, because the fake node handles frames one at a time.
		image := d[len(d)-1].image
		switch l.n(12) {
		case 0:
			return status.Error(codes.Unavailable, "broken before the record")
		case 1:
			l.record(h.Seq, image)
			return status.Error(codes.Unavailable, "broken after the record")
		case 2:
			return c.answer(h.Seq, inspection.Review, false)
		case 3:
			// Violate the protocol by answering PASS without storing the frame.
			return c.answer(h.Seq, inspection.Pass, false)
		case 4:
			return nil // no answer
		case 5:
			v := l.record(h.Seq, image)
			time.AfterFunc(time.Duration(l.n(20))*time.Millisecond, func() { _ = c.answer(h.Seq, v, true) })
			return nil
		case 6:
			v := l.record(h.Seq, image)
			return errors.Join(c.answer(h.Seq, v, true), c.answer(h.Seq, v, true))
		}
		return c.answer(h.Seq, l.record(h.Seq, image), true)
	}
}

// Whatever faults occur, each frame must get exactly one verdict by its deadline, allowing for scheduling delays. Each
// frame must also end up either stored with the correct key and image, or reported as dropped.
func TestEveryFrameHasOneOutcome(t *testing.T) {
	var all Stats
	for seed := range uint64(16) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			st := chaos(t, seed)
			all.Recorded += st.Recorded
			all.Dropped += st.Dropped
			all.FellBack += st.FellBack
			all.Sends += st.Sends
			all.Connects += st.Connects
		})
	}
	if all.Recorded < 100 || all.Dropped < 50 || all.FellBack < 50 || all.Sends < all.Recorded+50 || all.Connects < 50 {
		t.Errorf("the nodes were too tame to show anything: %+v", all)
	}
}

func chaos(t *testing.T, seed uint64) Stats {
	const frames = 60
	l := &fakeStore{
		c:        rand.New(rand.NewPCG(seed, 2)),
		images:   map[uint64]string{},
		verdicts: map[uint64]inspection.Verdict{},
	}
	home := newNode(t, l.injectFaults)
	other := newNode(t, l.injectFaults)
	s := testStream(t, func(c *StreamConfig) {
		c.Policy = Policy(l.n(3))
		c.MaxFrames = 1 + l.n(20)
		c.MaxBytes = int64(20 + l.n(200))
		c.Stall = 10 * time.Millisecond
		c.HomeRetry = time.Duration(5+l.n(20)) * time.Millisecond
	}, home.addr, other.addr)

	var freed atomic.Int64
	tickets := make([]*Ticket, frames)
	for i := range tickets {
		image := fmt.Sprint("image ", i+1)
		f := testFrame(image)
		f.Image.Data = inspection.NewBuffer(func() { freed.Add(1) }, []byte(image))
		f.Budget = time.Duration(1+l.n(30)) * time.Millisecond
		tickets[i] = send(t, s, f)
		f.Image.Data.Release()
		if l.n(3) == 0 {
			verdict(t, tickets[i])
		}
	}
	early := make([]Outcome, frames)
	for i, ticket := range tickets {
		early[i] = verdict(t, ticket)
	}
	l.mu.Lock()
	l.calm = true
	l.mu.Unlock()
	closeDrained(t, s)
	gone := map[uint64]bool{}
	announced := map[uint64]inspection.Verdict{}
	for _, n := range []*fakeNode{home, other} {
		as, ds := n.reports()
		for _, d := range ds {
			for seq := d.FirstSeq; seq <= d.LastSeq; seq++ {
				gone[seq] = true
			}
		}
		for _, a := range as {
			announced[a.Seq] = inspection.Verdict(a.Verdict)
		}
		if n.over > 0 {
			t.Errorf("%d frames were sent without a credit", n.over)
		}
	}
	for i, ticket := range tickets {
		o := settled(t, ticket)
		seq := uint64(i + 1)
		image, recorded := l.images[seq]
		switch {
		case o.Frame.Key.Seq != seq:
			t.Errorf("frame %d settled as %d", seq, o.Frame.Key.Seq)
		case o.Verdict != early[i].Verdict || o.FellBack != early[i].FellBack || o.Latency != early[i].Latency:
			t.Errorf("frame %d: the verdict changed from %+v to %+v", seq, early[i], o)
		case o.Recorded == o.Dropped || o.Dropped != gone[seq]:
			t.Errorf("frame %d: recorded %v, dropped %v, reported as dropped %v: want one of them",
				seq, o.Recorded, o.Dropped, gone[seq])
		case o.Recorded && (!recorded || image != fmt.Sprint("image ", seq)):
			t.Errorf("frame %d is recorded with %q, %v", seq, image, recorded)
		case o.Verdict == inspection.Pass && l.verdicts[seq] != inspection.Pass:
			t.Errorf("frame %d was passed, recorded is %s", seq, l.verdicts[seq])
		case o.Recorded && o.FellBack && (announced[seq] != o.Verdict || !o.Announced):
			t.Errorf("frame %d fell back to %s, announced is %s (%v)", seq, o.Verdict, announced[seq], o.Announced)
		}
	}
	if freed.Load() != frames || l.doubles > 0 {
		t.Errorf("%d of %d images given back, %d keys came with another image", freed.Load(), frames, l.doubles)
	}
	st := s.Stats()
	if st.Buffered != 0 || st.BufferedBytes != 0 || st.PendingReports != 0 || st.Frames != frames {
		t.Errorf("stats after Close: %+v", st)
	}
	return st
}

func TestReportQueue(t *testing.T) {
	ns := newReportQueue()
	drop := func(first, last uint64, reason string) *pendingReport {
		return ns.addGap(inspection.Gap{First: first, Last: last, Reason: reason}, &Ticket{})
	}
	told := func(seq uint64) *pendingReport {
		ticket := &Ticket{}
		ticket.outcome.Frame.Key.Seq = seq
		return ns.announce(ticket, inspection.Announcement{Verdict: inspection.Fail})
	}
	drop(1, 1, "A")
	drop(2, 2, "A")
	drop(3, 3, "B") // This drop starts a new report, because its reason differs.
	drop(5, 5, "B") // This drop starts a new report, because frame 4 was not dropped.
	first := ns.next()
	if first.gap.First != 1 || first.gap.Last != 2 {
		t.Errorf("first note is %+v, want 1 to 2", first.gap)
	}
	ns.next()
	ns.next()
	ns.requeueOlderThan(0) // Queue all sent reports again, as happens when the connection is lost.
	if got := ns.len(); got != 3 || len(ns.waiting) != 3 {
		t.Errorf("%d notes, %d waiting, want 3 to be sent again", got, len(ns.waiting))
	}
	drop(6, 6, "B") // The drop of frame 5 has already been reported, so frame 6 must get a report of its own.
	for n := ns.next(); n != nil; n = ns.next() {
		if n.gap.First == 5 && n.gap.Last != 5 {
			t.Errorf("a drop that was sent grew to %d", n.gap.Last)
		}
	}
	ns.acknowledge(&assayv1.Recorded{Dropped: []uint64{1, 3, 5, 6, 99}})
	if ns.len() != 0 {
		t.Errorf("%d notes left, want none", ns.len())
	}

	for seq := uint64(1); seq <= maxReportsInFlight+5; seq++ {
		told(seq)
	}
	sent := 0
	for ns.next() != nil {
		sent++
	}
	if sent != maxReportsInFlight {
		t.Errorf("%d notes on their way, want %d", sent, maxReportsInFlight)
	}
	if done := ns.acknowledge(&assayv1.Recorded{Announced: []uint64{1, 2, 1}}); len(done) != 2 {
		t.Errorf("%d announcements acknowledged, want 2", len(done))
	}
	var discarded *pendingReport
	for seq := uint64(1000); discarded == nil; seq++ {
		discarded = told(seq)
	}
	if ns.len() != maxReports || len(ns.open) != maxReports {
		t.Errorf("%d notes, %d open, want %d", ns.len(), len(ns.open), maxReports)
	}
	ns = newReportQueue()
	for seq := uint64(1); seq <= inspection.MaxGapFrames+1; seq++ {
		drop(seq, seq, "A")
	}
	if n := ns.next(); n.gap.Last != inspection.MaxGapFrames || ns.len() != 2 {
		t.Errorf("first drop ends at %d in %d notes, want %d in 2", n.gap.Last, ns.len(), inspection.MaxGapFrames)
	}
}
