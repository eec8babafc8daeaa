package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Inspect serves one camera's stream. The handler's goroutine sends responses, while a second goroutine receives
// messages and starts a goroutine for each frame.
func (s *InspectionService) Inspect(
	rpc grpc.BidiStreamingServer[assayv1.InspectRequest, assayv1.InspectResponse],
) error {
	st := &stream{
		svc:         s,
		rpc:         rpc,
		ctx:         rpc.Context(),
		credits:     s.cfg.Credits,
		outbox:      make(chan outgoing, max(s.cfg.Credits, maxCredits)),
		reportSlots: make(chan struct{}, maxStreamReports),
		panicked:    make(chan error, 1),
	}
	ended := make(chan error, 1)
	s.deps.Drain.Go(func() {
		ended <- s.deps.Errors.Recover(st.ctx, "Inspect", st.receiveLoop)
	})
	err := st.sendLoop(ended)
	st.logEnd(err)
	return err
}

// logEnd logs why the stream ended, and counts protocol errors.
func (st *stream) logEnd(err error) {
	var key inspection.FrameKey
	// Read st.key only after Hello has been handled. Until then, the receive loop may still be writing the field.
	if st.helloReceived.Load() {
		key = st.key
	}
	log := st.svc.deps.Log.With("line", key.Line, "station", key.Station, "camera", key.Camera)
	switch code := status.Code(err); code {
	case codes.InvalidArgument, codes.FailedPrecondition, codes.ResourceExhausted, codes.Internal:
		st.svc.metrics.protocolErrors.WithLabelValues(code.String()).Inc()
		log.Warn("camera stream ended with a protocol error", "err", err)
	default:
		log.Info("camera stream closed", "code", code.String())
	}
}

// receiveLoop reads the camera's messages. It returns nil when the camera closes the stream, and an error if the stream
// breaks or the camera violates the protocol.
func (st *stream) receiveLoop() error {
	// Read the camera's Hello message. If the stream closes first, st.camera stays nil.
	if err := st.receiveHello(); err != nil || st.camera == nil {
		return err
	}
	st.svc.streams.Add(1)
	defer st.svc.streams.Add(-1)
	st.svc.metrics.streams.Inc()
	defer st.svc.metrics.streams.Dec()
	defer st.camera.Close()
	for {
		var up proto.Upstream
		if err := st.rpc.RecvMsg(&up); errors.Is(err, io.EOF) {
			st.camera.End()
			return nil
		} else if err != nil {
			return err
		}
		received := time.Now()
		st.camera.Touch()
		if st.freeRunning && !st.files && !st.simulated {
			st.camera.NoteSeen()
		}
		var err error
		switch m := up.Msg.GetMessage().(type) {
		case *assayv1.InspectRequest_Frame:
			err = st.receiveFrame(m.Frame, up.Image, received)
		case *assayv1.InspectRequest_Announced:
			err = st.receiveAnnounced(m.Announced)
		case *assayv1.InspectRequest_Dropped:
			err = st.receiveDropped(m.Dropped)
		case *assayv1.InspectRequest_Unobserved:
			err = st.receiveUnobserved(m.Unobserved, received)
		case *assayv1.InspectRequest_State:
			st.camera.SetState(sanitizeText(m.State.GetFault()), settingsOf(m.State), m.State.GetAutoBrightness())
			// State reports are exempt from backpressure, so skip awaitBudget at the end of the loop.
			continue
		case *assayv1.InspectRequest_Hello:
			err = status.Error(codes.InvalidArgument,
				"hello was sent a second time: open a new stream for another camera or session")
		default:
			err = status.Error(codes.InvalidArgument,
				"an InspectRequest has no message that this node knows: send frame, announced, dropped or state")
		}
		if err != nil {
			return err
		}
		if err := st.awaitBudget(); err != nil {
			return status.FromContextError(err).Err()
		}
	}
}

