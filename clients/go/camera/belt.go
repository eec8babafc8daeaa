package camera

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxBeltBackoff limits the pause between two attempts to connect for a camera over a belt. Its frames cannot wait for a
// node, so the belt is unobserved until it has connected.
const maxBeltBackoff = 250 * time.Millisecond

// errNoPart is the outcome of a frame that was taken before a node could say that the product has a belt.
var errNoPart = errors.New("the product has a belt, so a whole frame is no part")

// beltState is what a Stream keeps for a camera over a belt. It is guarded by Stream.mu.
type beltState struct {
	waiting []*boxRequest // waiting has the requests for boxes that are not sent yet, oldest first.
	// These are the last numbers that a request for boxes, an unobserved period and a report of a period have got.
	lastRequest, lastPeriod, lastReport uint64
	// warnedAt is when the stream last logged that it reaches no node.
	warnedAt time.Time
}

// boxRequest is one call of FindParts.
type boxRequest struct {
	frame    inspection.Frame
	deadline time.Time           // zero if there is none
	reply    chan *assayv1.Boxes // It has room for the one reply.
}

// Belt returns the belt of a recipe, or nil if the recipe has none or no node has described it yet. It also returns the
// recipe's name. An empty argument stands for the stream's recipe, or else for the station's current one. The caller must
// not change the belt.
func (s *Stream) Belt(recipe string) (name string, b *inspection.Belt) {
	if recipe == "" {
		recipe = s.cfg.Recipe
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	limits := s.limitsFor(inspection.CleanName(recipe))
	return limits.name, limits.belt
}

// FindParts asks a node for the boxes of the parts in the small frame of a belt. The request waits for a connection and
// for the frames that are parts, until ctx ends. It is never recorded, and never sent a second time.
func (s *Stream) FindParts(ctx context.Context, small inspection.Frame) (found inspection.BeltSighting, err error) {
	if small, err = s.prepareFrame(small); err != nil {
		return found, err
	}
	small.Image.Data.Ref()
	defer small.Image.Data.Release()
	request := &boxRequest{frame: small, reply: make(chan *assayv1.Boxes, 1)}
	request.deadline, _ = ctx.Deadline()
	s.mu.Lock()
	s.belt.waiting = append(s.belt.waiting, request)
	s.broadcast()
	s.mu.Unlock()
	select {
	case reply := <-request.reply:
		if reply.GetError() != "" {
			return found, errors.New(reply.GetError())
		}
		return proto.ToBeltSighting(reply), nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-s.done:
		err = inspection.ErrClosed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.belt.waiting = slices.DeleteFunc(s.belt.waiting, func(r *boxRequest) bool { return r == request })
	return found, err
}

// nextBoxRequest returns the request for boxes to send over l, or nil. The caller must hold s.mu, and release the image.
//
// Such requests may use only the first half of the credits. The other half stays free for parts, and no more boxes are
// asked for while many parts await their verdicts.
func (s *Stream) nextBoxRequest(l *link) (*assayv1.InspectRequest, *inspection.Buffer) {
	if len(s.belt.waiting) == 0 || l.retiring || l.credits <= int(l.welcome.GetCredits())/2 {
		return nil, nil
	}
	request := s.belt.waiting[0]
	s.belt.waiting = slices.Delete(s.belt.waiting, 0, 1)
	s.belt.lastRequest++
	header := proto.FromFrame(request.frame)
	header.Seq = s.belt.lastRequest
	if !request.deadline.IsZero() {
		header.Budget = durationpb.New(max(time.Until(request.deadline), time.Nanosecond))
	}
	l.credits--
	l.boxRequests[header.Seq] = request
	frame := &assayv1.Frame{Header: header, ForBoxes: true}
	return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: frame}}, request.frame.Image.Data.Ref()
}

// answerBoxRequest passes a node's reply to the caller of FindParts. The caller must hold Stream.mu.
func (l *link) answerBoxRequest(reply *assayv1.Boxes) {
	if request := l.boxRequests[reply.GetSeq()]; request != nil {
		delete(l.boxRequests, reply.GetSeq())
		l.credits++
		request.reply <- reply
	}
}

// failBoxRequests ends the requests that a closed connection has not answered. The caller must hold Stream.mu.
func (l *link) failBoxRequests() {
	for seq := range l.boxRequests {
		l.answerBoxRequest(&assayv1.Boxes{Seq: seq, Error: "the connection to " + l.addr + " was lost"})
	}
}

// ReportUnobserved queues the report of a period in which a belt was not observed, and keeps it until a node has
// recorded it. The stream fills in p.Key, and returns the period's number. To report that the period has grown, call it
// again with that number in p.Key.Seq, which is otherwise 0.
func (s *Stream) ReportUnobserved(p inspection.UnobservedPeriod) (number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reportUnobserved(p)
}

func (s *Stream) reportUnobserved(p inspection.UnobservedPeriod) uint64 {
	number := p.Key.Seq
	if number == 0 {
		s.belt.lastPeriod++
		number = s.belt.lastPeriod
	}
	p.Key = s.key
	p.Key.Seq = number
	p.Detail = inspection.TruncateDetail(p.Detail)
	s.belt.lastReport++
	s.discardReport(s.reports.addUnobserved(s.belt.lastReport, p))
	s.broadcast()
	return number
}

// withdrawWholeFrames is called when the stream has connected for the first time. If the camera turns out to watch a
// belt, its frames up to now were no parts. They are then replaced by an unobserved period. The caller must hold s.mu.
func (s *Stream) withdrawWholeFrames() {
	limits := s.limitsFor(s.cfg.Recipe)
	if !s.cfg.FreeRunning || limits.belt == nil || s.seq == 0 {
		return
	}
	for len(s.frames) > 0 {
		s.dropPending(s.frames[0], reasonInvalid, errNoPart)
	}
	s.reports = newReportQueue()
	waited := time.Since(s.startedAt)
	s.reportUnobserved(inspection.UnobservedPeriod{
		From:     s.startedAt,
		Duration: waited,
		Reason:   inspection.UnobservedNoAnswer,
		Detail:   fmt.Sprintf("no node was ready for %v after the camera had started", waited.Round(time.Second)),
		Recipe:   limits.name,
	})
}
