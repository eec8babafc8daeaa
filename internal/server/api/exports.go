package api

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	exportChunkBytes = 256 << 10
	// exportWriteTimeout is how long a client may take to read one chunk. Only a few exports can run at once, so a
	// stalled client must not keep its slot.
	exportWriteTimeout = 2 * time.Minute
)

// Exporter writes inspection records as a file, such as a CSV table. See export.Exporter, which implements this
// interface, for the possible errors.
type Exporter interface {
	Export(ctx context.Context, req inspection.ExportRequest, w io.Writer) (inspection.ExportSummary, error)
}

// ExportService streams records as a file.
type ExportService struct {
	assayv1.UnsafeExportServiceServer
	*Env
	Exporter Exporter
}

// Register adds the service and its REST route.
func (s *ExportService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterExportServiceServer(server, s)
	mux.HandleFunc("GET /v1/export/{table}", s.handleExport)
}

// SendFunc sends the next bytes of a download.
type SendFunc func(chunk []byte) error

// Write sends p in chunks of at most exportChunkBytes.
func (send SendFunc) Write(p []byte) (n int, _ error) {
	for chunk := range slices.Chunk(p, exportChunkBytes) {
		if err := send(chunk); err != nil {
			return n, err
		}
		n += len(chunk)
	}
	return n, nil
}

// export validates the request and writes the file to w. The gRPC and HTTP handlers share it.
func (s *ExportService) export(
	ctx context.Context,
	r *assayv1.ExportRequest,
	w SendFunc,
) (none inspection.ExportSummary, _ error) {
	q, err := proto.ToFilter(r.GetFilter())
	q.CleanNames()
	if err := cmp.Or(err, ValidateQuery(q)); err != nil {
		return none, err
	}
	if q.Lines, err = AllowedLines(ctx, q.Lines); err != nil {
		return none, err
	}
	return AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (inspection.ExportSummary, error) {
		return s.Exporter.Export(
			ctx,
			inspection.ExportRequest{
				Table:  r.GetTable(),
				Format: r.GetFormat(),
				Query:  q,
				Selection: inspection.ExportSelection{
					View:       r.GetView(),
					Reference:  r.GetReference(),
					DefectKind: r.GetDefectKind(),
					Decision:   r.GetDecision(),
					Area:       r.GetArea(),
					Reason:     r.GetReason(),
					ByResults:  r.GetByResults(),
				},
			},
			w,
		)
	})
}

// Export implements assayv1.ExportServiceServer.
func (s *ExportService) Export(
	r *assayv1.ExportRequest,
	stream grpc.ServerStreamingServer[assayv1.ExportResponse],
) error {
	ctx := stream.Context()
	sum, err := s.export(ctx, r, func(chunk []byte) error {
		// Run Send in a goroutine, because Send has no timeout of its own. A blocked Send returns once this handler has
		// returned.
		m := &assayv1.ExportResponse{Message: &assayv1.ExportResponse_Chunk{Chunk: slices.Clone(chunk)}}
		sent := make(chan error, 1)
		s.Drain.Go(func() {
			sent <- inspection.CatchPanic(func() error { return stream.Send(m) })
		})
		select {
		case err := <-sent:
			return cmp.Or(ctx.Err(), err)
		case <-s.Drain.Started():
			return inspection.ErrClosed
		case <-time.After(exportWriteTimeout):
			return fmt.Errorf("%w: the client read nothing for %v: export to a file",
				inspection.ErrDeadline, exportWriteTimeout)
		}
	})
	if err != nil {
		return s.Errors.Status(ctx, "Export", err)
	}
	summary := &assayv1.ExportSummary{
		Rows:      sum.Rows,
		LeftOut:   sum.LeftOut,
		ThinBoxes: sum.ThinBoxes,
		Warning:   sum.Warning,
	}
	return stream.Send(&assayv1.ExportResponse{Message: &assayv1.ExportResponse_Summary{Summary: summary}})
}

// handleExport serves an export as an HTTP download. A HEAD request runs the export only up to the first chunk, which
// lets the web console check for errors before it starts the download.
func (s *ExportService) handleExport(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	req, err := parseExport(r)
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	s.Download(w, r, func(h http.Header) { setDownloadHeaders(h, req) }, func(send SendFunc) error {
		_, err := s.export(ctx, req, send)
		return err
	})
}

// Download streams a file of unknown length, without an overall timeout. The callback `produce` writes the content. The
// callback `begin` sets the headers just before the first byte is sent.
// If `produce` fails before the first byte, the client gets an error response. A later failure resets the connection.
func (e *Env) Download(w http.ResponseWriter, r *http.Request, begin func(http.Header), produce func(SendFunc) error) {
	if err := checkChunked(r); err != nil {
		e.Errors.WriteHTTP(w, r, err)
		return
	}
	c := http.NewResponseController(w)
	headerSent := false
	_ = c.SetReadDeadline(time.Time{})
	_ = c.SetWriteDeadline(time.Time{})
	send := func(chunk []byte) error {
		if !headerSent {
			begin(w.Header())
			headerSent = true
		}
		_ = c.SetWriteDeadline(time.Now().Add(exportWriteTimeout))
		// Clear the deadline afterwards, because with HTTP/2 it would also fire between writes.
		defer func() { _ = c.SetWriteDeadline(time.Time{}) }()
		if _, err := w.Write(chunk); err != nil || r.Method == http.MethodHead || c.Flush() != nil {
			return context.Canceled
		}
		return nil
	}
	switch err := produce(send); {
	case !headerSent && err != nil:
		e.Errors.WriteHTTP(w, r, err)
	// The export is empty (NDJSON without rows, for example), so nothing has set the HTTP headers yet.
	case !headerSent:
		begin(w.Header())
	case err != nil && r.Method != http.MethodHead:
		e.Errors.Log(r.Context(), "GET "+r.URL.Path, err)
		// Abort the response, so that the client reports a failure instead of saving a truncated file.
		panic(http.ErrAbortHandler)
	}
}

// checkChunked rejects downloads over HTTP/1.0, where the client cannot detect a truncated body.
func checkChunked(r *http.Request) error {
	if r.ProtoAtLeast(1, 1) {
		return nil
	}
	return fmt.Errorf(
		"%w: in HTTP/1.0 a truncated export would look complete: use HTTP/1.1 (nginx: proxy_http_version 1.1)",
		inspection.ErrInvalid,
	)
}

func parseExport(r *http.Request) (*assayv1.ExportRequest, error) {
	req := &assayv1.ExportRequest{
		Table:  r.PathValue("table"),
		Format: "csv",
	}
	params := httpjson.ParametersOf(req)
	delete(params, "table")
	return req, params.Read(r.URL.RawQuery)
}

func setDownloadHeaders(h http.Header, req *assayv1.ExportRequest) {
	name := fmt.Sprintf("assay-%s-%s.%s", req.GetTable(), time.Now().UTC().Format("20060102T150405Z"), req.GetFormat())
	contentType, ok := map[string]string{
		"xlsx":    "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
		"csv":     "text/csv; charset=utf-8",
		"ndjson":  "application/x-ndjson",
		"parquet": "application/vnd.apache.parquet",
		"dfq":     "text/plain; charset=utf-8",
	}[req.GetFormat()]
	if !ok {
		name = name + ".zip"
		contentType = "application/zip"
	}
	h.Set("Content-Type", contentType)
	h.Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name))
}
