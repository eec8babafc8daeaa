package teach

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// recordGolden creates a copy of a model version with a new self-test (golden set). The test consists of the uploaded
// images and the model's current outputs for them.
func (s handlers) recordGolden(
	r *http.Request,
	m *assayv1.RecordGoldenRequest,
	files api.FormFiles,
) (*assayv1.PushModelResponse, error) {
	by := inspection.Activation{
		Model:  m.GetName(),
		By:     api.AuthorName(r.Context(), m.GetBy()),
		Reason: fmt.Sprintf("version %s with a golden set of %d images", m.GetVersion(), len(files.Images)),
	}
	images, err := s.goldenImages(r.Context(), files)
	if err := cmp.Or(api.ValidateVersion(m.GetName(), m.GetVersion()), api.ValidateAuthor(by.By, ""), err); err != nil {
		return nil, err
	}
	ref, err := api.AbortOnDrain(r.Context(), s.Drain, func(ctx context.Context) (inspection.ModelRef, error) {
		return s.learner.addWithGolden(ctx, by, m.GetVersion(), images)
	})
	return &assayv1.PushModelResponse{Model: proto.FromModelRef(ref)}, err
}

func (s handlers) goldenImages(ctx context.Context, files api.FormFiles) (images []train.GoldenImage, err error) {
	if n := len(files.Images); n == 0 || n > models.MaxGoldenImages || len(files.Templates) > 1 {
		return nil, fmt.Errorf(
			"%w: the form has %d images and %d templates: give 1 to %d images, and at most one template",
			inspection.ErrInvalid,
			n,
			len(files.Templates),
			models.MaxGoldenImages,
		)
	}
	var reference []byte
	if len(files.Templates) > 0 {
		if reference, err = s.encode(ctx, files.Templates[0]); err != nil {
			return nil, err
		}
	}
	for i, file := range files.Images {
		data, err := s.encode(ctx, file)
		if err != nil {
			return nil, err
		}
		name := fmt.Sprintf("sample-%d", i+1)
		images = append(images, train.GoldenImage{Name: name, Image: data, Reference: reference})
	}
	return images, nil
}

// encode returns an uploaded image as a JPEG or PNG, because a model version stores its golden set as such files.
func (s handlers) encode(ctx context.Context, file formats.File) ([]byte, error) {
	im, err := file.Image()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file.Name, err)
	}
	return s.Viewer.Encode(ctx, im)
}

func (s *Service) addWithGolden(
	ctx context.Context,
	by inspection.Activation,
	version string,
	images []train.GoldenImage,
) (none inspection.ModelRef, _ error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return none, err
	}
	defer done()
	m, err := s.deps.Models.Get(by.Model, version)
	if err != nil {
		return none, err
	}
	files, err := m.Contents()
	if err == nil {
		files, err = s.deps.Worker.RecordGolden(ctx, worker.GoldenTask{Files: files, Images: images})
	}
	if err != nil {
		return none, err
	}
	return s.AddNextVersion(ctx, by, files)
}
