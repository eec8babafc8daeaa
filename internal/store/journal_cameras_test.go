package store_test

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// duplicateCamera is one of several cameras at station A that are misconfigured with the same name.
type duplicateCamera struct {
	node *journalNode
	key  inspection.FrameKey
	host string
	conn *cameras.Conn
}

func (n *journalNode) connectDuplicate(host, session string) *duplicateCamera {
	n.t.Helper()
	c := &duplicateCamera{node: n, key: cameraOf("A"), host: host}
	c.key.Session = session
	c.conn = n.cameras.Connect(c.key, host, nil)
	c.conn.ClaimView("top")
	n.eventually("the camera is registered", func() error { return n.journal.RegisteredForTest(c.key) })
	return c
}

func (c *duplicateCamera) measure(v inspection.Verdict) {
	c.node.t.Helper()
	e := entryAt("A", "SN", v)
	e.Key.Session = c.key.Session
	e.Frame.Key = e.Key
	e.Frame.View = "top"
	e.Frame.Capture.Host = c.host
	e.Frame.Capture.Conflict = c.conn.ClaimView("top")
	c.node.commit(e)
}

func (c *duplicateCamera) passesWhenMeasured() {
	c.node.t.Helper()
	c.node.eventually("a new measurement passes", func() error {
		if _, err := c.node.store.Repair(
			background,
			trace.Repair{ID: rand.Text(), Serial: "SN", By: "Li"},
		); err != nil {
			return err
		}
		if c.measure(good); c.node.ask("A", "SN") != yes {
			return fmt.Errorf("got %q", c.node.ask("A", "SN"))
		}
		return nil
	})
}

// awaitHeartbeat waits until the node has started and finished a new heartbeat, in which it renews its lease.
func (n *journalNode) awaitHeartbeat() {
	n.t.Helper()
	for range 3 {
		before := n.journal.RenewedForTest()
		storetest.WaitUntil(n.t, "the lease is renewed", func() bool { return n.journal.RenewedForTest() > before })
	}
}

func TestIntegrationJournalsKnowTwoCamerasOfOneViewAtTwoNodes(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := startNode(t, db, "a")
	b := startNode(t, db, "b")
	first := a.connectDuplicate("pc1", "one")
	second := b.connectDuplicate("pc2", "two")
	second.measure(bad)
	b.awaitHeartbeat()
	storetest.WaitUntil(t, "both nodes warn",
		func() bool { return len(a.cameras.Warnings()) > 0 && len(b.cameras.Warnings()) > 0 })
	// A repair followed by a good image normally clears a defect. Here the part must stay FAIL, because two connected
	// cameras have the same name.
	storetest.Repair(t, a.store, "SN")
	a.awaitHeartbeat()
	first.measure(good)
	a.answers("A", "SN", "FAIL")

	// Node a must remember that two cameras share a name, even while node b is cut off and cannot renew its lease.
	b.link.Cut(true)
	second.measure(bad)
	a.awaitHeartbeat()
	first.measure(good)
	b.link.Cut(false)
	a.answers("A", "SN", "FAIL")
	second.passesWhenMeasured()
}

func TestIntegrationJournalsTellADuplicateNameFromARestartedCamera(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := startNode(t, db, "a")
	b := startNode(t, db, "b")
	leaves := b.connectDuplicate("pc1", "one")
	stays := b.connectDuplicate("pc2", "two")
	b.link.Cut(true)
	stays.measure(good)
	leaves.conn.Close()
	leaves = a.connectDuplicate("pc1", "one")
	a.awaitHeartbeat()
	leaves.measure(good)
	stays.measure(bad)
	a.answers("A", "SN", "node b, which has camera L1/A/cam")
	b.kill()
	leaves.conn.Close()
	a.connectDuplicate("pc2", "restarted").passesWhenMeasured()
}
