package ingest

import (
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/server/apierror"
)

const (
	// maxFormField is the largest text field of a form, in bytes. Anything larger counts as a file.
	maxFormField = 8 << 10
	// maxFormOverhead limits the bytes that a form may have besides its file.
	maxFormOverhead = 256 << 10
)

var errForm = fmt.Errorf("%w: the body is not the form that its Content-Type announces, or it broke off: "+
	"let your HTTP library write that header, as curl -F file=@FILE does", apierror.ErrUnsupportedMedia)

// readForm fills the body with the only file of a multipart form. It returns the file's size in bytes, and the form's
// text fields.
func (b *callBody) readForm(r *http.Request, boundary string) (size int, fields url.Values, err error) {
	from := io.Reader(r.Body)
	if isGzipEncoded(r) {
		if from, err = gzip.NewReader(from); err != nil {
			return 0, nil, errGzip
		}
	}
	limited := &io.LimitedReader{R: from, N: int64(b.svc.cfg.MaxFrameBytes) + maxFormOverhead}
	form := multipart.NewReader(limited, boundary)
	fields = url.Values{}
	content := bufio.NewReaderSize(nil, maxFormField+1)
	for fieldBytes := 0; fieldBytes <= maxFormOverhead && limited.N > 0; {
		part, err := form.NextRawPart()
		if err == io.EOF { //nolint:errorlint // A form that breaks off gives an error that wraps io.EOF.
			return size, fields, checkFormEnd(size, limited)
		} else if err != nil {
			return 0, nil, errForm
		}
		content.Reset(part)
		head, err := content.Peek(maxFormField + 1)
		switch {
		case err != nil && !errors.Is(err, io.EOF):
			return 0, nil, errForm
		// Some libraries give a file no name, so the content decides too. A browser sends an empty file for an input
		// in which no file was chosen.
		case len(head) == 0, part.FileName() == "" && len(head) <= maxFormField && formats.IsText(head):
			const perField = 64 // Count something for an empty field too, so that the number of fields is limited.
			fieldBytes += perField + len(part.FormName()) + len(head)
			fields.Add(part.FormName(), string(head))
		case size > 0:
			return 0, nil, fmt.Errorf("%w: the form has a second file, which would not be inspected: "+
				"make one call for each image", apierror.ErrUnsupportedMedia)
		default:
			if size, err = b.readChunked(content); err != nil {
				return 0, nil, err
			}
		}
	}
	return 0, nil, fmt.Errorf("%w: the form has more than %d bytes besides its file: send only the image",
		inspection.ErrInvalid, maxFormOverhead)
}

// checkFormEnd is called after a form's last boundary. It checks that the form had a file, and that nothing follows,
// such as a second form.
func checkFormEnd(fileSize int, rest io.Reader) error {
	if fileSize == 0 {
		return fmt.Errorf("%w: the form has only text fields: add the image as a file, as curl -F file=@FILE does",
			apierror.ErrUnsupportedMedia)
	}
	// Reading to the end also makes the gzip reader verify its checksum.
	if epilogue, err := io.ReadAll(io.LimitReader(rest, maxFormField)); err != nil || !formats.IsText(epilogue) {
		return errForm
	}
	return nil
}
