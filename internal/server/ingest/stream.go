package ingest

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxStreamReports limits how many of one camera's reports are recorded concurrently. A report is a message about a
// fallback verdict (Announced) or about lost frames (Dropped).
const maxStreamReports = 64

// maxNodeReports limits how many camera reports (of dropped frames or fallback verdicts) the whole node records at
// once. They share a write queue with frames, so too many would delay frames. The limit per camera is maxStreamReports.
const maxNodeReports = 128

// heartbeatInterval is how often the node sends a heartbeat to each camera. A camera that hears nothing for four
// intervals fails over to another node.
const heartbeatInterval = time.Second

// stream is the server's state for one camera's Inspect call.
type stream struct {
	svc *InspectionService
	rpc grpc.BidiStreamingServer[assayv1.InspectRequest, assayv1.InspectResponse]
	ctx context.Context // ends with the stream

	// key identifies the camera and its session, as stated in the Hello message. Its Seq field is not set.
	key    inspection.FrameKey
	recipe string // default recipe for the stream's frames
	// simulated is true if the camera's Hello message said that all its frames are simulated.
	simulated   bool
	files       bool // files is true if the client said that it reads its images from files.
	freeRunning bool // freeRunning is true if the client said that its camera has no trigger.
	// settingsView selects which of a recipe's camera settings this camera receives. A recipe can have different
	// settings for each view.
	settingsView string
	// camera is set when the Hello message arrives. Only the receiving goroutine may use it.
	camera *cameras.Conn
	// setup identifies the first frame taken in setup mode. Only the receiving goroutine may use it.
	setup         setupStart
	helloReceived atomic.Bool // helloReceived is true once the camera's first message (Hello) has been accepted.

	// credits is how many frames may be unanswered at once, and nextCreditReview is when that number may next grow.
	// Only the receiving goroutine may use these fields.
	credits          int
	nextCreditReview time.Time

	outbox     chan outgoing // messages for sendLoop
	unanswered atomic.Int64  // unanswered counts the frames for which no answer has been sent yet.
	// reportSlots is a semaphore that limits how many reports of fallback verdicts or dropped frames are recorded at
	// once.
	reportSlots chan struct{}
	panicked    chan error // receives the gRPC status if a stream goroutine panics

	mu      sync.Mutex
	closing bool           // no more work is accepted
	work    sync.WaitGroup // work tracks the goroutines that are handling the camera's messages.
}

// outgoing is a message queued for the camera. The flag returnsCredit marks the answer to a frame, which allows the
// camera to send one more frame.
type outgoing struct {
	msg           *assayv1.InspectResponse
	returnsCredit bool
}

// sendLoop sends queued messages to the camera until the stream ends. It returns the stream's final gRPC status.
func (st *stream) sendLoop(ended <-chan error) error {
	hello := time.NewTimer(st.svc.cfg.HelloTimeout)
	defer hello.Stop()
	for {
		select {
		case m := <-st.outbox:
			hello.Stop()
			if err := st.write(m); err != nil {
				return cmp.Or(<-ended, err) // Prefer the receive loop's error, which explains the failure better.
			}
		case err := <-ended:
			if err != nil {
				return err
			}
			return st.finish(nil)
		case err := <-st.panicked:
			return st.finish(err) // After a panic, answer the other accepted frames before ending the stream.
		case <-st.svc.deps.Drain.Started():
			return st.finish(transport.ErrDraining)
		case <-st.ctx.Done():
			if err := transport.CredentialError(st.ctx); err != nil {
				return err // Do not wait for receiveLoop, because it exits only after the handler has returned.
			}
			return cmp.Or(<-ended, st.ctx.Err())
		case <-hello.C:
			if !st.helloReceived.Load() {
				return status.Errorf(codes.InvalidArgument, "no hello within %v: send it as the first message",
					st.svc.cfg.HelloTimeout)
			}
		}
	}
}

