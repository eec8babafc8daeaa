package camera

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestFrameIsAnsweredAndRecorded(t *testing.T) {
	node := newNode(t, nil)
	s := connected(t, testStream(t, nil, node.addr))
	encoder := int64(7)
	f := testFrame("bytes")
	f.View = "top"
	f.Reference = "ref"
	f.Serial = "SN1"
	f.Lot = "L1"
	f.Encoder = &encoder
	f.Simulated = true
	o := settled(t, send(t, s, f))
	if o.Verdict != inspection.Pass || o.Source != inspection.SourceModel || !o.Recorded || o.FellBack || o.Dropped ||
		o.Err != nil || o.Sends != 1 {
		t.Errorf("outcome %+v, want a recorded PASS of the model, sent once", o)
	}
	key := inspection.FrameKey{Line: "line", Station: "station", Camera: "camera", Session: s.Session(), Seq: 1}
	if o.Frame.Key != key || o.Frame.Image.Data != nil {
		t.Errorf("outcome of frame %+v, want the stream's key and no image", o.Frame)
	}
	closeDrained(t, s)
	hello := node.hellos[0]
	got := node.deliveries()[0]
	if hello.Line != "line" || hello.Station != "station" || hello.Camera != "camera" || hello.Session != s.Session() ||
		hello.Recipe != "board" {
		t.Errorf("hello %v", hello)
	}
	h := got.header
	if got.image != "bytes" || h.Seq != 1 || h.Attempt != 1 || h.View != "top" || h.Reference != "ref" ||
		h.Serial != "SN1" || h.Lot != "L1" || h.GetEncoder() != 7 || !h.Simulated ||
		h.Format != assayv1.ImageFormat_IMAGE_FORMAT_PNG {
		t.Errorf("delivered %v with %q", h, got.image)
	}
	if b := h.Budget.AsDuration(); b <= 0 || b >= testBudget {
		t.Errorf("budget %v on the wire, want what was left of %v", b, testBudget)
	}
	if node.ends != 1 {
		t.Errorf("%d streams were ended in order, want 1", node.ends)
	}
}

func TestLostConnectionSendsAgainUnderTheSameKey(t *testing.T) {
	var broken atomic.Int32
	node := newNode(t, func(n *fakeNode) {
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			if h.Seq == 2 && broken.Add(1) <= 2 {
				return status.Error(codes.Unavailable, "going down")
			}
			return c.answer(h.Seq, inspection.Pass, true)
		}
	})
	s := connected(t, testStream(t, nil, node.addr))
	settled(t, send(t, s, testFrame("one")))
	o := settled(t, send(t, s, testFrame("two")))
	if o.Verdict != inspection.Pass || o.Sends != 3 {
		t.Errorf("outcome %+v, want PASS at the third delivery", o)
	}
	closeDrained(t, s)
	var attempts []uint32
	for _, d := range node.deliveries() {
		if d.header.Seq == 2 {
			attempts = append(attempts, d.header.Attempt)
			if d.image != "two" {
				t.Errorf("delivery %d carries %q", d.header.Attempt, d.image)
			}
		}
	}
	if fmt.Sprint(attempts) != "[1 2 3]" {
		t.Errorf("attempts %v, want 1 2 3", attempts)
	}
	for _, h := range node.hellos {
		if h.Session != s.Session() {
			t.Errorf("session %s after a reconnect, want %s", h.Session, s.Session())
		}
	}
}

// A frame that is answered but not recorded must be resent, and its first verdict must stand. If the node finally
// records a milder verdict, such as PASS after FAIL, the client must tell the node which verdict it acted on.
func TestNotRecordedIsSentAgain(t *testing.T) {
	for name, c := range map[string]struct {
		first, then inspection.Verdict
		announced   bool
	}{
		"milder record":  {inspection.Fail, inspection.Pass, true},
		"same record":    {inspection.Review, inspection.Review, false},
		"careful record": {inspection.Review, inspection.Fail, false},
	} {
		t.Run(name, func(t *testing.T) {
			var n atomic.Int32
			node := newNode(t, func(node *fakeNode) {
				node.frame = func(call *call, h *assayv1.FrameHeader) error {
					if n.Add(1) <= 3 {
						return call.answer(h.Seq, c.first, false)
					}
					return call.answer(h.Seq, c.then, true)
				}
			})
			s := connected(t, testStream(t, nil, node.addr))
			o := settled(t, send(t, s, testFrame("a")))
			if o.Verdict != c.first || o.FellBack || !o.Recorded || o.Sends != 4 || o.Answer.Verdict != c.then ||
				o.Announced != c.announced {
				t.Errorf("outcome %+v with answer %+v", o, o.Answer)
			}
			closeDrained(t, s)
			for _, d := range node.deliveries() {
				if d.header.Attempt != 1 {
					t.Errorf("attempt %d: an answer came every time, want 1", d.header.Attempt)
				}
			}
			for _, d := range node.deliveries()[1:] {
				if d.header.Budget != nil {
					t.Errorf("budget %v: the ejector had its verdict, want the recipe's", d.header.Budget.AsDuration())
				}
			}
			announced, _ := node.reports()
			if got := len(announced) == 1 && announced[0].Verdict == assayv1.Verdict(c.first); got != c.announced {
				t.Errorf("announced %v, want it %v", announced, c.announced)
			}
		})
	}
}

