package ingest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These names apply to a unary call if neither its request nor its credential gives a name.
const (
	defaultLine    = "calls"
	defaultStation = "calls"
	defaultCamera  = "local"
)

// maxIdempotencyKey is the longest idempotency key in bytes. The key becomes a part of the frame's session, which must
// fit in inspection.MaxName.
const maxIdempotencyKey = 128

// call is a unary request to inspect one image, from gRPC or HTTP. See ADR 0003.
type call struct {
	request *assayv1.InspectImageRequest // The request's own field Image is not used.
	file    *inspection.Buffer           // file is the image file as it was sent, which may be compressed.
	began   time.Time                    // began is when the node started to receive the request.
	warning string                       // warning names the fields of a form that may be misspelt.
	invalid error                        // invalid becomes Job.Invalid.
}

// inspectCall judges and records a call's image. It returns a response only if the result is recorded. If ctx ends, the
// pipeline still records the frame.
func (s *InspectionService) inspectCall(ctx context.Context, c call) (*assayv1.InspectImageResponse, error) {
	if s.deps.Drain.Draining() {
		return nil, transport.ErrDraining
	}
	if err := c.validate(); err != nil {
		return nil, err
	}
	camera, err := c.cameraName(access.Caller(ctx))
	if err != nil {
		return nil, err
	}
	image, err := s.readImage(callOwner(ctx), c.file)
	if err != nil {
		return nil, err
	}
	defer image.Data.Release()
	idempotencyKey := c.request.GetIdempotencyKey()
	if idempotencyKey == "" {
		idempotencyKey = ulid.Make().String()
	}
	job, err := s.buildCallJob(ctx, c, camera.CallKey(idempotencyKey), image.Image)
	if err != nil {
		return nil, err
	}

	s.metrics.frames.Inc()
	s.metrics.bytes.Add(float64(image.Data.Len()))
	s.inFlight.Add(1)
	defer s.inFlight.Add(-1)
	answer, err := s.runPipeline(ctx, job)
	if err != nil {
		return nil, err
	}
	s.metrics.countAnswer(answer)
	if !answer.Recorded {
		return nil, fmt.Errorf(
			"%w: the result is not recorded yet (%s): treat the part as not good, and repeat the call with "+
				"idempotency_key=%s at this node or another",
			inspection.ErrNotReady, cmp.Or(answer.Judgement.Detail, string(answer.Effective.Reason)), idempotencyKey)
	}
	response := newCallResponse(answer)
	response.Warning = c.warning
	if image.damage != nil && answer.Judgement.Reason == inspection.ReasonImage {
		response.Detail = image.damage.Error() // The pipeline only knows that the file is neither JPEG nor PNG.
	}
	if c.request.GetInterlock() {
		response.Interlock = s.askInterlock(ctx, &job.Frame)
	}
	return response, nil
}

// adoptIdempotencyKeys copies the values of the header Idempotency-Key into the request. It returns ErrInvalid if the
// request then has two different keys.
func adoptIdempotencyKeys(request *assayv1.InspectImageRequest, header []string) error {
	for _, key := range header {
		if request.IdempotencyKey != "" && request.IdempotencyKey != key {
			return fmt.Errorf("%w: the request has two different idempotency keys: give one", inspection.ErrInvalid)
		}
		request.IdempotencyKey = key
	}
	return nil
}

// validate checks the fields that Frame.Validate does not know, or for which it would give a stream's remedy.
func (c call) validate() error {
	if _, err := inspection.NewFields(c.request.GetFields()); err != nil {
		return err
	}
	key := c.request.GetIdempotencyKey()
	var problem string
	switch {
	case inspection.CleanName(c.request.GetRecipe()) == "":
		problem = "the request names no recipe: give one, as in recipe=cover"
	case proto.ToDuration(c.request.GetAge()) < 0:
		problem = "age is negative: give the time since the image was taken"
	case len(key) > maxIdempotencyKey || key != inspection.CleanName(key):
		problem = fmt.Sprintf("idempotency_key is not a printable text of at most %d bytes without a blank at its "+
			"end: use a UUID, for example", maxIdempotencyKey)
	default:
		return inspection.ValidName("idempotency_key", key)
	}
	return fmt.Errorf("%w: %s", inspection.ErrInvalid, problem)
}