// finish stops accepting frames and sends the outstanding answers. It then returns `end`, the status with which to
// close the stream, unless another error occurs first.
func (st *stream) finish(end error) error {
	st.mu.Lock()
	st.closing = true
	st.mu.Unlock()
	idle := make(chan struct{})
	st.svc.deps.Drain.Go(func() {
		st.work.Wait()
		close(idle)
	})
	for {
		select {
		case m := <-st.outbox:
			if err := st.write(m); err != nil {
				return err
			}
		case <-st.ctx.Done():
			return status.FromContextError(st.ctx.Err()).Err()
		case <-idle:
			for len(st.outbox) > 0 {
				if err := st.write(<-st.outbox); err != nil {
					return err
				}
			}
			if len(st.panicked) > 0 {
				return <-st.panicked
			}
			return end
		}
	}
}

// write sends one message to the camera. It decrements st.unanswered before sending an answer, not after, because the
// camera may use the freed credit at once.
func (st *stream) write(m outgoing) error {
	if m.returnsCredit {
		st.unanswered.Add(-1)
	}
	return st.rpc.SendMsg(m.msg)
}

// sentState remembers what the node last told a camera. Its channels signal when that information may need an update.
type sentState struct {
	peersChanged  <-chan struct{}
	peers         []string
	recording     readiness.RecordingStatus
	recipes       []inspection.RecipeStatus
	holderChanged <-chan struct{}
	// holder is the node that has the station's lease. It is zero if the camera may use any node.
	holder inspection.StationHolder
	// orderChanged signals that the station may have been assigned another recipe. It is nil if the camera chooses its
	// own recipe.
	orderChanged <-chan struct{}
	recipe       string // recipe is the name of the recipe that is assigned to the station.
}

// sendsOn reports whether to redirect the camera to another node, because this node's disk is failing or it is cut off
// from the database. If the camera's station has a lease holder, being cut off is no reason to redirect: that camera
// moves when the lease does.
func (s *sentState) sendsOn() bool {
	return s.recording.DiskFailing || s.recording.CutOff && s.holder == inspection.StationHolder{}
}

// sendUpdates keeps the camera informed until the stream ends. It sends:
//   - regular heartbeats, even if inference or the disk is stalled
//   - a new Welcome whenever its contents change (peers, recipes, lease holder, or whether this node can record)
//   - the station's recipe, whenever a different one is assigned
func (st *stream) sendUpdates(lastSent sentState) {
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			heartbeatMsg := &assayv1.InspectResponse_Heartbeat{Heartbeat: &assayv1.Heartbeat{}}
			st.enqueue(outgoing{msg: &assayv1.InspectResponse{Message: heartbeatMsg}})
			recording := st.svc.deps.Recording()
			recipes := st.svc.deps.Catalog.Recipes()
			if recording != lastSent.recording || !slices.EqualFunc(recipes, lastSent.recipes, sameSummary) {
				lastSent.recording = recording
				lastSent.recipes = recipes
				st.enqueue(st.newWelcome(lastSent))
			}
			st.updateHolder(&lastSent)
		case <-lastSent.holderChanged:
			st.updateHolder(&lastSent)
		case <-lastSent.peersChanged:
			lastSent.peersChanged = st.svc.deps.Cluster.Changed()
			if peers := st.svc.failoverPeers(); !sameSet(peers, lastSent.peers) {
				lastSent.peers = peers
				st.enqueue(st.newWelcome(lastSent))
			}
		case <-lastSent.orderChanged:
			lastSent.orderChanged = st.svc.deps.JobOrders.Changed()
			if recipe := st.currentOrder().Recipe; recipe != lastSent.recipe {
				lastSent.recipe = recipe
				if recipes := st.svc.deps.Catalog.Recipes(); !slices.EqualFunc(recipes, lastSent.recipes, sameSummary) {
					lastSent.recipes = recipes
					st.enqueue(st.newWelcome(lastSent))
				}
				assignment := st.newAssignment(lastSent.recipes, recipe)
				assignedMsg := &assayv1.InspectResponse_Assigned{Assigned: assignment}
				st.enqueue(outgoing{msg: &assayv1.InspectResponse{Message: assignedMsg}})
			}
		case <-st.ctx.Done():
			return
		}
	}
}

// updateHolder tells the camera when the station's lease has changed hands, by sending a new Welcome message.
func (st *stream) updateHolder(lastSent *sentState) {
	lastSent.holderChanged = st.svc.deps.Stations.HoldersChanged()
	if holder := st.holder(); holder != lastSent.holder {
		lastSent.holder = holder
		st.enqueue(st.newWelcome(*lastSent))
	}
}

