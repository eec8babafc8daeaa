package node

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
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

func (b belts) SeenBefore(ctx context.Context, key inspection.FrameKey) (time.Time, error) {
	return b.n.store.SeenBefore(ctx, key)
}

// saveSeenEvery is how much too early the unobserved period of a restart may begin, apart from its margin.
const saveSeenEvery = 2 * time.Second

// keepSavingSeen saves when the cameras that may watch a belt were last heard from, until ctx ends.
func (n *Node) keepSavingSeen(ctx context.Context) {
	const failure = "the time at which cameras were last seen is not saved"
	save := func(ctx context.Context) error {
		return n.cameras.SaveSeen(func(seen map[inspection.FrameKey]time.Time) error {
			return n.store.SaveSeen(ctx, seen)
		})
	}
	syncutil.Repeat(ctx, saveSeenEvery, n.log, failure, save)
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = save(last) // After an error, the next period only begins a little earlier.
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
