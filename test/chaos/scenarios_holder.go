package chaos

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/test/testbed"
)

// beltHolder asks node n which node currently has the lease to run the conveyor belt's station.
func (n *node) beltHolder() *assayv1.StationHolder {
	p := n.plant
	conn, err := proto.Connect(n.Addr(testbed.GRPCPort))
	p.must(err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(p.ctx, waitTimeout)
	defer cancel()
	resp, err := assayv1.NewStationServiceClient(conn).ListHolders(ctx, &assayv1.ListHoldersRequest{})
	p.must(err)
	for _, h := range resp.GetHolders() {
		if h.GetStation() == beltStation {
			return h
		}
	}
	return nil
}

// holderIsB waits for the belt station to pass a part, checks that node b is its lease holder, and returns the lease.
func (p *plant) holderIsB() *assayv1.StationHolder {
	p.awaitBelt(time.Time{})
	h := p.a.beltHolder()
	if h.GetNode() != p.b.name {
		p.must(fmt.Errorf("the belt's holder is %v, and not the first node of its camera", h))
	}
	return h
}

// expectTakeover checks that the belt station fails over from node b, which failed at time `fault`. Good parts must be
// passing again within the time limit `bar`. It returns the new lease holder.
func (p *plant) expectTakeover(fault time.Time, bar time.Duration) *assayv1.StationHolder {
	took := p.awaitBelt(fault)
	h := p.a.beltHolder()
	p.ledger.update(func() {
		p.ledger.row.Remark = fmt.Sprintf("the belt passes parts again after %.1f s", took.Seconds())
	})
	if took > bar || h.GetNode() == p.b.name {
		p.must(fmt.Errorf("the belt passes parts again after %v at node %s: want another holder within %v",
			took, h.GetNode(), bar))
	}
	return h
}

// expectTerm checks that the belt station's lease has not changed hands: every node must still report the same lease
// term as `want`.
func (p *plant) expectTerm(want *assayv1.StationHolder) {
	for _, n := range p.nodes {
		if got := n.beltHolder(); got.GetTerm() != want.GetTerm() {
			p.must(fmt.Errorf("node %s knows the holder %v, want %v", n.name, got, want))
		}
	}
}

// expectNoLoss checks the parts put on the conveyor belt since the given time. Every part should have been
// photographed, and every good part should have passed.
func (p *plant) expectNoLoss(since time.Time) {
	p.awaitBelt(time.Now())
	for _, part := range p.ledger.sorted(since) {
		if !part.triggered || !part.defective && !part.passed {
			p.must(fmt.Errorf("the belt lost %s (triggered %v, verdict %v)", part.serial, part.triggered, part.verdict))
		}
	}
}

// holderKilled kills node b while it has the lease of the belt's station, and checks that another node takes over. It
// then restarts b, and checks that b forwards the PLC's requests to the new lease holder.
func holderKilled(p *plant) {
	p.holderIsB()
	killed := time.Now()
	p.b.Kill()
	term := p.expectTakeover(killed, maxTimeToPass)
	back := time.Now()
	p.b.start()
	p.await("node b to know the holder", func() bool {
		return p.b.beltHolder().GetAddress() != ""
	})
	// Move the PLC back between two parts, as a PLC program would for a planned change. Reconnecting takes two scans,
	// and node b must then open its connection to the holder. During a request, that would use up much of inView.
	armed := p.line.belt.plc.inputs()[armedRegister]
	p.await("the next trigger", func() bool { return p.line.belt.plc.inputs()[armedRegister] > armed })
	p.line.belt.plc.use(0)
	p.expectYes(3)
	p.expectNoLoss(back)
	p.expectTerm(term)
	if p.line.belt.plc.address() != 0 {
		p.must(fmt.Errorf("node b does not serve the PLC through node %s", term.GetNode()))
	}
}

// holderStopped checks that a node hands its station's lease to another node when it shuts down gracefully.
func holderStopped(p *plant) {
	p.holderIsB()
	stopped := time.Now()
	p.b.ShutDown()
	p.await("another holder", func() bool {
		h := p.a.beltHolder()
		return h.GetNode() != "" && h.GetNode() != p.b.name
	})
	if p.logged("was not handed over") {
		p.must(fmt.Errorf("node b has not given the belt up: read %s", p.b.Path(".log")))
	}
	p.expectTakeover(stopped, maxTimeToPass)
	p.expectYes(2)
}

// holderWithoutDatabase checks that a database outage does not cause a failover. Node b has the station's lease, and
// must keep it even though it is the last node to reconnect to the database.
func holderWithoutDatabase(p *plant) {
	term := p.holderIsB()
	p.cut(p.db, p.a.host, p.b.host, p.c.host)
	away := time.Now()
	p.wait(6)
	p.command("nft", "flush chain ip chaos cuts\n"+dropRules(p.db, p.b.host)+dropRules(p.b.host, p.db))
	p.wait(5)
	p.heal()
	judged := 0
	for _, part := range p.ledger.sorted(away) {
		if part.verdict == inspection.Pass || part.verdict == inspection.Fail {
			judged++
		}
	}
	if judged == 0 {
		p.must(fmt.Errorf("node %s has inspected no part of the belt without the database", p.b.name))
	}
	p.expectYes(3)
	p.awaitBelt(time.Now())
	p.expectTerm(term)
}

// holderCutOff isolates the node that runs the conveyor belt's station, and checks that another node takes over. The
// old node can still reach the PLC and the camera. It cannot learn of the takeover, so it keeps accepting the PLC's
// requests.
func holderCutOff(p *plant) {
	p.holderIsB()
	p.isolateB()
	term := p.expectTakeover(time.Now(), 2*maxTimeToPass)
	p.heal()
	p.expectYes(3)
	p.awaitBelt(time.Now())
	p.expectTerm(term)
}

// holderFrozen suspends the node that runs the conveyor belt's station, and checks that another node takes over. When
// the old node resumes, its sockets still contain outdated PLC requests and camera frames.
func holderFrozen(p *plant) {
	p.holderIsB()
	p.b.Freeze()
	term := p.expectTakeover(time.Now(), 2*maxTimeToPass)
	p.b.Thaw()
	p.expectYes(3)
	p.awaitBelt(time.Now())
	p.expectTerm(term)
}
