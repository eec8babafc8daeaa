package plant

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// sendByCall is like send, but uses the unary call. After an error, it repeats the call with the same idempotency key
// at the next node, as the guide advises.
func (c *cell) sendByCall(r *run, frame inspection.Frame) inspection.Answer {
	camera := inspection.CameraName{Line: r.station.line, Station: r.station.name, Camera: "camera"}
	request := &assayv1.InspectImageRequest{
		Recipe:         r.station.recipe.name,
		Image:          testutil.Mono8ToPNG(c.plant.t, frame.Image),
		Serial:         frame.Serial,
		View:           frame.View,
		RunId:          frame.RunID,
		Line:           camera.Line,
		Station:        camera.Station,
		Camera:         camera.Camera,
		IdempotencyKey: c.newID(),
		Budget:         durationpb.New(frame.Budget),
		CameraSettings: string(frame.CameraSettings),
	}
	r.id = string(camera.CallKey(request.IdempotencyKey).ID())
	totals.calls.Add(1)
	for i := range nodeCount {
		n := c.plant.nodes[(*r.calledNode+i)%nodeCount]
		// Skip a frozen node too. A call that waits there seems newer than it is, which is a documented gap.
		if !n.runs() {
			continue
		}
		request.Age = durationpb.New(time.Since(r.taken))
		ctx, cancel := context.WithTimeout(c.plant.ctx, 2*frame.Budget)
		got, err := assayv1.NewInspectionServiceClient(n.conn).InspectImage(ctx, request)
		cancel()
		c.logf("    %s %s: call to node %s: %v %s %s, error: %v",
			r.serial, r.id, n.Name, got.GetVerdict(), got.GetReason(), got.GetDetail(), err)
		if status.Code(err) == codes.AlreadyExists {
			c.fail("any node accepts a repeated call", "%v", err)
		}
		if err != nil {
			continue
		}
		r.node = n
		r.toldPass = proto.ToVerdict(got.GetVerdict()) == inspection.Pass
		if r.toldPass {
			totals.passedCalls.Add(1)
		}
		c.noteJudge(r, got.GetRecipe().GetDigest())
		effective := inspection.EffectiveVerdict{Reason: inspection.Reason(got.GetReason())}
		return inspection.Answer{Recorded: true, Effective: effective}
	}
	return inspection.Answer{}
}
