package node

import (
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/pipeline"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/postgres"
)

// RecordConfig names the shared database.
type RecordConfig struct {
	URL          string        `koanf:"url" doc:"PostgreSQL database for results, without a password: postgres://assay@db1/assay?sslmode=verify-full. Verified TLS is required beyond loopback. Empty: SQLite in the data directory."`
	PasswordFile string        `koanf:"password_file" doc:"File with the password of the database user, read for each new connection. Empty: none."`
	Lease        time.Duration `koanf:"lease" doc:"How long cameras get the fallback when the database becomes unreachable, until the journal alone confirms frames. A node that stalls for longer stops its stations meanwhile. 0: 2s."`
	JournalSize  Bytes         `koanf:"journal_size" doc:"Size up to which the node's journal retains shipped results. It must reach back to the database's last backup. 0: 4GiB."`
}

func (c RecordConfig) database() postgres.Config {
	return postgres.Config{URL: c.URL, PasswordFile: c.PasswordFile}
}

func (c Config) validateRecord(p *problems) {
	if c.Record.URL == "" {
		p.require(
			c.Record.PasswordFile == "",
			"record.password_file",
			"is set without record.url: set both, or neither",
		)
		p.require(c.gossipAddress() == "", "record.url", "is empty, and the nodes of a cluster share one PostgreSQL: "+
			"set the same record.url on every node (docs/operations.md), or remove cluster.join and listen.cluster")
		return
	}
	p.require(
		c.Record.Lease == 0 || c.Record.Lease >= time.Second && c.Record.Lease <= 30*time.Second,
		"record.lease",
		"is %v: give 1s to 30s",
		c.Record.Lease,
	)
	err := c.Record.database().Validate()
	p.require(err == nil, "record.url", "%v", err)
}

// waitForStore opens the store. It waits for a shared database: after a power cut the node may be up first.
func (n *Node) waitForStore(ctx context.Context) (*store.Store, error) {
	cfg := store.Config{
		Dir:      n.cfg.Node.DataDir,
		Shared:   n.cfg.Record.database(),
		Node:     n.cfg.Name(),
		NoRead:   n.cfg.Parts.NoRead,
		MaxRuns:  n.cfg.Parts.MaxRuns,
		Retests:  inspection.RetestPolicy{MaxRetests: n.cfg.Parts.MaxRetests},
		Carriers: n.cfg.Parts.CarrierStations,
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

// recorder is where frames are committed.
func (n *Node) recorder() pipeline.Store {
	if n.journal != nil {
		return n.journal
	}
	return n.store
}

// leases implements server.Leases.
type leases struct{ n *Node }

func (l leases) Forget(ctx context.Context, name, by string) error {
	return l.n.store.Forget(ctx, name, by)
}

func (l leases) Warnings(ctx context.Context) []string {
	if l.n.journal == nil {
		return nil
	}
	return l.n.journal.Warnings(ctx)
}
