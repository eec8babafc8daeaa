package store

import (
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
)

// Config says where and how results are stored. All fields except Dir have production defaults.
type Config struct {
	// Dir is the data directory, which is created if necessary. It must be on a local disk, never a network share.
	Dir  string
	Node string // Node is this node's name. It may be empty if the node is not in a cluster.
	// Shared configures the cluster's PostgreSQL database. If Shared is set, Node must be set too. If Shared is zero,
	// the store uses an SQLite file in Dir.
	Shared  postgres.Config
	Readers int // Readers is the number of database connections for queries. Zero means 4.
	// QueryTime is the timeout of a query, including the wait for a connection. 0 means 20 s.
	QueryTime time.Duration
	// Parts contains the initial rules for grouping frames into parts. SetPartRules can replace them later.
	Parts PartRules
	// ParsePartRules, if set, converts a stored revision of the "parts" settings to PartRules. The store uses it to
	// pick up changes made by other nodes, whenever it records frames or checks the interlock.
	ParsePartRules func(inspection.ConfigRevision) (PartRules, error)
	// OnDecisions is an optional hook that runs inside each transaction that records dispositions. It receives the IDs
	// of the affected results. If it returns an error, the transaction is rolled back.
	OnDecisions func(t *Tx, decided []inspection.ResultID) error

	// BusyTimeout is how long SQLite waits for a lock held by another program, such as a backup tool. Zero means 5 s.
	BusyTimeout time.Duration
	// Now returns the wall time for timestamps. The default is time.Now with SQLite, and the database server's clock
	// with PostgreSQL.
	Now func() time.Time
}

func (c Config) withDefaults() Config {
	if c.Readers == 0 {
		c.Readers = 4
	}
	if c.QueryTime == 0 {
		// Time out before the command line does (30 s), so that the user sees the store's error message.
		c.QueryTime = 20 * time.Second
	}
	if c.BusyTimeout == 0 {
		c.BusyTimeout = 5 * time.Second
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}

// Validate checks the configuration. The error says which field is wrong and how to fix it.
func (c Config) Validate() error {
	switch {
	case c.Dir == "":
		return errors.New("store: dir is empty: name a directory on a local disk")
	case c.shared() && c.Node == "":
		return errors.New("store: the node has no name, which a shared database needs: set node.name")
	case c.Readers < 0 || c.Readers > 64:
		return fmt.Errorf("%w: store: readers is %d: use 1 to 64, or 0 for 4", inspection.ErrInvalid, c.Readers)
	case c.QueryTime < 0:
		return fmt.Errorf("%w: store: query time %v is negative: use a positive one, or 0 for 20 s",
			inspection.ErrInvalid, c.QueryTime)
	case c.BusyTimeout < 0:
		return fmt.Errorf("%w: store: busy timeout %v is negative", inspection.ErrInvalid, c.BusyTimeout)
	}
	return nil
}
