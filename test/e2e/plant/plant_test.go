package plant

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/test/testbed"
)

// Each node has a loopback address of its own, so its ports can be fixed.
const (
	firstPort    = 14000
	databasePort = testbed.SparePort // port of the node's proxy to the database
	firstPLCPort = 14010
)

// node is a node of the testbed, with its links to the database and to the other nodes.
type node struct {
	*testbed.Node
	// advertised is the host at which other nodes reach this node. Their traffic goes through the proxy plant.peers.
	advertised string
	conn       *grpc.ClientConn
	database   link

	isStarting bool // isStarting is true while the node's process exists but is not listening yet.
	// offlineAnswers counts the answers that the node gave while it had no database. plant.settle updates it.
	offlineAnswers int
	// launchedAt is when the node was last started. lostAt is when a fault took the node from the cluster, or zero.
	launchedAt, lostAt time.Time
}

func (n *node) runs() bool { return n.IsRunning() && !n.isStarting }

// advertisedAddr returns the address under which other nodes reach one of the node's ports.
func (n *node) advertisedAddr(port int) string { return fmt.Sprint(n.advertised, ":", firstPort+port) }

func (p *plant) metric(n *node, series string) int {
	return testutil.Metric(p.t, n.Addr(testbed.HTTPPort), series)
}

// plant is the simulated factory: a cluster of nodes, and several production lines called cells. The plant's state
// changes only while no cell is running an operation.
type plant struct {
	t     *testing.T
	bed   *testbed.Testbed
	nodes []*node
	peers link
	inbox *inbox
	cells []*cell
	trace testutil.Buffer

	ctx    context.Context // ctx is cancelled when the scenario ends.
	cancel context.CancelFunc
	first  atomic.Pointer[failure]
	step   int // number of the scenario's operations that have begun

	isDatabaseOff bool
	isSettled     bool        // the nodes have had time to notice the last fault
	stalled       atomic.Bool // stalled is true if a healthy node has unexpectedly answered without the database.
	backedUp      time.Time
	// hasReplica is true if there is a backup of the current primary database, which failOver can use as a replica.
	hasReplica bool
}

// failure describes a violated guarantee.
type failure struct {
	cell    int // index of the cell, or -1 for the whole plant
	step    int // how many of the scenario's operations had begun
	promise string
	detail  string
}

func (f *failure) Error() string { return f.promise + ": " + f.detail }

// totals counts the operations and answers of all scenarios in this process.
var totals struct {
	operations, answers, yeses, excused, calls, passedCalls, callsToLostNodes atomic.Int64

	comparisons atomic.Int64 // comparisons counts how often all readers were compared with the interlock.
}

// play runs a scenario on a new simulated plant, and returns the first failure or nil. After a failure, it saves the
// logs in the directory `logs`.
func play(t *testing.T, s scenario, logs string) *failure {
	p := &plant{t: t}
	p.ctx, p.cancel = context.WithCancel(t.Context())
	defer p.cancel()
	defer func() { // Save the logs in a deferred call, so that this happens even after t.Fatal.
		if p.first.Load() != nil || t.Failed() || *keepLogs {
			p.saveLogs(logs)
		}
	}()
	p.start(s.cells)
	for p.step < len(s.operations) && p.ctx.Err() == nil {
		first := p.step
		for p.step < len(s.operations) && s.operations[p.step].fault == nil {
			p.step++
		}
		if round := s.operations[first:p.step]; len(round) > 0 {
			p.eachCell(func(c *cell) { c.work(round) })
			continue
		}
		p.step++
		p.strike(s.operations[first])
	}
	p.eachCell(func(c *cell) { c.audit(c.runs) })
	totals.operations.Add(int64(p.step))
	return p.first.Load()
}

func (p *plant) start(cells []layout) {
	models := p.t.TempDir()
	tiny := os.DirFS(testutil.RepoPath("benchmarks", "models", "tiny"))
	testutil.NoError(p.t, os.CopyFS(filepath.Join(models, "tiny"), tiny))
	testutil.WriteSorter(p.t, models, sorterLevels)
	p.bed = testbed.New(p.t.Context(), testbed.Config{
		Assayd:  program("assayd"),
		Models:  models,
		Dir:     testutil.ShortTempDir(p.t),
		Address: func(int) (string, int) { return testutil.LoopbackHost(p.t), firstPort },
		Log:     slog.New(slog.NewTextHandler(&p.trace, nil)),
		Fail: func(err error) {
			p.cancel()
			p.t.Fatal(err)
		},
	})
	p.t.Cleanup(p.bed.Close)
	p.bed.CreateDatabase("fsync=off") // Turn fsync off, because the simulation never cuts power to the database.
	p.inbox = newInbox(p.t)
	for i, l := range cells {
		p.cells = append(p.cells, newCell(p, i, l))
	}
	for _, n := range p.bed.Nodes {
		p.nodes = append(p.nodes, p.adopt(n))
	}
	p.mend(nil)
	p.eachCell((*cell).setUp)
	for _, c := range p.cells {
		c.connect()
	}
	p.settle(nil)
	p.eachCell((*cell).checkAllStations)
	p.backUp(nil)
}

