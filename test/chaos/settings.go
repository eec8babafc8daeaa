package chaos

import (
	"bytes"
	"fmt"
	"net/http"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/test/testbed"
)

// unread is the text that the simulated code reader sends when it cannot read a serial. By default, Assay does not
// recognise this text and treats it as a real serial.
const unread = "KEIN-CODE"

// noReadOnOneNode checks that a change to parts.no_read on one node takes effect on all nodes. That setting lists the
// texts that barcode readers send for an unreadable serial.
//
// A part with such a text as its serial passes at first. Node b then lists the text while node c is cut off, and every
// node must now refuse the part.
func noReadOnOneNode(p *plant) {
	p.measureUnread()
	for _, n := range p.nodes {
		p.await("a yes to the unread part while its text is not listed", func() bool {
			return n.askForUnread() == http.StatusOK
		})
	}
	p.cut(p.c.host, p.db)
	p.b.Kill()
	p.b.Settings = append(p.b.Settings, "parts.no_read="+unread)
	p.b.start()
	p.heal()
	for _, n := range []*node{p.c, p.a, p.b} { // Ask node c first, before it has had time to load the new setting.
		// The first definite answer counts. A later request may still get 503, when a connection from the time of the
		// cut times out.
		for began := time.Now(); ; p.wait(0.005) {
			status := n.askForUnread()
			if status == http.StatusOK {
				p.ledger.falseYes("node %s passes an unread part, though node b lists its text", n.name)
			}
			if status == http.StatusOK || status == http.StatusConflict {
				break
			}
			p.require(time.Since(began) < waitTimeout,
				"the interlock of node %s answers %d for the unread part", n.name, status)
		}
	}
	p.expectYes(3)
}

// measureUnread sends the image of a good part whose serial could not be read. It uses a separate station, so that the
// part does not affect the scenario's usual checks.
func (p *plant) measureUnread() {
	cfg := camera.DefaultStream()
	cfg.Line = lineName
	cfg.Station = "reader"
	cfg.Camera = views[0]
	cfg.Recipe = "views-1"
	cfg.Addrs = []string{p.a.Addr(testbed.GRPCPort)}
	stream, err := camera.NewStream(cfg, p.log)
	p.must(err)
	p.must(stream.Connect(p.ctx))
	ticket, err := stream.Send(p.ctx, inspection.Frame{
		Serial: unread,
		View:   views[0],
		Image:  paint(false),
	})
	p.must(err)
	_, err = ticket.Settled(p.ctx)
	p.must(err)
	p.must(stream.Close(p.ctx))
}

func (n *node) askForUnread() (status int) {
	return n.get("/v1/interlock?line="+lineName+"&station=reader&serial="+unread, time.Second).status
}

// shortRetentionJoins checks that a new node cannot shorten the cluster's retention, which would delete old records. It
// restarts node b with an empty disk and a retention of one day.
func shortRetentionJoins(p *plant) {
	p.b.LoseDisk()
	p.b.Settings = append(p.b.Settings, "retention.days=1", "retention.image_days=1")
	for range 2 { // Start the node twice, because it must warn about the ignored settings at every start.
		p.b.start()
		const warning = "section retention in the node's configuration is not used"
		if !bytes.Contains(p.b.get("/readyz", waitTimeout).body, []byte(warning)) || !p.logged(warning) {
			p.must(fmt.Errorf("the status or the log of node b does not say %q", warning))
		}
		p.b.Kill()
	}
	p.b.start()
	p.expectYes(4)
	const changes = "SELECT count(*) FROM config_revisions WHERE kind = 'settings' AND name = 'retention'"
	out, err := p.Database.Command(p.ctx, "psql", "-At", "-d", "postgres", "-c", changes).Output()
	if p.must(err); string(bytes.TrimSpace(out)) != "1" {
		p.must(fmt.Errorf("the plant's retention has %s revisions, want only the first", out))
	}
}
