package node

import (
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/pipeline"
	"github.com/assay-vision/assay/internal/store"
)

// waitForStore opens the store, and retries while the shared database is unreachable. After a power cut, the node may
// boot before the database does.
func (n *Node) waitForStore(ctx context.Context) (*store.Store, error) {
	cfg := store.Config{
		Dir:            n.cfg.Node.DataDir,
		Shared:         n.cfg.Record.Database(),
		Node:           n.cfg.Name(),
		OnDecisions:    n.testSetKeeper.Follow,
		ParsePartRules: parsePartRules,
	}
	for try := 0; ; try++ {
		st, err := store.Open(ctx, cfg, n.log, n.reg)
		if !errors.Is(err, inspection.ErrNotReady) {
			return st, err
		}
		if try%30 == 0 {
			n.log.Error("the node waits for the shared database, and takes no frames until then", "error", err)
		}
		if !syncutil.Sleep(ctx, time.Second) {
			return nil, err
		}
	}
}

func (n *Node) openJournal(ctx context.Context) (err error) {
	c := n.cfg.Record
	if c.URL == "" {
		return nil
	}
	n.journal, err = store.OpenJournal(
		ctx,
		store.JournalConfig{
			Lease:   c.Lease,
			Size:    int64(c.JournalSize),
			Cameras: n.cameras,
		},
		n.store,
		n.reg,
	)
	if err == nil {
		n.onClose(n.journal.Close)
	}
	return err
}

// recorder returns the store to which frames are committed: the journal in a cluster, or else the local store.
func (n *Node) recorder() pipeline.Store {
	if n.journal != nil {
		return n.journal
	}
	return n.store
}

// leases implements api.Leases.
type leases struct{ n *Node }

func (l leases) Forget(ctx context.Context, name, by string) error {
	err := l.n.store.Forget(ctx, name, by)
	if err != nil && !errors.Is(err, inspection.ErrNotFound) {
		return err
	}
	// Remove the node from the cluster's address list even if Forget did not find the node. That can happen after a
	// database restore, or if an earlier removal failed halfway.
	if listed, errUnlist := l.n.unlist(ctx, name, by); listed || errUnlist != nil {
		return errUnlist
	}
	return err
}

func (l leases) Warnings(ctx context.Context) []inspection.Problem {
	if l.n.journal == nil {
		return nil
	}
	return l.n.journal.Warnings(ctx)
}
