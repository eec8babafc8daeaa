package node

import (
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/quality/trial"
)

func (n *Node) newTrials(images testset.Images) *trial.Service {
	trials := trial.New(trial.Deps{
		Node:    n.cfg.Name(),
		Catalog: n.catalog,
		Engine:  n.engine,
		Teacher: n.learner,
		Recorded: func(ctx context.Context, id inspection.ResultID) (inspection.Frame, error) {
			r, err := n.store.Get(ctx, id)
			if err != nil {
				return inspection.Frame{}, err
			}
			stated := r.StatedIdentity() // without what a code tool has read
			f := inspection.Frame{
				View:      r.Frame.View,
				Reference: r.Frame.Reference,
				Serial:    stated.Serial,
				Lot:       stated.Lot,
			}
			f.Image, err = testset.ReadImage(ctx, images, id)
			return f, err
		},
	})
	n.onClose(func(context.Context) error {
		trials.Close()
		return nil
	})
	return trials
}