// awaitBudget pauses while the camera has too many image bytes in flight. As long as the node does not read, HTTP/2
// flow control makes the camera wait.
func (st *stream) awaitBudget() error {
	owner := ownerOf(st.ctx, st.key)
	if !st.svc.deps.Budget.exceeded(owner) {
		return nil
	}
	st.camera.SetPaused(true)
	defer st.camera.SetPaused(false)
	return st.svc.deps.Budget.wait(st.ctx, owner)
}

// ignoreEOF returns nil for io.EOF, which means that the client has closed its side of the stream. Other receive errors
// are returned unchanged, because gRPC has already reported them to the client. For example, an oversized message gives
// RESOURCE_EXHAUSTED, and a malformed message gives INTERNAL.
func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// receiveHello reads the first message and replies with Welcome.
func (st *stream) receiveHello() error {
	var up proto.Upstream
	if err := st.rpc.RecvMsg(&up); err != nil {
		return ignoreEOF(err)
	}
	up.Image.Release()
	h := up.Msg.GetHello()
	if h == nil {
		return status.Error(codes.InvalidArgument, "the first message is not hello: send it before any frame")
	}

	st.key = proto.HelloKey(h)
	st.recipe = inspection.CleanName(h.GetRecipe())
	st.simulated = h.GetSimulated()
	st.files = h.GetFiles()
	st.freeRunning = h.GetFreeRunning()
	st.settingsView = inspection.CleanName(cmp.Or(h.GetSettingsView(), h.GetView()))
	st.key.CleanNames()
	first := st.key
	first.Seq = 1
	report := inspection.CameraReport{
		Recipe:    st.recipe,
		View:      inspection.CleanName(h.GetView()),
		Fault:     sanitizeText(h.GetState().GetFault()),
		Simulated: h.GetSimulated(),

		Files:        st.files,
		Settable:     h.GetSettable(),
		SettingsView: st.settingsView,
		Settings:     settingsOf(h.GetState()),
	}
	err := cmp.Or(
		first.Validate(),
		inspection.ValidName("recipe", st.recipe),
		inspection.ValidName("view", report.View),
		inspection.ValidName("settings_view", st.settingsView),
		inspection.ValidName("client", h.GetClient()),
	)
	if err != nil {
		return status.Error(codes.InvalidArgument, "hello: "+err.Error())
	}
	if st.key.IsCall() {
		return status.Errorf(codes.InvalidArgument,
			"hello: the session %q is reserved for InspectImage: use a ULID", st.key.Session)
	}
	if err := access.Caller(st.ctx).CheckCamera(st.key); err != nil {
		return st.svc.deps.Errors.Status(st.ctx, "Inspect", fmt.Errorf("hello: %w", err))
	}

	st.helloReceived.Store(true)
	st.registerCamera(h, report)
	// Start loading the recipe now rather than at the first frame. A client may keep reconnecting, without sending a
	// frame, until the recipe is ready.
	st.svc.deps.Catalog.Need(cmp.Or(st.recipe, st.currentOrder().Recipe))

	lastSent := sentState{
		peersChanged:  st.svc.deps.Cluster.Changed(),
		peers:         st.svc.failoverPeers(),
		holderChanged: st.svc.deps.Stations.HoldersChanged(),
		holder:        st.holder(),
		recording:     st.svc.deps.Recording(),
		recipes:       st.svc.deps.Catalog.Recipes(),
	}
	if st.recipe == "" {
		lastSent.orderChanged = st.svc.deps.JobOrders.Changed()
		lastSent.recipe = st.currentOrder().Recipe
	}
	st.enqueue(st.newWelcome(lastSent))
	st.svc.deps.Drain.Go(func() {
		st.recoverPanic(func() { st.sendUpdates(lastSent) })
	})
	return nil
}

