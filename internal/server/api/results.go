package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ResultGetter reads one result.
type ResultGetter interface {
	// Get returns one result, or ErrNotFound.
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
}

// Results queries inspection results and records dispositions on them.
type Results interface {
	ResultLister
	// Dispose records a dispositions on a result, with the current time, and returns the updated result. The call is
	// atomic and idempotent. It returns ErrExists if a different disposition already has the same ID. It may also
	// return ErrNotFound or ErrInvalid.
	Dispose(
		ctx context.Context,
		id inspection.ResultID,
		dispositions ...inspection.Disposition,
	) (inspection.Result, error)
	// Watch calls send for every change after the given cursor, until ctx ends or send fails. An empty cursor selects
	// only future changes, and the cursor "0" starts at the beginning. The query's paging and order are ignored.
	// Watch returns ErrOverloaded if the watcher lags too far behind, and ErrInvalid for a malformed cursor.
	Watch(
		ctx context.Context,
		after string,
		q inspection.Query,
		send func(r inspection.Result, cursor string) error,
	) error
}

// ResultService serves inspection results and their images, and records dispositions.
type ResultService struct {
	assayv1.UnsafeResultServiceServer
	*Env
	Node string
	// Results must be wrapped by ScopeResults, which restricts callers to their own production lines.
	Results Results
	Images  Images // Images must be wrapped by ScopeImages, which restricts callers to their own production lines.
	// Catalog provides the rules of the classes that operators give.
	Catalog RecipeRevisions
}

// Register adds the gRPC service and the HTTP routes for images.
func (s *ResultService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterResultServiceServer(server, s)
	mux.HandleFunc("GET /v1/results/{id}/image", s.handleImage)
	s.Viewer.RegisterPNG(mux, "GET /v1/results/{id}", s.resultSource)
	mux.HandleFunc("GET /v1/results/{id}/heatmap", s.handleHeatmap)
	mux.HandleFunc("GET /v1/results/{id}/marked", s.handleMarked)
	s.Viewer.RegisterRoutes(mux, "GET /v1/results/{id}", s.resultSource)
}

const (
	maxPageSize    = 1000
	maxCursorBytes = 1 << 10
	maxVerdicts    = 16 // maxVerdicts limits the number of verdicts in a query filter.
	resultIDLength = 32 // hexadecimal digits
)

// GetResult implements assayv1.ResultServiceServer.
func (s *ResultService) GetResult(
	ctx context.Context,
	r *assayv1.GetResultRequest,
) (*assayv1.GetResultResponse, error) {
	id := inspection.ResultID(r.GetId())
	switch {
	case (id == "") == (r.GetKey() == nil):
		return nil, fmt.Errorf("%w: give either id or key", inspection.ErrInvalid)
	case id != "":
		if err := ValidateID(id); err != nil {
			return nil, err
		}
	default:
		key := proto.ToKey(r.GetKey())
		key.CleanNames()
		if err := key.Validate(); err != nil {
			return nil, fmt.Errorf("key: %w", err)
		}
		id = key.ID()
	}
	res, err := s.Results.Get(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("result %s: %w", id, err)
	}
	resp := &assayv1.GetResultResponse{Result: fromResult(s.Node, res)}
	if r.GetWithImage() {
		resp.Image, err = readImage(ctx, s.Images, id)
		// The image may have been stored just after we read res. Read res again, so that the response does not contain
		// an image while calling it pending.
		if err == nil && resp.Image != nil && res.Image.State == inspection.ImagePending {
			res, err = s.Results.Get(ctx, id)
			resp.Result = fromResult(s.Node, res)
		}
		if err == nil && resp.Image != nil && res.Image.Format == inspection.FormatReduced && !r.GetAsStored() {
			resp.Image, err = s.Viewer.reducedAsPNG(ctx, resp.Image)
		}
		if err != nil {
			return nil, fmt.Errorf("image of result %s: %w", id, err)
		}
	}
	return resp, nil
}

// fromResult converts a result to its API message. If the result does not say which node stores its image, the given
// node is assumed.
func fromResult(node string, r inspection.Result) *assayv1.Result {
	r.Node = cmp.Or(r.Image.Node, node)
	return proto.FromResult(r)
}

