package camera

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (n *fakeNode) greetings() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.hellos)
}

func TestStreamFailsOverOnlyToNodeThatCanRecord(t *testing.T) {
	home := newNode(t, func(n *fakeNode) {
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			n.full.Store(true)
			full := &assayv1.InspectResponse_Welcome{Welcome: &assayv1.Welcome{CannotRecord: true}}
			return errors.Join(c.send(&assayv1.InspectResponse{Message: full}),
				c.answer(h.GetSeq(), inspection.Review, false))
		}
	})
	other := newNode(t, func(n *fakeNode) { n.away.Store(true) })
	s := connected(t, testStream(t, func(c *StreamConfig) { c.HomeRetry = time.Millisecond }, home.addr, other.addr))
	ticket := send(t, s, testFrame("a"))
	if o := verdict(t, ticket); o.Verdict != inspection.Review {
		t.Errorf("got %v, want the node's fallback", o.Verdict)
	}
	stays := func(asked *fakeNode, connects uint64) {
		t.Helper()
		before := asked.greetings()
		poll.UntilTrue(t, "the other node is asked twice",
			func() bool { return asked.greetings() >= before+2 || s.Stats().Connects > connects })
		if got := s.Stats().Connects; got != connects {
			t.Fatalf("the camera connected %d times, want %d", got, connects)
		}
	}
	stays(other, 1)
	other.away.Store(false)
	if o := settled(t, ticket); !o.Recorded {
		t.Errorf("got %+v, want the frame recorded by the other node", o)
	}
	stays(home, 2)
	home.away.Store(true)
	stays(home, 2)
	home.full.Store(false)
	stays(home, 2)
	home.away.Store(false)
	poll.UntilTrue(t, "the camera goes home", func() bool { return s.Stats().Connects == 3 })
}

func TestStreamStaysWhileOnlyDatabaseIsUnreachable(t *testing.T) {
	home := newNode(t, func(n *fakeNode) {
		n.away.Store(true)
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			return c.answer(h.GetSeq(), inspection.Review, len(n.deliveries()) > 3)
		}
	})
	other := newNode(t, nil)
	s := connected(t, testStream(t, nil, home.addr, other.addr))
	if o := settled(t, send(t, s, testFrame("a"))); !o.Recorded || other.greetings() != 0 {
		t.Errorf("got %+v and %d streams to the other node, want it recorded at home", o, other.greetings())
	}
}

func TestResendBackoffResetsWhenRecordingResumes(t *testing.T) {
	home := newNode(t, func(n *fakeNode) {
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			return c.answer(h.GetSeq(), inspection.Review, len(n.deliveries()) > 2)
		}
	})
	s := connected(t, testStream(t, func(c *StreamConfig) {
		c.ResendMin = time.Hour
		c.ResendMax = time.Hour
	}, home.addr))
	old := send(t, s, testFrame("a"))
	verdict(t, old)
	s.mu.Lock()
	s.cfg.ResendMin = time.Millisecond
	s.mu.Unlock()
	send(t, s, testFrame("b"))
	if o := settled(t, old); !o.Recorded {
		t.Errorf("got %+v, want it recorded", o)
	}
}

func TestStreamLeavesNodeOnlyForItsOwnRecipe(t *testing.T) {
	if testing.Short() {
		t.Skip("it may wait a second for the next search")
	}
	var otherIsReady atomic.Bool
	var homeIsCold atomic.Bool
	home := newNode(t, func(n *fakeNode) {
		n.cold = homeIsCold.Load
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			homeIsCold.Store(h.GetSeq() > 2)
			recipes := []*assayv1.RecipeSummary{{Name: "board", Ready: !homeIsCold.Load()}, {Name: "broken"}}
			welcome := &assayv1.InspectResponse_Welcome{Welcome: &assayv1.Welcome{Recipes: recipes}}
			return errors.Join(c.send(&assayv1.InspectResponse{Message: welcome}),
				c.answer(h.GetSeq(), inspection.Review, true))
		}
	})
	other := newNode(t, func(n *fakeNode) {
		n.cold = func() bool { return !otherIsReady.Load() }
	})
	s := connected(t, testStream(t, nil, home.addr, other.addr))
	settled(t, send(t, s, testFrame("a")))
	settled(t, send(t, s, testFrame("b")))
	s.mu.Lock()
	if s.link.cannotJudge.Load() {
		t.Error("another recipe that is broken drives the camera away")
	}
	s.mu.Unlock()
	settled(t, send(t, s, testFrame("c")))
	poll.UntilTrue(t, "the other node is asked", func() bool { return other.greetings() > 0 })
	otherIsReady.Store(true)
	poll.UntilTrue(t, "the camera moves", func() bool { return s.Stats().Connects == 2 })
	if o := settled(t, send(t, s, testFrame("d"))); o.Verdict != inspection.Pass {
		t.Errorf("got %+v, want the other node's PASS", o)
	}
}

func TestStreamLearnsPeersFromNodeThatIsNotReady(t *testing.T) {
	other := newNode(t, nil)
	home := newNode(t, func(n *fakeNode) {
		n.cold = func() bool { return true }
		n.peers = []string{other.addr}
	})
	s := testStream(t, func(c *StreamConfig) { c.ReadyWait = time.Hour }, home.addr)
	if settled(t, send(t, s, testFrame("a"))); len(other.deliveries()) != 1 {
		t.Error("the peer did not get the frame")
	}
}
