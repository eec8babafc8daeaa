package plant

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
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
		timeout := 2 * frame.Budget
		switch {
		case n.IsOff() || n.isStarting:
			continue
		case !n.runs():
			// The call waits in the frozen node's socket. A freeze that is shorter than a lease would make the image
			// seem newer than it is, which is a documented gap.
			timeout = store.DefaultLease + clockMargin
		}
		if !c.plant.isHealthy(n) {
			totals.callsToLostNodes.Add(1)
		}
		request.Age = durationpb.New(time.Since(r.taken))
		ctx, cancel := context.WithTimeout(c.plant.ctx, timeout)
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
		if n.database.isCut.Load() || c.plant.isDatabaseOff {
			c.fail("a node without the database answers no call", "node %s answers %v", n.Name, got.GetVerdict())
		}
		r.node = n
		r.station.lastCall[n] = time.Now()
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

// callerTTL is a little less than the time for which a node remembers that a station has called it.
const callerTTL = 9 * time.Minute

// noteLoss is called just before node n is killed, frozen or cut off from the database.
func (p *plant) noteLoss(n *node) {
	if p.isOnline(n) {
		n.lostAt = time.Now()
	}
}

// doubtRunsOfLostNodes tells the oracle which runs are in doubt because their station has called a node that is now
// lost. The leases of the lost nodes must have expired.
func (c *cell) doubtRunsOfLostNodes() {
	for _, r := range c.runs {
		for n, called := range r.station.lastCall {
			isRegistered := called.After(n.launchedAt) && n.lostAt.Sub(called) < callerTTL
			r.mayHaveLostRetest = r.mayHaveLostRetest || isRegistered && r.taken.Before(n.lostAt)
		}
	}
}

// forgetLosses is called before the lost nodes come back.
func (p *plant) forgetLosses() {
	for _, n := range p.nodes {
		n.lostAt = time.Time{}
	}
	for _, c := range p.cells {
		for _, r := range c.runs {
			r.mayHaveLostRetest = false
		}
	}
}
