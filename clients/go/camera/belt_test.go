package camera

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestRequestsForBoxesLeaveCreditsForPartsAndAreNotRepeated(t *testing.T) {
	arrived := make(chan struct{}, 8)
	var hasFailed atomic.Bool
	n := newNode(t, func(n *fakeNode) {
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			switch {
			case h.GetView() == "part" && hasFailed.CompareAndSwap(false, true):
				return errors.New("the node fails")
			case h.GetView() == "part":
				return c.answer(h.GetSeq(), inspection.Pass, true)
			case !hasFailed.Load():
				arrived <- struct{}{}
				return nil
			}
			boxes := &assayv1.Boxes{Seq: h.GetSeq(), Violation: "too dark"}
			return c.send(&assayv1.InspectResponse{Message: &assayv1.InspectResponse_Boxes{Boxes: boxes}})
		}
	})
	s := connected(t, testStream(t, nil, n.addr))
	answers := make(chan string)
	for range n.credits {
		go func() {
			found, _ := s.FindParts(t.Context(), testFrame("small"))
			answers <- found.Violation
		}()
	}
	<-arrived
	<-arrived
	part := testFrame("window")
	part.View = "part"
	if o := settled(t, send(t, s, part)); !o.Recorded {
		t.Errorf("the part was not recorded: %+v", o)
	}
	answered := 0
	for range n.credits {
		if <-answers == "too dark" {
			answered++
		}
	}
	// Two requests were lost with the first connection, on which the part had overtaken the other two.
	if got := len(n.deliveries()); answered != 2 || got != 6 {
		t.Errorf("%d requests were answered, and the node got %d frames, want 2 and 6", answered, got)
	}
}

func TestFramesBeforeTheFirstNodeAreNoPartsOfABelt(t *testing.T) {
	var isUp atomic.Bool
	n := newNode(t, func(n *fakeNode) {
		n.belt = &assayv1.Belt{MaxSpeed: 1}
		n.hello = func(*assayv1.Hello) error {
			if !isUp.Load() {
				return errors.New("not yet")
			}
			return nil
		}
	})
	s := testStream(t, func(c *StreamConfig) { c.FreeRunning = true }, n.addr)
	ticket := send(t, s, testFrame("whole"))
	isUp.Store(true)
	if o := settled(t, ticket); !errors.Is(o.Err, errNoPart) {
		t.Errorf("got the outcome %+v, want errNoPart", o)
	}
	if name, b := s.Belt(""); name != "board" || b == nil {
		t.Errorf("got the belt %v of %q", b, name)
	}
	p := inspection.UnobservedPeriod{From: time.Now(), Reason: inspection.UnobservedImage}
	p.Key.Seq = s.ReportUnobserved(p)
	p.Duration = time.Minute
	s.ReportUnobserved(p)
	closeDrained(t, s)

	announced, dropped := n.reports()
	if len(n.deliveries())+len(announced)+len(dropped) > 0 {
		t.Error("the whole frame has reached the node")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	first, last := n.periods[0], n.periods[len(n.periods)-1]
	if first.GetReason() != "NO_ANSWER" || last.GetNumber() != 2 || last.GetDuration().AsDuration() != time.Minute {
		t.Errorf("got the periods %v", n.periods)
	}
}