func TestUnrecordedPassGetsFallback(t *testing.T) {
	var n atomic.Int32
	node := newNode(t, func(node *fakeNode) {
		node.frame = func(c *call, h *assayv1.FrameHeader) error { return c.answer(h.Seq, inspection.Pass, n.Add(1) > 1) }
	})
	s := connected(t, testStream(t, nil, node.addr))
	o := settled(t, send(t, s, testFrame("a")))
	if o.Verdict != inspection.Review || !o.FellBack || !o.Recorded || !o.Announced {
		t.Errorf("outcome %+v, want the camera's REVIEW, announced", o)
	}
}

func TestStreamFallsBackAtDeadline(t *testing.T) {
	answer := make(chan struct{})
	node := newNode(t, func(n *fakeNode) {
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			<-answer
			return c.answer(h.Seq, inspection.Pass, true)
		}
	})
	s := connected(t, testStream(t, nil, node.addr))
	f := testFrame("a")
	f.Budget = 30 * time.Millisecond
	f.Simulated = true
	ticket := send(t, s, f)
	o := verdict(t, ticket)
	if o.Verdict != inspection.Review || o.Source != inspection.SourceCamera || o.Reason != inspection.ReasonDeadline ||
		!o.FellBack || o.Answer != nil {
		t.Errorf("outcome %+v, want the recipe's REVIEW by the camera", o)
	}
	if o.Latency < f.Budget {
		t.Errorf("fell back after %v, before the deadline at %v", o.Latency, f.Budget)
	}
	close(answer)
	o = settled(t, ticket)
	if o.Verdict != inspection.Review || !o.FellBack || !o.Recorded || !o.Announced ||
		o.Answer.Verdict != inspection.Pass {
		t.Errorf("outcome %+v, want REVIEW still, recorded and announced, with the late PASS beside it", o)
	}
	announced, _ := node.reports()
	if len(announced) != 1 || announced[0].Seq != 1 || announced[0].Verdict != assayv1.Verdict_VERDICT_REVIEW ||
		announced[0].Reason != "DEADLINE" || !announced[0].Simulated {
		t.Errorf("announced %v, want REVIEW of the simulated frame 1", announced)
	}
	if st := s.Stats(); st.FellBack != 1 || st.Recorded != 1 || st.Buffered != 0 || st.BufferedBytes != 0 {
		t.Errorf("stats %+v", st)
	}
}

func TestStreamBuffersUntilANodeIsUp(t *testing.T) {
	node := newNode(t, nil)
	node.stop()
	s := testStream(t, func(c *StreamConfig) {
		c.Budget = 20 * time.Millisecond
		c.Fallback = inspection.Fail
	}, node.addr)
	ticket := send(t, s, testFrame("a"))
	if o := verdict(t, ticket); o.Verdict != inspection.Fail || !o.FellBack {
		t.Errorf("outcome %+v, want the configured FAIL", o)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := s.Connect(ctx); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), node.addr) {
		t.Errorf("Connect: %v, want a time-out that names the node", err)
	}
	node.start(t, node.addr)
	if o := settled(t, ticket); o.Verdict != inspection.Fail || !o.Recorded || !o.Announced {
		t.Errorf("outcome %+v, want FAIL, recorded and announced", o)
	}
	if d := node.deliveries(); len(d) != 1 || d[0].header.Budget != nil || d[0].header.Attempt != 1 {
		t.Errorf("deliveries %v, want one, the first attempt, with the recipe's budget", d)
	}
}

func TestCreditsAreNeverExceeded(t *testing.T) {
	node := newNode(t, func(n *fakeNode) {
		n.credits = 2
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			go func() { // Answer after varying delays, so that the answers arrive out of order.
				time.AfterFunc(time.Duration(h.Seq%3)*time.Millisecond,
					func() { _ = c.answer(h.Seq, inspection.Pass, true) })
			}()
			if h.Seq == 20 {
				c.mu.Lock()
				c.may++
				c.mu.Unlock()
				return c.send(
					&assayv1.InspectResponse{
						Message: &assayv1.InspectResponse_Credit{Credit: &assayv1.Credit{Frames: 1}},
					},
				)
			}
			return nil
		}
	})
	s := connected(t, testStream(t, nil, node.addr))
	var tickets []*Ticket
	for i := range 60 {
		tickets = append(tickets, send(t, s, testFrame(fmt.Sprint("image ", i))))
	}
	for i, ticket := range tickets {
		if o := settled(t, ticket); o.Verdict != inspection.Pass || o.Frame.Key.Seq != uint64(i+1) {
			t.Errorf("frame %d: outcome %+v", i+1, o)
		}
	}
	closeDrained(t, s)
	if node.over != 0 || len(node.deliveries()) != 60 {
		t.Errorf("%d frames without a credit in %d deliveries, want none in 60", node.over, len(node.deliveries()))
	}
}

