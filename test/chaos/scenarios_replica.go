package chaos

import (
	"net/http"
	"strings"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/test/testbed"
)

// cancelledCommit checks that a failover cannot undo an operator's "bad" whose commit gave up waiting for the
// synchronous replica. The primary keeps such a commit and shows it, but the replica never gets it.
func cancelledCommit(p *plant) {
	const station = "decided"
	p.makeReplicaSynchronous()
	result := p.inspectOnce(station)
	passes := func() bool {
		answer := p.a.get("/v1/interlock?line="+lineName+"&station="+station+"&serial="+station, waitTimeout)
		return answer.status == http.StatusOK
	}
	p.await("the part to pass", passes)

	p.ledger.timeStations(noStation)
	p.cut(p.db, databaseHost("replica", p.replica))
	decided := make(chan reply, 1)
	go func() {
		const bad = `{"operator": "ann", "dispositions": [{"id": "d1", "kind": "DISPOSITION_KIND_JUDGED_BAD"}]}`
		decided <- p.a.call(http.MethodPost, "/v1/results/"+result+"/dispositions", bad, 2*waitTimeout)
	}()
	// The line's commits keep the write lock while they wait, so end their waits until the decision has its turn.
	const waiting = ` FROM pg_stat_activity a WHERE wait_event = 'SyncRep' AND `
	const decides = `EXISTS (SELECT 1 FROM pg_locks l
		WHERE l.pid = a.pid AND relation = 'dispositions'::regclass AND mode = 'RowExclusiveLock')`
	p.await("the decision to wait for the replica", func() bool {
		p.count("SELECT count(pg_cancel_backend(pid))" + waiting + "NOT " + decides)
		return p.count("SELECT count(*)"+waiting+decides) > 0
	})
	p.await("the status to name the replica", func() bool {
		return strings.Contains(string(p.b.get("/v1/status", waitTimeout).body), "synchronous replica")
	})
	answer := <-decided
	p.require(answer.status == http.StatusServiceUnavailable && strings.Contains(string(answer.body), "unknown"),
		"the decision got %d %s, want an unknown outcome", answer.status, answer.body)
	p.await("the primary to show the decision", func() bool {
		return p.count("SELECT count(*) FROM dispositions WHERE id = 'd1'") == 1
	})

	p.promote()
	p.expectYes(5)
	p.require(!strings.Contains(string(p.a.get("/v1/results/"+result, waitTimeout).body), "JUDGED_BAD"),
		"the failover has not lost the decision, so the scenario shows nothing")
	p.require(!passes(), "a part passes that an operator has judged bad")
}

func (p *plant) makeReplicaSynchronous() {
	p.must(p.Database.Exec(p.ctx, "postgres", "ALTER SYSTEM SET synchronous_standby_names = '*'"))
	p.must(p.Database.Exec(p.ctx, "postgres", "SELECT pg_reload_conf()"))
	p.await("the replica to be synchronous", func() bool {
		return p.count("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'") == 1
	})
}

// inspectOnce sends one good part to node a from a new station, and returns the ID of its result. The part's serial is
// the station's name.
func (p *plant) inspectOnce(station string) string {
	cfg := camera.DefaultStream()
	cfg.Line = lineName
	cfg.Station = station
	cfg.Camera = views[0]
	cfg.Recipe = "views-1"
	cfg.Addrs = []string{p.a.Addr(testbed.GRPCPort)}
	stream, err := camera.NewStream(cfg, p.log)
	p.must(err)
	p.must(stream.Connect(p.ctx))
	ticket, err := stream.Send(p.ctx, inspection.Frame{Serial: station, View: views[0], Image: paint(false)})
	p.must(err)
	outcome, err := ticket.Settled(p.ctx)
	p.must(err)
	p.must(stream.Close(p.ctx))
	return string(outcome.Frame.Key.ID())
}
