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

// beltHolder returns what a node knows of the belt's holder.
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

// holderIsB waits for the belt to run, and returns the term of node b.
func (p *plant) holderIsB() *assayv1.StationHolder {
	p.awaitBelt(time.Time{})
	h := p.a.beltHolder()
	if h.GetNode() != p.b.name {
		p.must(fmt.Errorf("the belt's holder is %v, and not the first node of its camera", h))
	}
	return h
}

// expectTakeover times how long after a fault at node b a good part passes the ejector. It returns the new term.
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

// expectTerm checks that all nodes know a term as the current one.
func (p *plant) expectTerm(want *assayv1.StationHolder) {
	for _, n := range p.nodes {
		if got := n.beltHolder(); got.GetTerm() != want.GetTerm() {
			p.must(fmt.Errorf("node %s knows the holder %v, want %v", n.name, got, want))
		}
	}
}

// expectNoLoss checks that all good parts that were requested after a moment have passed the ejector.
func (p *plant) expectNoLoss(since time.Time) {
	p.awaitBelt(time.Now())
	for _, part := range p.ledger.sorted(since) {
		if !part.triggered || !part.defective && !part.passed {
			p.must(fmt.Errorf("the belt lost %s (triggered %v, verdict %v)", part.serial, part.triggered, part.verdict))
		}
	}
}

// holderKilled kills the holder under the moving belt. When it is back, the PLC returns to it.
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
	p.line.belt.plc.use(0)
	p.expectYes(3)
	p.expectNoLoss(back)
	p.expectTerm(term)
	if p.line.belt.plc.address() != 0 {
		p.must(fmt.Errorf("node b does not serve the PLC through node %s", term.GetNode()))
	}
}

// holderStopped shuts the holder down.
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

// holderWithoutDatabase takes the database from all nodes. The holder is the last to get it back.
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

// holderCutOff leaves the holder only its PLC and its camera. It cannot learn that it is replaced, and goes on arming.
func holderCutOff(p *plant) {
	p.holderIsB()
	p.isolateB()
	term := p.expectTakeover(time.Now(), 2*maxTimeToPass)
	p.heal()
	p.expectYes(3)
	p.awaitBelt(time.Now())
	p.expectTerm(term)
}

// holderFrozen stops the holder with unread writes of the PLC and frames of the camera in its sockets.
func holderFrozen(p *plant) {
	p.holderIsB()
	p.b.Freeze()
	term := p.expectTakeover(time.Now(), 2*maxTimeToPass)
	p.b.Thaw()
	p.expectYes(3)
	p.awaitBelt(time.Now())
	p.expectTerm(term)
}
