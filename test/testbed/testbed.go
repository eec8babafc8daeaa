// Package testbed runs a cluster of three assayd processes and one PostgreSQL server. It can inject faults into a
// process, a disk or the database.
//
// It is shared by two test suites, the chaos scenarios and the plant simulation. Each suite does two things itself:
//   - It checks the outcomes, so that one faulty check cannot hide a bug from both suites.
//   - It injects network faults. The chaos scenarios use nftables, which needs root. The simulation uses proxies, so
//     that any developer can run it.
package testbed

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/internal/testutil/crash"
)

// NodeCount is the number of nodes that New creates. They are called a, b and c.
const NodeCount = 3

// Config contains the paths and callbacks that a testbed needs.
type Config struct {
	// Assayd is the path of the node's program.
	Assayd string
	// Models is the directory from which the nodes load models (the setting models.dir).
	Models string
	// Dir is an empty directory for the nodes' data and logs.
	Dir string
	// Address returns the listening address of the node with the given index. The node uses PortCount consecutive
	// ports, starting at firstPort.
	Address func(index int) (host string, firstPort int)
	// Log receives an entry for each fault.
	Log *slog.Logger
	// Fail ends the scenario and the calling goroutine. The testbed calls it instead of returning errors.
	Fail func(error)
}

// Testbed is a database with its nodes. Its methods must not be called concurrently.
type Testbed struct {
	Config
	// Nodes are all nodes, including those that are not running.
	Nodes []*Node
	// Database is the server that CreateDatabase has started.
	Database *pgserver.Server
	// DatabaseURL is passed to each node as the setting record.url. A change affects only nodes that are launched
	// afterwards.
	DatabaseURL string

	ctx context.Context
}

// New returns a testbed with three nodes, and starts nothing. Call CreateDatabase, then launch the nodes.
func New(ctx context.Context, config Config) *Testbed {
	b := &Testbed{Config: config, ctx: ctx}
	for i := range NodeCount {
		b.AddNode(NodeName(i))
	}
	return b
}

// NodeName returns the name that New gives to the node with the given index: "a" for 0, "b" for 1, and so on.
func NodeName(index int) string { return string(rune('a' + index)) }

// Close kills all processes, and removes the database and the small disks.
func (b *Testbed) Close() {
	for _, n := range b.Nodes {
		n.Kill()
		if n.Disk != nil {
			b.must(n.Disk.Unmount())
		}
	}
	if b.Database != nil {
		b.must(b.Database.Close())
	}
	b.CheckLogs()
}

// CheckLogs fails the scenario if any node has logged a panic or a data race.
func (b *Testbed) CheckLogs() {
	for _, n := range b.Nodes {
		// A node that was never launched has no log.
		if log, _ := os.ReadFile(n.Path(".log")); crash.InLog(string(log)) {
			b.Fail(fmt.Errorf("the log of node %s has a panic or a data race:\n%s", n.Name, log))
		}
	}
}

// CreateDatabase starts an empty PostgreSQL. Each setting is name=value, as in postgresql.conf.
func (b *Testbed) CreateDatabase(settings ...string) {
	var err error
	b.Database, err = pgserver.Start(b.ctx, settings...)
	b.must(err)
	b.DatabaseURL = b.Database.URL("postgres")
}

// KillDatabase aborts PostgreSQL without a checkpoint.
func (b *Testbed) KillDatabase() {
	b.Log.Info("FAULT: the database is killed")
	b.must(b.Database.Kill())
}

// StartDatabase starts PostgreSQL again after KillDatabase, and waits until it answers.
func (b *Testbed) StartDatabase() {
	b.must(b.Database.Restart(b.ctx))
	b.Log.Info("the database is back")
}

func (b *Testbed) backupDir() string { return b.Database.DataDir() + "-backup" }

// BackUpDatabase takes a base backup of the running database. It replaces the previous backup.
func (b *Testbed) BackUpDatabase() {
	b.must(os.RemoveAll(b.backupDir()))
	b.Run(b.Database.Command(b.ctx, "pg_basebackup", "-D", b.backupDir(), "--checkpoint=fast", "--no-sync"))
}

// RestoreDatabase kills the database and replaces its data by the last backup, which loses all later commits. The
// database stays off until StartDatabase.
func (b *Testbed) RestoreDatabase() {
	b.KillDatabase()
	b.must(os.RemoveAll(b.Database.DataDir()))
	b.Run(exec.CommandContext(b.ctx, "cp", "-a", b.backupDir(), b.Database.DataDir()))
}

// MakeDatabaseStandby configures the stopped database to start as a replica. A test can then promote the database to
// simulate a failover.
func (b *Testbed) MakeDatabaseStandby() {
	b.must(os.WriteFile(filepath.Join(b.Database.DataDir(), "standby.signal"), nil, 0o600))
}

// Run runs a command that must succeed.
func (b *Testbed) Run(cmd *exec.Cmd) {
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fail(fmt.Errorf("%s: %w: %s", cmd, err, out))
	}
}

func (b *Testbed) must(err error) {
	if err != nil {
		b.Fail(err)
	}
}