// enqueue queues a message for sendLoop. It gives up if the stream ends first.
func (st *stream) enqueue(m outgoing) {
	select {
	case st.outbox <- m:
	case <-st.ctx.Done():
	}
}

// spawn runs f in a new goroutine. It returns false if the stream is closing.
func (st *stream) spawn(f func()) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	// Check for a node shutdown as well, because st.closing may not have been set yet.
	if st.closing || st.svc.deps.Drain.Draining() {
		return false
	}
	st.work.Add(1)
	st.svc.deps.Drain.Go(func() {
		defer st.work.Done()
		st.recoverPanic(f)
	})
	return true
}

// acceptFrame starts the inspection of one frame. A returned error ends the whole stream, so problems with just this
// frame are reported in the frame's answer instead.
func (st *stream) acceptFrame(h *assayv1.FrameHeader, image *inspection.Buffer, received time.Time) error {
	s := st.svc
	if err := st.takeCredit(h); err != nil {
		image.Release()
		return err
	}
	size := image.Len()
	tracked := s.deps.Budget.track(ownerOf(st.ctx, st.key), image)
	job, rejection := st.buildJob(h, tracked, received)
	warning := st.checkFields(h)
	var armed arming.Delivery
	if rejection == nil {
		st.grantCredits(job)
		armed = st.armedStation().Assign(st.ctx, &job)
	}
	accepted := st.spawn(func() {
		defer tracked.Release()
		defer armed.Done()
		// Count the frame before answering, so that the metric includes every answered frame.
		s.metrics.frames.Inc()
		s.metrics.bytes.Add(float64(size))
		s.inFlight.Add(1)
		defer s.inFlight.Add(-1)
		if answer, ok := st.inspect(job, cmp.Or(rejection, armed.Prepare(st.ctx))); ok {
			answer.Warning = warning
			s.metrics.countAnswer(answer)
			// Leave out the heatmap image, because the production line is waiting for this answer. Reviewers can fetch
			// the heatmap later.
			answer.Judgement.Heatmap = answer.Judgement.Heatmap.WithoutPNG()
			st.enqueue(outgoing{
				returnsCredit: true,
				msg: &assayv1.InspectResponse{
					Message: &assayv1.InspectResponse_Answer{Answer: proto.FromAnswer(answer)},
				},
			})
		}
	})
	// The stream is closing, so drop the frame. The camera gets no answer and resends the frame to another node.
	if !accepted {
		armed.Done()
		tracked.Release()
	}
	return nil
}

// fillImageSize sets a missing width and height from the image's header, so that the size is recorded even if the frame
// is never judged. An invalid image is returned unchanged, and the inspection reports the error later.
func (s *InspectionService) fillImageSize(im inspection.Image) inspection.Image {
	if im.Width == 0 && im.Height == 0 {
		if h, err := imaging.ReadHeader(im, imaging.Limits{MaxPixels: int(s.cfg.MaxPixels)}); err == nil {
			im.Width = h.Width
			im.Height = h.Height
		}
	}
	return im
}

// receiveAnnounced records a fallback verdict that the camera itself gave to the production line, for example because
// the node answered too late.
func (st *stream) receiveAnnounced(m *assayv1.Announced) error {
	a := proto.ToAnnounced(m)
	a.Reason = inspection.Reason(sanitizeText(string(a.Reason)))
	key := st.key
	key.Seq = m.GetSeq()
	switch {
	case key.Seq == 0:
		return status.Error(codes.InvalidArgument, "announced.seq is 0: name the frame")
	case !a.Verdict.FallbackVerdict():
		return status.Errorf(codes.InvalidArgument,
			"announced.verdict of frame %d is %v: a camera's own verdict is FAIL, REVIEW or UNDETERMINED",
			key.Seq, a.Verdict)
	}
	simulated := m.GetSimulated() || st.setupOf(m, key.Seq) != 0
	return st.recordReport("announced", &assayv1.Recorded{Announced: []uint64{key.Seq}}, func() error {
		return st.withSemaphore(st.svc.reportSlots, func(ctx context.Context) error {
			return st.svc.deps.Pipeline.Announce(ctx, key, a, simulated)
		})
	})
}

