package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/preview"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These constants limit the cost of live previews, so that previews do not delay inspection. All previews together may
// use a third of one CPU core and 4 MB/s of the network.
const (
	// After rendering a preview, the agent pauses for previewIdleFactor times the rendering time.
	previewIdleFactor = 2
	previewByteTime   = 250 * time.Nanosecond
)

// commandTimeout is the timeout for a preview or trigger command. By then, the node has stopped waiting for the reply.
const commandTimeout = 30 * time.Second

// execute carries out a node's command.
func (l *link) execute(ctx context.Context, c *assayv1.AgentCommand) *assayv1.AgentReply {
	reply := &assayv1.AgentReply{Id: c.GetId()}
	err := inspection.CatchPanic(func() error { return l.dispatch(ctx, c, reply) })
	if stack := inspection.PanicStack(err); stack != "" {
		l.agent.log.Error("a command of the console panicked; please report it", "error", err, "stack", stack)
	}
	if err != nil {
		reply.Code = uint32(errorCode(err))
		reply.Message = validText(err.Error())
	}
	return reply
}

func errorCode(err error) codes.Code {
	switch {
	case errors.Is(err, inspection.ErrNotFound):
		return codes.NotFound
	case errors.Is(err, inspection.ErrStale):
		return codes.Aborted
	case errors.Is(err, inspection.ErrImage):
		return codes.DataLoss
	case errors.Is(err, inspection.ErrInvalid):
		return codes.InvalidArgument
	}
	return codes.FailedPrecondition
}

func (l *link) dispatch(ctx context.Context, c *assayv1.AgentCommand, reply *assayv1.AgentReply) (err error) {
	a := l.agent
	cfg, runners := l.view()
	if c.GetDiscover() || c.GetAdd() != nil {
		switch {
		case !l.canAdd(cfg):
			return errors.New("this node is not listed at the top of the agent's file: add the camera there by hand")
		case c.GetDiscover():
			reply.Devices = a.freeDevices()
			return nil
		}
		return a.addCamera(c, reply)
	}
	i := slices.IndexFunc(runners, func(r *runner) bool {
		line, station := cfg.placeOf(r.cam)
		return r.cam.Name == c.GetCamera() && line == c.GetLine() && station == c.GetStation()
	})
	if i < 0 {
		return fmt.Errorf("camera %q: %w", c.GetCamera(), inspection.ErrNotFound)
	}
	r := runners[i]
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	switch action := c.GetAction().(type) {
	case *assayv1.AgentCommand_Preview:
		reply.Preview, err = a.preview(ctx, r, action.Preview)
	case *assayv1.AgentCommand_GetSettings:
		reply.Settings, err = r.settings()
	case *assayv1.AgentCommand_Trigger:
		err = a.Trigger(ctx, r.cam.Name)
	case *assayv1.AgentCommand_Change:
		err = a.changeCamera(r, action.Change, reply)
	case *assayv1.AgentCommand_Trial:
		err = r.trySettings(action.Trial)
	case *assayv1.AgentCommand_Remove:
		err = a.removeCamera(r, reply)
	default:
		err = errors.New("the agent does not know this command: update it to the node's version")
	}
	return err
}

// preview renders a camera's latest image. It releases the image right after rendering, so that a slow network does not
// tie up the image's buffer.
func (a *Agent) preview(
	ctx context.Context,
	r *runner,
	request *assayv1.PreviewCommand,
) (*assayv1.CameraPreview, error) {
	im := r.tap.latestImage()
	im.Data.Release()
	if im.Data == nil || im.id() == request.GetAfter() {
		return &assayv1.CameraPreview{}, nil
	}
	select {
	case a.rendering <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	start := time.Now()
	p := &assayv1.CameraPreview{}
	defer func() {
		pause := max(previewIdleFactor*time.Since(start), time.Duration(len(p.GetData()))*previewByteTime)
		if request.GetWhole() { // A recording lasts only minutes, and is of no use if parts jump between its frames.
			pause = 0
		}
		time.AfterFunc(pause, func() { <-a.rendering })
	}()
	if im = r.tap.latestImage(); im.Data == nil { // the camera has stopped meanwhile
		return p, nil
	}
	defer im.Data.Release()
	p, err := preview.Render(im.Image, request)
	if err != nil {
		return nil, err
	}
	p.Id = im.id()
	p.Age = proto.FromDuration(time.Since(im.at))
	return p, nil
}
