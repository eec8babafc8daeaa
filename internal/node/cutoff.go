package node

import (
	"context"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// askPeersAfter is how long the database may be silent before the other nodes are asked whether they have it.
	askPeersAfter = time.Second
	// sendOnAfter and refuseAfter are limits for cutOff.missed. The cameras leave first, so that no good part is lost.
	sendOnAfter = 2 * time.Second
	refuseAfter = 4 * time.Second
	// settleTime is how long a node that was cut off needs the database to read the modes, orders and checks again.
	settleTime = time.Second
)

const cutOffRefusal = "this node has lost the shared database while another node has it, so it may have missed " +
	"changes and passes nothing: check its network, and measure the parts again"

// cutOff tells a node's own loss of the database from an outage for all, in which nothing can change. See ADR 0028.
type cutOff struct {
	mu      sync.Mutex
	current time.Time     // this node last had the database
	peer    time.Time     // another node last had it
	overlap time.Duration // the longest time since current for which another node had it without a break
}

// observeOwn notes that this node had the database at a time.
func (c *cutOff) observeOwn(last time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last.After(c.current) {
		c.current = last
		c.overlap = 0
	}
}

// observePeer counts only the time in which the peer had the database and this node had not. That is short when the
// database goes or returns for all, however long it is away.
func (c *cutOff) observePeer(contact inspection.DatabaseContact) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.overlap = max(c.overlap, min(contact.Length, contact.Last.Sub(c.current)))
	if contact.Last.After(c.peer) {
		c.peer = contact.Last
	}
}

// missed returns how long another node has had the database without this one. It is 0 if none is known to have it now.
func (c *cutOff) missed() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.overlap == 0 || time.Since(c.peer) > unreachableAfter {
		return 0
	}
	return c.overlap
}

// refusal says why the node must pass nothing, or returns "".
func (c *cutOff) refusal() string {
	if c.missed() < refuseAfter {
		return ""
	}
	return cutOffRefusal
}

// watchCutOff keeps n.cutOff up to date until ctx ends. It asks nobody while the database answers.
func (n *Node) watchCutOff(ctx context.Context, work *sync.WaitGroup) {
	work.Go(func() { syncutil.Repeat(ctx, followEvery, n.log, "this node is still cut off", n.observeOwnContact) })
	work.Go(func() {
		for logged := false; syncutil.Sleep(ctx, followEvery); {
			refusing := n.cutOff.refusal() != ""
			if refusing && !logged {
				n.log.Error(cutOffRefusal)
			}
			logged = refusing
			if refusing || time.Since(n.store.Contact().Last) > askPeersAfter {
				// Rounds overlap, so that a silent node does not delay the news of the others.
				work.Go(func() { n.peers.DatabaseContacts(ctx, n.cutOff.observePeer) })
			}
		}
	})
}

// observeOwnContact ends a refusal only when the node has read what it missed.
func (n *Node) observeOwnContact(ctx context.Context) error {
	contact := n.store.Contact()
	if n.cutOff.refusal() != "" {
		if contact.Length < settleTime || time.Since(contact.Last) > askPeersAfter {
			return nil
		}
		if err := n.plant.Sync(ctx); err != nil {
			return err
		}
	}
	n.cutOff.observeOwn(contact.Last)
	return nil
}