// receiveDropped records frames that the camera dropped.
func (st *stream) receiveDropped(m *assayv1.Dropped) error {
	g := proto.ToGap(st.key, m)
	g.Serial = inspection.CleanName(g.Serial)
	g.RunID = inspection.CleanName(g.RunID)
	g.Recipe = inspection.CleanName(g.Recipe)
	g.Reason = sanitizeText(g.Reason)
	g.Detail = inspection.TruncateDetail(g.Detail)
	st.applyOrder(&g, m)
	if err := g.Validate(); err != nil {
		return status.Error(codes.InvalidArgument, "dropped: "+err.Error())
	}
	// Look up which views the recipe expects of a part. A missing recipe is not an error, because it may have been
	// removed since the frames were dropped.
	if recipe, _, _ := st.svc.deps.Catalog.Resolve(g.Recipe); recipe != nil {
		spec := recipe.PartSpec()
		g.Part = &spec
	}
	g.Setup = st.setupOf(m, g.First)
	g.Simulated = g.Simulated || g.Setup != 0
	station := st.armedStation()
	g.IsPart = g.IsPart && station == nil // At an armed station, the controller's requests count the parts.
	armed := station.NoteGap(st.ctx, g)
	slots := st.svc.reportSlots
	// Recording a range of dropped frames may read thousands of results. Record only one range at a time, so that other
	// frames in the same commit are not delayed for long.
	if g.First != g.Last {
		slots = st.svc.rangeSlot
	}
	return st.recordReport("dropped", &assayv1.Recorded{Dropped: []uint64{g.First}}, func() error {
		if err := armed.Prepare(st.ctx); err != nil {
			return err
		}
		return st.withSemaphore(slots, func(ctx context.Context) error {
			return st.svc.deps.Pipeline.RecordGap(ctx, g)
		})
	})
}

// applyOrder completes a gap as its last frame would have been completed.
func (st *stream) applyOrder(g *inspection.Gap, m *assayv1.Dropped) {
	f := proto.ToFrame(st.key, m.GetHeader(), nil)
	f.CleanNames()
	f.Recipe = cmp.Or(g.Recipe, st.recipe)
	f.Simulated = g.Simulated
	f.Capture = st.camera.EstimateCapture(&f, proto.ToSendTime(m.GetSent()), time.Now())
	order, _, _ := st.svc.orderOf(&f)
	order.Fill(&f)
	g.Recipe = f.Recipe
	g.Lot = f.Lot
	g.WorkOrder = f.WorkOrder
	g.Product = f.Product
	g.Fields = f.Fields
}

// withSemaphore waits for a free slot in the semaphore, and then calls `record`. It gives up if the stream ends first.
func (st *stream) withSemaphore(slots chan struct{}, record func(context.Context) error) error {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
		return record(st.ctx)
	case <-st.ctx.Done():
		return context.Cause(st.ctx)
	}
}

// recordReport stores a camera's report of a fallback verdict or of dropped frames. It does so in the background, and
// sends an acknowledgement on success. A camera that gets no acknowledgement sends the report again.
func (st *stream) recordReport(kind string, recorded *assayv1.Recorded, record func() error) error {
	select {
	case st.reportSlots <- struct{}{}:
	case <-st.ctx.Done():
		return status.FromContextError(st.ctx.Err()).Err()
	}
	st.spawn(func() {
		defer func() { <-st.reportSlots }()
		err := record()
		st.svc.metrics.countReport(kind, err)
		if err != nil {
			st.svc.deps.Log.Debug("not recorded", "kind", kind, "camera", st.key.Camera, "err", err)
			return
		}
		recordedMsg := &assayv1.InspectResponse_Recorded{Recorded: recorded}
		st.enqueue(outgoing{msg: &assayv1.InspectResponse{Message: recordedMsg}})
	})
	return nil
}

// sanitizeText truncates text from a camera, and replaces line breaks and other unprintable characters with spaces.
func sanitizeText(s string) string {
	s = strings.ToValidUTF8(s[:min(len(s), inspection.MaxName)], "")
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, s)
}

// recoverPanic calls f, and ends the stream if f panics. The camera then resends its unanswered frames.
func (st *stream) recoverPanic(f func()) {
	err := st.svc.deps.Errors.Recover(st.ctx, "Inspect", func() error {
		f()
		return nil
	})
	if err != nil {
		select {
		case st.panicked <- err:
		default: // an earlier panic is already ending the stream
		}
	}
}
