// Package proof makes the faster variants of an imported model, and compares each with the float graph under the recipes
// that use the model. It runs in the child process of package worker, on an engine of its own, and needs no node.
package proof

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/optimize/quantize"
	"github.com/assay-vision/assay/models"
)

// The variants that are tried.
var (
	BFloat16 = models.Variant{
		Name:      "openvino-bf16",
		File:      models.GraphFile,
		Runtime:   models.OpenVINO,
		Precision: models.PrecisionBFloat16,
	}
	Int8 = models.Variant{
		Name:      "openvino-int8",
		File:      "model.openvino-int8.onnx",
		Runtime:   models.OpenVINO,
		Precision: models.PrecisionInt8,
	}
)

// Task is a request to optimise a model version.
type Task struct {
	Model inspection.ModelRef
	// Files has the files of that version, and of the other models that the recipes need. A key is NAME/VERSION/PATH.
	Files   map[string][]byte
	Recipes []Recipe
	Images  []Image
	CPU     inspection.Device // CPU tells which variants this node can run.
}

// Recipe is a recipe that uses the model.
type Recipe struct {
	Revision inspection.ConfigRevision // Revision includes the data of the templates.
	// Versions has the versions of the models that remain after Narrow, as for inference.Engine.PrepareOn.
	Versions string
}

// Image is a labelled image.
type Image struct {
	Key  string // Key is what Env.Images takes.
	Name string // Name is how messages refer to the image.
	Bad  bool
	// Part is the same for all images of one physical part. It is empty if the part is unknown.
	Part string
	// Recipe names the recipe whose collection has the image. It is empty for an image that serves all recipes.
	Recipe          string
	View, Reference string
}

// Env is what a Task needs from its process.
type Env struct {
	Runtime runtimes.Config
	Limits  imaging.Limits
	// Images loads an image. If the error wraps inspection.ErrNotFound or ErrImage, the image is left out.
	Images     func(ctx context.Context, key string) (inspection.Image, error)
	OnProgress func(done, total int)
}

// Report is the outcome of a Task.
type Report struct {
	// Refusal says why nothing was compared. Only Notes may be set beside it.
	Refusal    inspection.Problem
	FloatTime  time.Duration // FloatTime is the float graph's median CPU time for one input.
	Candidates []Candidate   // Candidates is empty if the version has its variant already.
	Recipes    []Compared
	// CalibrationImages is the number of images that calibrated the int8 graph.
	CalibrationImages int
	Notes             []inspection.Problem
}

// Compared counts the images of one recipe that did not calibrate the int8 graph.
type Compared struct {
	Recipe    string
	Bad, Good int
}

// Run optimises the model. It returns the files of the new version, or nil if no candidate has passed.
func (t *Task) Run(ctx context.Context, env Env) (report Report, files map[string][]byte, err error) {
	b, err := openBench(t, env)
	if err != nil {
		return report, nil, err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	return b.optimize(ctx)
}

func (b *bench) optimize(ctx context.Context) (report Report, files map[string][]byte, _ error) {
	if v, found := b.provenVariant(); found {
		report.Notes = append(report.Notes, inspection.Problemf("OPTIMIZE_HAS_VARIANT",
			"version %s already has its variant in %s, which covers all recipes that use the model",
			b.task.Model.Version, v.Precision).With("version", b.task.Model.Version).With("precision", v.Precision))
		return report, nil, nil
	}
	samples, err := newGoldenSamples(b.manifest, b.recipes)
	if err != nil {
		return report, nil, err
	}
	if err := b.judgeWithFloat(ctx, samples); err != nil {
		return report, nil, err
	}
	report.FloatTime = b.tap.medianTime()
	report.Notes = b.notes
	for _, r := range b.recipes {
		if report.Refusal = r.shortage(); !report.Refusal.IsZero() {
			return report, nil, nil
		}
	}
	report.Candidates = []Candidate{{Variant: BFloat16}, {Variant: Int8}}
	bfloat16, quantized := &report.Candidates[0], &report.Candidates[1]
	if BFloat16.RunsOn(b.task.CPU) != nil {
		bfloat16.Dropped = inspection.Problemf("OPTIMIZE_NO_BFLOAT16", "this processor has no bfloat16")
	}
	if report.CalibrationImages, quantized.Dropped = chooseCalibration(b.recipes); quantized.Dropped.IsZero() {
		quantized.Dropped = failure(b.quantize(ctx))
	}
	for i := range report.Candidates {
		if c := &report.Candidates[i]; c.Dropped.IsZero() {
			if err := b.prove(ctx, c, report.FloatTime, samples); err != nil {
				c.Dropped = failure(err)
			}
		}
	}
	if err := ctx.Err(); err != nil { // The candidates are not to blame.
		return report, nil, err
	}
	for _, r := range b.recipes {
		report.Recipes = append(report.Recipes, r.compared())
	}
	files, err = b.newVersion(&report)
	return report, files, err
}

// provenVariant returns a variant that an earlier comparison has proven for all recipes, and that this node can run.
func (b *bench) provenVariant() (_ models.Variant, found bool) {
	for _, v := range slices.Backward(b.manifest.Variants) {
		isUncovered := func(r *testedRecipe) bool { return !r.isCoveredBy(b.manifest, v.SecondLook) }
		wasCompared := len(v.SecondLook.Thresholds) > 0
		if wasCompared && v.RunsOn(b.task.CPU) == nil && !slices.ContainsFunc(b.recipes, isUncovered) {
			return v, true
		}
	}
	return models.Variant{}, false
}

// failure returns the reason to drop a candidate that could not be built or run, or the zero Problem if err is nil.
func failure(err error) inspection.Problem {
	switch {
	case err == nil:
		return inspection.Problem{}
	case errors.Is(err, quantize.ErrNoConvolution):
		return inspection.Problemf("OPTIMIZE_NO_CONVOLUTION", "%v, so int8 would gain nothing", err)
	}
	return inspection.Problemf("OPTIMIZE_CANNOT_RUN", "it cannot be built or run: %s",
		inspection.TruncateDetail(err.Error()))
}

// quantize builds the int8 graph from the tensors that the calibration images give under their recipes. Those are the
// tensors that the line gives too, with the same crops, tiles and templates.
func (b *bench) quantize(ctx context.Context) (err error) {
	m, err := b.repo.Get(b.task.Model.Name, b.task.Model.Version)
	if err != nil {
		return err
	}
	calibration, err := quantize.Calibrate(ctx, b.tap.Runtime, m)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, calibration.Close()) }()
	b.tap.observe = func(r run) error { return calibration.Add(r.inputs) }
	defer b.tap.reset()
	for _, r := range b.recipes {
		ignore := func(*trial, answer) {}
		if err := b.judgeAgain(ctx, r, models.DefaultVariant, r.calibrationTrials(), ignore); err != nil {
			return fmt.Errorf("calibrate: %w", err)
		}
	}
	b.files[Int8.File], err = calibration.Graph()
	return err
}