// adopt prepares a testbed node for the simulation. It sets up the node's network proxies, station settings and disk.
func (p *plant) adopt(added *testbed.Node) *node {
	t := p.t
	n := &node{Node: added, advertised: testutil.LoopbackHost(t)}
	n.database.forwardTCP(t, n.Addr(databasePort), p.bed.Database.Addr())
	for _, port := range []int{testbed.GRPCPort, testbed.HTTPPort, testbed.GossipPort} {
		p.peers.forwardTCP(t, n.advertisedAddr(port), n.Addr(port))
	}
	p.peers.forwardUDP(t, n.advertisedAddr(testbed.GossipPort), n.Addr(testbed.GossipPort))
	var armed, independent, ports []string
	for _, c := range p.cells {
		s := c.stations[lastStation]
		if s.isArmed {
			armed = append(armed, s.line+"/"+s.name)
		}
		if s.isIndependent {
			independent = append(independent, s.line+"/"+s.name)
		}
		if c.plc {
			ports = append(ports, fmt.Sprintf("{listen: %q, line: %s, station: %s}", c.plcAddr(n), s.line, s.name))
		}
	}
	n.Settings = []string{
		"recipes.dir=",
		p.inbox.setting,
		"cluster.advertise=" + n.advertised,
		"record.url=" + strings.Replace(p.bed.DatabaseURL, p.bed.Database.Addr(), n.Addr(databasePort), 1),
		"arming.stations=[" + strings.Join(armed, ",") + "]",
		"parts.independent_stations=[" + strings.Join(independent, ",") + "]",
		"arming.timeout=2s",
		"arming.settle=100ms",
		"plc.allow=127.0.0.0/8",
		"plc.text.stations=[" + strings.Join(ports, ",") + "]",
	}
	n.Attributes = testutil.ChildAttributes()
	if canMount {
		n.MountDisk("96m")
	}
	return n
}

// eachCell calls do for all cells concurrently, unless the scenario has already failed.
func (p *plant) eachCell(do func(*cell)) {
	if p.ctx.Err() != nil {
		return
	}
	var working sync.WaitGroup
	for _, c := range p.cells {
		if !c.hasFailed.Load() {
			working.Go(func() { do(c) })
		}
	}
	working.Wait()
}

// isHealthy reports whether a node is running, has disk space, and can reach the database.
func (p *plant) isHealthy(n *node) bool {
	return n.runs() && !n.IsFull() && !n.database.isCut.Load() && !p.isDatabaseOff
}

// isOnline reports whether n should be committing each frame to the database before acknowledging it. On an overloaded
// machine, n may fail to do so anyway; see hasStalled.
func (p *plant) isOnline(n *node) bool { return p.isSettled && n != nil && p.isHealthy(n) }

// isCutOff reports whether a node has lost its database connection, but can still reach a healthy peer.
func (p *plant) isCutOff(n *node) bool {
	return n.runs() && n.database.isCut.Load() && !p.peers.isCut.Load() && len(p.healthyNodes(0)) > 0
}

func (p *plant) hasNoFault() bool { return len(p.healthyNodes(0)) == nodeCount }

func (p *plant) isWell() bool { return p.isSettled && p.hasNoFault() }

// healthyNodes returns the healthy nodes, starting at index first and wrapping around.
func (p *plant) healthyNodes(first int) []*node {
	nodes := slices.Concat(p.nodes[first:], p.nodes[:first])
	return slices.DeleteFunc(nodes, func(n *node) bool { return !p.isHealthy(n) })
}

// hasStalled reports whether a healthy node has answered a frame as if the database were down, which can happen on an
// overloaded machine. If so, the test expects only the weaker guarantees of a database outage.
func (p *plant) hasStalled() bool {
	for _, n := range p.nodes {
		if p.isOnline(n) && p.metric(n, offlineAnswers) != n.offlineAnswers {
			p.stalled.Store(true)
		}
	}
	return p.stalled.Load()
}

// await polls until check returns nil. On timeout it fails the scenario and returns false. The arguments cell and
// promise tell the failure report which production line and which guarantee were being tested.
func (p *plant) await(cell int, promise string, check func() error) bool {
	for began := time.Now(); p.ctx.Err() == nil; {
		err := check()
		if err == nil {
			return true
		}
		waited := time.Since(began)
		if waited > *patience {
			p.end(&failure{cell: cell, promise: promise, detail: fmt.Sprintf("not within %v: %v", *patience, err)})
			break
		}
		syncutil.Sleep(p.ctx, min(20*time.Millisecond+waited/8, 4*time.Second))
	}
	return false
}

// await polls until check returns nil. On a timeout, it fails the scenario and exits the cell's goroutine.
func (c *cell) await(promise string, check func() error) {
	if !c.plant.await(c.index, promise, check) {
		runtime.Goexit()
	}
}

func (p *plant) end(f *failure) {
	if p.ctx.Err() != nil {
		return
	}
	f.step = p.step
	p.first.CompareAndSwap(nil, f)
	p.logf("cell %d: FAILURE: %v", f.cell, f)
	if *goOn && f.cell >= 0 {
		p.t.Logf("cell %d: %v", f.cell, f)
		p.cells[f.cell].hasFailed.Store(true)
		return
	}
	p.cancel()
}

// fail records that the guarantee named by `promise` was violated. It ends the scenario and exits the calling
// goroutine.
func (c *cell) fail(promise, format string, args ...any) {
	c.plant.end(&failure{cell: c.index, promise: promise, detail: fmt.Sprintf(format, args...)})
	runtime.Goexit()
}

func (p *plant) logf(format string, args ...any) {
	fmt.Fprintf(&p.trace, "%s %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

func (c *cell) logf(format string, args ...any) {
	c.plant.logf("cell %d: %s", c.index, fmt.Sprintf(format, args...))
}

func (p *plant) saveLogs(dir string) {
	p.t.Log("the logs are in", dir)
	testutil.WriteFile(p.t, filepath.Join(dir, "trace.log"), p.trace.String())
	for _, n := range p.nodes {
		log, _ := os.ReadFile(n.Path(".log")) // Ignore the error, because a node that never started has no log.
		testutil.WriteFile(p.t, filepath.Join(dir, n.Name+".log"), log)
	}
}
