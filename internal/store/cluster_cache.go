package store

import (
	"context"
	"errors"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// clusterCache is the heartbeat's copy of the clusterState. An interlock never uses it.
type clusterCache struct {
	clusterState
	version string // of topicCluster, before the state was read
}

// readClusterState is the reading half of a heartbeat. While it fails, other calls fail at once instead of waiting.
//
// Whether a node has its lease is up to date. The position and the last renewal of another node with a lease are not.
func (j *Journal) readClusterState(ctx context.Context) (clusterState, error) {
	s := j.store
	beat, err := s.syncClock(ctx, j.file.id)
	if err == nil {
		err = j.cluster.refresh(ctx, s, &beat, j.file.id)
	}
	s.w.unreachable.Store(errors.Is(err, inspection.ErrNotReady))
	if err != nil {
		return clusterState{}, err
	}
	p := j.cluster.clusterState
	p.journals = slices.Clone(p.journals)
	for i := range p.journals {
		if own := &p.journals[i]; own.id == j.file.id {
			own.position = beat.position
			own.renewed = beat.renewed
			own.expires = beat.expires
		}
	}
	return p, nil
}

// refresh reads what has changed. Renewals leave no stamp, so the journals are read when a lease seems to be over.
func (c *clusterCache) refresh(ctx context.Context, s *Store, beat *pulse, own string) error {
	setClock := func() {
		c.server = beat.server // that reading was checked for a step
		c.now = max(beat.server.now(), s.Now())
	}
	if version := beat.version(topicCluster); version != c.version {
		var p clusterState
		read := func(q Querier) error { return p.reads(s.w.timeline, "").run(ctx, q) }
		if err := sharedSnapshot(ctx, s.leases, read); err != nil {
			return err
		}
		*c = clusterCache{p, version}
		setClock()
		return nil
	}
	setClock()
	hasExpired := func(r journalRow) bool { return r.id != own && r.expires != 0 && !c.hasLease(r) }
	if !slices.ContainsFunc(c.journals, hasExpired) {
		return nil
	}
	journals, err := knownJournals.All(ctx, s.leases)
	if err == nil {
		c.journals = journals
	}
	return err
}
