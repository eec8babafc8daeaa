package chaos

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/test/testbed"
)

// The scenarios in this file cover database operations: an old primary, upgrades, poolers and connection limits.

func (p *plant) require(ok bool, format string, args ...any) {
	if !ok {
		p.must(fmt.Errorf(format, args...))
	}
}

// count runs an SQL query on the primary database, and returns the single integer that the query selects.
func (p *plant) count(query string) int {
	// psql would run as the database's user, whose packets a cut between the primary and its replica drops.
	out, err := p.Database.Value(p.ctx, "postgres", query)
	p.require(err == nil, "%s: %v", query, err)
	n, err := strconv.Atoi(out)
	p.must(err)
	return n
}

func (p *plant) awaitLogged(text string) {
	p.await("a node to log "+strconv.Quote(text), func() bool { return p.logged(text) })
}

// oldPrimary checks that nodes refuse a former primary database that starts again after a failover. Node b is off
// during the failover, and at first can reach only the former primary.
func oldPrimary(p *plant) {
	p.b.ShutDown()
	p.wait(0.5) // let the replica catch up
	p.promote()
	p.expectOthers(2)
	p.StartDatabase()
	p.cut(p.b.host, databaseHost("replica", p.replica))
	p.b.Launch()
	p.await("node b to refuse the old primary", func() bool {
		return strings.Contains(string(p.b.get("/v1/members", 5*time.Second).body), "a failover has begun timeline 2")
	})
	p.expectOthers(3)
	p.heal()
	p.c.Kill() // after its restart, node c tries the old primary first
	p.c.Launch()
	p.expectYes(3)
}

// acceptRestore takes a database backup, causes a failover, and then restores that backup. The nodes must refuse the
// restored database until an admin accepts it, and must then recover. Node c is off during the restore, so it restarts
// still remembering the newer PostgreSQL timeline.
func acceptRestore(p *plant) {
	p.BackUpDatabase()
	p.promote()
	p.expectYes(1)
	p.c.Kill()
	p.must(p.replica.Kill())
	p.RestoreDatabase()
	p.StartDatabase()
	p.await("node a to refuse the restored database", func() bool {
		return strings.Contains(string(p.a.get("/v1/members", 5*time.Second).body), "assayd record accept")
	})
	p.a.AcceptDatabase()
	p.c.start()
	p.expectYes(3)
}

// lateOrder checks that a delayed request to change a station's job cannot overwrite a newer request. The first request
// goes to node b, whose packets to the database are being dropped. The newer request goes to node a.
func lateOrder(p *plant) {
	const path = "/v1/job?line=" + lineName + "&station=b1"
	put := func(n *node, lot string) reply {
		return n.call(http.MethodPut, path, fmt.Sprintf(`{"lot": %q, "by": "mes"}`, lot), waitTimeout)
	}
	// The order for lot OLD should reach the database after the order for lot NEW. This can take several tries, because
	// node b may notice the cut connection before it sends OLD.
	p.await("an order that reaches the database late", func() bool {
		p.cut(p.b.host, p.db)
		late := make(chan reply, 1)
		go func() { late <- put(p.b, "OLD") }()
		p.wait(0.3)
		newer := put(p.a, "NEW")
		p.require(newer.status == http.StatusOK, "the newer order: %d %s", newer.status, newer.body)
		p.heal()
		old := <-late
		var got assayv1.GetJobResponse
		p.must(p.a.get(path, waitTimeout).decode(&got))
		p.require(got.GetJob().GetLot() == "NEW", "the late order replaced the newer one: %v", &got)
		p.expectYes(2)
		return old.status == http.StatusPreconditionFailed
	})
}

// upgrade simulates a minor upgrade during a backup. Node b restarts with an additional schema migration, which must
// wait first for the other nodes, and then for pg_dump. Node c is killed, so its journal is shipped after the upgrade.
func upgrade(p *plant) {
	next := filepath.Join(p.Dir, "migrations")
	p.must(os.CopyFS(next, os.DirFS("internal/store/migrations/postgres")))
	const migration = "-- +goose Up\nALTER TABLE results ADD COLUMN later BIGINT;\n" +
		"ALTER TABLE parts ADD COLUMN later BIGINT;\n"
	p.must(os.WriteFile(filepath.Join(next, "00999_later.sql"), []byte(migration), 0o600))

	dumping, endDump := context.WithCancel(p.ctx)
	defer endDump()
	dump := p.Database.Command(dumping, "pg_dump", "postgres")
	// Send the dump to a pipe that nobody reads, so that pg_dump blocks and keeps its locks.
	_, err := dump.StdoutPipe()
	p.must(err)
	p.must(dump.Start())
	p.await("pg_dump to lock the tables", func() bool {
		return p.count(`SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid)
			WHERE application_name = 'pg_dump' AND relation = 'results'::regclass`) > 0
	})
	p.ledger.timeStations(everyStation)
	p.b.ShutDown()
	p.b.Env = append(p.b.Env, "ASSAY_MIGRATIONS="+next)
	p.b.Launch()
	p.awaitLogged("refuses to migrate the database")
	p.expectYes(4)
	p.ledger.timeStations(noStation)
	p.a.ShutDown()
	p.c.Kill()
	for _, n := range []*node{p.a, p.c} {
		n.Env = append(n.Env, "ASSAY_MIGRATIONS="+next)
		n.Launch()
	}
	p.awaitLogged("the migration waits for a table")
	endDump()
	_ = dump.Wait() // An error is expected, because endDump killed pg_dump.
	for _, n := range p.nodes {
		n.awaitReady()
	}
	p.expectYes(2)
}