// cameraName returns the camera under which the call is recorded. Each part of the name comes from the request, or else
// from the credential, or else is the default.
func (c call) cameraName(who access.Principal) (inspection.CameraName, error) {
	identity, _ := who.Identity()
	name := inspection.CameraName{
		Line:    inspection.CleanName(c.request.GetLine()),
		Station: cmp.Or(inspection.CleanName(c.request.GetStation()), who.Station, defaultStation),
		Camera:  cmp.Or(inspection.CleanName(c.request.GetCamera()), who.Camera, identity, defaultCamera),
	}
	switch {
	case name.Camera == inspection.ArmingCamera:
		return name, fmt.Errorf("%w: the camera name %q is reserved for the requests of a PLC: choose another",
			inspection.ErrInvalid, name.Camera)
	case name.Line != "":
	case len(who.Lines) == 0:
		name.Line = defaultLine
	case len(who.Lines) == 1:
		name.Line = who.Lines[0]
	default:
		return name, fmt.Errorf("%w: the credential of %s is for several lines: give line as one of %s",
			inspection.ErrInvalid, who.Name, strings.Join(who.Lines, ", "))
	}
	return name, nil
}

// buildCallJob prepares a call's frame for inspection, as stream.buildJob does for a streamed frame. An error means
// that the call is refused, and that nothing is recorded.
func (s *InspectionService) buildCallJob(
	ctx context.Context,
	c call,
	key inspection.FrameKey,
	image inspection.Image,
) (inspection.Job, error) {
	job := inspection.Job{
		Frame:             c.frame(key, image),
		Received:          time.Now(),
		Invalid:           c.invalid,
		HasIdempotencyKey: c.request.GetIdempotencyKey() != "",
	}
	if err := cmp.Or(key.Validate(), access.Caller(ctx).CheckCamera(key), s.checkNotArmed(key)); err != nil {
		return job, err
	}
	if s.deps.AdmitCall != nil {
		if err := s.deps.AdmitCall(c.began); err != nil {
			return job, err
		}
	}
	f := &job.Frame
	host, _, _ := net.SplitHostPort(transport.PeerAddress(ctx)) // empty for a Unix socket
	f.Capture = inspection.Capture{
		Received: job.Received,
		Age:      min(f.Age, inspection.MaxAge),
		// The sender measured the age before the upload, so a slow upload must not make the image seem newer.
		Uncertainty: job.Received.Sub(c.began),
		Host:        host,
	}
	if err := s.resolveJob(&job, s.callRepeats); err != nil {
		return job, err
	}
	if job.Recipe == nil {
		// Ask again for the catalog's own error, which lists the recipes or says that this recipe was retired.
		_, _, err := s.deps.Catalog.Resolve(f.Recipe)
		return job, cmp.Or(err, inspection.ErrUnknownRecipe)
	}
	if !f.Simulated {
		checkSettings(&job, false)
		f.Capture.Conflict = s.deps.Cameras.NoteCall(key, f.View)
	}
	s.applyMode(&job)
	return job, nil
}

// frame returns the frame that a stream would have sent for the same request.
func (c call) frame(key inspection.FrameKey, image inspection.Image) inspection.Frame {
	r := c.request
	f := proto.ToFrame(key, &assayv1.FrameHeader{
		Seq:            key.Seq,
		Recipe:         r.GetRecipe(),
		Serial:         r.GetSerial(),
		Lot:            r.GetLot(),
		View:           r.GetView(),
		Reference:      r.GetReference(),
		RunId:          r.GetRunId(),
		Age:            r.GetAge(),
		Budget:         r.GetBudget(),
		CameraSettings: r.GetCameraSettings(),
		Sensor:         r.GetSensor(),
		CameraSerial:   r.GetCameraSerial(),
		Simulated:      r.GetSimulated(),
		Fields:         r.GetFields(),
	}, image.Data)
	f.Image = image
	f.CleanNames()
	return f
}