// fullStream returns a stream whose buffer has room for only two frames. The stream's node sends no answers until letGo
// is called.
func fullStream(t *testing.T, policy Policy, bytes int64) (s *Stream, node *fakeNode, letGo func()) {
	t.Helper()
	proceed := make(chan struct{})
	node = newNode(t, func(n *fakeNode) {
		n.credits = 1
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			<-proceed
			return c.answer(h.Seq, inspection.Pass, true)
		}
	})
	s = connected(t, testStream(t, func(c *StreamConfig) {
		c.Policy = policy
		c.MaxFrames = 2
		c.MaxBytes = bytes
	}, node.addr))
	letGo = sync.OnceFunc(func() { close(proceed) })
	t.Cleanup(letGo)
	return s, node, letGo
}

func TestBlockPolicyWaitsForSpace(t *testing.T) {
	s, _, letGo := fullStream(t, Block, 1000)
	first := send(t, s, testFrame("a"))
	send(t, s, testFrame("b"))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := s.Send(ctx, testFrame("c")); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Send to a full stream: %v, want ctx's error", err)
	}
	letGo()
	third := send(t, s, testFrame("c"))
	if o := settled(t, third); o.Verdict != inspection.Pass || o.Frame.Key.Seq != 3 {
		t.Errorf("outcome %+v, want PASS of frame 3: a Send that gave up takes no number", o)
	}
	settled(t, first)
}

func TestDropNewest(t *testing.T) {
	s, node, letGo := fullStream(t, DropNewest, 1000)
	tickets := []*Ticket{send(t, s, testFrame("a")), send(t, s, testFrame("b"))}
	for range 3 {
		o := settled(t, send(t, s, testFrame("c")))
		if !o.Dropped || !errors.Is(o.Err, inspection.ErrOverloaded) || o.Verdict != inspection.Review || !o.FellBack ||
			o.Reason != inspection.ReasonOverloaded {
			t.Errorf("outcome %+v, want dropped with the fallback REVIEW", o)
		}
	}
	letGo()
	for _, ticket := range tickets {
		if o := settled(t, ticket); !o.Recorded || o.Dropped {
			t.Errorf("outcome %+v, want recorded", o)
		}
	}
	closeDrained(t, s)
	announced, dropped := node.reports()
	next := uint64(3) // Check that frames 3 to 5 were reported as dropped, whether in one message or in several.
	for _, d := range dropped {
		if d.FirstSeq != next || d.Reason != reasonNewest {
			break
		}
		next = d.LastSeq + 1
	}
	if next != 6 {
		t.Errorf("dropped %v, want 3 to 5", dropped)
	}
	if len(announced) != 3 || announced[0].Verdict != assayv1.Verdict_VERDICT_REVIEW {
		t.Errorf("announced %v, want the fallback REVIEW of 3 frames: the ejector was told so", announced)
	}
}

func TestDropOldest(t *testing.T) {
	s, node, letGo := fullStream(t, DropOldest, 1000)
	onTheWay := send(t, s, testFrame("a"))
	poll.UntilTrue(t, "frame 1 on its way", func() bool { return len(node.deliveries()) == 1 })
	waiting := send(t, s, testFrame("b"))
	third := send(t, s, testFrame("c"))
	if o := settled(t, waiting); !o.Dropped || o.Frame.Key.Seq != 2 {
		t.Errorf("outcome %+v, want frame 2 dropped: frame 1 is on its way", o)
	}
	letGo()
	for _, ticket := range []*Ticket{onTheWay, third} {
		if o := settled(t, ticket); !o.Recorded || o.Dropped {
			t.Errorf("outcome %+v, want recorded", o)
		}
	}
	closeDrained(t, s)
	if _, dropped := node.reports(); len(dropped) != 1 || dropped[0].FirstSeq != 2 || dropped[0].LastSeq != 2 ||
		dropped[0].Reason != reasonOldest {
		t.Errorf("dropped %v, want frame 2", dropped)
	}
}

func TestDropOldestInFlight(t *testing.T) {
	s, node, letGo := fullStream(t, DropOldest, 4)
	first := send(t, s, testFrame("aaa"))
	poll.UntilTrue(t, "frame 1 on its way", func() bool { return len(node.deliveries()) == 1 })
	second := send(t, s, testFrame("bbb")) // The buffer has no room for both frames, so the first one is dropped.
	if o := settled(t, first); !o.Dropped {
		t.Errorf("outcome %+v, want dropped", o)
	}
	// Let the node answer the first frame, which the client has already dropped. The answer only frees the client to
	// send the second frame.
	letGo()
	if o := settled(t, second); !o.Recorded {
		t.Errorf("outcome %+v, want recorded", o)
	}
	closeDrained(t, s)
	if node.over != 0 {
		t.Errorf("%d frames were sent without a credit", node.over)
	}
}

