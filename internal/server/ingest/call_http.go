package ingest

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/httpjson"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// firstChunkedSize is the initial size in bytes of the buffer for a body without a Content-Length.
const firstChunkedSize = 64 << 10

// serveInspect serves POST /v1/inspect. The body is the image, and the query has the other fields of the request.
func (s *InspectionService) serveInspect(w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	request, err := parseCallRequest(r)
	if err != nil {
		s.deps.Errors.RejectUnread(w, r, err)
		return
	}
	body := s.newCallBody(r.Context())
	size, err := body.readHTTP(r)
	if err != nil {
		body.free()
		s.deps.Errors.RejectUnread(w, r, err)
		return
	}
	image := inspection.NewBuffer(body.free, body.bytes()[:size])
	defer image.Release()
	inspect := func(_ http.ResponseWriter, r *http.Request) (*assayv1.InspectImageResponse, error) {
		return s.inspectCall(r.Context(), call{request, image, began})
	}
	// A frame's budget may exceed the server's timeouts. Extend them only now, so that they still end a stalled upload.
	httpjson.LongRunning(s.deps.Errors, httpjson.Answer(s.deps.Errors, inspect)).ServeHTTP(w, r)
}

// parseCallRequest returns the fields that an HTTP request gives in its query and headers. Any error wraps ErrInvalid.
func parseCallRequest(r *http.Request) (*assayv1.InspectImageRequest, error) {
	request := &assayv1.InspectImageRequest{}
	if err := httpjson.ParametersOf(request).Read(r.URL.RawQuery); err != nil {
		return nil, err
	}
	for _, key := range r.Header.Values("Idempotency-Key") {
		if request.IdempotencyKey != "" && request.IdempotencyKey != key {
			return nil, fmt.Errorf(
				"%w: the request has two different idempotency keys: give one",
				inspection.ErrInvalid,
			)
		}
		request.IdempotencyKey = key
	}
	// Refuse the two likely wrappings of a file, which would otherwise be recorded as damaged images. Other types prove
	// nothing. For example, curl calls every body application/x-www-form-urlencoded.
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if kind == "multipart/form-data" || kind == "application/json" {
		return nil, fmt.Errorf("%w: the body is %s: send the image file itself, as curl --data-binary @FILE does",
			inspection.ErrInvalid, kind)
	}
	return request, nil
}

// readHTTP fills the body from an HTTP request, and returns how many bytes it has read.
func (b *callBody) readHTTP(r *http.Request) (size int, err error) {
	if r.ContentLength < 0 {
		return b.readChunked(r.Body)
	}
	if err := b.grow(r.ContentLength); err != nil {
		return 0, err
	}
	if size, err = io.ReadFull(r.Body, b.bytes()); err != nil {
		return 0, errIncomplete
	}
	return size, nil
}

// readChunked reads a body of unknown length, and returns its size in bytes. The buffer doubles whenever it is full, so
// that a small image does not count as the largest allowed one.
func (b *callBody) readChunked(body io.Reader) (size int, _ error) {
	chunk := make([]byte, 32<<10)
	for {
		n, readErr := body.Read(chunk)
		if size+n > len(b.bytes()) {
			doubled := min(max(2*len(b.bytes()), firstChunkedSize), b.svc.cfg.MaxFrameBytes)
			if err := b.grow(int64(max(size+n, doubled))); err != nil {
				return 0, err
			}
		}
		size += copy(b.bytes()[size:], chunk[:n])
		if errors.Is(readErr, io.EOF) {
			return size, nil
		} else if readErr != nil {
			return 0, errIncomplete
		}
	}
}
