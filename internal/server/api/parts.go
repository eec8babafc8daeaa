package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxLongPoll is the longest time that a long-polling request may wait for a change.
const maxLongPoll = time.Minute

// Parts queries parts, and records dispositions and serial numbers that arrive after the run.
type Parts interface {
	// GetRun takes the result ID of a frame and returns the part to which that frame belongs, or ErrNotFound.
	GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error)
	// ListRuns returns a page of parts. It returns ErrInvalid if the cursor belongs to a different query.
	ListRuns(ctx context.Context, q trace.RunQuery) (trace.RunPage, error)
	// RunsAfter returns the parts that changed after the cursor c.After, oldest change first. The returned page
	// includes the cursor for the next call. If nothing has changed yet, RunsAfter waits for up to c.Wait.
	RunsAfter(ctx context.Context, c trace.RunChanges, q trace.RunQuery) (trace.RunPage, error)
	// SetSerial assigns a serial to a part that was inspected without one. It returns ErrNotFound for an unknown part,
	// and ErrExists if the part has a different serial.
	SetSerial(ctx context.Context, id inspection.ResultID, serial string) (trace.Run, error)
	// DisposePart records a dispositions on every frame of a part, as Results.Dispose does for one frame.
	DisposePart(
		ctx context.Context,
		id inspection.ResultID,
		dispositions ...inspection.Disposition,
	) (trace.Run, error)
	// Repair records that a part was repaired, and returns the run that now counts at each affected station.
	//
	// The error is ErrInvalid for a bad request, ErrNotFound if the serial number was never inspected, or ErrExists if
	// a different repair has the same ID.
	Repair(ctx context.Context, r trace.Repair) (trace.RepairOutcome, error)
	// FreeParts records a user's decision to unblock parts. The parts were blocked because a database restore may have
	// lost some of their results.
	FreeParts(ctx context.Context, w trace.RestoreWaiver) error
}

// maxDetailedParts limits the page size when details are requested, so that a page fits gRPC's default limit of 4 MiB.
const maxDetailedParts = 100

// PartDetails converts parts to protobuf messages, adding details such as their defects. These are the same details
// that webhooks and message brokers receive.
type PartDetails interface {
	// Messages returns the parts with their details, in the same order.
	Messages(ctx context.Context, runs ...trace.Run) ([]*assayv1.Part, error)
}

// RecipeRevisions finds the recipe that judged a part.
type RecipeRevisions interface {
	RecipeResolver
	// Recipe returns a revision of the named recipe, and its source text. Revision 0 means the current one. It fails
	// with ErrNotFound or ErrUnknownRecipe if there is no such revision or recipe.
	Recipe(ctx context.Context, name string, revision int) (inspection.RecipeStatus, string, error)
}

// PartService queries and updates the records of inspected parts. It also serves the interlock, which tells a PLC or
// MES whether a part may pass.
type PartService struct {
	assayv1.UnsafePartServiceServer
	*Env
	Parts     Parts // Parts must be wrapped by ScopeParts, which restricts callers to their own production lines.
	Interlock interlock.CheckFunc
	Details   PartDetails // If Details is nil, parts are returned without details such as their defects.
	// Results must be wrapped by ScopeResults, which restricts callers to their own production lines.
	Results ResultGetter
	Catalog RecipeRevisions
	Log     *slog.Logger
}

// Register adds the gRPC service and the HTTP route /v1/interlock.
func (s *PartService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterPartServiceServer(server, s)
	mux.HandleFunc("GET /v1/interlock", s.handleInterlock)
}

// WatchParts sends changes until the watcher disconnects or the node shuts down.
func (s *PartService) WatchParts(
	r *assayv1.WatchPartsRequest,
	stream grpc.ServerStreamingServer[assayv1.WatchPartsResponse],
) error {
	ctx, cancel := s.Drain.Context(stream.Context())
	defer cancel()
	for after := r.GetCursor(); ; {
		resp, err := s.listPartChanges(ctx, r, after, maxLongPoll)
		switch {
		case errors.Is(context.Cause(ctx), transport.ErrDraining):
			return transport.ErrDraining
		case err != nil:
			return s.Errors.Status(stream.Context(), "WatchParts", err)
		}
		// Send an empty page only at the start of a new watch, to give the client a cursor to resume from.
		if len(resp.GetParts()) > 0 || after == "" {
			if err := stream.Send(resp); err != nil {
				return err
			}
		}
		after = resp.GetCursor()
	}
}

