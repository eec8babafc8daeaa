package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

const (
	// actsFile is the node's copy of the acts in the shared database.
	actsFile = "acts.json"
	// actsTimeout bounds one exchange with the database.
	actsTimeout = 30 * time.Second
	// unreachableAfter is how old the last exchange may be before the database counts as away.
	unreachableAfter = 3 * time.Second
)

// sharedActs caches the administrative changes in the shared database: keys, users, certificates and activations. It
// writes back what the database lacks, so neither a failover nor a restore undoes a revocation.
type sharedActs struct {
	known   atomic.Pointer[[]inspection.SharedRecord] // replaced, never changed
	reached atomic.Pointer[time.Time]                 // the last read of the database; nil: it failed

	syncing sync.Mutex
	saved   []inspection.SharedRecord // in actsFile
}

// openActs applies the changes made while the node was down, before it serves or loads a model.
func (n *Node) openActs(ctx context.Context) error {
	if n.cfg.Record.URL == "" {
		return nil
	}
	path := filepath.Join(n.cfg.Node.DataDir, actsFile)
	var saved []inspection.SharedRecord
	file, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(file, &saved)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("read %s: %w: remove the file; it is a copy of what the database has", path, err)
	}
	n.acts = &sharedActs{saved: saved}
	n.acts.known.Store(&saved)
	n.catalog.SetPublisher(n.publishActivation)
	if err := n.syncActs(ctx); err != nil {
		return err
	}
	for _, history := range n.activations() {
		if err := n.models.Adopt(history); err != nil {
			return err
		}
	}
	return nil
}

// followActs applies other nodes' changes until ctx ends.
func (n *Node) followActs(ctx context.Context, work *sync.WaitGroup) {
	if n.acts == nil {
		return
	}
	work.Go(func() {
		n.everySecond(
			ctx,
			"keys, users and activations are not synchronized: the cached ones stay in effect",
			func(ctx context.Context) error {
				return errors.Join(n.syncActs(ctx), n.saveActs())
			},
		)
		if err := n.saveActs(); err != nil {
			n.log.Warn("the copy of keys, users and activations is not saved", "error", err)
		}
	})
	follow := n.catalog.Follower(n.activations)
	work.Go(func() {
		n.everySecond(ctx, "an activated model version cannot judge here", follow)
	})
}

// mergeActs merges acts and this node's own changes into the cache, and returns its contents. syncing is held.
func (n *Node) mergeActs(acts []inspection.SharedRecord) []inspection.SharedRecord {
	sources := [][]inspection.SharedRecord{acts, n.access.SharedRecords()}
	if n.certs != nil {
		sources = append(sources, n.certs.SharedRecords())
	}
	known := *n.acts.known.Load()
	for _, source := range sources {
		if newer := inspection.NewerSharedRecords(source, known); len(newer) > 0 {
			known = append(inspection.NewerSharedRecords(known, newer), newer...)
		}
	}
	n.acts.known.Store(&known)
	return known
}

// syncActs applies the database's acts, and writes back those that it lacks.
func (n *Node) syncActs(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, actsTimeout)
	defer cancel()
	stored, err := n.store.SharedRecords(ctx)
	if err != nil {
		n.acts.reached.Store(nil)
		return err
	}
	n.acts.reached.Store(new(time.Now()))
	n.acts.syncing.Lock()
	known := n.mergeActs(stored)
	n.acts.syncing.Unlock()
	n.access.Merge(known)
	if lacking := inspection.NewerSharedRecords(known, stored); len(lacking) > 0 {
		_, err = n.store.SaveSharedRecords(ctx, lacking...)
	}
	if n.certs != nil {
		err = errors.Join(err, n.certs.Merge(ctx, known))
	}
	return err
}

// saveActs brings actsFile up to date: a database is usually restored while the nodes are off.
func (n *Node) saveActs() error {
	n.acts.syncing.Lock()
	defer n.acts.syncing.Unlock()
	known := n.mergeActs(nil)
	if len(inspection.NewerSharedRecords(known, n.acts.saved)) == 0 {
		return nil
	}
	path := filepath.Join(n.cfg.Node.DataDir, actsFile)
	text, err := json.Marshal(known)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(path, text, 0o600); err != nil {
		return err
	}
	n.acts.saved = known
	return nil
}

// databaseAway reports whether the node has a shared database and does not reach it.
func (n *Node) databaseAway() bool {
	if n.acts == nil {
		return false
	}
	at := n.acts.reached.Load()
	return at == nil || time.Since(*at) > unreachableAfter
}