func TestStreamDropsOversizedFrames(t *testing.T) {
	node := newNode(t, func(n *fakeNode) { n.limit = 1000 })
	s := connected(t, testStream(t, func(c *StreamConfig) { c.MaxBytes = 5000 }, node.addr))
	for name, size := range map[string]int{"for the node": 1000, "for the stream": 5001} {
		o := settled(t, send(t, s, testFrame(strings.Repeat("x", size))))
		if !o.Dropped || !errors.Is(o.Err, inspection.ErrImageTooLarge) || o.Reason != inspection.ReasonImageTooLarge ||
			o.Verdict != inspection.Undetermined {
			t.Errorf("%s: outcome %+v, want dropped as too large, UNDETERMINED whatever the fallback", name, o)
		}
	}
	if o := settled(t, send(t, s, testFrame(strings.Repeat("x", 900)))); !o.Recorded {
		t.Errorf("outcome %+v, want recorded", o)
	}
	closeDrained(t, s)
	if _, dropped := node.reports(); len(dropped) == 0 || len(node.deliveries()) != 1 {
		t.Errorf("dropped %v, delivered %d, want the gap reported and one frame sent", dropped, len(node.deliveries()))
	}
}

func TestStreamRejectsInvalidFrames(t *testing.T) {
	node := newNode(t, func(n *fakeNode) {
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			return c.answerWith(inspection.Answer{
				Key:       inspection.FrameKey{Seq: h.Seq},
				Effective: inspection.EffectiveVerdict{Source: inspection.SourceRule, Reason: inspection.ReasonInvalid},
				Judgement: inspection.Judgement{Reason: inspection.ReasonInvalid, Detail: "lot is too lucky"},
			})
		}
	})
	s := connected(t, testStream(t, nil, node.addr))
	o := settled(t, send(t, s, testFrame("a")))
	if !o.Dropped || o.Recorded || !errors.Is(o.Err, inspection.ErrInvalid) ||
		!strings.Contains(o.Err.Error(), "lot is too lucky") || o.Verdict != inspection.Undetermined || o.Sends != 1 {
		t.Errorf("outcome %+v, want given up with the node's words", o)
	}
	f := testFrame("b")
	f.Lot = "a\u2028b"
	_, err := s.Send(t.Context(), f)
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "lot") {
		t.Errorf("Send: %v, want ErrInvalid that names lot", err)
	}
	closeDrained(t, s)
	if _, dropped := node.reports(); len(dropped) != 1 || dropped[0].FirstSeq != 1 ||
		dropped[0].Reason != reasonInvalid {
		t.Errorf("dropped %v, want frame 1", dropped)
	}
}

func TestFailoverAndFailback(t *testing.T) {
	home := newNode(t, nil)
	peer := newNode(t, nil)
	other := newNode(t, func(n *fakeNode) { n.peers = []string{peer.addr} })
	home.stop()
	s := connected(t,
		testStream(t, func(c *StreamConfig) { c.HomeRetry = 4 * time.Millisecond }, home.addr, other.addr))
	settled(t, send(t, s, testFrame("a")))
	if len(other.deliveries()) != 1 {
		t.Fatalf("the second address got %d frames, want 1", len(other.deliveries()))
	}
	other.stop()
	settled(t, send(t, s, testFrame("b")))
	if len(peer.deliveries()) != 1 {
		t.Fatalf("the peer that the second node named got %d frames, want 1", len(peer.deliveries()))
	}
	home.start(t, home.addr)
	poll.UntilTrue(t, "a frame at home", func() bool {
		settled(t, send(t, s, testFrame("c")))
		return len(home.deliveries()) > 0
	})
	closeDrained(t, s)
	for _, d := range append(home.deliveries(), peer.deliveries()...) {
		// Skip the first two frames. Frame 2 may have been sent to the stopped node, and would then need a second
		// attempt.
		if d.header.Seq > 2 && d.header.Attempt != 1 {
			t.Errorf("frame %d was delivered %d times: going home loses no answer", d.header.Seq, d.header.Attempt)
		}
	}
}

// When its preferred node is back, the stream switches to it at once. It does not wait for outstanding answers from the
// other node.
func TestFailbackDoesNotWaitForAnswers(t *testing.T) {
	proceed := make(chan struct{})
	home := newNode(t, nil)
	other := newNode(t, func(n *fakeNode) {
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			<-proceed
			return c.answer(h.Seq, inspection.Pass, true)
		}
	})
	home.stop()
	s := connected(t,
		testStream(t, func(c *StreamConfig) { c.HomeRetry = 4 * time.Millisecond }, home.addr, other.addr))
	owed := send(t, s, testFrame("a"))
	poll.UntilTrue(t, "a frame at the other node", func() bool { return len(other.deliveries()) == 1 })
	home.start(t, home.addr)
	poll.UntilTrue(t, "the way home", func() bool { return s.Stats().Connects == 2 })
	settled(t, send(t, s, testFrame("b")))
	if len(home.deliveries()) != 1 {
		t.Errorf("%d frames at home, want the second", len(home.deliveries()))
	}
	close(proceed)
	if o := settled(t, owed); o.Verdict != inspection.Pass || o.Sends != 1 {
		t.Errorf("outcome %+v, want PASS by the node that had the frame", o)
	}
	poll.UntilTrue(t, "the end of the old stream", func() bool { return other.count(0) == 0 })
}