// registerCamera adds the connection to the camera registry, and warns of a second client with the same name.
func (st *stream) registerCamera(h *assayv1.Hello, report inspection.CameraReport) {
	log := st.svc.deps.Log.With("line", h.Line, "station", h.Station, "camera", h.Camera, "session", h.Session)
	log.Info("camera stream opened", "client", h.Client)

	peer := transport.PeerAddress(st.ctx)
	host, _, _ := net.SplitHostPort(peer) // empty for a Unix socket
	st.camera = st.svc.deps.Cameras.Connect(st.key, host, proto.ToSendTime(h.GetSent()))
	st.camera.SetReport(report, h.GetState() != nil)

	if otherSession, otherHost := st.camera.FindDuplicate(); otherSession != "" {
		log.Warn(
			"two clients are connected under one camera's name: give each camera its own, "+
				"and stop a client that was left behind",
			"peer", peer,
			"other_session", otherSession,
			"other_peer", otherHost,
		)
	}
}

// newWelcome builds the Welcome message, which tells a camera the node's current limits, recipes and failover
// addresses.
func (st *stream) newWelcome(lastSent sentState) outgoing {
	s := st.svc
	w := &assayv1.Welcome{
		Node:                s.cfg.Node,
		MaxMessageBytes:     uint64(s.cfg.MaxFrameBytes),
		MaxPixels:           uint64(s.cfg.MaxPixels),
		Credits:             uint32(s.cfg.Credits),
		Peers:               lastSent.peers,
		HeartbeatInterval:   durationpb.New(heartbeatInterval),
		CannotRecord:        lastSent.sendsOn(),
		DatabaseUnreachable: lastSent.recording.DatabaseAway,
	}
	for _, r := range lastSent.recipes {
		w.Recipes = append(w.Recipes, st.newRecipeSummary(r))
	}
	if lastSent.holder.Station != "" {
		w.Holder = proto.FromStationHolder(lastSent.holder)
	}
	if lastSent.orderChanged != nil {
		w.Assigned = st.newAssignment(lastSent.recipes, lastSent.recipe)
	}
	slices.SortFunc(w.Recipes, func(a, b *assayv1.RecipeSummary) int {
		return cmp.Compare(a.Name, b.Name)
	})
	return outgoing{msg: &assayv1.InspectResponse{Message: &assayv1.InspectResponse_Welcome{Welcome: w}}}
}

func (st *stream) newRecipeSummary(r inspection.RecipeStatus) *assayv1.RecipeSummary {
	return &assayv1.RecipeSummary{
		Name:     r.Recipe.Name,
		Recipe:   proto.FromRecipeRef(r.Recipe.Ref()),
		Fallback: proto.FromVerdict(r.Recipe.Fallback),
		Budget:   proto.FromDuration(r.Recipe.Budget),
		Ready:    r.Warm(),

		CameraSettings: string(r.Recipe.SettingsFor(st.settingsView)),
		Belt:           proto.FromBelt(r.Recipe.Belt),
	}
}

// sameSummary reports whether a camera would receive the same RecipeSummary for a and b.
func sameSummary(a, b inspection.RecipeStatus) bool {
	return a.Recipe.Ref() == b.Recipe.Ref() && a.Warm() == b.Warm()
}

