package testset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type testFilesStream = grpc.ClientStreamingServer[assayv1.AddTestFilesRequest, assayv1.AddTestFilesResponse]

func (s handlers) AddTestFiles(stream testFilesStream) error {
	resp, err := s.receiveFiles(stream)
	if err != nil {
		return s.Errors.Status(stream.Context(), "AddTestFiles", err)
	}
	return stream.SendAndClose(resp)
}

func (s handlers) receiveFiles(stream testFilesStream) (*assayv1.AddTestFilesResponse, error) {
	upload, err := api.NewFileUpload(s.MaxImageBytes)
	if err != nil {
		return nil, err
	}
	defer upload.Close()
	header, err := api.ReceiveUpload[*assayv1.TestFilesHeader](upload, stream.Recv)
	if err != nil {
		return nil, err
	}
	return s.addFiles(stream.Context(), header, proto.EnumName(header.GetUse()), upload)
}

// handleAddFiles adds uploaded images to a test set. The request is a multipart form with the fields of
// TestFilesHeader. The form fields "good" and "defect" contain the image files. A field "next" may precede a
// file, with a LabelledFile in JSON that gives the name, the class and the boxes of that file.
func (s handlers) handleAddFiles(_ http.ResponseWriter, r *http.Request) (*assayv1.AddTestFilesResponse, error) {
	form, err := r.MultipartReader()
	if err != nil || r.URL.RawQuery != "" {
		return nil, fmt.Errorf("%w: send a multipart form, and no parameters in the URL", inspection.ErrInvalid)
	}
	if err := api.CheckRoomForBody(r); err != nil {
		return nil, err
	}
	upload, err := api.NewFileUpload(s.MaxImageBytes)
	if err != nil {
		return nil, err
	}
	defer upload.Close()
	h := &assayv1.TestFilesHeader{Name: r.PathValue("name")}
	var use, serial, keepUses string
	var labelled bool
	next := &assayv1.LabelledFile{}
	texts := map[string]*string{
		"use":       &use,
		"keep_uses": &keepUses,
		"serial":    &serial,
		"view":      &h.View,
		"reference": &h.Reference,
		"by":        &h.By,
		"reason":    &h.Reason,
	}
	for {
		part, err := form.NextPart()
		switch {
		case labelled && h.GetUnlabelled():
			err = fmt.Errorf("%w: the form has files with and without a label: send them in two requests",
				inspection.ErrInvalid)
		case err == io.EOF: //nolint:errorlint // a form that is cut short gives a wrapped EOF
			if err := inspection.ValidName("serial", serial); err != nil {
				return nil, err
			}
			for i := range upload.Files {
				upload.Files[i].Serial = serial
			}
			h.KeepUses = keepUses == "true"
			return s.addFiles(r.Context(), h, use, upload)
		case err != nil:
			err = fmt.Errorf("%w: the form is not well formed: %w", inspection.ErrInvalid, err)
		case part.FormName() == "good", part.FormName() == "defect", part.FormName() == "unlabelled":
			h.Unlabelled = h.GetUnlabelled() || part.FormName() == "unlabelled"
			labelled = labelled || part.FormName() != "unlabelled"
			err = s.spoolPart(upload, part, next)
			next.Reset()
		case part.FormName() == "next":
			err = readNextLabel(part, next)
		case texts[part.FormName()] != nil:
			var text []byte
			text, err = io.ReadAll(io.LimitReader(part, api.MaxAuthorText+1))
			*texts[part.FormName()] = string(text)
			delete(texts, part.FormName())
		default:
			err = fmt.Errorf(
				"%w: field %.40q: use good, defect or unlabelled for files, "+
					"next before a file, and use, keep_uses, serial, view, reference, by, reason once",
				inspection.ErrInvalid,
				part.FormName(),
			)
		}
		if err != nil {
			return nil, err
		}
	}
}

func readNextLabel(part io.Reader, label *assayv1.LabelledFile) error {
	const maxBytes = 64 << 10
	text, err := io.ReadAll(io.LimitReader(part, maxBytes))
	if err = cmp.Or(err, httpjson.Unmarshal(text, label)); err != nil {
		return fmt.Errorf("%w: field next: %w", inspection.ErrInvalid, err)
	}
	return nil
}

func (s handlers) spoolPart(upload *api.FileUpload, part *multipart.Part, label *assayv1.LabelledFile) error {
	f := &assayv1.LabelledFile{
		Name:      cmp.Or(label.GetName(), part.FileName()),
		Defective: part.FormName() == "defect",
		Class:     label.GetClass(),
		Boxes:     label.GetBoxes(),
	}
	if err := upload.Begin(f); err != nil {
		return err
	}
	_, err := io.Copy(upload, part)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: the form ends within %s", inspection.ErrInvalid, f.GetName())
	}
	return err
}

// accompaniesTeaching reports whether a change reserves images for testing in a set that has images for teaching.
func (s handlers) accompaniesTeaching(ctx context.Context, c Change) bool {
	forTeaching := selectTestSummaries("test_set = $1 AND used_for = $2 LIMIT 1", c.Set, string(inspection.UseTeaching))
	found, err := store.ReadFirst(ctx, s.sets.store.DB().Queries, forTeaching)
	return c.Use == inspection.UseTesting && err == nil && found.ID != ""
}

func (s handlers) addFiles(
	ctx context.Context,
	h *assayv1.TestFilesHeader,
	use string,
	upload *api.FileUpload,
) (*assayv1.AddTestFilesResponse, error) {
	c, err := testSetChange(ctx, h, 0)
	c.Use = inspection.ImageUse(use)
	c.Unlabelled = h.GetUnlabelled()
	c.KeepUses = h.GetKeepUses()
	if c.Use != inspection.UseTeaching &&
		!s.accompaniesTeaching(ctx, c) { // A new product's images come before its recipe.
		err = errors.Join(err, s.checkRecipeOrDraft(ctx, c.Set))
	}
	if err != nil {
		return nil, err
	}
	if err := s.sets.CheckRoom(upload.Size()); err != nil {
		return nil, err
	}
	files := upload.Files
	// Validate each image as it is read, because one unreadable image would make every replay of the set incomplete.
	for i, f := range files {
		files[i].Read = func() (inspection.Image, error) {
			im, err := f.Read()
			if err == nil {
				err = im.Validate()
			}
			if err == nil {
				_, err = imaging.ReadHeader(im, imaging.Limits{MaxPixels: int(s.MaxPixels)})
			}
			if err == nil && im.Format != inspection.FormatRaw && formats.IsCutShort(im.Data.Bytes()) {
				err = fmt.Errorf("%w: the file ends before its image does: copy it again", inspection.ErrImage)
			}
			return im, err
		}
	}
	added, err := api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (Addition, error) {
		return s.sets.AddFiles(ctx, c, h.GetView(), h.GetReference(), files)
	})
	return &assayv1.AddTestFilesResponse{Addition: fromTestSetAddition(added)}, err
}
