package ingest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/httpjson"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// firstChunkedSize is the initial size in bytes of the buffer for a body without a Content-Length.
const firstChunkedSize = 64 << 10

// serveInspect serves POST /v1/inspect. The body is the image, or a form with the image as its only file. The query and
// the form's text fields have the other fields of the request.
func (s *InspectionService) serveInspect(w http.ResponseWriter, r *http.Request) {
	c := call{request: &assayv1.InspectImageRequest{}, began: time.Now()}
	body := s.newCallBody(r.Context())
	size, err := body.readRequest(r, &c)
	if err != nil {
		body.free()
		s.deps.Errors.RejectUnread(w, r, err)
		return
	}
	c.file = inspection.NewBuffer(body.free, body.bytes()[:size])
	defer c.file.Release()
	inspect := func(_ http.ResponseWriter, r *http.Request) (*assayv1.InspectImageResponse, error) {
		return s.inspectCall(r.Context(), c)
	}
	// A frame's budget may exceed the server's timeouts. Extend them only now, so that they still end a stalled upload.
	httpjson.LongRunning(s.deps.Errors, httpjson.Answer(s.deps.Errors, inspect)).ServeHTTP(w, r)
}

// readRequest fills the body with the file that an HTTP request sends. It copies the request's other fields into c,
// and returns the file's size in bytes.
func (b *callBody) readRequest(r *http.Request, c *call) (size int, err error) {
	if err := httpjson.ParametersOf(c.request).Read(r.URL.RawQuery); err != nil {
		return 0, err
	}
	if encoding := contentEncoding(r); encoding != "" && encoding != "identity" && !isGzipEncoded(r) {
		return 0, fmt.Errorf("%w: it has the Content-Encoding %.40q: use gzip, or no compression",
			apierror.ErrUnsupportedMedia, encoding)
	}
	// Only a form is recognised by its type. Other types prove nothing. For example, curl calls every body
	// application/x-www-form-urlencoded. readImage later recognises gzip by the content.
	kind, options, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if strings.HasPrefix(kind, "multipart/") && options["boundary"] != "" {
		var fields url.Values
		if size, fields, err = b.readForm(r, options["boundary"]); err == nil {
			err = c.adoptFields(r.URL.Query(), fields)
		}
	} else {
		size, err = b.readHTTP(r)
	}
	return size, cmp.Or(err, adoptIdempotencyKeys(c.request, r.Header.Values("Idempotency-Key")))
}

func contentEncoding(r *http.Request) string {
	return strings.ToLower(r.Header.Get("Content-Encoding"))
}

func isGzipEncoded(r *http.Request) bool {
	return strings.TrimPrefix(contentEncoding(r), "x-") == "gzip"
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