// GetPart implements assayv1.PartServiceServer.
func (s *PartService) GetPart(ctx context.Context, r *assayv1.GetPartRequest) (*assayv1.GetPartResponse, error) {
	id := inspection.ResultID(r.GetId())
	if err := ValidateID(id); err != nil {
		return nil, err
	}
	run, err := s.Parts.GetRun(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("part of result %s: %w", id, err)
	}
	messages, err := s.messages(ctx, r.GetDetails(), run)
	if err != nil {
		return nil, err
	}
	return &assayv1.GetPartResponse{Part: messages[0]}, nil
}

// messages converts parts to API messages, optionally with details. It does not check access.
func (s *PartService) messages(ctx context.Context, details bool, runs ...trace.Run) ([]*assayv1.Part, error) {
	if details && s.Details != nil {
		return s.Details.Messages(ctx, runs...)
	}
	messages := make([]*assayv1.Part, len(runs))
	for i, run := range runs {
		messages[i] = proto.FromPart(run)
	}
	return messages, nil
}

// ListParts implements assayv1.PartServiceServer.
func (s *PartService) ListParts(ctx context.Context, r *assayv1.ListPartsRequest) (*assayv1.ListPartsResponse, error) {
	q, err := parsePartQuery(r.GetFilter(), r.GetPageSize(), r.GetPageToken())
	if err != nil {
		return nil, err
	}
	page, err := s.Parts.ListRuns(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list parts: %w", err)
	}
	resp := &assayv1.ListPartsResponse{NextPageToken: page.Next}
	for _, run := range page.Runs {
		resp.Parts = append(resp.Parts, proto.FromPart(run))
	}
	return resp, nil
}

// listPartChanges returns one page of the parts that changed after the given cursor. If there are none, it waits up to
// the given duration for a change.
func (s *PartService) listPartChanges(
	ctx context.Context,
	r *assayv1.WatchPartsRequest,
	after string,
	wait time.Duration,
) (*assayv1.WatchPartsResponse, error) {
	q, err := parsePartQuery(r.GetFilter(), r.GetPageSize(), after)
	if err != nil {
		return nil, err
	}
	q.Cursor = ""
	if r.GetDetails() {
		q.Limit = min(q.Limit, maxDetailedParts)
	}
	page, err := s.Parts.RunsAfter(ctx, trace.RunChanges{After: after, Wait: wait}, q)
	if err != nil {
		return nil, fmt.Errorf("changes of parts: %w", err)
	}
	messages, err := s.messages(ctx, r.GetDetails(), page.Runs...)
	if err != nil {
		return nil, err
	}
	return &assayv1.WatchPartsResponse{Parts: messages, Cursor: page.Next}, nil
}

// parsePartQuery parses and validates a filter.
func parsePartQuery(f *assayv1.PartFilter, pageSize int32, cursor string) (trace.RunQuery, error) {
	if pageSize < 0 || pageSize > maxPageSize {
		return trace.RunQuery{}, fmt.Errorf("%w: page_size is %d: give 1 to %d, or 0 for 100",
			inspection.ErrInvalid, pageSize, maxPageSize)
	}
	q, err := proto.ToPartQuery(f)
	if err != nil {
		return q, err
	}
	q.CleanNames()
	q.Limit = int(pageSize)
	q.Cursor = cursor
	return q, ValidateQuery(inspection.Query{
		Serial:    q.Serial,
		Line:      q.Line,
		Station:   q.Station,
		Lot:       q.Lot,
		WorkOrder: q.WorkOrder,
		Product:   q.Product,
		Recipe:    q.Recipe,
		RunID:     q.RunID,
		Verdicts:  q.Verdicts,
		From:      q.From,
		To:        q.To,
		Cursor:    q.Cursor,
	})
}

