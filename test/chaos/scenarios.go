package chaos

import (
	"strings"
	"time"
)

type scenario struct {
	name    string
	prepare func(*plant) // prepare is called before the nodes start. It may be nil.
	run     func(*plant) // run injects the faults while the cameras are sending frames.
	// omit optionally names a safety rule to disable in the nodes. A defective part should then pass, which proves that
	// the scenario really tests the rule.
	omit string
	// sparse makes the test poll rejected parts and change recipes five times more rarely. With sixteen nodes on one
	// machine, that work would otherwise take more CPU time than the frames.
	sparse bool
}

// interval returns the scenario's time between two polls of rejected parts, or between two recipe changes.
func (s scenario) interval(usual time.Duration) time.Duration {
	if s.sparse {
		return 5 * usual
	}
	return usual
}

var scenarios = []scenario{
	{name: "kill", run: kill},
	{name: "kill-unshipped", run: killUnshipped},
	{name: "stop", run: freeze},
	{name: "cut-database", run: cutDatabase},
	{name: "cut-nodes", run: cutNodes},
	{name: "cut-one-way", run: cutOneWay},
	{name: "cut-cameras", run: cutCameras},
	{name: "disk-full", prepare: smallDisk, run: diskFull},
	{name: "disk-lost", run: diskLost},
	{name: "disk-lost-unshipped", run: diskLostUnshipped},
	{name: "disk-restored", run: diskRestored},
	{name: "old-file", prepare: lenientFile, run: oldFile},
	{name: "clocks", prepare: wrongClocks, run: clocks},
	{name: "db-kill", run: databaseKilled},
	{name: "db-away", run: databaseAway},
	{name: "db-failover", prepare: addReplica, run: failover},
	{
		name:    "db-failover-cut",
		prepare: addReplica,
		run:     failoverCut,
	},
	{name: "db-restore", run: databaseRestored},
	{name: "db-old-primary", prepare: addReplica, run: oldPrimary},
	{name: "db-accept", prepare: addReplica, run: acceptRestore},
	{name: "db-cancelled-commit", prepare: addReplica, run: cancelledCommit},
	{name: "db-late-order", run: lateOrder},
	{name: "db-upgrade", run: upgrade},
	{
		name:    "db-failover-stopped",
		prepare: addReplica,
		run:     failoverStopped,
	},
	{name: "db-first-frame", run: firstFrame},
	{name: "db-sixteen-nodes", prepare: addThirteenNodes, run: sixteenNodes, sparse: true},
	{name: "db-pgbouncer", prepare: addPooler, run: databaseKilled},
	{name: "power", run: powerCut},
	{name: "no-read-on-one", run: noReadOnOneNode},
	{name: "retention-joins", run: shortRetentionJoins},
	{name: "first-node-off", run: firstNodeOff},
	{
		name:    "login-kill",
		prepare: securePages,
		run:     loginSurvivesKill,
	},
	{
		name:    "login-restore",
		prepare: securePages,
		run:     logoutSurvivesRestore,
	},
	{name: "model-pushed", run: modelPushed},
	{name: "cold-failover", prepare: littleMemory, run: coldFailover},
	{name: "replay-kill", prepare: slowFaintLine, run: replayKilled},
	{name: "replay-restart", prepare: slowFaintLine, run: replayRestarted},

	{name: "holder-kill", run: holderKilled},
	{name: "holder-stop", run: holderStopped},
	{name: "holder-db-away", run: holderWithoutDatabase},
	{name: "holder-cut", run: holderCutOff},
	{name: "holder-freeze", run: holderFrozen},

	{name: "calls-cut", prepare: addCaller, run: callsCutOff},
	{name: "calls-freeze", prepare: addCaller, run: callsFrozen},
	{name: "calls-kill", prepare: addCaller, run: callsKilled},
	{name: "calls-sudden", prepare: addCaller, run: callsSuddenLoss},

	{name: "without-lease", omit: "lease", run: cutDatabase},
	{
		name: "without-registration",
		omit: "registration",
		run:  cutCameras,
	},
	{name: "without-marks", omit: "marks", run: killUnshipped},
	{name: "without-call-marks", omit: "call-marks", prepare: addCaller, run: callsKilled},
	{
		name:    "without-generation",
		omit:    "generation",
		prepare: addReplica,
		run:     failoverCut,
	},
	{
		name:    "without-fence",
		omit:    "fence",
		prepare: addReplica,
		run:     oldPrimary,
	},
	{name: "without-age", omit: "age", run: kill},
	{name: "without-bounds", omit: "bounds", run: killUnshipped},
}

