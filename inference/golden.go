package inference

import (
	"context"

	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/models"
)

// RecordGolden computes the expected outputs for a new golden set. It returns each image's detections with a score of
// at least reportAt.
//
// The model's default graph runs in a separate, single-threaded session. Any existing golden set is ignored. Errors
// wrap inspection.ErrUnknownModel, ErrInvalid, ErrUnavailable or ErrClosed.
func (e *Engine) RecordGolden(
	ctx context.Context,
	name, version string,
	reportAt float64,
	inputs []golden.Input,
) ([]golden.Record, error) {
	return e.RecordVariantGolden(ctx, name, version, models.DefaultVariant, reportAt, inputs)
}

// RecordVariantGolden is like RecordGolden for the named variant, in its own runtime and precision.
func (e *Engine) RecordVariantGolden(
	ctx context.Context,
	name, version, variant string,
	reportAt float64,
	inputs []golden.Input,
) ([]golden.Record, error) {
	m, err := e.models.Get(name, version)
	if err != nil {
		return nil, err
	}
	e.loadMu.Lock()
	defer e.loadMu.Unlock()
	unopened, err := e.devices.NewModel(m, nil)
	if err != nil {
		return nil, err
	}
	return unopened.RecordGolden(ctx, variant, reportAt, inputs)
}