// CheckInterlock reports whether a part is allowed to leave a station. Clients must treat an error as a refusal.
func (s *PartService) CheckInterlock(
	ctx context.Context,
	r *assayv1.CheckInterlockRequest,
) (*assayv1.CheckInterlockResponse, error) {
	q, err := parsePartQuery(
		&assayv1.PartFilter{
			Serial:  r.GetSerial(),
			Line:    r.GetLine(),
			Station: r.GetStation(),
			Recipe:  r.GetRecipe(),
		},
		0,
		"",
	)
	if err == nil {
		err = proto.ValidTime("since", r.GetSince())
	}
	if err != nil {
		return nil, err
	}
	for _, f := range [...]struct{ name, value string }{
		{"serial", q.Serial},
		{"line", q.Line},
		{"station", q.Station},
	} {
		if f.value == "" {
			return nil, fmt.Errorf("%w: %s is empty: name the part and the station that it leaves",
				inspection.ErrInvalid, f.name)
		}
	}
	// Fail explicitly if the caller may not access this production line. If we just filtered out the line's parts, the
	// interlock would wrongly answer "not inspected".
	if _, err := AllowedLines(ctx, []string{q.Line}); err != nil {
		return nil, err
	}
	// A camera's key may be limited to one station.
	who := access.Caller(ctx)
	if err := who.CheckCamera(inspection.FrameKey{Line: q.Line, Station: q.Station, Camera: who.Camera}); err != nil {
		return nil, err
	}
	d, err := s.Interlock(ctx, interlock.Question{
		Line:    q.Line,
		Station: q.Station,
		Serial:  q.Serial,
		Recipe:  q.Recipe,
		Since:   proto.ToTime(r.GetSince()),
	})
	if err != nil {
		return nil, fmt.Errorf("may part %q pass: %w", q.Serial, err)
	}
	resp := &assayv1.CheckInterlockResponse{
		Allowed:   d.Allowed(),
		Refusal:   string(d.Refusal()),
		Detail:    d.Why(),
		Problem:   proto.FromProblem(d.Problem()),
		CheckedAt: timestamppb.Now(),
	}
	if d.Run() == nil {
		return resp, nil
	}
	resp.Part = proto.FromPart(*d.Run())
	if r.GetFindings() {
		if resp.Findings, resp.Defects, err = s.summarize(ctx, d.Run()); err != nil {
			return nil, err
		}
	}
	if r.GetUnits() {
		if resp.Units, err = s.checkUnits(ctx, d); err != nil {
			return nil, err
		}
	}
	return resp, nil
}

// ListPartChanges is the long-polling form of WatchParts.
func (s *PartService) ListPartChanges(
	ctx context.Context,
	r *assayv1.ListPartChangesRequest,
) (*assayv1.WatchPartsResponse, error) {
	wait := r.GetWait().AsDuration()
	if wait < 0 || wait > maxLongPoll {
		return nil, fmt.Errorf(
			"%w: wait is %v: give a time such as 30s, at most %v",
			inspection.ErrInvalid,
			wait,
			maxLongPoll,
		)
	}
	watch := &assayv1.WatchPartsRequest{Filter: r.GetFilter(), PageSize: r.GetPageSize(), Details: r.GetDetails()}
	return AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.WatchPartsResponse, error) {
		return s.listPartChanges(ctx, watch, r.GetCursor(), wait)
	})
}

// handleInterlock is the HTTP form of CheckInterlock. It answers 200 only if the interlock allows the part, and 409 if
// it refuses the part.
func (s *PartService) handleInterlock(w http.ResponseWriter, r *http.Request) {
	req := &assayv1.CheckInterlockRequest{}
	err := httpjson.ParametersOf(req).Read(r.URL.RawQuery)
	var resp *assayv1.CheckInterlockResponse
	if err == nil {
		resp, err = s.CheckInterlock(r.Context(), req)
	}
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	httpStatus := http.StatusConflict
	if resp.GetAllowed() {
		httpStatus = http.StatusOK
	}
	httpjson.Write(s.Errors, w, r, httpStatus, resp)
}
