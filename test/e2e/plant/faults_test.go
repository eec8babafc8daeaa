package plant

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/test/testbed"
)

const offlineAnswers = "assay_store_offline_answers_total"

// unshipped matches a node's warnings about journal records that have not yet reached the database.
var unshipped = regexp.MustCompile(`shipp|not back|not reached|later images|wait in this`)

func (p *plant) strike(op operation) {
	p.hasStalled() // Record any stalled nodes now, because the fault changes which nodes count as online.
	p.logf("%v", op)
	op.fault(p, p.nodes[op.node])
}

func (p *plant) kill(n *node) {
	p.noteLoss(n)
	if p.isOnline(n) {
		p.eachCell(func(c *cell) { c.expectKill(n) })
	}
	p.isSettled = false
	n.Kill()
}

func (p *plant) shutDown(n *node) {
	if n.runs() {
		p.isSettled = false
		n.ShutDown()
	}
}

func (p *plant) freeze(n *node) {
	if n.runs() {
		p.noteLoss(n)
		p.isSettled = false
		n.Freeze()
	}
}

func (p *plant) cutOff(n *node) {
	p.noteLoss(n)
	p.isSettled = false
	n.database.isCut.Store(true)
}

func (p *plant) isolate(n *node) {
	p.peers.isCut.Store(true)
	p.cutOff(n)
}

func (p *plant) fillDisk(n *node) {
	if n.Disk != nil {
		p.isSettled = false
		n.FillDisk()
	}
}

func (p *plant) killDatabase(*node) {
	p.isSettled = false
	p.bed.KillDatabase()
	p.isDatabaseOff = true
}

func (p *plant) idle(*node) {
	p.whileAsking(func() { syncutil.Sleep(p.ctx, store.ChangeGrace+clockMargin) })
}

func (p *plant) mend(*node) {
	p.isSettled = p.isWell()
	p.forgetLosses()
	for _, c := range p.cells {
		for _, s := range c.stations {
			s.deadNode = nil
		}
	}
	if p.isDatabaseOff {
		p.bed.StartDatabase()
		p.isDatabaseOff = false
	}
	p.peers.isCut.Store(false)
	for _, n := range p.nodes {
		n.database.isCut.Store(false)
		n.FreeDisk()
		n.Thaw()
	}
	for _, n := range p.nodes {
		if n.IsOff() {
			p.launch(n)
		}
	}
}

// launch starts a node and opens a new connection to it. The old connection would delay calls with its reconnect
// backoff.
func (p *plant) launch(n *node) {
	if n.conn != nil {
		_ = n.conn.Close()
	}
	conn, err := proto.Connect(n.Addr(testbed.GRPCPort), proto.DialOptions()...)
	testutil.NoError(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close() })
	n.isStarting = true
	n.launchedAt = time.Now()
	n.Launch()
	p.whileAsking(n.WaitListening)
	n.conn = conn
	n.isStarting = false
}

func (p *plant) backUp(*node) {
	if p.isDatabaseOff {
		return
	}
	p.backedUp = time.Now()
	p.hasReplica = true
	p.bed.BackUpDatabase()
}

// loseCommits rolls the database back to the last backup, and leaves the database stopped. It first brings all nodes
// back online, as the documented restore procedure requires.
func (p *plant) loseCommits() {
	p.mend(nil)
	p.settle(nil)
	p.eachCell((*cell).expectRestore)
	p.isSettled = false
	p.isDatabaseOff = true
	p.hasReplica = false
	p.bed.RestoreDatabase()
}

func (p *plant) restore(n *node) {
	p.loseCommits()
	p.mend(nil)
	p.whileAsking(n.AcceptDatabase)
}

// failOver promotes an outdated database replica without telling the nodes. The replica is made from a backup of the
// current primary. If there is no such backup, failOver does an ordinary restore instead.
func (p *plant) failOver(n *node) {
	if !p.hasReplica {
		p.restore(n)
		return
	}
	p.loseCommits()
	p.bed.MakeDatabaseStandby()
	p.mend(nil)
	p.whileAsking(func() { testutil.NoError(p.t, p.bed.Database.Promote(p.t.Context())) })
}

// settle waits until every node has reacted to the current faults.
func (p *plant) settle(*node) {
	if p.isSettled {
		return
	}
	p.whileAsking(func() {
		if !p.hasNoFault() {
			syncutil.Sleep(p.ctx, store.DefaultLease+clockMargin)
		}
		for _, n := range p.nodes {
			switch {
			case p.isHealthy(n):
				p.await(-1, "a node without a fault recovers", func() error { return p.checkRecovered(n) })
				n.offlineAnswers = p.metric(n, offlineAnswers)
			case p.isCutOff(n):
				p.awaitRefusal(n)
			}
		}
	})
	p.isSettled = true
	p.eachCell((*cell).settle)
	p.logf("THE PLANT HAS SETTLED")
}

func (p *plant) audit(*node) {
	p.settle(nil)
	p.eachCell(func(c *cell) { c.audit(c.runs[c.audited:]) })
}

func (p *plant) checkRecovered(n *node) error {
	list, err := assayv1.NewClusterServiceClient(n.conn).ListMembers(p.ctx, &assayv1.ListMembersRequest{})
	if err != nil {
		return err
	}
	for _, warning := range list.GetWarnings() {
		ofOthers := slices.ContainsFunc(p.nodes, func(other *node) bool {
			return !p.isHealthy(other) && regexp.MustCompile(`node `+other.Name+`\b`).MatchString(warning)
		})
		if unshipped.MatchString(warning) && !ofOthers {
			return fmt.Errorf("node %s warns: %s", n.Name, warning)
		}
	}
	if p.hasNoFault() && len(list.GetMembers()) < nodeCount {
		return fmt.Errorf("node %s knows %d members", n.Name, len(list.GetMembers()))
	}
	if p.metric(n, "assay_store_journal_backlog") > 0 {
		return errors.New("node " + n.Name + " has not shipped its journal")
	}
	return nil
}

// awaitRefusal waits until a node reports that it is cut off from the database. A timeout is not a failure here,
// because later checks catch any wrong answer that results.
func (p *plant) awaitRefusal(n *node) {
	for began := time.Now(); time.Since(began) < *patience/4 && syncutil.Sleep(p.ctx, 100*time.Millisecond); {
		// Use a short timeout, because a request blocks if it starts before the node notices the outage.
		ctx, cancel := context.WithTimeout(p.ctx, time.Second)
		answer, _ := testutil.Request(ctx, http.MethodGet, "http://"+n.Addr(testbed.HTTPPort)+"/readyz", nil, "")
		if cancel(); strings.Contains(answer.Body, "while another node has it") {
			return
		}
	}
}

// whileAsking calls do, and meanwhile checks repeatedly that the interlock refuses the parts that it should. This
// catches bugs that let a bad part pass only for a moment.
func (p *plant) whileAsking(do func()) {
	ctx, stop := context.WithCancel(p.ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer stop()
	asking.Go(func() {
		p.eachCell(func(c *cell) {
			for syncutil.Sleep(ctx, 250*time.Millisecond) {
				c.askRefused(1)
			}
		})
	})
	do()
}