// If the current connection fails, the stream must reconnect even while an earlier attempt to dial its preferred node
// is hanging.
func TestFailoverDoesNotWaitForFailbackDial(t *testing.T) {
	home := newNode(t, nil)
	other := newNode(t, nil)
	home.stop()
	s := connected(t, testStream(t, func(c *StreamConfig) {
		c.HomeRetry = 4 * time.Millisecond
		c.ConnectTimeout = time.Hour
	}, home.addr, other.addr))
	asked := make(chan struct{})
	silent := make(chan struct{})
	t.Cleanup(func() { close(silent) })
	var hellos atomic.Int64
	home.hello = func(*assayv1.Hello) error {
		if hellos.Add(1) == 1 {
			close(asked)
			<-silent
		}
		return nil
	}
	home.start(t, home.addr)
	<-asked
	other.stop()
	settled(t, send(t, s, testFrame("a")))
	if len(home.deliveries()) != 1 {
		t.Errorf("%d frames at home, want 1", len(home.deliveries()))
	}
}

// Frames that still need a verdict are sent first. A frame that has timed out already has its fallback verdict and only
// needs to be stored, so it can wait.
func TestStreamSendsUndecidedFramesFirst(t *testing.T) {
	node := newNode(t, func(n *fakeNode) { n.credits = 1 })
	node.stop()
	s := testStream(t, nil, node.addr)
	late := testFrame("late")
	late.Budget = time.Millisecond
	first := send(t, s, late)
	verdict(t, first)
	second := send(t, s, testFrame("in time"))
	node.start(t, node.addr)
	if o := settled(t, second); o.FellBack {
		t.Errorf("outcome %+v, want the node's", o)
	}
	settled(t, first)
	if d := node.deliveries(); d[0].image != "in time" {
		t.Errorf("first delivered %q, want the one in time", d[0].image)
	}
}

// A camera that names no recipe should use its station's current recipe. That recipe sets the camera's time budget, and
// the camera looks for a node that has it ready.
func TestAssignedRecipe(t *testing.T) {
	var hellos atomic.Int32
	silent := make(chan struct{})
	defer close(silent)
	node := newNode(t, func(n *fakeNode) {
		n.cold = func() bool { return hellos.Add(1) <= 2 }
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			if h.Seq == 2 {
				<-silent
				return nil
			}
			next := &assayv1.RecipeAssignment{
				Recipe: &assayv1.RecipeSummary{
					Name:     "pump",
					Fallback: assayv1.Verdict_VERDICT_FAIL,
					Budget:   durationpb.New(20 * time.Millisecond),
					Ready:    true,
				},
			}
			err := c.send(&assayv1.InspectResponse{Message: &assayv1.InspectResponse_Assigned{Assigned: next}})
			if err != nil {
				return err
			}
			return c.answer(h.Seq, inspection.Pass, true)
		}
	})
	s := testStream(t, func(c *StreamConfig) { c.Recipe = "" }, node.addr)
	if o := settled(t, send(t, s, testFrame("a"))); o.Verdict != inspection.Pass || hellos.Load() != 3 {
		t.Errorf("outcome %+v after %d hellos, want PASS at the third", o, hellos.Load())
	}
	if o := verdict(t, send(t, s, testFrame("b"))); o.Verdict != inspection.Fail || !o.FellBack {
		t.Errorf("outcome %+v, want the new recipe's FAIL by its budget", o)
	}
	for _, d := range node.deliveries() {
		if d.header.Recipe != "" {
			t.Errorf("a frame names recipe %q, want none: the node knows it", d.header.Recipe)
		}
	}
}

