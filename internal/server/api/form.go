package api

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"os"

	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/httpjson"
)

const (
	maxFormBytes = 1 << 30
	// formMemory is how many bytes of a form are kept in memory. Larger forms use temporary files.
	formMemory = 16 << 20
)

// FormFiles are the files uploaded with a request. They are readable until the handler returns.
type FormFiles struct{ Templates, Images []formats.File }

// WithForm returns a handler that accepts either a JSON body or a multipart form. A form has the JSON in the field
// "request", and files in the fields "template" and "image". Each image is limited to maxImage bytes.
func WithForm[T any, Q interface {
	*T
	pb.Message
}, A pb.Message](
	errs *apierror.Reporter,
	maxImage int64,
	call func(r *http.Request, body Q, files FormFiles) (A, error),
) http.Handler {
	return httpjson.Answer(errs, func(w http.ResponseWriter, r *http.Request) (none A, _ error) {
		body := Q(new(T))
		if media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); media != "multipart/form-data" {
			if err := httpjson.ReadBody(w, r, body); err != nil {
				return none, err
			}
			return call(r, body, FormFiles{})
		}
		removeFiles, err := ParseForm(w, r)
		if err != nil {
			return none, err
		}
		defer removeFiles()
		files, err := readForm(r.MultipartForm, body, maxImage)
		if err != nil {
			return none, err
		}
		return call(r, body, files)
	})
}

// ParseForm reads a body of at most 1 GiB into r.MultipartForm, or returns ErrInvalid or scratch.ErrNoRoom. The caller
// must call removeFiles, which deletes the form's temporary files.
func ParseForm(w http.ResponseWriter, r *http.Request) (removeFiles func(), _ error) {
	if r.ContentLength > formMemory {
		if err := CheckRoomForBody(r); err != nil {
			return nil, err
		}
	}
	loan := scratch.NewLoan(os.TempDir())
	r.Body = &borrowingBody{ReadCloser: http.MaxBytesReader(w, r.Body, maxFormBytes), loan: loan}
	if err := r.ParseMultipartForm(formMemory); err != nil { //nolint:gosec // bounded above
		loan.Close()
		if errors.Is(err, scratch.ErrNoRoom) {
			return nil, err
		}
		return nil, fmt.Errorf("%w: the body is not a multipart form of at most 1 GiB: %w", inspection.ErrInvalid, err)
	}
	return func() {
		_ = r.MultipartForm.RemoveAll()
		loan.Close()
	}, nil
}

// CheckRoomForBody returns scratch.ErrNoRoom if the request's Content-Length exceeds the disk space available for
// temporary files.
func CheckRoomForBody(r *http.Request) error {
	err := scratch.Check(os.TempDir(), min(r.ContentLength, maxFormBytes))
	// Read and discard the body before refusing the request. A browser reads the response only after its upload is
	// complete, and would otherwise show just a network error.
	if err != nil && r.Header.Get("Expect") == "" {
		_, _ = io.CopyN(io.Discard, r.Body, maxFormBytes)
	}
	return err
}

// borrowingBody reserves disk space as a large form is read, because package multipart spools the form to temporary
// files. Reading fails if the disk has no room.
type borrowingBody struct {
	io.ReadCloser
	loan *scratch.Loan
	// read is the number of bytes read from the body. borrowed is how many of them have been charged to `loan`, which
	// happens only once the body exceeds formMemory.
	read, borrowed int64
}

func (b *borrowingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	if b.read > formMemory {
		if err := b.loan.Grow(b.read - b.borrowed); err != nil {
			return 0, err
		}
		b.borrowed = b.read
	}
	return n, err
}

func readForm(m *multipart.Form, body pb.Message, maxImage int64) (f FormFiles, _ error) {
	request := m.Value["request"]
	if len(request) != 1 || len(m.Value) != 1 {
		return f, fmt.Errorf("%w: the form must have one field besides its files: put the JSON into request",
			inspection.ErrInvalid)
	}
	if err := httpjson.Unmarshal([]byte(request[0]), body); err != nil {
		return f, fmt.Errorf("%w: field request: %w", inspection.ErrInvalid, err)
	}
	for key, headers := range m.File {
		for _, h := range headers {
			switch {
			case key == "template" && h.Size <= recipe.MaxTemplateBytes:
				f.Templates = append(f.Templates, UploadedFile(h, recipe.MaxTemplateBytes))
			case key == "image" && h.Size <= maxImage:
				f.Images = append(f.Images, UploadedFile(h, maxImage))
			default:
				return f, fmt.Errorf("%w: file %.80q is too large, or in another field: "+
					"a template may have %d bytes, and an image %d",
					inspection.ErrInvalid, h.Filename, recipe.MaxTemplateBytes, maxImage)
			}
		}
	}
	return f, nil
}

// UploadedFile wraps an uploaded file so that it is readable until the form's files are removed. If the file is
// converted to an image, that image may have maxImage bytes.
func UploadedFile(h *multipart.FileHeader, maxImage int64) formats.File {
	return formats.File{
		Name:     inspection.TruncateDetail(h.Filename),
		MaxBytes: maxImage,
		Read: func() ([]byte, error) {
			file, err := h.Open()
			if err != nil {
				return nil, err
			}
			data, err := io.ReadAll(file)
			return data, errors.Join(err, file.Close())
		},
	}
}
