package node

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// belts implements ingest.Belts. A small frame is always searched on the node that has received it.
type belts struct{ n *Node }

func (b belts) FindParts(ctx context.Context, job inspection.Job) (inspection.BeltSighting, error) {
	finder := &partFinder{n: b.n}
	_, err := b.n.catalog.WaitForModel(finder).Inspect(ctx, job)
	return finder.found, err
}

func (b belts) RecordUnobserved(ctx context.Context, p inspection.UnobservedPeriod) error {
	p.From = b.n.store.WallClock().Add(-time.Since(p.From))
	return b.n.pipeline.RecordUnobserved(ctx, p)
}

// partFinder lets one request for boxes pass through the stage that waits for a recipe's models, and keeps them loaded.
type partFinder struct {
	n     *Node
	found inspection.BeltSighting
}

func (f *partFinder) Inspect(ctx context.Context, job inspection.Job) (_ inspection.Judgement, err error) {
	f.found, err = f.n.engine.FindParts(ctx, job)
	return inspection.Judgement{}, err
}