// The stream avoids nodes whose model is still loading. It waits up to ReadyWait for any node to become ready.
func TestStreamSkipsNodeThatIsNotReady(t *testing.T) {
	cold := func(n *fakeNode) { n.cold = func() bool { return true } }
	t.Run("another is warm", func(t *testing.T) {
		home := newNode(t, cold)
		other := newNode(t, nil)
		s := connected(t,
			testStream(t, func(c *StreamConfig) { c.HomeRetry = 2 * time.Millisecond }, home.addr, other.addr))
		for range 20 {
			settled(t, send(t, s, testFrame("a")))
		}
		poll.UntilTrue(t, "a look at home", func() bool {
			home.mu.Lock()
			defer home.mu.Unlock()
			return len(home.hellos) > 2
		})
		if len(home.deliveries()) != 0 {
			t.Errorf("%d frames for the cold node, want none", len(home.deliveries()))
		}
	})
	t.Run("home stays cold while another is warm", func(t *testing.T) {
		home := newNode(t, cold)
		other := newNode(t, nil)
		s := connected(t, testStream(t, func(c *StreamConfig) {
			c.HomeRetry = 2 * time.Millisecond
			c.ReadyWait = 0
		}, home.addr, other.addr))
		poll.UntilTrue(t, "many looks at home", func() bool {
			settled(t, send(t, s, testFrame("a")))
			home.mu.Lock()
			defer home.mu.Unlock()
			return len(home.hellos) > 8 || len(home.got) > 0
		})
		if n := len(home.deliveries()); n != 0 {
			t.Errorf("%d frames for the cold home, want none: a warm node has them", n)
		}
	})
	t.Run("it warms up", func(t *testing.T) {
		var hellos atomic.Int32
		node := newNode(t, func(n *fakeNode) { n.cold = func() bool { return hellos.Add(1) <= 3 } })
		s := testStream(t, nil, node.addr)
		o := settled(t, send(t, s, testFrame("a")))
		if o.Verdict != inspection.Pass || o.Sends != 1 || hellos.Load() != 4 {
			t.Errorf("outcome %+v after %d hellos, want PASS, sent once, at the fourth", o, hellos.Load())
		}
	})
	t.Run("it stays cold", func(t *testing.T) {
		node := newNode(t, cold)
		s := testStream(t, func(c *StreamConfig) { c.ReadyWait = 10 * time.Millisecond }, node.addr)
		if o := settled(t, send(t, s, testFrame("a"))); !o.Recorded {
			t.Errorf("outcome %+v, want recorded: nothing is withheld for ever", o)
		}
	})
}

func TestStreamLeavesSilentNode(t *testing.T) {
	var frames atomic.Int32
	node := newNode(t, func(n *fakeNode) {
		n.frame = func(c *call, h *assayv1.FrameHeader) error {
			if frames.Add(1) == 1 {
				return nil // never answer, but keep the connection open
			}
			return c.answer(h.Seq, inspection.Pass, true)
		}
	})
	s := connected(t, testStream(t, func(c *StreamConfig) { c.Stall = 20 * time.Millisecond }, node.addr))
	f := testFrame("a")
	f.Budget = 20 * time.Millisecond
	if o := settled(t, send(t, s, f)); !o.FellBack || !o.Recorded || o.Sends != 2 {
		t.Errorf("outcome %+v, want the fallback, recorded at the second delivery", o)
	}
	if d := node.deliveries(); d[1].header.Attempt != 2 {
		t.Errorf("attempt %d, want 2", d[1].header.Attempt)
	}
}

// If a node stops sending heartbeats, the stream disconnects without waiting for frames to time out. When it
// reconnects, it tries that node last.
func TestStreamLeavesHangingNode(t *testing.T) {
	other := newNode(t, nil)
	home := newNode(t, func(n *fakeNode) {
		n.alive = 10 * time.Millisecond
		n.frame = func(*call, *assayv1.FrameHeader) error { return nil }
	})
	s := connected(t, testStream(t, nil, home.addr, other.addr))
	f := testFrame("a")
	f.Budget = time.Hour
	o := settled(t, send(t, s, f))
	if o.FellBack || o.Verdict != inspection.Pass || !o.Recorded || len(other.deliveries()) != 1 {
		t.Errorf("outcome %+v after %d frames at the second node, want its PASS", o, len(other.deliveries()))
	}
	home.mu.Lock()
	defer home.mu.Unlock()
	if len(home.hellos) != 1 {
		t.Errorf("the camera went to the silent node %d times, want once", len(home.hellos))
	}
}

// The stream stays connected to a slow node as long as the node sends heartbeats.
func TestStreamStaysWithBusyNode(t *testing.T) {
	s := testStream(t, nil, "127.0.0.1:1")
	l := &link{welcome: &assayv1.Welcome{HeartbeatInterval: durationpb.New(time.Second)}}
	l.ctx, l.cancel = context.WithCancelCause(t.Context())
	const interval = time.Second / 2
	for range 100 {
		for range 2 * maxMissedHeartbeats {
			s.checkLiveness(l, interval)
		}
		s.handleResponse(l,
			&assayv1.InspectResponse{Message: &assayv1.InspectResponse_Heartbeat{Heartbeat: &assayv1.Heartbeat{}}})
	}
	if l.ctx.Err() != nil {
		t.Fatalf("the node was left although it spoke: %v", context.Cause(l.ctx))
	}
	for range 2*maxMissedHeartbeats + 1 {
		s.checkLiveness(l, interval)
	}
	if cause := context.Cause(l.ctx); !errors.Is(cause, errSilent) {
		t.Errorf("got %v after %d silent seconds, want that it is left", cause, maxMissedHeartbeats)
	}
}