// checkNotArmed returns ErrRefused if the key's station is armed in this node's settings, or if another node has the
// station's lease. It neither touches the station's request nor asks for the lease.
func (s *InspectionService) checkNotArmed(key inspection.FrameKey) error {
	_, isLeased := s.deps.Stations.Holder(key.Line, key.Station)
	if !isLeased && s.deps.Stations.Station(key.Line, key.Station) == nil {
		return nil
	}
	return fmt.Errorf("%w: station %s/%s is armed, and an image from a single call must never answer a PLC: "+
		"name another station, or connect the camera with a stream", inspection.ErrRefused, key.Line, key.Station)
}

func newCallResponse(a inspection.Answer) *assayv1.InspectImageResponse {
	j := proto.FromJudgement(a.Judgement)
	values := map[string]*assayv1.ToolValue{}
	var objects []*assayv1.ObjectResult
	for _, region := range j.GetRegions() {
		for _, object := range region.GetObjects() {
			object.Region = region.GetName()
			objects = append(objects, object)
		}
		for _, value := range region.GetValues() {
			values[inspection.ValueRef{Region: region.GetName(), Value: value.GetName()}.String()] = value
		}
	}
	return &assayv1.InspectImageResponse{
		Verdict:  proto.FromVerdict(a.Verdict),
		Reason:   string(a.Effective.Reason),
		Detail:   j.GetDetail(),
		ResultId: string(a.ID),
		Defects:  j.GetDefects(),
		Objects:  objects,
		Values:   values,
		Codes:    j.GetCodes(),
		Line:     a.Key.Line,
		Station:  a.Key.Station,
		Repeated: a.Repeated,
		Recipe:   j.GetRecipe(),
	}
}

// callBody is the memory for the request of one unary call. Its bytes count against the Budget before they are read.
type callBody struct {
	svc    *InspectionService
	owner  budgetOwner
	pooled *[]byte // pooled is nil until grow has succeeded.
}

// callOwner returns the owner of a call's memory. The owner has no camera name, because a gRPC request names its camera
// only in the body. All calls of one credential therefore have the share of one camera.
func callOwner(ctx context.Context) budgetOwner { return ownerOf(ctx, inspection.FrameKey{}) }

func (s *InspectionService) newCallBody(ctx context.Context) *callBody {
	return &callBody{svc: s, owner: callOwner(ctx)}
}

func (b *callBody) bytes() []byte {
	if b.pooled == nil {
		return nil
	}
	return *b.pooled
}

// grow enlarges the body to size bytes, and keeps its content. The error wraps ErrFrameTooLarge or ErrOverloaded.
//
// A call does not wait for the Budget as a stream does, because gRPC buffers up to 8 MiB for each waiting call.
func (b *callBody) grow(size int64) error {
	if limit := int64(b.svc.cfg.MaxFrameBytes); size > limit {
		return fmt.Errorf("%w: an image may have at most %d bytes, also after unpacking: send a smaller image, or "+
			"raise limits.frame_bytes",
			apierror.ErrFrameTooLarge, limit)
	}
	if !b.svc.deps.Budget.tryAdd(b.owner, size-int64(len(b.bytes()))) {
		return errFull
	}
	larger := b.svc.callBuffers.Get(int(size))
	if b.pooled != nil {
		copy(*larger, *b.pooled)
		b.svc.callBuffers.Put(b.pooled)
	}
	b.pooled = larger
	return nil
}

// free returns the body's bytes to the Budget and to the pool. Call it exactly once.
func (b *callBody) free() {
	if b.pooled != nil {
		b.svc.deps.Budget.release(b.owner, int64(len(*b.pooled)))
		b.svc.callBuffers.Put(b.pooled)
	}
}

var errFull = fmt.Errorf("%w: the images in flight fill limits.in_flight_bytes, so this one was not inspected: "+
	"repeat the call, and make fewer calls at once", inspection.ErrOverloaded)

// errIncomplete replaces the error from reading a request, which names network addresses and has no remedy.
var errIncomplete = fmt.Errorf("%w: the request broke off or arrived too slowly: send it again", inspection.ErrInvalid)