// buildJob prepares a frame for inspection by determining its capture time, production lot, recipe and model. It runs
// in the receive loop, so that a camera's frames are handled in order. An error means that the frame is not accepted.
func (st *stream) buildJob(
	h *assayv1.FrameHeader,
	image *inspection.Buffer,
	received time.Time,
) (job inspection.Job, err error) {
	job = inspection.Job{Frame: proto.ToFrame(st.key, h, image), Received: received, FreeRunning: st.freeRunning}
	f := &job.Frame
	f.CleanNames()
	f.Capture = st.camera.EstimateCapture(f, proto.ToSendTime(h.GetSent()), received)
	f.Recipe = cmp.Or(f.Recipe, st.recipe)

	stated, statedRecipe := f.View, f.Recipe
	if err := st.svc.resolveJob(&job, st.svc.repeats); err != nil {
		return job, err
	}
	if !f.Simulated {
		checkSettings(&job, st.files)
		f.Capture.Conflict = st.camera.ClaimView(f.View)
		// If the camera sent no view name, claim the empty name as well as the recipe's default. This detects two
		// stations that share a name by mistake, even if their recipes use different view names.
		if stated != f.View {
			f.Capture.Conflict = max(f.Capture.Conflict, st.camera.ClaimView(stated))
		}
	}
	// Apply setup mode last, so that the checks above keep tracking the camera during setup. Their state has to be up
	// to date, because the station may switch to production before the next frame.
	st.svc.applyMode(&job)
	f.Capture.OldFile = st.files && st.svc.isOldFile(&job, statedRecipe)
	if f.IsSetup() && st.setup.since != f.Capture.ModeSince {
		st.setup = setupStart{since: f.Capture.ModeSince, seq: f.Key.Seq}
	}
	return job, nil
}

// inspect runs a frame through the pipeline and returns the answer for the camera. If rejection is not nil, the answer
// reports that error instead. The boolean is false if the stream has ended.
func (st *stream) inspect(job inspection.Job, rejection error) (inspection.Answer, bool) {
	f, recipe := &job.Frame, job.Recipe
	if rejection != nil {
		return st.svc.newRejection(f.Key, nil, rejection), true
	}
	if f.Image.Format != inspection.FormatRaw && formats.HasSecondImage(f.Image.Data.Bytes()) {
		job.Invalid = formats.ErrSecondImage
	}
	answer, err := st.svc.runPipeline(st.ctx, job)
	switch {
	case err == nil:
		return answer, true
	case st.ctx.Err() != nil:
		return inspection.Answer{}, false
	}
	return st.svc.newRejection(f.Key, recipe, err), true
}

// newRejection builds the answer for a frame that was not accepted, and therefore not recorded. The answer carries the
// recipe's fallback verdict, unless the recipe is nil or the frame was invalid.
func (s *InspectionService) newRejection(
	key inspection.FrameKey,
	recipe *inspection.Recipe,
	err error,
) inspection.Answer {
	public := apierror.From(err)
	if public.Code == codes.Internal {
		s.deps.Errors.Log(context.Background(), "frame "+key.String(), err)
	}
	j := inspection.Judgement{
		Reason: inspection.ReasonFor(err),
		Detail: public.Message,
		Recipe: recipe.Ref(),
		Node:   s.cfg.Node,
		At:     time.Now().UTC(),
	}
	if j.Reason == inspection.ReasonInvalid {
		j.Source = inspection.SourceRule
	} else if recipe != nil && recipe.Fallback.FallbackVerdict() {
		j.Verdict = recipe.Fallback
	}
	effective := inspection.EffectiveVerdict{
		Verdict: j.Verdict,
		Source:  j.Source,
		Reason:  j.Reason,
	}
	return inspection.Answer{
		ID:        key.ID(),
		Key:       key,
		Verdict:   j.Verdict,
		Effective: effective,
		Judgement: j,
	}
}

// checkSegments checks that the recipe requires a view for every segment of a split image, such as top1 to top3.
// Otherwise a part could pass on one good segment, before the others are judged.
func checkSegments(f *inspection.Frame, recipe *inspection.Recipe) error {
	prefix := strings.TrimRight(f.View, "0123456789")
	for i := uint32(1); recipe != nil && i <= f.Segments; i++ {
		if !slices.Contains(recipe.Views, fmt.Sprint(prefix, i)) {
			return fmt.Errorf("%w: the image is cut into %d views, and recipe %s does not require all: "+
				"list %s1 to %s%d in its views",
				inspection.ErrInvalid, f.Segments, recipe.Name, prefix, prefix, f.Segments)
		}
	}
	return nil
}