func TestRefusedCamera(t *testing.T) {
	node := newNode(t, func(n *fakeNode) {
		n.hello = func(*assayv1.Hello) error { return status.Error(codes.InvalidArgument, "hello: no such line") }
	})
	s := testStream(t, nil, node.addr)
	err := s.Connect(testContext(t))
	if err == nil || !strings.Contains(err.Error(), "no such line") || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Connect: %v, want the node's refusal at once", err)
	}
}

func TestStreamClose(t *testing.T) {
	t.Run("gives up what is left", func(t *testing.T) {
		s, _, _ := fullStream(t, Block, 1000)
		ticket := send(t, s, testFrame("a"))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		err := s.Close(ctx)
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "1 frames") {
			t.Errorf("Close: %v, want a time-out that counts 1 frame", err)
		}
		o := settled(t, ticket)
		if !o.Dropped || o.Recorded || !errors.Is(o.Err, inspection.ErrClosed) || o.Verdict != inspection.Review {
			t.Errorf("outcome %+v, want given up with the fallback", o)
		}
		if _, err := s.Send(t.Context(), testFrame("b")); !errors.Is(err, inspection.ErrClosed) {
			t.Errorf("Send after Close: %v, want ErrClosed", err)
		}
		closeDrained(t, s) // Close is idempotent
	})
	t.Run("waits for announcements", func(t *testing.T) {
		node := newNode(t, func(n *fakeNode) {
			n.deaf = true
			n.frame = func(c *call, h *assayv1.FrameHeader) error {
				time.AfterFunc(40*time.Millisecond, func() { _ = c.answer(h.Seq, inspection.Pass, true) })
				return nil
			}
		})
		s := connected(t, testStream(t, nil, node.addr))
		f := testFrame("a")
		f.Budget = 10 * time.Millisecond
		ticket := send(t, s, f)
		poll.UntilTrue(t, "the record", func() bool { return s.Stats().Recorded == 1 })
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		if err := s.Close(ctx); err == nil || !strings.Contains(err.Error(), "0 frames and 1 announcements") {
			t.Errorf("Close: %v, want an error that counts 1 announcement", err)
		}
		if o := settled(t, ticket); !o.Recorded || o.Announced || o.Err == nil {
			t.Errorf("outcome %+v, want recorded, not announced, with an error", o)
		}
	})
}

func TestStreamConfigValidate(t *testing.T) {
	cfg := DefaultStream()
	cfg.Session = "no ulid"
	cfg.Fallback = inspection.Pass
	cfg.MaxFrames = 0
	_, err := NewStream(cfg, nil)
	for _, field := range []string{"Addrs", "Line", "Station", "Camera", "Session", "Fallback", "0 frames"} {
		if err == nil || !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), field) {
			t.Errorf("got %v, want ErrInvalid that names %s", err, field)
		}
	}
	for _, p := range []Policy{Block, DropOldest, DropNewest} {
		if got, err := ParsePolicy(p.String()); err != nil || got != p {
			t.Errorf("ParsePolicy(%s): %v, %v", p, got, err)
		}
	}
	if _, err := ParsePolicy("wait"); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("ParsePolicy(wait): %v, want ErrInvalid", err)
	}
}

// sliceSource is a Source that yields the acquisitions in a slice. An acquisition with a nil image simulates a failed
// capture.
type sliceSource struct {
	acqs    []Acquisition
	next    int
	mu      sync.Mutex
	settled map[string]bool
	fails   bool // makes Settle fail
}

var errFails = errors.New("cannot settle")

func (l *sliceSource) Next(context.Context) (Acquisition, error) {
	if l.next == len(l.acqs) {
		return Acquisition{}, io.EOF
	}
	l.next++
	acq := l.acqs[l.next-1]
	if acq.Frame.Image.Data == nil {
		return acq, fmt.Errorf("%w: %s cannot be read", ErrAcquisition, acq.Name)
	}
	return acq, nil
}

func (l *sliceSource) Close() error { return nil }

func (l *sliceSource) Settle(acq Acquisition, recorded bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, twice := l.settled[acq.Name]; twice {
		return fmt.Errorf("%s settled twice", acq.Name)
	}
	l.settled[acq.Name] = recorded
	if l.fails {
		return errFails
	}
	return nil
}