// readImage reads a result's image. It returns nil if there is none.
func readImage(ctx context.Context, images Images, id inspection.ResultID) ([]byte, error) {
	content, _, err := images.Open(ctx, id)
	if errors.Is(err, inspection.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = content.Close() }()
	return io.ReadAll(content)
}

// ListResults implements assayv1.ResultServiceServer.
func (s *ResultService) ListResults(
	ctx context.Context,
	r *assayv1.ListResultsRequest,
) (*assayv1.ListResultsResponse, error) {
	if n := r.GetPageSize(); n < 0 || n > maxPageSize {
		return nil, fmt.Errorf("%w: page_size is %d: give 1 to %d, or 0 for 100", inspection.ErrInvalid, n, maxPageSize)
	}
	q, err := proto.ToQuery(r)
	q.CleanNames()
	if err == nil {
		err = ValidateQuery(q)
	}
	if err != nil {
		return nil, err
	}
	page, err := s.Results.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list results: %w", err)
	}
	resp := &assayv1.ListResultsResponse{NextPageToken: page.Next, TotalSize: int32(page.Left)}
	for _, res := range page.Results {
		resp.Results = append(resp.Results, fromResult(s.Node, res))
	}
	return resp, nil
}

// WatchResults sends changes until the watcher disconnects, lags too far (ABORTED), or the node shuts down.
func (s *ResultService) WatchResults(
	r *assayv1.WatchResultsRequest,
	stream grpc.ServerStreamingServer[assayv1.WatchResultsResponse],
) error {
	q, err := proto.ToFilter(r.GetFilter())
	q.CleanNames()
	q.Cursor = r.GetCursor()
	if err == nil {
		err = ValidateQuery(q)
	}
	if err != nil {
		return s.Errors.Status(stream.Context(), "WatchResults", err)
	}
	q.Cursor = ""
	ctx, cancel := s.Drain.Context(stream.Context())
	defer cancel()
	err = s.Results.Watch(ctx, r.GetCursor(), q, func(res inspection.Result, cursor string) error {
		return stream.Send(&assayv1.WatchResultsResponse{Result: fromResult(s.Node, res), Cursor: cursor})
	})
	switch {
	case errors.Is(context.Cause(ctx), transport.ErrDraining):
		return transport.ErrDraining
	case errors.Is(err, inspection.ErrOverloaded):
		return status.Error(codes.Aborted,
			"the watch lagged too far behind: resume with the last cursor that you have seen")
	case err != nil:
		return s.Errors.Status(stream.Context(), "WatchResults", fmt.Errorf("watch results: %w", err))
	}
	return nil
}

// ValidateID checks that id has the format produced by FrameKey.ID. The ID is used only for lookups, never in a file
// path.
func ValidateID(id inspection.ResultID) error {
	if len(id) != resultIDLength || strings.Trim(string(id), "0123456789abcdef") != "" {
		return fmt.Errorf("%w: id is not a result id: give the 32 hexadecimal digits of an answer's result_id",
			inspection.ErrInvalid)
	}
	return nil
}

// ValidateQuery checks a query's names, sizes and time range.
func ValidateQuery(q inspection.Query) error {
	for _, f := range [...]struct{ name, value string }{
		{"serial", q.Serial},
		{"search", q.Search},
		{"run_id", q.RunID},
		{"lot", q.Lot},
		{"work_order", q.WorkOrder},
		{"line", q.Line},
		{"station", q.Station},
		{"camera", q.Camera},
		{"session", q.Session},
		{"product", q.Product},
		{"recipe", q.Recipe},
		{"model", q.Model},
		{"model_version", q.ModelVersion},
		{"defect_class", q.DefectClass},
	} {
		if err := inspection.ValidName(f.name, f.value); err != nil {
			return err
		}
	}
	switch {
	case len(q.Cursor) > maxCursorBytes:
		return fmt.Errorf("%w: the page token or cursor has %d bytes: pass it on unchanged",
			inspection.ErrInvalid, len(q.Cursor))
	case len(q.Verdicts) > maxVerdicts:
		return fmt.Errorf("%w: verdicts has %d entries: there are four verdicts",
			inspection.ErrInvalid, len(q.Verdicts))
	case !q.From.IsZero() && !q.To.IsZero() && !q.From.Before(q.To):
		return fmt.Errorf("%w: from %s is not before to %s",
			inspection.ErrInvalid, q.From.Format(time.RFC3339Nano), q.To.Format(time.RFC3339Nano))
	}
	return nil
}
