package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// reverifyIntervals is how often each member's certificate is checked again, in case it has been revoked. The value is
// a multiple of Config.ProbeInterval.
const reverifyIntervals = 10

// verifyMembers checks each member's identity with a TLS handshake, and keeps Member.Verified up to date until ctx is
// done.
//
// The check protects cameras. A node gives its cameras a list of other nodes to fail over to, and the cameras trust
// those nodes' verdicts. Calls between nodes do not need the check, because each connection has its own handshake.
func (m *Membership) verifyMembers(ctx context.Context) {
	// Verify new members at once, but known members only periodically. Verifying everyone whenever m.Changed fires
	// would be costly, because each recipe update changes every member's metadata.
	for reverified := time.Now(); ctx.Err() == nil; {
		changed := m.Changed()
		due := time.Since(reverified) >= reverifyIntervals*m.cfg.ProbeInterval
		if due {
			reverified = time.Now()
		}
		var handshakes sync.WaitGroup
		for _, peer := range m.Members() {
			if !peer.Verified || due {
				handshakes.Go(func() { m.verify(ctx, peer) })
			}
		}
		handshakes.Wait()
		select {
		case <-changed:
		case <-time.After(m.cfg.ProbeInterval):
		case <-ctx.Done():
		}
	}
}

func (m *Membership) verify(ctx context.Context, peer Member) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	raw, err := (&net.Dialer{}).DialContext(ctx, "tcp", peer.peerAddress())
	if err != nil {
		return // Leave it to gossip to detect an unreachable node.
	}
	defer raw.Close()
	conn, _, err := m.cfg.Transport(peer).ClientHandshake(ctx, peer.GRPC, raw)
	if err == nil {
		_ = conn.Close()
	} else if !errors.Is(err, inspection.ErrUnauthenticated) && !errors.As(err, new(tls.RecordHeaderError)) {
		return // a transient error says nothing about the peer's identity
	}
	if m.roster.setVerified(peer, err) {
		m.log.Warn("a member does not prove that it is a node: nothing is exchanged with it",
			"member", peer.Name, "grpc", peer.GRPC, "err", err)
	}
}

// setVerified records the outcome of a TLS handshake with peer; rejected is nil if it succeeded. It reports whether
// this handshake failed and the previous one did not.
func (r *roster) setVerified(peer Member, rejected error) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.alive[peer.ID]
	if m == nil || m.endpoint() != peer.endpoint() {
		return false
	}
	first = rejected != nil && m.handshakeErr == nil
	m.handshakeErr = rejected
	if verified := rejected == nil; verified != m.Verified {
		m.Verified = verified
		r.publish(true)
	}
	return first
}

// RejectionWarnings returns a warning for each member that this node refuses to work with. Such a member failed to
// prove its identity, or uses a different protocol version or database.
func (m *Membership) RejectionWarnings() (warnings []inspection.Problem) {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	for _, peer := range m.roster.alive {
		if why := m.roster.self.incompatibility(peer.Member); !why.IsZero() {
			warnings = append(warnings, why)
		}
		if peer.handshakeErr != nil {
			warnings = append(warnings, inspection.Problemf("NODE_NOT_TRUSTED",
				"member %q at %q does not prove that it is a node: %v: "+
					"if it is yours, give it a certificate for its node.name (docs/how-to/security.md); "+
					"if not, stop it and set a new cluster.key_file",
				peer.Name, peer.GRPC, peer.handshakeErr).
				With("node", peer.Name).With("address", peer.GRPC))
		}
	}
	return inspection.SortProblems(warnings)
}