func TestRun(t *testing.T) {
	node := newNode(t, func(n *fakeNode) { n.credits = 2 })
	s := connected(t, testStream(t, nil, node.addr))
	src := &sliceSource{settled: map[string]bool{}}
	for i := range 20 {
		acq := Acquisition{Name: fmt.Sprint("acquisition ", i), Frame: testFrame("x")}
		switch i {
		case 3:
			acq.Frame.Image.Data = nil
		case 5:
			acq.Frame.Lot = "a\u2028b"
		}
		src.acqs = append(src.acqs, acq)
	}
	seen := map[string]Outcome{}
	err := s.Run(testContext(t), src, func(acq Acquisition, o Outcome) error {
		if _, twice := seen[acq.Name]; twice {
			t.Errorf("%s reported twice", acq.Name)
		}
		seen[acq.Name] = o
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		name := fmt.Sprint("acquisition ", i)
		o := seen[name]
		recorded, told := src.settled[name]
		switch i {
		case 3:
			if !o.Dropped || !errors.Is(o.Err, ErrAcquisition) || o.Reason != inspection.ReasonSourceGap ||
				o.Frame.Key.Seq != 4 || told {
				t.Errorf("%s: outcome %+v, settled %v: want dropped as frame 4 and not settled again", name, o, told)
			}
		case 5:
			if !o.Dropped || !errors.Is(o.Err, inspection.ErrInvalid) || !told || recorded {
				t.Errorf("%s: outcome %+v, settled %v: want dropped as invalid", name, o, told)
			}
		default:
			if o.Verdict != inspection.Pass || !o.Recorded || !recorded {
				t.Errorf("%s: outcome %+v, settled as recorded %v: want a recorded PASS", name, o, recorded)
			}
		}
	}
	closeDrained(t, s)
	if _, dropped := node.reports(); len(dropped) != 2 {
		t.Errorf("dropped %v, want frames 4 and 6", dropped)
	}
}

// newSliceSource is a source of n good images.
func newSliceSource(n int) *sliceSource {
	src := &sliceSource{settled: map[string]bool{}}
	for i := range n {
		src.acqs = append(src.acqs, Acquisition{Name: fmt.Sprint(i), Frame: testFrame("x")})
	}
	return src
}

func TestRunStopsOnCancel(t *testing.T) {
	s, _, _ := fullStream(t, Block, 1000)
	s.cfg.CloseWait = 10 * time.Millisecond
	src := newSliceSource(5)
	ctx, cancel := context.WithCancel(t.Context())
	stop := time.AfterFunc(30*time.Millisecond, cancel)
	defer stop.Stop()
	n := 0
	err := s.Run(ctx, src, func(_ Acquisition, o Outcome) error {
		n++
		if o.Recorded || !o.Dropped || !errors.Is(o.Err, inspection.ErrClosed) {
			t.Errorf("outcome %+v, want given up by the closed stream", o)
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) || n != 1 {
		t.Errorf("Run: %v after %d outcomes, want ctx's error and one outcome, for the acquisition that was sent",
			err, n)
	}
	if st := s.Stats(); st.Frames != 1 || st.DiscardedReports == 0 {
		t.Errorf(
			"stats %+v, want 1 frame taken, as the node has one credit and no clock runs while images queue, "+
				"and its drop forgotten",
			st,
		)
	}
	if got := fmt.Sprint(src.settled); got != "map[0:false 1:false]" {
		t.Errorf("settled %v, want the acquisition that was sent and that in hand, neither as recorded", got)
	}
	boom := errors.New("boom")
	s = connected(t, testStream(t, nil, newNode(t, nil).addr))
	err = s.Run(
		testContext(t),
		newSliceSource(2),
		func(Acquisition, Outcome) error { return boom },
	)
	if !errors.Is(err, boom) {
		t.Errorf("Run: %v, want the error of each", err)
	}
}

// Even after it is cancelled, Run must tell the source which frames the node has stored, or the source would send them
// again.
func TestRunSettlesSentFramesAfterCancel(t *testing.T) {
	for _, failing := range []bool{false, true} {
		proceed := make(chan struct{})
		node := newNode(t, func(n *fakeNode) {
			n.credits = 3
			n.frame = func(c *call, h *assayv1.FrameHeader) error {
				<-proceed
				return c.answer(h.Seq, inspection.Pass, true)
			}
		})
		s := connected(t, testStream(t, nil, node.addr))
		src := newSliceSource(5)
		src.fails = failing
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		var outcomes []Outcome
		go func() {
			ended <- s.Run(ctx, src, func(_ Acquisition, o Outcome) error {
				outcomes = append(outcomes, o)
				return nil
			})
		}()
		poll.UntilTrue(t, "as many frames as there are credits", func() bool { return s.Stats().Sends == 3 })
		cancel()
		poll.UntilTrue(t, "the end of the feeding", func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.closed || len(ended) == 1
		})
		close(proceed)
		err := <-ended
		if failing && !errors.Is(err, errFails) || !failing && !errors.Is(err, context.Canceled) {
			t.Errorf("Run: %v; want ctx's error, and that of Settle before it", err)
		}
		if len(outcomes) != 3 {
			t.Errorf("%d outcomes, want those of the 3 acquisitions that were sent", len(outcomes))
		}
		for _, o := range outcomes {
			if !o.Recorded || o.Err != nil || o.Verdict != inspection.Pass {
				t.Errorf("outcome %+v, want a recorded PASS", o)
			}
		}
		if got := fmt.Sprint(src.settled); got != "map[0:true 1:true 2:true 3:false]" {
			t.Errorf("settled %v, want the acquisitions that were sent as recorded, and that in hand as not", got)
		}
		if st := s.Stats(); st.Buffered != 0 || st.Dropped != 0 {
			t.Errorf("stats %+v, want nothing kept or dropped", st)
		}
	}
}
