package inference

import (
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Outputs runs a model on one picture after another, by one thread, and hands see what the graph gave, good until see
// returns. The engine judges; this is for those who make models. images[i] is named names[i] in errors, which wrap
// inspection.ErrImage where a picture cannot be read.
func Outputs(ctx context.Context, rt Runtime, m *models.Model, names []string, images []inspection.Image, see func(i int, outs []decode.Output) error) (err error) {
	specs, err := specsOf(m.Manifest)
	if err != nil {
		return err
	}
	session, err := rt.Open(ctx, m, Opening{Leases: 1})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, session.Close()) }()
	w, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		return err
	}
	defer w.Close()
	picture := imaging.NewPicture()
	defer picture.Close()
	size := session.BatchSizes()[0]
	batch, err := session.Lease(size)
	if err != nil {
		return err
	}
	defer batch.Release()
	slots := slotsOf(batch, size, 0)
	one := func(i int) error {
		defer picture.Forget() // it may have borrowed the bytes
		if err := w.DecodeFor(images[i], specs, false, picture); err != nil {
			return err
		}
		for k, spec := range specs {
			if _, err := w.Fill(slots[k], spec, picture, nil, imaging.Shift{}); err != nil {
				return err
			}
		}
		outs, err := batch.Run()
		if err != nil {
			return fmt.Errorf("%w: %w", inspection.ErrModelOutput, err)
		}
		return see(i, outs)
	}
	for i := range images {
		if err := errors.Join(ctx.Err(), one(i)); err != nil {
			return fmt.Errorf("%s: %w", names[i], err)
		}
	}
	return nil
}
