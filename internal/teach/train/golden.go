package train

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// GoldenImage is a PNG or JPEG image for a model's self-test, which is called the golden set.
type GoldenImage struct {
	Name      string // file name without extension: a-z, 0-9, _ and -
	Image     []byte
	Reference []byte // the template to compare with, or nil if the model uses none
}

// GoldenSet holds test images and a model version's expected outputs for them.
type GoldenSet struct {
	// Manifest is the model's complete manifest file, including the new "golden" section.
	Manifest []byte
	Section  string // Section is the manifest's "golden" section on its own, which describes the self-test.
	// Files contains the set's image files, keyed by their path within the model version's folder.
	Files map[string][]byte
	// LacksGoodPart is true if the golden set is incomplete because all of its images show defects. See
	// models.Manifest.GoldenLacksGoodPart.
	LacksGoodPart bool

	stale []string // stale lists the version's existing files, so that Write can remove the old test images.
}

// RecordGolden creates a golden set for the model version in dir. It runs the model on the images, and records each
// detection that scores at least reportAt. The model runs on the CPU, with the runtime library that cfg selects.
//
// dir must end in NAME/VERSION. It need not be in a model repository, and is not modified.
//
// If the version already has a golden set, the new set keeps its tolerance. A reportAt below the model's minimum score
// plus the tolerance is raised to that sum.
//
// Errors wrap inspection.ErrInvalid or ErrUnavailable.
func RecordGolden(
	ctx context.Context,
	cfg Config,
	dir string,
	reportAt float64,
	inputImages []GoldenImage,
	log *slog.Logger,
) (*GoldenSet, error) {
	v, err := openFolder(dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(v.copy) }()
	set := v.manifest.Golden
	if len(set.Images) == 0 {
		set.Tolerance = defaultTolerance()
	}
	set.ReportAt = max(reportAt, v.manifest.Output.ScoreFloor+set.Tolerance.Score)
	set.Images = nil
	answers, err := v.infer(ctx, cfg, set.ReportAt, inputImages, log)
	if err != nil {
		return nil, err
	}
	out, err := newGoldenSet(v.text, set, inputImages, answers)
	if err != nil {
		return nil, err
	}
	// The manifest's files are marked as stale below, and later deleted. Clear Training first, so that the training
	// images are kept.
	v.manifest.Training = models.Training{}
	out.stale = v.manifest.Files()
	return out, nil
}

func defaultTolerance() models.Tolerance {
	return models.Tolerance{
		Score:   0.02,
		BoxPx:   2,
		MaskIoU: 0.9,
		Heatmap: 0.02,
	}
}

// newGoldenSet adds the images and the model's answers to `set`, and appends the set to the text of a manifest.
func newGoldenSet(
	manifest []byte, set models.Golden, inputImages []GoldenImage, answers []golden.Record,
) (*GoldenSet, error) {
	out := &GoldenSet{Files: map[string][]byte{}}
	for i, a := range answers {
		set.Images = append(set.Images, a.Image(golden.Input(inputImages[i]), out.Files))
	}
	out.Section = set.Text()
	out.Manifest = slices.Concat([]byte(strings.TrimRight(string(manifest), "\n")+"\n\n"), []byte(out.Section))
	recorded, err := models.ParseManifest(models.ManifestFile, out.Manifest)
	if err != nil {
		return nil, fmt.Errorf("the golden set: %w", err)
	}
	out.LacksGoodPart = recorded.GoldenLacksGoodPart(recorded.CallsByDefault)
	return out, nil
}

// Write saves the test images and the manifest in dir, the folder of a model version. It removes the previous test
// images.
func (s *GoldenSet) Write(dir string) error {
	for _, name := range s.stale {
		if ext := filepath.Ext(name); ext == ".onnx" || name == models.ManifestFile {
			continue
		}
		err := os.Remove(filepath.Join(dir, filepath.FromSlash(name)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove the previous golden set: %w", err)
		}
	}
	for name, data := range s.Files {
		at := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			return fmt.Errorf("write the golden set: %w", err)
		}
		err := os.WriteFile(at, data, 0o644)
		if err != nil { //nolint:gosec // world-readable, like the model file
			return fmt.Errorf("write the golden set: %w", err)
		}
	}
	err := os.WriteFile(filepath.Join(dir, models.ManifestFile), s.Manifest, 0o644)
	if err != nil { //nolint:gosec // as above
		return fmt.Errorf("write the golden set: %w", err)
	}
	return nil
}

// versionFolder is a temporary copy of a model version, without its self-test images (golden set).
type versionFolder struct {
	name, version string
	manifest      models.Manifest
	text          []byte // the manifest's text without the golden section
	copy          string // copy is the path of a temporary model repository that contains only this version.
}

// openFolder makes a temporary copy of the model version in dir, without its self-test images. The ONNX files are
// symlinked.
func openFolder(dir string) (versionFolder, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return versionFolder{}, err
	}
	v := versionFolder{version: filepath.Base(dir), name: filepath.Base(filepath.Dir(dir))}
	text, err := os.ReadFile(filepath.Join(dir, models.ManifestFile))
	if err != nil {
		return v, fmt.Errorf("%w: %s is not the folder of a model version: %w", inspection.ErrInvalid, dir, err)
	}
	if v.manifest, err = models.ParseManifest(filepath.Join(dir, models.ManifestFile), text); err != nil {
		return v, err
	}
	v.text = models.WithoutSections(text, "golden")
	if v.copy, err = os.MkdirTemp("", "assay-golden-"); err != nil {
		return v, fmt.Errorf("copy the version: %w", err)
	}
	to := filepath.Join(v.copy, v.name, v.version)
	err = os.MkdirAll(to, 0o750)
	for _, name := range v.manifest.Files() {
		if err == nil && filepath.Ext(name) == ".onnx" {
			err = os.Symlink(filepath.Join(dir, name), filepath.Join(to, name))
		}
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(to, models.ManifestFile), models.WithoutSections(v.text, "training"), 0o600)
	}
	if err != nil {
		return v, errors.Join(fmt.Errorf("copy the version: %w", err), os.RemoveAll(v.copy))
	}
	return v, nil
}

// infer runs the images through a temporary engine.
func (v versionFolder) infer(
	ctx context.Context,
	cfg Config,
	reportAt float64,
	inputImages []GoldenImage,
	log *slog.Logger,
) (answers []golden.Record, err error) {
	repo, err := models.Open(models.Dir(v.copy))
	if err != nil {
		return nil, err
	}
	rt, err := runtimes.New(cfg.Runtime, log)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rt.Close()) }()
	e, err := inference.New(inference.Config{
		Threads: 1,
		Image:   cfg.Limits,
	}, rt, repo, "golden", log, prometheus.NewRegistry())
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, e.Close()) }()
	inputs := make([]golden.Input, len(inputImages))
	for i, p := range inputImages {
		inputs[i] = golden.Input{
			Name:      p.Name,
			Image:     p.Image,
			Reference: p.Reference,
		}
	}
	return e.RecordGolden(ctx, v.name, v.version, reportAt, inputs)
}