// failoverStopped causes a database failover while node b is shut down. The failover loses the most recent commits.
func failoverStopped(p *plant) {
	p.b.ShutDown()
	p.expectYes(2)
	p.cut(p.db, databaseHost("replica", p.replica))
	p.wait(1)
	p.promote()
	p.expectOthers(3)
	p.ledger.timeStations(noStation)
	p.await("the other stations' parts", func() bool {
		return p.ledger.drained(time.Now())
	})
	p.awaitLostCommits()
	own := p.a.get("/v1/interlock?line="+lineName+"&station=b1&serial=b1-0000", 5*time.Second)
	p.require(strings.Contains(string(p.a.get("/v1/members", 5*time.Second).body), lineName+"/b1") &&
		own.status != http.StatusOK, "the stations of node b do not wait: %s", own.body)
	p.b.start()
	p.expectYes(2)
}

// firstFrame checks that a new camera is registered in the database before its first frame is acknowledged. It freezes
// the node right after the acknowledgement, so that a late registration cannot satisfy the check.
func firstFrame(p *plant) {
	p.ledger.timeStations(everyStation)
	for i := range 8 {
		cfg := camera.DefaultStream()
		cfg.Line = lineName
		cfg.Station = fmt.Sprint("new-", i)
		cfg.Camera = views[0]
		cfg.Recipe = "views-1"
		cfg.Addrs = []string{p.b.Addr(testbed.GRPCPort)}
		stream, err := camera.NewStream(cfg, p.log)
		p.must(err)
		p.must(stream.Connect(p.ctx))
		began := time.Now()
		ticket, err := stream.Send(p.ctx, inspection.Frame{
			Serial: cfg.Station,
			View:   views[0],
			Image:  paint(false),
		})
		p.must(err)
		outcome, err := ticket.Settled(p.ctx)
		p.must(err)
		took := time.Since(began)
		p.b.Freeze()
		registered := p.count("SELECT count(*) FROM registrations WHERE station = '" + cfg.Station + "'")
		p.b.Thaw()
		p.log.Info("a first frame is confirmed", "took", took)
		p.require(outcome.Recorded && registered == 1, "station %s: %+v, %d registrations",
			cfg.Station, outcome, registered)
		p.must(stream.Close(p.ctx))
		p.wait(0.3)
	}
	p.expectYes(1)
}

// addThirteenNodes starts the nodes that sixteenNodes needs besides a, b and c. They start before the line does,
// because each start takes about 1.5 s of processor time, and the line and 16 nodes already fill two slow cores.
func addThirteenNodes(p *plant) {
	for i := len(p.nodes); i < 16; i++ {
		n := p.adopt(p.AddNode(fmt.Sprint("n", i)))
		// A quarter of an idle node's processor time goes to Go's scheduler and garbage collector. That does not matter
		// on a PC of its own, but here thirteen such nodes share the cores with the line.
		n.Env = append(n.Env, "GOMAXPROCS=1", "GOGC=400")
		n.start()
		go n.pollInterlock(p.scenario.interval(time.Second), p.ledger.pickRejected)
		p.spares = append(p.spares, n)
	}
}

// sixteenNodes checks that 16 nodes leave some of PostgreSQL's 100 connections free for admins and backups.
func sixteenNodes(p *plant) {
	const maxSessions = 85
	all := slices.Concat(p.nodes, p.spares)
	for _, size := range []int{16, 12} {
		for _, n := range all[size:] {
			n.ShutDown()
		}
		all = all[:size]
		for _, n := range all { // Make each node open database sessions, which then stay idle.
			p.must(n.get("/v1/results?page_size=1", waitTimeout).decode(&assayv1.ListResultsResponse{}))
		}
		p.wait(7)
		sessions := p.count("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'assayd'")
		p.log.Info("sessions are counted", "nodes", size, "sessions", sessions)
		p.require(sessions <= maxSessions, "%d nodes hold %d sessions, want at most %d", size, sessions, maxSessions)
		p.expectYes(1)
	}
}

func addPooler(p *plant) {
	// The pooler needs no cleanup, because it is killed when the scenario's PID namespace ends.
	pooler, err := p.Database.StartPooler(p.ctx, "session")
	p.must(err)
	p.DatabaseURL = strings.Replace(p.DatabaseURL, p.Database.Addr(), pooler.Addr(), 1)
}
