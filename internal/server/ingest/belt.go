package ingest

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Belts serves the cameras that follow parts on a belt. Each method is called with the context of the camera's stream.
type Belts interface {
	// FindParts returns the boxes in a small frame by the job's deadline, and records nothing. The job's model may still
	// be loading.
	FindParts(ctx context.Context, job inspection.Job) (inspection.BeltSighting, error)
	// RecordUnobserved returns nil once the period is durable.
	RecordUnobserved(ctx context.Context, p inspection.UnobservedPeriod) error
	// SeenBefore returns when any node last heard from the camera's previous session, or the zero time if none has.
	SeenBefore(ctx context.Context, key inspection.FrameKey) (time.Time, error)
}

// restartMargin allows for the parts that had passed the line, but had no record yet, when a camera's client ended.
const restartMargin = time.Second

// acceptBoxRequest starts the search for parts in a small frame. A returned error ends the whole stream.
func (st *stream) acceptBoxRequest(h *assayv1.FrameHeader, image *inspection.Buffer, received time.Time) error {
	if err := st.takeCredit(h); err != nil {
		image.Release()
		return err
	}
	tracked := st.svc.deps.Budget.track(ownerOf(st.ctx, st.key), image)
	job, err := st.buildBoxJob(h, tracked, received)
	accepted := st.spawn(func() {
		defer tracked.Release()
		var found inspection.BeltSighting
		if err == nil {
			found, err = st.svc.deps.Belts.FindParts(st.ctx, job)
		}
		reply := proto.FromBeltSighting(found)
		reply.Seq = h.GetSeq()
		if err != nil {
			reply.Error = "the node could not search for parts: " + apierror.From(err).Message
		}
		st.svc.metrics.countBoxRequest(err)
		st.enqueue(outgoing{
			returnsCredit: true,
			msg:           &assayv1.InspectResponse{Message: &assayv1.InspectResponse_Boxes{Boxes: reply}},
		})
	})
	if !accepted {
		tracked.Release()
	}
	return nil
}

func (st *stream) buildBoxJob(
	h *assayv1.FrameHeader,
	image *inspection.Buffer,
	received time.Time,
) (job inspection.Job, err error) {
	job = inspection.Job{Frame: proto.ToFrame(st.key, h, image), Received: received}
	f := &job.Frame
	f.CleanNames()
	f.Recipe = cmp.Or(f.Recipe, st.recipe, st.currentOrder().Recipe)
	if err := f.Validate(); err != nil {
		return job, err
	}
	// A recipe whose model is still loading comes with an error too, but the request can wait for that model.
	if job.Recipe, job.Model, err = st.svc.deps.Catalog.Resolve(f.Recipe); job.Recipe == nil {
		return job, err
	}
	b := job.Recipe.Belt
	if b == nil || st.svc.deps.Belts == nil {
		return job, fmt.Errorf("%w: recipe %s has no belt: send each part as a frame", inspection.ErrInvalid, f.Recipe)
	}
	// This happens for a moment after a release has changed the belt, and would give boxes at the wrong scale.
	if im := st.svc.fillImageSize(f.Image); (inspection.Size{Width: im.Width, Height: im.Height}) != b.SmallSize {
		return job, fmt.Errorf("%w: the small frame has %d x %d px: send %d x %d px",
			inspection.ErrImage, im.Width, im.Height, b.SmallSize.Width, b.SmallSize.Height)
	}
	if f.Simulated {
		job.Priority = inspection.PriorityBulk
	} else {
		st.camera.NoteBoxRequest()
		// A camera must be registered in a cluster before its records are safe, and an empty belt sends no part.
		st.camera.ClaimView(f.View)
	}
	// A window's time runs from its capture, so with at least the same budget it is due before this request.
	if budget := max(f.Budget, job.Recipe.Budget); budget > 0 {
		job.Deadline = received.Add(budget)
	}
	return job, nil
}

// receiveUnobserved records a period in which the camera could not follow its belt.
func (st *stream) receiveUnobserved(m *assayv1.Unobserved, received time.Time) error {
	p := proto.ToUnobserved(st.key, m, received)
	p.Recipe = inspection.CleanName(p.Recipe)
	p.Lot = inspection.CleanName(p.Lot)
	p.Detail = inspection.TruncateDetail(p.Detail)
	if err := p.Validate(); err != nil {
		return status.Error(codes.InvalidArgument, "unobserved: "+err.Error())
	}
	return st.recordReport("unobserved", &assayv1.Recorded{Unobserved: []uint64{m.GetReport()}}, func() error {
		if st.simulated || st.svc.deps.Belts == nil {
			return nil
		}
		return st.withSemaphore(st.svc.reportSlots, func(ctx context.Context) error {
			return st.recordUnobserved(ctx, p, received)
		})
	})
}

func (st *stream) recordUnobserved(ctx context.Context, p inspection.UnobservedPeriod, received time.Time) error {
	if p.Reason == inspection.UnobservedRestart {
		seen, err := st.svc.deps.Belts.SeenBefore(ctx, st.key)
		if err != nil || seen.IsZero() {
			return err
		}
		away := min(max(p.From.Sub(seen), 0)+restartMargin, inspection.MaxAge-p.Duration)
		p.From = p.From.Add(-away)
		p.Duration += away
	}
	began := inspection.Capture{Received: received, Age: received.Sub(p.From)}
	// As for a sample, only the best estimate counts. Otherwise the whole downtime of the node would be in doubt.
	began.Sample = p.Reason == inspection.UnobservedRestart
	if st.isInSetupSince(began) {
		return nil // A period stands beside the yield, and so concerns only production.
	}
	order, _ := st.svc.deps.JobOrders.OrderAt(st.key.Line, st.key.Station, began, "")
	p.Recipe = cmp.Or(p.Recipe, st.recipe, order.Recipe)
	p.Lot = cmp.Or(p.Lot, order.Lot)
	return st.svc.deps.Belts.RecordUnobserved(ctx, p)
}

// isInSetupSince reports whether the camera's station has been in setup mode from the given moment until now.
func (st *stream) isInSetupSince(began inspection.Capture) bool {
	modes := st.svc.deps.Modes
	if modes == nil {
		return false
	}
	now := modes.Mode(st.key.Line, st.key.Station)
	then, since := modes.ModeAt(st.key.Line, st.key.Station, began)
	return now.Mode == inspection.ModeSetup && (now.Created || then == inspection.CapturedInSetup && since == now.Since)
}
