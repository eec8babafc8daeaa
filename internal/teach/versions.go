package teach

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// install atomically stores a trained model, without activating it. The model's name is by.Model, and its version is
// by.To.
func (s *Service) install(
	ctx context.Context,
	by inspection.Activation,
	t worker.Trained,
) (ref inspection.ModelRef, err error) {
	t.Training.By = by.By
	t.Training.At = time.Now().UTC().Format(time.RFC3339)
	if t.Files[models.ManifestFile], err = models.WithTraining(t.Files[models.ManifestFile], t.Training); err != nil {
		return ref, err
	}
	return s.addVersion(ctx, by, t.Files)
}

// wasActive reports whether a version is or has been the active version of its model.
func (s *Service) wasActive(ref inspection.ModelRef) bool {
	return slices.ContainsFunc(s.deps.Versions.Activations(ref.Name),
		func(a inspection.Activation) bool { return a.To == ref.Version || a.From == ref.Version })
}

// AddNextVersion stores files as a new version of the model by.Model, without activating that version.
func (s *Service) AddNextVersion(
	ctx context.Context,
	by inspection.Activation,
	files map[string][]byte,
) (inspection.ModelRef, error) {
	by.To = s.deps.Versions.NextVersion(by.Model)
	return s.addVersion(ctx, by, files)
}

func (s *Service) addVersion(
	ctx context.Context,
	by inspection.Activation,
	files map[string][]byte,
) (ref inspection.ModelRef, err error) {
	up, err := s.deps.Versions.BeginUpload(by)
	if err != nil {
		return ref, err
	}
	defer func() { err = errors.Join(err, up.Close()) }()
	for path, data := range files {
		if err := models.WriteFile(up, path, data); err != nil {
			return ref, err
		}
	}
	ref, _, err = up.Commit(ctx)
	return ref, err
}
