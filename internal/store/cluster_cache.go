package store

import (
	"context"
	"errors"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// clusterCache caches the cluster's state between heartbeats. It is never used to decide whether a part may pass; that
// decision always reads the database.
type clusterCache struct {
	clusterState
	// version is what the cluster tables' version stamp was just before clusterState was loaded. Once the stamp
	// differs, the cache is stale.
	version string
}

// readClusterState reads the cluster's state for a heartbeat. If the database is unreachable, it sets the writer's
// `unreachable` flag, so that other calls fail fast.
//
// The rows of other nodes may come from a cache, so their `renewed` and `position` fields may be stale. Whether each
// node has a lease is always accurate.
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

// refresh reloads the cache if the cluster's version number has changed. Lease renewals do not change that number, so a
// cached lease can wrongly look expired. When a lease looks expired, refresh rereads the leases.
func (c *clusterCache) refresh(ctx context.Context, s *Store, beat *changePoll, own string) error {
	setClock := func() {
		// Take the server's time from the heartbeat, because that reading has been checked for clock jumps.
		c.server = beat.server
		c.now = max(beat.server.now(), s.Now())
	}
	if version := beat.version(topicCluster); version != c.version {
		var p clusterState
		read := func(q Querier) error { return p.reads(s.w.monotonic, "").run(ctx, q) }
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