// Scenarios returns the names of all scenarios.
func Scenarios() (names []string) {
	for _, s := range scenarios {
		names = append(names, s.name)
	}
	return names
}

func kill(p *plant) {
	p.b.Kill()
	p.expectYes(4)
	p.b.Launch()
	p.expectYes(3)
}

// isolateB cuts node b off from the database and the other nodes. Its cameras stay connected to it, because node b
// knows of no healthier node to send them to.
func (p *plant) isolateB() {
	p.cut(p.b.host, p.db, p.a.host, p.c.host)
}

// killUnshipped kills a node while a defect is recorded only in that node's journal. The other nodes must refuse the
// part, although the database still shows its earlier PASS.
//
// The random workload does not always produce this case, so the scenario uses a dedicated part that the workload leaves
// alone.
func killUnshipped(p *plant) {
	damaged := &part{station: stations[victim], serial: "damaged"}
	p.await("a good run of the part that will be damaged", p.ledger.order(damaged, true))
	p.isolateB()
	isConfirmed := p.ledger.order(damaged, false)
	p.expectOthers(5)
	p.await("node b to confirm the defect", isConfirmed)
	p.cut(p.b.host, clients)
	p.b.Kill()
	p.expectYes(4) // Wait long enough for the camera to fail over.
	p.await("an answer of node a", func() bool { return p.a.checkInterlock(p.ledger.queryAbout(damaged)) })
	p.heal()
	p.b.Launch()
	p.expectYes(3)
}

func freeze(p *plant) {
	p.b.Freeze()
	p.ledger.timeStations(everyStation)
	p.wait(5)
	p.b.Thaw()
	p.expectYes(3)
}

// cutDatabase cuts node b off from the database, but not from the other nodes. Node b is expected to send its cameras
// to the other nodes, so that the cameras' stations keep passing parts.
func cutDatabase(p *plant) {
	p.cut(p.b.host, p.db)
	p.expectOthers(8)
	p.expectYes(3)
	p.heal()
	p.expectYes(3)
}

func cutNodes(p *plant) {
	p.cut(p.b.host, p.a.host, p.c.host)
	p.cut(p.a.host, p.c.host)
	p.expectYes(7)
	p.heal()
	p.expectYes(3)
}

func cutOneWay(p *plant) {
	p.drop(p.db, p.b.host) // b's last write succeeds, but the reply is lost
	p.drop(p.a.host, p.b.host)
	p.expectOthers(5)
	p.heal()
	p.expectYes(2)
	p.drop(p.b.host, p.db, p.c.host)
	p.expectOthers(5)
	p.heal()
	p.expectYes(2)
	// Drop node b's replies to the cameras. The cameras then resend their frames to another node, although node b has
	// already stored them.
	p.drop(p.b.host, clients)
	p.expectYes(3)
}

// cutCameras tests a camera failover that the database never learns of. Node a's cameras are forced over to node b
// while node b cannot reach the database.
func cutCameras(p *plant) {
	p.isolateB()
	p.wait(2)
	p.moveCameras()
	p.heal()
	p.expectYes(3)
}

// moveCameras cuts the cameras off from node a, so that they fail over to node b. Node a can still reach the database,
// so other nodes consider it healthy.
func (p *plant) moveCameras() {
	before := p.line.connectionCount()
	p.cut(p.a.host, clients)
	p.await("cameras to leave node a", func() bool {
		return p.line.connectionCount() > before
	})
	p.wait(4)
}

func smallDisk(p *plant) { p.b.MountDisk("128m") }

func diskFull(p *plant) {
	p.ledger.timeStations(everyStation)
	p.await("cameras to leave the full disk", func() bool {
		p.b.FillDisk()
		return p.line.connectionCount() > uint64(len(p.line.streams))
	})
	p.expectYes(4)
	p.b.FreeDisk()
	p.expectYes(3)
}

func diskLost(p *plant) {
	p.b.LoseDisk()
	p.b.Launch()
	p.expectYes(5)
}

