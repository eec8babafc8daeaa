package worker

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// goldenReportAt is the score that a detection needs to be included in a model's golden set. 'assayd golden' has the
// same default.
const goldenReportAt = 0.3

// GoldenTask is a request to create a model version's self-test (golden set), which consists of images and the outputs
// expected for them.
type GoldenTask struct {
	Files  map[string][]byte // the version's files, by path
	Images []train.GoldenImage
}

// RecordGolden records the model's outputs for t.Images as its self-test, and returns the model version's updated
// files. The error wraps inspection.ErrInvalid if the model or the images are unsuitable.
func (r Runner) RecordGolden(ctx context.Context, t GoldenTask) (map[string][]byte, error) {
	out, err := run(ctx, request{Config: r.Config, Golden: &t}, nil, nil)
	return out.Trained.Files, err
}

func (t *GoldenTask) run(ctx context.Context, cfg train.Config) (map[string][]byte, error) {
	temp, err := scratch.NewDir(os.TempDir(), "golden-", scratch.SizeOf(t.Files))
	if err != nil {
		return nil, err
	}
	defer temp.Close()
	dir := filepath.Join(temp.Path, "model", "1")
	if err := train.WriteFiles(dir, t.Files); err != nil {
		return nil, err
	}
	set, err := train.RecordGolden(ctx, cfg, dir, goldenReportAt, t.Images, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	manifest, err := models.ParseManifest(models.ManifestFile, set.Manifest)
	maps.Copy(t.Files, set.Files)
	maps.DeleteFunc(t.Files, func(name string, _ []byte) bool { return !slices.Contains(manifest.Files(), name) })
	t.Files[models.ManifestFile] = set.Manifest
	return t.Files, err
}
