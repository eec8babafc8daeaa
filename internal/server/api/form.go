package api

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/httpjson"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// formFiles are the files that come with a request. They can be read until its handler returns.
type formFiles struct{ templates, images []inspection.ImageFile }

// withForm serves a request that may have files. Its body is then a multipart form: the JSON in the field request, and
// the files in template and, with at most maxImage bytes each, in image. Otherwise the body is the JSON.
func withForm[T any, Q interface {
	*T
	pb.Message
}, A pb.Message](
	errs *apierror.Reporter,
	maxImage int64,
	call func(r *http.Request, body Q, files formFiles) (A, error),
) http.Handler {
	return httpjson.Answer(errs, func(w http.ResponseWriter, r *http.Request) (none A, _ error) {
		body := Q(new(T))
		if media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); media != "multipart/form-data" {
			if err := httpjson.ReadBody(w, r, body); err != nil {
				return none, err
			}
			return call(r, body, formFiles{})
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxProductFormBytes)
		if err := r.ParseMultipartForm(productFormMemory); err != nil { //nolint:gosec // bounded above
			return none, fmt.Errorf(
				"%w: the body is no multipart form of at most 1 GiB: %w",
				inspection.ErrInvalid,
				err,
			)
		}
		defer func() { _ = r.MultipartForm.RemoveAll() }()
		files, err := readForm(r.MultipartForm, body, maxImage)
		if err != nil {
			return none, err
		}
		return call(r, body, files)
	})
}

func readForm(m *multipart.Form, body pb.Message, maxImage int64) (f formFiles, _ error) {
	request := m.Value["request"]
	if len(request) != 1 || len(m.Value) != 1 {
		return f, fmt.Errorf("%w: the form must have one field besides its files: put the JSON into request",
			inspection.ErrInvalid)
	}
	if err := protojson.Unmarshal([]byte(request[0]), body); err != nil {
		return f, fmt.Errorf("%w: field request: %w", inspection.ErrInvalid, err)
	}
	for key, headers := range m.File {
		for _, h := range headers {
			switch {
			case key == "template" && h.Size <= recipe.MaxTemplateBytes:
				f.templates = append(f.templates, uploadedFile(h))
			case key == "image" && h.Size <= maxImage:
				f.images = append(f.images, uploadedFile(h))
			default:
				return f, fmt.Errorf("%w: file %.80q is too large, or in another field: "+
					"a template may have %d bytes, and an image %d",
					inspection.ErrInvalid, h.Filename, recipe.MaxTemplateBytes, maxImage)
			}
		}
	}
	return f, nil
}

func uploadedFile(h *multipart.FileHeader) inspection.ImageFile {
	return inspection.ImageFile{
		Name: inspection.TruncateDetail(h.Filename),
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

// draft returns a request whose last recipe also has the form's templates.
func (f formFiles) draft(m *assayv1.SaveDraftRequest) (u draftUpload, _ error) {
	if err := u.add(m); err != nil {
		return u, err
	}
	for _, t := range f.templates {
		if slices.ContainsFunc(u.last.Templates, func(had inspection.Template) bool { return had.Path == t.Name }) {
			return u, fmt.Errorf("%w: template %.80q is given twice: leave one out", inspection.ErrInvalid, t.Name)
		}
		data, err := t.Read()
		if err != nil {
			return u, err
		}
		more := &assayv1.ApplyRecipeRequest{Templates: []*assayv1.TemplateFile{{Name: t.Name, Data: data}}}
		if err := u.add(&assayv1.SaveDraftRequest{Recipes: []*assayv1.ApplyRecipeRequest{more}}); err != nil {
			return u, err
		}
	}
	return u, nil
}