// diskLostUnshipped destroys node b's disk before its latest frames have reached the database. Those frames are lost,
// which is a known limitation, but the interlock must refuse their parts.
func diskLostUnshipped(p *plant) {
	away := time.Now()
	p.KillDatabase()
	p.wait(6)
	p.b.LoseDisk()
	p.wait(0.5)
	p.ledger.diskLost(victim, away)
	p.StartDatabase()
	p.b.Launch()
	p.expectYes(5)
}

func diskRestored(p *plant) {
	p.b.Freeze() // Suspend the node, so that the copy of its data is consistent.
	p.command("cp", "-a", p.b.DataDir(), p.b.Path("-backup"))
	p.b.Thaw()
	p.expectYes(4)
	p.b.Kill()
	p.command("cp", "-aT", p.b.Path("-backup"), p.b.DataDir()) // copy in place, to keep the inodes
	p.b.Launch()
	p.expectYes(5)
}

func wrongClocks(p *plant) {
	p.b.setClock(time.Hour)
	p.c.setClock(-time.Hour)
}

// clocks checks that jumps of the wall clock do no harm. First it sets node a's clock back while the node runs.
// Then it kills nodes b and c before their latest frames have reached the database. It corrects all clocks, and
// restarts the two nodes.
func clocks(p *plant) {
	p.a.setClock(-time.Hour)
	p.a.awaitReady()
	p.expectYes(2)
	p.cut(p.db, p.b.host, p.c.host)
	p.cut(p.a.host, p.b.host, p.c.host)
	p.wait(4)
	p.b.Kill()
	p.c.Kill()
	p.heal()
	p.expectYes(3)
	for _, n := range p.nodes {
		n.setClock(0)
	}
	p.b.start()
	p.c.start()
	p.expectYes(3)
}

func databaseKilled(p *plant) {
	// Cause two outages: one shorter than the TTL of the nodes' leases, and one longer.
	for _, seconds := range []float64{0, 3} {
		p.KillDatabase()
		p.wait(seconds)
		p.StartDatabase()
		p.expectYes(3)
	}
}

func databaseAway(p *plant) {
	p.cut(p.db, p.a.host, p.b.host, p.c.host)
	p.wait(60)
	p.heal()
	p.expectYes(3)
}

func addReplica(p *plant) {
	var err error
	p.replica, err = p.Database.StartReplica(p.ctx)
	p.must(err)
	p.DatabaseURL = strings.Replace(p.DatabaseURL, p.Database.Addr(), p.Database.Addr()+","+p.replica.Addr(), 1)
}

func (p *plant) promote() {
	p.KillDatabase()
	p.must(p.replica.Promote(p.ctx))
	p.log.Info("the replica is promoted")
}

func (p *plant) awaitLostCommits() {
	p.await("a node to notice lost commits", func() bool {
		return p.logged("lost commits")
	})
}

// failover promotes a database replica that is missing the last second of commits. Packets to the old primary are
// dropped, so the nodes get no connection error.
func failover(p *plant) {
	p.cut(p.db, databaseHost("replica", p.replica))
	p.wait(1)
	p.cut(p.db, p.a.host, p.b.host, p.c.host)
	p.promote()
	p.expectYes(5)
	p.awaitLostCommits()
}

// failoverCut tests a failover to a database replica that node b cannot reach. Beforehand, cameras move to node b while
// replication is interrupted, so the new primary does not know that node b has them.
func failoverCut(p *plant) {
	p.cut(databaseHost("replica", p.replica), p.db, p.b.host)
	p.moveCameras()
	p.promote()
	p.awaitLostCommits()
	p.wait(6)
	p.heal()
	p.expectYes(3)
}

func databaseRestored(p *plant) {
	p.BackUpDatabase()
	p.expectYes(8)
	p.RestoreDatabase()
	p.StartDatabase()
	p.expectYes(4)
	p.awaitLostCommits()
}

// powerCut kills the cameras, the nodes and the database at once. Some of node b's frames have not reached the database
// by then. Node b stays off until production has resumed.
func powerCut(p *plant) {
	p.isolateB()
	p.wait(4)
	for _, n := range p.nodes {
		n.Kill()
	}
	p.KillDatabase()
	p.stopLine(0)
	p.heal()
	p.a.Launch()
	p.c.Launch()
	p.wait(1)
	p.StartDatabase()
	p.ledger.timeStations(everyStation)
	p.startLine()
	p.expectYes(7)
	p.b.Launch()
	p.expectYes(3)
}
